/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Values are text, except where Proxmox VE's API has a number or an object. */
#include "wire/datacenter.h"

#include <errno.h>

#include "base/parse.h"
#include "base/textfile.h"

/* Values of the form "a=1,b=2". */
static bool is_object(const char *key)
{
        static const char *const keys[] = { "crs",         "ha",        "migration", "next-id",         "notify",
                                            "replication", "tag-style", "u2f",       "user-tag-access", "webauthn" };

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (str_eq(key, keys[i]))
                        return true;
        return false;
}

static int add_list(json_object *to, const char *key, char *text)
{
        AUTO_JSON *list = json_object_new_array();
        int r = list ? 0 : -ENOMEM;

        while (r >= 0 && text)
                r = json_push(list, json_object_new_string(strsep(&text, ";")));
        return r < 0 ? r : json_add(to, key, TAKE(list));
}

static int add_value(json_object *to, const char *key, char *text)
{
        int64_t number;

        if (str_eq(key, "registered-tags") || str_eq(key, "user-allow-list"))
                return add_list(to, key, text);
        if ((str_eq(key, "max_workers") || str_eq(key, "lower") || str_eq(key, "upper")) &&
            parse_i64(text, &number) == 0)
                return json_add_int(to, key, number);
        return json_add_string(to, key, text);
}

static int add_object(json_object *to, const char *key, char *text)
{
        AUTO_JSON *o = json_object_new_object();
        int r = 0;

        while (r >= 0 && text) {
                char *value = strsep(&text, ","), *name = strsep(&value, "=");

                r = value ? add_value(o, name, value) : json_add_text(o, "type", name); /* "migration: secure" */
        }
        return r < 0 ? r : json_add_new(to, key, TAKE(o));
}

static int add_line(json_object *to, const TextLine *line)
{
        AUTO(freep) char *key = strndup(line->s, line->len);
        char *value;

        if (!key)
                return -ENOMEM;
        value = key + strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789_-");
        if (value == key || *value != ':')
                return 0;
        *value++ = '\0';
        value += strspn(value, " \t");
        return is_object(key) ? add_object(to, key, value) : add_value(to, key, value);
}

int datacenter_parse(const char *text, size_t len, json_object **ret)
{
        AUTO(textfile_deinit) TextFile file = TEXTFILE_INIT;
        AUTO_JSON *options = json_object_new_object();
        int r = options ? textfile_read(text, len, TEXTFILE_TRIM, &file) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < file.n_lines; i++)
                r = add_line(options, &file.lines[i]);
        if (r >= 0)
                *ret = TAKE(options);
        return r;
}
