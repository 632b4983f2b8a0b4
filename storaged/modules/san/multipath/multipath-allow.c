/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds one LUN to multipath.cfg, or removes it.
 *
 * The multipath plugin checks the whole new text before it is written, so an existing mistake in the file has to be
 * corrected first. Afterwards each node is asked whether it could apply the file, and whether it sees the LUN. Problems
 * on the nodes are only warnings, because the file has already been changed.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/storage/action.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-config.h"
#include "modules/san/multipath/multipath-pve.h"
#include "modules/san/multipath/multipath-text.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define FILE_WAIT_USEC (20 * USEC_PER_SEC)

typedef struct Allow {
        char wwid[WWID_SIZE], *path;
        const char *alias; /* borrowed; or NULL */
        bool allow;
        StrBuf text; /* the new content of multipath.cfg */
        bool is_pve; /* Proxmox VE reads the file on at least one node */
        bool is_new; /* the LUN had no entry in multipath.cfg; set only if is_pve is */
        char *retry; /* no-path-retry of a new entry for Proxmox VE; or NULL */
        json_object *warnings;
} Allow;

static void warn(Allow *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void warn(Allow *a, const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = str_vprintf(&text, fmt, ap);
        va_end(ap);
        if (r < 0)
                return;
        log_warning("multipath: %s", text);
        (void) json_object_array_add(a->warnings, json_object_new_string(text));
}

/* --- editing and checking multipath.cfg */

/* Refuses an alias that another LUN has, because multipathd would ignore one of the two. */
static int check_alias_is_free(const Allow *a, const MultipathEntries *entries, struct storaged_error *err)
{
        if (!a->alias)
                return 0;
        VEC_EACH (entry, &entries->list)
                if (entry->wwid && str_eq(multipath_entry_get(entry, "alias"), a->alias) &&
                    !wwid_is_same(entry->wwid, a->wwid))
                        return error_set_param(
                                err, -EEXIST, "alias",
                                MSG(ALIAS_ALREADY_USED_LUN, "alias '%s' is already used by LUN %s: choose another one"),
                                a->alias, entry->wwid);
        return 0;
}

/*
 * Adds the LUN in Proxmox VE's layout. A new entry gets an explicit no-path-retry, because Proxmox VE would leave the
 * array's default.
 */
static int edit_for_pve(Allow *a, MultipathEntries *entries)
{
        bool is_new = !multipath_entries_find(entries, a->wwid);
        MultipathEntry *entry = multipath_entries_ensure(entries, a->wwid);
        AUTO(freep) char *text = NULL;

        if (!entry)
                return -ENOMEM;
        if (a->alias)
                TRY(multipath_entry_set(entry, "alias", a->alias));
        if (is_new && a->retry)
                TRY(multipath_entry_set(entry, "no-path-retry", a->retry));
        a->is_new = is_new;
        text = multipath_entries_to_text(entries);
        if (!text)
                return -ENOMEM;
        strbuf_adds(&a->text, text);
        return strbuf_error(&a->text) < 0 ? -ENOMEM : is_new || a->alias;
}

/* Builds the new multipath.cfg in a->text. Returns 0 if the file needs no change. */
static int edit(Job *j, Allow *a, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries entries = { 0 };
        AUTO(freep) char *bytes = NULL, *decoded = NULL;
        size_t len = 0;
        int r;

        TRY(job_multipath_read(j, MULTIPATH_FILE, &bytes, &len, err));
        if (a->allow) {
                TRY(multipath_text_read(MULTIPATH_FILE, bytes, len, &decoded, err));
                if (multipath_entries_parse(&entries, bytes, len, NULL) < 0)
                        return error_oom(err);
                TRY(check_alias_is_free(a, &entries, err));
        }

        strbuf_adds(&a->text, ""); /* allocate the text even if the new file is empty */
        if (!a->allow)
                r = multipath_text_disallow(bytes, len, a->wwid, &a->text);
        else if (a->is_pve)
                r = edit_for_pve(a, &entries);
        else
                r = multipath_text_allow(bytes, len, a->wwid, a->alias, &a->text);
        if (r == -ENOENT)
                return error_set_param(err, r, "wwid", MSG(LUN_NOT_MULTIPATH_CFG, "LUN %s is not in multipath.cfg"),
                                       a->wwid);
        return r < 0 ? error_set(err, r, MSG(CANNOT_CHANGE, "can't change %s: %s"), a->path, fs_strerror(r)) : r;
}

static int check(Job *j, const Allow *a, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;
        struct storaged_pair arg = { .key = "config" };
        const ActionCall call = { .type = "multipath", .action = "config-check", .args = &arg, .n_args = 1 };
        int r;

        TRY(multipath_text_read_cfg("multipath.cfg", a->text.data, a->text.len, &text, err));
        arg.value = text;
        r = job_act_here(j, &call, NULL, &why);
        return r < 0 ? error_quote(err, r, &why,
                                   MSG(CORRECT_FIRST_NOTHING_CHANGED, "%.800s; correct %s first, nothing was changed"),
                                   why.text, a->path)
                     : 0;
}

/* Builds a configuration for the plugin with only the cluster's defaults and the new entry. The caller frees *ret. */
static int describe_entry(Job *j, const Allow *a, char **ret, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries extras = { 0 };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        TRY(job_multipath_read_entries(j, MULTIPATH_EXTRAS_FILE, NULL, &extras, err));
        multipath_entries_write_missing(&(MultipathEntries) { 0 }, &extras, &b);
        strbuf_addf(&b, "wwid: %s\n", a->wwid);
        if (a->alias)
                strbuf_addf(&b, "\talias %s\n", a->alias);
        *ret = strbuf_take(&b);
        return *ret ? 0 : error_oom(err);
}

/*
 * Validates the new entry of a multipath.cfg that Proxmox VE reads, and sets a->retry. The other entries are not
 * checked, because Proxmox VE is responsible for them.
 */
static int prepare_for_pve(Job *j, Allow *a, struct storaged_error *err)
{
        AUTO(freep) char *config = NULL, *bytes = NULL, *overrides = NULL;
        AUTO_JSON *reply = NULL;
        size_t len = 0;

        if (!multipath_is_pve_wwid(a->wwid))
                return error_set_param(
                        err, -EINVAL, "wwid",
                        MSG(PVE_MANAGES_MULTIPATH, "Proxmox VE manages multipath, and does not accept the WWID '%s'"),
                        a->wwid);
        TRY(describe_entry(j, a, &config, err));
        TRY(job_multipath_read(j, MULTIPATH_OVERRIDES_FILE, &bytes, &len, err));
        TRY(multipath_text_read(MULTIPATH_OVERRIDES_FILE, bytes, len, &overrides, err));

        const struct storaged_pair args[] = { { "config", config }, { "overrides", overrides } };
        const ActionCall call = {
                .type = "multipath", .action = "config-retry", .args = args, .n_args = len > 0 ? 2 : 1
        };

        TRY(job_act_here(j, &call, &reply, err));
        str_assign(&a->retry, json_get_string(reply, "retry"));
        return 0;
}

/* Gives the LUN a section in multipath-storaged.cfg, by which the nodes tell our entries from those of Proxmox VE. */
static int mark_as_ours(Job *j, const Allow *a, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries extras = { 0 };
        AUTO(freep) char *text = NULL;

        TRY(job_multipath_read_entries(j, MULTIPATH_EXTRAS_FILE, NULL, &extras, err));
        if (multipath_entries_find(&extras, a->wwid))
                return 0;
        if (!multipath_entries_ensure(&extras, a->wwid))
                return error_oom(err);
        text = multipath_entries_to_text(&extras);
        if (!text)
                return error_oom(err);
        return job_multipath_write(j, MULTIPATH_EXTRAS_FILE, text, strlen(text), lock, err);
}

/* Removes the LUN from multipath-storaged.cfg, so that it does not get its old settings back if it is allowed again. */
static void forget_extras(Job *j, Allow *a, const ClusterLock *lock)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r = job_multipath_read(j, MULTIPATH_EXTRAS_FILE, &bytes, &len, &why);

        strbuf_adds(&text, "");
        if (r >= 0 && multipath_text_disallow(bytes, len, a->wwid, &text) > 0)
                r = job_multipath_write(j, MULTIPATH_EXTRAS_FILE, text.data, text.len, lock, &why);
        if (r < 0)
                warn(a, "%s", why.text);
}

/* A filter in lvm.conf often accepts LUNs by their names. Under another name, their volume group would vanish. */
static int check_lvm_filters(Job *j, json_object *lun, const char *alias, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("/dev/mapper/%s", alias);

        json_object_object_foreach (json_get(lun, "nodes"), node, view) {
                const char *device = json_get_string(view, "device");
                const JobAction question = { .type = VOLUME_GROUP_PLUGIN,
                                             .action = "check-rename",
                                             .node = node,
                                             .is_question = true,
                                             .args = { { "device", device }, { "new-path", path } } };
                AUTO(answers_deinit) Answers answers = { 0 };

                if (device)
                        TRY(job_act(j, &question, &answers, err));
        }
        return 0;
}

static int check_alias(Job *j, const Allow *a, struct storaged_error *err)
{
        AUTO_JSON *matrix = NULL;

        if (!a->alias)
                return 0;
        TRY(job_luns(j, a->wwid, 0, &matrix, err));
        json_object *lun = luns_find_in(matrix, a->wwid);
        if (!lun || str_eq(json_get_string(lun, "name"), a->alias))
                return 0;
        TRY(job_lun_check_guests(j, lun, LUN_RENAMED, err));
        const bool has_group =
                str_eq(json_get_string(lun, "content"), "pv") || json_count_rows(json_get(lun, "partitions")) > 0;
        return has_group ? check_lvm_filters(j, lun, a->alias, err) : 0;
}

/* Changes multipath.cfg under its lock. Returns 1 if the file was changed, and 0 if it needed no change. */
static int change(Job *j, Allow *a, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        a->is_pve = multipath_pve_is_anywhere(job_get_core(j));
        if (a->is_pve && a->allow)
                TRY(prepare_for_pve(j, a, err));
        TRY(job_lock(j, MULTIPATH_LOCK_NAME, false, FILE_WAIT_USEC, &lock, err));
        if (TRY(edit(j, a, err)) == 0)
                return 0;
        assert(a->text.data);
        if (!a->is_pve)
                TRY(check(j, a, err));
        /* Mark the entry as storaged's before writing it, so that no node mistakes it for an entry of Proxmox VE. */
        if (a->is_new)
                TRY(mark_as_ours(j, a, lock, err));
        TRY(job_multipath_write(j, MULTIPATH_FILE, a->text.data, a->text.len, lock, err));
        if (a->is_pve && !a->allow)
                forget_extras(j, a, lock);
        return 1;
}

/* --- checking that the nodes have applied the change and see the LUN */

static void check_applied(Job *j, Allow *a)
{
        const EverywhereCall ask = { .method = "GET", .path = "/multipath" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };

        if (job_ask(j, &ask, &answers, &err) < 0 && answers.n == 0)
                warn(a,
                     MSG(MULTIPATH_CFG_CHANGED_KNOWN,
                         "multipath.cfg is changed, but it is not known whether it is applied: %s"),
                     err.text);
        for (size_t i = 0; i < answers.n; i++) {
                const NodeAnswer *answer = &answers.items[i];
                const char *error = answer->data ? json_get_string(answer->data, "error") : answer->err.text;

                if (error)
                        warn(a, MSG(MULTIPATH_CFG_CHANGED, "multipath.cfg is changed, but not applied on node %s: %s"),
                             answer->node, error);
        }
}

/*
 * Lists the nodes that see the LUN. A LUN may be allowed before the array maps it to any node. A mistyped WWID looks
 * the same, so a LUN that no node sees gets a warning.
 */
static json_object *list_nodes_with_lun(Job *j, Allow *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *nodes = json_array(), *row = NULL;
        AUTO_JSON *matrix = NULL;

        if (job_luns(j, a->wwid, 0, &matrix, &err) < 0) {
                warn(a, MSG(CANNOT_FIND_OUT_NODES_SEE_LUN, "can't find out which nodes see LUN %s: %s"), a->wwid,
                     err.text);
                return nodes;
        }
        row = luns_find_in(matrix, a->wwid);
        if (!row) {
                warn(a,
                     MSG(NO_NODE_SEES_LUN_NOW,
                         "no node sees a LUN %s now; it is allowed for when it appears. Is the WWID right? See pvesm "
                         "lun list; after mapping it on the array, pvesm lun scan"),
                     a->wwid);
                return nodes;
        }
        json_object_object_foreach (json_get(row, "nodes"), node, lun) {
                (void) lun;
                (void) json_object_array_add(nodes, json_object_new_string(node));
        }
        return nodes;
}

static void allow_deinit(Allow *a)
{
        json_object_put(a->warnings);
        strbuf_deinit(&a->text);
        free(a->retry);
        free(a->path);
}

/* Fails if the WWID is invalid. */
static int allow_init(Allow *a, const Core *c, const char *wwid, struct storaged_error *err)
{
        a->warnings = json_array();
        a->path = xasprintf("%s/multipath.cfg", c->paths.cluster);
        return luns_resolve(c, wwid, a->wwid, err);
}

static int change_and_report(Job *j, Allow *a, json_object **ret, struct storaged_error *err)
{
        TRY(check_alias(j, a, err));
        TRY(change(j, a, err));
        check_applied(j, a);
        if (a->allow) {
                *ret = JSON_OBJECT(J_STRING("wwid", a->wwid));
                json_set_or_null(*ret, "seen", list_nodes_with_lun(j, a));
        }
        if (json_object_array_length(a->warnings) > 0) {
                if (!*ret)
                        *ret = json_empty_object();
                json_set_or_null(*ret, "warnings", json_object_get(a->warnings));
        }
        return 0;
}

int job_multipath_allow(Job *j, const char *wwid, const char *alias, bool allow, json_object **ret,
                        struct storaged_error *err)
{
        AUTO(allow_deinit) Allow a = { .alias = alias, .allow = allow };

        TRY(allow_init(&a, job_get_core(j), wwid, err));
        job_rename(j, NULL, a.wwid);
        return change_and_report(j, &a, ret, err);
}

int job_multipath_set_allowed(Job *j, const char *wwid, bool allow, struct storaged_error *err)
{
        AUTO(allow_deinit) Allow a = { .allow = allow };
        int r;

        TRY(allow_init(&a, job_get_core(j), wwid, err));
        r = change(j, &a, err);
        if (r >= 0)
                check_applied(j, &a);
        JSON_EACH (warning, a.warnings)
                job_log(j, "warning: %s", json_object_get_string(warning));
        return r;
}
