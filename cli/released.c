/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/released.h"

#include <stdlib.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/vec.h"

#define GLOBAL_OPTIONS "root output-format"

static void split_words(const char *text, StrList *ret)
{
        alloc_check(strlist_split(ret, text, " ") >= 0);
}

/* The command may have been renamed since, so its words are looked up as if they were typed. */
static bool is_same_command(const ReleasedCommand *old, const Verb *verb)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        const Verb *found = NULL;
        size_t n_used;

        if (!str_eq(old->program, verb_get_program()->name))
                return false;
        split_words(old->words, &words);
        return verb_find((const char *const *) words.items, words.n, &found, &n_used, NULL) == VERB_FOUND &&
               found == verb;
}

/* Returns a copy of the only option that begins with the abbreviation, or NULL. */
static char *find_only_match(const ReleasedCommand *old, const char *abbreviation, size_t len)
{
        AUTO(strlist_deinit) StrList options = STRLIST_INIT;
        const char *match = NULL;

        split_words(old->options, &options);
        split_words(GLOBAL_OPTIONS, &options);
        VEC_EACH (option, &options) {
                if (strncasecmp(*option, abbreviation, len) != 0)
                        continue;
                if (match)
                        return NULL;
                match = *option;
        }
        return xstrdup(match);
}

char *released_expand_option(const Verb *verb, const char *abbreviation, size_t len)
{
        for (const ReleasedCommand *old = released_commands; old->program; old++) {
                AUTO(freep) char *option = find_only_match(old, abbreviation, len);

                if (option && is_same_command(old, verb))
                        return TAKE(option);
        }
        return NULL;
}
