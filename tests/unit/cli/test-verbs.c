/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of commands, and finding a command in it. */
#include "base/alloc.h"
#include "cli/args.h"
#include "cli/released.h"
#include "cli/verb.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include <cmocka.h>

#include <storaged/cleanup.h>

#include "base/fs.h"
#include "base/macro.h"
#include "cli/complete.h"
#include "cli/man.h"

static int find(const char *a, const char *b, const char **ret_name, size_t *ret_used)
{
        const char *words[] = { a, b };
        const Verb *v = NULL;
        size_t used = 0;
        int r = verb_find(words, b ? 2 : 1, &v, &used, NULL);

        *ret_name = v ? v->name : "";
        *ret_used = used;
        return r;
}

static void words_find_rows(void **state)
{
        static const struct {
                const char *a, *b, *name;
                int answer;
        } rows[] = {
                { "status", NULL, "status", 0 },
                { "sta", NULL, "status", 0 },
                { "st", NULL, "status", 0 },
                { "re", NULL, "remove", 0 },         /* not our resize, rename, repair */
                { "a", NULL, "", VERB_E_AMBIGUOUS }, /* add, alloc, apiinfo: ambiguous in Proxmox VE, too */
                { "h", NULL, "help", 0 },            /* not our health, holders */
                { "i", NULL, "import", 0 },          /* not our info */
                { "inf", NULL, "info", 0 },
                { "t", NULL, "", VERB_E_AMBIGUOUS }, /* task, template */
                { "v", "show", "vg show", 0 },       /* not version, which came later */
                { "ta", "li", "task list", 0 },
                { "task", "l", "", VERB_E_AMBIGUOUS }, /* list, log */
                { "p", NULL, "", VERB_E_AMBIGUOUS },
                { "snapshot", NULL, "", VERB_E_GROUP },
                { "delsnapshot", NULL, "", VERB_E_UNKNOWN },
                { "scan", "nfs", "scan nfs", 0 },
                { "sc", "n", "scan nfs", 0 },
                { "scan", "lvm", "scan lvm", 0 },
                { "scan", NULL, "", VERB_E_GROUP },
                { "scan", "nosuch", "", VERB_E_GROUP },
                { "config", "check", "config check", 0 },
                { "nfsscan", NULL, "scan nfs", 0 },
                { "nfss", NULL, "", VERB_E_UNKNOWN }, /* old names have no prefixes */
                { "nosuch", NULL, "", VERB_E_UNKNOWN },
                { "", NULL, "", VERB_E_UNKNOWN },
                { "statusx", NULL, "", VERB_E_UNKNOWN },
                { "--help", NULL, "", VERB_E_UNKNOWN },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                const char *name;
                size_t used;
                int r = find(rows[i].a, rows[i].b, &name, &used);

                if (r != rows[i].answer || strcmp(name, rows[i].name) != 0)
                        fail_msg("'%s %s': answer %d, name '%s'", rows[i].a, rows[i].b ? rows[i].b : "", r, name);
                if (r == VERB_FOUND)
                        assert_int_equal(used, rows[i].b ? 2 : 1);
        }
        assert_int_equal(verb_find(NULL, 0, NULL, NULL, NULL), VERB_E_NONE);
}

static void an_ambiguous_word_names_its_candidates(void **state)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const char *words[] = { "t" };
        const Verb *v;
        size_t used;

        (void) state;
        assert_int_equal(verb_find(words, 1, &v, &used, &b), VERB_E_AMBIGUOUS);
        assert_string_equal(b.data, "template, task");
}

static void all_commands_of_proxmox_ve_are_there(void **state)
{
        static const char *const usages[] = {
                "pvesm add <type> <storage> [OPTIONS]",
                "pvesm alloc <storage> <vmid> <filename> <size> [OPTIONS]",
                "pvesm export <volume> <format> <filename> [OPTIONS]",
                "pvesm import <volume> <format> <filename> [OPTIONS]",
                "pvesm free <volume> [OPTIONS]",
                "pvesm list <storage> [OPTIONS]",
                "pvesm set <storage> [OPTIONS]",
                "pvesm remove <storage> [OPTIONS]",
                "pvesm prune-backups <storage> [OPTIONS]",
                "pvesm status [OPTIONS]",
                "pvesm scan nfs <server> [OPTIONS]",
                "pvesm scan iscsi <portal> [OPTIONS]",
                "pvesm scan lvmthin <vg> [OPTIONS]",
                "pvesm scan lvm [OPTIONS]",
                "pvesm scan cifs <server> [OPTIONS]",
                "pvesm apiinfo [OPTIONS]",
                "pvesm extractconfig <volume> [OPTIONS]",
        };

        (void) state;
        for (size_t i = 0; i < sizeof(usages) / sizeof(usages[0]); i++) {
                bool found = false;

                VERB_EACH (v) {
                        AUTO(freep) char *usage = verb_usage(v);

                        found |= strcmp(usage, usages[i]) == 0;
                }
                if (!found)
                        fail_msg("%s", usages[i]);
        }
}

static void rows_are_complete(void **state)
{
        (void) state;
        VERB_EACH (v) {
                bool options_began = false;

                assert_non_null(v->text);
                assert_true(v->run || (v->method && v->path));
                PARAM_EACH (p, v) {
                        options_began |= !(p->flags & PARAM_POSITIONAL);
                        if (options_began && (p->flags & PARAM_POSITIONAL))
                                fail_msg("%s: <%s> comes after an option", v->name, p->name);
                }
        }
}

/* The command of a line that begins with the program; *ret_rest: how many words are left as arguments. */
static const Verb *resolve(const char *line, size_t *ret_rest)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        static char program[16];
        const Verb *v = NULL;
        size_t used = 0;

        assert_true(strlist_split(&words, line, " ") >= 0);
        (void) snprintf(program, sizeof(program), "%s", words.items[0]);
        program_invocation_short_name = program;
        if (verb_find((const char *const *) words.items + 1, words.n - 1, &v, &used, NULL) != VERB_FOUND)
                fail_msg("'%s' is not a command", line);
        *ret_rest = words.n - 1 - used;
        return v;
}

static int be_pvesm(void **state)
{
        (void) state;
        program_invocation_short_name = (char *) "pvesm";
        return 0;
}

static void nouns_leave_arguments_alone(void **state)
{
        static const struct {
                const char *line, *name;
                size_t rest;
        } rows[] = {
                { "pvesm fence list", "fencing list", 0 },
                { "pvesm fence li", "fence", 1 },
                { "pvesm fencing add list", "fence", 1 },
                { "pvesm upload list a.iso", "upload", 2 },
                { "pvesm snapshot list st:a", "snapshot list", 1 },
                { "pvesm move st:a list", "move", 2 },
                { "pvesm move list", "move list", 0 },
                { "pvesm user mod a", "user set", 1 },
                { "pvesm user del a", "user remove", 1 },
                { "pvesm acl modify /", "acl add", 1 },
                { "pvesm acl delete /", "acl remove", 1 },
                { "pveum user token del a b", "token remove", 2 },
                { "pveum pas a", "passwd", 1 },
                { "pveum aclmod /", "acl add", 1 },
                { "pveum acldel /", "acl remove", 1 },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                size_t rest;

                assert_string_equal(resolve(rows[i].line, &rest)->name, rows[i].name);
                assert_int_equal(rest, rows[i].rest);
        }
}

static void check_parameters(const Verb *v, const char *line, char *names)
{
        const Param *next = verb_get_params(v);

        for (char *name; (name = strsep(&names, " ")) && *name;) {
                const char *option = str_skip(name, "--");

                if (option ? !verb_find_param(v, option) : !str_eq((next++)->name, name))
                        fail_msg("'%s' has lost %s", line, name);
        }
        if (next->flags & PARAM_POSITIONAL)
                fail_msg("'%s' has a new argument", line);
}

/* Tries each length of each word from `rest` on, after the words in `typed`. */
static void check_spellings(const char *typed, const char *rest, const char *call, const char *params)
{
        size_t len = strcspn(rest, " "), shortest = strcspn(rest, "[ ");
        AUTO(freep) char *found = NULL, *names = NULL;
        const Verb *v;
        size_t n_left;

        for (size_t more = 0; len > 0 && more <= (len > shortest ? len - shortest - 2 : 0); more++) {
                AUTO(freep) char *line = NULL;

                assert_int_equal(str_printf(&line, "%s %.*s%.*s", typed, (int) shortest, rest, (int) more,
                                            rest + shortest + (more > 0)),
                                 0);
                check_spellings(line, rest + len + (rest[len] == ' '), call, params);
        }
        if (len > 0)
                return;
        v = resolve(typed, &n_left);
        assert_int_equal(str_printf(&found, "%s %s", v->method ?: "-", v->path ?: "-"), 0);
        if (n_left > 0 || !str_eq(found, call))
                fail_msg("'%s' was %s, and is '%s': %s", typed, call, v->name, found);
        names = strdup(params);
        check_parameters(v, typed, names);
}

static void old_lines_keep_their_meaning(void **state)
{
        AUTO(freep) char *text = NULL;
        size_t len, n = 0;

        (void) state;
        assert_int_equal(fs_read_file("tests/data/old-commands.txt", 1 << 20, &text, &len), 0);
        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                const char *words = strsep(&line, "|"), *call = strsep(&line, "|");

                if (*words == '#' || !*words)
                        continue;
                check_spellings("", words, call, line);
                n++;
        }
        assert_true(n > 200);
}

/* Returns whether `--ABBREVIATION=1` sets the option. */
static bool sets_option(const Verb *v, const char *option, size_t len)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(args_deinit) Args args = ARGS_INIT;
        AUTO(freep) char *word = xasprintf("--%.*s=1", (int) len, option);

        (void) args_parse(&args, v, &word, 1, &err); /* the command's arguments are missing */
        if (str_eq(option, "root"))
                return args.root != NULL;
        if (str_eq(option, "output-format"))
                return args.format != NULL;
        return args_get(&args, option) != NULL;
}

static size_t count_matches(const StrList *options, const char *abbreviation, size_t len)
{
        size_t n = 0;

        VEC_EACH (option, options)
                n += strncasecmp(*option, abbreviation, len) == 0;
        return n;
}

/* Tries each abbreviation that the line's options had. Returns the number of those that have lost their meaning. */
static size_t count_lost_abbreviations(const ReleasedCommand *old, size_t *n_tried)
{
        AUTO(freep) char *line = xasprintf("%s %s", old->program, old->words);
        AUTO(strlist_deinit) StrList options = STRLIST_INIT;
        size_t n_left, n_lost = 0;
        const Verb *v = resolve(line, &n_left);

        if (v->flags & VERB_OPEN) /* takes no abbreviations */
                return 0;
        assert_true(strlist_split(&options, old->options, " ") >= 0);
        assert_true(strlist_split(&options, "root output-format", " ") >= 0);
        VEC_EACH (option, &options)
                for (size_t len = 1; len < strlen(*option); len++) {
                        if (count_matches(&options, *option, len) > 1)
                                continue;
                        ++*n_tried;
                        if (sets_option(v, *option, len))
                                continue;
                        print_error("'%s --%.*s' no longer means --%s\n", line, (int) len, *option, *option);
                        n_lost++;
                }
        return n_lost;
}

/* This fails if the full name of a new option is a released abbreviation. Choose another name then. */
static void old_abbreviations_keep_their_meaning(void **state)
{
        size_t n_lost = 0, n_tried = 0;

        (void) state;
        for (const ReleasedCommand *old = released_commands; old->program; old++)
                n_lost += count_lost_abbreviations(old, &n_tried);
        assert_int_equal(n_lost, 0);
        assert_true(n_tried > 10000);
}

static bool is_one_of(const char *list, const char *word)
{
        return verb_list_has(list, word, strlen(word));
}

/* Why the row breaks the rule of docs/dev/develop.md; NULL if it does not. */
static const char *judge(const Verb *v)
{
        /* Words of Proxmox VE's other programs, and two that name a report. */
        static const char kept[] = "cluster create, cluster status, ceph status, separate status, user permissions, "
                                   "token permissions, holders, notes, cluster updatecerts, ha status, ha groupremove, "
                                   "ha rules list, ha rules add, ha rules set, ha rules remove";
        /* They end a state, and remove no object. */
        static const char ending[] = "unmark, undrain, unfence, unmanage, task stop, lun disallow, lun undo-setup";
        const char *space = strrchr(v->name, ' '), *action = space ? space + 1 : v->name;
        size_t len = strlen(action);

        if ((v->flags & VERB_PVE) || is_one_of(kept, v->name) || str_skip(v->name, "scan "))
                return NULL;
        if (strstr(v->name, "s ") || (action[len - 1] == 's'))
                return "a noun is singular, and is listed with `list`";
        if (is_one_of("ls, get, create, new, setup, modify, edit, change, update, rm, destroy, discard, leave",
                      action) ||
            str_skip(action, "del") || (space && str_eq(action, "info")) || strstr(action, "-status") ||
            strstr(action, "-vg"))
                return "it has a synonym of list, show, add, set or remove";
        if (is_one_of("list, show", action) && !(str_eq(v->method, "GET") && verb_prints_data(v)))
                return "list and show only read and print";
        if (is_one_of("add, set, remove", action) && str_eq(v->method, "GET"))
                return "add, set and remove change something";
        if (str_eq(v->method, "DELETE") && !str_eq(action, "remove") && !is_one_of(ending, v->name))
                return "what deletes is called remove";
        return NULL;
}

static void rows_follow_the_rule(void **state)
{
        static const char *const bad[] = { "pool destroy",  "pool create", "pools list",   "moves",
                                           "user modify",   "delsnapshot", "fence-status", "monitor status",
                                           "lun create-vg", "pool list" };

        (void) state;
        VERB_EACH (v)
                if (judge(v))
                        fail_msg("%s: %s", v->name, judge(v));
        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                assert_non_null(judge(&(Verb) { .name = bad[i], .method = "POST" }));
        assert_non_null(judge(&(Verb) { .name = "pool drop", .method = "DELETE" }));
}

static void aliases_name_a_row_and_hide_none(void **state)
{
        static const char *const programs[] = { "pvesm", "pveum" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(programs); i++) {
                program_invocation_short_name = (char *) programs[i];
                ALIAS_EACH(a)
                {
                        assert_non_null(verb_get(a->target));
                        assert_string_equal(verb_get(a->name)->name, a->target);
                }
        }
}

static char *generated(int (*fn)(FILE *f))
{
        char *text = NULL;
        size_t len = 0;
        FILE *f = open_memstream(&text, &len);

        assert_non_null(f);
        assert_int_equal(fn(f), 0);
        assert_int_equal(fclose(f), 0);
        return text;
}

static void manual_and_completion_have_every_command(void **state)
{
        AUTO(freep) char *man = generated(man_write), *bash = generated(complete_write);

        (void) state;
        VERB_EACH (v) {
                AUTO(freep) char *quoted = NULL;

                assert_int_equal(str_printf(&quoted, "'%s')", v->name), 0);
                if (!strstr(bash, quoted))
                        fail_msg("no completion of %s", v->name);
                free(TAKE(quoted));
                assert_int_equal(str_printf(&quoted, "\n%.20s", v->text), 0);
                if (!strpbrk(quoted, "-'") && !strstr(man, quoted)) /* these are escaped */
                        fail_msg("no manual of %s", v->name);
        }
        assert_null(strstr(man, "nfsscan"));
        assert_null(strstr(bash, "nfsscan"));
        assert_null(strstr(man, "\n'")); /* roff would take it for a request */
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(words_find_rows),
                cmocka_unit_test(an_ambiguous_word_names_its_candidates),
                cmocka_unit_test(all_commands_of_proxmox_ve_are_there),
                cmocka_unit_test(rows_are_complete),
                cmocka_unit_test(rows_follow_the_rule),
                cmocka_unit_test_teardown(aliases_name_a_row_and_hide_none, be_pvesm),
                cmocka_unit_test_teardown(nouns_leave_arguments_alone, be_pvesm),
                cmocka_unit_test_teardown(old_lines_keep_their_meaning, be_pvesm),
                cmocka_unit_test_teardown(old_abbreviations_keep_their_meaning, be_pvesm),
                cmocka_unit_test(manual_and_completion_have_every_command),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
