/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding a command by what was typed. An exact name wins. A prefix must be unique, and Proxmox VE's own commands come
 * before ours: a prefix that is unique there stays unique, however many commands we add. Newer commands
 * (VERB_EXACT) only get the prefixes that are left.
 */
#include "cli/verb.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define NAME_MAX_LEN 64
#define WORD_MAX 32 /* longer ones are nobody's typing errors */

typedef struct Match {
        const char *word;
        size_t len;
        unsigned n_all, n_pve;
        const char *all, *pve; /* the last one that matches, as it starts in the table */
        StrBuf *names;
} Match;

/* Compares `name` (of `len` bytes). Counts names, not rows: a group has many rows. */
static void match_one(Match *m, const char *name, size_t len, bool is_pve)
{
        const char *last = is_pve ? m->pve : m->all;
        bool is_new = !last || strncmp(last, name, len) != 0 || (last[len] != '\0' && last[len] != ' ');

        if (m->len == 0 || m->len > len || strncmp(name, m->word, m->len) != 0 || !is_new)
                return;
        if (is_pve) {
                m->pve = name;
                m->n_pve++;
        } else {
                m->all = name;
                m->n_all++;
        }
        if (m->names && !verb_list_has(m->names->len > 0 ? m->names->data : "", name, len))
                strbuf_addf(m->names, "%s%.*s", m->names->len ? ", " : "", (int) len, name);
}

/* The start in the table of the one name that matches; else NULL and the reason. */
static const char *match_end(const Match *m, int *ret_answer)
{
        const char *name = m->n_pve == 1 ? m->pve : m->n_pve == 0 && m->n_all == 1 ? m->all : NULL;

        *ret_answer = name ? VERB_FOUND : m->n_pve + m->n_all > 1 ? VERB_E_AMBIGUOUS : VERB_E_UNKNOWN;
        return name;
}

static size_t word_len(const char *name)
{
        return strcspn(name, " ");
}

/* Offers the next word of each name that begins with `prefix` and has, or lacks, VERB_EXACT. */
static void match_all(Match *m, const char *prefix, size_t len, uint32_t exact)
{
        VERB_EACH (v)
                if (strncmp(v->name, prefix, len) == 0 && (v->flags & VERB_EXACT) == exact)
                        match_one(m, v->name + len, word_len(v->name + len), v->flags & VERB_PVE);
        ALIAS_EACH(a)
        if (strncmp(a->name, prefix, len) == 0 && (a->flags & VERB_EXACT) == exact)
                match_one(m, a->name + len, word_len(a->name + len), false);
}

static bool goes_on_with(const char *name, const char *prefix, size_t len, const char *word)
{
        return strncmp(name, prefix, len) == 0 && word_len(name + len) == strlen(word) && str_skip(name + len, word);
}

/* As find_word(), without prefixes. */
static const char *find_exact_word(const char *prefix, size_t len, const char *word)
{
        VERB_EACH (v)
                if (goes_on_with(v->name, prefix, len, word))
                        return v->name + len;
        ALIAS_EACH(a)
        if (goes_on_with(a->name, prefix, len, word))
                return a->name + len;
        return NULL;
}

/*
 * Finds the next word of a command whose name so far is `prefix` (of `len` bytes, including the space after it).
 * Returns it as it starts in the table, or NULL.
 */
static const char *find_word(const char *prefix, size_t len, const char *word, StrBuf *names, int *ret_answer)
{
        Match m = { .word = word, .len = strlen(word), .names = names };
        const char *found = find_exact_word(prefix, len, word);

        if (names)
                names->len = 0;
        *ret_answer = VERB_FOUND;
        if (found)
                return found;
        match_all(&m, prefix, len, 0);
        if (m.n_pve + m.n_all == 0 && (len > 0 || verb_get_program() == &pveum_program))
                match_all(&m, prefix, len, VERB_EXACT);
        return match_end(&m, ret_answer);
}

const Verb *verb_get(const char *name)
{
        VERB_EACH (v)
                if (str_eq(v->name, name))
                        return v;
        ALIAS_EACH(a)
        if (str_eq(a->name, name))
                return verb_get(a->target);
        return NULL;
}

int verb_find(const char *const *words, size_t n_words, const Verb **ret, size_t *ret_used, StrBuf *names)
{
        char name[NAME_MAX_LEN] = ""; /* the words so far, each with a space after it */
        const Verb *found = NULL;
        size_t len = 0, i;

        if (n_words == 0)
                return VERB_E_NONE;
        for (i = 0; i < n_words; i++) {
                int answer = VERB_FOUND;
                /* `move` is a command and a group. Whatever is not a word of the group is an argument. */
                const char *word =
                        found ? find_exact_word(name, len, words[i]) : find_word(name, len, words[i], names, &answer);

                *ret_used = i;
                if (!word && (i == 0 || answer == VERB_E_AMBIGUOUS))
                        return answer;
                if (!word)
                        break;
                assert(len + word_len(word) + 1 < sizeof(name));
                len += (size_t) snprintf(name + len, sizeof(name) - len, "%.*s", (int) word_len(word), word);
                found = verb_get(name);
                name[len++] = ' ';
        }
        *ret_used = i;
        if (names) {
                names->len = 0;
                strbuf_add(names, name, len - 1);
        }
        if (!found)
                return VERB_E_GROUP;
        *ret = found;
        return VERB_FOUND;
}

bool alias_is_listed(const Alias *a)
{
        return (a->flags & VERB_LISTED) || verb_get_program() == &pveum_program;
}

bool verb_is_in_group(const char *name, const char *group)
{
        const char *rest = str_skip(name, group);

        return rest && *rest == ' ';
}

/* How many letters to add, remove, change or swap with their neighbours to make `a` from `b` (of `m` bytes). */
static unsigned edit_distance(const char *a, const char *b, size_t m)
{
        unsigned d[WORD_MAX + 1][WORD_MAX + 1];
        size_t n = strlen(a);

        if (n > WORD_MAX || m > WORD_MAX)
                return WORD_MAX;
        for (size_t i = 0; i <= n; i++)
                for (size_t j = 0; j <= m; j++) {
                        unsigned best = (unsigned) (i + j);

                        if (i > 0 && j > 0) {
                                best = d[i - 1][j - 1] + (a[i - 1] != b[j - 1]);
                                best = d[i - 1][j] + 1 < best ? d[i - 1][j] + 1 : best;
                                best = d[i][j - 1] + 1 < best ? d[i][j - 1] + 1 : best;
                        }
                        if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] && d[i - 2][j - 2] < best)
                                best = d[i - 2][j - 2] + 1;
                        d[i][j] = best;
                }
        return d[n][m];
}

bool nearest_offer(Nearest *n, const char *name, size_t len)
{
        unsigned distance = edit_distance(n->word, name, len);

        if (distance == WORD_MAX || distance > (strlen(n->word) + 1) / 3 || (n->name && distance >= n->distance))
                return false;
        n->name = name;
        n->distance = distance;
        return true;
}

/* Our word for an action that other programs call `word`. */
static const char *standard_action(const char *word)
{
        if (str_eq(word, "create"))
                return "add";
        if (str_eq(word, "delete") || str_eq(word, "destroy"))
                return "remove";
        return str_eq(word, "modify") ? "set" : word;
}

const char *verb_suggest(const char *group, const char *word, size_t *ret_len)
{
        size_t skip = *group ? strlen(group) + 1 : 0;
        Nearest n = { .word = skip > 0 ? standard_action(word) : word };

        VERB_EACH (v)
                if (skip == 0 || verb_is_in_group(v->name, group))
                        (void) nearest_offer(&n, v->name + skip, word_len(v->name + skip));
        ALIAS_EACH(a)
        if (alias_is_listed(a) && (skip == 0 || verb_is_in_group(a->name, group)))
                (void) nearest_offer(&n, a->name + skip, word_len(a->name + skip));
        if (!n.name)
                return NULL;
        *ret_len = skip + word_len(n.name);
        return n.name - skip;
}

bool verb_list_has(const char *list, const char *name, size_t len)
{
        for (const char *p = list; p; p = strstr(p, ", ") ? strstr(p, ", ") + 2 : NULL)
                if (strcspn(p, ",") == len && strncmp(p, name, len) == 0)
                        return true;
        return false;
}

bool verb_prints_data(const Verb *v)
{
        return v->show || (v->run && (v->flags & VERB_DATA));
}

bool verb_has_options(const Verb *v)
{
        if (v->flags & VERB_OPEN)
                return true;
        PARAM_EACH (p, v)
                if (!(p->flags & PARAM_POSITIONAL))
                        return true;
        return verb_prints_data(v);
}

const Program *verb_get_program(void)
{
        if (str_eq(program_invocation_short_name, pvecm_program.name))
                return &pvecm_program;
        if (str_eq(program_invocation_short_name, ha_manager_program.name))
                return &ha_manager_program;
        return str_eq(program_invocation_short_name, pveum_program.name) ? &pveum_program : &pvesm_program;
}

const char *verb_main_program(void)
{
        return str_eq(program_invocation_short_name, "storagectl") ? "storagectl" : "pvesm";
}

const char *verb_program(void)
{
        return verb_get_program() == &pvesm_program ? verb_main_program() : verb_get_program()->name;
}

char *verb_usage(const Verb *v)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_addf(&b, "%s %s", verb_program(), v->name);
        PARAM_EACH (p, v) {
                if (p->flags & PARAM_POSITIONAL)
                        strbuf_addf(&b, p->flags & PARAM_OPTIONAL ? " [<%s>]" : " <%s>", p->name);
                else if (p->flags & PARAM_REQUIRED)
                        strbuf_addf(&b, " --%s <%s>", p->name, param_hint(p));
        }
        if (verb_has_options(v))
                strbuf_adds(&b, " [OPTIONS]");
        return strbuf_take(&b);
}

const char *param_hint(const Param *p)
{
        static const char *const words[] = {
                [PARAM_STRING] = "string", [PARAM_BOOLEAN] = "boolean", [PARAM_INTEGER] = "integer",
                [PARAM_LIST] = "list",     [PARAM_SECRET] = "password", [PARAM_FILE] = "file",
                [PARAM_KIB] = "size",      [PARAM_BYTES] = "size",
        };

        if (p->hint)
                return p->hint;
        /* "node", "storage", not a list of words */
        if (p->type == PARAM_STRING && p->complete && *p->complete && !strchr(p->complete, ' '))
                return p->complete;
        return words[p->type];
}
