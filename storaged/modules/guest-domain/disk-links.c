/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/disk-links.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/releases.h"
#include "core/storage/action.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/places.h"
#include "wire/domain-xml.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define START_WAIT_USEC (600 * USEC_PER_SEC)

bool disk_links_may_stay(const Core *c)
{
        return domain_has_hook(c) && !releases_find_before(c, "0.7.0");
}

/* Keeps the background task from taking the links away between a start's change of the definition and the start. */
static int lock_definition(Job *j, const char *name, ClusterLock **ret, struct storaged_error *err)
{
        char digest[DIGEST_SHA1_HEX];

        digest_sha1_hex(name, strlen(name), digest);
        AUTO(freep) char *lock = xasprintf("links-%s", digest);
        return job_lock(j, lock, true, START_WAIT_USEC, ret, err);
}

/* Has the helper change the links in the definition. The caller holds the definition's lock. */
static int respell(Job *j, const char *op, const char *name, json_object *args, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *stored = domain_read_file(c, "etc", name);

        JSON_SET(args, J_STRING("stored", stored));
        TRY(domain_keep_time(c, name, err));
        const int r = job_domain_call(j, op, name, args, NULL, err);

        domain_restore_time(c, name);
        return r;
}

/* Returns the arguments for a start on links, or NULL if the guest has no disk that could get one. */
static json_object *describe_linked_storages(Core *c, const char *name)
{
        AUTO(freep) char *stored = domain_read_file(c, "etc", name);
        AUTO_JSON *linked = json_empty_object();

        if (!stored || !strstr(stored, "<source dev=") || !disk_links_may_stay(c))
                return NULL;
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (s->type && type_find_action(s->type, LAYER_LINK_ACTION) && core_find_usable(c, s->id, NULL))
                        JSON_SET(linked, J_BOOL01(s->id, true));
        }
        return JSON_WITH(json_checked(places_make_args(c)), J_VALUE("linked", TAKE(linked)));
}

int job_disk_links_start_domain(Job *j, const char *name, struct storaged_error *err)
{
        AUTO_JSON *args = describe_linked_storages(job_get_core(j), name);
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        if (args) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                TRY(lock_definition(j, name, &lock, err));
                /* The guest also starts on its paths, as it has to on a node whose disk is full. */
                if (respell(j, "domain-add-links", name, args, &why) < 0)
                        log_info("%s", why.text);
        }
        const int r = job_domain_call(j, "domain-start", name, NULL, NULL, err);

        disk_links_follow_soon(job_get_core(j), name);
        return r;
}

int job_disk_links_prepare(Job *j, const char *volid, const char *link, const char *below, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, err);
        const struct storaged_pair args[] = { { "volume", volname }, { "link", link }, { "below", below } };

        if (!s)
                return err->code;
        return job_act_here(j, &(ActionCall) { s->type_name, "link-start", storage, args, below ? 3 : 2 }, NULL, err);
}

/* --- following the running guests */

static bool is_out_of_step(const Core *c, const char *name)
{
        AUTO(freep) char *stored = domain_read_file(c, "etc", name), *status = domain_read_file(c, "run", name);

        return stored && domain_xml_has_other_links(stored, status);
}

static int follow(Job *j, void *name, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *args = json_empty_object();
        const Core *c = job_get_core(j);

        TRY(lock_definition(j, name, &lock, err));
        if (!is_out_of_step(c, name))
                return 0;
        const int r = respell(j, "domain-follow-links", name, args, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        return is_out_of_step(c, name) ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask follow_links_background_task = {
        .name = "follow-links",
        .run = follow,
        .free_data = free,
        .retry_first_usec = 100 * USEC_PER_MSEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't correct the paths in the stored definition of guest %s",
};

void disk_links_follow_soon(Core *c, const char *name)
{
        if (!background_task_has(c, &follow_links_background_task, name) && is_out_of_step(c, name))
                (void) background_task_add(c, &follow_links_background_task, name, xstrdup(name));
}

static int tidy_after_crash(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        if (!domain_has_kept_time(job_get_core(j), name))
                return 0;
        TRY(lock_definition(j, name, &lock, err));
        domain_restore_time(job_get_core(j), name);
        return 0;
}

/* A definition may be replaced under its running guest, and a guest may have ended with its node. */
static int check_definitions(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        Core *c = job_get_core(j);
        uint64_t *checked_ns = &guest_domain_module_state(c)->links_checked_ns;
        const uint64_t since_ns = *checked_ns;

        (void) data;
        TRY(domain_list_names(c, "etc", &names, err));
        /* A file's time may lag behind the clock, so the last second is checked again. */
        *checked_ns = (clock_usec(CLOCK_REALTIME) - USEC_PER_SEC) * 1000;
        VEC_EACH (name, &names) {
                if (since_ns == 0)
                        TRY(tidy_after_crash(j, *name, err));
                if (domain_query(c, "etc", *name).mtime_ns >= since_ns)
                        disk_links_follow_soon(c, *name);
        }
        return 0;
}

const BackgroundTask disk_links_background_task = {
        .name = "check",
        .id = "links",
        .wake_on = WAKE_ON_DOMAINS,
        .run = check_definitions,
        .is_paced = true,
};
