/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the traits of a storage type to and from JSON. The worker that writes them and the daemon that reads them
 * use the same two tables: one for flags and one for strings.
 */
#include "wire/traits.h"

#include <errno.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "wire/json-rows.h"

/* The names of the trait flags, in the order of their bits. */
static const char *const flag_names[] = { "content-dirs",
                                          "local-path",
                                          "mounted",
                                          "trial-write",
                                          "zeroes-allocate",
                                          "sector-sizes",
                                          "chain-only",
                                          "group-locks",
                                          "luns",
                                          "host-streams",
                                          "volume-locks",
                                          "activation-locks",
                                          "loose-files",
                                          "zeroes-new-space",
                                          "export-snapshots",
                                          NULL };

static const struct Text {
        const char *key;
        size_t offset;
        bool is_template;
} texts[] = {
        { "location", offsetof(struct storaged_traits, location), true },
        { "servers", offsetof(struct storaged_traits, servers), true },
        { "qemu-protocol", offsetof(struct storaged_traits, qemu_protocol), false },
        { "qemu-location", offsetof(struct storaged_traits, qemu_location), true },
        { "source", offsetof(struct storaged_traits, source), false },
        { "no-holes-options", offsetof(struct storaged_traits, no_holes_options), false },
        { "revoke-remedy", offsetof(struct storaged_traits, revoke_remedy), false },
        { "health-remedy", offsetof(struct storaged_traits, health_remedy), false },
        { 0 },
};

static const char **get_member(struct storaged_traits *t, const struct Text *text)
{
        return (const char **) (void *) ((char *) t + text->offset);
}

void traits_write(const struct storaged_traits *t, StrBuf *b)
{
        struct storaged_traits known = { 0 };

        memcpy(&known, t, MIN(t->size, sizeof(known)));
        jsonw_object_begin(b);
        jsonw_key(b, "flags");
        jsonw_array_begin(b);
        for (unsigned i = 0; flag_names[i]; i++)
                if (known.flags & (UINT32_C(1) << i))
                        jsonw_string(b, flag_names[i]);
        jsonw_array_end(b);
        for (const struct Text *text = texts; text->key; text++)
                if (*get_member(&known, text))
                        jsonw_add_string(b, text->key, *get_member(&known, text));
        if (known.cluster_id_length > 0) {
                jsonw_key(b, "cluster-id-length");
                jsonw_uint(b, known.cluster_id_length);
        }
        jsonw_object_end(b);
}

static const char *get_anything(const void *userdata, const char *key)
{
        (void) userdata;
        return key;
}

int traits_from_json(json_object *o, struct storaged_traits *ret, const char **ret_key)
{
        struct storaged_traits t = { .size = sizeof(t) };
        json_object *flags = json_get(o, "flags");

        for (size_t n = 0; n < json_count_rows(flags); n++)
                for (unsigned i = 0; flag_names[i]; i++)
                        if (str_eq(json_object_get_string(json_get_row(flags, n)), flag_names[i]))
                                t.flags |= UINT32_C(1) << i;
        for (const struct Text *text = texts; text->key; text++) {
                const char *value = json_get_string(o, text->key);
                AUTO(freep) char *expanded = NULL;
                int r = value && text->is_template ? traits_expand(value, get_anything, NULL, &expanded) : 0;

                if (r < 0) {
                        *ret_key = text->key;
                        return r;
                }
                *get_member(&t, text) = value;
        }
        t.cluster_id_length = (uint32_t) json_get_uint(o, "cluster-id-length", 0);
        *ret = t;
        return 0;
}

int traits_expand(const char *template, const char *(*get)(const void *userdata, const char *key), const void *userdata,
                  char **ret)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const char *open;
        char *text;

        while ((open = strchr(template, '{'))) {
                const char *close = strchr(open, '}'), *value;
                AUTO(freep) char *key = close ? xstrndup(open + 1, (size_t) (close - open - 1)) : NULL;
                char *dflt = key ? strchr(key, '=') : NULL;

                if (!key)
                        return close ? -ENOMEM : -EINVAL;
                if (dflt)
                        *dflt++ = '\0';
                value = get(userdata, key) ?: dflt;
                if (!value)
                        return -ENOENT;
                strbuf_add(&b, template, (size_t) (open - template));
                strbuf_adds(&b, value);
                template = close + 1;
        }
        strbuf_adds(&b, template);
        text = strbuf_take(&b);
        if (!text)
                return -ENOMEM;
        *ret = text;
        return 0;
}
