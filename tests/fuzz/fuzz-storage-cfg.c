/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storage.cfg from any bytes: reading never fails, what an edit goes on from reads as the same storages, and an edit of
 * one storage leaves all others as they were.
 */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "core/config/config.h"
#include "wire/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Schema *schema;

static void check_same(const StorageConfig *a, const StorageConfig *b)
{
        json_object *x = storage_config_to_json(a), *y = b ? storage_config_to_json(b) : NULL;

        assert(x && y && json_object_equal(x, y));
        json_object_put(x);
        json_object_put(y);
}

/* All but `id` are in `text` as they are in `c`. Gives what `id` is there, for a moment. */
static void check_text(const Config *c, const char *text, const char *id, bool is_removed)
{
        const StorageConfig *s;
        Config *after = NULL;

        assert(config_parse(schema, text, strlen(text), &after) == 0);
        for (size_t i = 0; i < c->n_storages; i++)
                if (strcmp(c->storages[i]->id, id) != 0)
                        check_same(c->storages[i], config_find(after, c->storages[i]->id));
        s = config_find(after, id);
        assert(is_removed ? !s || s->is_implied : s && !s->broken);
        config_free(after);
}

/* `text` begins with all lines of `kept`; there may be more empty ones. */
static void check_kept(const char *kept, const char *text)
{
        for (; *kept; kept++) {
                if (*kept == '\n')
                        continue;
                while (*text == '\n')
                        text++;
                assert(*text == *kept);
                text++;
        }
}

static void edit_all(const Config *c)
{
        static const struct storaged_pair pairs[] = { { "nodes", "n1" }, { "disable", "1" } },
                                          path[] = { { "path", "/x" } };
        struct storaged_error err = STORAGED_ERROR_INIT;
        char *text = NULL;

        if (config_add(c, schema, "dir", "fuzzed", path, 1, &text, &err) == 0) {
                assert(!c->foreign);
                check_kept(c->text, text);
                check_text(c, text, "fuzzed", false);
                free(text);
        }
        for (size_t i = 0; i < c->n_storages && i < 8; i++) {
                const char *id = c->storages[i]->id;

                if (config_update(c, schema, id, pairs, 2, NULL, &text, &err) == 0) {
                        check_text(c, text, id, false);
                        free(text);
                }
                if (config_remove(c, id, &text, &err) == 0) {
                        check_text(c, text, id, true);
                        free(text);
                }
        }
}

/* Without a plugin nothing can be added. */
static void start(void)
{
        static const char dir[] = "{\"abi\":1,\"name\":\"dir\",\"naming\":\"file\",\"sharing\":\"flag\",\"contents\":["
                                  "\"images\",\"iso\"],\"default-contents\":[\"images\"],\"formats\":[\"raw\"],"
                                  "\"default-format\":\"raw\",\"properties\":[{\"name\":\"path\",\"type\":\"standard\","
                                  "\"required\":true},{\"name\":\"nodes\",\"type\":\"standard\"},{\"name\":\"disable\","
                                  "\"type\":\"standard\"},{\"name\":\"content\",\"type\":\"standard\"}]}";
        json_object *o = json_tokener_parse(dir);

        assert(schema_new(&schema) == 0 && schema_add_plugin(schema, "/x.so", o, NULL) == 0);
        json_object_put(o);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        Config *c = NULL;
        AUTO(strbuf_deinit) StrBuf check = STRBUF_INIT;
        json_object *json = NULL;

        if (!schema)
                start();
        assert(config_parse(schema, (const char *) data, size, &c) == 0);
        if (!c->foreign)
                check_text(c, c->text, "", true);
        config_write_check(c, &check);
        assert(strbuf_error(&check) == 0 && json_parse(check.data, check.len, &json) >= 0);
        json_object_put(json);
        edit_all(c);
        config_free(c);
        return 0;
}
