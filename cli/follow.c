/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Long operations are tasks of the daemon. A status request waits there until the status is newer than the one we have
 * seen, so there is no polling. A signal interrupts this request through a signalfd: the first ^C sends a request to
 * stop the task, and waits on.
 */
#include "cli/follow.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/progress.h"
#include "wire/json.h"

#define WAIT_SECONDS "25"
#define LOG_LIMIT 5000u
#define SPIN_USEC (100 * USEC_PER_MSEC)
#define SPIN_PAUSE_MS 250
#define RESTART_USEC (10 * USEC_PER_SEC)

typedef struct Follow {
        Cli *cli;
        const char *upid;
        StrBuf path; /* of the task in the API */
        FILE *log;   /* NULL: only its warnings are shown */
        Progress progress;
        uint64_t seen;    /* number of the last status */
        uint64_t n_lines; /* of the log, printed */
        int signal_fd;
        sigset_t old_mask;
        unsigned n_signals;
} Follow;

static void follow_deinit(Follow *f)
{
        progress_clear(&f->progress);
        if (f->cli->client)
                client_set_interrupt(f->cli->client, -1);
        if (f->signal_fd >= 0) {
                closep(&f->signal_fd);
                (void) sigprocmask(SIG_SETMASK, &f->old_mask, NULL);
        }
        strbuf_deinit(&f->path);
}

static int follow_init(Follow *f, const char *upid)
{
        const char *node = str_skip(upid, "UPID:"), *route = f->cli->verb->path;
        sigset_t mask;

        if (node && route && str_skip(route, "/cluster/separate/")) /* the daemon has chosen the node */
                strbuf_addf(&f->path, "/nodes/%.*s", (int) strcspn(node, ":"), node);
        else
                cli_add_node(f->cli, &f->path);
        strbuf_adds(&f->path, "/tasks/");
        client_add_encoded(&f->path, upid, ":@");
        if (strbuf_error(&f->path) < 0)
                return -ENOMEM;
        (void) sigemptyset(&mask);
        (void) sigaddset(&mask, SIGINT);
        (void) sigaddset(&mask, SIGTERM);
        (void) sigaddset(&mask, SIGHUP);
        (void) sigprocmask(SIG_BLOCK, &mask, &f->old_mask);
        f->signal_fd = signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
        if (f->signal_fd < 0) {
                (void) sigprocmask(SIG_SETMASK, &f->old_mask, NULL);
                return -errno;
        }
        if (f->cli->client)
                client_set_interrupt(f->cli->client, f->signal_fd);
        return 0;
}

static int get(Follow *f, const char *method, const char *tail, const StrBuf *params, Answer *ret,
               struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Request rq = { .method = method, .params = params };

        if (str_printf(&path, "%s%s", f->path.data, tail) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        rq.path = path;
        return cli_try_call(f->cli, &rq, ret, err);
}

/* Storaged is stopping or not running, here or on the task's node. */
static bool is_away(int r, const Answer *a)
{
        if (r < 0)
                return r == -ENOENT || r == -ECONNREFUSED || r == -ECONNRESET || r == -EPROTO;
        return a->status == 503 || a->status == 595;
}

/* The record of a task outlives a restart, so the next daemon can answer. */
static int get_across_restart(Follow *f, const char *tail, const StrBuf *params, Answer *ret,
                              struct storaged_error *err)
{
        struct pollfd p = { .fd = f->signal_fd, .events = POLLIN };
        int r = get(f, "GET", tail, params, ret, err);
        uint64_t end = now_usec() + RESTART_USEC;

        while (is_away(r, ret) && now_usec() < end) {
                answer_deinit(ret);
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
                if (poll(&p, 1, SPIN_PAUSE_MS) > 0)
                        return -EINTR;
                r = get(f, "GET", tail, params, ret, err);
        }
        return r;
}

static bool is_end_line(const char *s)
{
        return str_eq(s, "TASK OK") || str_skip(s, "TASK ERROR: ") || str_skip(s, "TASK WARNINGS: ");
}

static void print_lines(Follow *f, json_object *lines)
{
        for (size_t i = 0; i < json_object_array_length(lines); i++) {
                const char *text = json_get_string(json_object_array_get_idx(lines, i), "t");

                f->n_lines++;
                if (!text || is_end_line(text) || (!f->log && !str_skip(text, "WARN: ")))
                        continue;
                progress_clear(&f->progress);
                output_text(f->log ?: stderr, text);
                (void) fputc('\n', f->log ?: stderr);
        }
        (void) fflush(f->log ?: stderr);
}

/* Prints the new lines of the log. Errors are ignored: the task may still succeed. */
static int show_log(Follow *f)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        for (;;) {
                AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
                AUTO(answer_deinit) Answer a = ANSWER_INIT;
                uint64_t before = f->n_lines;
                int r;

                strbuf_addf(&params, "start=%llu&limit=%u", (unsigned long long) f->n_lines, LOG_LIMIT);
                r = get_across_restart(f, "/log", &params, &a, &err);
                if (r == -EINTR)
                        return r;
                if (r < 0 || a.status != 200 || !json_object_is_type(a.data, json_type_array))
                        return 0;
                print_lines(f, a.data);
                if (f->n_lines - before < LOG_LIMIT)
                        return 0;
        }
}

/* Returns 1 if pvesm should exit without waiting for the task. */
static int on_signal(Follow *f)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        struct signalfd_siginfo info;
        bool leaves = false;

        while (read(f->signal_fd, &info, sizeof(info)) == (ssize_t) sizeof(info)) {
                f->n_signals++;
                leaves |= info.ssi_signo != SIGINT;
        }
        progress_clear(&f->progress);
        if (f->n_signals > 1 || (leaves && f->n_signals > 0)) {
                (void) cli_error("not waiting for the task; its state: %s task show '%s'", verb_main_program(),
                                 f->upid);
                return 1;
        }
        (void) fputs("stopping the task; press ^C again to exit without waiting\n", stderr);
        if (get(f, "DELETE", "", NULL, &a, &err) < 0)
                (void) cli_error("%s", err.text);
        return 0;
}

/* Waits for a newer status. 0 with *ret, an exit code, or -EINTR. */
static int next_status(Follow *f, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        uint64_t before = now_usec(), seen = f->seen;
        int r;

        strbuf_addf(&params, "wait=" WAIT_SECONDS "&seen=%llu", (unsigned long long) seen);
        r = get_across_restart(f, "/status", &params, ret, &err);
        if (r == -EINTR)
                return r;
        if (r < 0) {
                progress_clear(&f->progress);
                return cli_error("%s; the state of the task: %s task show '%s'", err.text, verb_main_program(),
                                 f->upid);
        }
        if (ret->status != 200) {
                progress_clear(&f->progress);
                return cli_refused(f->cli, ret);
        }
        f->seen = json_get_uint(ret->data, "seq", seen);
        if (f->seen == seen && now_usec() - before < SPIN_USEC &&
            !str_eq(json_get_string(ret->data, "status"), "stopped")) {
                struct pollfd p = { .fd = f->signal_fd, .events = POLLIN };

                (void) poll(&p, 1, SPIN_PAUSE_MS); /* answered at once without news: avoid a busy loop */
        }
        return 0;
}

static int report_failure(Cli *c, json_object *status, const char *reason)
{
        const Answer a = { .status = (long) json_get_int(status, "error-status", 0), .message = reason };
        const char *param = json_get_string(status, "error-param");

        if (!(c->verb->flags & VERB_LIKE_SYNC))
                return cli_error("%s", reason);
        return param && a.status == 400 ? cli_param_error(c, param, "%s", reason) : cli_refused(c, &a);
}

static int finish(Follow *f, json_object *status, json_object **ret_result)
{
        const char *end = json_get_string(status, "exitstatus");
        json_object *result = json_get(status, "result");

        progress_clear(&f->progress);
        if (!end || (!str_eq(end, "OK") && !str_skip(end, "WARNINGS"))) {
                (void) fflush(stdout);
                return report_failure(f->cli, status, end ?: "the task ended without a status");
        }
        if (ret_result)
                *ret_result = json_object_get(result);
        return CLI_OK;
}

static int follow_run(Follow *f, json_object **ret_result)
{
        for (;;) {
                AUTO(answer_deinit) Answer a = ANSWER_INIT;
                uint64_t before = f->seen;
                json_object *progress;
                bool is_over;
                int r;

                r = next_status(f, &a);
                if (r > 0)
                        return r;
                is_over = r == 0 && str_eq(json_get_string(a.data, "status"), "stopped");
                if (r == 0 && (is_over || (f->log && f->seen != before)))
                        r = show_log(f);
                if (r == -EINTR && on_signal(f))
                        return CLI_FAILED;
                if (is_over)
                        return finish(f, a.data, ret_result);
                progress = json_get(a.data, "progress");
                f->progress.speed = json_get_uint(a.data, "speed", 0);
                f->progress.eta = json_get_uint(a.data, "eta", 0);
                progress_set_phase(&f->progress, json_get_string(progress, "phase"));
                if (progress)
                        progress_update(&f->progress, json_get_uint(progress, "done", 0),
                                        json_get_uint(progress, "total", 0));
        }
}

int follow_task(Cli *c, const char *upid, FILE *log, json_object **ret_result)
{
        AUTO(follow_deinit) Follow f = { .cli = c, .upid = upid, .path = STRBUF_INIT, .log = log, .signal_fd = -EBADF };

        progress_init(&f.progress, stderr);
        if (follow_init(&f, upid) < 0)
                return cli_oom();
        return follow_run(&f, ret_result);
}

int follow_answer(Cli *c, json_object *data, FILE *log, json_object **ret_result)
{
        const char *upid = json_object_is_type(data, json_type_string) ? json_object_get_string(data) : NULL;

        if (upid && str_skip(upid, "UPID:"))
                return follow_task(c, upid, log, ret_result);
        if (ret_result)
                *ret_result = json_object_get(data);
        return CLI_OK;
}

FILE *follow_log_file(const Cli *c)
{
        return c->format == OUTPUT_TEXT ? stdout : stderr;
}
