/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pruning a storage: list its backups, mark them (prune.c), then either return the marks or remove the backups that are
 * marked for it, as a task. If one can't be removed, the task logs it, continues with the others and
 * fails at the end. Only a backup whose name has exactly the form of vzdump or of `guest backup` is ever removed.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/str.h"
#include "base/try.h"
#include "base/vec.h"
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/storage/storage.h"
#include "core/volume/backup-name.h"
#include "core/volume/prune.h"
#include "core/volume/volume.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"

#define CHECK_TIMEOUT_USEC (60 * USEC_PER_SEC)
#define GROUP_MAX 8
#define GROUP_BYTES_MAX (UINT64_C(4) << 30)

typedef struct Candidate {
        char *volid;
        char group[56 + GUEST_BACKUP_EXCLUDED_SIZE]; /* qemu/100, libvirt/UUID/EXCLUDED */
        BackupName name;
        uint64_t size; /* 0 if it is unknown */
        bool is_protected;
        bool is_of_libvirt, is_doubtful;
        const char *mark;
} Candidate;

typedef struct Prune {
        const PruneCall *call;
        PruneRule rule;
        VEC(Candidate) candidates;
} Prune;

static void prune_deinit(Prune *p)
{
        VEC_EACH (candidate, &p->candidates)
                free(candidate->volid);
        VEC_DEINIT(&p->candidates);
}

/* --- which backups */

/* Fills in what the name of a libvirt guest's backup says. */
static void describe_guest_backup(Candidate *c, const GuestBackupName *name, json_object *row)
{
        const int64_t now = (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);

        c->name = (BackupName) { .type = GUEST_BACKUP_FORMAT, .ctime = name->time, .is_standard = true };
        (void) snprintf(c->group, sizeof(c->group), "%s/%s/%s", GUEST_BACKUP_FORMAT, name->uuid, name->excluded);
        c->is_doubtful = !str_eq(json_get_string(row, "format"), GUEST_BACKUP_FORMAT) ||
                         name->time > now + GUEST_BACKUP_CLOCK_SLACK_S;
}

static int add_candidate(Prune *p, json_object *row)
{
        const char *volid = json_get_string(row, "volid"), *slash;
        const char *volname = volid ? str_skip(volid, p->call->storage) : NULL;
        GuestBackupName guest = { 0 };
        Candidate c = { 0 };
        int r;

        if (!volname || *volname != ':' || !str_eq(json_get_string(row, "content"), "backup"))
                return 0;
        slash = strrchr(volid, '/');
        c.size = json_get_uint(row, "size", 0);
        c.is_protected = json_get_bool(row, "protected", false);
        backup_name_parse(slash ? slash + 1 : volid, &c.name);
        if (c.name.vmid == 0)
                c.name.vmid = (uint32_t) json_get_uint(row, "vmid", 0);
        if (!c.name.is_standard)
                c.name.ctime = json_get_int(row, "ctime", 0);
        (void) snprintf(c.group, sizeof(c.group), "%s/%u", c.name.type, c.name.vmid);
        c.is_of_libvirt = guest_backup_name_parse(volid, &guest);
        if (c.is_of_libvirt)
                describe_guest_backup(&c, &guest, row);
        if ((p->call->type && strcmp(p->call->type, c.name.type) != 0) ||
            (p->call->vmid && p->call->vmid != c.name.vmid))
                return 0;
        c.volid = strdup(volid);
        if (!c.volid)
                return -ENOMEM;
        r = VEC_PUSH(&p->candidates, c);
        if (r < 0)
                free(c.volid);
        return r;
}

/* The order of the reply, which pvesm prints as it is: by guest, then by time. */
static int candidate_compare(const void *a, const void *b)
{
        const Candidate *x = a, *y = b;

        if (x->name.vmid != y->name.vmid)
                return x->name.vmid < y->name.vmid ? -1 : 1;
        if (x->name.ctime != y->name.ctime)
                return x->name.ctime < y->name.ctime ? -1 : 1;
        return strcmp(x->volid, y->volid);
}

static int mark_candidates(Prune *p)
{
        size_t n = p->candidates.n;
        AUTO(freep) PruneBackup *backups = calloc(n ? n : 1, sizeof(*backups));

        if (!backups)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const Candidate *c = &p->candidates.items[i];

                backups[i] = (PruneBackup) { c->volid,      c->name.is_standard ? c->group : NULL,
                                             c->name.ctime, c->is_protected,
                                             NULL,          c->is_doubtful };
        }
        prune_mark(&p->rule, backups, n);
        for (size_t i = 0; i < n; i++) {
                p->candidates.items[i].mark = backups[i].mark;
                assert(backups[i].mark);
        }
        return 0;
}

/* Returns 1 if the backup of a libvirt guest has a valid manifest and all its files, 0 if not, or -ECANCELED. */
static int is_whole(Job *j, const Prune *p, const Candidate *c, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("volume", c->volid + strlen(p->call->storage) + 1));
        const StorageCall call = { .op = "backup_read",
                                   .args = args,
                                   .fd = -1,
                                   .timeout_usec = CHECK_TIMEOUT_USEC,
                                   .needs_activation = true };
        const StorageConfig *s = core_find_usable(job_get_core(j), p->call->storage, err);
        int r = s ? job_storage(j, s, &call, NULL, err) : err->code;

        if (r < 0 && r != -ECANCELED)
                job_log(j, "'%s' does not count as a good backup: %s", c->volid, err->text);
        return r == -ECANCELED ? r : r >= 0;
}

/*
 * Finds each libvirt guest's newest backup that is whole, and sets {group: volid} in `newest`. A listing does not show
 * that a file of a backup is missing, so the backups that are newer than that one become doubtful here.
 */
static int find_newest_whole(Job *j, Prune *p, json_object *newest, struct storaged_error *err)
{
        for (size_t i = p->candidates.n; i-- > 0;) {
                Candidate *c = &p->candidates.items[i];

                if (!c->is_of_libvirt || c->is_doubtful || json_get(newest, c->group))
                        continue;
                if (TRY(is_whole(j, p, c, err)))
                        JSON_SET(newest, J_STRING(c->group, c->volid));
                else
                        c->is_doubtful = true;
        }
        return 0;
}

/*
 * Marks the backups. Those of a libvirt guest form one group for each set of excluded disks. Such a group keeps its
 * newest good backup, and loses none at all while it has no good one.
 */
static int decide(Job *j, Prune *p, struct storaged_error *err)
{
        AUTO_JSON *newest = json_empty_object();

        if (p->candidates.n > 0)
                qsort(p->candidates.items, p->candidates.n, sizeof(Candidate), candidate_compare);
        if (!p->rule.keep_all)
                TRY(find_newest_whole(j, p, newest, err));
        if (mark_candidates(p) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        VEC_EACH (c, &p->candidates) {
                const char *good = json_get_string(newest, c->group);

                if (c->is_of_libvirt && str_eq(c->mark, "remove") && (!good || str_eq(good, c->volid)))
                        c->mark = "keep";
        }
        return 0;
}

/* Row by row: the list may be long. */
static void on_listed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        JobCall *call = userdata;
        const char *text = err || !call->job ? NULL : reply->raw ?: json_text(reply->data);
        AUTO_JSON *row = NULL;
        JsonScan s;
        int r = -EINVAL;

        if (text && json_scan_begin(&s, (Slice) { text, reply->raw ? reply->raw_len : strlen(text) }, '['))
                while ((r = json_scan_parse_next(&s, &row)) > 0 && (r = add_candidate(call->place, row)) >= 0)
                        ;
        if (err || r >= 0 || !call->job)
                job_call_done(call, NULL, err);
        else
                job_call_fail(call, r == -ENOMEM ? r : -EPROTO,
                              "storage '%s': " MSG(CANNOT_READ_LIST_BACKUPS, "can't read its list of backups"),
                              ((const Prune *) call->place)->call->storage);
}

static int find_candidates(Job *j, Prune *p, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        JobCall *call;
        VolumeCall list = { .op = VOLUME_LIST, .storage = p->call->storage, .args = args, .user = p->call->user };
        int r = json_add(args, "contents", json_object_new_array());

        if (r >= 0)
                r = json_object_array_add(json_get(args, "contents"), json_object_new_string("backup"));
        if (r >= 0 && p->call->vmid)
                r = json_add_uint(args, "vmid", p->call->vmid);
        if (r < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        call = job_call_new(j, err, "listing the backups on %s", p->call->storage);
        if (!call)
                return err->code;
        call->place = p;
        volume_call(job_get_core(j), &list, on_listed, call);
        r = job_call_wait(call, NULL, NULL, NULL, err);
        if (r < 0)
                return r;
        return decide(j, p, err);
}

/* --- what happens to them */

static void show(const Prune *p, StrBuf *to)
{
        jsonw_array_begin(to);
        for (size_t i = 0; i < p->candidates.n; i++) {
                const Candidate *c = &p->candidates.items[i];

                jsonw_object_begin(to);
                jsonw_add_string(to, "volid", c->volid);
                jsonw_add_string(to, "type", c->name.type);
                if (c->name.vmid)
                        jsonw_add_uint(to, "vmid", c->name.vmid);
                jsonw_key(to, "ctime");
                jsonw_int(to, c->name.ctime);
                jsonw_add_string(to, "mark", c->mark);
                jsonw_object_end(to);
        }
        jsonw_array_end(to);
}

static int remove_one(Job *j, const Prune *p, const char *volid, struct storaged_error *err)
{
        VolumeCall call = { .op = VOLUME_FREE,
                            .storage = p->call->storage,
                            .volname = volid + strlen(p->call->storage) + 1,
                            .user = p->call->user,
                            .is_part = true };
        AUTO_JSON *result = NULL;
        int r = job_volume(j, &call, &result, err);

        if (json_get(result, "warning"))
                job_log(j, "warning: %s", json_get_string(result, "warning"));
        if (r >= 0)
                job_log(j, "removed '%s'", volid);
        else if (r != -ECANCELED)
                job_log(j, "can't remove '%s': %s", volid, err->text);
        return r;
}

typedef struct Removals {
        const Prune *prune;
        VEC(const Candidate *) marked;
        size_t n_done, n_failed;
} Removals;

static void removals_deinit(Removals *r)
{
        VEC_DEINIT(&r->marked);
}

/* Backups that are removed at the same time. */
typedef struct Group {
        Removals *removals;
        size_t first, n;
} Group;

/*
 * Returns how many backups to remove at once. They then hand the storage's lock on to each other, which is most of the
 * work for small files. A large one may take so long that the others would give up waiting. The size of a libvirt
 * guest's backup does not tell how much its removal frees.
 */
static size_t count_group(const Removals *r, size_t first)
{
        uint64_t room = GROUP_BYTES_MAX;
        size_t n = 0;

        for (; n < GROUP_MAX && first + n < r->marked.n; n++) {
                const Candidate *c = r->marked.items[first + n];

                if (c->is_of_libvirt || c->size == 0 || c->size > room)
                        break;
                room -= c->size;
        }
        return n > 0 ? n : 1;
}

static int remove_group(Job *j, Group *g, struct storaged_error *err);

static int remove_first_half(Job *j, void *group, struct storaged_error *err)
{
        const Group *g = group;

        return remove_group(j, &(Group) { g->removals, g->first, g->n / 2 }, err);
}

static int remove_second_half(Job *j, void *group, struct storaged_error *err)
{
        const Group *g = group;

        return remove_group(j, &(Group) { g->removals, g->first + g->n / 2, g->n - g->n / 2 }, err);
}

/* Fails only if the job is stopped. */
static int remove_group(Job *j, Group *g, struct storaged_error *err)
{
        Removals *all = g->removals;
        int r;

        if (g->n > 1)
                return job_both(j, remove_first_half, remove_second_half, g, err);
        r = remove_one(j, all->prune, all->marked.items[g->first]->volid, err);
        if (r == -ECANCELED)
                return r;
        all->n_failed += r < 0;
        job_progress(j, ++all->n_done, all->marked.n);
        return 0;
}

static int remove_marked(Job *j, const Prune *p, struct storaged_error *err)
{
        AUTO(removals_deinit) Removals all = { p };

        VEC_EACH (c, &p->candidates) {
                if (str_eq(c->mark, "remove"))
                        VEC_APPEND(&all.marked, c);
                else
                        job_log(j, "%s '%s'", c->mark, c->volid);
        }
        for (Group g = { &all }; g.first < all.marked.n; g.first += g.n) {
                g.n = count_group(&all, g.first);
                TRY(remove_group(j, &g, err));
        }
        if (all.n_failed > 0)
                return error_set(
                        err, -EIO,
                        MSG(BACKUPS_CANNOT_REMOVED_SEE_LOG, "%zu of %zu backups could not be removed, see the log"),
                        all.n_failed, all.marked.n);
        return 0;
}

static int find_rule(Core *c, const PruneCall *call, PruneRule *ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(c, call->storage, err);
        const char *rule = call->rule;

        if (!s)
                return err->code;
        if (!rule)
                rule = storage_config_get(s, "prune-backups");
        if (!rule)
                return error_set_param(err, -EINVAL, "prune-backups",
                                       MSG(STORAGE_NO_RETENTION_RULE,
                                           "storage '%s' has no retention rule: give one, such as "
                                           "keep-last=3, or set the storage's prune-backups"),
                                       call->storage);
        return prune_rule_parse(rule, ret, err);
}

static int become_task(Job *j, const PruneCall *call, struct storaged_error *err)
{
        AUTO(freep) char *id = call->vmid ? xasprintf("%u@%s", call->vmid, call->storage) : NULL;

        job_rename(j, "prunebackups", id ?: call->storage);
        return job_become_task(j, &(TaskSpec) { call->user, call->storage }, err);
}

int job_prune(Job *j, const PruneCall *call, struct storaged_error *err)
{
        AUTO(prune_deinit) Prune p = { .call = call };

        TRY(find_rule(job_get_core(j), call, &p.rule, err));
        if (!call->is_dry_run && !call->is_part)
                TRY(become_task(j, call, err));
        JSON_EACH (row, call->backups)
                alloc_check(add_candidate(&p, row) >= 0);
        TRY(call->backups ? decide(j, &p, err) : find_candidates(j, &p, err));
        if (!call->is_dry_run)
                return remove_marked(j, &p, err);
        show(&p, job_get_text(j));
        return 0;
}
