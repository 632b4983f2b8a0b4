/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The end of every move, whether it succeeded, failed or was cut off by a crash: find out which copy is live, write
 * that down, and then make leases and marks agree with it. Each step can be repeated. The source is never deleted here.
 */
#include "core/move/parts.h"

#include "base/fault.h"
#include "base/log.h"
#include "core/guest/guest.h"
#include "core/volume/managed.h"
#include "core/nodes/nodes.h"

#define RETRY_FIRST_USEC (100 * USEC_PER_MSEC)
#define RETRY_LAST_USEC (5 * USEC_PER_SEC)

/* --- the switch */

/* The mark comes first: from then on no other node can take the lease over. */
static int close_source(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        json_object *source = json_get(disk, "source");
        int r = marks_set(j, m, disk, "from", "switching", err);

        if (r < 0 || !source_needs_lease(source))
                return r;
        r = source_read_holder(j, source, err);
        if (r >= 0 && !str_eq(json_get_string(source, "holder"), job_get_core(j)->node))
                return error_set(err, -ESTALE, "volume '%s' was deactivated or taken over during the move: repeat it",
                                 json_get_string(disk, "from"));
        return r;
}

int move_announce_switch(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d;
        int r = 0;

        move_reach(j, m, "switch");
        MOVE_EACH_DISK (d, m)
                if (r >= 0)
                        r = close_source(j, m, d, err);
        if (r >= 0)
                r = move_check_memory(json_add_bool01(m->journal, "was_announced", true), err);
        if (r >= 0)
                r = move_save(j, m, "switching", err);
        return r < 0 ? r : move_check_fault(fault_point("move.intended"), err);
}

/* A guest manager that does not ask storaged may have started the guest meanwhile. */
static int check_untouched(Job *j, json_object *disk, struct storaged_error *err)
{
        const char *from = json_get_string(disk, "from");
        AUTO_JSON *use = NULL, *row = NULL;
        int r = move_call(j, VOLUME_STAT, from, json_object_new_object(), &row, err);

        if (r >= 0)
                r = job_guest_find(j, from, &use, err);
        if (r < 0)
                return r;
        if (json_get_bool(use, "running", false) ||
            !str_eq(json_get_string(use, "id"), json_get_string(json_get(disk, "use"), "id")) ||
            json_get_int(row, "ctime", 0) != json_get_int(json_get(json_get(disk, "source"), "row"), "ctime", 0))
                return error_set(err, -EBUSY, "volume '%s' was used while it was being copied: repeat the move", from);
        return 0;
}

static int switch_stopped(Job *j, Move *m, bool is_locked, struct storaged_error *err)
{
        json_object *d = json_get_row(m->disks, 0), *followers = json_get(json_get(d, "use"), "followers");
        GuestSwitch pair = { .from = json_get_string(d, "from"),
                             .to = json_get_string(d, "to"),
                             .to_path = json_get_string(d, "to_path"),
                             .format = source_is_image(json_get(d, "source")) ? json_get_string(d, "format") : "raw",
                             .with_snapshots = !str_eq(json_get_string(json_get(d, "snapshots"), "fate"), "lost") };
        int r = move_announce_switch(j, m, err);

        if (r >= 0)
                r = check_untouched(j, d, err);
        if (r < 0)
                return r;
        job_undo(j);
        /* The first guest comes last, because its configuration says after a crash whether the move took place. */
        for (size_t i = 0; r >= 0 && i < json_count_rows(followers); i++)
                r = job_guest_switch(j, json_get_row(followers, i), &pair, 1, err);
        if (r >= 0)
                r = (is_locked ? job_guest_switch_locked : job_guest_switch)(j, json_get(d, "use"), &pair, 1, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.committed"), err);
        return r < 0 ? r : move_check_memory(json_add_string(d, "side", "to"), err);
}

/*
 * Proxmox VE ignores marks, and a block volume does not show that it was written. But it starts a guest only under the
 * lock of its configuration, so we hold that from before the copy until after the switch, as its own move does.
 */
static int lock_guest(Job *j, json_object *disk, int *ret_fd, struct storaged_error *err)
{
        json_object *use = json_get(disk, "use");
        int r;

        if (!str_eq(json_get_string(use, "owner"), "pve") || !source_needs_lease(json_get(disk, "source")))
                return 0;
        for (bool is_first = true; (r = job_guest_lock(j, use, ret_fd, err)) == -EBUSY; is_first = false)
                if (is_first)
                        job_log(j, "waiting for another task of guest %s", json_get_string(use, "id"));
        if (r >= 0) /* that task may have started the guest, or taken a snapshot */
                r = check_untouched(j, disk, err);
        return r < 0 ? r : source_check_unchanged(j, json_get(disk, "source"), err);
}

int move_run_stopped(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d = json_get_row(m->disks, 0);
        AUTO(closep) int lock = -EBADF;
        int r = lock_guest(j, d, &lock, err);

        if (r >= 0)
                r = copy_volume(j, m, d, err);
        return r < 0 ? r : switch_stopped(j, m, lock >= 0, err);
}

/* --- which copy is live */

int move_read_config(Job *j, json_object *use, const char *from, const char *to, enum guest_names *ret,
                     struct storaged_error *err)
{
        int r = json_get(use, "vmid") ? node_check_quorum(job_get_core(j), NULL, err) : 0;

        return r < 0 ? r : job_guest_which(j, use, from, to, ret, err);
}

static int settle_stopped(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d = json_get_row(m->disks, 0);
        enum guest_names names = GUEST_NAMES_FROM;
        int r = 0;

        if (json_get(d, "side"))
                return 0;
        if (str_eq(json_get_string(m->journal, "state"), "switching"))
                r = move_read_config(j, json_get(d, "use"), json_get_string(d, "from"), json_get_string(d, "to"),
                                     &names, err);
        /* The guest may have been switched, and have written to the target, while storaged was down. */
        if (r >= 0 && names == GUEST_NAMES_NEITHER && !m->spec && guest_has_config(json_get(d, "use")))
                return error_set(err, -ESTALE,
                                 "the guest's configuration names neither '%s' nor '%s': add the one to keep",
                                 json_get_string(d, "from"), json_get_string(d, "to"));
        return r < 0 ? r : move_check_memory(json_add_string(d, "side", names == GUEST_NAMES_TO ? "to" : "from"), err);
}

static bool is_mirror(const Move *m)
{
        return str_eq(json_get_string(m->journal, "method"), "mirror");
}

/* --- leases and marks. A volume without our mark is done, or has been taken over by the administrator. */

/*
 * Leaves the live copy active if the source was. On a storage that is not managed, Proxmox VE would never end a lease,
 * so its guests get none there.
 */
static int restore_activation(Job *j, const Move *m, json_object *disk, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        int r;

        if (json_get_bool(disk, "was_active", false))
                return 0;
        if (!is_mirror(m))
                return move_do(j, VOLUME_DEACTIVATE, volid, err);
        if (!str_eq(json_get_string(json_get(disk, "use"), "owner"), "pve"))
                return 0;
        r = storage ? job_managed_get(j, storage, err) : move_check_memory(-ENOMEM, err);
        if (r != 0)
                return r < 0 ? r : move_do(j, VOLUME_ACTIVATE, volid, err);
        return move_call(j, VOLUME_DEACTIVATE, volid, TEXTS("only_lease", "1"), NULL, err);
}

static int release_target(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        json_object *source = json_get(disk, "source");
        const char *to = json_get_string(disk, "to");
        int r = to ? marks_is_ours(j, m, to, err) : 0;

        if (r <= 0)
                return r;
        if (json_get_bool(disk, "was_active", false))
                r = move_do(j, VOLUME_ACTIVATE, to, err);
        else if (source_is_image(source))
                r = restore_activation(j, m, disk, to, err);
        else if (json_get_bool(json_get(source, "row"), "protected", false))
                r = move_call(j, VOLUME_SET_ATTRIBUTES, to,
                              move_with(json_object_new_object(), "protected", json_object_new_boolean(true)), NULL,
                              err);
        return r < 0 ? r : marks_set(j, m, disk, "to", NULL, err);
}

static int finish(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *from = json_get_string(disk, "from");
        int r = release_target(j, m, disk, err);

        if (r >= 0)
                r = marks_is_ours(j, m, from, err);
        if (r <= 0)
                return r;
        if (source_needs_lease(json_get(disk, "source")))
                r = move_do(j, VOLUME_DEACTIVATE, from, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.released"), err);
        return r < 0 ? r : marks_set(j, m, disk, "from", "moved", err);
}

/* The source comes first: it must be usable even while the target's storage is down. */
static int release_source(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        const char *from = json_get_string(disk, "from");
        int r = marks_is_ours(j, m, from, err);

        if (r <= 0)
                return r;
        if (source_needs_lease(json_get(disk, "source")))
                r = restore_activation(j, m, disk, from, err);
        return r < 0 ? r : marks_set(j, m, disk, "from", NULL, err);
}

/* A write of the configuration that seemed to fail may have reached the cluster after all. */
static int drop_target(Job *j, Move *m, json_object *disk, struct storaged_error *err)
{
        GuestSwitch back = { .from = json_get_string(disk, "to"),
                             .to = json_get_string(disk, "from"),
                             .to_path = json_get_string(disk, "from_path"),
                             .format = json_get_string(json_get(json_get(disk, "source"), "row"), "format"),
                             .with_snapshots = true };
        json_object *use = json_get(disk, "use"), *followers = json_get(use, "followers");
        int r = json_get(m->journal, "was_announced") && back.from ? marks_is_ours(j, m, back.from, err) : 0;
        size_t n_guests = r > 0 ? 1 + json_count_rows(followers) : 0;

        for (size_t i = 0; r >= 0 && i < n_guests; i++) {
                json_object *guest = i == 0 ? use : json_get_row(followers, i - 1);
                enum guest_names names = GUEST_NAMES_FROM;

                r = move_read_config(j, guest, back.to, back.from, &names, err);
                if (r >= 0 && names == GUEST_NAMES_TO)
                        r = job_guest_switch(j, guest, &back, 1, err);
        }
        return r < 0 ? r : target_remove(j, m, disk, err);
}

static bool has_moved(json_object *disk)
{
        return str_eq(json_get_string(disk, "side"), "to");
}

int move_settle(Job *j, Move *m, struct storaged_error *err)
{
        json_object *d;
        int r = 0;

        if (!str_eq(json_get_string(m->journal, "state"), "settled"))
                r = (is_mirror(m) ? mirror_settle : settle_stopped)(j, m, err);
        if (r >= 0)
                r = move_save(j, m, "settled", err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.settled"), err);
        MOVE_EACH_DISK (d, m)
                if (r >= 0)
                        r = (has_moved(d) ? finish : release_source)(j, m, d, err);
        MOVE_EACH_DISK (d, m)
                if (r >= 0 && !has_moved(d))
                        r = drop_target(j, m, d, err);
        return r < 0 ? r : move_remove_journal(j, m, err);
}

/* --- in the background */

/* The administrator has ended the move by unmarking all its volumes. */
static bool is_abandoned(Job *j, const Move *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *d;

        MOVE_EACH_DISK (d, m)
                if (!json_get(d, "is_marked") || marks_is_ours(j, m, json_get_string(d, "from"), &why) != 0 ||
                    marks_is_ours(j, m, json_get_string(d, "to"), &why) != 0)
                        return false;
        return node_check_quorum(job_get_core(j), NULL, &why) >= 0;
}

static int recover_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Move *m = data;
        const char *from = json_get_string(json_get_row(m->disks, 0), "from");
        uint64_t pause = RETRY_FIRST_USEC;
        int r, reported = 0;
        json_object *d;

        (void) ret;
        while ((r = move_settle(j, m, err)) < 0) {
                if (is_abandoned(j, m))
                        return move_remove_journal(j, m, err);
                if (r != reported && r != -ECANCELED)
                        log_warning("the move of '%s' is unfinished, and will be retried: %s", from, err->text);
                reported = r;
                r = job_sleep(j, pause, err);
                if (r < 0)
                        return r;
                pause = pause * 2 < RETRY_LAST_USEC ? pause * 2 : RETRY_LAST_USEC;
        }
        MOVE_EACH_DISK (d, m)
                log_info("the interrupted move of '%s' is settled: '%s' is live", json_get_string(d, "from"),
                         json_get_string(d, has_moved(d) ? "to" : "from"));
        return 0;
}

static void recover_free(void *data)
{
        (void) move_free(data);
}

static void on_recovered(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ECANCELED)
                log_error("%s", err->text);
}

void move_settle_later(Core *c, Move *m)
{
        m->spec = NULL;
        m->limit = limit_free(m->limit);
        job_begin(c,
                  &(JobSpec) { .name = "settle",
                               .id = json_get_string(json_get_row(m->disks, 0), "from"),
                               .run = recover_run,
                               .data = m,
                               .free_data = recover_free },
                  on_recovered, NULL);
}

void moves_recover(Core *c)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = str_printf(&dir, "%s/moves", c->paths.lib);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        if (r < 0 && r != -ENOENT)
                log_error("can't list the unfinished moves: %s", fs_strerror(r));
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *path = NULL;
                Move *m = NULL;

                if (!str_ends_with(names.items[i], ".json"))
                        continue;
                r = str_printf(&path, "%s/%s", dir, names.items[i]);
                if (r >= 0)
                        r = move_load(path, &m);
                if (r >= 0)
                        move_settle_later(c, m);
                else
                        log_error("can't read %s/%s: %s; its volumes stay marked, see `pvesm moves`", dir,
                                  names.items[i], fs_strerror(r));
        }
}
