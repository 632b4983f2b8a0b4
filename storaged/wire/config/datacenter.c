/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses and edits datacenter.cfg. Option values become JSON strings, except where Proxmox VE's API returns a number or
 * an object.
 */
#include "wire/config/datacenter.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/textfile.h"
#include "base/try.h"
#include "wire/config/bwlimit.h"
#include "wire/config/ha-config.h"
#include "wire/json-literal.h"
#include "wire/network.h"

#define USE_POLICY \
        MSG(USE_SHUTDOWN_POLICY_CONDITIONAL, "use shutdown_policy= with conditional, freeze, failover or migrate")

/* Returns whether the key's value has the form "a=1,b=2". */
static bool is_object(const char *key)
{
        static const char *const keys[] = { "crs",         "ha",        "migration", "next-id",         "notify",
                                            "replication", "tag-style", "u2f",       "user-tag-access", "webauthn" };

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (str_eq(key, keys[i]))
                        return true;
        return false;
}

static void add_list(json_object *to, const char *key, char *text)
{
        AUTO_JSON *list = json_array();

        while (text)
                json_array_append(list, json_string(strsep(&text, ";")));
        JSON_SET(to, J_VALUE(key, TAKE(list)));
}

static void add_value(json_object *to, const char *key, char *text)
{
        bool is_numeric = str_eq(key, "max_workers") || str_eq(key, "lower") || str_eq(key, "upper");
        int64_t number;

        if (str_eq(key, "registered-tags") || str_eq(key, "user-allow-list")) {
                add_list(to, key, text);
                return;
        }
        if (is_numeric && parse_i64(text, &number) == 0) {
                JSON_SET(to, J_INT(key, number));
                return;
        }
        JSON_SET(to, J_STRING(key, text));
}

static void add_object(json_object *to, const char *key, char *text)
{
        AUTO_JSON *o = json_empty_object();

        while (text) {
                char *value = strsep(&text, ","), *name = strsep(&value, "=");

                if (value)
                        add_value(o, name, value);
                else
                        JSON_SET(o, J_TEXT("type", name)); /* a bare value, as in "migration: secure" */
        }
        JSON_SET(to, J_VALUE(key, TAKE(o)));
}

typedef struct Reader {
        const OptionsFormat *format;
        json_object *options, *lines; /* map each key to its value, and to its line number */
        IgnoredLines *ignored;
} Reader;

static int note_option(const Reader *p, unsigned number, const char *key, const char *value)
{
        const char *reason = p->format->check(key, value);
        unsigned earlier = (unsigned) json_get_uint(p->lines, key, 0);

        if (reason) {
                TRY(ignored_add(p->ignored, number, MSG(IS_IGNORED, "'%.64s' is ignored: %s"), key, reason));
                JSON_SET(p->lines, J_UINT(key, number));
                return 0;
        }
        if (earlier > 0 &&
            ignored_add(p->ignored, earlier, MSG(IGNORED_LINE_REPLACES, "'%.64s' is ignored: line %u replaces it"), key,
                        number) < 0)
                return -ENOMEM;
        JSON_SET(p->lines, J_UINT(key, number));
        return 0;
}

/* Parses one line. Messages never quote a value, because the value of http_proxy has a password. */
static int add_line(const Reader *p, const TextLine *line, unsigned number)
{
        AUTO(freep) char *copy = xstrndup(line->s, line->len);
        char *key, *value;

        key = copy + strspn(copy, " \t");
        if (*key == '#' || (size_t) (key - copy) == line->len)
                return 0;
        value = key + strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789_-");
        if (value == key || *value != ':')
                return ignored_add(p->ignored, number,
                                   MSG(LINE_IGNORED_WRITE_KEY, "this line is ignored: write 'key: value', with the key "
                                                               "in lower case and no blank before the colon"));
        *value++ = '\0';
        value += strspn(value, " \t");
        if (key != copy && !p->format->allows_indent)
                return ignored_add(p->ignored, number,
                                   MSG(IGNORED_REMOVE_BLANKS, "'%.64s' is ignored: remove the blanks before it"), key);
        TRY(note_option(p, number, key, value));
        if (is_object(key)) {
                add_object(p->options, key, value);
                return 0;
        }
        add_value(p->options, key, value);
        return 0;
}

int datacenter_parse(const char *text, size_t len, const OptionsFormat *format, json_object **ret,
                     IgnoredLines *ignored)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO_JSON *options = json_empty_object(), *lines = json_empty_object();
        const Reader reader = { format, options, lines, ignored };

        TRY(textfile_read(text, len, TEXTFILE_TRIM, &file));
        if (file.nul_line > 0)
                TRY(ignored_add(ignored, file.nul_line, TEXTFILE_NUL_MESSAGE, file.nul_line));
        for (size_t i = 0; i < file.n_lines; i++)
                TRY(add_line(&reader, &file.lines[i], (unsigned) i + 1));
        *ret = TAKE(options);
        return 0;
}

/* Checks an option against the keys of Proxmox VE 8 and 9. Only the values that storaged uses are checked. */
static const char *check_datacenter(const char *key, const char *value)
{
        static const char *const keys[] = { "bwlimit",
                                            "consent-text",
                                            "console",
                                            "description",
                                            "email_from",
                                            "fencing",
                                            "http_proxy",
                                            "keyboard",
                                            "language",
                                            "location",
                                            "mac_prefix",
                                            "max_workers",
                                            "migration_unsecure",
                                            "registered-tags" };
        enum ha_shutdown_policy policy;

        if (str_eq(key, "ha") && ha_shutdown_policy_parse(value, &policy) < 0)
                return USE_POLICY;
        if (str_eq(key, "bwlimit") && !bwlimit_is_valid(value))
                return MSG(USE_LIST_LIKE_DEFAULT_MOVE_CLONE,
                           "use a list like default=10240,move=5120, of clone, default, migration, move and restore");
        if (str_eq(key, "backup-scratch"))
                return value[0] == '/' ? NULL : MSG(USE_ABSOLUTE_DIRECTORY, "use the absolute path of a directory");
        if (str_eq(key, "fencing") && (str_eq(value, "auto") || str_eq(value, "manual")))
                return MSG(STORAGED_FENCING_SET_CLUSTER_CFG, "storaged's fencing is set in cluster.cfg");
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (str_eq(key, keys[i]))
                        return NULL;
        return is_object(key) ? NULL : MSG(NO_SUCH_KEY, "there is no such key");
}

/* Proxmox VE reads indented lines, too. */
const OptionsFormat datacenter_format = { .allows_indent = true, .check = check_datacenter };

/* --- validating options and writing them to the file */

static bool is_migration(const char *value)
{
        char copy[256], *rest = copy;
        unsigned n_types = 0, n_networks = 0;

        if ((size_t) snprintf(copy, sizeof(copy), "%s", value) >= sizeof(copy))
                return false;
        while (rest) {
                const char *part = strsep(&rest, ","), *network = str_skip(part, "network=");
                const char *type = str_skip(part, "type=") ?: part;

                if (network && strchr(network, '/') && network_is_valid(network))
                        n_networks++;
                else if (str_eq(type, "secure") || str_eq(type, "insecure"))
                        n_types++;
                else
                        return false;
        }
        return n_types <= 1 && n_networks <= 1;
}

/* Validates a new value of `ha`. This is stricter than the reader, which skips what a later Proxmox VE may add. */
static bool is_ha(const char *value)
{
        const char *rest = str_skip(value, "shutdown_policy=") ? value + strcspn(value, ",") : value;

        rest += rest != value && *rest == ',';
        return str_eq(rest, "overcommit=0") || str_eq(rest, "overcommit=1") || (rest != value && !*rest);
}

/* Validates a new value of `next-id`, with the limits of Proxmox VE. */
static bool is_id_range(const char *value)
{
        AUTO(strlist_deinit) StrList parts = STRLIST_INIT;
        int64_t lower = 100, upper = 1000000;

        if (strlist_split(&parts, value, ",") < 0 || parts.n == 0 || parts.n > 2)
                return false;
        VEC_EACH (part, &parts) {
                const char *low = str_skip(*part, "lower="), *number = low ?: str_skip(*part, "upper=");

                if (!number || parse_i64(number, low ? &lower : &upper) < 0)
                        return false;
        }
        return lower >= 100 && lower < upper && upper <= 1000000000;
}

const char *datacenter_check_option(const char *key, const char *value)
{
        if (str_has_control(value))
                return MSG(REMOVE_CONTROL_CHARACTERS, "remove its control characters");
        if (str_eq(key, "migration") && !is_migration(value))
                return MSG(USE_SECURE_INSECURE,
                           "use secure or insecure, and optionally a network: secure,network=10.0.0.0/24");
        if (str_eq(key, "ha") && !is_ha(value))
                return USE_POLICY;
        if (str_eq(key, "http_proxy") && (!str_skip(value, "http://") || strchr(value, ' ')))
                return MSG(USE_PROXY_URL, "use http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT");
        if (str_eq(key, "next-id") && !is_id_range(value))
                return MSG(USE_ID_RANGE, "use lower=N,upper=M, where N is at least 100, and M is larger");
        return check_datacenter(key, value);
}

static bool sets_any(const TextLine *line, const struct storaged_pair *pairs, size_t n_pairs)
{
        for (size_t i = 0; i < n_pairs; i++) {
                const char *rest = str_skip(line->s + strspn(line->s, " \t"), pairs[i].key);

                if (rest && *rest == ':')
                        return true;
        }
        return false;
}

int datacenter_edit(const char *text, size_t len, const struct storaged_pair *pairs, size_t n_pairs, StrBuf *ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        int r = textfile_read(text, len, 0, &file);

        strbuf_adds(ret, "");
        for (size_t i = 0; r >= 0 && i < file.n_lines; i++)
                if (!sets_any(&file.lines[i], pairs, n_pairs))
                        strbuf_add(ret, file.lines[i].s, file.lines[i].len + 1); /* with its newline */
        for (size_t i = 0; i < n_pairs; i++)
                if (pairs[i].value)
                        strbuf_addf(ret, "%s: %s\n", pairs[i].key, pairs[i].value);
        if (r < 0)
                return r;
        return strbuf_error(ret);
}
