/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: access, upgrades */
/* The cluster's certificates: creation, reuse, replacement of unusable ones, rejection of foreign ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/str.h"
#include "cluster/certs.h"
#include "tests/unit/scratch.h"

#define DAY_SEC (24 * 60 * 60)

static time_t clock_ahead;
time_t __real_time(time_t *t);
time_t __wrap_time(time_t *t);
time_t __wrap_time(time_t *t)
{
        time_t now = __real_time(NULL) + clock_ahead;

        if (t)
                *t = now;
        return now;
}

static int setup(void **state)
{
        char *dir = malloc(SCRATCH_MAX);

        clock_ahead = 0;
        if (!dir || !scratch_make(dir))
                return -1;
        *state = dir;
        return 0;
}

static int teardown(void **state)
{
        (void) scratch_remove(*state);
        free(*state);
        return 0;
}

static CertsPlace place(const char *dir, const char *node, const StrList *members)
{
        static char keys[32][SCRATCH_MAX + 32];
        static unsigned next;
        char *key = keys[next++ % 32];

        (void) snprintf(key, sizeof(keys[0]), "%s/only-on-%s.key", dir, node);
        return (CertsPlace) { .dir = dir, .key = key, .node = node, .members = members };
}

static int load(Certs **ret, const char *dir, const char *node)
{
        CertsPlace p = place(dir, node, NULL);

        return certs_load(ret, &p, NULL);
}

static int make(const char *dir, const char *node, const StrList *members)
{
        CertsPlace p = place(dir, node, members);

        return certs_make(&p, FENCE_NONE, NULL);
}

static Certs *made(const char *dir, const char *node)
{
        Certs *c = NULL;

        assert_true(make(dir, node, NULL) >= 0);
        assert_int_equal(load(&c, dir, node), 0);
        return c;
}

static char *content(const char *dir, const char *name)
{
        AUTO(freep) char *path = NULL;
        char *text = NULL;

        assert_int_equal(str_printf(&path, "%s/%s", dir, name), 0);
        assert_int_equal(fs_read_file(path, 65536, &text, NULL), 0);
        return text;
}

static void put(const char *dir, const char *name, const char *text)
{
        AUTO(freep) char *path = NULL;

        assert_int_equal(str_printf(&path, "%s/%s", dir, name), 0);
        assert_int_equal(fs_write_atomic(path, text, strlen(text), 0600), 0);
}

static bool is_there(const char *dir, const char *name)
{
        AUTO(freep) char *path = NULL;

        assert_int_equal(str_printf(&path, "%s/%s", dir, name), 0);
        return fs_exists(path) == 1;
}

static void absent_certificate_is_reported(void **state)
{
        Certs *c = NULL;

        assert_int_equal(load(&c, *state, "n1"), CERTS_E_MISSING);
        assert_null(c);
}

static void all_nodes_have_one_authority(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1");
        AUTO(certs_freep) Certs *b = made(*state, "n2");
        Certs *c = NULL;

        assert_string_equal(a->ca, b->ca);
        assert_string_not_equal(a->cert, b->cert);
        assert_string_not_equal(a->key, b->key);
        assert_false(a->is_due || b->is_due);
        assert_int_equal(load(&c, *state, "n3"), CERTS_E_MISSING);
}

static void keys_are_for_root_and_not_shared(void **state)
{
        AUTO(certs_freep) Certs *c = made(*state, "n1");
        AUTO(freep) char *ca_key = NULL;
        CertsPlace p = place(*state, "n1", NULL);
        struct stat st;

        assert_int_equal(str_printf(&ca_key, "%s/ca.key", (char *) *state), 0);
        assert_int_equal(stat(ca_key, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        assert_int_equal(stat(p.key, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        assert_false(is_there(*state, "nodes/n1.key"));
}

/* The others know the key: it stays. */
static void expiring_certificate_is_replaced(void **state)
{
        AUTO(certs_freep) Certs *old = made(*state, "n1");
        AUTO(certs_freep) Certs *c = NULL;

        clock_ahead = (time_t) 19 * 365 * DAY_SEC;
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_false(c->is_due);
        clock_ahead = (time_t) 20 * 365 * DAY_SEC;
        c = certs_free(c);
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_true(c->is_due);
        c = certs_free(c);
        c = made(*state, "n1");
        assert_string_not_equal(old->cert, c->cert);
        assert_string_equal(old->key, c->key);
        assert_string_equal(old->ca, c->ca);
        assert_false(c->is_due);
}

/* Once, and what is made then is good by the right clock, too. */
static void wrong_clock_replaces_nothing_for_long(void **state)
{
        static const int days[] = { -20000, -800, 800, 20000 };

        for (size_t i = 0; i < sizeof(days) / sizeof(days[0]); i++) {
                AUTO(certs_freep) Certs *first = NULL, *second = NULL;

                clock_ahead = (time_t) days[i] * DAY_SEC;
                first = made(*state, "n1");
                assert_false(first->is_due);
                clock_ahead = 0;
                assert_int_equal(load(&second, *state, "n1"), 0);
                assert_false(second->is_due);
                assert_string_equal(first->cert, second->cert);
        }
}

static void certificate_for_another_key_is_replaced(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1");
        AUTO(certs_freep) Certs *b = made(*state, "n2");
        CertsPlace p = place(*state, "n1", NULL);
        Certs *c = NULL;

        assert_int_equal(fs_write_atomic(p.key, b->key, strlen(b->key), 0600), 0);
        assert_int_equal(load(&c, *state, "n1"), CERTS_E_MISSING);
        assert_int_equal(fs_write_atomic(p.key, "x", 1, 0600), 0);
        assert_int_equal(load(&c, *state, "n1"), CERTS_E_MISSING);
        c = made(*state, "n1");
        assert_string_not_equal(c->key, a->key);
        c = certs_free(c);
}

static void certificate_of_another_authority_is_replaced(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1"), *c = NULL;
        AUTO(freep) char *other = NULL, *ca = NULL, *ca_key = NULL;

        assert_int_equal(str_printf(&other, "%s/other", (char *) *state), 0);
        assert_true(make(other, "n1", NULL) >= 0);
        ca = content(other, "ca.crt");
        ca_key = content(other, "ca.key");
        put(*state, "ca.key", ca_key);
        put(*state, "ca.crt", ca);
        assert_int_equal(load(&c, *state, "n1"), 0); /* the others know it by its key */
        assert_true(c->is_due);
        c = certs_free(c);
        c = made(*state, "n1");
        assert_false(c->is_due);
        assert_string_equal(c->ca, ca);
        assert_string_equal(c->key, a->key);
}

/* Also what a crash between the two files leaves. */
static void authority_without_its_key_is_replaced(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1"), *c = NULL;

        put(*state, "ca.key", a->key);
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_true(c->is_due);
        c = certs_free(c);
        assert_int_equal(make(*state, "n1", NULL), CERTS_E_NEW_CA);
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_false(c->is_due);
        assert_string_not_equal(c->ca, a->ca);
}

static StrList members_of(const char *names)
{
        StrList l = STRLIST_INIT;

        assert_int_equal(strlist_split(&l, names, " "), 0);
        return l;
}

static void removed_node_costs_a_new_authority(void **state)
{
        AUTO(strlist_deinit) StrList all = members_of("n1 n2 n3"), rest = members_of("n1 n2");
        AUTO(certs_freep) Certs *old = made(*state, "n1"), *c = NULL;
        CertsPlace p = place(*state, "n1", &rest);

        (void) certs_free(made(*state, "n2"));
        (void) certs_free(made(*state, "n3"));
        assert_int_equal(make(*state, "n1", &all), 0);
        assert_int_equal(certs_load(&c, &p, NULL), 0);
        assert_true(c->is_due);
        c = certs_free(c);
        assert_int_equal(make(*state, "n1", &rest), CERTS_E_NEW_CA);
        assert_false(is_there(*state, "nodes/n3.crt"));
        assert_int_equal(certs_load(&c, &p, NULL), 0);
        assert_false(c->is_due);
        assert_string_not_equal(old->ca, c->ca);
        assert_string_equal(old->key, c->key);
        assert_int_equal(make(*state, "n2", &rest), 0); /* its turn: the authority is new already */
        c = certs_free(c);
        assert_int_equal(certs_load(&c, &p, NULL), 0);
        assert_false(c->is_due);
}

/* As the previous release leaves it: a key and its certificate in the shared directory. */
static void copied_key_is_replaced_on_one_node(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1");
        AUTO(certs_freep) Certs *b = made(*state, "n2");
        Certs *c = NULL;

        put(*state, "only-on-n2.key", a->key);
        assert_int_equal(load(&c, *state, "n2"), CERTS_E_MISSING);
        /* As a node is that joins with such a disk: its certificate is for the copied key. */
        put(*state, "nodes/n1.crt", "not yet seen");
        assert_int_equal(make(*state, "n2", NULL), 0);
        put(*state, "nodes/n1.crt", a->cert);
        assert_int_equal(load(&c, *state, "n2"), 0);
        assert_true(c->is_due);
        assert_string_equal(c->key, a->key);
        (void) certs_free(c);
        assert_int_equal(make(*state, "n2", NULL), 0);
        assert_int_equal(load(&c, *state, "n2"), 0);
        assert_false(c->is_due);
        assert_string_not_equal(c->key, a->key);
        (void) certs_free(c);
}

static void unreadable_certificate_of_another_node_stops_nobody(void **state)
{
        AUTO(certs_freep) Certs *a = made(*state, "n1");
        AUTO(freep) char *path = NULL;
        Certs *c = NULL;

        assert_int_equal(str_printf(&path, "%s/nodes/n2.crt", (char *) *state), 0);
        assert_int_equal(mkdir(path, 0700), 0);
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_false(c->is_due);
        (void) certs_free(c);
}

static void put_shared_key(const char *dir, const char *node)
{
        AUTO(certs_freep) Certs *c = made(dir, node);
        CertsPlace p = place(dir, node, NULL);
        char name[64];

        (void) snprintf(name, sizeof(name), "nodes/%s.key", node);
        put(dir, name, c->key);
        assert_int_equal(unlink(p.key), 0);
}

static void key_that_the_first_release_has_shared_is_replaced(void **state)
{
        AUTO(strlist_deinit) StrList all = members_of("n1 n2");
        AUTO(freep) char *shared = NULL;
        AUTO(certs_freep) Certs *c = NULL;

        put_shared_key(*state, "n1");
        put_shared_key(*state, "n2");
        put_shared_key(*state, "n3"); /* removed */
        shared = content(*state, "nodes/n1.key");
        assert_int_equal(load(&c, *state, "n1"), CERTS_E_MISSING);
        assert_int_equal(make(*state, "n1", &all), CERTS_E_NEW_CA);
        assert_int_equal(load(&c, *state, "n1"), 0);
        assert_false(c->is_due);
        assert_string_not_equal(c->key, shared);
        assert_false(is_there(*state, "nodes/n1.key") || is_there(*state, "nodes/n3.key"));
        assert_int_equal(make(*state, "n2", &all), 0);
        assert_false(is_there(*state, "nodes/n2.key"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(absent_certificate_is_reported),
                TEST(all_nodes_have_one_authority),
                TEST(keys_are_for_root_and_not_shared),
                TEST(expiring_certificate_is_replaced),
                TEST(wrong_clock_replaces_nothing_for_long),
                TEST(certificate_for_another_key_is_replaced),
                TEST(certificate_of_another_authority_is_replaced),
                TEST(authority_without_its_key_is_replaced),
                TEST(removed_node_costs_a_new_authority),
                TEST(copied_key_is_replaced_on_one_node),
                TEST(unreadable_certificate_of_another_node_stops_nobody),
                TEST(key_that_the_first_release_has_shared_is_replaced),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
