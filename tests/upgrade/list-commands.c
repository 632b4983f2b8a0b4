/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prints every command and alias of a release, in the format of tests/data/old-commands.txt.
 * record-interface links this file with the objects of that release's command line program.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/verb.h"

#define MAX_WORDS 8

static bool resolves_to(const Verb *verb, const char *const *words, size_t n_words)
{
        const Verb *found = NULL;
        size_t used = 0;

        return verb_find(words, n_words, &found, &used, NULL) == VERB_FOUND && found == verb && used == n_words;
}

/* Prints one word of a command. The letters that may be left out are in brackets. */
static void print_word(const Verb *verb, const char **words, size_t n_words, size_t index)
{
        const char *whole = words[index];
        size_t length = strlen(whole), needed = length;
        char prefix[64];

        words[index] = prefix;
        for (; needed > 1; needed--) {
                (void) snprintf(prefix, sizeof(prefix), "%.*s", (int) needed - 1, whole);
                if (!resolves_to(verb, words, n_words))
                        break;
        }
        words[index] = whole;
        printf(" %.*s", (int) needed, whole);
        if (needed < length)
                printf("[%s]", whole + needed);
}

static void print_command(const char *name, const Verb *verb)
{
        const char *words[MAX_WORDS];
        char copy[128], *rest = copy;
        size_t n_words = 0;

        (void) snprintf(copy, sizeof(copy), "%s", name);
        while (rest && n_words < MAX_WORDS)
                words[n_words++] = strsep(&rest, " ");
        printf("%s", program_invocation_short_name);
        for (size_t i = 0; i < n_words; i++)
                print_word(verb, words, n_words, i);
        printf("|%s %s|", verb->method ?: "-", verb->path ?: "-");
        for (const Param *param = verb_get_params(verb); param->name; param++) {
                if (param != verb_get_params(verb))
                        printf(" ");
                printf("%s%s", (param->flags & PARAM_POSITIONAL) ? "" : "--", param->name);
        }
        printf("\n");
}

int main(void)
{
        static const char *const programs[] = { "pvesm", "pvecm", "pveum", "ha-manager" };

        for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++) {
                program_invocation_short_name = (char *) programs[i];
                VERB_EACH (verb)
                        print_command(verb->name, verb);
                ALIAS_EACH(alias)
                {
                        print_command(alias->name, verb_get(alias->target));
                }
        }
        return EXIT_SUCCESS;
}
