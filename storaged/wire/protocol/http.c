/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts HTTP requests to names and values. libmicrohttpd reads the lines and headers. The target, the query and the
 * body are decoded here from the original bytes, so that an encoded slash differs from a real one, and an encoded NUL
 * is refused instead of ending a string. Invariant: decoded text contains neither NUL nor invalid UTF-8.
 */
#include "wire/protocol/http.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <strings.h>

#include "base/str.h"
#include "wire/json.h"

#define JSON_MEMBERS_MAX 512u

void http_split_target(const char *target, Slice *ret_path, Slice *ret_query)
{
        size_t len = strcspn(target, "#"), path_len = strcspn(target, "?#");

        *ret_path = (Slice) { target, path_len };
        *ret_query =
                path_len < len ? (Slice) { target + path_len + 1, len - path_len - 1 } : (Slice) { target + len, 0 };
}

static int hex_digit(char c)
{
        if (c >= '0' && c <= '9')
                return c - '0';
        if ((c | 0x20) >= 'a' && (c | 0x20) <= 'f')
                return (c | 0x20) - 'a' + 10;
        return -1;
}

int http_decode(const char *s, size_t len, bool plus_is_space, char **ret)
{
        AUTO(freep) char *out = malloc(len + 1);
        size_t n = 0;

        if (!out)
                return -ENOMEM;
        for (size_t i = 0; i < len; i++) {
                int high, low;

                if (s[i] != '%') {
                        out[n++] = plus_is_space && s[i] == '+' ? ' ' : s[i];
                        continue;
                }
                if (len - i < 3)
                        return -EINVAL;
                high = hex_digit(s[i + 1]);
                low = hex_digit(s[i + 2]);
                if (high < 0 || low < 0)
                        return -EINVAL;
                out[n++] = (char) (high << 4 | low);
                i += 2;
        }
        out[n] = '\0';
        if (!json_is_utf8(out, n)) /* also refuses NUL */
                return -EINVAL;
        *ret = TAKE(out);
        return 0;
}

int http_form_next(Slice *rest, char **ret_name, char **ret_value)
{
        AUTO(freep) char *name = NULL;
        const char *end, *equals;
        char *value = NULL;
        size_t len;
        int r;

        *ret_name = *ret_value = NULL;
        while (rest->len > 0 && rest->data[0] == '&')
                *rest = (Slice) { rest->data + 1, rest->len - 1 };
        if (rest->len == 0)
                return 0;
        end = memchr(rest->data, '&', rest->len);
        len = end ? (size_t) (end - rest->data) : rest->len;
        equals = memchr(rest->data, '=', len);
        r = http_decode(rest->data, equals ? (size_t) (equals - rest->data) : len, true, &name);
        if (r < 0)
                return r;
        *ret_name = TAKE(name);
        r = equals ? http_decode(equals + 1, len - (size_t) (equals + 1 - rest->data), true, &value)
                   : http_decode("", 0, true, &value);
        if (r < 0)
                return r;
        *ret_value = value;
        *rest = (Slice) { rest->data + len, rest->len - len };
        return 1;
}

bool http_is_media_type(const char *header, const char *type)
{
        size_t n = strlen(type);

        if (!header)
                return false;
        header += strspn(header, " \t");
        return strncasecmp(header, type, n) == 0 && (header[n] == '\0' || strchr("; \t", header[n]));
}

/* Copies a token or a quoted string; returns what follows it. */
static const char *copy_value(const char *p, char *to)
{
        if (*p != '"') {
                size_t n = strcspn(p, "; \t");

                *(char *) mempcpy(to, p, n) = '\0';
                return p + n;
        }
        for (p++; *p && *p != '"'; p++) {
                p += p[0] == '\\' && p[1];
                *to++ = *p;
        }
        *to = '\0';
        return p;
}

int http_get_parameter(const char *header, const char *name, char **ret)
{
        AUTO(freep) char *value = malloc(strlen(header) + 1);

        if (!value)
                return -ENOMEM;
        for (const char *p = strchr(header, ';'); p; p = strchr(p, ';')) {
                const char *key = p + 1 + strspn(p + 1, " \t");
                size_t n = strcspn(key, "=;");

                p = key + n;
                if (*p != '=')
                        continue;
                p = copy_value(p + 1, value);
                if (n == strlen(name) && strncasecmp(key, name, n) == 0) {
                        *ret = TAKE(value);
                        return 0;
                }
        }
        return -ENOENT;
}

/* text[i] is the quote that begins a string. Returns what is between the quotes, and moves `i` past the string. */
static Slice skip_string(const char *text, size_t len, size_t *i)
{
        size_t start = ++*i;

        while (*i < len && text[*i] != '"')
                *i += text[*i] == '\\' ? 2 : 1;
        if (*i >= len) {
                *i = len;
                return (Slice) { text + start, len - start };
        }
        return (Slice) { text + start, (*i)++ - start };
}

static bool slice_eq(const Slice *a, const Slice *b)
{
        return a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

bool http_json_find_duplicate(const char *text, size_t len, Slice *ret_name)
{
        Slice names[JSON_MEMBERS_MAX];
        size_t n = 0, i = 0;
        unsigned depth = 0;

        while (i < len) {
                Slice string;

                if (text[i] != '"') {
                        if (text[i] == '{' || text[i] == '[')
                                depth++;
                        else if ((text[i] == '}' || text[i] == ']') && depth > 0)
                                depth--;
                        i++;
                        continue;
                }
                string = skip_string(text, len, &i);
                while (i < len && strchr(" \t\r\n", text[i]) && text[i])
                        i++;
                if (depth != 1 || i >= len || text[i] != ':') /* a value, or a member of an inner object */
                        continue;
                for (size_t k = 0; k < n; k++)
                        if (slice_eq(&names[k], &string)) {
                                *ret_name = string;
                                return true;
                        }
                if (n < JSON_MEMBERS_MAX) /* requests with more members are refused later */
                        names[n++] = string;
        }
        return false;
}

int http_normalize_filename(const char *name, char **ret)
{
        const char *base = name;
        char *out;

        for (const char *p = name; *p; p++)
                if (*p == '/' || *p == '\\')
                        base = p + 1;
        if (!*base || str_eq(base, ".") || str_eq(base, ".."))
                return -EINVAL;
        if (strlen(base) > NAME_MAX)
                return -ENAMETOOLONG;
        out = strdup(base);
        if (!out)
                return -ENOMEM;
        for (char *p = out; *p; p++)
                if (!((*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') || (*p >= '0' && *p <= '9') ||
                      strchr("_.-", *p)))
                        *p = '_';
        *ret = out;
        return 0;
}

/* `s` follows the name of a coding. */
static bool has_zero_weight(const char *s)
{
        s += strspn(s, " \t;");
        if (strncasecmp(s, "q=0", 3) != 0)
                return false;
        s += 3 + strspn(s + 3, ".0");
        return *s < '1' || *s > '9';
}

bool http_accepts_encoding(const char *header, const char *coding)
{
        for (const char *s = header; s; s = strchr(s, ',')) {
                size_t n;

                s += strspn(s, ", \t");
                n = strcspn(s, ",; \t");
                if (n == strlen(coding) && strncasecmp(s, coding, n) == 0)
                        return !has_zero_weight(s + n);
        }
        return false;
}

void http_merge_slashes(char *target)
{
        const char *from = target;
        char *to = target;

        for (; *from && *from != '?'; from++)
                if (from[0] != '/' || from[1] != '/')
                        *to++ = *from;
        (void) memmove(to, from, strlen(from) + 1);
}

int http_redirect_to_https(const char *head, char **ret)
{
        const char *target = strchr(head, ' '), *host = strcasestr(head, "\r\nHost:");
        int n_target = 0, n_host;

        if (!target || *++target != '/' || !host)
                return -EINVAL;
        while (target[n_target] > ' ' && target[n_target] <= '~')
                n_target++;
        host += strlen("\r\nHost:");
        host += strspn(host, " \t");
        n_host = (int) strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]");
        if (target[n_target] != ' ' || n_host == 0 || host[n_host] != '\r')
                return -EINVAL;
        return str_printf(ret,
                          "HTTP/1.1 %s\r\nLocation: https://%.*s%.*s\r\nConnection: close\r\nContent-Length: 0\r\n\r\n",
                          str_skip(head, "GET ") ? "301 Moved Permanently" : "308 Permanent Redirect", n_host, host,
                          n_target, target);
}
