/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * guestfish reads the file systems in a virtual machine of its own, so the node's kernel never sees them. It follows
 * the headers of the layers, which the daemon has checked first.
 */
#include "cli/browse.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/alloc.h"
#include "wire/json-rows.h"
#include "wire/json.h"

#define NOTHING_MOUNTED "none"

void browse_warn_if_invalid(json_object *backup)
{
        (void) fflush(stdout);
        if (json_get_bool(backup, "invalid", false))
                (void) fputs("warning: the backup is invalid, so its data may be wrong: see `pvesm guest verify`\n",
                             stderr);
}

static void split_option(const Cli *c, const char *name, StrList *ret)
{
        alloc_check(strlist_split(ret, args_get(&c->args, name) ?: "", ",") >= 0);
}

/* Returns 0 or an exit code, as the other functions that take `c` do. */
static int add_disks(Cli *c, json_object *disks, StrList *argv)
{
        AUTO(strlist_deinit) StrList chosen = STRLIST_INIT;

        split_option(c, "include-disks", &chosen);
        VEC_EACH (slot, &chosen)
                if (!json_find_row(disks, "disk", *slot))
                        return cli_param_error(c, "include-disks", "the backup has no disk '%s'", *slot);
        if (json_count_rows(disks) == 0)
                return cli_error("the backup has no disks");
        JSON_EACH (disk, disks) {
                const char *slot = json_get_string(disk, "disk");
                json_object *layers = json_get(disk, "layers");

                if (chosen.n > 0 && !strlist_has(&chosen, slot))
                        continue;
                if (json_get_bool(disk, "encrypted", false))
                        return cli_error("disk %s is encrypted, and storaged has no key: choose other disks with "
                                         "--include-disks, or restore it with `pvesm guest restore --disks-only`",
                                         slot);
                strlist_append(argv, "--add");
                strlist_append(argv, json_get_string(json_get_row(layers, json_count_rows(layers) - 1), "path"));
        }
        return 0;
}

static void add_mounts_and_command(const Cli *c, StrList *argv)
{
        AUTO(strlist_deinit) StrList mounts = STRLIST_INIT;
        const bool mounts_nothing = str_eq(args_get(&c->args, "mount"), NOTHING_MOUNTED);

        if (!mounts_nothing)
                split_option(c, "mount", &mounts);
        if (!mounts_nothing && mounts.n == 0)
                strlist_append(argv, "--inspector");
        VEC_EACH (mount, &mounts) {
                strlist_append(argv, "--mount");
                strlist_append(argv, *mount);
        }
        strlist_append(argv, "--");
        /* guestfish starts its virtual machine by itself only in order to mount something. */
        if (mounts_nothing && c->args.words.n > 0) {
                strlist_append(argv, "run");
                strlist_append(argv, ":");
        }
        VEC_EACH (word, &c->args.words)
                strlist_append(argv, *word);
}

static int run_guestfish(const StrList *words)
{
        AUTO(freep) char **argv = xcalloc(words->n + 1, sizeof(*argv));

        memcpy(argv, words->items, words->n * sizeof(*argv));
        (void) signal(SIGPIPE, SIG_DFL);
        (void) execvp(argv[0], argv);
        if (errno == ENOENT)
                return cli_error("guestfish is not installed on this node: run `apt install guestfish libguestfs-xfs`");
        return cli_error("can't run guestfish: %s", strerror(errno));
}

int run_browse(Cli *c)
{
        AUTO(strlist_deinit) StrList argv = STRLIST_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        if (geteuid() != 0)
                return cli_error("only root may browse a backup");
        alloc_check(args_set(&c->args, "check", "1", NULL) >= 0);
        int r = cli_call_verb(c, &a);
        if (r != 0)
                return r;
        alloc_check(strlist_split(&argv, "guestfish --ro --format=qcow2", " ") >= 0);
        r = add_disks(c, json_get(a.data, "disks"), &argv);
        if (r != 0)
                return r;
        add_mounts_and_command(c, &argv);
        browse_warn_if_invalid(a.data);
        return run_guestfish(&argv);
}
