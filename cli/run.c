/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands that ask for input, send files, follow tasks or copy streams. */
#include "cli/run.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/parse.h"
#include "base/textfile.h"
#include "cli/export-target.h"
#include "cli/follow.h"
#include "cli/help.h"
#include "cli/progress.h"
#include "cli/secret.h"
#include "cli/show.h"
#include "cli/stream.h"
#include "cli/volumes.h"
#include "wire/backup-name.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define FILE_MAX (1u << 20)

static int call_and_follow(Cli *c, FILE *log)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        int r = cli_call_verb(c, &a);

        if (r == 0)
                r = follow_answer(c, a.data, log, &result);
        return r != 0 ? r : cli_show(c, result);
}

int run_task(Cli *c)
{
        return call_and_follow(c, follow_log_file(c));
}

int run_quiet_task(Cli *c)
{
        return call_and_follow(c, NULL);
}

static void print_kept_layers(json_object *result)
{
        const uint64_t kept = json_get_uint(result, "kept", 0);

        (void) fflush(stdout);
        if (kept > 0)
                (void) fprintf(stderr, "%.1f MiB of its data stay for other backups\n", (double) kept / (1 << 20));
        if (json_get(result, "warning")) {
                AUTO(freep) char *line = xasprintf("warning: %s\n", json_get_string(result, "warning"));

                output_text(stderr, line);
        }
}

int run_free(Cli *c)
{
        AUTO(freep) char *volid = cli_volume_id(c), *line = NULL;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        int r;

        if (!volid || str_printf(&line, "Removed volume '%s'", volid) < 0)
                return cli_oom();
        r = cli_call_verb(c, &a);
        if (r == 0)
                r = follow_answer(c, a.data, NULL, &result); /* no log: scripts expect a single line */
        if (r != 0)
                return r;
        if (c->format != OUTPUT_TEXT)
                return cli_show(c, result);
        output_text(stdout, line);
        (void) fputc('\n', stdout);
        print_kept_layers(result);
        return CLI_OK;
}

static int show_backup_definition(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf query = STRBUF_INIT;

        strbuf_adds(&query, "volume=");
        client_add_encoded(&query, args_get(&c->args, "volume"), "");
        const int r = cli_call(c, "GET", "/nodes/localhost/guests/backup-definition", &query, &a);
        if (r == 0)
                output_text(stdout, json_object_get_string(a.data) ?: "");
        return r;
}

int run_extractconfig(Cli *c)
{
        if (guest_backup_name_parse(args_get(&c->args, "volume"), NULL))
                return show_backup_definition(c);
        return cli_error("storaged does not read backups of Proxmox VE: get the guest's configuration out of '%s' with "
                         "Proxmox VE's own "
                         "pvesm, with `vma config` or with tar",
                         args_get(&c->args, "volume"));
}

/* --- list */

/* An addition for people, so a failure is not reported. Only their guests know of these disks. */
static void list_named_by_hand(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const char *heading = "\nDisks that were named by hand:\n";

        if (!c->client || args_get(&c->args, "vmid") || args_get(&c->args, "content"))
                return;
        (void) fflush(stdout);
        cli_add_node(c, &path);
        strbuf_addf(&path, "/storage/%s/uses", args_get(&c->args, "storage"));
        if (strbuf_error(&path) == 0)
                (void) client_call(c->client, &(Request) { .method = "GET", .path = path.data }, &a, &err);
        JSON_EACH (use, a.data)
                if (json_get(use, "loose"))
                        (void) printf("%s%s  %s of guest %s on node %s\n", TAKE(heading) ?: "",
                                      json_get_string(use, "volid"), json_get_string(use, "slot"),
                                      json_get_string(use, "guest"), json_get_string(use, "node"));
}

int run_list(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *data = NULL;
        AUTO(volumes_deinit) Volumes volumes = { .empty = output_is_for_people() ? c->verb->empty : NULL };
        int r = cli_build(c, &path, &params);
        Request rq = { .method = "GET",
                       .path = path.data,
                       .params = &params,
                       .wants_text = true,
                       .consume = c->format == OUTPUT_TEXT ? volumes_consume : NULL,
                       .userdata = &volumes };
        Slice rows;

        if (r == 0)
                r = cli_request(c, &rq, &a);
        if (r != 0)
                return r;
        if (c->format == OUTPUT_TEXT)
                rows = json_scan_find_start((Slice) { a.text, a.text_len }, "data");
        else
                rows = json_scan_find((Slice) { a.text, a.text_len }, "data");
        if (rows.len > 0 && c->format == OUTPUT_TEXT) {
                r = volumes_print(&volumes, stdout, rows);
                if (r >= 0 && output_is_for_people())
                        list_named_by_hand(c);
        } else if (rows.len > 0 && c->format == OUTPUT_JSON) {
                (void) fwrite(rows.data, 1, rows.len, stdout);
                (void) fputc('\n', stdout);
        } else {
                r = rows.len > 0 ? json_parse(rows.data, rows.len, &data) : -EINVAL;
                if (r >= 0)
                        r = output_value(stdout, data, c->format);
        }
        return r == -ENOMEM ? cli_oom() : r < 0 ? cli_error("the answer of storaged is not a list of volumes") : CLI_OK;
}

/* --- info, alloc, resize */

static void print_size(FILE *f, const char *label, json_object *volume, const char *note)
{
        char text[OUTPUT_CELL_SIZE];

        if (!json_get(volume, "size"))
                return;
        progress_format_bytes(text, sizeof(text), json_get_uint(volume, "size", 0));
        (void) fprintf(f, "%s%s%s\n", label, text, note);
}

/* An addition to other output: without a daemon, or if the volume does not exist, *ret has no data. */
static void get_volume(Cli *c, const char *volid, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        char id[STORAGE_ID_MAX];
        const char *volname;

        if (!c->client || !volid || volid_split(volid, id, &volname, NULL) < 0)
                return;
        cli_add_node(c, &path);
        strbuf_addf(&path, "/storage/%s/content/", id);
        client_add_encoded(&path, volid, "/:@");
        if (strbuf_error(&path) == 0)
                (void) client_call(c->client, &(Request) { .method = "GET", .path = path.data }, ret, &err);
}

/* The storage may have rounded it, and a number without a unit may have been meant as GiB. */
static void tell_size(Cli *c, const char *volid)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        if (!isatty(STDERR_FILENO))
                return;
        get_volume(c, volid, &a);
        print_size(stderr, "size: ", a.data,
                   args_has_unit(&c->args, "size") ? "" : " (a number without a unit is KiB)");
}

int run_alloc(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        int r = cli_call_verb(c, &a) ?: follow_answer(c, a.data, follow_log_file(c), &result) ?: cli_show(c, result);

        if (r == 0)
                tell_size(c, json_object_is_type(result, json_type_string) ? json_object_get_string(result)
                                                                           : json_get_string(result, "volid"));
        return r;
}

int run_resize(Cli *c)
{
        int r = run_quiet_task(c);

        if (r == 0)
                tell_size(c, args_get(&c->args, "volume"));
        return r;
}

/* Only a running daemon knows the path; without one it is left out. */
static void print_path(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        Request rq = { .method = "GET", .params = &params };
        char id[STORAGE_ID_MAX];
        const char *text;

        if (cli_volume_storage(c, id) != 0)
                return;
        cli_add_node(c, &path);
        strbuf_addf(&path, "/storage/%s/path", id);
        client_add_param(&params, "volume", args_get(&c->args, "volume"));
        if (strbuf_error(&path) < 0)
                return;
        rq.path = path.data;
        if (!c->client || client_call(c->client, &rq, &a, &err) < 0 || a.status != 200)
                return;
        text = json_get_string(a.data, "path");
        if (!text)
                return;
        (void) fputs("path:     ", stdout);
        output_text(stdout, text);
        (void) fputc('\n', stdout);
}

int run_info(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT, volume = ANSWER_INIT;
        int r = cli_call_verb(c, &a) ?: cli_show(c, a.data);

        if (r != 0 || c->format != OUTPUT_TEXT)
                return r;
        print_path(c);
        if (output_is_for_people())
                get_volume(c, args_get(&c->args, "volume"), &volume);
        print_size(stdout, "size:     ", volume.data, "");
        return CLI_OK;
}

/* --- add, set */

/* Replaces the name of a local file by its content. 0 or an exit code. */
static int take_file(Cli *c, Arg *a)
{
        AUTO(freep) char *text = NULL;
        int r;

        if ((a->param->flags & PARAM_AUTOGEN) && str_eq(a->value, "autogen"))
                return 0;
        r = secret_read_file(a->value, &text);
        if (r == -EBADMSG)
                return cli_param_error(
                        c, a->name,
                        "file '%s' contains NUL bytes: it is not text, or is UTF-16 without a byte-order mark",
                        a->value);
        if (r < 0)
                return cli_param_error(c, a->name, "can't read file '%s': %s", a->value, strerror(-r));
        free(a->value);
        a->value = TAKE(text);
        return 0;
}

static int take_secret(Cli *c, Arg *a)
{
        AUTO(freep) char *prompt = NULL, *secret = NULL;
        int r;

        if (*a->value)
                return 0;
        if (str_printf(&prompt, "Enter %s: ", a->name) < 0)
                return cli_oom();
        r = secret_ask(prompt, &secret);
        if (r == -EINTR)
                return cli_error("cancelled");
        if (r < 0)
                return cli_param_error(c, a->name, "nothing was entered (%s)", strerror(-r));
        free(a->value);
        a->value = TAKE(secret);
        return 0;
}

void run_print_warnings(json_object *data)
{
        json_object *list = json_object_is_type(data, json_type_object) ? json_get(data, "warnings") : NULL;
        size_t n = json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;

        for (size_t i = 0; i < n; i++) {
                (void) fputs("warning: ", stderr);
                output_text(stderr, json_object_get_string(json_object_array_get_idx(list, i)));
                (void) fputc('\n', stderr);
        }
}

int run_warned(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = cli_call_verb(c, &a);

        if (r == 0)
                run_print_warnings(a.data);
        return r != 0 ? r : cli_show(c, a.data);
}

int run_show_trial(Cli *c, json_object *verdict)
{
        int r = CLI_OK;

        if (c->format == OUTPUT_TEXT)
                show_trial(c, verdict);
        else
                r = cli_show(c, verdict);
        return r == CLI_OK && !json_get_bool(verdict, "ok", false) ? CLI_FOUND : r;
}

static int run_trial(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = cli_call_verb(c, &a);

        return r != 0 ? r : run_show_trial(c, a.data);
}

int run_take_secrets(Cli *c)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < c->args.list.n; i++) {
                Arg *arg = &c->args.list.items[i];

                if (arg->param && arg->param->type == PARAM_FILE)
                        r = take_file(c, arg);
                else if (arg->param && arg->param->type == PARAM_SECRET)
                        r = take_secret(c, arg);
        }
        return r;
}

int run_add(Cli *c)
{
        int r = run_take_secrets(c);

        if (r != 0)
                return r;
        return args_get_bool(&c->args, "dry-run") ? run_trial(c) : run_warned(c);
}

/* `nodes` (or NULL): those that keep the storage. The change is made, so a failure here is not reported. */
static void warn_of_guests(Cli *c, const char *nodes)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList keepers = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        json_object *guest;

        strbuf_adds(&path, "/storage/");
        client_add_encoded(&path, args_get(&c->args, "storage"), "");
        strbuf_adds(&path, "/guests");
        if (strbuf_error(&path) < 0 || strlist_split(&keepers, nodes ?: "", ",; ") < 0 ||
            cli_try_call(c, &(Request) { .method = "GET", .path = path.data }, &a, &ignored) < 0)
                return;
        for (size_t i = 0; (guest = json_get_row(a.data, i)); i++) {
                const char *node = json_get_string(guest, "node") ?: "?";

                if (strlist_has(&keepers, node))
                        continue;
                (void) fputs("warning: guest ", stderr);
                output_text(stderr, json_object_get_string(json_get(guest, "guest") ?: json_get(guest, "vmid")) ?: "?");
                (void) fputs(" on node ", stderr);
                output_text(stderr, node);
                (void) fputs(" can no longer use ", stderr);
                output_text(stderr,
                            json_object_get_string(json_get_row(json_get(guest, "volumes"), 0)) ?: "the storage");
                (void) fputs(json_get_row(json_get(guest, "volumes"), 1) ? " and other volumes\n" : "\n", stderr);
        }
}

int run_withdraw(Cli *c)
{
        bool is_for_all = str_eq(c->verb->method, "DELETE") || args_get_bool(&c->args, "disable");
        const char *nodes = args_get(&c->args, "nodes");
        int r = run_add(c);

        if (r == CLI_OK && (is_for_all || (nodes && nodes[0])))
                warn_of_guests(c, is_for_all ? NULL : nodes);
        return r;
}

/* --- config check */

static size_t count_findings(json_object *data)
{
        json_object *warnings = json_get(data, "warnings");

        return json_object_is_type(warnings, json_type_array) ? json_object_array_length(warnings) : 0;
}

static void print_findings(const char *file, json_object *data)
{
        json_object *warnings = json_get(data, "warnings");
        size_t n = count_findings(data);

        for (size_t i = 0; i < n; i++) {
                json_object *w = json_object_array_get_idx(warnings, i);
                const char *text = json_get_string(w, "text");
                AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;

                output_escape(&line, file, false);
                strbuf_addf(&line, ":%llu: ", (unsigned long long) json_get_uint(w, "line", 0));
                output_escape(&line, text ? text : "", false);
                (void) puts(line.data ? line.data : "");
        }
        (void) printf("%zu warning%s\n", n, n == 1 ? "" : "s");
}

/* The API only takes UTF-8, so other encodings are reported here. */
static int read_config(Cli *c, const char *file, char **ret)
{
        const char *path = str_eq(file, "-") ? "/dev/stdin" : file;
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r = fs_read_file(path, FILE_MAX, &bytes, &len);

        if (r == 0)
                r = textfile_read(bytes, len, 0, &t);
        if (r < 0)
                return cli_param_error(c, "file", "can't read '%s': %s", file, strerror(-r));
        if (t.nul_line > 0)
                return cli_param_error(c, "file", "'%s' is not a storage.cfg: " TEXTFILE_NUL_MESSAGE, file, t.nul_line);
        for (size_t i = 0; i < t.n_lines; i++)
                if (t.lines[i].is_legacy && t.lines[i].s[strspn(t.lines[i].s, " \t")] != '#')
                        return cli_param_error(
                                c, "file",
                                "line %zu of '%s' is not UTF-8 (Windows-1252 or Latin-1?): save the file as "
                                "UTF-8",
                                i + 1, file);
        *ret = TAKE(t.text);
        return 0;
}

int run_config_check(Cli *c)
{
        const char *file = args_get(&c->args, "file");
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(freep) char *text = NULL;
        int r = file ? read_config(c, file, &text) : 0;

        if (r != 0)
                return r;
        if (text)
                client_add_param(&params, "text", text);
        r = cli_call(c, c->verb->method, c->verb->path, &params, &a);
        if (r != 0)
                return r;
        if (c->format != OUTPUT_TEXT)
                r = cli_show(c, a.data);
        else
                print_findings(file ? file : c->paths.config, a.data);
        return r == CLI_OK && count_findings(a.data) > 0 ? CLI_FOUND : r;
}

/* --- prune-backups */

/* keep-last 3, keep-daily 7 → "keep-last=3,keep-daily=7" */
static void add_keep(Cli *c, StrBuf *params)
{
        AUTO(strbuf_deinit) StrBuf keep = STRBUF_INIT;

        for (size_t i = 0; i < c->args.list.n; i++) {
                const Arg *a = &c->args.list.items[i];

                if (a->param && (a->param->flags & PARAM_KEEP))
                        strbuf_addf(&keep, "%s%s=%s", keep.len ? "," : "", a->name, a->value);
        }
        if (keep.len > 0)
                client_add_param(params, "prune-backups", keep.data);
        if (strbuf_error(&keep) < 0)
                params->error = -ENOMEM;
}

int run_prune(Cli *c)
{
        bool is_dry = args_get_bool(&c->args, "dry-run");
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        int r = cli_build(c, &path, &params);

        if (r != 0)
                return r;
        add_keep(c, &params);
        r = cli_call(c, is_dry ? "GET" : "DELETE", path.data, &params, &a);
        if (r != 0)
                return r;
        if (is_dry)
                return cli_show(c, a.data);
        r = follow_answer(c, a.data, follow_log_file(c), &result);
        if (r == 0 && c->format != OUTPUT_TEXT)
                r = cli_show(c, result);
        return r;
}

/* --- migrate */

/* `migrate OP WHAT`: a number is a guest, anything else a volume. */
int run_migrate(Cli *c)
{
        const char *what = args_get(&c->args, "what"), *op = str_skip(c->verb->name, "migrate ");
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        uint64_t number;
        int r;

        if (args_set(&c->args, parse_u64(what, &number) >= 0 ? "vmid" : "volume", what, NULL) < 0 ||
            args_set(&c->args, "op", op, NULL) < 0)
                return cli_oom();
        r = cli_call_verb(c, &a);
        return r != 0 ? r : cli_show(c, a.data);
}

/* --- notes */

int run_notes(Cli *c)
{
        const char *notes = args_get(&c->args, "notes");
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        int r = cli_build(c, &path, &params);

        if (r == 0)
                r = cli_call(c, notes ? "PUT" : "GET", path.data, &params, &a);
        if (r != 0 || notes)
                return r;
        if (c->format == OUTPUT_TEXT)
                show_text(c, json_get(a.data, "notes"));
        else
                return output_value(stdout, json_get(a.data, "notes"), c->format) < 0 ? cli_oom() : CLI_OK;
        return CLI_OK;
}

/* --- upload */

static void on_upload(void *userdata, uint64_t done, uint64_t total)
{
        progress_update(userdata, done, total);
}

/* The daemon replaces the characters that a volume's name can't have. */
static void tell_if_renamed(const char *volid, const char *filename)
{
        const char *slash = volid ? strrchr(volid, '/') : NULL;

        if (!slash || str_eq(slash + 1, filename))
                return;
        (void) fputs("Stored as '", stdout);
        output_text(stdout, volid);
        (void) puts("'");
}

int run_upload(Cli *c)
{
        const char *file = args_get(&c->args, "file"), *name = args_get(&c->args, "filename");
        AUTO(freep) char *copy = strdup(file);
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf unused = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        Progress progress;
        struct stat st;
        int r;

        if (!copy)
                return cli_oom();
        if (stat(file, &st) < 0)
                return cli_param_error(c, "file", "can't read '%s': %s", file, strerror(errno));
        if (!S_ISREG(st.st_mode))
                return cli_param_error(c, "file", "'%s' is not a regular file", file);

        const Upload upload = {
                .path = file,
                .filename = name ? name : basename(copy),
                .content = args_get(&c->args, "content"),
                .checksum = args_get(&c->args, "checksum"),
                .checksum_algorithm = args_get(&c->args, "checksum-algorithm"),
                .progress = on_upload,
                .userdata = &progress,
        };

        progress_init(&progress, stderr);
        r = cli_build(c, &path, &unused);
        if (r == 0)
                r = cli_call_upload(c, path.data, &upload, &a);
        progress_clear(&progress);
        if (r == 0)
                r = follow_answer(c, a.data, follow_log_file(c), &result);
        if (r != 0 || c->format != OUTPUT_TEXT)
                return r != 0 ? r : cli_show(c, result);
        tell_if_renamed(json_object_get_string(result), upload.filename);
        return CLI_OK;
}

/* --- export, import */

/* For the copying thread, to stop the task. Nobody else changes it meanwhile. */
typedef struct Stopper {
        const char *socket, *task; /* in the API */
} Stopper;

static void stop_task(void *userdata)
{
        const Stopper *s = userdata;
        AUTO(client_freep) Client *client = NULL;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        Request rq = { .method = "DELETE" };

        strbuf_adds(&path, s->task);
        if (strbuf_error(&path) < 0 || client_new(&client, s->socket) < 0)
                return;
        rq.path = path.data;
        (void) client_call(client, &rq, &a, NULL); /* if it fails, the task fails because its stream is incomplete */
}

/* Makes the API call with the address of the stream, and follows the task. Takes the stream. Returns an exit code. */
static int run_stream(Cli *c, Stream *taken, const char *param, FILE *log, json_object **ret_result)
{
        AUTO(stream_freep) Stream *s = taken;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf task = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        Stopper stopper = { .socket = c->paths.socket };
        int r = cli_build(c, &path, &params), r2;

        if (r != 0)
                return r;
        client_add_param(&params, param, stream_get_url(s));
        if (strbuf_error(&params) < 0)
                return cli_oom();
        r = cli_call(c, c->verb->method, path.data, &params, &a);
        if (r != 0)
                return r;
        if (json_object_is_type(a.data, json_type_string) && str_skip(json_object_get_string(a.data), "UPID:")) {
                cli_add_node(c, &task);
                strbuf_adds(&task, "/tasks/");
                client_add_encoded(&task, json_object_get_string(a.data), ":@");
                if (strbuf_error(&task) < 0)
                        return cli_oom();
                stopper.task = task.data;
                stream_on_failure(s, stop_task, &stopper);
        }
        r = follow_answer(c, a.data, log, ret_result);
        r2 = stream_finish(s, r == 0, &err);
        return r2 < 0 ? cli_error("%s", err.text) : r;
}

int run_export(Cli *c)
{
        const char *file = args_get(&c->args, "filename");
        bool to_stdout = str_eq(file, "-");
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(export_target_deinit) ExportTarget target = EXPORT_TARGET_INIT;
        AUTO_JSON *result = NULL;
        char id[STORAGE_ID_MAX];
        enum stream_kind kind;
        Stream *s = NULL;
        int r;

        r = cli_volume_storage(c, id); /* before a pipe is opened, which waits for its reader */
        if (r == 0)
                r = export_target_open(c, file, &target);
        if (r != 0)
                return r;
        kind = target.is_overwritten ? STREAM_EXPORT_OVERWRITE : STREAM_EXPORT;
        if (stream_new(&s, &c->paths, TAKE_FD(target.fd), kind, !args_get(&c->args, "node"), &err) < 0)
                return cli_error("%s", err.text);
        r = run_stream(c, s, "to", to_stdout || c->format != OUTPUT_TEXT ? stderr : stdout, &result);
        if (r == 0)
                r = export_target_commit(&target);
        if (r == 0 && c->format != OUTPUT_TEXT && !to_stdout)
                r = cli_show(c, result);
        return r;
}

int run_import(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *result = NULL;
        const char *volid;
        char id[STORAGE_ID_MAX];
        Stream *s = NULL;
        int fd, r;

        r = cli_volume_storage(c, id);
        if (r != 0)
                return r;
        r = stream_open_source(args_get(&c->args, "filename"), &fd, &err);
        if (r < 0)
                return *err.param || r == -ENOENT ? cli_param_error(c, "filename", "%s", err.text)
                                                  : cli_error("%s", err.text);
        if (stream_new(&s, &c->paths, fd, STREAM_IMPORT, !args_get(&c->args, "node"), &err) < 0)
                return cli_error("%s", err.text);
        r = run_stream(c, s, "from", follow_log_file(c), &result);
        if (r != 0 || c->format != OUTPUT_TEXT)
                return r != 0 ? r : cli_show(c, result);
        volid = json_object_is_type(result, json_type_string) ? json_object_get_string(result)
                                                              : args_get(&c->args, "volume");
        (void) fputs("successfully imported '", stdout);
        output_text(stdout, volid);
        (void) puts("'");
        return CLI_OK;
}

int run_help(Cli *c)
{
        return help_run(c);
}

int run_find_guest(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        int r;

        if (args_get(&c->args, "node"))
                return 0;
        strbuf_adds(&path, "/cluster/qemu/");
        client_add_encoded(&path, args_get(&c->args, "guest"), "");
        r = strbuf_error(&path) < 0 ? cli_oom() : cli_call(c, "GET", path.data, NULL, &answer);
        if (r == 0 && args_set(&c->args, "node", json_get_string(answer.data, "node") ?: "",
                               verb_find_param(c->verb, "node")) < 0)
                return cli_oom();
        return r;
}
