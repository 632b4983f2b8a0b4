/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding a command by what was typed. An exact name wins. A prefix must be unique, and Proxmox VE's own commands come
 * before ours: a prefix that is unique there stays unique, however many commands we add.
 */
#include "cli/verb.h"

#include <errno.h>
#include <string.h>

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

/*
 * Finds the next word of a command whose name so far is `prefix` (of `len` bytes, including the space after it).
 * Returns it as it starts in the table, or NULL.
 */
static const char *find_word(const char *prefix, size_t len, const char *word, StrBuf *names, int *ret_answer)
{
        Match m = { .word = word ? word : "", .len = word ? strlen(word) : 0, .names = names };

        if (names)
                names->len = 0;
        *ret_answer = VERB_FOUND;
        VERB_EACH (v)
                if (strncmp(v->name, prefix, len) == 0 && word_len(v->name + len) == m.len &&
                    strncmp(v->name + len, m.word, m.len) == 0)
                        return v->name + len;
        VERB_EACH (v)
                if (strncmp(v->name, prefix, len) == 0 && !(v->flags & (VERB_ALIAS | VERB_EXACT)))
                        match_one(&m, v->name + len, word_len(v->name + len), v->flags & VERB_PVE);
        return match_end(&m, ret_answer);
}

/* The command whose whole name is the first `len` bytes; NULL if only a group begins so. */
static const Verb *find_whole(const char *name, size_t len)
{
        VERB_EACH (v)
                if (strlen(v->name) == len && strncmp(v->name, name, len) == 0)
                        return v;
        return NULL;
}

int verb_find(const char *const *words, size_t n_words, const Verb **ret, size_t *ret_used, StrBuf *names)
{
        const char *name = "";
        size_t len = 0;

        if (n_words == 0)
                return VERB_E_NONE;
        for (size_t i = 0;; i++) {
                int answer;
                const char *word = find_word(name, len, i < n_words ? words[i] : NULL, names, &answer);
                const Verb *found;

                *ret_used = i;
                if (!word && (i == 0 || answer == VERB_E_AMBIGUOUS))
                        return answer;
                if (!word) {
                        if (names)
                                strbuf_add(names, name, len - 1);
                        return VERB_E_GROUP;
                }
                name = word - len; /* the row that the word is in */
                len += word_len(word);
                found = find_whole(name, len);
                if (found) {
                        *ret = found;
                        *ret_used = i + 1;
                        return VERB_FOUND;
                }
                len++;
        }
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

const char *verb_suggest(const char *group, const char *word, size_t *ret_len)
{
        size_t skip = *group ? strlen(group) + 1 : 0;
        unsigned best = (unsigned) (strlen(word) + 1) / 3 + 1; /* what is farther away is not meant */
        const char *found = NULL;

        VERB_EACH (v) {
                unsigned distance;

                if ((v->flags & VERB_ALIAS) || (skip > 0 && (!str_skip(v->name, group) || v->name[skip - 1] != ' ')))
                        continue;
                distance = edit_distance(word, v->name + skip, word_len(v->name + skip));
                if (distance >= best)
                        continue;
                best = distance;
                found = v->name;
                *ret_len = skip + word_len(v->name + skip);
        }
        return found;
}

bool verb_list_has(const char *list, const char *name, size_t len)
{
        for (const char *p = list; p; p = strstr(p, ", ") ? strstr(p, ", ") + 2 : NULL)
                if (strcspn(p, ",") == len && strncmp(p, name, len) == 0)
                        return true;
        return false;
}

const Param *verb_find_param(const Verb *v, const char *name)
{
        for (const Param *p = v->params; p && p->name; p++)
                if (str_eq(p->name, name))
                        return p;
        return NULL;
}

bool verb_prints_data(const Verb *v)
{
        return v->show || (v->run && (v->flags & VERB_DATA));
}

bool verb_has_options(const Verb *v)
{
        if (v->flags & VERB_OPEN)
                return true;
        for (const Param *p = v->params; p && p->name; p++)
                if (!(p->flags & PARAM_POSITIONAL))
                        return true;
        return verb_prints_data(v);
}

bool verb_is_pvecm(void)
{
        return str_eq(program_invocation_short_name, "pvecm");
}

const char *verb_program(void)
{
        if (verb_is_pvecm())
                return "pvecm";
        return str_eq(program_invocation_short_name, "storagectl") ? "storagectl" : "pvesm";
}

char *verb_usage(const Verb *v)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_addf(&b, "%s %s", verb_program(), v->name);
        for (const Param *p = v->params; p && p->name; p++) {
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
        };

        if (p->hint)
                return p->hint;
        /* "node", "storage", not a list of words */
        if (p->type == PARAM_STRING && p->complete && *p->complete && !strchr(p->complete, ' '))
                return p->complete;
        return words[p->type];
}
