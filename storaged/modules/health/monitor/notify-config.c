/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses notifications.cfg, which has the grammar of storage.cfg. Properties that Proxmox VE's notification targets
 * also have use the same names and defaults.
 */
#include "modules/health/monitor/notify-config.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/config/section.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/network.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SEPARATORS ", "
#define VALUE_MAX 4096u

/* --- validating and matching property values */

bool notify_config_allows(const NotifyConfig *c, const char *address)
{
        return networks_have(&c->metrics_from, address);
}

static bool has_only(const char *text, const char *characters)
{
        return *text && text[strspn(text, characters)] == '\0';
}

bool notify_name_is_valid(const char *name)
{
        return has_only(name, LETTERS "-_.") && isalnum((unsigned char) *name) && strlen(name) <= 32;
}

static bool is_host(const char *text)
{
        return has_only(text, LETTERS "-_.") || (network_is_valid(text) && !strchr(text, '/'));
}

static bool is_mailbox(const char *text)
{
        size_t local = strspn(text, LETTERS ".!#$%&'*+-/=?^_`{|}~");

        return local > 0 && text[local] == '@' && has_only(text + local + 1, LETTERS "-.") && strlen(text) < 255;
}

static bool is_url(const char *text)
{
        const char *rest = str_skip(text, str_skip(text, "https") ? "https://" : "http://");

        return rest && *rest && *rest != '/' && !strchr(rest, ' ');
}

static bool is_path(const char *text)
{
        return *text == '/';
}

static bool is_boolean(const char *text)
{
        bool value;

        return parse_bool(text, &value) >= 0;
}

static bool is_mode(const char *text)
{
        return str_eq(text, "tls") || str_eq(text, "starttls") || str_eq(text, "insecure");
}

static bool is_severity(const char *text)
{
        return str_eq(text, "warning") || str_eq(text, "error");
}

/* --- defining and checking the properties of each section type */

enum { WEBHOOK = 1, SMTP = 2, SCRIPT = 4, SETTINGS = 8, ANY_TARGET = WEBHOOK | SMTP | SCRIPT };

typedef struct NotifyProperty {
        const char *key;
        unsigned types;
        /* validates a value; if NULL, any text is valid, or a number if `max` is set */
        bool (*is_valid)(const char *text);
        const char *expected;
        uint64_t min, max;
        bool is_required, is_secret, is_list;
} NotifyProperty;

static const NotifyProperty properties[] = {
        { "comment", ANY_TARGET },
        { "disable", ANY_TARGET, is_boolean, "0 or 1" },
        { "severity", ANY_TARGET, is_severity, "warning or error" },
        { "url", WEBHOOK, is_url, MSG(URL_BEGINS_HTTP_HTTPS, "a URL that begins with http:// or https://"),
          .is_required = true },
        { "authorization", WEBHOOK, .is_secret = true },
        { "ca-file", WEBHOOK | SMTP, is_path, "an absolute path" },
        { "server", SMTP, is_host, MSG(HOST_NAME_IP_ADDRESS, "a host name or an IP address"), .is_required = true },
        { "port", SMTP, .min = 1, .max = 65535 },
        { "mode", SMTP, is_mode, "tls, starttls or insecure" },
        { "username", SMTP },
        { "password", SMTP, .is_secret = true },
        { "from-address", SMTP, is_mailbox, "an email address", .is_required = true },
        { "mailto", SMTP, is_mailbox, MSG(EMAIL_ADDRESSES_SEPARATED_COMMAS, "email addresses, separated by commas"),
          .is_required = true, .is_list = true },
        { "path", SCRIPT, is_path, "an absolute path", .is_required = true },
        { "always", SETTINGS, is_boolean, "0 or 1" },
        { "interval", SETTINGS, .min = 1, .max = 3600 },
        { "delay", SETTINGS, .max = 86400 },
        { "repeat", SETTINGS, .max = 2592000 },
        { "full", SETTINGS, .min = 10, .max = 100 },
        { "metrics-from", SETTINGS, network_is_valid,
          MSG(IP_ADDRESSES_NETWORKS, "IP addresses or networks such as 192.0.2.0/24"), .is_list = true },
        { 0 },
};

static unsigned type_from_name(const char *name)
{
        static const char *const names[] = { "webhook", "smtp", "script", NOTIFY_SETTINGS_TYPE };

        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
                if (str_eq(name, names[i]))
                        return 1u << i;
        return 0;
}

static const NotifyProperty *property_find(const char *type, const char *key)
{
        for (const NotifyProperty *p = properties; p->key; p++)
                if (str_eq(p->key, key) && (p->types & type_from_name(type)))
                        return p;
        return NULL;
}

static bool is_valid_list(const NotifyProperty *p, const char *value)
{
        AUTO(strlist_deinit) StrList items = STRLIST_INIT;

        if (strlist_split(&items, value, SEPARATORS) < 0)
                return false;
        for (size_t i = 0; i < items.n; i++)
                if (!p->is_valid(items.items[i]))
                        return false;
        return items.n > 0;
}

int notify_check_property(const char *type, const char *key, const char *value, struct storaged_error *err)
{
        const NotifyProperty *p = property_find(type, key);
        char shown[80];
        uint64_t n;

        if (!p)
                return error_set_param(err, -EINVAL, key, MSG(TYPE_HAS_NO_PROPERTY, "type '%s' has no property '%s'"),
                                       type, str_show(key, strlen(key), shown, sizeof(shown)));
        if (!value)
                return 0;
        if (!*value || strlen(value) > VALUE_MAX || str_has_control(value))
                return error_set_param(
                        err, -EINVAL, key,
                        MSG(INVALID_EXPECTED_ONE_LINE_BYTES, "invalid %s: expected one line of 1 to %u bytes"), key,
                        VALUE_MAX);
        (void) str_show(value, strlen(value), shown, sizeof(shown));
        const bool is_bad_number = p->max && (parse_u64(value, &n) < 0 || n < p->min || n > p->max);
        if (is_bad_number)
                return error_set_param(
                        err, -EINVAL, key,
                        MSG(INVALID_EXPECTED_NUMBER, "invalid %s '%s': expected a number from %" PRIu64 " to %" PRIu64),
                        key, shown, p->min, p->max);
        if (p->is_valid && !(p->is_list ? is_valid_list(p, value) : p->is_valid(value)))
                return error_set_param(err, -EINVAL, key, MSG(INVALID_EXPECTED, "invalid %s '%s': expected %s"), key,
                                       shown, p->expected);
        return 0;
}

int notify_check_target(json_object *target, struct storaged_error *err)
{
        const char *type = json_get_string(target, "type");

        for (const NotifyProperty *p = properties; p->key; p++)
                if (p->is_required && (p->types & type_from_name(type)) && !json_get(target, p->key))
                        return error_set_param(err, -EINVAL, p->key,
                                               MSG(TARGET_TYPE_NEEDS, "a target of type '%s' needs '%s'"), type,
                                               p->key);
        if (json_get(target, "username") && !json_get(target, "password"))
                return error_set_param(
                        err, -EINVAL, "password",
                        MSG(TARGET_USERNAME_NEEDS_PASSWORD, "a target with 'username' needs 'password'"));
        return 0;
}

static uint64_t get_number(json_object *section, const char *key, uint64_t dflt)
{
        const char *text = json_get_string(section, key);
        uint64_t n;
        bool is_set;

        if (text && parse_bool(text, &is_set) >= 0)
                return is_set;
        return text && parse_u64(text, &n) >= 0 ? n : dflt;
}

bool notify_target_is_usable(json_object *target)
{
        return target && !json_get(target, "error") && !get_number(target, "disable", 0);
}

json_object *notify_target_to_json(json_object *target)
{
        AUTO_JSON *o = json_empty_object();

        json_object_object_foreach (target, key, value) {
                const NotifyProperty *p = property_find(json_get_string(target, "type"), key);
                bool is_number = p && (p->max || p->is_valid == is_boolean);

                if (p && p->is_secret)
                        continue;
                JSON_SET(o, is_number ? J_UINT(key, get_number(target, key, 0)) : J_VALUE(key, json_object_get(value)));
        }
        return TAKE(o);
}

/* --- parsing notifications.cfg, and looking up its targets */

json_object *notify_config_find(const NotifyConfig *c, const char *name)
{
        for (size_t i = 0; i < json_object_array_length(c->targets); i++)
                if (str_eq(json_get_string(json_object_array_get_idx(c->targets, i), "name"), name))
                        return json_object_array_get_idx(c->targets, i);
        return NULL;
}

static int warn(NotifyConfig *c, unsigned line, const char *text)
{
        return ignored_add(&c->ignored, line, "%s", text);
}

static int read_pair(NotifyConfig *c, const char *type, const SectionPair *pair, json_object *to)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const NotifyProperty *p = property_find(type, pair->key);
        const char *earlier = json_get_string(to, pair->key);
        AUTO(freep) char *joined = NULL;

        if (!p) /* the key is not shown: it may be a password on a line of its own */
                return warn(c, pair->line, MSG(UNKNOWN_PROPERTY_IGNORED, "unknown property; it is ignored"));
        if (notify_check_property(type, pair->key, strlen(pair->value) == pair->value_len ? pair->value : "", &err) <
            0) {
                JSON_SET(to, J_STRING("error", err.text));
                return warn(c, pair->line, err.text);
        }
        if (!p->is_list && earlier &&
            warn(c, pair->line,
                 MSG(PROPERTY_REPEATED_EARLIER_LINE, "this property is repeated; its earlier line is ignored")) < 0)
                return -ENOMEM;
        if (p->is_list && earlier)
                joined = xasprintf("%s,%s", earlier, pair->value);
        JSON_SET(to, J_STRING(pair->key, joined ? joined : pair->value));
        return 0;
}

static int read_pairs(NotifyConfig *c, const Section *s, json_object *to)
{
        for (size_t i = 0; i < s->n_pairs; i++)
                TRY(read_pair(c, s->type, &s->pairs[i], to));
        return 0;
}

static int read_target(NotifyConfig *c, const Section *s)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *target = json_empty_object();

        if (!(type_from_name(s->type) & ANY_TARGET))
                return warn(c, s->line, MSG(UNKNOWN_TYPE_SECTION, "unknown type of section; it is ignored"));
        if (!notify_name_is_valid(s->id) || notify_config_find(c, s->id))
                return warn(c, s->line, MSG(INVALID_REPEATED_NAME, "invalid or repeated name; the section is ignored"));
        if (json_object_array_length(c->targets) >= NOTIFY_TARGETS_MAX)
                return warn(c, s->line, MSG(TOO_MANY_TARGETS, "too many targets; the section is ignored"));
        JSON_SET(target, J_STRING("name", s->id), J_STRING("type", s->type));
        if (read_pairs(c, s, target) < 0)
                return -ENOMEM;
        if (!json_get(target, "error") && notify_check_target(target, &err) < 0) {
                JSON_SET(target, J_STRING("error", err.text));
                TRY(warn(c, s->line, err.text));
        }
        c->n_usable += notify_target_is_usable(target);
        json_array_append(c->targets, TAKE(target));
        return 0;
}

void notify_config_add_builtin(NotifyConfig *c, const char *name, const char *script)
{
        AUTO_JSON *target = json_empty_object();

        if (notify_config_find(c, name))
                return;
        JSON_SET(target, J_STRING("name", name), J_STRING("type", "script"), J_STRING("path", script),
                 J_STRING("comment", "built in"));
        c->n_usable++;
        json_array_append(c->targets, TAKE(target));
}

static int take_settings(NotifyConfig *c, json_object *settings)
{
        const char *networks = json_get_string(settings, "metrics-from");

        c->is_always = get_number(settings, "always", 0);
        c->interval_s = get_number(settings, "interval", 60);
        c->delay_s = get_number(settings, "delay", 50);
        c->repeat_s = get_number(settings, "repeat", 14400);
        c->full_percent = get_number(settings, "full", 85);
        return networks ? strlist_split(&c->metrics_from, networks, SEPARATORS) : 0;
}

int notify_config_parse(const char *text, size_t len, NotifyConfig *ret)
{
        AUTO(notify_config_deinit) NotifyConfig c = { .targets = json_array() };
        AUTO(section_file_deinit) SectionFile file = SECTION_FILE_INIT;
        AUTO(textfile_deinit) TextFile lines = TEXTFILE_INIT;
        AUTO_JSON *settings = json_empty_object();
        bool has_settings = false;

        TRY(textfile_read(text, len, 0, &lines));
        TRY(section_file_parse(&lines, &file));
        if (lines.nul_line > 0)
                TRY(ignored_add(&c.ignored, lines.nul_line, TEXTFILE_NUL_MESSAGE, lines.nul_line));
        /* The parser's own warnings are not shown, since they quote the line, which may hold a password. */
        for (size_t i = 0; i < file.n_warnings; i++)
                TRY(warn(&c, file.warnings[i].line,
                         MSG(EXPECTED_TYPE_NAME_AFTER_EMPTY_PROPERTY,
                             "expected 'type: name' after an empty line, or an indented property")));
        for (size_t i = 0; i < file.n_sections; i++) {
                const Section *s = &file.sections[i];

                if (type_from_name(s->type) != SETTINGS)
                        TRY(read_target(&c, s));
                else if (has_settings)
                        TRY(warn(&c, s->line,
                                 MSG(REPEATED_SETTINGS_SECTION_IGNORED, "repeated settings; the section is ignored")));
                else
                        TRY(read_pairs(&c, s, settings));
                has_settings |= type_from_name(s->type) == SETTINGS;
        }
        TRY(take_settings(&c, settings));
        *ret = c;
        c = (NotifyConfig) { 0 };
        return 0;
}

void notify_config_deinit(NotifyConfig *c)
{
        json_object_put(TAKE(c->targets));
        ignored_deinit(&c->ignored);
        strlist_deinit(&c->metrics_from);
}
