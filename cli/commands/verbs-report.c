/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm report, which packs the files that storaged collects into an archive. */
#include <libgen.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
#include "cli/cli.h"
#include "cli/once.h"
#include "cli/output-file.h"
#include "cli/verbs.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/tar.h"

#define TIMEOUT_DEFAULT_S 30
#define TIMEOUT_MAX_S 300

/* --- getting the files */

/* Fails if no answer comes in time, or if the answer is an error of the daemon. A refusal is left to the caller. */
static int ask_daemon(Cli *c, const Request *rq, uint64_t timeout_s, Answer *ret, struct storaged_error *err)
{
        const struct itimerspec limit = { .it_value.tv_sec = (time_t) timeout_s };
        AUTO(closep) int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
        AUTO(client_freep) Client *client = NULL;
        int r;

        if (timer < 0 || timerfd_settime(timer, 0, &limit, NULL) < 0)
                return error_set(err, -EIO, "can't set a timer: %m");
        alloc_check(client_new(&client, c->paths.socket) >= 0);
        client_set_interrupt(client, timer);
        r = client_call(client, rq, ret, err);
        if (r == -EINTR)
                return error_set(err, -ETIMEDOUT, "no answer within %llu s", (unsigned long long) timeout_s);
        if (r >= 0 && ret->status >= 500) {
                const char *message = ret->message ?: "no reason given";

                return error_set(err, -EIO, "%.*s", (int) strcspn(message, "\n"), message);
        }
        return r;
}

static int ask_for_report(Cli *c, const StrBuf *params, uint64_t timeout_s, Answer *ret, struct storaged_error *err)
{
        AUTO(answer_deinit) Answer version = ANSWER_INIT;

        /* A quick question first, so that a daemon that hangs costs only one timeout. */
        TRY(ask_daemon(c, &(Request) { .method = "GET", .path = "/version" }, timeout_s, &version, err));
        /* The daemon waits for up to three sources in a row, and then needs time to clean the files. */
        return ask_daemon(c, &(Request) { .method = "GET", .path = c->verb->path, .params = params },
                          3 * timeout_s + 60, ret, err);
}

/* Without the daemon, a process of its own still collects this node's journal and configuration. */
static int collect_without_daemon(Cli *c, const char *reason, Answer *ret)
{
        const Request rq = { .method = "GET", .path = NODE "/support-report?timeout=15" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *error = xasprintf("storaged does not answer: %s", reason);
        json_object *files;

        if (once_call(&c->paths, &rq, ret, &err) < 0)
                return cli_error("%s; can't collect a report without it: %s", error, err.text);
        files = json_get(ret->data, "files");
        if (!json_object_is_type(files, json_type_array))
                return cli_refused(c, ret);
        JSON_EACH (file, files) {
                AUTO(freep)
                char *name =
                        xasprintf("nodes/%s/%s", json_get_string(ret->data, "node"), json_get_string(file, "name"));

                JSON_SET(file, J_STRING("name", name));
        }
        json_array_append(files, JSON_OBJECT(J_STRING("name", "all other files"), J_STRING("error", error)));
        return CLI_OK;
}

static bool parse_timeout(const char *text, uint64_t *ret)
{
        return parse_u64(text, ret) >= 0 && *ret >= 1 && *ret <= TIMEOUT_MAX_S;
}

static int collect(Cli *c, Answer *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        const char *timeout = args_get(&c->args, "timeout");
        uint64_t timeout_s = TIMEOUT_DEFAULT_S;
        int r;

        if (timeout && !parse_timeout(timeout, &timeout_s))
                return cli_param_error(c, "timeout", "invalid timeout '%s': use 1 to %d seconds", timeout,
                                       TIMEOUT_MAX_S);
        strbuf_addf(&params, "timeout=%u", (unsigned) timeout_s);
        r = ask_for_report(c, &params, timeout_s, ret, &err);
        if (r == -EACCES || r == -EPERM)
                return cli_error("%s; only root may use storaged", err.text);
        if (r < 0) {
                answer_deinit(ret);
                return collect_without_daemon(c, err.text, ret);
        }
        return ret->status == 200 ? CLI_OK : cli_refused(c, ret);
}

/* --- packing them */

/* Appends the warnings, and a line for each file that is missing or incomplete. */
static void add_gaps(StrBuf *b, json_object *report)
{
        bool is_complete = true;

        JSON_EACH (file, json_get(report, "files")) {
                if (!json_get_string(file, "error"))
                        continue;
                strbuf_addf(b, "%s  %s: %s\n", is_complete ? "Missing or incomplete:\n" : "",
                            json_get_string(file, "name"), json_get_string(file, "error"));
                is_complete = false;
        }
        if (is_complete)
                strbuf_adds(b, "Nothing is missing.\n");
        JSON_EACH (warning, json_get(report, "warnings"))
                strbuf_addf(b, "Warning: %s\n", json_object_get_string(warning));
}

/* Appends a line for each file with a description. All nodes have the same files, so each of those appears once. */
static void add_contents(StrBuf *b, json_object *report)
{
        AUTO(strlist_deinit) StrList seen = STRLIST_INIT;

        JSON_EACH (file, json_get(report, "files")) {
                const char *name = json_get_string(file, "name"), *about = json_get_string(file, "about");
                AUTO(freep) char *shown = NULL;

                if (!name || !about)
                        continue;
                shown = str_skip(name, "nodes/") ? xasprintf("nodes/*%s", strrchr(name, '/')) : xstrdup(name);
                if (strlist_has(&seen, shown))
                        continue;
                strlist_append(&seen, shown);
                strbuf_addf(b, "  %-30s%s\n", shown, about);
        }
}

static void add_readme(StrBuf *b, json_object *report, const struct tm *utc)
{
        char when[32];

        (void) strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", utc);
        strbuf_addf(b, "Support report of storaged " STORAGED_VERSION ", collected on node %s at %s UTC\n\n",
                    json_get_string(report, "node"), when);
        add_gaps(b, report);
        strbuf_adds(b, "\nThe report has no passwords, keys or definitions of guests. [removed] stands for text that\n"
                       "may have been secret. Names and addresses of nodes, storages, guests and users are included.\n"
                       "\nContents:\n");
        add_contents(b, report);
        strbuf_adds(b, "\nThe logs of recent and of failed tasks are in nodes/*/tasks, named by their start in UTC.\n");
}

static void pack_file(StrBuf *plain, const char *top, const char *name, const char *text, time_t now)
{
        AUTO(freep) char *path = xasprintf("%s/%s", top, name);

        tar_add(plain, path, text, strlen(text), 0600, (uint64_t) now);
}

static int pack(json_object *report, StrBuf *ret)
{
        AUTO(strbuf_deinit) StrBuf plain = STRBUF_INIT, readme = STRBUF_INIT;
        time_t now = time(NULL);
        struct tm utc = { 0 };
        char top[64];

        (void) gmtime_r(&now, &utc);
        (void) strftime(top, sizeof(top), "storaged-report-%Y%m%d-%H%M%S", &utc);
        add_readme(&readme, report, &utc);
        TRY(strbuf_error(&readme));
        pack_file(&plain, top, "README.txt", readme.data, now);
        JSON_EACH (file, json_get(report, "files"))
                if (json_get_string(file, "name") && json_get_string(file, "text"))
                        pack_file(&plain, top, json_get_string(file, "name"), json_get_string(file, "text"), now);
        return tar_finish(&plain, ret);
}

/* --- writing the archive */

/* Collecting can take minutes, so a file that can't be created is refused first. */
static int check_file(Cli *c, const char *path)
{
        AUTO(freep) char *copy = xstrdup(path);
        struct stat st;

        if (!*path)
                return cli_param_error(c, "file", "must not be empty");
        if (lstat(path, &st) == 0)
                return cli_param_error(c, "file", "'%s' already exists: choose another name", path);
        if (errno != ENOENT || access(dirname(copy), W_OK | X_OK) < 0)
                return cli_param_error(c, "file", "can't create '%s': %s", path, strerror(errno));
        return CLI_OK;
}

static void print_summary(const char *path, json_object *report)
{
        AUTO(strbuf_deinit) StrBuf gaps = STRBUF_INIT;
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;

        (void) printf("Wrote %s.\n", path);
        add_gaps(&gaps, report);
        alloc_check(strbuf_error(&gaps) == 0 && strlist_split(&lines, gaps.data, "\n") >= 0);
        for (size_t i = 0; i < lines.n; i++) {
                output_text(stdout, lines.items[i]);
                (void) putchar('\n');
        }
}

static int run_report(Cli *c)
{
        const char *path = args_get(&c->args, "file");
        AUTO(strbuf_deinit) StrBuf archive = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = check_file(c, path);

        if (r == CLI_OK)
                r = collect(c, &a);
        if (r != CLI_OK)
                return r;
        if (pack(a.data, &archive) < 0)
                return cli_oom();
        r = output_file_write(path, archive.data, archive.len, OUTPUT_FILE_MODE, OUTPUT_FILE_CREATE);
        if (r < 0)
                return cli_error("can't write %s: %s", path, strerror(-r));
        print_summary(path, a.data);
        return CLI_OK;
}

static const Param report_params[] = {
        { .name = "file",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "The tar.gz file to create. It gets mode 0600, and must not exist." },
        P_END,
};

static const Verb report_verbs[] = {
        { .name = "report",
          .text = "Write a support archive about all nodes, without secrets. It also works while a node, a storage or "
                  "storaged hangs, and then says what is missing. Nothing is sent anywhere.",
          .arguments = "file",
          .params = report_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/support-report",
          .run = run_report,
          .subject = SUBJECT_MONITORING },
        { 0 },
};

const CommandTable report_commands[] = { { PROGRAM_PVESM, report_verbs }, { 0 } };
