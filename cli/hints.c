/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prints hints after a command-line error. Hints go on lines of their own, so the error keeps the form that scripts
 * expect. A hint that needs data from the daemon is left out if the daemon can't be reached.
 */
#include "cli/hints.h"

#include <string.h>

#include "base/macro.h"
#include "wire/json-rows.h"
#include "wire/message-codes.h"

void hint_missing_arguments(const Cli *c)
{
        (void) fputs("missing:", stderr);
        PARAM_EACH (p, c->verb)
                if (args_is_missing(&c->args, p))
                        (void) fprintf(stderr, p->flags & PARAM_POSITIONAL ? " <%s>" : " --%s", p->name);
        (void) fputc('\n', stderr);
}

void hint_missing_options(const Cli *c)
{
        PARAM_EACH (p, c->verb)
                if (args_is_missing(&c->args, p))
                        (void) fprintf(stderr, "%s: " ARGS_MISSING "\n", p->name);
}

static void offer(Nearest *n, const char *name)
{
        if (name)
                (void) nearest_offer(n, name, strlen(name));
}

/*
 * Suggests the option nearest to `typed`. The properties of the storage `types`, which may be NULL, count as options.
 */
static void suggest(const Cli *c, const char *typed, json_object *types)
{
        const char *wanted = args_get(&c->args, "type");
        Nearest n = { .word = typed };

        PARAM_EACH (p, c->verb)
                if (!(p->flags & (PARAM_POSITIONAL | PARAM_PROPERTY)))
                        offer(&n, p->name);
        offer(&n, "output-format");
        JSON_EACH (type, types) {
                if (wanted && !str_eq(json_get_string(type, "type"), wanted))
                        continue;
                JSON_EACH (property, json_get(type, "properties"))
                        offer(&n, json_get_string(property, "name"));
        }
        /*
         * Suggest nothing if the name matches exactly: it is then no typing error, but a property of another storage
         * type.
         */
        if (!n.name || n.distance == 0)
                return;
        (void) fputs("did you mean '--", stderr);
        output_text(stderr, n.name);
        (void) fputs("'?\n", stderr);
}

void hint_option(const Cli *c, const char *typed)
{
        suggest(c, typed, NULL);
}

static bool has_code(json_object *sentence, const char *code)
{
        AUTO_JSON *found = message_code_find(json_object_get_string(sentence));

        return str_eq(json_get_string(found, "code"), code);
}

static void suggest_property(Cli *c, const char *typed)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        if (cli_try_call(c, &(Request) { .method = "GET", .path = "/schema" }, &a, &err) >= 0)
                suggest(c, typed, json_get(a.data, "types"));
}

/*
 * Prints the property errors that are not in `known`, by repeating the request as a dry run. A dry run reports all
 * invalid properties at once, and does not test the storage while any property is invalid.
 */
static void print_other_errors(Cli *c, json_object *known)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        char buf[OUTPUT_CELL_SIZE];

        if (args_set(&c->args, "dry-run", "1", NULL) < 0 || cli_build(c, &path, &params) != 0)
                return;
        if (cli_try_call(c, &(Request) { .method = "POST", .path = path.data, .params = &params }, &a, &err) < 0 ||
            !json_object_is_type(json_get(a.data, "errors"), json_type_object))
                return;
        json_object_object_foreach (json_get(a.data, "errors"), name, text) {
                if (json_get(known, name))
                        continue;
                output_text(stderr, name);
                (void) fputs(": ", stderr);
                output_text(stderr, output_scalar(text, buf));
                (void) fputc('\n', stderr);
        }
}

/*
 * Prints the required options that are missing for the chosen type of realm or notification target. This is needed
 * because the daemon's error names only the first missing option.
 */
static void print_missing_of_type(const Cli *c, json_object *errors)
{
        static const struct {
                const char *verb, *type, *needs[4];
        } rows[] = {
                { "realm add", "ad", { "server1", "domain" } },
                { "realm add", "ldap", { "server1", "base_dn", "user_attr" } },
                { "notify add", "smtp", { "server", "from-address", "mailto" } },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                if (!str_eq(c->verb->name, rows[i].verb) || !str_eq(args_get(&c->args, "type"), rows[i].type))
                        continue;
                for (const char *const *name = rows[i].needs; *name; name++)
                        if (!args_get(&c->args, *name) && !json_get(errors, *name))
                                (void) fprintf(stderr, "%s: " ARGS_MISSING "\n", *name);
        }
}

void hint_accepted_values(const Cli *c, json_object *errors)
{
        json_object_object_foreach (errors, name, text) {
                const Param *p = verb_find_param(c->verb, name);

                if (p && p->text && str_skip(json_object_get_string(text) ?: "", "type check"))
                        (void) fprintf(stderr, "--%s <%s>: %s\n", p->name, param_hint(p), p->text);
        }
}

void hint_properties(Cli *c, json_object *errors)
{
        print_missing_of_type(c, errors);
        if (!(c->verb->flags & VERB_OPEN))
                return;
        json_object_object_foreach (errors, name, text) {
                if (has_code(text, "PROPERTY_UNKNOWN"))
                        suggest_property(c, name);
                else if (has_code(text, "PROPERTY_MISSING") && str_eq(c->verb->name, "add"))
                        print_other_errors(c, errors);
        }
}
