/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ceph/clusters.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/each.h"
#include "core/storage/action.h"
#include "modules/ceph/ceph.h"
#include "wire/json-literal.h"

#define ANSWER_KEPT_USEC (60 * USEC_PER_SEC)
#define FAILURE_KEPT_USEC (10 * USEC_PER_SEC)
#define ASKED_AT_ONCE 4

ModuleState ceph_clusters_state = { .size = sizeof(CephAccesses) };

static void accesses_deinit(CephAccesses *all)
{
        VEC_EACH (one, all) {
                free(one->storage);
                free(one->monhost);
                free(one->username);
        }
        VEC_DEINIT(all);
}

const CephAccesses *ceph_clusters_get(const Core *c)
{
        return module_get_state(c, &ceph_clusters_state);
}

void ceph_clusters_forget(Core *c)
{
        accesses_deinit(module_get_state(c, &ceph_clusters_state));
}

/* --- asking the clusters */

static bool has_own_cluster(const Paths *paths)
{
        AUTO(freep) char *shared = xasprintf("%s/ceph.conf", paths->cluster);
        AUTO(freep) char *local = xasprintf("%s/etc/ceph/ceph.conf", paths->root);

        return fs_glance_exists(shared) > 0 || fs_glance_exists(local) > 0;
}

static const char *get_setting(const StorageConfig *s, const char *key)
{
        if (!s)
                return "";
        return storage_config_get(s, key) ?: "";
}

/* Appends the access of a storage, or with NULL that of ceph.conf. Its last answer stays if its settings have. */
static void add_access(const Core *c, const StorageConfig *s, CephAccesses *all)
{
        CephAccess access = { .storage = xstrdup(s ? s->id : ""),
                              .monhost = xstrdup(get_setting(s, "monhost")),
                              .username = xstrdup(get_setting(s, "username")),
                              .is_enabled = !s || storage_config_is_enabled_on(s, c->node) };

        VEC_EACH (old, ceph_clusters_get(c)) {
                const bool is_same_login =
                        str_eq(old->monhost, access.monhost) && str_eq(old->username, access.username);

                if (!is_same_login || !str_eq(old->storage, access.storage))
                        continue;
                memcpy(access.fsid, old->fsid, sizeof(access.fsid));
                access.is_admin = old->is_admin;
                access.has_failed = old->has_failed;
                access.asked_usec = old->asked_usec;
        }
        VEC_APPEND(all, access);
}

/* All are asked together, so that an outage does not make the key with the older answer look like the better one. */
static bool is_any_due(const CephAccesses *all)
{
        VEC_EACH (one, all) {
                const uint64_t kept_usec = one->has_failed ? FAILURE_KEPT_USEC : ANSWER_KEPT_USEC;

                if (one->is_enabled && (one->asked_usec == 0 || now_usec() - one->asked_usec > kept_usec))
                        return true;
        }
        return false;
}

static int ask(Job *j, size_t i, void *all, struct storaged_error *err)
{
        CephAccess *access = &((CephAccesses *) all)->items[i];
        const CephCall call = { "ceph-login", *access->storage ? access->storage : NULL };
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the cluster's health tells why it does not answer */
        AUTO(pairs_deinit) Pairs args = { 0 };
        AUTO_JSON *answer = NULL;

        if (!access->is_enabled || ceph_get_args(job_get_core(j), &args, &call, &ignored) < 0)
                return 0;
        const ActionCall action = { "rbd", call.action, .args = args.items, .n_args = args.n };
        access->has_failed = job_act_here(j, &action, &answer, &ignored) < 0;
        access->asked_usec = now_usec();
        if (!access->has_failed) {
                (void) snprintf(access->fsid, sizeof(access->fsid), "%s", json_get_string(answer, "fsid") ?: "");
                access->is_admin = json_get_bool(answer, "admin", false);
        }
        return job_check_stop(j, err);
}

int job_ceph_clusters_update(Job *j, struct storaged_error *err)
{
        AUTO(accesses_deinit) CephAccesses all = { 0 };
        Core *c = job_get_core(j);

        if (has_own_cluster(&c->paths))
                add_access(c, NULL, &all);
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (ceph_is_storage(c->config->storages[i]))
                        add_access(c, c->config->storages[i], &all);
        if (is_any_due(&all))
                TRY(job_each(j, all.n, ASKED_AT_ONCE, ask, &all, err));

        CephAccesses *kept = module_get_state(c, &ceph_clusters_state);
        accesses_deinit(kept);
        *kept = all;
        all = (CephAccesses) { 0 };
        return 0;
}

/* --- grouping the accesses by their cluster */

const char *ceph_clusters_find_fsid(const CephAccesses *all, const char *monhost)
{
        VEC_EACH (one, all)
                if (*one->fsid && str_eq(one->monhost, monhost ?: ""))
                        return one->fsid;
        return NULL;
}

/* An access that has never worked belongs to the cluster that another one has found behind the same monitors. */
static const char *get_fsid(const CephAccesses *all, const CephAccess *access)
{
        return *access->fsid ? access->fsid : ceph_clusters_find_fsid(all, access->monhost);
}

static bool have_same_cluster(const CephAccesses *all, const CephAccess *a, const CephAccess *b)
{
        const char *fsid = get_fsid(all, a);

        return fsid ? str_eq(fsid, get_fsid(all, b)) : str_eq(a->monhost, b->monhost);
}

/* A key that works is better than one that does not, and then an administrator's is better than another. */
static int rank(const CephAccess *access)
{
        const bool works = *access->fsid && !access->has_failed;

        return 4 * access->is_enabled + 2 * works + access->is_admin;
}

/* Returns NULL unless `first` is the first visible access of its cluster. */
static json_object *describe_cluster(const CephAccesses *all, const CephAccess *first, const StrList *hidden)
{
        AUTO_JSON *storages = json_array();
        const CephAccess *best = first;

        VEC_EACH (one, all) {
                if (strlist_has(hidden, one->storage) || !have_same_cluster(all, first, one))
                        continue;
                if (one < first)
                        return NULL;
                if (*one->storage)
                        json_array_append(storages, json_string(one->storage));
                if (rank(one) > rank(best))
                        best = one;
        }
        return JSON_OBJECT(J_STRING("fsid", get_fsid(all, first)), J_BOOL01("own", !*first->storage),
                           J_TEXT("storage", best->storage), J_BOOL01("enabled", best->is_enabled),
                           J_IF(*best->fsid, J_BOOL01("admin", best->is_admin)), J_VALUE("storages", TAKE(storages)));
}

json_object *ceph_clusters_describe(const CephAccesses *all, const StrList *hidden)
{
        json_object *rows = json_array();

        VEC_EACH (one, all) {
                json_object *row = strlist_has(hidden, one->storage) ? NULL : describe_cluster(all, one, hidden);

                if (row)
                        json_array_append(rows, row);
        }
        return rows;
}
