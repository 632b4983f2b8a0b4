/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm work list, config backup and config restore. */
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "cli/output-file.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

#define ARCHIVE_MAX (32u << 20)

/* --- `pvesm work list`, which shows unfinished operations */

static const char *cell_since(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        time_t since = (time_t) json_get_int(row, "since", 0);
        struct tm tm;

        return since > 0 && localtime_r(&since, &tm) && strftime(buf, OUTPUT_CELL_SIZE, "%Y-%m-%d %H:%M:%S", &tm) ? buf
                                                                                                                  : "-";
}

static const char *cell_node(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "node") ?: "-";
}

static const char *cell_step(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "step") ?: "-";
}

static void print_line(const char *label, const char *text)
{
        if (!text)
                return;
        (void) fputs(label, stdout);
        output_text(stdout, text);
        (void) putchar('\n');
}

static void show_work(Cli *c, json_object *rows)
{
        static const Column columns[] = {
                { .title = "Kind", .key = "kind", .fits_title = true },
                { .title = "Object", .key = "object", .fits_title = true },
                { .title = "Node", .cell = cell_node, .fits_title = true },
                { .title = "Step", .cell = cell_step, .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Since", .cell = cell_since },
        };

        (void) c;
        if (json_count_rows(rows) == 0) {
                (void) puts("There is no unfinished work.");
                return;
        }
        output_array(columns, ELEMENTSOF(columns), rows);
        JSON_EACH (row, rows) {
                const char *state = json_get_string(row, "state"), *resume = json_get_string(row, "resume");
                bool is_running = str_eq(state, "running");

                if (!resume && str_eq(state, "pending"))
                        resume = "storaged does that by itself";
                (void) putchar('\n');
                output_text(stdout, json_get_string(row, "kind") ?: "");
                print_line(" ", json_get_string(row, "object"));
                print_line("  task:     ", is_running ? json_get_string(row, "upid") : NULL);
                print_line("  error:    ", json_get_string(row, "error"));
                print_line("  continue: ", is_running ? NULL : resume);
                print_line("  undo:     ", json_get_string(row, "undo"));
        }
}

/* --- backing up and restoring the configuration */

static bool exists_in_cluster_directory(const Cli *c, const char *file)
{
        AUTO(freep) char *real = realpath(file, NULL), *top = real ? realpath(c->paths.cluster, NULL) : NULL;
        const char *rest = top ? str_skip(real, top) : NULL;

        return rest && rest[0] == '/';
}

static int run_backup(Cli *c)
{
        const char *file = args_get(&c->args, "file");
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        struct stat st;
        int r;

        /*
         * Accept only a regular file. The backup replaces it by a rename, which would remove a symlink or a device
         * node.
         */
        if (lstat(file, &st) == 0 && !S_ISREG(st.st_mode))
                return cli_param_error(c, "file", "'%s' is not a regular file", file);
        if (exists_in_cluster_directory(c, file))
                return cli_param_error(c, "file", "'%s' is a part of the configuration: write the backup outside %s",
                                       file, c->paths.cluster);
        r = cli_request(c, &(Request) { .method = "GET", .path = c->verb->path, .wants_text = true }, &a);
        if (r != 0)
                return r;
        r = output_file_write(file, a.text, a.text_len, OUTPUT_FILE_MODE, OUTPUT_FILE_REPLACE);
        return r < 0 ? cli_error("can't write %s: %s", file, strerror(-r)) : CLI_OK;
}

static const char *cell_reason(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "reason");
}

static void show_restore(Cli *c, json_object *result)
{
        static const Column columns[] = {
                { .title = "Action", .key = "action", .fits_title = true },
                { .title = "File", .key = "path", .fits_title = true },
                { .title = "Reason", .cell = cell_reason },
        };
        size_t n_all = json_count_rows(json_get(result, "files")), n_left_out = 0;

        JSON_EACH (row, json_get(result, "files"))
                n_left_out += json_get(row, "reason") != NULL;
        if (n_all > 0)
                output_array(columns, ELEMENTSOF(columns), json_get(result, "files"));
        (void) printf("%s: %zu; unchanged: %llu; left out: %zu\n",
                      args_get_bool(&c->args, "dry-run") ? "would be restored" : "restored", n_all - n_left_out,
                      (unsigned long long) json_get_uint(result, "unchanged", 0), n_left_out);
        print_line("the previous configuration is in ", json_get_string(result, "previous"));
        print_line("warning: ", json_get_string(result, "warning"));
}

static int run_restore(Cli *c)
{
        const char *file = args_get(&c->args, "file");
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, query = STRBUF_INIT, archive = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = fs_read_file(file, ARCHIVE_MAX, &archive.data, &archive.len);

        if (r == -EFBIG)
                return cli_param_error(c, "file", "%s is larger than %u MiB: is it a backup of /etc/pve?", file,
                                       ARCHIVE_MAX >> 20);
        if (r < 0)
                return cli_param_error(c, "file", "can't read %s: %s", file, strerror(-r));
        r = cli_build(c, &path, &query);
        if (r == 0 && query.len > 0)
                strbuf_addf(&path, "?%s", query.data);
        if (r == 0)
                r = strbuf_error(&path) < 0 ? cli_oom() : cli_call(c, "POST", path.data, &archive, &a);
        return r != 0 ? r : cli_show(c, a.data);
}

static const Param config_backup_params[] = {
        { .name = "file",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "The tar.gz file to write. It gets mode 0600." },
        P_END,
};

static const Param config_restore_params[] = {
        { .name = "file",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "A file of config backup, or a tar archive of /etc/pve." },
        P_END,
};

static const Verb work_verbs[] = {
        { .name = "work list",
          .text = "List unfinished work of all nodes. Each has the commands that continue or undo it.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/work",
          .show = show_work,
          .subject = SUBJECT_MONITORING },
        { .name = "config backup",
          .text = "Save the cluster's configuration in a file. It contains keys and passwords.",
          .arguments = "file",
          .params = config_backup_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/config-backup",
          .run = run_backup },
        { .name = "config restore",
          .text = "Restore the cluster's configuration. Leases, locks and unfinished work stay as they are now.",
          .arguments = "file",
          .params = config_restore_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/config-backup",
          .show = show_restore,
          .run = run_restore },
        { 0 },
};

const CommandTable backup_commands[] = { { PROGRAM_PVESM, work_verbs }, { 0 } };
