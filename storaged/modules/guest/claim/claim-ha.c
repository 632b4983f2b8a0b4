/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells the lock manager DLM when Proxmox VE's HA has fenced a node, as claim_judge_ha() determines. After a node is
 * lost, DLM grants no lock until it is told that the node was fenced, and HA does not tell it.
 *
 * This can't wait until a guest's volumes are activated. The storage is unresponsive until DLM is told, so Proxmox VE
 * would never get as far as the activation.
 */
#include "base/try.h"
#include "modules/guest/claim/claim-parts.h"

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/schema.h"
#include "core/config/traits.h"
#include "core/storage/action.h"

#define STATUS_SIZE_MAX (1u << 20) /* the largest file that pmxcfs stores */
#define WATCH_USEC (600 * USEC_PER_SEC)

static json_object *read_status(const char *path)
{
        AUTO(freep) char *text = NULL;
        json_object *o = NULL;
        size_t len = 0;

        return fs_read_file(path, STATUS_SIZE_MAX, &text, &len) >= 0 && json_parse(text, len, &o) >= 0 ? o : NULL;
}

static int read_facts(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *agent = NULL, *manager = NULL, *lock = NULL;
        HaFacts *f = data;
        FsSeen seen = { 0 };

        if (str_printf(&agent, "%s/nodes/%s/lrm_status", c->paths.cluster, f->node) < 0 ||
            str_printf(&manager, "%s/ha/manager_status", c->paths.cluster) < 0 ||
            str_printf(&lock, "%s/lock/ha_agent_%s_lock", c->paths.priv, f->node) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        f->agent = read_status(agent);
        f->manager = read_status(manager);
        if (fs_look(lock, &seen) >= 0)
                f->lock_s = seen.mtime_ns / 1000 / USEC_PER_SEC;
        return 0;
}

/* Returns when the node was lost. Returns 0 if it is online, is no member, or may have a quorum of its own. */
static uint64_t get_gone_usec(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && !membership_get_split_option(c->members) ? m->gone_usec : 0;
}

enum ha_verdict job_claim_judge_ha(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        uint64_t gone_usec = get_gone_usec(job_get_core(j), node);
        HaFacts f = { .node = node, .left_s = (clock_usec(CLOCK_REALTIME) - (now_usec() - gone_usec)) / USEC_PER_SEC };
        enum ha_verdict verdict = HA_UNARMED;

        if (gone_usec > 0 && job_in_io_thread(j, read_facts, &f, &ignored) >= 0 &&
            get_gone_usec(job_get_core(j), node) == gone_usec)
                verdict = claim_judge_ha(&f);
        json_object_put(f.agent);
        json_object_put(f.manager);
        return verdict;
}

/* --- telling DLM when Proxmox VE's HA has fenced a lost node */

static int watch_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Member *m = data;
        Core *c = job_get_core(j);
        char id[16];
        ActionCall call = { .type = VOLUME_GROUP_PLUGIN,
                            .action = "dlm-fenced",
                            .args = &(struct storaged_pair) { "node-id", id },
                            .n_args = 1 };

        (void) ret;
        (void) snprintf(id, sizeof(id), "%u", m->id);
        while (get_gone_usec(c, m->name) == m->gone_usec && now_usec() - m->gone_usec < WATCH_USEC) {
                if (job_claim_judge_ha(j, m->name) == HA_FENCED) {
                        log_warning("node '%s' was fenced by Proxmox VE's HA; DLM no longer has to wait for it",
                                    m->name);
                        return job_act_here(j, &call, NULL, err);
                }
                TRY(job_sleep(j, USEC_PER_SEC, err));
        }
        return 0;
}

static void on_watched(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ECANCELED)
                log_warning("can't tell DLM that a node is fenced: %s", err->text);
}

static bool has_shared_group(const Config *config)
{
        for (size_t i = 0; config && i < config->n_storages; i++)
                if (config->storages[i]->is_shared &&
                    storage_has_trait(config->storages[i], STORAGED_TRAIT_GROUP_LOCKS))
                        return true;
        return false;
}

static bool has_ha(const Core *c)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, "%s/ha/manager_status", c->paths.cluster) >= 0 && fs_glance_exists(path) != 0;
}

/*
 * Starts a job that watches each lost node after a membership change. Several jobs may watch one node if the membership
 * changes again meanwhile. That is harmless, as DLM ignores all but the first report.
 */
static void on_members(Core *c, const BackgroundEvent *e)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        (void) e;
        if (c->is_passive || !has_shared_group(c->config))
                return;
        for (size_t i = 0; i < n; i++) {
                Member *m = get_gone_usec(c, members[i].name) > 0 && has_ha(c) ? malloc(sizeof(*m)) : NULL;

                if (!m)
                        continue;
                *m = members[i];
                job_begin(c,
                          &(JobSpec) {
                                  .name = "await-ha", .id = m->name, .run = watch_run, .data = m, .free_data = free },
                          on_watched, NULL);
        }
}

const BackgroundTask claim_ha_background_task = { .wake_on = WAKE_ON_MEMBERS, .on_event = on_members };
