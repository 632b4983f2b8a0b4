/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the tables of commands that each program has. */
#include "cli/verbs.h"

#include <stdlib.h>

#include "base/macro.h"
#include "base/vec.h"
#include "cli/run.h"

const Program pvesm_program = { "pvesm", PROGRAM_PVESM };
const Program pvecm_program = { "pvecm", PROGRAM_PVECM };
const Program pveum_program = { "pveum", PROGRAM_PVEUM };
const Program ha_manager_program = { "ha-manager", PROGRAM_HA_MANAGER };

static const Param help_params[] = {
        { .name = "command", .type = PARAM_LIST, .text = "Command to explain." },
        { .name = "verbose", .type = PARAM_BOOLEAN, .text = "Explain all commands." },
        P_END,
};

/* Of pvecm, pveum and ha-manager, which know no storage types. */
static const Verb help_verbs[] = {
        { "help", "Explain the commands.", .arguments = "[command]", .params = help_params, .run = run_help },
        { 0 },
};
static const CommandTable help_commands[] = {
        { PROGRAM_PVECM | PROGRAM_PVEUM | PROGRAM_HA_MANAGER, help_verbs },
        { 0 },
};

extern const CommandTable alias_commands[]; /* commands/aliases.c */

/* The Makefile defines ALL_COMMANDS as `COMMANDS(access) COMMANDS(backup) ...`. */
#define COMMANDS(name) extern const CommandTable name##_commands[];
ALL_COMMANDS
#undef COMMANDS

#define COMMANDS(name) name##_commands,
static const CommandTable *const files[] = { alias_commands, ALL_COMMANDS help_commands };

typedef struct Collection {
        const Program *program;
        VEC(const Verb *) verbs;
        VEC(const Alias *) aliases;
} Collection;

static void add_table(Collection *c, const CommandTable *table)
{
        if (table->verbs && VEC_PUSH(&c->verbs, table->verbs) < 0)
                abort();
        if (table->aliases && VEC_PUSH(&c->aliases, table->aliases) < 0)
                abort();
}

static void add_tables(Collection *c, bool is_basic)
{
        for (size_t i = 0; i < ELEMENTSOF(files); i++)
                for (const CommandTable *table = files[i]; table->programs; table++)
                        if ((table->programs & c->program->id) && table->is_basic == is_basic)
                                add_table(c, table);
}

static const Collection *get_collection(void)
{
        static Collection collections[] = {
                { &pvesm_program }, { &pvecm_program }, { &pveum_program }, { &ha_manager_program }
        };
        const Program *program = verb_get_program();
        Collection *c = collections;

        while (c->program != program)
                c++;
        if (c->verbs.n > 0)
                return c;
        add_tables(c, true);
        add_tables(c, false);
        if (VEC_PUSH(&c->verbs, NULL) < 0 || VEC_PUSH(&c->aliases, NULL) < 0)
                abort();
        return c;
}

const Verb *const *verb_get_tables(void)
{
        return get_collection()->verbs.items;
}

const Alias *const *alias_get_tables(void)
{
        return get_collection()->aliases.items;
}
