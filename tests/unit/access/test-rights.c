/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: access */
/* Reading, writing and evaluating user.cfg. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "access/bindings.h"
#include "access/names.h"
#include "access/rights.h"

#define PEOPLE                                                                                                 \
        "user:ann@pve:1:0::::::\ntoken:ann@pve!own:0:1::\ntoken:ann@pve!all:0:0::\ntoken:root@pam!own:0:1::\n" \
        "group:g1:ann@pve::\ngroup:g2:ann@pve::\npool:lab/inner::100:st:\n"                                    \
        "role:A:Sys.Audit:\nrole:B:Sys.Modify:\nrole:Empty::\n"
#define A PRIV_SYS_AUDIT
#define B PRIV_SYS_MODIFY
#define ROOT_LINE "user:root@pam:1:0::::::\n"

static UserConfig *parse(const char *text)
{
        UserConfig *u = NULL;

        assert_int_equal(users_parse(text, strlen(text), &u), 0);
        assert_int_equal(rights_index(u), 0);
        return u;
}

static Privileges evaluate(const char *text, const char *caller, const char *path)
{
        AUTO(users_freep) UserConfig *u = parse(text);

        return rights_get(u, caller, path).all;
}

#define HAS(caller, acls, path, expected) assert_int_equal(evaluate(PEOPLE acls, caller, path), expected)
#define ANN(acls, path, expected) HAS("ann@pve", acls, path, expected)

static void deeper_acls_replace_inherited_ones(void **state)
{
        (void) state;
        ANN("acl:1:/:ann@pve:A:", "/nodes/n1", A);
        ANN("acl:1:/:ann@pve:A:\nacl:1:/nodes:@g1:B:", "/nodes/n1", B);
        ANN("acl:1:/:ann@pve:A:\nacl:1:/nodes:ann@pve:Empty:", "/nodes/n1", 0);
        ANN("acl:1:/:ann@pve:A:\nacl:1:/nodes:ann@pve:Unknown:", "/nodes/n1", A);
        ANN("acl:1:/:ann@pve:A:\nacl:0:/nodes:ann@pve:B:", "/nodes/n1", A);
        ANN("acl:1:/:ann@pve:A:\nacl:0:/nodes:ann@pve:B:", "/nodes", B);
        ANN("acl:1:/nodes/n1:ann@pve:A:", "/nodes/n10", 0);
}

static void user_beats_groups_and_no_access_beats_roles(void **state)
{
        (void) state;
        ANN("acl:1:/:@g1:A:\nacl:1:/:@g2:B:", "/", A | B);
        ANN("acl:1:/:@g1:NoAccess:\nacl:1:/:ann@pve:B:", "/", B);
        ANN("acl:1:/:@g1:A:\nacl:0:/:ann@pve:B:", "/nodes", A);
        ANN("acl:1:/:@g1:A:\nacl:1:/:@g2:NoAccess:", "/", 0);
        ANN("acl:1:/:ann@pve:NoAccess:\nacl:1:/nodes:@g1:A:", "/nodes", A);
        HAS("root@pam", "acl:1:/:root@pam:NoAccess:", "/", PRIV_ALL);
        HAS("gone@pve", "acl:1:/:gone@pve:A:", "/", 0);
}

static void pools_add_roles_to_their_members(void **state)
{
        (void) state;
        ANN("acl:1:/pool/lab:ann@pve:A:\nacl:1:/storage:ann@pve:B:", "/storage/st", A | B);
        ANN("acl:0:/pool/lab/inner:@g1:A:", "/vms/100", A);
        ANN("acl:0:/pool/lab:@g1:A:", "/vms/100", 0);
        ANN("acl:1:/pool/lab:ann@pve:A:\nacl:1:/storage:ann@pve:NoAccess:", "/storage/st", 0);
        ANN("acl:1:/pool/lab:ann@pve:NoAccess:\nacl:1:/storage/st:ann@pve:B:", "/storage/st", 0);
}

static void tokens_never_exceed_their_user(void **state)
{
        (void) state;
        HAS("ann@pve!own", "acl:1:/:@g1:A:", "/", 0);
        HAS("ann@pve!own", "acl:1:/:@g1:A:\nacl:1:/:ann@pve!own:A,B:", "/", A);
        HAS("ann@pve!all", "acl:1:/:@g1:A:\nacl:1:/:ann@pve!all:B:", "/", A);
        HAS("root@pam!own", "acl:1:/:root@pam!own:B:", "/", B);
        HAS("root@pam!gone", "", "/", 0);
        assert_true(id_belongs_to("ann@pve!ci", "ann@pve"));
        assert_false(id_belongs_to("ann@pve!ci@pve", "ann@pve"));
        assert_false(id_belongs_to("ann@pve2", "ann@pve"));
        assert_false(id_belongs_to("ann@pve", "ann@pve!ci"));
}

static void disabled_and_expired_callers_are_refused(void **state)
{
        AUTO(users_freep) UserConfig *u = parse("user:a@pve:1:20\ntoken:a@pve!t1:10\ntoken:a@pve!t2:0\nuser:b@pve:0\n");

        (void) state;
        assert_null(rights_get_obstacle(u, "a@pve!t1", 10));
        assert_string_equal(rights_get_obstacle(u, "a@pve!t1", 11), "has expired");
        assert_string_equal(rights_get_obstacle(u, "a@pve!t2", 21), "belongs to an expired user");
        assert_string_equal(rights_get_obstacle(u, "b@pve", 0), "is disabled");
        assert_null(rights_get_obstacle(u, "root@pam", 0));
}

static void macros_match_the_names(void **state)
{
        (void) state;
        assert_int_equal(privileges_matching("*.Allocate") & ~privilege_from_name("SDN.Allocate"),
                         PRIV_DATASTORE_ALLOCATE | PRIV_GROUP_ALLOCATE | PRIV_POOL_ALLOCATE | PRIV_REALM_ALLOCATE |
                                 PRIV_VM_ALLOCATE);
        assert_int_equal(privileges_matching("*.Modify"),
                         PRIV_MAPPING_MODIFY | PRIV_PERMISSIONS_MODIFY | PRIV_SYS_MODIFY | PRIV_USER_MODIFY);
        assert_int_equal(privileges_matching("Sys.AccessNetwork VM.Backup VM.Config.Disk"),
                         PRIV_SYS_ACCESS_NETWORK | PRIV_VM_BACKUP | PRIV_VM_CONFIG_DISK);
        ANN("acl:1:/:ann@pve:PVEAdmin:", "/",
            PRIV_ALL & ~privileges_matching("Sys.Modify Sys.PowerMgmt Sys.Incoming Sys.AccessNetwork Realm.Allocate "
                                            "Permissions.Modify Mapping.Modify"));
}

static void rewrites(const char *text, const char *expected)
{
        AUTO(users_freep) UserConfig *u = parse(text);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        assert_int_equal(users_format(u, &b), 0);
        assert_string_equal(b.data, expected);
}

static void edited_files_are_understood_and_kept(void **state)
{
        (void) state;
        rewrites("\xef\xbb\xbf acl : 1 : storage//st/ : a@pve!ci; @g a@pve!gone,root@pam : R\r\n"
                 "token:a@pve!ci\r\n\r\nuser:a@pve:1::Zo\xeb",
                 "user:a@pve:1:0:Zo%C3%AB:::::\ntoken:a@pve!ci:0:0::\n" ROOT_LINE
                 "\n\n\n\nacl:1:/storage/st:@g,a@pve!ci:R:\n");
        rewrites("# top\ngroup:g:::new:\nuser:b@pve:1:soon:\nrole:NoAccess:Sys.Modify:\n",
                 "# top\n" ROOT_LINE "\ngroup:g:::new:\n\n\n\nuser:b@pve:1:soon:\nrole:NoAccess:Sys.Modify:\n");
        /* No-break spaces in Latin-1: a line means the same before and after the file is rewritten. */
        rewrites("\xa0group:g:\xa0u@pve::\nuser:u\xa0v@pve:1:0:\n",
                 ROOT_LINE "\ngroup:g:u@pve::\n\n\n\nuser:u v@pve:1:0:\n");
}

#define WEB PEOPLE "acl:1:/vms/web:ann@pve:A:\n"
#define BOUND WEB "#libvirt-guest:web:aa:\n"

static Privileges on_guest(const char *text, const char *name, const char *uuid)
{
        AUTO(users_freep) UserConfig *u = parse(text);
        char path[64];

        (void) snprintf(path, sizeof(path), "/vms/%s", bindings_choose_id(u, "ann@pve", name, uuid));
        return rights_get(u, "ann@pve", path).all;
}

/*
 * Returns user.cfg after node n1 has updated it for two guests with the given names: its own guest with the UUID "aa",
 * and n2's guest with the UUID "bb". The caller frees the text.
 */
static char *update(const char *text, char *name_of_aa, char *name_of_bb)
{
        const Guest guests[] = { { name_of_aa, .uuid = "aa", .node = "n1" },
                                 { name_of_bb, .uuid = "bb", .node = "n2" } };
        const KnownGuests known = { guests, 2, "n1" };
        AUTO(users_freep) UserConfig *u = parse(text);
        StrBuf result = STRBUF_INIT;

        assert_false(bindings_are_current(u, &known));
        assert_int_equal(bindings_update(u, &known), 0);
        assert_true(bindings_are_current(u, &known));
        assert_int_equal(users_format(u, &result), 0);
        return result.data;
}

static void rights_on_a_name_are_for_one_guest(void **state)
{
        AUTO(freep) char *bound = update(WEB, "web", "db"), *ambiguous = update(WEB, "web", "web");
        AUTO(freep) char *resolved = update(ambiguous, "web", "db");

        (void) state;
        assert_int_equal(on_guest(WEB, "web", "aa"), A);
        assert_int_equal(on_guest(bound, "web", "aa"), A);
        assert_int_equal(on_guest(bound, "shop", "aa"), A);
        assert_int_equal(on_guest(bound, "web", "bb"), 0);
        assert_int_equal(on_guest(ambiguous, "web", "aa") | on_guest(ambiguous, "web", "bb"), 0);
        assert_string_equal(resolved, bound);
        assert_int_equal(on_guest(BOUND "acl:1:/vms/bb:ann@pve:B:\n", "web", "bb"), B);
        assert_int_equal(on_guest(BOUND "acl:1:/vms:ann@pve:A,B:\n", "web", "bb"), A);
        assert_int_equal(on_guest(BOUND "acl:1:/vms:ann@pve:B:\nacl:1:/vms/web:ann@pve:NoAccess:\n", "web", "bb"), 0);
}

static void rights_follow_a_rename(void **state)
{
        AUTO(freep) char *moved = update(BOUND "pool:p::web::\n", "shop", "web"), *number = update(BOUND, "200", "db");
        AUTO(freep) char *taken = update(BOUND "acl:1:/vms/db:ann@pve:B:\n#libvirt-guest:db:bb:\n", "db", "db");

        (void) state;
        assert_null(strstr(moved, "web"));
        assert_non_null(strstr(moved, "pool:p::shop::"));
        assert_int_equal(evaluate(moved, "ann@pve", "/vms/shop"), A);
        assert_int_equal(evaluate(number, "ann@pve", "/vms/200"), 0);
        assert_int_equal(on_guest(number, "200", "aa"), A);
        assert_int_equal(on_guest(taken, "db", "aa"), A);
        assert_int_equal(on_guest(taken, "db", "bb"), B);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(deeper_acls_replace_inherited_ones),
                cmocka_unit_test(user_beats_groups_and_no_access_beats_roles),
                cmocka_unit_test(pools_add_roles_to_their_members),
                cmocka_unit_test(tokens_never_exceed_their_user),
                cmocka_unit_test(disabled_and_expired_callers_are_refused),
                cmocka_unit_test(rights_on_a_name_are_for_one_guest),
                cmocka_unit_test(rights_follow_a_rename),
                cmocka_unit_test(macros_match_the_names),
                cmocka_unit_test(edited_files_are_understood_and_kept),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
