/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules for which files are backed up and restored. A restore must not start or block any operation, nor bring back
 * a key that was replaced.
 */
#include "modules/config-backup/rules.h"

#include <fnmatch.h>

#include "base/parse.h"
#include "base/try.h"
#include "core/record-kinds.h"

#define TRANSIENT "it describes what was going on during the backup, or is made anew"
/* Storage properties that a restore may safely change, because they affect only new volumes, transfers and backups. */
#define HARMLESS "bwlimit format preallocation prune-backups max-protected-backups"
#define LEFT_OUT(why) { .restore = RESTORE_NEVER, .reason = (why) }
#define SECRET { .restore = RESTORE_MISSING, .is_saved = true, .is_of_storage = true }
#define GUEST { .restore = RESTORE_MISSING, .is_saved = true, .is_guest = true }
#define KEY { .restore = RESTORE_MISSING, .is_saved = true }
#define IF_MISSING_OR_NAMED(why) { .restore = RESTORE_MISSING_OR_NAMED, .is_saved = true, .reason = (why) }

/*
 * The backup and restore rules by file name. A row's patterns are separated by spaces, and the first matching row
 * applies.
 */
static const struct {
        const char *patterns;
        BackupRule rule;
} foreign[] = {
        { "priv/storaged priv/storaged/* priv/storaged-* priv/lock",
          LEFT_OUT("this release does not know what it would start or block") },
        { "priv/storage/* priv/ceph/*", SECRET },
        { "nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf nodes/*/openvz/*.conf", GUEST },
        { ".* *.tmp.* *.new authkey.pub.old ha/manager_status ha/crm_commands nodes/*/lrm_status",
          LEFT_OUT(TRANSIENT) },
        { "local local/* qemu-server qemu-server/* lxc lxc/* openvz openvz/*",
          LEFT_OUT("it is a link of the file system") },
        { "corosync.conf",
          { .restore = RESTORE_NEVER,
            .is_saved = true,
            .reason = "the members of the cluster change only with pvecm" } },
        { "ha/*",
          { .restore = RESTORE_NAMED, .is_saved = true, .reason = "it would start guests: name it with --only" } },
        { "user.cfg domains.cfg priv/shadow.cfg priv/token.cfg priv/tfa.cfg priv/realm/* priv/ldap/*",
          IF_MISSING_OR_NAMED("it would bring back old users, passwords and tokens: name it with --only") },
        { "jobs.cfg vzdump.cron",
          IF_MISSING_OR_NAMED("old jobs would prune backups by their old rules: name it with --only") },
        { "authkey.pub pve-root-ca.pem pve-www.key priv/authkey.key priv/pve-root-ca.* priv/authorized_keys "
          "priv/known_hosts priv/*.keyring ceph.conf nodes/*/*.pem nodes/*/*.key nodes/*/ssh_known_hosts",
          KEY },
};

static bool matches(const char *patterns, const char *file)
{
        for (const char *p = patterns; *p; p += strspn(p, " ")) {
                char pattern[64];
                size_t n = strcspn(p, " ");

                (void) snprintf(pattern, sizeof(pattern), "%.*s", (int) n, p);
                if (fnmatch(pattern, file, 0) == 0)
                        return true;
                p += n;
        }
        return false;
}

BackupRule backup_get_rule(const char *file)
{
        const RecordKind *kind = record_find_kind(RECORD_IN_CLUSTER, file);
        BackupRule rule = { .restore = RESTORE_ALWAYS, .is_saved = true };

        if (kind) {
                rule.restore = kind->restore;
                rule.is_saved =
                        /*
                         * Back up the move states of volumes although they are never restored, because they show which
                         * guest configurations are outdated.
                         */
                        rule.restore != RESTORE_NEVER || kind == &volume_move_state_record_kind;
                rule.is_of_storage = rule.restore == RESTORE_WITH_STORAGE;
                rule.reason = TRANSIENT;
        }
        for (size_t i = 0; !kind && i < ELEMENTSOF(foreign); i++)
                if (matches(foreign[i].patterns, file)) {
                        rule = foreign[i].rule;
                        break;
                }
        rule.kind = kind;
        return rule;
}

unsigned backup_get_mode(const char *file)
{
        return matches("priv/* nodes/*/priv/*", file) ? 0600 : 0640;
}

bool backup_get_lock(const char *file, char ret[static BACKUP_LOCK_MAX])
{
        const RecordKind *kind = record_find_kind(RECORD_IN_CLUSTER, file);

        if (kind)
                return snprintf(ret, BACKUP_LOCK_MAX, "%s", kind->lock ?: "") > 0;
        if (matches("ha/*.cfg", file))
                return snprintf(ret, BACKUP_LOCK_MAX, "storaged-ha") > 0;
        if (!str_ends_with(file, ".cfg") || file[strspn(file, "abcdefghijklmnopqrstuvwxyz-_./")] ||
            snprintf(ret, BACKUP_LOCK_MAX, "file-%s", file) >= BACKUP_LOCK_MAX)
                return false;
        for (char *p = ret; (p = strpbrk(p, "./"));) /* Proxmox VE has underscores in the names of its locks */
                *p = '_';
        return true;
}

/* --- validating and searching a backup archive */

static int compare_members(const void *a, const void *b)
{
        const char *x = ((const TarMember *) a)->name, *y = ((const TarMember *) b)->name;

        if (str_eq(x, BACKUP_STORAGES) != str_eq(y, BACKUP_STORAGES))
                return str_eq(x, BACKUP_STORAGES) ? 1 : -1;
        return strcmp(x, y);
}

bool backup_is_valid_path(const char *file)
{
        return *file && !str_has_control(file) && !matches("/* *//* . ./* */. */./* .. ../* */.. */../*", file);
}

/*
 * Returns the name without the prefix "etc/pve/", which it has in an archive that was made from the root directory.
 * Returns NULL if the name lacks that prefix.
 */
static const char *skip_cluster_directory(const char *name)
{
        const char *relative = str_skip(name, name[0] == '/' ? "/" : "./") ?: name;

        return str_skip(relative, "etc/pve/");
}

const TarMember *backup_find(const Tar *t, const char *file)
{
        return bsearch(&(TarMember) { .name = (char *) file }, t->members.items, t->members.n, sizeof(TarMember),
                       compare_members);
}

static int make_relative(Tar *t, struct storaged_error *err)
{
        bool is_from_root = false;
        char shown[128];

        VEC_EACH (m, &t->members)
                is_from_root |= skip_cluster_directory(m->name) != NULL;
        VEC_EACH (m, &t->members) {
                const char *relative = str_skip(m->name, "./") ?: m->name;
                const char *inner = is_from_root ? skip_cluster_directory(m->name) : relative;

                if (!inner || !backup_is_valid_path(inner))
                        return error_set(err, -EBADMSG,
                                         "the archive has the invalid path '%s', so nothing was restored: make one of "
                                         "/etc/pve alone, without that file",
                                         str_show(m->name, strlen(m->name), shown, sizeof(shown)));
                (void) memmove(m->name, inner, strlen(inner) + 1);
        }
        return 0;
}

/* Whether the archive has member `i` twice, or has a file in place of one of its directories. */
static bool collides(const Tar *t, size_t i)
{
        char *name = t->members.items[i].name;
        char dir[1024];

        if (i > 0 && str_eq(name, t->members.items[i - 1].name))
                return true;
        if (snprintf(dir, sizeof(dir), "%s", name) >= (int) sizeof(dir))
                return true;
        for (char *slash; (slash = strrchr(dir, '/'));) {
                *slash = '\0';
                if (backup_find(t, dir))
                        return true;
        }
        return false;
}

int backup_check_archive(Tar *t, struct storaged_error *err)
{
        bool is_ours = false;
        char shown[128];

        TRY(make_relative(t, err));
        VEC_EACH (m, &t->members)
                is_ours |= matches(BACKUP_STORAGES
                                   " user.cfg datacenter.cfg corosync.conf priv/storaged/* nodes/*/*/*.conf",
                                   m->name);
        if (!is_ours)
                return error_set(
                        err, -EBADMSG,
                        "the archive is not a backup of /etc/pve: it has no storage.cfg, user.cfg or the like");
        qsort(t->members.items, t->members.n, sizeof(TarMember), compare_members);
        for (size_t i = 0; i < t->members.n; i++) {
                const char *name = t->members.items[i].name;

                if (collides(t, i))
                        return error_set(err, -EBADMSG,
                                         "the path '%s' in the archive is too long or collides with another: nothing "
                                         "was restored",
                                         str_show(name, strlen(name), shown, sizeof(shown)));
        }
        return 0;
}

/* --- deciding whether a file, a storage definition or a guest may be restored */

static const char *find_obstacle(const BackupRule *rule, const RestoreFacts *f)
{
        const bool must_be_named = rule->restore == RESTORE_NAMED && !f->is_named && !f->is_same;

        if (rule->restore == RESTORE_NEVER || must_be_named)
                return rule->reason;
        if (f->is_same)
                return NULL;
        if (f->is_node_removed)
                return "its node was removed from the cluster";
        if (f->is_damaged)
                return "it is damaged in the backup";
        if (!f->is_present && rule->is_guest && f->has_guest)
                return "the guest is on another node now";
        if (!f->is_present && rule->restore == RESTORE_WITH_STORAGE && f->has_storage)
                return "its storage has done without it since";
        return NULL;
}

enum restore_action restore_decide(const BackupRule *rule, const RestoreFacts *facts, const char **ret_reason)
{
        *ret_reason = find_obstacle(rule, facts);
        if (*ret_reason)
                return RESTORE_SKIP;
        if (facts->is_same || !facts->is_present)
                return facts->is_same ? RESTORE_SAME : RESTORE_ADD;
        if (rule->restore == RESTORE_ALWAYS || rule->restore == RESTORE_NAMED)
                return RESTORE_REPLACE;
        if (rule->restore == RESTORE_MISSING_OR_NAMED) {
                *ret_reason = facts->is_named ? NULL : rule->reason;
                return facts->is_named ? RESTORE_REPLACE : RESTORE_KEEP;
        }
        *ret_reason =
                rule->is_guest ? "the guest's disks may have changed since" : "an older version would be wrong now";
        return RESTORE_KEEP;
}

/* Returns a property's value or default. Ignored lines count, too: Proxmox VE or another release may know them. */
static const char *get_value(const StorageConfig *s, const char *key)
{
        const Property *p = s->type ? type_find_property(s->type, key) : NULL;
        bool is_on = false;

        for (size_t i = 0; i < s->n_pairs; i++)
                if (str_eq(s->pairs[i].key, key))
                        return s->pairs[i].value;
        if (!p || p->type != STORAGED_PROPERTY_BOOLEAN)
                return p ? p->dflt : NULL;
        /* Normalize the default to "1" or "0", because it may be spelled "yes". */
        return p->dflt && parse_bool(p->dflt, &is_on) >= 0 && is_on ? "1" : "0";
}

static bool is_harmless(const StorageConfig *now, const StorageConfig *then, const char *key)
{
        return matches(HARMLESS, key) || (now->type && str_eq(key, "content")) ||
               (now->broken && !storage_config_get(now, key)) || str_eq(get_value(now, key), get_value(then, key));
}

const char *restore_find_difference(const StorageConfig *now, const StorageConfig *then)
{
        if (!str_eq(now->type_name, then->type_name))
                return "type";
        for (size_t i = 0; i < now->n_pairs + then->n_pairs; i++) {
                const char *key = i < now->n_pairs ? now->pairs[i].key : then->pairs[i - now->n_pairs].key;

                if (!is_harmless(now, then, key))
                        return key;
        }
        return NULL;
}

bool restore_changes_retention(const StorageConfig *now, const StorageConfig *then)
{
        const char *rule = get_value(then, "prune-backups");

        return rule && !str_eq(rule, "keep-all=1") && !str_eq(rule, get_value(now, "prune-backups"));
}

uint32_t restore_get_needed_content(const Guest *g, const DiskRef *n)
{
        if (n->role == DISK_REF_MEDIUM)
                return STORAGED_CONTENT_ISO;
        if (n->role == DISK_REF_HOOK || n->role == DISK_REF_SNIPPET)
                return STORAGED_CONTENT_SNIPPETS;
        return g->is_container ? STORAGED_CONTENT_ROOTDIR : STORAGED_CONTENT_IMAGES;
}

void guest_objections_deinit(GuestObjections *d)
{
        strbuf_deinit(&d->evidence);
        strbuf_deinit(&d->unknown);
}

/* Whether the volume belongs to this guest alone, and would be deleted with it. */
static bool is_private(const DiskRef *n)
{
        return n->volid && disk_ref_is_own(n) && !n->is_cdrom && !n->is_shareable;
}

/*
 * Returns whether `g` is the running QEMU process of `then`, a guest in the backup. Proxmox VE names the monitor socket
 * after the VMID. Any other QEMU is recognized only by its disks.
 */
static bool is_process_of(const Guest *g, const Guest *then)
{
        const char *monitor = str_skip(strstr(g->qmp ?: "", "/run/qemu-server/") ?: "", "/run/qemu-server/");
        uint64_t vmid = strtoull(monitor ?: "", NULL, 10);

        if (!g->is_running || g->vmid != 0 || g->owner == GUEST_LIBVIRT)
                return false;
        GUEST_EACH_DISK_REF (n, then) {
                const DiskRef *live = vmid == 0 && is_private(n) ? guest_find_disk_ref(g, n->volid) : NULL;

                if (live && is_private(live))
                        return true;
        }
        return vmid != 0 && vmid == then->vmid;
}

static const Guest *find_other_owner(const Inventory *now, const char *volid)
{
        INVENTORY_EACH (g, now) {
                const DiskRef *n = guest_find_disk_ref(g, volid);

                if (n && disk_ref_is_own(n))
                        return g;
        }
        return NULL;
}

/*
 * Returns whether the process may have the volume open under an unrecognized path. On a storage that is not in
 * `places`, such as a ZFS pool, a path does not show which volume it is.
 */
static bool may_have(const Guest *process, const Places *places, const char *volid)
{
        VEC_EACH (place, &places->all)
                if (volid_is_on(volid, place->storage))
                        return false;
        GUEST_EACH_DISK_REF (n, process)
                if (!n->volid && disk_ref_is_own(n) && !n->is_cdrom)
                        return true;
        return false;
}

/* Returns a volume that the process writes to, and that the backed-up configuration `then` lacks, or NULL. */
static const char *find_new_volume(const Guest *process, const Guest *then)
{
        GUEST_EACH_DISK_REF (live, process) {
                bool is_new = is_private(live);

                GUEST_EACH_DISK_REF (n, then)
                        if (n->volid ? disk_ref_has_id(live, n->volid) : n->path && str_eq(n->path, live->path))
                                is_new = false;
                if (is_new)
                        return live->volid;
        }
        return NULL;
}

bool restore_find_conflict(const Guest *then, const Inventory *now, const Places *places, GuestObjections *ret)
{
        const Guest *process = NULL, *other;
        const char *added;

        INVENTORY_EACH (g, now) {
                if (!is_process_of(g, then))
                        continue;
                if (!str_eq(g->node, then->node)) {
                        strbuf_addf(&ret->evidence, "it runs on node '%s' now", g->node ?: "?");
                        return true;
                }
                process = g;
        }
        GUEST_EACH_DISK_REF (n, then) {
                if (!is_private(n) || (process && guest_find_disk_ref(process, n->volid)))
                        continue;
                if (process && n->role == DISK_REF_DISK && disk_ref_is_current(n)) {
                        if (!may_have(process, places, n->volid)) {
                                strbuf_addf(&ret->evidence, "it runs, but not with volume '%s'", n->volid);
                                return true;
                        }
                        if (ret->unknown.len == 0)
                                strbuf_addf(&ret->unknown,
                                            "storaged can't tell whether it still runs with volume '%s': if its disks "
                                            "have not moved, use --only nodes",
                                            n->volid);
                }
                if ((other = find_other_owner(now, n->volid))) {
                        strbuf_addf(&ret->evidence, "guest %s has its volume '%s' now", other->id, n->volid);
                        return true;
                }
        }
        added = process ? find_new_volume(process, then) : NULL;
        if (added)
                strbuf_addf(&ret->evidence, "it runs with volume '%s', which this file lacks", added);
        return added;
}

void restore_unlock_guest(const char *text, size_t len, StrBuf *ret)
{
        for (const char *end = text + len, *next; text < end; text = next) {
                const char *newline = memchr(text, '\n', (size_t) (end - text));
                char line[32];

                next = newline ? newline + 1 : end;
                (void) snprintf(line, sizeof(line), "%.*s", (int) ((newline ?: end) - text), text);
                if (!str_eq(line, "lock: migrate") && !str_eq(line, "lock: backup"))
                        strbuf_add(ret, text, (size_t) (next - text));
        }
}
