/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * During a pull backup, QEMU saves the old data of the blocks that the guest overwrites in scratch files. If those
 * files ran out of space, the guest would be paused. So the backup is ended before that happens, which also makes the
 * copy fail.
 */
#include "modules/libvirt/pull-backup.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/options.h"
#include "core/job/record.h"
#include "host/guest-process.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/frozen.h"
#include "modules/guest/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define CHECK_USEC (50 * USEC_PER_MSEC)
#define QUIET_USEC (10 * USEC_PER_SEC)

typedef struct Session {
        PullBackup *backup;
        const Guest *guest;
        json_object *options;   /* of the cluster */
        bool may_be_frozen;     /* this session has asked for a freeze that is not known to have ended */
        json_object *answer;    /* the helper's answer to the call "begin" */
        bool is_over;           /* the copying has ended */
        bool is_ended;          /* libvirt's backup has ended, or is left to the background task */
        sd_event_source *timer; /* of the sleep between two looks at the scratch files */
        /* Why the backup was aborted. It is kept here, because the resulting error of the copy may be reported first.
         */
        struct storaged_error reason;
} Session;

static void session_deinit(Session *s)
{
        json_object_put(s->answer);
        json_object_put(s->options);
}

/* Returns new arguments for the helper, with the directory of the scratch files. `flag` may be NULL. */
static json_object *make_args(json_object *options, const char *flag)
{
        return JSON_OBJECT(J_STRING("scratch", json_get_string(options, "backup-scratch")),
                           J_IF(flag, J_BOOL01(flag, true)));
}

/* Writes the export's record. If the guest has an agent, which may freeze it, the record names this run of the guest.
 */
static int record_begin(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO_JSON *run = JSON_OBJECT(J_STRING("id", g->id), J_INT("pid", g->pid), J_STRING("started", g->started));
        const bool has_agent = TRY(job_guest_has_agent(j, g, err));
        const char *text = has_agent ? json_object_to_json_string_ext(run, JSON_C_TO_STRING_PLAIN) : "";

        return text ? job_record_write_text(j, &export_record_kind, g->uuid, text, NULL, err) : error_oom(err);
}

/* Returns the run of the guest that its agent may have frozen, as a new reference, or NULL. */
static json_object *load_frozen_run(const Core *c, const char *uuid)
{
        AUTO(freep) char *text = NULL;
        json_object *run = NULL;

        if (record_load_text(&c->paths, &export_record_kind, uuid, &text, NULL) >= 0 && text)
                (void) json_parse(text, strlen(text), &run); /* the text is empty if there is no such run */
        return run;
}

/* Ends libvirt's backup, and removes its scratch files. If `options` is NULL, they are read. */
static int end_backup(Job *j, const char *uuid, json_object *options, bool may_be_frozen, struct storaged_error *err)
{
        const Guest g = { .id = (char *) uuid, .uuid = (char *) uuid, .owner = GUEST_LIBVIRT };
        AUTO_JSON *run = load_frozen_run(job_get_core(j), uuid);
        const bool had_agent = run && !guest_process_has_ended(run, 0);
        int r = job_guest_agent(j, &g, NULL, "export-end",
                                JSON_OBJECT(J_STRING("thaw", may_be_frozen ? "1" : NULL),
                                            J_STRING("had-agent", had_agent ? "1" : NULL)),
                                NULL, err);

        if (run)
                frozen_note(job_get_core(j), run, had_agent && r < 0 && r != -ESRCH);
        if (r < 0 && r != -ESRCH)
                return r;
        AUTO_JSON *read = NULL;
        if (!options)
                TRY(job_read_options(j, &read, err));
        TRY(job_guest_agent(j, &g, NULL, "export-scratch", make_args(options ?: read, "remove"), NULL, err));
        return job_record_remove(j, &export_record_kind, uuid, NULL, err);
}

static int end_or_defer(Job *j, void *session, struct storaged_error *err)
{
        Session *s = session;

        job_undo(j);
        if (end_backup(j, s->guest->uuid, s->options, s->may_be_frozen, err) < 0)
                (void) background_task_add(job_get_core(j), &pull_backup_background_task, s->guest->uuid,
                                           xstrdup(s->guest->uuid));
        s->is_ended = true;
        job_wake(s->timer);
        return 0;
}

/*
 * Keeps emptying the scratch files while the backup ends. QEMU first completes the requests in flight, and one that
 * zeroes or discards can copy gigabytes there. QEMU only appends to a scratch file, so emptying it fails no request.
 */
static int drop_scratch(Job *j, void *session, struct storaged_error *err)
{
        Session *s = session;
        uint64_t grown_usec = now_usec();

        job_undo(j);
        while (!s->is_ended || now_usec() < grown_usec + QUIET_USEC) {
                AUTO_JSON *files = NULL;

                if (job_guest_agent(j, s->guest, NULL, "export-scratch", make_args(s->options, "drop"), &files, err) <
                            0 ||
                    !json_get(files, "exists") || job_sleep_until_woken(j, CHECK_USEC, &s->timer, err) < 0)
                        break;
                if (json_get(files, "grown"))
                        grown_usec = now_usec();
        }
        return 0;
}

static int watch_scratch(Job *j, void *session, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Session *s = session;
        int r = 0;

        while (r >= 0 && s->answer && !s->is_over) {
                r = job_guest_agent(j, s->guest, NULL, "export-scratch", make_args(s->options, NULL), NULL, err);
                if (r == 0 && !s->is_over)
                        r = job_sleep_until_woken(j, CHECK_USEC, &s->timer, err);
        }
        if (r < 0 && r != -ECANCELED) {
                job_log(j, "giving up: %s", err->text);
                s->reason = *err;
        }
        job_undo(j);
        /* Errors are ignored here: either the copy is complete, or it is discarded because of an earlier error. */
        (void) job_both(j, drop_scratch, end_or_defer, s, &ignored);
        return r;
}

static int run_copy(Job *j, void *session, struct storaged_error *err)
{
        Session *s = session;
        int r = s->backup->copy(j, s->backup->data, err);

        s->is_over = true;
        job_wake(s->timer);
        return r;
}

int job_pull_backup_lock(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err)
{
        char name[64];

        if (str_eq(g->pinned, GUEST_IN_BACKUP))
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id), MSG(ON_GUEST, "guest %s: %s"), g->id,
                                       GUEST_IN_BACKUP);
        if (background_task_has(job_get_core(j), &pull_backup_background_task, g->uuid))
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = g->id),
                        MSG(LAST_BACKUP_NOT_ENDED,
                            "guest %s: storaged is still ending its last backup or export: try again when "
                            "libvirt and the guest's agent answer"),
                        g->id);
        (void) snprintf(name, sizeof(name), "export-%s", g->uuid);
        return job_lock(j, name, true, LOCK_WAIT_BRIEF_USEC, ret, err);
}

static json_object *make_disk_args(const Session *s)
{
        json_object *args = make_args(s->options, s->backup->was_frozen ? "frozen" : NULL);

        JSON_SET(args, J_VALUE("disks", json_object_get(s->backup->slots)));
        return args;
}

/* Everything that can be done beforehand is, because Windows holds its writes back for only ten seconds. */
static int begin_backup(Job *j, Session *s, struct storaged_error *err)
{
        AUTO_JSON *freeze = NULL;

        TRY(record_begin(j, s->guest, err));
        TRY(job_guest_agent(j, s->guest, NULL, "export-arm", make_disk_args(s), NULL, err));
        s->may_be_frozen = true;
        TRY(job_guest_agent(j, s->guest, NULL, "agent-freeze", json_empty_object(), &freeze, err));
        s->may_be_frozen = s->backup->was_frozen = json_get(freeze, "frozen");
        (void) snprintf(s->backup->freeze_failure, sizeof(s->backup->freeze_failure), "%s",
                        json_get_string(freeze, "reason") ?: "");
        TRY(job_guest_agent(j, s->guest, NULL, "export-begin", make_disk_args(s), &s->answer, err));
        s->may_be_frozen = false;
        if (json_get(freeze, "off"))
                job_log(j, "the guest's freeze is turned off, so the disks are as after a power cut");
        else if (!s->backup->was_frozen)
                job_log(j, "no agent has frozen the guest, so the disks are as after a power cut");
        frozen_log_failure(j, freeze);
        return 0;
}

int job_pull_backup(Job *j, PullBackup *backup, struct storaged_error *err)
{
        AUTO(session_deinit) Session s = { backup, backup->guest };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r;

        TRY(job_read_options(j, &s.options, err));
        r = begin_backup(j, &s, err);
        if (r < 0) {
                (void) watch_scratch(j, &s, &ignored);
                return r;
        }
        /* The guest is thawed again. If this write fails, an interrupted export merely waits for the agent. */
        (void) record_store_text(&job_get_core(j)->paths, &export_record_kind, s.guest->uuid, "", FENCE_NONE, NULL);
        (void) fault_point("export.guest.begun");
        backup->socket = json_get_string(s.answer, "socket");
        r = job_both(j, watch_scratch, run_copy, &s, err);
        backup->socket = NULL;
        return s.reason.code < 0 ? error_quote(err, s.reason.code, &s.reason, "%s", s.reason.text) : r;
}

static int end_left(Job *j, void *uuid, struct storaged_error *err)
{
        return uuid ? end_backup(j, uuid, NULL, true, err) : 0;
}

static void on_start(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList uuids = STRLIST_INIT;

        (void) e;
        (void) record_list_names(&c->paths, &export_record_kind, &uuids, NULL);
        VEC_EACH (uuid, &uuids)
                (void) background_task_add(c, &pull_backup_background_task, *uuid, xstrdup(*uuid));
}

const BackgroundTask pull_backup_background_task = {
        .name = "end-export",
        .wake_on = WAKE_ON_START,
        .on_event = on_start,
        .run = end_left,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
        .failure = "can't end the export of guest %s",
};
