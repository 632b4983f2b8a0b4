/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the action `config-hand-over`, which replaces `config-apply` on nodes where Proxmox VE manages multipath.
 * It generates nothing from multipath.cfg or the overrides, and does not change the list of WWIDs.
 *
 * Upgrading to such a version of Proxmox VE must not change any LUN's settings. So we keep our old drop-in files, under
 * names that sort before Proxmox VE's and thus have lower priority. A setting is removed from them only once another
 * file provides it. If we dropped an alias earlier, the map would be renamed twice.
 *
 * A LUN that was allowed through storaged has a section in multipath-storaged.cfg. Such a LUN also gets the two
 * protective settings that Proxmox VE's configuration can't express: skip_kpartx and recheck_wwid.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/try.h"
#include "multipath/apply.h"
#include "multipath/partitions.h"
#include "multipath/settings.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PVE_ALIASES "pve-aliases.conf"
#define PVE_OVERRIDES "pve-overrides.conf"

typedef struct Handover {
        Apply apply;
        Settings kept;
        Settings of_pve;        /* what Proxmox VE has generated for single LUNs */
        json_object *inventory; /* this node's LUNs */
        int error;              /* an error that the callback add_extra() has met */
} Handover;

static void handover_deinit(Handover *h)
{
        apply_deinit(&h->apply);
        settings_deinit(&h->kept);
        settings_deinit(&h->of_pve);
        json_object_put(h->inventory);
}

static int read_settings(const Apply *p, const char *name, Settings *to)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;
        int r;

        TRY(apply_read_drop_in(p, name, &text));
        r = settings_read(to, text, &why);
        return r < 0 ? error_set(p->act->err, r, "/etc/multipath/conf.d/%s: %s", name, why.text) : 0;
}

static void add_extra(void *userdata, const char *wwid, const char *key, const char *value)
{
        Handover *h = userdata;

        if (settings_set(&h->kept, wwid, key, value, true) < 0)
                h->error = -ENOMEM;
}

/*
 * Finds the LUN's line in `entries`, and returns the part that lists the keys of its entry. Returns NULL if the LUN has
 * no entry.
 */
static const char *find_entry(const char *entries, const char *wwid)
{
        while (*entries) {
                const char *rest = str_skip(entries, wwid);

                if (rest && (*rest == ' ' || *rest == '\n'))
                        return rest;
                entries += strcspn(entries, "\n");
                entries += *entries == '\n';
        }
        return NULL;
}

/*
 * Returns whether to keep the no_path_retry that storaged once chose for a LUN whose entry in multipath.cfg sets none.
 */
static bool is_retry_still_needed(const Handover *h, const char *wwid)
{
        json_object *lun = json_find_row(json_get(h->inventory, "luns"), "wwid", wwid);

        if (settings_find(&h->of_pve, wwid, "no_path_retry"))
                /*
                 * Keep our value. The value that Proxmox VE has generated is about to disappear, because it is outdated
                 * or comes from a misread entry.
                 */
                return true;
        /*
         * Drop our value if the administrator has set one for the LUN's array, because ours would overrule it. Keep
         * ours while the LUN is absent, because its array is unknown then.
         */
        return !*act_text(lun, "vendor") || !apply_has_site_retry(&h->apply, wwid, lun);
}

static bool is_still_needed(const Handover *h, const Setting *s)
{
        const char *entries = storaged_config_get(h->apply.act->args, "entries"), *entry;

        if (!s->wwid[0])
                return !apply_has_site_default(&h->apply, s->key);
        /*
         * Keep the setting if multipath.cfg is missing. Proxmox VE never deletes that file, so its absence does not
         * mean that the LUN was removed.
         */
        if (!entries)
                return true;
        entry = find_entry(entries, s->wwid);
        if (!entry)
                return false;
        if (s->is_from_cluster || (!str_eq(s->key, "alias") && !str_eq(s->key, "no_path_retry")))
                return true;
        if (memmem(entry, strcspn(entry, "\n"), s->key, strlen(s->key)))
                /* keep our setting until Proxmox VE has generated its own */
                return !settings_find(&h->of_pve, s->wwid, s->key);
        return str_eq(s->key, "no_path_retry") && is_retry_still_needed(h, s->wwid);
}

/* Returns whether any LUN that was allowed through storaged still has an entry in multipath.cfg. */
static bool has_own_entry(const Apply *p)
{
        const char *entries = storaged_config_get(p->act->args, "entries");

        for (size_t i = 0; entries && i < p->cfg.n_wwids; i++)
                if (find_entry(entries, p->cfg.wwids[i]))
                        return true;
        return false;
}

/* Gives skip_kpartx to the LUNs that storaged has allowed, by the same rules as `config-apply`. */
static int add_skip_kpartx(Handover *h)
{
        AUTO(freep) char *previous = NULL;
        Apply *p = &h->apply;

        if (!has_own_entry(p) || apply_has_site_kpartx(p) || settings_find(&h->kept, "", "skip_kpartx"))
                return 0;
        TRY(apply_read_drop_in(p, DROP_IN_PREVIOUS, &previous));
        TRY(partitions_decide(p->act, previous, &p->cfg));
        for (size_t i = 0; i < p->cfg.n_wwids; i++)
                if (!settings_find(&h->kept, p->cfg.wwids[i], "skip_kpartx"))
                        TRY(settings_set(&h->kept, p->cfg.wwids[i], "skip_kpartx",
                                         p->cfg.maps_partitions[i] ? "no" : "yes", true));
        return 0;
}

static int decide_settings(Handover *h)
{
        Apply *p = &h->apply;
        size_t n_needed = 0;

        TRY(read_settings(p, DROP_IN_PREVIOUS, &h->kept));
        TRY(read_settings(p, DROP_IN, &h->kept));
        cfg_each_setting(&p->cfg, add_extra, h);
        if (h->error < 0)
                return h->error;
        TRY(add_skip_kpartx(h));
        if (h->kept.n == 0)
                return 0;

        /*
         * Ignore a failure to read Proxmox VE's drop-in, which may be a file that an administrator wrote. The only
         * effect is that our own settings are kept for longer.
         */
        (void) read_settings(p, PVE_ALIASES, &h->of_pve);
        *p->act->err = (struct storaged_error) STORAGED_ERROR_INIT;
        TRY(act_collect(p->act, NULL, false, &h->inventory));
        for (size_t i = 0; i < h->kept.n; i++)
                if (is_still_needed(h, &h->kept.items[i]))
                        h->kept.items[n_needed++] = h->kept.items[i];
        h->kept.n = n_needed;
        if (n_needed == 0)
                return 0;
        p->previous = settings_render(&h->kept);
        return p->previous ? 0 : -ENOMEM;
}

/* Decides whether to keep our drop-in with the multipath overrides. It is kept until Proxmox VE has written its own. */
static int decide_overrides(Apply *p)
{
        const char *wanted = storaged_config_get(p->act->args, "overrides");
        AUTO(freep) char *of_pve = NULL;

        TRY(apply_read_drop_in(p, PVE_OVERRIDES, &of_pve));
        if (of_pve || !wanted || !wanted[strspn(wanted, " \t\r\n")])
                return 0;
        TRY(apply_read_drop_in(p, DROP_IN_OVERRIDES, &p->previous_overrides));
        if (p->previous_overrides)
                return 0;
        return apply_read_drop_in(p, DROP_IN_PREVIOUS_OVERRIDES, &p->previous_overrides);
}

static void report(const Handover *h, json_object *reply)
{
        json_object *rows = json_array();

        for (size_t i = 0; i < h->kept.n; i++) {
                json_object *row = json_push_object(rows);

                JSON_SET(row, J_TEXT("wwid", h->kept.items[i].wwid), J_STRING("key", h->kept.items[i].key),
                         J_STRING("value", h->kept.items[i].value));
        }
        JSON_SET(reply, J_VALUE("kept", rows), J_INT("pve", 1));
}

/* Turns on recheck_wwid. The other files are in place by now, so a failure is only a warning. */
static void enable_recheck(const Act *a)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (act_enable_recheck(&(Act) { a->host, a->args, a->reply, &why }) < 0)
                JSON_SET(a->reply, J_TEXT("warning", why.text));
}

int act_hand_over(Act *a)
{
        AUTO(handover_deinit)
        Handover h = { .apply = { .act = a,
                                  .config_name = "multipath-storaged.cfg",
                                  .differences = json_array(),
                                  .is_real = !a->host->root[0] } };
        bool is_changed = false;

        JSON_SET(a->reply, J_VALUE("differences", h.apply.differences));
        TRY(apply_read(&h.apply));
        TRY(decide_settings(&h));
        TRY(decide_overrides(&h.apply));
        TRY(apply_replace_files(&h.apply, &is_changed));
        apply_reconfigure(&h.apply, is_changed);
        if (has_own_entry(&h.apply))
                enable_recheck(a);
        report(&h, a->reply);
        return 0;
}
