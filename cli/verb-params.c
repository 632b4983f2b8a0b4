/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Combines the row of a command with the parameters of its route. The result has the arguments, then the route's other
 * parameters, then the command's own options, and --node at the end.
 */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/vec.h"
#include "cli/api-route.h"

typedef struct Combined {
        const Verb *verb;
        const Param *of_route; /* NULL if the command has no route */
        VEC(Param) params;
        StrList texts; /* owns the strings of `params` that are not static */
        struct Combined *next;
} Combined;

/* The commands that have been asked for. They are kept until the program ends. */
static Combined *known;

const Param *param_find(const Param *params, const char *name)
{
        for (const Param *p = params; p && p->name; p++)
                if (str_eq(p->name, name))
                        return p;
        return NULL;
}

static const char *keep_text(Combined *c, const char *text)
{
        strlist_append(&c->texts, text);
        return c->texts.items[c->texts.n - 1];
}

/* Returns the route's description, with a sentence on what the command line adds to it. */
static const char *describe(Combined *c, const Param *declared, enum param_type type)
{
        bool gains_units = declared->type == PARAM_INTEGER && (type == PARAM_KIB || type == PARAM_BYTES);
        AUTO(freep) char *text = NULL;

        if (gains_units)
                text = xasprintf("%s Also takes a unit, as in 100M.", declared->text);
        else if (type == PARAM_SECRET)
                text = xasprintf("%s Without a value, it is asked for.", declared->text);
        return text ? keep_text(c, text) : declared->text;
}

/* Returns the parameter as the route declares it, with the changes that the command's row makes. */
static Param combine_param(Combined *c, const char *name)
{
        const Param *own = param_find(c->verb->params, name), *declared = param_find(c->of_route, name);
        Param p = own ? *own : (Param) { .name = name };

        if (!declared && c->verb->path && api_path_has_param(c->verb->path, name))
                declared = param_find(api_path_params, name);
        if (declared) {
                p.type = p.type ?: declared->type;
                p.flags |= declared->flags;
                p.hint = p.hint ?: declared->hint;
                p.complete = p.complete ?: declared->complete;
                p.text = p.text ?: describe(c, declared, p.type);
        }
        p.type = p.type ?: PARAM_STRING;
        if (p.type == PARAM_FILE)
                p.complete = "file";
        if (p.flags & PARAM_OPTIONAL)
                p.flags &= (uint8_t) ~(PARAM_REQUIRED | PARAM_OPTIONAL);
        return p;
}

static void append_param(Combined *c, Param p)
{
        p.flags &= (uint8_t) ~PARAM_ALSO_OPTION;
        VEC_APPEND(&c->params, p);
}

static void add_arguments(Combined *c)
{
        AUTO(freep) char *words = xstrdup(c->verb->arguments ?: "");

        for (char *rest = words; rest && *rest;) {
                char *word = strsep(&rest, " ");
                bool is_optional = word[0] == '[';
                Param p;

                word[strcspn(word, "]")] = '\0';
                p = combine_param(c, keep_text(c, word + is_optional));
                p.flags &= (uint8_t) ~PARAM_REQUIRED;
                p.flags |= PARAM_POSITIONAL | (is_optional ? PARAM_OPTIONAL : 0);
                append_param(c, p);
        }
}

/* Returns true if the command omits the name, or has it already. */
static bool is_settled(const Combined *c, const char *name)
{
        const Param *own = param_find(c->verb->params, name);
        bool ignores_argument = own && (own->flags & PARAM_ALSO_OPTION);

        VEC_EACH (p, &c->params)
                if (str_eq(p->name, name) && !(ignores_argument && (p->flags & PARAM_POSITIONAL)))
                        return true;
        return verb_list_has(c->verb->omits, name, strlen(name));
}

static void add_options(Combined *c, const Param *options)
{
        /* The row decides whether a command waits for its task (VERB_SYNC), so `sync` is never an option. */
        for (const Param *p = options; p && p->name; p++)
                if (!str_eq(p->name, "sync") && !is_settled(c, p->name))
                        append_param(c, combine_param(c, p->name));
}

static Combined *combine(const Verb *v)
{
        const ApiRoute *route = v->path ? api_route_find(v->method, v->path) : NULL;
        bool runs_on_a_node = v->path && str_skip(v->path, CLI_NODE);
        Combined *c = xcalloc(1, sizeof(*c));

        c->verb = v;
        c->of_route = route ? route->params : NULL;
        add_arguments(c);
        add_options(c, c->of_route);
        add_options(c, v->params);
        if (runs_on_a_node && !is_settled(c, "node"))
                append_param(c, (Param) { .name = "node",
                                          .type = PARAM_STRING,
                                          .flags = PARAM_LOCAL,
                                          .complete = "node",
                                          .text = "Run on this node instead of the local one." });
        append_param(c, (Param) { 0 });
        return c;
}

const Param *verb_get_params(const Verb *v)
{
        Combined *c = known;

        while (c && c->verb != v)
                c = c->next;
        if (!c) {
                c = combine(v);
                c->next = known;
                known = c;
        }
        return c->params.items;
}

const Param *verb_find_param(const Verb *v, const char *name)
{
        return param_find(verb_get_params(v), name);
}
