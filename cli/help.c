/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The overview fits a screen, and no line is longer than WIDTH. The properties of storage types belong to plugins, so
 * they are asked of the daemon, and left out if neither it nor `storaged --once` can answer.
 */
#include "cli/help.h"

#include <string.h>

#include "base/macro.h"
#include "cli/codes.h"
#include "cli/overview.h"
#include "wire/json-rows.h"

#define WIDTH 80
#define TEXT_COLUMN 30 /* where the text of commands and parameters begins */

/* Text that starts at `column`, and continues there on further lines. */
static void print_wrapped(FILE *f, const char *text, size_t len, size_t column)
{
        const char *end = text + len;
        size_t at = column;

        while (text < end) {
                size_t n = strcspn(text, " ");

                n = n < (size_t) (end - text) ? n : (size_t) (end - text);
                if (at > column && at + 1 + n > WIDTH) {
                        (void) fprintf(f, "\n%*s", (int) column, "");
                        at = column;
                } else if (at > column) {
                        (void) fputc(' ', f);
                        at++;
                }
                (void) fwrite(text, 1, n, f);
                at += n;
                text += n;
                text += strspn(text, " ");
        }
        (void) fputc('\n', f);
}

/* `left` and the text beside it, or below it if `left` is too long. */
static void print_row(FILE *f, const char *left, const char *text, size_t len)
{
        size_t at = strlen(left) + 2;
        bool is_long = at >= TEXT_COLUMN;

        (void) fprintf(f, "  %s%s%*s", left, is_long ? "\n" : "", (int) (TEXT_COLUMN - (is_long ? 0 : at)), "");
        print_wrapped(f, text, len, TEXT_COLUMN);
}

static void print_summary(FILE *f, const Verb *v);

static void print_overview(FILE *f, bool is_verbose)
{
        (void) fprintf(f, "USAGE: %s <COMMAND> [ARGS] [OPTIONS]\n\n", verb_program());
        if (verb_get_program() == &pvesm_program && !is_verbose)
                overview_print_everyday(f);
        else if (verb_get_program() == &pvesm_program)
                overview_print_pvesm(f);
        else if (verb_get_program() == &pveum_program)
                overview_print_pveum(f);
        else
                VERB_EACH (v)
                        print_summary(f, v);
}

/* --- groups */

/* "alloc <storage> <vmid> <filename> <size>" and the first sentence of its help. */
static void print_summary(FILE *f, const Verb *v)
{
        AUTO(freep) char *usage = verb_usage(v);
        char *options = usage ? strstr(usage, " [OPTIONS]") : NULL;
        const char *end = strstr(v->text, ". ");
        const char *left = usage ? usage + strlen(verb_program()) + 1 : v->name;
        size_t len = end ? (size_t) (end - v->text) : strlen(v->text) - 1;

        if (options)
                *options = '\0';
        if (strlen(left) + 2 >= TEXT_COLUMN && strlen(left) + 4 + len <= WIDTH) /* so that large groups fit a screen */
                (void) fprintf(f, "  %s  %.*s\n", left, (int) len, v->text);
        else
                print_row(f, left, v->text, len);
}

static bool group_has_commands(const char *group)
{
        VERB_EACH (v)
                if (verb_is_in_group(v->name, group))
                        return true;
        return false;
}

/* Groups that get a single line in the help of their parent, which would otherwise not fit a screen. */
static const struct {
        const char *name, *text;
} folded_groups[] = {
        { "guest disk", "Add, remove and enlarge a libvirt guest's disks" },
        { "guest policy", "Show and set how guests resume after an I/O error" },
        { "guest snapshot", "Take, list, remove and roll back snapshots" },
        { "ha crm-command", "Move or stop a resource; maintenance; disarming" },
};

/* The help of a group such as `guest disk` also lists `guest disk-xml`. */
static bool is_listed_in(const Verb *v, const char *group)
{
        const char *rest = str_skip(v->name, group);

        return verb_is_in_group(v->name, group) || (rest && *rest == '-' && strchr(group, ' '));
}

static bool is_folded(const Verb *v, const char *parent)
{
        for (size_t i = 0; i < ELEMENTSOF(folded_groups); i++)
                if (verb_is_in_group(folded_groups[i].name, parent) && is_listed_in(v, folded_groups[i].name))
                        return true;
        return false;
}

static void print_folded_groups(FILE *f, const char *parent)
{
        for (size_t i = 0; i < ELEMENTSOF(folded_groups); i++) {
                char left[WIDTH];

                if (!verb_is_in_group(folded_groups[i].name, parent))
                        continue;
                (void) snprintf(left, sizeof(left), "%s ...", folded_groups[i].name);
                print_row(f, left, folded_groups[i].text, strlen(folded_groups[i].text));
        }
}

/* The commands whose names begin with the words of `group`. A group of aliases shows even the hidden ones. */
static void print_members(FILE *f, const char *group)
{
        VERB_EACH (v)
                if (is_listed_in(v, group) && !is_folded(v, group))
                        print_summary(f, v);
        print_folded_groups(f, group);
        ALIAS_EACH(a)
        {
                char text[WIDTH];

                if (!verb_is_in_group(a->name, group) || (!alias_is_listed(a) && group_has_commands(group)))
                        continue;
                (void) snprintf(text, sizeof(text), "Same as %s", a->target);
                print_row(f, a->name, text, strlen(text));
        }
}

static void print_group(FILE *f, const char *group)
{
        (void) fprintf(f, "USAGE: %s %s <COMMAND> [ARGS] [OPTIONS]\n\n", verb_program(), group);
        print_members(f, group);
        if (str_eq(group, "migrate"))
                (void) fprintf(f, "\nThese hand over only volumes. `%s guest migrate` migrates a guest.\n",
                               verb_program());
}

/* False if there is no such subject. */
static bool print_subject(FILE *f, const char *word)
{
        enum subject subject = overview_find_subject(word);

        if (subject == SUBJECT_NONE || verb_get_program() != &pvesm_program)
                return false;
        (void) fprintf(f, "USAGE: %s <COMMAND> [ARGS] [OPTIONS]\n\n", verb_program());
        VERB_EACH (v)
                if (overview_get_subject(v) == subject)
                        print_summary(f, v);
        return true;
}

/* --- one command */

static void print_param(FILE *f, const Param *p)
{
        AUTO(strbuf_deinit) StrBuf left = STRBUF_INIT;

        if (p->flags & PARAM_POSITIONAL)
                strbuf_addf(&left, "<%s>", p->name);
        else
                strbuf_addf(&left, "--%s <%s>", p->name, param_hint(p));
        print_row(f, left.data ? left.data : p->name, p->text, strlen(p->text));
}

static void print_command(FILE *f, const Verb *v, bool has_types)
{
        AUTO(freep) char *usage = verb_usage(v);
        const char *line = usage ?: v->name;

        (void) fputs("USAGE: ", f);
        print_wrapped(f, line, strlen(line), strlen("USAGE: "));
        (void) fputs("\n  ", f);
        print_wrapped(f, v->text, strlen(v->text), 2);
        if (verb_get_params(v)->name || verb_prints_data(v))
                (void) fputc('\n', f);
        PARAM_EACH (p, v)
                if (p->text && !(has_types && (p->flags & PARAM_PROPERTY)))
                        print_param(f, p);
        if (verb_prints_data(v))
                (void) fputs("  --output-format <text | json | json-pretty | yaml>\n", f);
}

static void print_api(FILE *f, const Verb *v)
{
        if (v->method)
                (void) fprintf(f, "\n  API: %s /api2/json%s\n", v->method, v->path);
}

/* --- what the daemon knows */

static void print_property(json_object *p)
{
        const char *text = json_get_string(p, "description"), *name = json_get_string(p, "name"),
                   *type = json_get_string(p, "type");
        json_object *values = json_get(p, "values");
        AUTO(strbuf_deinit) StrBuf left = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf right = STRBUF_INIT;
        size_t n = json_object_is_type(values, json_type_array) ? json_object_array_length(values) : 0;

        strbuf_adds(&left, "--");
        output_escape(&left, name ? name : "", false);
        strbuf_adds(&left, " <");
        for (size_t i = 0; i < n; i++) {
                strbuf_adds(&left, i ? " | " : "");
                output_escape(&left, json_object_get_string(json_object_array_get_idx(values, i)), false);
        }
        strbuf_addf(&left, "%s>", n ? "" : type ? type : "string");
        output_escape(&right, text ? text : "", false);
        if (json_get_bool(p, "required", false))
                strbuf_adds(&right, " Required.");
        if (json_get_bool(p, "fixed", false))
                strbuf_adds(&right, " Can't be changed later.");
        if (strbuf_error(&left) == 0 && strbuf_error(&right) == 0)
                print_row(stdout, left.data, right.data ? right.data : "", right.len);
}

static void print_properties(json_object *type)
{
        json_object *properties = json_get(type, "properties");

        (void) printf("\n  Properties of type %s%s:\n", json_get_string(type, "type"),
                      json_get_bool(type, "plugin", false) ? "" : ", which storaged does not serve (no plugin)");
        for (size_t i = 0; json_object_is_type(properties, json_type_array) && i < json_object_array_length(properties);
             i++)
                print_property(json_object_array_get_idx(properties, i));
}

static json_object *find_type(json_object *types, const char *name)
{
        for (size_t i = 0; name && i < json_object_array_length(types); i++)
                if (str_eq(json_get_string(json_object_array_get_idx(types, i), "type"), name))
                        return json_object_array_get_idx(types, i);
        return NULL;
}

/* The types that have a plugin, or those that have none. */
static void print_type_list(json_object *types, bool has_plugin, const char *heading)
{
        JSON_EACH (t, types) {
                if (json_get_bool(t, "plugin", false) != has_plugin)
                        continue;
                if (heading)
                        (void) printf("\n  %s\n", TAKE(heading));
                (void) printf("  %-14s %s\n", json_get_string(t, "type") ?: "", json_get_string(t, "summary") ?: "");
        }
}

/* The properties of the type that is named, else the list of types, with the properties of all if is_verbose. */
static void print_types(json_object *types, const char *name, bool is_verbose)
{
        json_object *type = find_type(types, name);

        if (type) {
                print_properties(type);
                return;
        }
        print_type_list(types, true, "Types that storaged serves:");
        print_type_list(types, false, "Types without a plugin on this node, which storaged does not serve:");
        (void) printf("\n  `%s help add TYPE` shows the properties of a type.\n", verb_program());
        for (size_t i = 0; is_verbose && i < json_object_array_length(types); i++)
                print_properties(json_object_array_get_idx(types, i));
}

static void explain(Cli *c, const Verb *v, const char *type, bool is_verbose)
{
        const Request rq = { .method = "GET", .path = "/schema" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        json_object *types = NULL;

        if ((v->flags & VERB_OPEN) && cli_try_call(c, &rq, &a, &err) >= 0 && a.status == 200)
                types = json_get(a.data, "types");
        if (!json_object_is_type(types, json_type_array))
                types = NULL;
        print_command(stdout, v, types);
        if (types)
                print_types(types, type, is_verbose);
        if (is_verbose)
                print_api(stdout, v);
}

/* --- the command `help`, and --help */

bool help_is_wanted(const char *word)
{
        return str_eq(word, "--help") || str_eq(word, "-help") || str_eq(word, "-h") || str_eq(word, "-?");
}

int help_find(char **words, int n, char *ret[static HELP_WORDS_MAX])
{
        bool is_wanted = false;
        int n_ret = 1;

        ret[0] = (char *) "help";
        for (int i = 0; i < n && !str_eq(words[i], "--"); i++)
                is_wanted |= help_is_wanted(words[i]);
        for (int i = 0; i < n && n_ret < HELP_WORDS_MAX && (words[i][0] != '-' || help_is_wanted(words[i])); i++)
                if (words[i][0] != '-')
                        ret[n_ret++] = words[i];
        return is_wanted ? n_ret : 0;
}

void help_refuse(int answer, const char *const *words, size_t n_words, size_t n_used, const StrBuf *names)
{
        const char *group = answer == VERB_E_GROUP ? names->data : "";
        AUTO(strbuf_deinit) StrBuf typed = STRBUF_INIT;
        size_t len = 0;
        const char *nearest = n_used < n_words ? verb_suggest(group, words[n_used], &len) : NULL;

        strbuf_adds(&typed, verb_program());
        for (size_t i = 0; i < n_words && i <= n_used; i++) {
                strbuf_addc(&typed, ' ');
                output_escape(&typed, words[i], false);
        }
        if (answer == VERB_E_NONE) {
                (void) fputs("ERROR: no command specified\n", stderr);
                print_overview(stderr, false);
        } else if (answer == VERB_E_AMBIGUOUS) {
                (void) fprintf(stderr, "ERROR: ambiguous command '%s': %s\n", typed.data, names->data);
        } else if (answer == VERB_E_GROUP && n_words == n_used) {
                (void) fprintf(stderr, "ERROR: incomplete command '%s'\n", typed.data);
                print_group(stderr, group);
        } else if (nearest) {
                (void) fprintf(stderr, "ERROR: unknown command '%s'; did you mean '%s %.*s'?\n", typed.data,
                               verb_program(), (int) len, nearest);
        } else {
                (void) fprintf(stderr, "ERROR: unknown command '%s'; see `%s help%s%s`\n", typed.data, verb_program(),
                               *group ? " " : "", group);
        }
}

void help_hint_action(const char *name, const char *word)
{
        size_t len = 0;
        const char *nearest;

        if (!group_has_commands(name) || word[0] == '-' || strchr(word, ':')) /* an option or a volume */
                return;
        nearest = verb_suggest(name, word, &len);
        if (nearest)
                (void) fprintf(stderr, "did you mean '%s %.*s'?\n", verb_program(), (int) len, nearest);
        else
                (void) fprintf(stderr, "see `%s help %s`\n", verb_program(), name);
}

static void explain_all(void)
{
        VERB_EACH (v) {
                (void) fputc('\n', stdout);
                print_command(stdout, v, false);
                print_api(stdout, v);
        }
}

/* `v` (may be NULL): the command that has the group's name, or has it as an alias. */
static void explain_group(Cli *c, const char *name, const Verb *v, bool is_verbose)
{
        if (v && str_eq(v->name, name)) { /* a command and a group, as `move` */
                explain(c, v, NULL, is_verbose);
                (void) putchar('\n');
                print_members(stdout, name);
        } else if (group_has_commands(name) || !print_subject(stdout, name)) {
                print_group(stdout, name);
        }
}

/* Explains a code of `doctor`, such as NO_QUORUM. False if there is no such code. */
static bool print_code(const char *code)
{
        static const char *const labels[CODE_COLUMNS] = { "Code", "Meaning", "First step", "Risk" };
        AUTO(strlist_deinit) StrList cells = STRLIST_INIT;

        if (code_explain(code, &cells) < 0)
                return false;
        for (size_t i = 0; i < cells.n; i++) {
                if (!cells.items[i][0])
                        continue;
                (void) printf("%-*s", OVERVIEW_COLUMN, labels[i]);
                print_wrapped(stdout, cells.items[i], strlen(cells.items[i]), OVERVIEW_COLUMN);
        }
        return true;
}

int help_run(Cli *c)
{
        const char *typed = args_get(&c->args, "command");
        bool is_verbose = args_get_bool(&c->args, "verbose");
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
        const Verb *v = NULL;
        size_t used = 0;
        int r;

        if (!typed || str_eq(typed, "all")) {
                print_overview(stdout, is_verbose || typed);
                if (is_verbose || typed)
                        explain_all();
                return CLI_OK;
        }
        if (print_code(typed))
                return CLI_OK;
        if (strlist_split(&words, typed, ", ") < 0)
                return cli_oom();
        r = verb_find((const char *const *) words.items, words.n, &v, &used, &names);
        if (strbuf_error(&names) < 0)
                return cli_oom();
        if (used == words.n && (r == VERB_E_GROUP || (r == VERB_FOUND && group_has_commands(names.data))))
                explain_group(c, names.data, v, is_verbose);
        else if (r == VERB_FOUND)
                explain(c, v, used < words.n ? words.items[used] : NULL, is_verbose);
        else if (r != VERB_E_UNKNOWN || !print_subject(stdout, words.items[0])) {
                help_refuse(r, (const char *const *) words.items, words.n, used, &names);
                return CLI_USAGE;
        }
        return CLI_OK;
}
