/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: true-copies */
/* storage.cfg: golden files for reading and writing, and changes with all that they refuse. */
#include <errno.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fs.h"
#include "base/str.h"
#include "core/config/config.h"
#include "wire/json.h"

#define LENGTH(a) (sizeof(a) / sizeof((a)[0]))
#define LOCAL_JSON                                                                     \
        "{\"type\":\"dir\",\"path\":\"/var/lib/vz\",\"prune-backups\":\"keep-all=1\"," \
        "\"content\":[\"backup\",\"images\",\"iso\",\"rootdir\",\"snippets\",\"vztmpl\"]}"

static Schema *schema;

/* Plugins for dir, nfs and lvm that declare what the built-in table has; the other types have none. */
static int add_plugin(Schema *s, const char *name)
{
        static const char *const sharing[] = { "no", "flag", "always" };
        const Type *t = schema_find(s, name);
        json_object *o, *properties = json_object_new_array();
        AUTO(freep) char *text = NULL;
        int r;

        assert_int_equal(
                str_printf(&text,
                           "{\"abi\":1,\"name\":\"%s\",\"naming\":\"file\",\"sharing\":\"%s\",\"contents\":[\"images\","
                           "\"rootdir\",\"iso\",\"backup\"%s],\"default-contents\":[\"images\"],\"formats\":[\"raw\","
                           "\"qcow2\"],"
                           "\"default-format\":\"raw\"}",
                           name, sharing[t->sharing], str_eq(name, "dir") ? ",\"none\",\"snippets\",\"vztmpl\"" : ""),
                0);
        assert_int_equal(json_parse(text, strlen(text), &o), 0);
        for (size_t i = 0; i < t->n_properties; i++) {
                json_object *p = json_object_new_object();

                (void) json_add_string(p, "name", t->properties[i].name);
                (void) json_add_string(p, "type", "standard");
                (void) json_add(p, "required",
                                json_object_new_boolean(t->properties[i].flags & STORAGED_PROPERTY_REQUIRED));
                (void) json_add(p, "fixed", json_object_new_boolean(t->properties[i].flags & STORAGED_PROPERTY_FIXED));
                (void) json_object_array_add(properties, p);
        }
        (void) json_add(o, "properties", properties);
        r = schema_add_plugin(s, "/x.so", o, NULL);
        json_object_put(o);
        return r;
}

static int setup(void **state)
{
        (void) state;
        if (schema_new(&schema) < 0 || add_plugin(schema, "dir") < 0 || add_plugin(schema, "nfs") < 0 ||
            add_plugin(schema, "lvm") < 0)
                return -1;
        return schema_set_plugin_dir(schema, "/usr/lib/storaged/plugins");
}

static int teardown(void **state)
{
        (void) state;
        schema_free(schema);
        return 0;
}

static Config *parse_with(const Schema *s, const char *text, size_t len)
{
        Config *c = NULL;

        assert_int_equal(config_parse(s, text, len, &c), 0);
        return c;
}

static Config *parse(const char *text)
{
        return parse_with(schema, text, strlen(text));
}

/* --- reading and writing */

static json_object *check_to_json(const Config *c)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *o = NULL;

        config_write_check(c, &b);
        return strbuf_error(&b) < 0 || json_parse(b.data, b.len, &o) < 0 ? NULL : o;
}

static void compare_golden(const Schema *s, const char *path)
{
        AUTO(freep) char *text = NULL, *wanted_text = NULL, *json_path = NULL;
        AUTO(config_freep) Config *c = NULL, *again = NULL;
        AUTO_JSON *got = NULL, *got_again = NULL, *wanted = NULL;
        size_t len, wanted_len;

        assert_int_equal(fs_read_file(path, 1 << 20, &text, &len), 0);
        assert_int_equal(str_printf(&json_path, "%.*s.json", (int) (strlen(path) - 4), path), 0);
        assert_int_equal(fs_read_file(json_path, 1 << 20, &wanted_text, &wanted_len), 0);
        c = parse_with(s, text, len);
        got = check_to_json(c);
        assert_non_null(got);
        assert_int_equal(json_parse(wanted_text, wanted_len, &wanted), 0);
        if (!json_object_equal(got, wanted))
                fail_msg("%s reads as\n%s", path, json_object_to_json_string_ext(got, JSON_C_TO_STRING_PRETTY));

        /* The text that the next change starts from defines the same storages. */
        again = parse_with(s, c->text, strlen(c->text));
        got_again = check_to_json(again);
        json_object_object_del(got, "digest");
        json_object_object_del(got_again, "digest");
        if (!c->foreign && !json_object_equal(got, got_again))
                fail_msg("%s: what is kept reads as\n%s", path, json_object_to_json_string(got_again));
}

static void golden_files(void **state)
{
        AUTO(schema_freep) Schema *s = NULL;
        glob_t g;

        (void) state;
        assert_int_equal(schema_new(&s), 0);
        assert_int_equal(glob("tests/data/config/*.cfg", 0, NULL, &g), 0);
        assert_true(g.gl_pathc >= 14);
        for (size_t i = 0; i < g.gl_pathc; i++)
                compare_golden(s, g.gl_pathv[i]);
        globfree(&g);
}

static void digest_is_of_the_raw_text(void **state)
{
        AUTO(config_freep) Config *empty = parse_with(schema, NULL, 0), *c = parse("dir: ab\n\tpath /x\n");

        (void) state;
        assert_string_equal(empty->digest, "da39a3ee5e6b4b0d3255bfef95601890afd80709");
        assert_string_equal(c->digest, "1345f05cf58b79ae22659027d5638c366af521b6");
}

static void implied_local(void **state)
{
        AUTO(config_freep) Config *c = parse("");
        AUTO_JSON *json = storage_config_to_json(config_find(c, "local"));

        (void) state;
        assert_string_equal(c->text, "");
        assert_int_equal(c->storages[0]->line, 0);
        assert_true(storage_config_is_enabled_on(c->storages[0], "any"));
        assert_string_equal(
                json_object_to_json_string_ext(json, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE),
                LOCAL_JSON);
}

static void enabled_by_flag_and_by_node(void **state)
{
        AUTO(config_freep)
        Config *c = parse("dir: aa\n\tpath /a\n\tnodes n2,n1\n\ndir: bb\n\tpath /b\n\tdisable\n\n"
                          "dir: cc\n\tpath /c\n\tdisable 0\n\nwhat: dd\n\tdisable\n");

        (void) state;
        assert_true(storage_config_is_enabled_on(config_find(c, "aa"), "n1"));
        assert_false(storage_config_is_enabled_on(config_find(c, "aa"), "n3"));
        assert_false(storage_config_is_enabled_on(config_find(c, "bb"), "n1"));
        assert_true(storage_config_is_enabled_on(config_find(c, "cc"), "n1"));
        assert_false(storage_config_is_enabled_on(config_find(c, "dd"), "n1"));
        assert_string_equal(config_find(c, "aa")->nodes.items[0], "n1");
}

static void shared_by_flag_and_by_nature(void **state)
{
        AUTO(config_freep)
        Config *c = parse(
                "dir: aa\n\tpath /a\n\ndir: bb\n\tpath /b\n\tshared\n\n"
                "nfs: cc\n\tpath /c\n\texport /e\n\tserver h\n\nlvmthin: dd\n\tvgname vg\n\tthinpool tp\n\tshared 1\n");

        (void) state;
        assert_false(config_find(c, "aa")->is_shared);
        assert_true(config_find(c, "bb")->is_shared);
        assert_true(config_find(c, "cc")->is_shared);
        assert_string_equal(storage_config_get(config_find(c, "cc"), "shared"), "1");
        assert_false(config_find(c, "dd")->is_shared);
        assert_null(storage_config_get(config_find(c, "dd"), "shared"));
}

static void api_has_lists_as_text(void **state)
{
        AUTO(config_freep)
        Config *c = parse("nfs: n1\n\tpath /p\n\texport /e\n\tserver h\n\tnodes b;a\n\tcontent iso,backup\n\tdisable\n"
                          "\tmax-protected-backups 5\n\tbogus x\n");
        AUTO_JSON *json = storage_config_to_api(config_find(c, "n1"), "abc");

        (void) state;
        assert_string_equal(
                json_object_to_json_string_ext(json, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE),
                "{\"storage\":\"n1\",\"type\":\"nfs\",\"digest\":\"abc\",\"content\":\"backup,iso\",\"disable\":1,"
                "\"export\":\"/e\",\"max-protected-backups\":5,\"nodes\":\"a,b\",\"path\":\"/"
                "p\",\"server\":\"h\",\"shared\":1}");
}

static void thousands_of_sections(void **state)
{
        StrBuf b = STRBUF_INIT;
        AUTO(config_freep) Config *c = NULL;

        (void) state;
        for (unsigned i = 0; i < 40000; i++)
                strbuf_addf(&b, "a: s%u\n", i % 30000);
        c = parse_with(schema, b.data, b.len);
        assert_int_equal(c->n_storages, 30001);
        assert_int_equal(c->n_warnings, SECTION_WARNINGS_MAX + 1);
        strbuf_deinit(&b);
}

/* --- edits */

static const char two[] = "dir: d1\n\tpath /d1\n\tcontent iso\n\nlvm: l1\n\tvgname vg\n\n";

typedef struct Given {
        struct storaged_pair p[6];
} Given;

static size_t count(const Given *g)
{
        size_t n = 0;

        while (n < LENGTH(g->p) && g->p[n].key)
                n++;
        return n;
}

static void add_writes_the_new_section_last(void **state)
{
        AUTO(config_freep) Config *c = parse(two);
        Given g = { { { "path", "/srv/new//" },
                      { "disable", "yes" },
                      { "nodes", "pve2 pve1" },
                      { "max-protected-backups", "07" } } };
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(config_add(c, schema, "dir", "new", g.p, count(&g), &text, NULL), 0);
        assert_string_equal(text,
                            "dir: d1\n\tpath /d1\n\tcontent iso\n\nlvm: l1\n\tvgname vg\n\n"
                            "dir: new\n\tdisable\n\tpath /srv/new\n\tmax-protected-backups 7\n\tnodes pve1,pve2\n\n");
}

static void add_to_an_empty_file(void **state)
{
        AUTO(config_freep) Config *c = parse("");
        Given g = { { { "server", "nas" },
                      { "export", "/srv" },
                      { "content", "iso backup" },
                      { "prune-backups", "keep-last=2" } } };
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(config_add(c, schema, "nfs", "nas1", g.p, count(&g), &text, NULL), 0);
        assert_string_equal(text, "nfs: nas1\n\texport /srv\n\tpath /mnt/pve/nas1\n\tserver nas\n\tcontent backup,iso\n"
                                  "\tprune-backups keep-last=2\n\n");
}

static const struct {
        const char *type, *id;
        Given g;
        int code;
        const char *param;
} bad_adds[] = {
        { "nonsense", "new", { { { "path", "/x" } } }, -EINVAL, "type" },
        { "cifs", "new", { { { "server", "h" }, { "share", "s" } } }, -EOPNOTSUPP, "type" },
        { "dir", "n", { { { "path", "/x" } } }, -EINVAL, "storage" },
        { "dir", "new/x", { { { "path", "/x" } } }, -EINVAL, "storage" },
        { "dir", "new\n\tpath /y", { { { "path", "/x" } } }, -EINVAL, "storage" },
        { "dir", "d1", { { { "path", "/x" } } }, -EEXIST, "storage" },
        { "dir", "local", { { { "path", "/var/lib/vz" } } }, -EEXIST, "storage" },
        { "dir", "new", { { { NULL } } }, -EINVAL, "path" },
        { "dir", "new", { { { "content", "iso" } } }, -EINVAL, "path" },
        { "nfs", "new", { { { "server", "h" } } }, -EINVAL, "export" },
        { "dir", "new", { { { "path", "x" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/a/../b" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/a b" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/a\n\ndir: evil\n\tpath /e" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/x" }, { "path", "/y" } } }, -EINVAL, "path" },
        { "dir", "new", { { { "path", "/x" }, { "vgname", "vg" } } }, -EINVAL, "vgname" },
        { "dir", "new", { { { "path", "/x" }, { "bad\nkey", "1" } } }, -EINVAL, "bad?key" },
        { "dir", "new", { { { "path", "/x" }, { "type", "lvm" } } }, -EINVAL, "type" },
        { "dir", "new", { { { "path", "/x" }, { "storage", "b" } } }, -EINVAL, "storage" },
        { "dir", "new", { { { "path", "/x" }, { "content", "import" } } }, -EINVAL, "content" },
        { "dir", "new", { { { "path", "/x" }, { "content", "films" } } }, -EINVAL, "content" },
        { "dir", "new", { { { "path", "/x" }, { "content", "none,iso" } } }, -EINVAL, "content" },
        { "dir", "new", { { { "path", "/x" }, { "content", "" } } }, -EINVAL, "content" },
        { "dir", "new", { { { "path", "/x" }, { "format", "vmdk" } } }, -EINVAL, "format" },
        { "dir", "new", { { { "path", "/x" }, { "nodes", "a_b" } } }, -EINVAL, "nodes" },
        { "dir", "new", { { { "path", "/x" }, { "disable", "maybe" } } }, -EINVAL, "disable" },
        { "dir",
          "new",
          { { { "path", "/x" }, { "prune-backups", "keep-all=1,keep-last=1" } } },
          -EINVAL,
          "prune-backups" },
        { "dir", "new", { { { "path", "/x" }, { "bwlimit", "all=1" } } }, -EINVAL, "bwlimit" },
        { "nfs", "new", { { { "server", "h" }, { "export", "/e" }, { "shared", "1" } } }, -EINVAL, "shared" },
};

static void add_refuses(void **state)
{
        AUTO(config_freep) Config *c = parse(two);

        (void) state;
        for (size_t i = 0; i < LENGTH(bad_adds); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                char *text = NULL;
                int r = config_add(c, schema, bad_adds[i].type, bad_adds[i].id, bad_adds[i].g.p, count(&bad_adds[i].g),
                                   &text, &err);

                if (r != bad_adds[i].code || !str_eq(err.param, bad_adds[i].param))
                        fail_msg("case %zu: %d, param %s: %s", i, r, err.param, err.text);
                assert_null(text);
                assert_false(str_has_control(err.text));
        }
}

static void add_names_the_plugin_directory(void **state)
{
        AUTO(config_freep) Config *c = parse("");
        struct storaged_error err = STORAGED_ERROR_INIT;
        char *text = NULL;

        (void) state;
        assert_int_equal(config_add(c, schema, "pbs", "new", NULL, 0, &text, &err), -EOPNOTSUPP);
        assert_string_equal(
                err.text,
                "there is no plugin for storage type 'pbs' on this node (looked in /usr/lib/storaged/plugins)");
}

static void update_sets_and_deletes_in_place(void **state)
{
        AUTO(config_freep)
        Config *c = parse(
                "dir: d1\n\tpath /d1\n\tshared 1\n\tnodes a\n\tfuture x\n\nlvm: l1\n\tvgname vg\n\tcontent images\n");
        Given g = { { { "content", "iso,backup" }, { "disable", "on" } } };
        StrList remove = STRLIST_INIT;
        AUTO(freep) char *text = NULL, *undone = NULL, *bare = NULL;
        AUTO(config_freep) Config *next = NULL;

        (void) state;
        assert_int_equal(strlist_split(&remove, "nodes future preallocation", " "), 0);
        assert_int_equal(config_update(c, schema, "d1", g.p, count(&g), &remove, &text, NULL), 0);
        assert_string_equal(text, "dir: d1\n\tdisable\n\tpath /d1\n\tcontent backup,iso\n\tshared 1\n\nlvm: "
                                  "l1\n\tvgname vg\n\tcontent images\n");
        strlist_deinit(&remove);

        next = parse(text);
        assert_int_equal(strlist_split(&remove, "disable content", " "), 0);
        assert_int_equal(config_update(next, schema, "d1", NULL, 0, &remove, &undone, NULL), 0);
        assert_string_equal(undone, "dir: d1\n\tpath /d1\n\tshared 1\n\nlvm: l1\n\tvgname vg\n\tcontent images\n");
        strlist_deinit(&remove);
        assert_int_equal(config_update(c, schema, "l1", NULL, 0, NULL, &bare, NULL), 0);
        assert_string_equal(bare, c->text);
}

static void update_replaces_an_ignored_line(void **state)
{
        AUTO(config_freep) Config *c = parse("dir: d1\n\tpath /d1\n\tcontent films\n\tshared yes\n");
        Given g = { { { "content", "iso" } } };
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(config_update(c, schema, "d1", g.p, count(&g), NULL, &text, NULL), 0);
        assert_string_equal(text, "dir: d1\n\tpath /d1\n\tcontent iso\n\tshared yes\n");
}

static void update_repairs_a_broken_storage(void **state)
{
        AUTO(config_freep) Config *c = parse("nfs: n1\n\tserver h\n\n");
        Given given = { { { "export", "/e" } } }, other = { { { "content", "iso" } } };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_non_null(config_find(c, "n1")->broken);
        assert_int_equal(config_update(c, schema, "n1", other.p, count(&other), NULL, &text, &err), -EINVAL);
        assert_string_equal(err.param, "export");
        assert_int_equal(config_update(c, schema, "n1", given.p, count(&given), NULL, &text, &err), 0);
        assert_string_equal(text, "nfs: n1\n\texport /e\n\tpath /mnt/pve/n1\n\tserver h\n\n");
}

static void mounts_have_a_default_path(void **state)
{
        AUTO(config_freep)
        Config *c = parse(
                "nfs: n1\n\tserver h\n\texport /e/\n\ncephfs: c1\n\nnfs: n2\n\tserver h\n\texport /e\n\tpath x\n");
        Given content = { { { "content", "iso" } } }, path = { { { "path", "/other/" } } };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL, *moved = NULL;
        AUTO(config_freep) Config *after = NULL;

        (void) state;
        assert_null(config_find(c, "n1")->broken);
        assert_string_equal(storage_config_get(config_find(c, "n1"), "path"), "/mnt/pve/n1");
        assert_string_equal(storage_config_get(config_find(c, "n1"), "export"), "/e");
        assert_string_equal(storage_config_get(config_find(c, "c1"), "path"), "/mnt/pve/c1");
        assert_non_null(config_find(c, "n2")->broken); /* the path was meant for another storage */
        /* Proxmox VE's tools need this line. It is added when the section is changed. */
        assert_int_equal(config_update(c, schema, "n1", content.p, 1, NULL, &text, &err), 0);
        assert_non_null(strstr(text, "nfs: n1\n\tserver h\n\texport /e/\n\tpath /mnt/pve/n1\n\tcontent iso\n\n"));
        assert_int_equal(config_update(c, schema, "n1", path.p, 1, NULL, &moved, &err), 0);
        assert_non_null(strstr(moved, "\tpath /other\n"));
        after = parse(moved);
        free(TAKE(moved));
        assert_int_equal(config_update(after, schema, "n1", path.p, 1, NULL, &moved, &err), -EINVAL);
        assert_string_equal(err.param, "path");
}

static void trailing_slash_is_ignored(void **state)
{
        AUTO(config_freep)
        Config *c = parse("dir: local\n\tpath /var/lib/vz/\n\tcontent iso\n\ndir: d1\n\tpath /d1//\n");

        (void) state;
        assert_int_equal(c->n_warnings, 0);
        assert_int_equal(config_find(c, "local")->contents, STORAGED_CONTENT_ISO);
        assert_string_equal(storage_config_get(config_find(c, "d1"), "path"), "/d1");
}

static void update_of_local_makes_it_explicit(void **state)
{
        AUTO(config_freep)
        Config *c = parse("lvm: l1\n\tvgname vg\n\tcontent images\n"),
               *other = parse("dir: local\n\tpath /srv\n\tshared 1\n\nlvm: l1\n\tvgname vg\n\tcontent images\n");
        Given g = { { { "content", "iso" } } }, nodes = { { { "nodes", "pve1" } } };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL, *replaced = NULL, *none = NULL;

        (void) state;
        assert_int_equal(config_update(c, schema, "local", g.p, count(&g), NULL, &text, &err), 0);
        assert_string_equal(text, "lvm: l1\n\tvgname vg\n\tcontent images\n\n"
                                  "dir: local\n\tpath /var/lib/vz\n\tcontent iso\n\tprune-backups keep-all=1\n\n");
        assert_int_equal(config_update(other, schema, "local", g.p, count(&g), NULL, &replaced, &err), 0);
        assert_string_equal(replaced, "dir: local\n\tpath /var/lib/vz\n\tcontent iso\n\tprune-backups keep-all=1\n\n"
                                      "lvm: l1\n\tvgname vg\n\tcontent images\n");
        assert_int_equal(config_update(c, schema, "local", nodes.p, count(&nodes), NULL, &none, &err), -EINVAL);
        assert_string_equal(err.param, "nodes");
}

static const struct {
        const char *id;
        Given g;
        const char *remove;
        int code;
        const char *param;
} bad_updates[] = {
        { "absent", { { { NULL } } }, "", -ENOENT, "storage" },
        { "u1", { { { NULL } } }, "", -EOPNOTSUPP, "storage" },
        { "d1", { { { "path", "/d1" } } }, "", -EINVAL, "path" },
        { "d1", { { { "snapshot-as-volume-chain", "1" } } }, "", -EINVAL, "snapshot-as-volume-chain" },
        { "d1", { { { NULL } } }, "path", -EINVAL, "delete" },
        { "d1", { { { NULL } } }, "snapshot-as-volume-chain", -EINVAL, "delete" },
        { "d1", { { { NULL } } }, "colour", -EINVAL, "delete" },
        { "d1", { { { "nodes", "a" } } }, "nodes", -EINVAL, "delete" },
        { "d1", { { { "colour", "a" } } }, "", -EINVAL, "colour" },
        { "d1", { { { "content", "import" } } }, "", -EINVAL, "content" },
        { "d1", { { { "nodes", "a\nb" } } }, "", -EINVAL, "nodes" },
};

static void update_refuses(void **state)
{
        AUTO(config_freep) Config *c = parse("dir: d1\n\tpath /d1\n\nwhat: u1\n");

        (void) state;
        for (size_t i = 0; i < LENGTH(bad_updates); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                StrList remove = STRLIST_INIT;
                char *text = NULL;
                int r;

                assert_int_equal(strlist_split(&remove, bad_updates[i].remove, " "), 0);
                r = config_update(c, schema, bad_updates[i].id, bad_updates[i].g.p, count(&bad_updates[i].g), &remove,
                                  &text, &err);
                strlist_deinit(&remove);
                if (r != bad_updates[i].code || !str_eq(err.param, bad_updates[i].param))
                        fail_msg("case %zu: %d, param %s: %s", i, r, err.param, err.text);
                assert_null(text);
        }
}

static void remove_storage(void **state)
{
        AUTO(config_freep)
        Config *c = parse("dir: d1\n\n\nwhat: u1\n\tk v\n\nlvm: l1\n\tvgname vg\n\tcontent images\n\tbase san:lun\n\n"
                          "iscsi: san\n\tportal h\n\ttarget t\n\ndir: local\n\tpath /x\n");
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *no_broken = NULL, *no_unknown = NULL, *no_local = NULL, *text = NULL;

        (void) state;
        assert_non_null(config_find(c, "d1")->broken);
        assert_int_equal(config_remove(c, "d1", &no_broken, &err), 0);
        assert_string_equal(no_broken, "\nwhat: u1\n\tk v\n\nlvm: l1\n\tvgname vg\n\tcontent images\n\tbase san:lun\n\n"
                                       "iscsi: san\n\tportal h\n\ttarget t\n\ndir: local\n\tpath /x\n");
        assert_int_equal(config_remove(c, "u1", &no_unknown, &err), 0);
        assert_null(strstr(no_unknown, "u1"));
        assert_non_null(strstr(no_unknown, "dir: d1\n\n"));
        assert_int_equal(config_remove(c, "local", &no_local, &err), 0);
        assert_null(strstr(no_local, "local"));
        assert_int_equal(config_remove(c, "absent", &text, &err), -ENOENT);
        assert_string_equal(err.param, "storage");
        assert_int_equal(config_remove(c, "san", &text, &err), -EBUSY);
        assert_non_null(strstr(err.text, "'l1'"));
        assert_null(text);
}

static void removed_local_comes_back(void **state)
{
        AUTO(config_freep) Config *c = parse("dir: local\n\tpath /var/lib/vz\n\tcontent iso\n"), *after = NULL;
        AUTO(freep) char *text = NULL, *again = NULL;

        (void) state;
        assert_int_equal(config_remove(c, "local", &text, NULL), 0);
        assert_string_equal(text, "");
        after = parse(text);
        assert_non_null(config_find(after, "local"));
        assert_int_equal(config_remove(after, "local", &again, NULL), 0);
        assert_string_equal(again, "");
}

/* What people and other tools keep in the file. */
#define NOTES                                                                                                  \
        "# B\xfcro, ask Eva\nnfs: 2tb-usb\n\tserver h\n\texport /e\n\n\ndir: B\xc3\xbcro-NAS\n  path /b  \n\n" \
        "pbs2: new-tool\n\tflag\n\tsize  very  large\n\nhalf a line\n\tlost 1\n \t\n"
#define LAST "\ndir: twice\n\tpath /old\n\n#dir: off\n#\tpath /off\n"

static void unknown_lines_are_kept(void **state)
{
        AUTO(config_freep)
        Config *c =
                parse(NOTES "\ndir: d1\n# why\n    content   iso\n\tpath /d1\n\n" LAST "\ndir: twice\n\tpath /new\n");
        Given path = { { { "path", "/x" } } }, more = { { { "shared", "1" }, { "content", "iso,backup" } } };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *added = NULL, *changed = NULL, *removed = NULL, *both = NULL;

        (void) state;
        assert_int_equal(config_add(c, schema, "dir", "new", path.p, 1, &added, &err), 0);
        assert_string_equal(added, NOTES "\ndir: d1\n# why\n    content   iso\n\tpath /d1\n\n" LAST
                                         "\ndir: twice\n\tpath /new\n\ndir: new\n\tpath /x\n\n");
        assert_int_equal(config_update(c, schema, "d1", more.p, 2, NULL, &changed, &err), 0);
        assert_string_equal(changed, NOTES "\ndir: d1\n# why\n\tcontent backup,iso\n\tpath /d1\n\tshared 1\n\n" LAST
                                           "\ndir: twice\n\tpath /new\n");
        assert_int_equal(config_remove(c, "d1", &removed, &err), 0);
        assert_string_equal(removed, NOTES "\n# why\n\n" LAST "\ndir: twice\n\tpath /new\n");
        /* Otherwise the older definition would be in effect again. */
        assert_int_equal(config_remove(c, "twice", &both, &err), 0);
        assert_string_equal(both, NOTES "\ndir: d1\n# why\n    content   iso\n\tpath /d1\n\n"
                                        "\n#dir: off\n#\tpath /off\n\n");
}

#define BYTES(text) text, sizeof(text) - 1

static const struct {
        const char *text;
        size_t len;
        const char *cause;
} foreign_files[] = {
        { BYTES("# multipath.conf\ndefaults {\n\tuser_friendly_names yes\n}\n"), "line 2 is 'defaults {'" },
        { BYTES("bootdisk: scsi0\ncores: 2\nscsi0: local:100/vm-100-disk-0.raw\n"), "line 1 is 'bootdisk: scsi0'" },
        { BYTES("dir: d1\n\tpath /d1\n\n\0\0\0\0\0\0"), "line 4 has a NUL byte" },
        { BYTES("\x7f"
                "ELF\2\1\1\0\0\0"),
          "line 1 has a NUL byte" },
        { BYTES("\xff\xfe"
                "d\0i\0r\0:\0 \0a\0b\0\n\0x"),
          "line 2 can't be read as UTF-16LE" },
};

static void foreign_files_are_not_written(void **state)
{
        Given path = { { { "path", "/x" } } };

        (void) state;
        for (size_t i = 0; i < LENGTH(foreign_files); i++) {
                AUTO(config_freep) Config *c = parse_with(schema, foreign_files[i].text, foreign_files[i].len);
                struct storaged_error err = STORAGED_ERROR_INIT;
                char *text = NULL;

                assert_int_equal(config_add(c, schema, "dir", "new", path.p, 1, &text, &err), -EBADMSG);
                if (!strstr(err.text, foreign_files[i].cause))
                        fail_msg("case %zu: %s", i, err.text);
                assert_int_equal(config_update(c, schema, "local", NULL, 0, NULL, &text, &err), -EBADMSG);
                assert_int_equal(config_remove(c, "local", &text, &err), -EBADMSG);
                assert_null(text);
                assert_true(c->n_warnings > 0);
        }
}

static void utf16_is_rewritten_as_utf8(void **state)
{
        static const char text[] = "\xff\xfe"
                                   "d\0i\0r\0:\0 \0d\0001\0\r\0\n\0\t\0p\0a\0t\0h\0 \0/\0d\0\r\0\n\0#\0\xfc\0";
        AUTO(config_freep) Config *c = parse_with(schema, text, sizeof(text) - 1);
        Given path = { { { "path", "/x" } } };
        AUTO(freep) char *added = NULL;

        (void) state;
        assert_int_equal(config_add(c, schema, "dir", "new", path.p, 1, &added, NULL), 0);
        assert_string_equal(added, "dir: d1\n\tpath /d\n#ü\n\ndir: new\n\tpath /x\n\n");
}

static void unicode_spaces_belong_to_their_section(void **state)
{
        AUTO(config_freep)
        Config *c = parse("dir: d1\n\tpath /d1\nnfs: n1\n\xc2\xa0 server h\n\xc2\xa0 export /e\ndir: d2\n\tpath /d2\n");
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_null(config_find(c, "n1")->broken);
        assert_int_equal(config_remove(c, "n1", &text, NULL), 0);
        assert_string_equal(text, "dir: d1\n\tpath /d1\n\ndir: d2\n\tpath /d2\n");
}

/* Proxmox VE's tools read all lines up to an empty one as part of the section, and write only what they have read. */
static void edits_separate_sections(void **state)
{
        static const char *const files[] = {
                "dir: d1\r\n\tpath /d1\r\n\r\n# two\r\ndir: d2\r\n\tpath /d2\r\n\r\n",
                "dir: d1\n\tpath /d1\n# two\ndir: d2\n\tpath /d2\n",
                "dir: d1\n\tpath /d1\n  \n# two\ndir: d2\n\tpath /d2\n\r\n",
        };
        Given path = { { { "path", "/x" } } }, content = { { { "content", "iso" } } };

        (void) state;
        for (size_t i = 0; i < LENGTH(files); i++) {
                AUTO(config_freep) Config *c = parse(files[i]);
                const char *blanks = i == 2 ? "  \n" : "";
                AUTO(freep) char *added = NULL, *changed = NULL, *removed = NULL, *expected = NULL, *first = NULL;

                assert_int_equal(config_add(c, schema, "dir", "new", path.p, 1, &added, NULL), 0);
                assert_true(str_printf(&expected,
                                       "dir: d1\n\tpath /d1\n%s\n# two\ndir: d2\n\tpath /d2\n\ndir: new\n\tpath /x\n\n",
                                       blanks) >= 0);
                assert_string_equal(added, expected);
                assert_int_equal(config_update(c, schema, "d1", content.p, 1, NULL, &changed, NULL), 0);
                assert_true(str_printf(&first, "dir: d1\n\tpath /d1\n\tcontent iso\n%s\n# two\ndir: d2\n", blanks) >=
                            0);
                assert_memory_equal(changed, first, strlen(first));
                assert_int_equal(config_remove(c, "d1", &removed, NULL), 0);
                assert_non_null(strstr(removed, "# two\ndir: d2\n\tpath /d2\n"));
        }
}

static void first_bytes_are_no_utf16_mark(void **state)
{
        AUTO(config_freep)
        Config *c = parse("dir: d1\n\tpath /d1\n\n\xff\xfe = y\ndir: d2\n\tpath /d2\n"), *after = NULL;
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(config_remove(c, "d1", &text, NULL), 0);
        after = parse(text);
        assert_non_null(config_find(after, "d2"));
}

static void values_in_another_encoding(void **state)
{
        AUTO(config_freep)
        Config *c = parse("# B\xfcro\ndir: d1\n\tpath /d1\n\n# f\xfcr alle\nnfs: n1\n\tserver h\n\texport /b\xfcro\n");

        (void) state;
        assert_null(config_find(c, "d1")->broken);
        assert_non_null(config_find(c, "n1")->broken);
        assert_int_equal(c->n_warnings, 2);
        assert_int_equal(c->warnings[1].line, 8);
        assert_non_null(strstr(c->warnings[1].text, "save the file as UTF-8"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(golden_files),
                cmocka_unit_test(digest_is_of_the_raw_text),
                cmocka_unit_test(implied_local),
                cmocka_unit_test(enabled_by_flag_and_by_node),
                cmocka_unit_test(shared_by_flag_and_by_nature),
                cmocka_unit_test(api_has_lists_as_text),
                cmocka_unit_test(thousands_of_sections),
                cmocka_unit_test(add_writes_the_new_section_last),
                cmocka_unit_test(add_to_an_empty_file),
                cmocka_unit_test(add_refuses),
                cmocka_unit_test(add_names_the_plugin_directory),
                cmocka_unit_test(update_sets_and_deletes_in_place),
                cmocka_unit_test(update_replaces_an_ignored_line),
                cmocka_unit_test(update_repairs_a_broken_storage),
                cmocka_unit_test(mounts_have_a_default_path),
                cmocka_unit_test(trailing_slash_is_ignored),
                cmocka_unit_test(unknown_lines_are_kept),
                cmocka_unit_test(foreign_files_are_not_written),
                cmocka_unit_test(utf16_is_rewritten_as_utf8),
                cmocka_unit_test(unicode_spaces_belong_to_their_section),
                cmocka_unit_test(edits_separate_sections),
                cmocka_unit_test(first_bytes_are_no_utf16_mark),
                cmocka_unit_test(values_in_another_encoding),
                cmocka_unit_test(update_of_local_makes_it_explicit),
                cmocka_unit_test(update_refuses),
                cmocka_unit_test(remove_storage),
                cmocka_unit_test(removed_local_comes_back),
        };

        return cmocka_run_group_tests(tests, setup, teardown);
}
