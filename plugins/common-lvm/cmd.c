/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs LVM in this process. liblvm2cmd takes a command line and passes its output line by line to a callback, without a
 * context pointer: hence the static `current`. JSON reports come in the same way; we recognise their lines by the
 * source file that LVM names for each line.
 *
 * Each command gets a new handle, because LVM sets flags in a handle that it never resets. After `vgchange
 * --lock-start`, further commands with the same handle would not lock a shared volume group, and after a report they
 * would only take a shared lock (lockd_vg_disable, lockd_vg_default_sh in LVM's toolcontext.h). Then two nodes could
 * write at the same time and destroy the group.
 *
 * A command that changes a group runs in a child process, so that it can be stopped before it writes: see
 * stop_if_partial() and limit_lock_wait(). A new handle parses the definitions of all LVM commands, which is a quarter
 * of such a command's time. So the worker keeps one unused handle, and each child gets a copy of it by fork().
 *
 * LVM has only one exit status for all errors, so a table maps its messages to errno values.
 */
#include "common-lvm/cmd.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <lvm2cmd.h>

#include <storaged/cleanup.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common-lvm/array-full.h"
#include "common-lvm/child.h"
#include "common-lvm/disk.h"
#include "common-lvm/lockspace.h"
#include "common-lvm/sanlock.h"
#include "common-lvm/settings.h"
#include "common-lvm/vg.h"
#include "common-lvm/writer.h"

#define SAID_MAX 512
#define LINE_CUT_AT 4090
#define TAGS_KEY "\"lv_tags\":\""
#define LOCK_WAIT_S 1
#define START_TRIES 40
#define START_PAUSE_MSEC 500
#define RESTART_WAIT_S 55 /* the daemon waits 70 s for the activation of a volume */

typedef struct Answer {
        FILE *report;
        char said[SAID_MAX];  /* all errors, joined */
        char first[SAID_MAX]; /* the first error, which usually is the cause of the others */
        bool is_cut;
        const char *changed_group; /* the group whose metadata the command writes; or NULL */
        bool was_stopped;          /* before it wrote anything, because LVM missed a device of that group */
        bool has_mark;             /* other nodes wait for the command */
        char awaited_lock[256];    /* the lock file that it is waiting for, or was when it was stopped; or "" */
        bool is_array_full;        /* a device has refused a write for lack of space */
        bool has_started;          /* LVM could be initialized */
        int status;                /* LVM's exit status */
} Answer;

static Answer *current;

/* A handle that no command of this process has used; or NULL. LVM's global state allows only one handle at a time. */
static void *unused_handle;
static struct utsname unused_handle_host;

/*
 * LVM cuts each line at 4 KiB, and only the tags of a volume can be that long. Keeps the complete ones, so that one
 * volume doesn't make the whole group unreadable. The parser allows a comma after the last row.
 */
static int add_report_line(FILE *report, const char *line)
{
        const char *tags = strlen(line) >= LINE_CUT_AT ? strstr(line, TAGS_KEY) : NULL;
        const char *end = tags ? strrchr(tags, ',') : NULL;

        if (!tags)
                return fprintf(report, "%s\n", line);
        if (strchr(tags + strlen(TAGS_KEY), '"')) /* at most the end of the row is missing */
                end = strchr(tags + strlen(TAGS_KEY), '"');
        return fprintf(report, "%.*s\"},\n", (int) ((end ?: tags + strlen(TAGS_KEY)) - line), line);
}

/*
 * Ends the child process if the message is LVM's warning that the group lacks a device.
 *
 * Whenever LVM writes the metadata, it marks the devices that it does not see as missing for all nodes, and the mark
 * outlasts their return. Only some of its commands refuse to do that. But all of them warn when they have read the
 * group, and so before they write.
 */
static void stop_if_partial(Answer *a, const char *message)
{
        const char *rest = a->changed_group ? str_skip(message, "WARNING: VG ") : NULL;

        if (rest)
                rest = str_skip(rest, a->changed_group);
        if (!rest || rest[0] != ' ' || !strstr(rest, " missing PV "))
                return;
        a->was_stopped = true;
        child_end();
}

/*
 * Ends the child process if it waits too long for one of LVM's lock files, whose holder may be waiting for udev or for
 * a user. LVM logs "_do_flock FILE MODE" before it waits, and more before it reads the group. So a command that is
 * ended here has written nothing.
 */
static void limit_lock_wait(Answer *a, const char *message)
{
        const char *file = str_skip(message, "_do_flock ");

        if (a->awaited_lock[0]) {
                child_end_after(0);
                a->awaited_lock[0] = '\0';
        }
        if (!file)
                return;
        (void) snprintf(a->awaited_lock, sizeof(a->awaited_lock), "%.*s", (int) strcspn(file, " "), file);
        child_end_after(LOCK_WAIT_S);
}

/*
 * LVM does not say why a write has failed, so we repeat one at that place. That changes no data, because LVM still
 * holds its locks while it logs the message.
 */
static void ask_why_write_failed(Answer *a, const char *message)
{
        const char *device = str_skip(message, "Error writing device "), *at = device ? strstr(device, " at ") : NULL;
        char path[PATH_MAX];

        if (!at || device[0] != '/' || a->is_array_full)
                return;
        (void) snprintf(path, sizeof(path), "%.*s", (int) (at - device), device);
        a->is_array_full = disk_rewrite_sector(path, strtoull(at + strlen(" at "), NULL, 10)) == -ENOSPC;
}

static void on_line(int level, const char *file, int line, int dm_errno, const char *message)
{
        Answer *a = current;
        size_t used;

        (void) line;
        (void) dm_errno;
        if (!a || !message)
                return;
        if (level == LVM2_LOG_PRINT && file && strstr(file, "libdm-report")) {
                if (a->report && add_report_line(a->report, message) < 0)
                        a->is_cut = true;
                return;
        }
        if (a->has_mark)
                limit_lock_wait(a, message);
        stop_if_partial(a, message);
        ask_why_write_failed(a, message);
        if (level > LVM2_LOG_ERROR)
                return;
        if (!a->first[0])
                (void) snprintf(a->first, sizeof(a->first), "%s", message);
        used = strlen(a->said);
        (void) snprintf(a->said + used, sizeof(a->said) - used, "%s%s", used ? "; " : "", message);
}

static const struct {
        const char *text;
        int code;
} reasons[] = {
        { "locked by other host", -EBUSY },
        { "not stopped on other hosts", -EBUSY },
        { "contains a filesystem in use", -EBUSY },
        { "is used by another device", -EBUSY },
        { "in use", -EBUSY },
        { "Can't open /dev/", -EBUSY },
        { "held by other host", -EBUSY },
        { "insufficient free space", -ENOSPC },
        { "Insufficient free space", -ENOSPC },
        { "nsufficient suitable", -ENOSPC },
        { "No specified PVs have space", -ENOSPC },
        { MSG(ALREADY_EXISTS, "already exists"), -EEXIST },
        { "ailed to find logical volume", -ENOENT },
        { "Failed to find", -ENOENT },
        { "not found", -ENOENT },
        { "lock start in progress", -EAGAIN },
        { "lockspace is starting", -EAGAIN },
        { "lockspace is not started", -EAGAIN },
        { "lockspace is inactive", -EAGAIN },
        { "error -221", -EAGAIN },         /* sanlock may have left the lockspace */
        { "due to failed lock", -EAGAIN }, /* from commands that change a group whose locks were never started */
};

static int reason_of(const char *said)
{
        for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
                if (strstr(said, reasons[i].text))
                        return reasons[i].code;
        return -EIO;
}

void lvm_cmd_deinit(LvmCmd *c)
{
        free(c->filter);
        c->filter = NULL;
        c->is_mapped = false;
        vg_record_deinit(&c->pin.record);
}

int lvm_cmd_limit(LvmCmd *c, const char *const *devices, size_t n)
{
        AUTO(freep) char *filter = NULL;
        bool is_mapped = n > 0;
        size_t size = 0;
        FILE *f;

        if (n > 0) {
                f = open_memstream(&filter, &size);
                if (!f)
                        return -ENOMEM;
                for (size_t i = 0; i < n; i++) {
                        is_mapped = is_mapped && str_skip(devices[i], LVM_MAPPER);
                        (void) fputs("\"a|^", f);
                        for (const char *s = devices[i]; *s;
                             s++) /* special characters of a pattern match any character */
                                (void) fputc(
                                        strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_-", *s)
                                                ? *s
                                                : '.',
                                        f);
                        (void) fputs("$|\",", f);
                }
                (void) fputs("\"r|.*|\"", f);
                if (fclose(f) != 0)
                        return -ENOMEM;
        }
        free(c->filter);
        c->filter = TAKE(filter);
        c->is_mapped = is_mapped;
        return 0;
}

static bool activates(const char *command)
{
        return str_skip(command, "lvchange -y -a") && !str_skip(command, "lvchange -y -an ");
}

static int make_line(const LvmCmd *c, const char *command, enum lvm_access kind, char **ret)
{
        AUTO(freep) char *line = NULL;
        size_t size = 0;
        FILE *f = open_memstream(&line, &size);

        if (!f)
                return -ENOMEM;
        (void) fputs(command, f);
        /* Else LVM would continue a pvmove that another node runs, and commit it without any lock. */
        if (activates(command))
                (void) fputs(" --poll n", f);
        if (c->skips_locks)
                (void) fputs(" --nolocking", f);
        if (!c->is_hosts)
                settings_write(f, c, command, kind);
        if (fclose(f) != 0)
                return -ENOMEM;
        *ret = TAKE(line);
        return 0;
}

/*
 * Drops the unused handle if it would be outdated. LVM reads its configuration again only for a command with --config,
 * and the host's name never.
 */
static void check_unused_handle(const LvmCmd *c)
{
        struct utsname host = { 0 };

        (void) uname(&host);
        if (unused_handle && (c->is_hosts || !str_eq(host.nodename, unused_handle_host.nodename)))
                lvm2_exit(TAKE(unused_handle));
        unused_handle_host = host;
}

/* If this fails, the command tries again, and reports why. */
static void prepare_handle(void)
{
        lvm2_log_fn(on_line);
        if (!unused_handle)
                unused_handle = lvm2_init();
}

static void run_line(const void *line, void *answer)
{
        Answer *a = answer;
        void *handle;

        assert(!current); /* liblvm2cmd runs one command at a time */
        current = a;
        lvm2_log_fn(on_line);
        handle = unused_handle ? TAKE(unused_handle) : lvm2_init();
        /*
         * Never lvm2_disable_dmeventd_monitoring(): from then on this process would skip suspended devices. multipathd
         * suspends a map for each new path, and a change would mark that LUN as missing for all nodes.
         */
        if (handle) {
                a->has_started = true;
                a->status = lvm2_run(handle, line);
                lvm2_exit(handle);
        }
        current = NULL;
}

/*
 * Runs a change in the child process. While other nodes wait for it, it goes before this node's guests, and before
 * udev, which examines the LUN after each commit.
 */
static void run_line_in_child(const void *line, void *answer)
{
        const Answer *a = answer;

        if (a->has_mark)
                (void) setpriority(PRIO_PROCESS, 0, LVM_PRIORITY); /* a failure only costs time */
        run_line(line, answer);
}

/* Every command that is neither a report nor listed here counts as a change of the metadata. */
static bool keeps_metadata(const char *line)
{
        return str_skip(line, "lvchange -y -a") || str_skip(line, "lvchange --refresh ") ||
               str_skip(line, "vgchange --lock-start ") || str_skip(line, "vgchange --lock-stop ");
}

static int refuse_partial(const LvmCmd *c, const char *action, struct storaged_error *err)
{
        return error_set(err, -ENODEV, "%s: cannot %s: %s", c->what, action,
                         MSG(DEVICE_VG_MISSING_NODE,
                             "a device of the volume group is missing on this node; restore it first (see `pvesm lun "
                             "list`), or if it is back, run `vgextend --restoremissing`"));
}

int lvm_cmd_check_change(const LvmCmd *c, const char *action, struct storaged_error *err)
{
        return c->lacks_device ? refuse_partial(c, action, err) : vg_writer_check(c, action, err);
}

int lvm_cmd_check_lock(const LvmCmd *c, struct storaged_error *err)
{
        const struct storaged_host *host = c->pin.host;

        return c->asks_for_lock && !c->uses_dlm && !c->uses_sanlock ? host->lock(host->handle, true, err) : 0;
}

static int begin_change(const LvmCmd *c, VgWriter *writer, const char *action, struct storaged_error *err)
{
        TRY(lvm_cmd_check_change(c, action, err));
        TRY(lvm_cmd_check_lock(c, err));
        return vg_writer_begin(writer, c, action, err);
}

int lvm_cmd_hold(LvmCmd *c, const char *action, struct storaged_error *err)
{
        int r;

        assert(!c->held);
        c->held = xcalloc(1, sizeof(*c->held));
        *c->held = VG_WRITER_INIT;
        r = begin_change(c, c->held, action, err);
        if (r < 0)
                lvm_cmd_release(c);
        return r;
}

void lvm_cmd_release(LvmCmd *c)
{
        if (c->held)
                vg_writer_deinit(c->held);
        free(TAKE(c->held));
}

static int run_change(const LvmCmd *c, const char *action, const char *line, Answer *a, struct storaged_error *err)
{
        AUTO(vg_writer_deinit) VgWriter own = VG_WRITER_INIT;
        const bool is_held = c->held && c->held->lock_file;
        int r;

        if (!is_held)
                TRY(begin_change(c, &own, action, err));
        *a = (Answer) { .changed_group = c->group, .has_mark = is_held || own.lock_file };
        r = child_run(run_line_in_child, line, a, sizeof(*a));
        if (is_held && (a->awaited_lock[0] || a->was_stopped)) /* other nodes must not wait for what follows */
                vg_writer_deinit(c->held);
        return r < 0 ? error_set(err, -EIO, "%s: cannot %s: %s", c->what, action, strerror(-r)) : 0;
}

static int run_command(const LvmCmd *c, const char *action, const char *command, Answer *a, struct storaged_error *err)
{
        const struct storaged_host *host = c->pin.host;
        enum lvm_access kind = LVM_READS;
        AUTO(freep) char *line = NULL;

        if (!a->report && !keeps_metadata(command))
                kind = vg_writer_is_needed(c) ? LVM_WRITES_LOCKED : LVM_WRITES;
        if (make_line(c, command, kind, &line) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (host && host->log) /* tests/bench/shared_lvm_figures.py counts these lines */
                host->log(host->handle, STORAGED_LOG_DEBUG, "%s: running LVM: %.200s", c->what, command);
        check_unused_handle(c);
        if (kind == LVM_READS || !c->group) {
                run_line(line, a);
                return 0;
        }
        if (!c->is_hosts)
                prepare_handle();
        for (;;) {
                int r = run_change(c, action, line, a, err);

                if (r < 0 || !a->awaited_lock[0])
                        return r;
                vg_writer_await_lock(a->awaited_lock);
        }
}

static int run(const LvmCmd *c, const char *action, Answer *a, struct storaged_error *err, const char *fmt, va_list ap)
{
        AUTO(freep) char *command = NULL;
        char *formatted;
        int r;

        if (vasprintf(&formatted, fmt, ap) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        command = formatted;
        r = run_command(c, action, command, a, err);
        if (r < 0)
                return r;
        if (a->was_stopped)
                return refuse_partial(c, action, err);
        if (!a->has_started)
                return error_set(
                        err, -EIO,
                        "cannot %s: " MSG(
                                LVM_CANNOT_STARTED,
                                "LVM could not be started (%s); is lvm2 installed, and is /etc/lvm/lvm.conf valid?"),
                        action, a->first[0] ? a->said : MSG(GAVE_NO_REASON, "it gave no reason"));
        if (a->status == LVM2_COMMAND_SUCCEEDED)
                return 0;
        r = a->said[0] ? reason_of(a->said) : -EIO;
        return error_set(err, r, "%s: cannot %s: %s", c->what, action,
                         a->first[0] ? a->said : MSG(LVM_GAVE_NO_REASON, "LVM gave no reason"));
}

/*
 * Like run(), but if the command was stopped, searches for the group's devices and repeats it. LVM only sees the
 * devices of our last report, and another node may have added one since.
 */
static int run_on_whole_group(LvmCmd *c, const char *action, Answer *a, struct storaged_error *err, const char *fmt,
                              va_list ap)
{
        AUTO(vg_deinit) Vg group = { 0 };
        va_list first;
        int r;

        va_copy(first, ap);
        r = run(c, action, a, err, fmt, first);
        va_end(first);
        if (!a->was_stopped || vg_refresh(&group, c, c->group, NULL) < 0)
                return r;
        *a = (Answer) { 0 };
        if (err)
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
        return run(c, action, a, err, fmt, ap);
}

/*
 * With sanlock, LVM activates the volume with the leases, and lvmlockd opens it at once. On a busy node udev may not
 * have created its name yet ("invalid parameters"), so we try again.
 */
int lvm_cmd_start_locks(LvmCmd *c, const char *vg, unsigned wait_s, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *restarted = c->vg, *options = c->skips_global ? "--lockopt nowait,skipgl " : "--lockopt nowait ";
        int r = c->uses_sanlock ? sanlock_forget_dropped(c->pin.host, vg, err) : 0;

        if (r < 0)
                return r;
        if (c->uses_dlm)
                lockspace_wait_for_udev(vg);
        if (c->uses_dlm && lockspace_lacks_quorum(vg))
                return error_set(err, -EHOSTDOWN,
                                 "%s: " MSG(CANNOT_START_LOCKS_VG,
                                            "cannot start the locks of volume group '%s' without quorum; "
                                            "they start when this node has joined the cluster"),
                                 c->what, vg);
        c->vg = NULL; /* avoids recursion: lvm_cmd() would start the locks */
        for (int i = 0; i < START_TRIES; i++) {
                r = lvm_cmd(c, ACTION_MSG(TO_START_LOCKS_VG, "start the locks of its volume group"), &why,
                            "vgchange --lock-start %s%s", c->uses_sanlock ? options : "", vg);
                if (r == 0 || !strstr(why.text, "invalid parameters for sanlock"))
                        break;
                (void) poll(NULL, 0, START_PAUSE_MSEC);
        }
        c->vg = restarted;
        if (r == 0 && c->uses_sanlock)
                return sanlock_wait_ready(c->pin.host, vg, wait_s, err);
        return r < 0 ? error_set(err, r, "%s", why.text) : 0;
}

int lvm_cmd_blame_array(LvmCmd *c, const char *action, struct storaged_error *err)
{
        array_full_note(&c->pin);
        return error_set(err, -EDQUOT, "%s: cannot %s: %s", c->what, action,
                         MSG(ARRAY_HAS_NO_SPACE, "the array has no space"));
}

const char *lvm_cmd_find_protected(LvmCmd *c)
{
        const VgRecord *record = &c->pin.record;

        for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++) {
                c->is_protected = disk_is_write_protected(pv->device);
                if (c->is_protected)
                        return pv->lun[0] ? pv->lun : pv->device;
        }
        return NULL;
}

/*
 * lvmlockd keeps running on a node that has left its cluster, or whose last group was converted, and LVM then asks
 * for a global lock that nobody can grant. Without lvmlockd, LVM itself refuses to change a group with locks.
 */
static bool may_skip_global_lock(const LvmCmd *c, const Answer *a, const char *fmt)
{
        return !c->is_hosts && !c->uses_dlm && !c->uses_sanlock && strstr(a->said, "Global lock failed") &&
               !strstr(a->said, "held by") && !strstr(a->said, "is starting") &&
               (str_skip(fmt, "vgcreate ") || str_skip(fmt, "vgextend ") || str_skip(fmt, "vgremove ") ||
                str_skip(fmt, "pvresize "));
}

int lvm_cmd(LvmCmd *c, const char *action, struct storaged_error *err, const char *fmt, ...)
{
        const char *lun;
        Answer a = { 0 };
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = run_on_whole_group(c, action, &a, err, fmt, ap);
        va_end(ap);
        /* The locks were released when the storage was lost, or stopped by an administrator: start them again. */
        if (r == -EAGAIN && c->vg && lvm_cmd_start_locks(c, c->vg, RESTART_WAIT_S, c->uses_sanlock ? err : NULL) == 0) {
                a = (Answer) { 0 };
                if (err) /* from the first attempt */
                        (void) error_set(err, 0, "%s", "");
                va_start(ap, fmt);
                r = run_on_whole_group(c, action, &a, err, fmt, ap);
                va_end(ap);
        }
        if (r < 0 && !c->is_unlocked && may_skip_global_lock(c, &a, fmt)) {
                c->is_unlocked = true;
                va_start(ap, fmt);
                c->is_unlocked =
                        run(c, action, &(Answer) { 0 }, &(struct storaged_error) STORAGED_ERROR_INIT, fmt, ap) == 0;
                va_end(ap);
                if (c->is_unlocked)
                        return err ? error_set(err, 0, "%s", "") : 0;
        }
        if (r < 0 && a.is_array_full)
                return lvm_cmd_blame_array(c, action, err);
        /* A removal may follow a failed write into the new volume, and proves nothing about new blocks. */
        if (r == 0 && a.changed_group && !str_skip(fmt, "lvremove "))
                array_full_forget(&c->pin);
        /* LVM only says that it could not write. */
        lun = r == -EIO && strcasestr(a.said, "writ") ? lvm_cmd_find_protected(c) : NULL;
        return lun ? error_set(err, -EIO,
                               "%s: cannot %s: " MSG(LUN_WRITE_PROTECTED,
                                                     "LUN %s is write-protected; lift that on the array"),
                               c->what, action, lun)
                   : r;
}

int lvm_cmd_report(LvmCmd *c, const char *action, json_object **ret, struct storaged_error *err, const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        size_t size = 0;
        Answer a = { .report = open_memstream(&text, &size) };
        json_object *o;
        va_list ap;
        int r;

        if (!a.report)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        va_start(ap, fmt);
        r = run(c, action, &a, err, fmt, ap);
        va_end(ap);
        if (fclose(a.report) != 0 || a.is_cut)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        o = r == 0 || c->takes_partial ? json_tokener_parse(text) : NULL;
        if (!o && r < 0)
                return r;
        if (!o)
                return error_set(err, -EPROTO,
                                 "%s: cannot %s: " MSG(LVM_REPORT_BYTES_NOT_VALID_JSON,
                                                       "LVM's report of %zu bytes is not valid JSON"),
                                 c->what, action, size);
        if (r < 0 && err)
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
        *ret = o;
        return 0;
}
