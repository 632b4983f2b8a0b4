/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses QEMU's command line. An option's value is either JSON or a comma-separated list of KEY=VALUE. In such a list,
 * a literal comma is doubled, and the first key may be omitted.
 */
#include "wire/qemu-args.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Appends the first item of a list, and returns the rest of the list. */
static const char *add_item(StrBuf *item, const char *text)
{
        for (;;) {
                const char *end = strchrnul(text, ',');
                const bool is_doubled = end[0] == ',' && end[1] == ',';

                strbuf_add(item, text, (size_t) (end - text) + is_doubled);
                if (!is_doubled)
                        return end + (end[0] == ',');
                text = end + 2;
        }
}

static int parse_list(const char *text, const char *implied, json_object *ret)
{
        int r = 0;

        for (; r >= 0 && *text; implied = NULL) {
                AUTO(strbuf_deinit) StrBuf item = STRBUF_INIT;
                char *value;

                text = add_item(&item, text);
                r = strbuf_error(&item);
                if (r < 0 || item.len == 0)
                        continue;
                value = strchr(item.data, '=');
                if (value)
                        *value++ = '\0';
                if (!value && implied) {
                        JSON_SET(ret, J_STRING(implied, item.data));
                        r = 0;
                } else {
                        JSON_SET(ret, J_STRING(item.data, value ?: "on"));
                        r = 0;
                }
        }
        return r;
}

static bool is_server(json_object *list)
{
        const char *value = json_get_string(list, "server");

        return str_eq(value, "on") || str_eq(value, "yes") || str_eq(value, "true");
}

/* Returns the string under `key`, or else that under `fallback_key`. */
static const char *get_either(json_object *list, const char *key, const char *fallback_key)
{
        const char *value = json_get_string(list, key);

        return value ?: json_get_string(list, fallback_key);
}

/* Returns whether the option defines a QMP monitor. QEMU 11.1 deprecates -mon in favour of -object. */
static bool is_control_monitor(const char *option, json_object *list)
{
        if (str_eq(option, "object"))
                return str_eq(get_either(list, "qom-type", ""), "monitor-qmp");
        return str_eq(option, "mon") && str_eq(json_get_string(list, "mode"), "control");
}

static void push_text(json_object *array, const char *text)
{
        if (text)
                json_array_append(array, json_string(text));
}

static void add_drive(json_object *files, const char *value, json_object *list)
{
        AUTO(freep) char *name = NULL;
        const char *pool = get_either(list, "pool", "file.pool");
        const char *space = get_either(list, "namespace", "file.namespace");
        const char *image = get_either(list, "image", "file.image");

        if (value[0] == '{')
                name = xasprintf("json:%s", value);
        else if (pool && image)
                name = xasprintf("rbd:%s/%s%s%s", pool, space ?: "", space ? "/" : "", image);
        push_text(files, name ?: json_get_string(list, "file"));
}

/*
 * Parses one option. `sockets` collects the paths of character devices by id, and `monitors` collects "unix:PATH" and
 * "chardev:ID".
 */
static int add_option(const char *option, const char *value, json_object *sockets, StrList *monitors, json_object *ret)
{
        AUTO_JSON *list = json_empty_object();
        AUTO(freep) char *monitor = NULL;
        bool is_qmp = str_eq(option, "qmp") || str_eq(option, "qmp-pretty");
        const char *first;

        TRY(parse_list(value, "", list));
        first = json_get_string(list, "") ?: "";
        if (str_eq(option, "name")) {
                JSON_SET(ret, J_TEXT("name", json_get_string(list, "guest") ?: first));
                return 0;
        }
        if (str_eq(option, "uuid") || str_eq(option, "pidfile")) {
                JSON_SET(ret, J_TEXT(option, value));
                return 0;
        }
        if (str_eq(option, "drive") || str_eq(option, "blockdev")) {
                add_drive(json_get(ret, "files"), value, list);
                return 0;
        }
        if (str_eq(option, "chardev") && str_eq(first, "socket") && is_server(list)) {
                JSON_SET(sockets, J_STRING(json_get_string(list, "id") ?: "", json_get_string(list, "path")));
                return 0;
        }
        if (is_qmp && (is_server(list) || str_skip(first, "chardev:"))) {
                strlist_append(monitors, first);
                return 0;
        }
        if (!is_control_monitor(option, list))
                return 0;
        monitor = xasprintf("chardev:%s", json_get_string(list, "chardev") ?: first);
        strlist_append(monitors, monitor);
        return 0;
}

/* --- finding the options that size a qcow2 cache */

typedef struct CacheSearch {
        StrBuf options;
        char *file; /* a path, or the name of an earlier node */
} CacheSearch;

static void cache_search_deinit(CacheSearch *s)
{
        strbuf_deinit(&s->options);
        free(s->file);
}

/* Parses the options of a node, and returns NULL if they are not valid. Each backing layer adds a level of nesting. */
static json_object *parse_deep_json(const char *text)
{
        json_tokener *tokener = json_tokener_new_ex(QEMU_JSON_DEPTH_MAX);
        json_object *node;

        alloc_check(tokener);
        node = json_tokener_parse_ex(tokener, text, -1);
        json_tokener_free(tokener);
        return node;
}

/* Collects the cache options and the file of a node, whose children may be nested objects or dotted keys. */
static void search_cache(json_object *node, CacheSearch *s)
{
        if (!json_object_is_type(node, json_type_object))
                return;
        json_object_object_foreach (node, key, value) {
                const char *dot = strrchr(key, '.'), *name = dot ? dot + 1 : key;
                const char *text = json_get_string(node, key);
                AUTO_JSON *inner = text && str_skip(text, "json:") ? parse_deep_json(text + strlen("json:")) : NULL;
                const bool is_size = str_eq(name, "cache-size") || str_eq(name, "l2-cache-size") ||
                                     str_eq(name, "l2-cache-entry-size");

                if (is_size && value)
                        strbuf_addf(&s->options, "%s%s=%s", s->options.len > 0 ? "," : "", name,
                                    json_object_get_string(value));
                else if (inner || !text)
                        search_cache(inner ?: value, s);
                else if (!s->file && (str_eq(name, "file") || str_eq(name, "filename")))
                        s->file = xstrdup(text);
        }
}

/* Adds a row to "caches" if the option sizes a cache. `files` collects the path of each named node. */
static int add_cache(const char *option, const char *value, json_object *files, json_object *ret)
{
        const char *setting = str_eq(option, "set") ? str_skip(value, "drive.") : NULL;
        AUTO(freep) char *drive = setting ? xstrndup(setting, strcspn(setting, ".")) : NULL;
        AUTO(cache_search_deinit) CacheSearch s = { 0 };
        AUTO_JSON *node = NULL;

        if (!setting && !str_eq(option, "drive") && !str_eq(option, "blockdev"))
                return 0;
        if (value[0] == '{')
                node = parse_deep_json(value);
        else
                TRY(parse_list(value, "", node = json_empty_object()));
        search_cache(node, &s);
        TRY(strbuf_error(&s.options));
        if (s.file && json_get_string(files, s.file))
                str_assign(&s.file, json_get_string(files, s.file));
        if (json_get_string(node, "node-name"))
                JSON_SET(files, J_STRING(json_get_string(node, "node-name"), s.file));
        if (s.options.len > 0)
                json_array_append(json_ensure(ret, "caches", json_array),
                                  JSON_OBJECT(J_STRING("options", s.options.data), J_STRING("file", s.file),
                                              J_STRING("drive", drive)));
        return 0;
}

/* --- parsing the whole command line */

/* Whether add_option() or add_cache() looks at the option. Most of a command line consists of others. */
static bool is_wanted(const char *option)
{
        static const char *const wanted[] = { "name",    "uuid", "pidfile",    "drive", "blockdev", "set",
                                              "chardev", "qmp",  "qmp-pretty", "mon",   "object" };

        for (size_t i = 0; i < ELEMENTSOF(wanted); i++)
                if (str_eq(option, wanted[i]))
                        return true;
        return false;
}

int qemu_args_parse(const char *cmdline, size_t len, json_object **ret)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT, monitors = STRLIST_INIT;
        AUTO_JSON *args = json_empty_object(), *sockets = json_empty_object(), *files = json_empty_object();

        JSON_SET(args, J_VALUE("monitors", json_array()), J_VALUE("files", json_array()));
        for (size_t at = 0, n; at < len; at += n + 1) {
                n = strnlen(cmdline + at, len - at);
                TRY(strlist_add(&words, cmdline + at, json_is_utf8(cmdline + at, n) ? n : 0));
        }
        for (size_t i = 1; i + 1 < words.n; i++) {
                const char *option = str_skip(words.items[i], "--");

                if (!option)
                        option = str_skip(words.items[i], "-");
                if (!is_wanted(option))
                        continue;
                TRY(add_option(option, words.items[i + 1], sockets, &monitors, args));
                TRY(add_cache(option, words.items[i + 1], files, args));
        }
        for (size_t i = 0; i < monitors.n; i++) {
                const char *id = str_skip(monitors.items[i], "chardev:");

                if (str_eq(id, QEMU_EVENTS_CHARDEV))
                        JSON_SET(args, J_STRING("events", json_get_string(sockets, id)));
                else
                        push_text(json_get(args, "monitors"),
                                  id ? json_get_string(sockets, id) : str_skip(monitors.items[i], "unix:"));
        }
        *ret = TAKE(args);
        return 0;
}

/* --- parsing the file names that QEMU reports */

/* Parses rbd:POOL/IMAGE:KEY=VALUE:…, where a backslash escapes the next character. */
static int parse_rbd(const char *text, json_object *ret)
{
        json_object *options = json_ensure(ret, "options", json_empty_object);

        for (bool is_first = true; *text; is_first = false) {
                AUTO(strbuf_deinit) StrBuf item = STRBUF_INIT;
                char *value;

                strbuf_adds(&item, is_first ? "rbd:" : "");
                for (; *text && *text != ':'; text++) {
                        text += text[0] == '\\' && text[1];
                        strbuf_addc(&item, *text);
                }
                text += *text == ':';
                if (strbuf_error(&item) < 0)
                        return -ENOMEM;
                value = item.data ? strchr(item.data, '=') : NULL;
                if (is_first) {
                        JSON_SET(ret, J_STRING("path", item.data));
                } else if (value) {
                        *value++ = '\0';
                        JSON_SET(options, J_STRING(item.data, value));
                }
        }
        return 0;
}

/*
 * Sets the member "path" of `ret` to the file name. gluster[+TRANSPORT]://SERVER/VOLUME/FILE is shortened to
 * gluster:VOLUME/FILE, because the same file can be reached through any server.
 */
static void add_path(json_object *ret, const char *name)
{
        const char *rest = name ? str_skip(name, "gluster") : NULL;
        AUTO(freep) char *path = NULL;

        rest = rest ? str_skip(rest + strcspn(rest, ":/"), "://") : NULL;
        if (rest) {
                rest += strcspn(rest, "/");
                rest += strspn(rest, "/");
                path = xasprintf("gluster:%.*s", (int) strcspn(rest, "?"), rest);
        }
        JSON_SET(ret, J_TEXT("path", path ?: name));
}

/* Descends through filters and the format to the node that has the data. */
static int parse_node(json_object *node, json_object *ret)
{
        const char *driver = json_get_string(node, "driver"), *space = json_get_string(node, "namespace") ?: "";
        const char *pool = json_get_string(node, "pool"), *image = json_get_string(node, "image");
        const char *volume = json_get_string(node, "volume"), *below = json_get_string(node, "path");
        const char *file = json_get_string(node, "filename");
        json_object *child = json_get(node, "file");
        AUTO(freep) char *path = NULL;

        if (str_eq(driver, "raw") || str_eq(driver, "qcow2") || str_eq(driver, "vmdk"))
                JSON_SET(ret, J_STRING("format", driver));
        if (json_object_get_int64(json_get(node, "offset")) != 0)
                JSON_SET(ret, J_BOOL01("has_offset", true));
        if (!child)
                child = json_get(node, "next");
        if (!child)
                child = json_get(node, "backing");
        if (child)
                return parse_node(child, ret);
        if (file && str_skip(file, "rbd:"))
                return parse_rbd(file + strlen("rbd:"), ret);
        if (str_eq(driver, "rbd") && pool && image)
                path = xasprintf("rbd:%s/%s%s%s", pool, space, space[0] ? "/" : "", image);
        else if (str_eq(driver, "gluster") && volume && below)
                path = xasprintf("gluster:%s/%s", volume, below + strspn(below, "/"));
        else if (str_eq(driver, "iscsi") && !file)
                path = xasprintf("iscsi://%s/%s/%d", json_get_string(node, "portal") ?: "",
                                 json_get_string(node, "target") ?: "", json_object_get_int(json_get(node, "lun")));
        add_path(ret, path ?: file);
        return 0;
}

int qemu_file_parse(const char *name, json_object **ret)
{
        AUTO_JSON *file = json_empty_object(), *node = NULL;
        const char *inner = str_skip(name, "zeroinit:") ?: name; /* a filter in the QEMU of Proxmox VE */
        const char *json = str_skip(inner, "json:"), *rbd = str_skip(inner, "rbd:");

        if (json) {
                node = parse_deep_json(json);
                TRY(parse_node(node, file));
        } else if (rbd) {
                TRY(parse_rbd(rbd, file));
        } else {
                add_path(file, str_skip(inner, "file:") ?: inner);
        }
        *ret = TAKE(file);
        return 0;
}
