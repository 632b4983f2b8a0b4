/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that move volumes to another storage. */
#include "base/alloc.h"
#include "cli/verbs.h"

#include "cli/cli.h"
#include "cli/run.h"
#include "wire/json-rows.h"
#include "wire/json.h"

static const Param local = { .flags = PARAM_LOCAL };

static void print_line(const char *label, const char *text)
{
        if (!text)
                return;
        (void) printf("  %s: ", label);
        output_text(stdout, text);
        (void) putchar('\n');
}

static void print_plan(json_object *row)
{
        const char *source = json_get_string(row, "source");
        json_object *snapshots = json_get(row, "snapshots");
        size_t n = json_count_rows(json_get(snapshots, "names"));

        output_text(stdout, source ?: json_get_string(row, "storage"));
        (void) printf(": %s\n", json_get(row, "code") ? "no" : "yes");
        print_line("guest", json_get_string(row, "guest"));
        print_line("reason", json_get_string(row, "reason"));
        print_line("remedy", json_get_string(row, "remedy"));
        if (json_get(row, "code"))
                return;
        print_line("method", json_get_string(row, "method"));
        print_line("format", json_get_string(row, "format"));
        print_line("link to its template", json_get_string(row, "linked"));
        if (n > 0)
                (void) printf("  snapshots: %zu, %s\n", n, json_get_string(snapshots, "fate"));
        if (json_get(row, "lasting_lock"))
                print_line("warning", "its guest is under HA, and can then no longer fail over, because NFS 3 keeps a "
                                      "dead node's lock: mount the storage with vers=4 or nolock");
        else if (str_eq(json_get_string(row, "loses_failover"), "wholly"))
                print_line("warning", "its guest is under HA, and can then no longer fail over");
        else if (json_get(row, "loses_failover"))
                print_line("warning", "its guest is under HA, and can then fail over to fewer nodes");
        else if (json_get(row, "loses_nodes"))
                print_line("warning", "fewer nodes can use it there");
        if (json_get(row, "ends_bitmaps"))
                print_line("warning", "its next backup has to be a full one");
        if (json_get(row, "loses_backups"))
                print_line("warning", "tools for incremental backups may skip the disk there");
}

static int run_dry(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        size_t n_possible = 0, n_required;
        int r;

        if (args_get(&c->args, "with"))
                return cli_param_error(c, "with", "a dry run checks one volume at a time");
        r = cli_build_dry_run(c, &path, &params);
        if (r != 0)
                return r;
        r = cli_call(c, "GET", path.data, &params, &a);
        if (r != 0)
                return r;
        for (size_t i = 0; i < json_count_rows(a.data); i++) {
                n_possible += json_get_bool(json_get_row(a.data, i), "possible", false);
                if (c->format == OUTPUT_TEXT)
                        print_plan(json_get_row(a.data, i));
        }
        if (c->format == OUTPUT_TEXT && json_count_rows(a.data) == 0)
                (void) puts("There are no disks to move.");
        r = cli_show(c, a.data);
        if (r != 0)
                return r;
        n_required = args_get(&c->args, "volume") ? 1 : json_count_rows(a.data);
        return n_possible >= n_required ? CLI_OK : CLI_FOUND;
}

static int run_move_or_plan(Cli *c)
{
        return args_get_bool(&c->args, "dry-run") ? run_dry(c) : run_task(c);
}

/* Moves a volume or a file. The source is a volume id if it has a colon before any slash. */
static int run_move(Cli *c)
{
        const char *source = args_get(&c->args, "volume");
        AUTO(freep) char *cwd = getcwd(NULL, 0), *path = NULL;

        if (source[strcspn(source, ":/")] == ':' || (!strchr(source, '/') && access(source, F_OK) < 0))
                return run_move_or_plan(c);
        path = source[0] == '/' || !cwd ? xstrdup(source) : xasprintf("%s/%s", cwd, source);
        if (args_set(&c->args, "file", path, NULL) < 0)
                return cli_oom();
        VEC_EACH (arg, &c->args.list)
                if (str_eq(arg->name, "volume"))
                        arg->param = &local;
        c->path = NODE "/move";
        return run_move_or_plan(c);
}

/* Moves the disks of a guest. With --all, the only positional argument is the storage. */
static int run_guest_move(Cli *c)
{
        if (!args_get_bool(&c->args, "all")) {
                int r = run_find_guest(c);

                if (r != 0)
                        return r;
                return run_move_or_plan(c);
        }
        if (args_get(&c->args, "target-storage"))
                return cli_param_error(c, "all", "name only the storage");
        VEC_EACH (arg, &c->args.list)
                if (str_eq(arg->name, "guest"))
                        arg->param = &local;
        return args_set(&c->args, "target-storage", args_get(&c->args, "guest"), NULL) < 0 ? cli_oom()
                                                                                           : run_move_or_plan(c);
}

static void show_moves(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Volume", .key = "volume", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "Target", .key = "to", .fits_title = true },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        (void) c;
        if (output_rows(data, &rows, &n) < 0 ||
            output_table(stdout, columns, sizeof(columns) / sizeof(columns[0]), rows, n, false) < 0)
                (void) cli_oom();
}

#define P_DRY_RUN                \
        { .name = "dry-run",     \
          .type = PARAM_BOOLEAN, \
          .flags = PARAM_LOCAL,  \
          .text = "Only show whether and how it can move. The exit code is 1 if it can't." }

static const Param move_params[] = {
        { .name = "volume", .text = "Volume id, or the path of an image, a device or an OVA." },
        { .name = "target-storage", .text = "Storage to move to. Without it, a dry run checks all storages." },
        P_BWLIMIT,
        P_DRY_RUN,
        P_END,
};

static const Param guest_move_params[] = {
        { .name = "guest", .text = "VMID or name of a guest on any node. Leave it out with --all." },
        { .name = "all", .text = "All guests of the node." },
        P_BWLIMIT,
        P_DRY_RUN,
        P_END,
};

static const Verb move_verbs[] = {
        { .name = "move",
          .text = "Move a volume to another storage, also while its guest runs.",
          .arguments = "volume [target-storage]",
          .params = move_params,
          .flags = VERB_DATA | VERB_EXACT | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/content/{volume}/move",
          .run = run_move,
          .subject = SUBJECT_MOVING },
        { .name = "guest move",
          .text = "Move all its disks, also live.",
          .arguments = "guest [target-storage]",
          .omits = "file, vmid, verify",
          .params = guest_move_params,
          .flags = VERB_DATA | VERB_EXACT,
          .method = "POST",
          .path = NODE "/move",
          .run = run_guest_move },
        { .name = "move list",
          .text = "List unfinished moves and the old volumes that moves have kept.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/moves",
          .show = show_moves,
          .empty = "No move is unfinished or has kept an old volume." },
        { .name = "unmark",
          .text = "Make a volume usable again that a move has left behind. Its data may be outdated.",
          .arguments = "volume",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/moves",
          .subject = SUBJECT_MOVING },
        { 0 },
};

const CommandTable move_commands[] = { { PROGRAM_PVESM, move_verbs }, { 0 } };
