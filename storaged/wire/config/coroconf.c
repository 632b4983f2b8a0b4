/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes corosync.conf. The syntax is Corosync's: a line opens a section, closes one, or is `KEY: VALUE`, and
 * only whole lines are comments. Unknown keys and sections are kept.
 */
#include "wire/config/coroconf.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

#include "base/message.h"
#include "base/parse.h"
#include "base/try.h"

#define DEPTH_MAX 6
#define KEY_SIZE 32

static bool is_section(const json_object *o)
{
        return json_object_is_type(o, json_type_object);
}

static size_t count(const json_object *o)
{
        return json_object_is_type(o, json_type_array) ? json_object_array_length(o) : 0;
}

static bool is_list_key(const char *key)
{
        return str_eq(key, "node") || str_eq(key, "interface");
}

/* Adds a member to the section, and takes the reference to `value`. A repeated key becomes an array. */
static int add(json_object *section, const char *key, json_object *value)
{
        AUTO_JSON *owned = value;
        AUTO_JSON *old = json_object_get(json_get(section, key));

        if (!value)
                return -ENOMEM;
        if (!old && !is_list_key(key))
                return json_add(section, key, TAKE(owned));
        if (!json_object_is_type(old, json_type_array)) {
                TRY(json_add_new(section, key, json_object_new_array()));
                if (old)
                        TRY(json_push(json_get(section, key), TAKE(old)));
        }
        return json_push(json_get(section, key), TAKE(owned));
}

static char *trim(char *s)
{
        for (size_t n = strlen(s); n > 0 && isspace((unsigned char) s[n - 1]); n--)
                s[n - 1] = '\0';
        while (isspace((unsigned char) *s))
                s++;
        return s;
}

enum line { LINE_EMPTY, LINE_VALUE, LINE_OPEN, LINE_CLOSE, LINE_INVALID };

/* Cuts the next line off *rest, in place. LINE_VALUE and LINE_OPEN have a key, and what follows their `:` or `{`. */
static enum line next_line(char **rest, const char **ret_key, const char **ret_value)
{
        char *line = trim(strsep(rest, "\n")), *separator = strpbrk(line, ":{");
        enum line kind;

        if (!*line || *line == '#')
                return LINE_EMPTY;
        if (!separator)
                return str_eq(line, "}") ? LINE_CLOSE : LINE_INVALID;
        kind = *separator == ':' ? LINE_VALUE : LINE_OPEN;
        *separator = '\0';
        *ret_key = trim(line);
        *ret_value = trim(separator + 1);
        return **ret_key && !strpbrk(*ret_key, " \t}") ? kind : LINE_INVALID;
}

static int parse_line(char **rest, json_object **open, size_t *depth)
{
        const char *key = NULL, *value = NULL;

        switch (next_line(rest, &key, &value)) {
        case LINE_EMPTY:
                return 0;
        case LINE_VALUE:
                if (is_list_key(key) || strchr(value, '{'))
                        return -EINVAL;
                return add(open[*depth], key, json_object_new_string(value));
        case LINE_OPEN:
                if (*value || *depth == DEPTH_MAX)
                        return -EINVAL;
                open[++*depth] = json_object_new_object();
                return add(open[*depth - 1], key, open[*depth]);
        case LINE_CLOSE:
                if (*depth == 0)
                        return -EINVAL;
                --*depth;
                return 0;
        default:
                return -EINVAL;
        }
}

int coroconf_parse(const char *text, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *copy = strdup(text);
        AUTO_JSON *conf = json_object_new_object();
        json_object *open[DEPTH_MAX + 1] = { conf };
        size_t depth = 0;
        char *rest = copy;

        if (!copy || !conf)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (unsigned number = 1; rest; number++) {
                int r = parse_line(&rest, open, &depth);

                if (r == -ENOMEM)
                        return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
                if (r < 0)
                        return error_set_param(err, r, "error0",
                                               MSG(COROSYNC_CONF_LINE, "corosync.conf, line %u: expected 'KEY: VALUE', "
                                                                       "'SECTION {', or the '}' of an open section"),
                                               number);
        }
        if (depth > 0)
                return error_set_param(err, -EINVAL, "error0",
                                       MSG(COROSYNC_CONF_CLOSING_MISSING, "corosync.conf: a closing '}' is missing"));
        if (!is_section(json_get(conf, "totem")) || coroconf_count_nodes(conf) == 0)
                return error_set_param(err, -EINVAL, "error0",
                                       MSG(COROSYNC_CONF_NEEDS_ONE_TOTEM,
                                           "corosync.conf needs one totem section and one nodelist with nodes"));
        *ret = TAKE(conf);
        return 0;
}

static bool is_loopback(const char *address)
{
        return str_skip(address, "127.") || str_eq(address, "::1") || str_eq(address, "localhost");
}

bool coroconf_is_alone(const char *text)
{
        AUTO(freep) char *copy = strdup(text);
        unsigned n_addresses = 0, n_nodes = 0;

        for (char *rest = copy; rest;) {
                const char *key = NULL, *value = NULL;
                unsigned link = 0;
                int end = 0;

                if (next_line(&rest, &key, &value) != LINE_VALUE || sscanf(key, "ring%u_addr%n", &link, &end) != 1 ||
                    key[end])
                        continue;
                if (!is_loopback(value))
                        return false;
                n_addresses++;
                n_nodes += link == 0;
        }
        return n_addresses > 0 && n_nodes <= 1;
}

uint64_t coroconf_scan_version(const char *text, size_t len)
{
        AUTO(freep) char *copy = strndup(text, len);

        for (char *rest = copy; rest;) {
                const char *key = NULL, *value = NULL;
                uint64_t version;

                if (next_line(&rest, &key, &value) == LINE_VALUE && str_eq(key, "config_version"))
                        return parse_u64(value, &version) >= 0 ? version : 0;
        }
        return 0;
}

/* --- formatting the configuration as text */

static const char *sort_key(json_object *o)
{
        const char *link = json_get_string(o, "linknumber");

        return link ? link : coroconf_get_name(o);
}

static int compare_sections(const void *a, const void *b)
{
        return strcmp(sort_key(*(json_object *const *) a), sort_key(*(json_object *const *) b));
}

static void format_section(StrBuf *b, json_object *section, int indent);

static void format_value(StrBuf *b, const char *key, json_object *value, int indent)
{
        if (json_object_is_type(value, json_type_array)) {
                if (is_list_key(key))
                        json_object_array_sort(value, compare_sections);
                for (size_t i = 0; i < count(value); i++)
                        format_value(b, key, json_object_array_get_idx(value, i), indent);
        } else if (is_section(value)) {
                strbuf_addf(b, "%*s%s {\n", indent, "", key);
                format_section(b, value, indent + 2);
                strbuf_addf(b, "%*s}\n%s", indent, "", indent == 0 ? "\n" : "");
        } else {
                strbuf_addf(b, "%*s%s: %s\n", indent, "", key, json_object_get_string(value));
        }
}

static void format_section(StrBuf *b, json_object *section, int indent)
{
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;

        json_object_object_foreach (section, key, value) {
                if (value && strlist_adds(&keys, key) < 0)
                        b->error = -ENOMEM;
        }
        strlist_sort(&keys);
        for (size_t i = 0; i < keys.n; i++)
                format_value(b, keys.items[i], json_get(section, keys.items[i]), indent);
}

char *coroconf_format(json_object *conf)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        format_section(&b, conf, 0);
        return strbuf_take(&b);
}

/* --- accessing the nodes, links and values of a configuration */

size_t coroconf_count_nodes(json_object *conf)
{
        return count(json_get(json_get(conf, "nodelist"), "node"));
}

json_object *coroconf_get_node(json_object *conf, size_t index)
{
        json_object *nodes = json_get(json_get(conf, "nodelist"), "node");

        return index < count(nodes) ? json_object_array_get_idx(nodes, index) : NULL;
}

json_object *coroconf_find_node(json_object *conf, const char *name)
{
        json_object *node, *by_address = NULL;

        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++) {
                if (str_eq(coroconf_get_name(node), name))
                        return node;
                for (unsigned link = 0; !by_address && link < COROCONF_LINKS; link++)
                        if (str_eq(coroconf_get_address(node, link), name))
                                by_address = node;
        }
        return by_address;
}

json_object *coroconf_find_interface(json_object *conf, unsigned link)
{
        json_object *all = json_get(json_get(conf, "totem"), "interface");

        for (size_t i = 0; i < count(all); i++) {
                json_object *o = json_object_array_get_idx(all, i);

                if (coroconf_get_number(o, "linknumber", coroconf_get_number(o, "ringnumber", 0)) == link)
                        return o;
        }
        return NULL;
}

json_object *coroconf_get_device(json_object *conf)
{
        return json_get(json_get(conf, "quorum"), "device");
}

const char *coroconf_get_name(json_object *node)
{
        const char *name = json_get_string(node, "name");

        if (name)
                return name;
        return coroconf_get_address(node, 0) ?: "";
}

const char *coroconf_get_address(json_object *node, unsigned link)
{
        char key[KEY_SIZE];

        (void) snprintf(key, sizeof(key), "ring%u_addr", link);
        return json_get_string(node, key);
}

uint64_t coroconf_get_number(json_object *section, const char *key, uint64_t dflt)
{
        const char *text = json_get_string(section, key);
        uint64_t value;

        return text && parse_u64(text, &value) >= 0 ? value : dflt;
}

uint64_t coroconf_get_votes(json_object *node)
{
        return coroconf_get_number(node, "quorum_votes", 1);
}

uint64_t coroconf_get_version(json_object *conf)
{
        return coroconf_get_number(json_get(conf, "totem"), "config_version", 0);
}

bool coroconf_has_link(json_object *conf, unsigned link)
{
        return coroconf_get_address(coroconf_get_node(conf, 0), link) != NULL;
}

int coroconf_set_number(json_object *section, const char *key, uint64_t value)
{
        char text[KEY_SIZE];

        (void) snprintf(text, sizeof(text), "%" PRIu64, value);
        return json_add_string(section, key, text);
}

int coroconf_set_address(json_object *node, unsigned link, const char *address)
{
        char key[KEY_SIZE];

        (void) snprintf(key, sizeof(key), "ring%u_addr", link);
        if (!address)
                json_object_object_del(node, key);
        return json_add_string(node, key, address);
}

json_object *coroconf_append(json_object *section, const char *key)
{
        json_object *item = json_object_new_object();

        return add(section, key, item) < 0 ? NULL : item;
}

void coroconf_remove(json_object *section, const char *key, const json_object *item)
{
        json_object *all = json_get(section, key);

        for (size_t i = 0; i < count(all); i++)
                if (json_object_array_get_idx(all, i) == item) {
                        (void) json_object_array_del_idx(all, i, 1);
                        return;
                }
}
