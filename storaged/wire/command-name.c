/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces the command name `pvesm` in JSON text, without changing any text that users have entered.
 *
 * The name is replaced only in known members, and only before one of our subcommands. It is not replaced between
 * quotes, where messages have names and values, nor in the phrase "Proxmox VE's pvesm". `pvecm` is never replaced,
 * because Proxmox VE manages the cluster wherever it is installed.
 */
#include "wire/command-name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/shell.h"

#define WORD COMMAND_NAME " "
#define DEPTH_MAX 64

/* Lists of words, with a space before and after each. */
static const char members[] =
        " action advice content_reason detail doubt error errors exitstatus failed findings fix "
        "identity_reason message node_reason problem problems reason remedy resume status summary t "
        "text undo warning warnings ";
static const char advising[] = " run see until with ", possessive[] = " VE's its own ";

typedef struct Span {
        const char *begin, *end;
} Span;

static bool is_in(const char *list, Span word)
{
        size_t n = (size_t) (word.end - word.begin);

        for (const char *p = list; p[1]; p = strchr(p + 1, ' '))
                if (strcspn(p + 1, " ") == n && memcmp(p + 1, word.begin, n) == 0)
                        return true;
        return false;
}

bool command_name_occurs(const char *text, size_t len)
{
        return len > 0 && memmem(text, len, WORD, strlen(WORD));
}

/* --- replacing the command's name within one JSON-escaped sentence */

static bool is_word_char(char c)
{
        return isalnum((unsigned char) c) || c == '-' || c == '_';
}

static bool is_command_at(Span s, const char *p)
{
        Span verb;

        if ((size_t) (s.end - p) < strlen(WORD) || memcmp(p, WORD, strlen(WORD)) != 0)
                return false;
        verb.begin = verb.end = p + strlen(WORD);
        while (verb.end < s.end && is_word_char(*verb.end))
                verb.end++;
        return is_in(command_words, verb);
}

static bool follows(Span s, const char *p, const char *list)
{
        Span word;

        if (p > s.begin && p[-1] == '`')
                p--;
        if (p == s.begin || p[-1] != ' ')
                return false;
        word.begin = word.end = p - 1;
        while (word.begin > s.begin && word.begin[-1] != ' ')
                word.begin--;
        return is_in(list, word);
}

/* Returns the character that a backslash and `c` stand for. A newline or a tab counts as a space. */
static char unescape(char c)
{
        return c == 'n' || c == 't' ? ' ' : c;
}

static void replace_in_sentence(StrBuf *b, Span s)
{
        char quote = 0, before = ' ';

        for (const char *p = s.begin; p < s.end;) {
                size_t n = *p == '\\' && p + 1 < s.end ? 2 : 1;
                char c = n == 1 ? *p : unescape(p[1]);
                bool may_begin_command = !quote && before && strchr(" `('", before);
                bool may_open_quote = !quote && (c == '"' || c == '\'') && !isalnum((unsigned char) before);
                bool closes_quote = quote && c == quote && (p + n == s.end || !isalnum((unsigned char) p[n]));

                if (may_begin_command && is_command_at(s, p) && !follows(s, p, possessive)) {
                        strbuf_adds(b, COMMAND_NAME_BESIDE_PVE " ");
                        p += strlen(WORD);
                        before = ' ';
                        continue;
                }
                if (closes_quote)
                        quote = 0;
                else if (may_open_quote && !(follows(s, p, advising) && is_command_at(s, p + n)))
                        quote = c;
                strbuf_add(b, p, n);
                p += n;
                before = c;
        }
}

void command_name_replace_in_place(char *text, size_t size)
{
        StrBuf b = STRBUF_INIT;
        const size_t len = strlen(text);

        if (!command_name_occurs(text, len))
                return;
        replace_in_sentence(&b, (Span) { text, text + len });
        if (strbuf_error(&b) == 0)
                (void) snprintf(text, size, "%s", b.data);
        strbuf_deinit(&b);
}

/* --- finding the JSON members that hold storaged's sentences */

/* Returns the content of the JSON string whose opening quote is at `p`. */
static Span string_at(const char *p, const char *end)
{
        Span s = { p + 1, p + 1 };

        while (s.end < end && *s.end != '"')
                s.end += *s.end == '\\' && s.end + 1 < end ? 2 : 1;
        return s;
}

static bool is_key(Span string, const char *end)
{
        const char *p = string.end;

        while (p < end && (p == string.end || isspace((unsigned char) *p)))
                p++;
        return p < end && *p == ':';
}

/*
 * Returns whether the JSON member `key`, inside the member `outer`, holds a message that storaged has written. The
 * members of "errors" do: it has a message for each parameter. The members of "values" are the variable parts of a
 * message, which are mostly users' text.
 */
static bool holds_sentence(Span outer, Span key, bool has_help)
{
        if (is_in(" values ", outer))
                return is_in(" reason ", key);
        return is_in(members, key) || is_in(" errors ", outer) || (has_help && is_in(" description ", key));
}

void command_name_replace(StrBuf *b, const char *json, size_t len, bool has_help)
{
        const char *end = json + len, *done = json;
        Span keys[DEPTH_MAX + 2] = { { json, json }, { json, json } }; /* the current key of each open object */
        size_t depth = 1;

        for (const char *p = json; p < end && depth > 0 && depth <= DEPTH_MAX; p++) {
                Span s;

                if (*p == '{')
                        keys[++depth] = (Span) { p, p };
                depth -= *p == '}';
                if (*p != '"')
                        continue;
                s = string_at(p, end);
                if (s.end == end)
                        break;
                p = s.end;
                if (is_key(s, end)) {
                        keys[depth] = s;
                } else if (command_name_occurs(s.begin, (size_t) (s.end - s.begin)) &&
                           holds_sentence(keys[depth - 1], keys[depth], has_help)) {
                        strbuf_add(b, done, (size_t) (s.begin - done));
                        replace_in_sentence(b, s);
                        done = s.end;
                }
        }
        strbuf_add(b, done, (size_t) (end - done));
}

const char *command_name_argument(const char *word, const char *placeholder)
{
        return word && *word != '-' && shell_is_plain(word) ? word : placeholder;
}
