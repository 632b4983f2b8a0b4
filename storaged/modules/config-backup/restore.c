/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restores the cluster directory from a backup, in two passes. The first pass decides about every file without changing
 * any, and a dry run ends there. The second pass decides again for each file under that file's lock, and replaces it
 * atomically. No file is removed.
 *
 * storage.cfg is restored last. So a storage appears only when its secrets and records exist, and a restore that has
 * failed half-way can be repeated.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "core/module.h"
#include "core/record-kinds.h"
#include "modules/config-backup/backup.h"

#include <time.h>

#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/job/thread.h"
#include "core/nodes/removed.h"
#include "core/volume/held.h"
#include "core/volume/ticket.h"
#include "modules/config-backup/guests.h"
#include "modules/config-backup/record-kinds.h"
#include "modules/config-backup/rules.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define FILE_WAIT_USEC UINT64_C(20000000)
#define GUESTS_WARNING                                                                                            \
        "guests come back as they were during the backup. If one has migrated or its disks have moved since, "    \
        "storaged can't always tell: check each guest's node and disks before it starts, or it may run twice or " \
        "from an outdated copy"

static const char *const actions[] = {
        [RESTORE_ADD] = "add", [RESTORE_REPLACE] = "replace", [RESTORE_KEEP] = "keep", [RESTORE_SKIP] = "skip"
};

typedef struct Restore {
        RestoreSpec spec;
        Tar tar;
        StrList only;
        RemovedNodes removed;
        json_object *guests; /* the configurations that exist: {"/100.conf": 1} */
        bool has_storages;   /* storage.cfg exists */
        PresentGuests present;
        char separating[NODE_NAME_MAX]; /* a node that is being separated; or "" */
        char separated[NODE_NAME_MAX];  /* a node that was separated since the backup; or "" */
        json_object *rows;
        bool adds_guests;
        StrList redefined;            /* the storages that the restore adds again or redefines */
        StrList pruned;               /* other storages, whose rule for deleting backups changes */
        unsigned n[RESTORE_SKIP + 1]; /* the number of files for each action */
} Restore;

static void restore_deinit(Restore *x)
{
        tar_deinit(&x->tar);
        strlist_deinit(&x->only);
        strlist_deinit(&x->redefined);
        strlist_deinit(&x->pruned);
        removed_deinit(&x->removed);
        present_guests_deinit(&x->present);
        json_object_put(x->guests);
        json_object_put(x->rows);
}

/* --- gathering the facts that decide whether a file is restored */

static bool is_below(const char *file, const char *path)
{
        const char *rest = str_skip(file, path);

        return rest && (!*rest || *rest == '/' || str_ends_with(path, "/"));
}

static bool is_named(const Restore *x, const char *file)
{
        for (size_t i = 0; i < x->only.n; i++)
                if (is_below(file, x->only.items[i]))
                        return true;
        return false;
}

static bool is_of_removed_node(const Core *c, const Restore *x, const char *file)
{
        const char *rest = str_skip(file, "nodes/");
        char node[256];

        (void) snprintf(node, sizeof(node), "%.*s", rest ? (int) strcspn(rest, "/") : 0, rest ?: "");
        return removed_find(&x->removed, node) && !membership_find(c->members, node) && !str_eq(node, c->node);
}

/* Whether the storage of a record is defined now. The record is named after its storage, or after a volume of it. */
static bool has_storage(const Core *c, const Restore *x, const BackupRule *rule, const char *file)
{
        char id[STORAGE_ID_MAX];
        const char *name;

        if (rule->restore != RESTORE_WITH_STORAGE || !x->has_storages)
                return false;
        name = strrchr(file, '/') + 1;
        (void) snprintf(id, sizeof(id), "%.*s",
                        (int) (strchr(name, '%') ? strcspn(name, "%")
                                                 : strlen(name) - strlen(strchr(rule->kind->path, '*') + 1)),
                        name);
        return config_find(c->config, id);
}

static bool is_damaged(const BackupRule *rule, const TarMember *m)
{
        AUTO_JSON *record = NULL;

        return m->len > BACKUP_FILE_MAX || (rule->kind && !(rule->kind->flags & RECORD_OPAQUE) &&
                                            record_parse(rule->kind, NULL, m->data, m->len, &record) < 0);
}

/*
 * Copies the backup's list of removed nodes, but without the ids of current members. Restoring those entries would shut
 * these members out of the cluster.
 */
static void drop_members(const Core *c, const TarMember *m, StrBuf *ret)
{
        AUTO(freep) char *text = strndup(m->data, m->len);

        if (!text)
                ret->error = -ENOMEM;
        for (char *rest = text; rest && *rest;) {
                const char *line = strsep(&rest, "\n");
                bool is_member = false;

                MEMBER_EACH (member, c->members)
                        is_member |= member->id == strtoul(line, NULL, 10);
                if (!is_member)
                        strbuf_addf(ret, "%s\n", line);
        }
}

static int get_content(const Core *c, const BackupRule *rule, const TarMember *m, StrBuf *ret)
{
        strbuf_adds(ret, "");
        if (rule->is_guest)
                restore_unlock_guest(m->data, m->len, ret);
        else if (rule->kind == &removed_nodes_record_kind)
                drop_members(c, m, ret);
        else
                strbuf_add(ret, m->data, m->len);
        return strbuf_error(ret);
}

static int load_removed(Core *c, void *removed, struct storaged_error *err)
{
        return removed_load(&c->paths, removed, err);
}

static const char *get_last(const StrList *names)
{
        return names->n > 0 ? names->items[names->n - 1] : "";
}

/* Finds nodes that are being separated from the cluster, or were separated after the backup's newest file was written.
 */
static int find_separations(Job *j, Restore *x, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList unfinished = STRLIST_INIT, left = STRLIST_INIT;
        uint64_t made = 0;

        VEC_EACH (m, &x->tar.members)
                made = m->mtime > made ? m->mtime : made;
        TRY(MODULE_CALL(find_separations, -EOPNOTSUPP, j, made, &unfinished, &left, err));
        (void) snprintf(x->separating, sizeof(x->separating), "%s", get_last(&unfinished));
        (void) snprintf(x->separated, sizeof(x->separated), "%s", get_last(&left));
        return 0;
}

static int scan_present_files(Job *j, Restore *x, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        int r = job_backup_list(j, &files, err);

        if (r == 0)
                r = job_read_config(j, err);
        present_guests_deinit(&x->present);
        json_object_put(x->guests);
        json_object_put(x->rows);
        removed_deinit(&x->removed);
        (void) memset(x->n, 0, sizeof(x->n));
        x->adds_guests = false;
        strlist_deinit(&x->redefined);
        strlist_deinit(&x->pruned);
        x->guests = json_empty_object();
        x->rows = json_array();
        x->has_storages = strlist_has(&files, BACKUP_STORAGES);
        for (size_t i = 0; r >= 0 && i < files.n; i++)
                if (backup_get_rule(files.items[i]).is_guest)
                        JSON_SET(x->guests, J_INT(strrchr(files.items[i], '/'), 1));
        if (r < 0)
                return r;
        return job_in_io_thread(j, load_removed, &x->removed, err);
}

/* --- checking that restoring storage.cfg harms no guest */

/* A change that restoring storage.cfg would make to one storage, and that may harm the storage's users. */
typedef struct Loss {
        char id[STORAGE_ID_MAX];
        char what[128];    /* describes the change, in words that follow "the backup" in a message */
        uint32_t contents; /* the content types whose users are harmed */
} Loss;

typedef VEC(Loss) Losses;

static void losses_deinit(Losses *lost)
{
        VEC_DEINIT(lost);
}

static bool has_other_base(const Config *present, const Config *old, const StorageConfig *s)
{
        const char *base = storage_config_get(s, "base");

        for (size_t i = 0; base && i < present->n_storages; i++) {
                const StorageConfig *now = present->storages[i], *then = config_find(old, now->id);

                if (volid_is_on(base, now->id))
                        return !then || restore_find_difference(now, then);
        }
        return false;
}

static Loss find_loss(const Config *present, const Config *old, const StorageConfig *now)
{
        const StorageConfig *then = config_find(old, now->id);
        Loss loss = { .what = "lacks it", .contents = UINT32_MAX };
        const char *key;

        (void) snprintf(loss.id, sizeof(loss.id), "%s", now->id);
        if (!then)
                return loss;
        key = restore_find_difference(now, then);
        if (!key && has_other_base(present, old, now)) {
                (void) snprintf(loss.what, sizeof(loss.what), "lacks or changes the storage of its 'base'");
                return loss;
        }
        if (!key)
                loss.contents = now->contents & ~then->contents;
        (void) snprintf(loss.what, sizeof(loss.what), "gives it another value of '%.80s'", key ?: "content");
        return loss;
}

static int refuse_loss(const Loss *loss, const char *guest, struct storaged_error *err)
{
        return error_set(err, -EBUSY,
                         "storage '%s' is in use%s%s, but the backup %s: leave storage.cfg out with --only, or "
                         "first change or remove the storage yourself",
                         loss->id, guest ? " by guest " : "", guest ?: "", loss->what);
}

static int stop_at_lease(void *userdata, const char *node, const char *volume)
{
        (void) userdata, (void) node, (void) volume;
        return -EEXIST;
}

static int check_unused(Core *c, void *data, struct storaged_error *err)
{
        const Losses *lost = data;

        VEC_EACH (loss, lost) {
                int r;

                if (!(loss->contents & STORAGED_CONTENT_IMAGES))
                        continue;
                r = held_each_on(&c->paths, loss->id, false, stop_at_lease, NULL, err);
                if (r == 0)
                        r = held_each_on(&c->paths, loss->id, true, stop_at_lease, NULL, err);
                if (r < 0 && r != -EEXIST && r != -EBADMSG)
                        return r;
                if (r < 0 || MODULE_CALL(has_drain, -EOPNOTSUPP, &c->paths, loss->id) != 0)
                        return refuse_loss(loss, NULL, err);
        }
        return 0;
}

/*
 * Fails if one of the storage changes in `lost` would harm a guest. Checking leases is not enough: a guest has none
 * while it is stopped, or on a storage that Proxmox VE activates by itself.
 */
static int check_no_guests(Job *j, const Losses *lost, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .trusts_configs = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };

        if (lost->n > 0)
                TRY(job_inventory(j, &query, &guests, err));
        VEC_EACH (loss, lost)
                INVENTORY_EACH (g, &guests)
                        GUEST_EACH_DISK_REF (n, g)
                                if (volid_is_on(n->volid, loss->id) &&
                                    (loss->contents & restore_get_needed_content(g, n)))
                                        return refuse_loss(loss, g->id, err);
        return 0;
}

/*
 * Fails if one of the storage changes in `lost` would harm an HA resource. This needs its own check, because the list
 * of guests lacks a stopped systemd unit, and a domain whose node is down.
 */
static int check_no_ha_guests(Job *j, const Losses *lost, struct storaged_error *err)
{
        VEC_EACH (loss, lost) {
                const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .storage = loss->id };
                AUTO(inventory_deinit) Inventory v = { 0 };

                if (loss->contents & STORAGED_CONTENT_IMAGES)
                        TRY(job_add_ha_volumes(j, &query, &v, err));
                if (v.ha_volumes.n > 0)
                        return refuse_loss(loss, v.ha_volumes.items[0].resource, err);
        }
        return 0;
}

/*
 * Refuses to restore a storage.cfg from before a node's separation from the cluster. The old definitions would give the
 * cluster and the separated node access to each other's storages.
 */
static int check_no_separation(Job *j, Restore *x, struct storaged_error *err)
{
        TRY(find_separations(j, x, err));
        if (*x->separating)
                return error_set(err, -EBUSY,
                                 "node '%s' is being separated: finish or abort that before you restore storage.cfg",
                                 x->separating);
        if (*x->separated)
                return error_set(err, -EBUSY,
                                 "the backup is from before node '%s' was separated, and would give this side the "
                                 "other's storages: take a later one, or leave storage.cfg out with --only",
                                 x->separated);
        return 0;
}

/*
 * Collects the storages about which the restore warns. If a storage's current definition is missing or damaged, only
 * the user knows whether the one in the backup is still right.
 */
static int note_storages(Restore *x, const Config *present, const Config *old)
{
        for (size_t i = 0; i < old->n_storages; i++) {
                const StorageConfig *then = old->storages[i], *now = config_find(present, then->id);

                bool is_lost = !now || (now->broken && !then->broken);

                if (is_lost || restore_find_difference(now, then))
                        strlist_append(&x->redefined, then->id);
                else if (restore_changes_retention(now, then))
                        strlist_append(&x->pruned, then->id);
        }
        return 0;
}

/*
 * Checks the backup's storage.cfg. `with_guests` is set only in the first pass, before the restore has added guests
 * itself.
 */
static int check_storages(Job *j, Restore *x, const StrBuf *text, bool with_guests, struct storaged_error *err)
{
        AUTO(losses_deinit) Losses lost = { 0 };
        AUTO(config_freep) Config *old = NULL;
        const Core *c = job_get_core(j);

        TRY(job_read_config(j, err));
        if (config_parse(c->schema, text->data, text->len, &old) < 0 || note_storages(x, c->config, old) < 0)
                return error_oom(err);
        if (old->foreign)
                return error_set(err, -EBADMSG, "storage.cfg of the backup is damaged: %s", old->foreign);
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *now = c->config->storages[i];
                Loss loss = find_loss(c->config, old, now);

                if (now->is_implied && !x->has_storages) /* the definition is only a built-in default */
                        continue;
                if (loss.contents)
                        VEC_APPEND(&lost, loss);
        }
        TRY(job_in_io_thread(j, check_unused, &lost, err));
        TRY(check_no_separation(j, x, err));
        if (!with_guests)
                return 0;
        TRY(check_no_guests(j, &lost, err));
        return check_no_ha_guests(j, &lost, err);
}

/* --- deciding about one file, and restoring it */

typedef struct FileWrite {
        const char *file;
        const StrBuf *content;
        Fence fence;
} FileWrite;

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        const FileWrite *w = data;
        AUTO(freep) char *path = xasprintf("%s/%s", c->paths.cluster, w->file);
        AUTO(freep) char *dir = xstrndup(path, (size_t) (strrchr(path, '/') - path));
        int r = fs_mkdir_p(dir, str_skip(w->file, "priv/") ? 0700 : 0755);

        if (r == 0)
                r = fs_write_fenced(path, w->content->data, w->content->len, backup_get_mode(w->file), &w->fence);
        return r < 0 ? error_set(err, r, "can't write %s/%s: %s", c->paths.cluster, w->file, fs_strerror(r)) : 0;
}

static int job_write(Job *j, const char *file, const StrBuf *content, const ClusterLock *lock,
                     struct storaged_error *err)
{
        FileWrite w = { file, content };
        int r = cluster_lock_prove(lock, &w.fence, err);

        if (r == 0)
                r = job_in_io_thread(j, write_file, &w, err);
        fence_deinit(&w.fence);
        return r;
}

/* Counts and lists what happens to a file. Returns 0. */
static int note(Restore *x, const char *file, enum restore_action action, const char *reason)
{
        x->n[action]++;
        if (action != RESTORE_SAME)
                json_array_append(x->rows, JSON_OBJECT(J_STRING("path", file), J_STRING("action", actions[action]),
                                                       J_STRING("reason", reason)));
        return 0;
}

/*
 * If a guest's configuration is not to be restored, appends the reason to *ret. The user can override evidence that the
 * file is outdated only by naming that very file. If the file merely could not be checked, naming its directory is
 * enough.
 */
static int explain_skipped_guest(Job *j, Restore *x, const TarMember *m, StrBuf *ret, struct storaged_error *err)
{
        AUTO(guest_objections_deinit) GuestObjections doubts = { STRBUF_INIT, STRBUF_INIT };

        if (strlist_has(&x->only, m->name))
                return 0;
        if (!x->present.is_read)
                TRY(find_separations(j, x, err));
        TRY(job_find_outdated(j, &x->present, &x->tar, m, &doubts, err));
        if (doubts.evidence.len > 0)
                strbuf_adds(ret, doubts.evidence.data);
        else if (*x->separated || *x->separating)
                strbuf_addf(ret, "the separation of node '%s' may have moved it",
                            *x->separated ? x->separated : x->separating);
        if (ret->len > 0)
                strbuf_adds(ret, ": name this file with --only, then correct it");
        else if (doubts.unknown.len > 0 && !is_named(x, m->name))
                strbuf_adds(ret, doubts.unknown.data);
        if (strbuf_error(ret) < 0 || strbuf_error(&doubts.evidence) < 0 || strbuf_error(&doubts.unknown) < 0)
                return error_oom(err);
        return 0;
}

/* Decides about one file, and writes it unless `lock` is NULL. */
static int restore_file(Job *j, Restore *x, const TarMember *m, const ClusterLock *lock, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const BackupRule rule = backup_get_rule(m->name);
        AUTO(strbuf_deinit) StrBuf content = STRBUF_INIT, objection = STRBUF_INIT;
        AUTO(freep) char *now = NULL;
        const char *reason, *base = strrchr(m->name, '/');
        enum restore_action action;
        size_t len = 0;
        if (rule.restore != RESTORE_NEVER)
                TRY(job_backup_read(j, m->name, &now, &len, err));
        if (get_content(c, &rule, m, &content) < 0)
                return error_oom(err);
        action = restore_decide(&rule,
                                &(RestoreFacts) { .is_named = is_named(x, m->name),
                                                  .is_present = now,
                                                  .is_same = now && len == m->len && memcmp(now, m->data, len) == 0,
                                                  .is_damaged = is_damaged(&rule, m),
                                                  .has_storage = has_storage(c, x, &rule, m->name),
                                                  .has_guest = rule.is_guest && json_get(x->guests, base),
                                                  .is_node_removed = is_of_removed_node(c, x, m->name) },
                                &reason);
        if (action != RESTORE_ADD && action != RESTORE_REPLACE)
                return note(x, m->name, action, reason);
        if (rule.is_guest)
                TRY(explain_skipped_guest(j, x, m, &objection, err));
        if (objection.len > 0)
                return note(x, m->name, RESTORE_SKIP, objection.data);
        if (rule.is_guest)
                JSON_SET(x->guests, J_INT(base, 1));
        x->adds_guests |= rule.is_guest;
        if (str_eq(m->name, BACKUP_STORAGES))
                TRY(check_storages(j, x, &content, !lock, err));
        if (lock) {
                TRY(job_write(j, m->name, &content, lock, err));
                job_log(j, "restored %s", m->name);
        }
        return note(x, m->name, action, NULL);
}

static bool is_selected(const Restore *x, const char *file)
{
        return x->only.n == 0 || is_named(x, file) ||
               (is_named(x, BACKUP_STORAGES) && backup_get_rule(file).is_of_storage);
}

static int restore_member(Job *j, Restore *x, const TarMember *m, bool is_real, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char name[BACKUP_LOCK_MAX];

        if (!m->is_regular)
                return note(x, m->name, RESTORE_SKIP, "it is a link or a special file");
        if (!is_real)
                return restore_file(j, x, m, NULL, err);
        if (backup_get_lock(m->name, name))
                TRY(job_lock(j, name, false, FILE_WAIT_USEC, &lock, err));
        return restore_file(j, x, m, lock ?: job_get_lock(j), err);
}

static int restore_all(Job *j, Restore *x, bool is_real, struct storaged_error *err)
{
        TRY(scan_present_files(j, x, err));
        VEC_EACH (m, &x->tar.members)
                if (is_selected(x, m->name))
                        TRY(restore_member(j, x, m, is_real, err));
        return 0;
}

/* --- unpacking the archive and restoring all of its files */

static int unpack(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        Restore *x = data;

        (void) is_ending;
        TRY(tar_parse(x->spec.archive, x->spec.len, BACKUP_PLAIN_MAX, &x->tar, err));
        return backup_check_archive(&x->tar, err);
}

static int check_only(Restore *x, struct storaged_error *err)
{
        if (x->spec.only && strlist_split(&x->only, x->spec.only, ",") < 0)
                return error_oom(err);
        if (x->spec.only && x->only.n == 0)
                return error_set_param(err, -EINVAL, "only", "name at least one file, such as storage.cfg");
        for (size_t i = 0; i < x->only.n; i++) {
                size_t k = 0;

                while (k < x->tar.members.n && !is_below(x->tar.members.items[k].name, x->only.items[i]))
                        k++;
                if (k == x->tar.members.n)
                        return error_set_param(
                                err, -EINVAL, "only",
                                "the backup has no '%s': give a path below /etc/pve, such as storage.cfg",
                                x->only.items[i]);
        }
        return 0;
}

/* Saves the present configuration, so that a restore of the wrong backup can be undone. */
static int save_previous(Job *j, json_object *result, struct storaged_error *err)
{
        const Paths *p = &job_get_core(j)->paths;
        AUTO(strbuf_deinit) StrBuf packed = STRBUF_INIT;
        AUTO(freep) char *dir = NULL, *path = NULL;
        char name[64];
        int r = TRY(job_backup_pack(j, &packed, err));

        for (long long second = time(NULL); r >= 0; second++) {
                (void) snprintf(name, sizeof(name), "before-restore-%lld", second);
                r = record_exists(p, &archive_record_kind, name) ?: -ENOENT;
        }
        if (record_directory(p, &archive_record_kind, &dir) < 0 ||
            record_path(p, &archive_record_kind, name, &path) < 0)
                return error_oom(err);
        JSON_SET(result, J_STRING("previous", path));
        r = fs_mkdir_p(dir, 0700);
        if (r == 0)
                r = fs_write_atomic(path, packed.data, packed.len, 0600);
        if (r < 0)
                return error_set(err, r, "can't save the present configuration in %s: %s. Nothing was restored", path,
                                 fs_strerror(r));
        job_log(j, "saved the present configuration in %s", path);
        return 0;
}

static int apply(Job *j, Restore *x, json_object *result, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        unsigned n_wanted = x->n[RESTORE_ADD] + x->n[RESTORE_REPLACE];
        int r;

        if (x->n[RESTORE_REPLACE] > 0)
                TRY(save_previous(j, result, err));
        job_undo(j);
        r = restore_all(j, x, true, &why);
        if (r < 0)
                return error_quote(err, r, &why,
                                   "%s. %u of %u files were restored: repeat the restore for the others%s", why.text,
                                   x->n[RESTORE_ADD] + x->n[RESTORE_REPLACE], n_wanted,
                                   x->adds_guests ? ". Warning: " GUESTS_WARNING : "");
        return job_read_config(j, err);
}

static void warn_of_storages(const StrList *ids, const char *text, StrBuf *ret)
{
        if (ids->n > 0)
                strbuf_addf(ret, "%s%s", ret->len > 0 ? ". Also, " : "", text);
        for (size_t i = 0; i < ids->n; i++)
                strbuf_addf(ret, "%s '%s'", i > 0 ? "," : ":", ids->items[i]);
}

static int add_warning(const Restore *x, json_object *result)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        strbuf_adds(&text, x->adds_guests ? GUESTS_WARNING : "");
        warn_of_storages(&x->redefined,
                         "these storages get their old definition, so check that their data is still there and "
                         "current before a guest or a backup job starts",
                         &text);
        warn_of_storages(&x->pruned,
                         "these storages get their old prune-backups, so check it before the next backup job deletes "
                         "backups by it",
                         &text);
        TRY(strbuf_error(&text));
        JSON_SET(result, J_STRING("warning", text.len > 0 ? text.data : NULL));
        return 0;
}

static int run(Job *j, Restore *x, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *result = json_empty_object();

        TRY(job_thread(j, "unpacking the backup", unpack, x, err));
        TRY(check_only(x, err));
        TRY(restore_all(j, x, false, err));
        if (!x->spec.is_dry_run)
                TRY(apply(j, x, result, err));
        JSON_SET(result, J_VALUE("files", TAKE(x->rows)));
        if (add_warning(x, result) < 0)
                return error_oom(err);
        JSON_SET(result, J_UINT("unchanged", x->n[RESTORE_SAME]));
        *ret = TAKE(result);
        return 0;
}

int job_backup_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(restore_deinit) Restore x = { .spec = *spec };

        if (!spec->is_dry_run) {
                TRY(job_become_task(j, &(TaskSpec) { .user = "root@pam", .is_sync = true }, err));
                TRY(job_hold_lock(j, "storaged-restore", FILE_WAIT_USEC, err));
        }
        return run(j, &x, ret, err);
}
