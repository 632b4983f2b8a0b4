/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A configuration as JSON: with lists as arrays for `pvesm config check`, and with lists as text for the API, as in
 * Proxmox VE. Ignored lines are left out. Bytes that are not UTF-8 become U+FFFD, because JSON can't hold them.
 */
#include "core/config/config-parts.h"

#include <errno.h>
#include <string.h>

#include "base/parse.h"
#include "wire/json-scan.h"
#include "wire/volname.h"

static json_object *text_to_json(const char *s)
{
        StrBuf b = STRBUF_INIT;
        json_object *o = NULL;
        size_t n = 0;

        while (s[n] != '\0' && (unsigned char) s[n] < 0x80)
                n++;
        if (s[n] == '\0')
                return json_object_new_string(s);
        jsonw_string(&b, s);
        if (strbuf_error(&b) == 0)
                (void) json_parse(b.data, b.len, &o);
        strbuf_deinit(&b);
        return o;
}

/* Adds nothing once `*r` is negative. `value` NULL: out of memory. */
static void add(json_object *o, const char *key, json_object *value, int *r)
{
        AUTO_JSON *clean = text_to_json(key);

        if (!value || !clean)
                *r = -ENOMEM;
        if (*r < 0)
                json_object_put(value);
        else
                *r = json_add(o, json_object_get_string(clean), value);
}

static json_object *strings_to_json(const StrList *l)
{
        json_object *a = json_object_new_array();

        for (size_t i = 0; a && i < l->n; i++)
                if ((i == 0 || strcmp(l->items[i], l->items[i - 1]) != 0) &&
                    json_object_array_add(a, text_to_json(l->items[i])) < 0) {
                        json_object_put(a);
                        return NULL;
                }
        return a;
}

static json_object *value_to_json(const StorageConfig *s, const ConfigPair *p)
{
        const Property *property = s->type ? type_find_property(s->type, p->key) : NULL;
        int64_t v;

        if (property && property->type == STORAGED_PROPERTY_BOOLEAN)
                return json_object_new_int(str_eq(p->value, "1"));
        if (str_eq(p->key, "shared") && p->is_default)
                return json_object_new_int(1);
        if (property && property->type == STORAGED_PROPERTY_INTEGER && parse_i64(p->value, &v) == 0)
                return json_object_new_int64(v);
        if (!s->type && p->value[0] == '\0')
                return json_object_new_string("1"); /* a line without a value */
        return text_to_json(p->value);
}

static json_object *content_to_json(const StorageConfig *s)
{
        const char *text = s->contents != 0 ? storage_config_get(s, "content") : "";
        StrList words = STRLIST_INIT;
        json_object *a = NULL;

        if (text && strlist_split(&words, text, ",") == 0)
                a = strings_to_json(&words);
        strlist_deinit(&words);
        return a;
}

/* The properties that are in effect; `as_arrays`: content and nodes are arrays. */
static int add_properties(json_object *o, const StorageConfig *s, bool as_arrays)
{
        int r = 0;

        for (size_t i = 0; i < s->n_pairs && r == 0; i++) {
                const ConfigPair *p = &s->pairs[i];

                if (p->is_unknown && s->type)
                        continue;
                if (i > 0 && !s->type && str_eq(p->key, s->pairs[i - 1].key))
                        continue; /* the first line counts */
                if (!s->type && (str_eq(p->key, "type") || str_eq(p->key, "storage") || str_eq(p->key, "digest")))
                        continue; /* the API's own words come first */
                if (as_arrays && s->type && (str_eq(p->key, "content") || str_eq(p->key, "nodes")))
                        continue;
                add(o, p->key, value_to_json(s, p), &r);
        }
        if (as_arrays && s->type && r == 0)
                add(o, "content", content_to_json(s), &r);
        if (as_arrays && s->type && s->nodes.n > 0 && r == 0)
                add(o, "nodes", strings_to_json(&s->nodes), &r);
        if (s->broken && r == 0)
                add(o, "broken", text_to_json(s->broken), &r);
        return r;
}

json_object *storage_config_to_json(const StorageConfig *s)
{
        json_object *o = json_object_new_object();
        int r = 0;

        if (!o)
                return NULL;
        add(o, "type", text_to_json(s->type_name), &r);
        if (r == 0)
                r = add_properties(o, s, true);
        if (r < 0) {
                json_object_put(o);
                return NULL;
        }
        return o;
}

json_object *storage_config_to_api(const StorageConfig *s, const char *digest)
{
        json_object *o = json_object_new_object();
        int r = 0;

        if (!o)
                return NULL;
        add(o, "storage", text_to_json(s->id), &r);
        add(o, "type", text_to_json(s->type_name), &r);
        if (digest)
                add(o, "digest", json_object_new_string(digest), &r);
        if (r == 0)
                r = add_properties(o, s, false);
        if (r < 0) {
                json_object_put(o);
                return NULL;
        }
        return o;
}

static json_object *warnings_to_json(const Config *c)
{
        json_object *a = json_object_new_array();

        for (size_t i = 0; a && i < c->n_warnings; i++) {
                json_object *o = json_object_new_object();
                int r = o ? 0 : -ENOMEM;

                add(o, "line", json_object_new_int64(c->warnings[i].line), &r);
                add(o, "text", text_to_json(c->warnings[i].text), &r);
                if (r < 0 || json_object_array_add(a, o) < 0) {
                        json_object_put(o);
                        json_object_put(a);
                        return NULL;
                }
        }
        return a;
}

static void write_taken(StrBuf *b, json_object *o)
{
        if (o)
                jsonw_tree(b, o);
        else
                b->error = -ENOMEM;
        json_object_put(o);
}

void config_write_check(const Config *c, StrBuf *b)
{
        AUTO(freep) char *text = NULL;

        if (!c->foreign && config_text_copy(c, &text) < 0)
                b->error = -ENOMEM;
        jsonw_object_begin(b);
        jsonw_add_string(b, "digest", c->digest);
        jsonw_key(b, "ids");
        jsonw_object_begin(b);
        for (size_t i = 0; i < c->n_storages; i++) {
                jsonw_key(b, c->storages[i]->id);
                write_taken(b, storage_config_to_json(c->storages[i]));
        }
        jsonw_object_end(b);
        jsonw_key(b, "order");
        jsonw_array_begin(b);
        for (size_t i = 0; i < c->n_storages; i++)
                jsonw_string(b, c->storages[i]->id);
        jsonw_array_end(b);
        jsonw_key(b, "warnings");
        write_taken(b, warnings_to_json(c));
        jsonw_key(b, "rewritten");
        if (text)
                write_taken(b, text_to_json(text));
        else /* there is no new text, but scripts expect the field */
                jsonw_raw(b, "null", strlen("null"));
        jsonw_object_end(b);
}
