/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes of storage.cfg, under the lock file-storage_cfg. change() shows the order of the steps. Before storage.cfg is
 * written, only secrets are changed; if a later step fails, they are restored.
 */
#include "core/storage/definition.h"

#include <assert.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/pairs.h"
#include "core/config/pve-ceph.h"
#include "core/config/secret.h"
#include "core/job/background-task.h"
#include "core/config/traits.h"
#include "core/job/job.h"
#include "core/module.h"
#include "core/nodes/nodes.h"
#include "core/storage/declared-local.h"
#include "core/storage/discard.h"
#include "core/storage/group.h"
#include "core/storage/own-mount.h"
#include "core/storage/preflight.h"
#include "core/storage/proof.h"
#include "core/storage/revision.h"
#include "core/storage/sharing.h"
#include "core/storage/status.h"
#include "core/storage/storage.h"
#include "wire/json-build.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/new-space.h"
#include "wire/on-remove.h"

#define LOCK_NAME "file-storage_cfg"
#define ANNOUNCED_WAIT_USEC (180 * USEC_PER_SEC) /* longer than the lock of a program that has died */
#define CHECK_TIMEOUT_USEC (10 * USEC_PER_SEC)
#define ACTIVATE_TIMEOUT_USEC (30 * USEC_PER_SEC)

enum edit_kind { EDIT_ADD, EDIT_UPDATE, EDIT_REMOVE };

typedef struct Edit {
        Core *core;
        enum edit_kind kind;
        char *id, *type, *digest, *revision, *user;
        Pairs pairs, secrets; /* one without a value is to be removed */
        VEC(char *) former;   /* the files that the new secrets replaced; NULL: there was none */
        StrList remove;
        bool has_remove, is_forced;
        bool is_unproved;       /* it is shared by its kind of file system, which other nodes don't have yet */
        StrList late;           /* properties that take effect at the next mount */
        Fence fence;            /* for changing the secrets */
        char *text;             /* the new storage.cfg */
        Config *after;          /* the same, parsed */
        json_object *proof;     /* what the nodes answered; NULL: they were not asked */
        Sharing sharing;        /* all zero: the nodes were not asked */
        bool is_partly_reached; /* its LUNs make the new storage shared, although one of its nodes can't see them */
        bool has_become_shared; /* an existing storage becomes shared, although the caller has not asked for that */
        Defining defining;      /* all zero until the event was sent */
} Edit;

static void free_wiped(char *text)
{
        if (text)
                explicit_bzero(text, strlen(text));
        free(text);
}

static void edit_free(void *data)
{
        Edit *e = data;

        fence_deinit(&e->fence);
        (void) config_free(e->after);
        free(e->text);
        free(e->id);
        free(e->type);
        free(e->digest);
        free(e->revision);
        free(e->user);
        pairs_deinit(&e->pairs);
        pairs_deinit(&e->secrets);
        for (size_t i = 0; i < e->former.n; i++)
                free_wiped(e->former.items[i]);
        free(e->former.items);
        strlist_deinit(&e->remove);
        strlist_deinit(&e->late);
        strlist_deinit(&e->defining.warnings);
        json_object_put(e->proof);
        free(e);
}

static bool is_secret(const Type *type, const char *key)
{
        const Property *p = type ? type_find_property(type, key) : NULL;

        return p && (p->flags & STORAGED_PROPERTY_SECRET);
}

static int edit_init(Edit *e, const DefinitionChange *change)
{
        const Core *c = e->core;
        const StorageConfig *s = config_find(c->config, change->id);
        const char *type = change->type ? change->type : s ? s->type_name : "";
        int r = 0;

        e->is_forced = change->is_forced;
        e->has_remove = change->remove != NULL;
        e->id = strdup(change->id);
        e->type = strdup(type);
        e->digest = change->digest ? strdup(change->digest) : NULL;
        e->revision = change->revision ? strdup(change->revision) : NULL;
        e->user = change->user ? strdup(change->user) : NULL;
        if (!e->id || !e->type || (change->digest && !e->digest) || (change->revision && !e->revision))
                return -ENOMEM;
        for (size_t i = 0; i < change->n_pairs && r >= 0; i++) {
                const struct storaged_pair *p = &change->pairs[i];

                r = pairs_add(is_secret(schema_find(c->schema, type), p->key) ? &e->secrets : &e->pairs, p->key,
                              p->value);
        }
        for (size_t i = 0; change->remove && i < change->remove->n && r >= 0; i++) {
                const char *key = change->remove->items[i];

                r = strlist_adds(&e->remove, key);
                if (r >= 0 && is_secret(schema_find(c->schema, type), key))
                        r = pairs_add(&e->secrets, key, NULL);
        }
        return r;
}

/* --- the new storage.cfg */

static void edit_find_late(Edit *e)
{
        const StorageConfig *s = config_find(e->core->config, e->id), *after = config_find(e->after, e->id);

        for (size_t i = 0; s && after && s->type && !after->is_disabled && i < s->type->n_properties; i++) {
                const Property *p = &s->type->properties[i];
                const char *was = storage_config_get(s, p->name), *is = storage_config_get(after, p->name);

                if ((p->flags & STORAGED_PROPERTY_MOUNT) && !str_eq(was ? was : "", is ? is : ""))
                        (void) strlist_adds(&e->late, p->name);
        }
}

static int make_text(Edit *e, struct storaged_error *err)
{
        const Core *c = e->core;
        int r = -EINVAL;

        for (size_t i = 0; i < e->secrets.n; i++)
                if (e->secrets.items[i].value && strlist_has(&e->remove, e->secrets.items[i].key))
                        return error_set_param(
                                err, -EINVAL, "delete",
                                MSG(PROPERTY_CANNOT_SET_DELETED_ONCE, "property '%s' can't be set and deleted at once"),
                                e->secrets.items[i].key);

        if (e->digest && !str_eq(e->digest, c->config->digest))
                return error_set_param(
                        err, -EINVAL, "digest",
                        PUBLIC_MSG(CONFIG_CHANGED,
                                   "detected modified configuration - file changed by other user? Try again."));
        if (e->kind == EDIT_ADD)
                r = config_add(c->config, c->schema, e->type, e->id, e->pairs.items, e->pairs.n, &e->text, err);
        else if (e->kind == EDIT_UPDATE)
                r = config_update(c->config, c->schema, e->id, e->pairs.items, e->pairs.n,
                                  e->has_remove ? &e->remove : NULL, &e->text, err);
        else
                r = config_remove(c->config, e->id, &e->text, err);
        if (r < 0)
                return r;
        if (config_parse(c->schema, e->text, strlen(e->text), &e->after) < 0)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), e->id);
        edit_find_late(e);
        return 0;
}

/* --- the plugin's checks */

static int check_by_plugin(Job *j, const Edit *e, const StorageConfig *s, struct storaged_error *err)
{
        StorageCall call = { .op = "check_config", .fd = -1, .timeout_usec = CHECK_TIMEOUT_USEC };
        AUTO_JSON *args = NULL;

        if (!s->type->has_check_config)
                return 0;
        call.args = args = storage_start_args(e->core, s);
        return args ? job_worker(j, s->type, NULL, &call, NULL, err)
                    : error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), e->id);
}

static int activate(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        StorageCall call = { .op = "activate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC };

        return job_worker(j, s->type, s, &call, NULL, err);
}

static bool edit_touches(const Edit *e, const char *key)
{
        return pairs_get(&e->pairs, key) || strlist_has(&e->remove, key);
}

/* Replaces e->after. */
static int add_property(Edit *e, const char *key, const char *value, struct storaged_error *err)
{
        if (pairs_add(&e->pairs, key, value) < 0)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), e->id);
        free(TAKE(e->text));
        e->after = config_free(e->after);
        return make_text(e, err);
}

static int make_shared(Edit *e, struct storaged_error *err)
{
        return add_property(e, "shared", "1", err);
}

/* Gives a new storage on a mount of its own the properties that the user has left out. Replaces e->after. */
static int settle_own_mount(Job *j, Edit *e, struct storaged_error *err)
{
        const DefinitionChange change = {
                .id = e->id, .type = e->type, .pairs = e->pairs.items, .n_pairs = e->pairs.n
        };
        const StorageConfig *s = config_find(e->after, e->id);
        OwnMount mount;

        if (!s || (edit_touches(e, "is_mountpoint") && edit_touches(e, "shared")))
                return 0;
        TRY(job_own_mount_find(j, s, &change, &mount, err));
        if (mount.point[0] && !edit_touches(e, "is_mountpoint"))
                TRY(add_property(e, "is_mountpoint", mount.point, err));
        if (!mount.is_shared || edit_touches(e, "shared"))
                return 0;
        e->is_unproved = !mount.is_proved;
        return make_shared(e, err);
}

/* Whether the change gives a local storage to several nodes, and nobody has declared it local. */
static bool opens_to_nodes(const Edit *e, const StorageConfig *s)
{
        return edit_touches(e, "nodes") && s->nodes.n != 1 && !storage_is_declared_local(e->core, s);
}

/*
 * Makes a storage shared if it is meant to be, and is new or gets other nodes. Other changes of an old storage leave
 * that to doctor.
 */
static int settle_sharing(Job *j, Edit *e, struct storaged_error *err)
{
        const StorageConfig *s = config_find(e->after, e->id);
        int r;

        if (!s || s->is_shared || (e->kind == EDIT_UPDATE && !edit_touches(e, "shared") && !edit_touches(e, "nodes")))
                return 0;
        r = job_ask_sharing(j, s, &e->sharing, err);
        if (r < 0 || !e->sharing.is_meant)
                return r;
        if (edit_touches(e, "shared"))
                return e->sharing.locking[0] ? sharing_refuse(&e->sharing, e->id, err) : 0;
        if (e->kind == EDIT_UPDATE && !opens_to_nodes(e, s))
                return 0;
        e->has_become_shared = e->kind == EDIT_UPDATE;
        e->is_partly_reached = e->sharing.unreached[0] != '\0';
        return make_shared(e, err);
}

/* --- secrets */

/* Stores one secret after saving the one that it replaces. */
static int store_one(Edit *e, const struct storaged_pair *secret, struct storaged_error *err)
{
        const Paths *p = &e->core->paths;
        char *former = NULL, *keyring = NULL;
        int r = secret_save(p, e->type, e->id, secret->key, &former, err);

        if (r < 0)
                return r;
        if (VEC_PUSH(&e->former, former) < 0) {
                free_wiped(former);
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), e->id);
        }
        if (!secret->value)
                return secret_restore(p, e->type, e->id, secret->key, NULL, &e->fence, err);
        if (secret_add_user(e->type, secret->key, secret->value,
                            storage_config_get(config_find(e->after, e->id), "username"), &keyring) < 0)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), e->id);
        r = secret_store(p, e->type, e->id, secret->key, keyring ?: secret->value, &e->fence, err);
        free_wiped(keyring);
        return r;
}

static int write_secrets(Core *c, void *data, struct storaged_error *err)
{
        Edit *e = data;
        int r = 0;

        (void) c;
        for (size_t i = 0; r >= 0 && i < e->secrets.n; i++)
                r = store_one(e, &e->secrets.items[i], err);
        return r;
}

/* Also a new storage may have had secrets: Ceph's keyrings are often copied there first. */
static int restore_secrets(Core *c, void *data, struct storaged_error *err)
{
        const Edit *e = data;

        assert(e->former.n <= e->secrets.n);
        for (size_t i = 0; i < e->former.n; i++)
                if (secret_restore(&c->paths, e->type, e->id, e->secrets.items[i].key, e->former.items[i], &e->fence,
                                   err) < 0)
                        log_error("%s", err->text);
        return 0;
}

static int remove_secrets(Core *c, void *data, struct storaged_error *err)
{
        const Edit *e = data;

        (void) err;
        secret_remove_all(&c->paths, e->type, e->id, &e->fence);
        MODULES_NOTIFY(remove_storage_records, &c->paths, e->id, &e->fence);
        return 0;
}

/* On Proxmox VE's own Ceph cluster, guests find the storage's key only if it is in two files. */
static int provide_keyrings(Core *c, void *data, struct storaged_error *err)
{
        const Edit *e = data;
        const bool has_new_key = e->kind == EDIT_ADD || pairs_get(&e->secrets, "keyring");
        PveCephLogin login;

        if (!pve_ceph_get_login(config_find(e->after, e->id), &login))
                return 0;
        return pve_ceph_provide_keyrings(&c->paths, &login, has_new_key ? PVE_CEPH_RENEW : PVE_CEPH_COMPLETE, &e->fence,
                                         err);
}

/* Only under the lock: if it was lost, the secrets may be those of another change. */
static int with_secrets(Job *j, Edit *e, int (*run)(Core *c, void *data, struct storaged_error *err),
                        struct storaged_error *err)
{
        int r = cluster_lock_prove(job_get_lock(j), &e->fence, err);

        if (r < 0)
                log_warning("storage '%s': its secrets are not changed: %s", e->id, err->text);
        return r < 0 ? r : job_in_io_thread(j, run, e, err);
}

/* --- the guests' login */

/* Whether the storage's guests log in to its server themselves, and this change decides how. */
static bool changes_login(const Edit *e, const StorageConfig *s)
{
        if (!s || !s->type || !type_find_action(s->type, "try-logins") ||
            !storage_config_is_enabled_on(s, e->core->node))
                return false;
        return e->kind == EDIT_ADD || e->secrets.n > 0 || edit_touches(e, "username") || edit_touches(e, "monhost") ||
               edit_touches(e, "krbd");
}

/* A login that fails would replace the one with which the guests start. In a cluster, prove() has tried it. */
static int check_new_login(Job *j, const Edit *e, const StorageConfig *s, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (e->kind != EDIT_UPDATE || e->is_forced || e->proof || !changes_login(e, s) || activate(j, s, &why) >= 0)
                return 0;
        return error_set(
                err, why.code,
                MSG(NOTHING_CHANGED_FORCE_SKIPS_CHECK, "%.400s; nothing was changed. --force skips this check"),
                why.text);
}

/* This can only warn, because Proxmox VE's keyrings are written after storage.cfg. */
static void try_guest_logins(Job *j, Edit *e)
{
        const StorageConfig *s = config_find(e->after, e->id);
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *args = TEXTS("action", "try-logins");
        StorageCall call = { .op = "act", .args = args, .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC };

        if (args && changes_login(e, s) && job_worker(j, s->type, s, &call, NULL, &why) < 0)
                (void) strlist_adds(&e->defining.warnings, why.text);
}

/* --- the other nodes */

/* These properties don't change which data a node reaches. A change of any other property might. */
static bool edit_may_lead_elsewhere(const Edit *e)
{
        static const char *const harmless[] = { "content",
                                                "content-dirs",
                                                "prune-backups",
                                                "max-protected-backups",
                                                "bwlimit",
                                                "format",
                                                "preallocation",
                                                "saferemove",
                                                "saferemove_throughput",
                                                "snapshot-as-volume-chain",
                                                ON_REMOVE_PROPERTY,
                                                ZERO_NEW_SPACE_PROPERTY,
                                                NULL };
        StrList words = STRLIST_INIT;
        bool is_harmless = true;

        for (size_t i = 0; harmless[i]; i++)
                (void) strlist_adds(&words, harmless[i]); /* a missing one only costs a check */
        for (size_t i = 0; i < e->pairs.n; i++)
                is_harmless &= strlist_has(&words, e->pairs.items[i].key);
        for (size_t i = 0; i < e->remove.n; i++)
                is_harmless &= strlist_has(&words, e->remove.items[i]);
        strlist_deinit(&words);
        return !is_harmless || e->secrets.n > 0;
}

/* Checks that all nodes reach the same storage. */
static int prove(Job *j, Edit *e, const StorageConfig *s, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (e->is_partly_reached) /* a warning is enough: the other nodes have compared the LUNs already */
                return 0;
        if (s->is_disabled || e->is_forced || e->is_unproved ||
            (e->kind == EDIT_UPDATE && !edit_may_lead_elsewhere(e)) || !preflight_is_needed(e->core, s))
                return 0;
        if (job_preflight(j, s, true, NULL, &e->proof, &why) >= 0)
                return 0;
        return error_set(
                err, why.code,
                MSG(NOTHING_CHANGED_FORCE_SKIPS_CHECK, "%.400s; nothing was changed. --force skips this check"),
                why.text);
}

/* --- the steps */

static int write_failed(const Edit *e, int r, struct storaged_error *err)
{
        if (r == -ESTALE)
                return error_set(err, r,
                                 "storage '%s': " MSG(
                                         LOCK_LOST_DURING_CHANGE,
                                         "the lock '%s' was lost during the change; nothing was written, try again"),
                                 e->id, LOCK_NAME);
        if (r == -ETIMEDOUT)
                return error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_WRITE_CLUSTER_FS_STOPPED,
                                                      "can't write %s: the cluster file system has stopped answering. "
                                                      "Check the file when it answers again: it may be changed or not"),
                                 e->id, e->core->paths.config);
        return error_set(err, r,
                         "storage '%s': " MSG(CANNOT_WRITE_FILE_UNCHANGED, "can't write %s: %s; the file is unchanged"),
                         e->id, e->core->paths.config, fs_strerror(r));
}

static int write_config(Job *j, const Edit *e, struct storaged_error *err)
{
        int fault = fault_point("config.before-write");
        int r = node_check_quorum(e->core, NULL, err);

        if (r < 0)
                return r;
        r = fault < 0 ? fault : job_write_config(j, e->text);
        if (r < 0)
                return write_failed(e, r, err);
        (void) fault_point("config.after-write");
        return 0;
}

static int announce(Job *j, Edit *e, const StorageConfig *s, struct storaged_error *err)
{
        e->defining = (Defining) { .id = e->id,
                                   .storage = s,
                                   .given = &e->pairs,
                                   .removed = e->remove.n > 0 ? &e->remove : NULL,
                                   .sharing = &e->sharing,
                                   .is_new = e->kind == EDIT_ADD,
                                   .is_forced = e->is_forced };
        return job_defining_begin(j, &e->defining, err);
}

static void conclude(Job *j, Edit *e, bool is_written)
{
        if (e->defining.id)
                job_defining_end(j, &e->defining, is_written);
}

/* A new storage must not inherit the record of a volume group, and one that is gone leaves none. */
static void forget_group(Job *j, const Edit *e, const Config *config)
{
        if (config && storage_get_volume_group(config_find(config, e->id)))
                job_group_forget(j, e->id);
}

static int draft(Job *j, Edit *e, struct storaged_error *err)
{
        int r = job_read_config(j, err);

        if (r >= 0 && e->revision)
                r = job_check_revision(j, e->id, e->revision, err);
        if (r >= 0)
                r = make_text(e, err);
        if (r >= 0 && e->kind == EDIT_ADD)
                forget_group(j, e, e->after);
        return r;
}

/* The secrets come first, because the activation and the check of all nodes need them. */
static int check(Job *j, Edit *e, struct storaged_error *err)
{
        /* 'local' exists also after its removal, with its defaults. */
        const StorageConfig *s = e->kind == EDIT_REMOVE ? NULL : config_find(e->after, e->id);
        const bool has_plugin = s && s->type && s->type->has_plugin;
        int r = has_plugin ? check_by_plugin(j, e, s, err) : 0;

        if (r >= 0 && has_plugin && pairs_get(&e->pairs, ON_REMOVE_PROPERTY))
                r = job_check_discard(j, s, err);
        if (r >= 0)
                r = announce(j, e, s, err);
        if (r >= 0 && e->secrets.n > 0)
                r = with_secrets(j, e, write_secrets, err);
        /* As in Proxmox VE, a storage that is disabled or not for this node is not activated. */
        if (r >= 0 && e->kind == EDIT_ADD && has_plugin && storage_config_is_enabled_on(s, e->core->node))
                r = activate(j, s, err);
        if (r >= 0 && has_plugin)
                r = prove(j, e, s, err);
        if (r >= 0 && has_plugin)
                r = check_new_login(j, e, s, err);
        return r;
}

static int change(Job *j, Edit *e, struct storaged_error *err)
{
        int r = draft(j, e, err);

        if (r >= 0 && e->kind == EDIT_ADD)
                r = settle_own_mount(j, e, err);
        if (r >= 0 && e->kind != EDIT_REMOVE)
                r = settle_sharing(j, e, err);
        if (r >= 0)
                r = check(j, e, err);
        return r < 0 ? r : write_config(j, e, err);
}

/* Volumes that the server makes have no owner in their name, so nothing keeps two storages from handing out the same.
 */
static void warn_of_storage_aliases(const Edit *e, json_object *list)
{
        const StorageConfig *s = config_find(e->after, e->id);

        if (e->kind != EDIT_ADD || !s || !s->type || !s->type->has_plugin || type_has_op(s->type, SCHEMA_OP_ALLOC))
                return;
        for (size_t i = 0; i < e->after->n_storages; i++) {
                const StorageConfig *other = e->after->storages[i];
                AUTO(freep) char *text = NULL;

                if (other != s && storage_overlaps(s, other) &&
                    str_printf(&text,
                               MSG(STORAGE_HAS_SAME_VOLUMES,
                                   "storage '%s' has the same volumes as storage '%s', but its "
                                   "own leases: give guests their disks from only one of them"),
                               s->id, other->id) >= 0)
                        (void) json_push(list, json_object_new_string(text));
        }
}

static void warn_of_unreached(const Edit *e, json_object *list)
{
        AUTO(freep) char *text = NULL;

        if (e->is_partly_reached &&
            str_printf(
                    &text,
                    MSG(STORAGE_SHARED_BUT_NODE_NOT_REACH,
                        "storage '%s' is shared, but node '%s' does not reach it: map its LUNs there, or set 'nodes'"),
                    e->id, e->sharing.unreached) >= 0)
                (void) json_push(list, json_object_new_string(text));
}

static void warn_of_sharing(const Edit *e, json_object *list)
{
        AUTO(freep) char *text = NULL;

        if (!e->has_become_shared)
                return;
        text = xasprintf(MSG(SHARED_BECAUSE_SEVERAL_NODES,
                             "storage '%s' is now shared, because several nodes can reach its volume group"),
                         e->id);
        (void) json_push(list, json_object_new_string(text));
}

/* A node that is no member is probably a typing mistake, but it may also join later. */
static void warn_of_unknown_nodes(const Edit *e, json_object *list)
{
        const StorageConfig *s = config_find(e->after, e->id);

        if (!s || !pairs_get(&e->pairs, "nodes"))
                return;
        for (size_t i = 0; i < s->nodes.n; i++) {
                const char *node = s->nodes.items[i];
                AUTO(freep) char *text = NULL;

                if (str_eq(node, e->core->node) || membership_find(e->core->members, node))
                        continue;
                if (str_printf(&text, PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                               node) >= 0)
                        (void) json_push(list, json_object_new_string(text));
        }
}

/* What the administrator should know about a change that was made. */
static void edit_add_warnings(const Edit *e, json_object *data)
{
        AUTO_JSON *list = json_object_new_array();

        warn_of_storage_aliases(e, list);
        warn_of_sharing(e, list);
        warn_of_unreached(e, list);
        warn_of_unknown_nodes(e, list);
        if (list && e->sharing.warning[0] && !e->defining.storage->is_shared)
                (void) json_object_array_add(list, json_object_new_string(e->sharing.warning));
        for (size_t i = 0; list && i < e->defining.warnings.n; i++)
                (void) json_object_array_add(list, json_object_new_string(e->defining.warnings.items[i]));
        for (size_t i = 0; list && i < e->late.n; i++) {
                AUTO(freep) char *text = NULL;

                if (str_printf(&text,
                               "storage '%s': " MSG(NODES_MOUNTED_APPLY_NEW_NEXT_MOUNT,
                                                    "nodes that have it mounted apply the new '%s' at the next mount: "
                                                    "unmount it there when no guest uses it"),
                               e->id, e->late.items[i]) >= 0)
                        (void) json_object_array_add(list, json_object_new_string(text));
        }
        for (size_t i = 0; list && e->proof && i < json_object_array_length(e->proof); i++) {
                json_object *row = json_object_array_get_idx(e->proof, i);
                AUTO(freep) char *text = NULL;

                if (str_eq(json_get_string(row, "state"), "same") ||
                    str_printf(&text,
                               MSG(NOT_CHECKED_REACH_SAME_STORAGE,
                                   "node '%s' was not checked to reach the same storage: %s"),
                               json_get_string(row, "node"), json_get_string(row, "reason")) < 0)
                        continue;
                log_warning("storage '%s': %s", e->id, text);
                (void) json_object_array_add(list, json_object_new_string(text));
        }
        if (list && json_object_array_length(list) > 0)
                (void) json_add(data, "warnings", TAKE(list));
}

static void undo(Job *j, Edit *e)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        if (e->former.n > 0)
                (void) with_secrets(j, e, restore_secrets, &why);
        if (e->kind == EDIT_ADD)
                forget_group(j, e, e->after);
        conclude(j, e, false);
}

/* Remembers an explicit `--shared 0`, or forgets an earlier one. Proxmox VE never passes that option on. */
static void note_declaration(Job *j, Edit *e)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (e->kind == EDIT_UPDATE && !edit_touches(e, "shared"))
                return;
        if (job_declare_local(j, e->id, pairs_get(&e->pairs, "shared") != NULL, &why) < 0)
                strlist_append(&e->defining.warnings, why.text);
}

static void finish(Job *j, Edit *e)
{
        static const char *const words[] = { "added", "changed", "removed" };
        struct storaged_error why = STORAGED_ERROR_INIT;
        PveCephLogin login;

        if (e->kind == EDIT_REMOVE) {
                forget_group(j, e, e->core->config);
                (void) with_secrets(j, e, remove_secrets, &why);
        }
        if (pve_ceph_get_login(config_find(e->after, e->id), &login) && pve_ceph_exists(&e->core->paths) &&
            with_secrets(j, e, provide_keyrings, &why) < 0)
                (void) strlist_adds(&e->defining.warnings, why.text);
        job_note_revision(j, e->id, e->kind == EDIT_REMOVE ? NULL : config_find(e->after, e->id), e->user);
        log_info("storage '%s' was %s", e->id, words[e->kind]);
        if (job_read_config(j, &why) < 0) {
                log_error("%s", why.text);
                config_read_later(e->core);
        }
        note_declaration(j, e);
        if (e->kind == EDIT_UPDATE && e->secrets.n > 0) /* a plain cluster directory reports no changes below priv/ */
                background_tasks_notify(e->core, &(BackgroundEvent) { WAKE_ON_FILE });
        proof_set(e->core, e->id, e->kind == EDIT_REMOVE ? NULL : e->proof);
        try_guest_logins(j, e);
        conclude(j, e, true);
}

/* Waits for a new storage's first status, so that the caller's next `status` does not call it unknown. */
static void await_first_status(Job *j, const Edit *e)
{
        const StorageConfig *s = config_find(e->core->config, e->id);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        JobCall *call;

        if (!s || storage_get_status(e->core, s)->state != STORAGE_UNKNOWN)
                return;
        call = job_call_new(j, &ignored, "waiting for the status of storage '%s'", e->id);
        if (!call)
                return;
        status_query(e->core, &(StatusFilter) { .storage = e->id, .is_patient = true }, job_call_on_reply, call);
        (void) job_call_wait(call, NULL, NULL, NULL, &ignored); /* the storage is added in any case */
}

static json_object *make_reply(const Edit *e)
{
        json_object *reply = TEXTS("storage", e->id, "type", e->type);

        edit_add_warnings(e, reply);
        return reply;
}

static int edit_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Edit *e = data;
        int r = change(j, e, err);

        if (r < 0) {
                undo(j, e);
                return r;
        }
        finish(j, e);
        if (e->kind == EDIT_ADD)
                await_first_status(j, e);
        if (e->kind != EDIT_REMOVE)
                *ret = make_reply(e);
        return 0;
}

/* --- a storage that Proxmox VE adds */

/* Runs under the lock, so Proxmox VE has written the file by now, or has given up. */
static int follow_up_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Edit *e = data;
        int r = job_read_config(j, err);

        (void) ret;
        if (r < 0)
                return r;
        if (config_find(e->core->config, e->id))
                finish(j, e);
        else
                undo(j, e);
        VEC_EACH (warning, &e->defining.warnings)
                log_warning("%s", *warning);
        return 0;
}

static void on_followed_up(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err)
                log_warning("can't finish setting up a storage that Proxmox VE has added; see `pvesm doctor`: %s",
                            err->text);
}

static void begin_follow_up(void *data)
{
        Edit *e = data;

        if (!e->defining.id || e->core->is_stopping) {
                edit_free(e);
                return;
        }
        job_begin(e->core,
                  &(JobSpec) { "add", e->id, .lock = LOCK_NAME, .lock_wait_usec = ANNOUNCED_WAIT_USEC,
                               .run = follow_up_run, .data = e, .free_data = edit_free },
                  on_followed_up, NULL);
}

/* Proxmox VE can't pass on `--shared 0`, so the user may have asked for the opposite. */
static void tell_why_shared(Edit *e)
{
        AUTO(freep) char *text = NULL;
        int r;

        if (e->sharing.locking[0])
                r = str_printf(&text, "storage '%s' is added as shared, because its volume group has %s locks", e->id,
                               e->sharing.locking);
        else
                r = str_printf(&text,
                               "storage '%s' is added as shared, because other nodes can reach its volume group. If "
                               "each node has its own group of that name, run `storagectl set %s --shared 0`",
                               e->id, e->id);
        if (r >= 0)
                (void) strlist_adds(&e->defining.warnings, text);
}

/* Only advises Proxmox VE, and prepares nothing. */
static int announce_own_mount(Job *j, Edit *e, json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s;

        TRY(settle_own_mount(j, e, err));
        s = config_find(e->after, e->id);
        if (storage_config_get(s, "is_mountpoint"))
                *ret = JSON_OBJECT(J_STRING("storage", e->id), J_STRING("type", e->type),
                                   J_BOOL01("shared", s->is_shared),
                                   J_STRING("is_mountpoint", storage_config_get(s, "is_mountpoint")));
        return 0;
}

static int announce_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Edit *e = data;
        const StorageConfig *s;
        bool is_inferred;
        int r = e->secrets.n > 0
                        ? error_set(err, -EINVAL,
                                    MSG(STORAGE_SECRETS_CANNOT_ANNOUNCED, "storage '%s': secrets can't be announced"),
                                    e->id)
                        : draft(j, e, err);

        if (r < 0)
                return r;
        s = config_find(e->after, e->id);
        if (!sharing_can_be_asked(s))
                return announce_own_mount(j, e, ret, err);
        r = job_ask_sharing(j, s, &e->sharing, err);
        if (r < 0 || !(e->sharing.is_meant || storage_is_thin(s)))
                return r;
        e->is_partly_reached = e->sharing.unreached[0] != '\0';
        is_inferred = !s->is_shared && (e->sharing.is_meant || e->sharing.is_reached_twice);
        if (is_inferred)
                r = make_shared(e, err);
        if (r >= 0)
                r = check(j, e, err);
        if (r < 0) {
                undo(j, e);
                e->defining.id = NULL;
                return r;
        }
        if (is_inferred)
                tell_why_shared(e);
        *ret = make_reply(e);
        return json_add_bool01(*ret, "shared", e->defining.storage->is_shared) < 0 ? error_oom(err) : 0;
}

/* --- the beginning */

static const JobSpec locked_edit = {
        .lock = LOCK_NAME, .lock_wait_usec = LOCK_WAIT_BRIEF_USEC, .run = edit_run, .free_data = edit_free
};

static void edit_begin(Core *c, JobSpec spec, enum edit_kind kind, const DefinitionChange *change, reply_fn fn,
                       void *userdata)
{
        static const char *const names[] = { "add", "set", "remove" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Edit *e = NULL;

        if (node_check_quorum(c, NULL, &err) >= 0) {
                e = calloc(1, sizeof(*e));
                if (e)
                        *e = (Edit) { .core = c, .kind = kind };
                if (!e || edit_init(e, change) < 0)
                        (void) error_set(&err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"),
                                         change->id);
        }
        if (err.code < 0) {
                if (e)
                        edit_free(e);
                fn(userdata, NULL, &err);
                return;
        }
        spec.name = names[kind];
        spec.id = change->id;
        spec.data = e;
        job_begin(c, &spec, fn, userdata);
}

void definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        edit_begin(c, locked_edit, EDIT_ADD, change, fn, userdata);
}

void definition_update(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        edit_begin(c, locked_edit, EDIT_UPDATE, change, fn, userdata);
}

void definition_remove(Core *c, const char *id, reply_fn fn, void *userdata)
{
        definition_remove_checked(c, &(DefinitionChange) { .id = id }, fn, userdata);
}

void definition_remove_checked(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        edit_begin(c, locked_edit, EDIT_REMOVE, change, fn, userdata);
}

void definition_announce(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        edit_begin(c, (JobSpec) { .run = announce_run, .free_data = begin_follow_up }, EDIT_ADD, change, fn, userdata);
}
