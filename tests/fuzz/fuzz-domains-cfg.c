/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes domains.cfg. Changing or removing a realm must take effect, and leave the other realms unchanged. */
#include <assert.h>
#include <stdint.h>

#include "access/login/domains.h"

/*
 * Returns all realms except "office", without their "default" flag. The flag can't be compared, because if several
 * realms have it, removing one changes which realm is the default.
 */
static json_object *others(const char *text)
{
        json_object *all = NULL;
        char part[DOMAIN_PART_SIZE];

        assert(domains_parse(text, &all) == 0);
        assert(domain_is_type(json_get(all, "pam"), "pam") && domain_is_type(json_get(all, "pve"), "pve"));
        json_object_object_del(all, "office");
        json_object_object_foreach (all, name, realm) {
                (void) name, (void) domain_get_part(realm, "tfa", "type", part);
                json_object_object_del(realm, "default");
        }
        return all;
}

static void check(const char *before, const char *after, const char *comment)
{
        AUTO_JSON *old = others(before), *new = others(after), *all = NULL;

        assert(json_object_equal(old, new) && domains_parse(after, &all) == 0);
        assert(str_eq(json_get_string(json_get(all, "office"), "comment"), comment));
        assert(!json_get(all, "office") == !comment && !json_get(json_get(all, "office"), "port"));
        assert(domain_get_flag(json_get(all, "office"), "default", false) == (comment != NULL));
}

/* Checks that a realm is closed to logins only together with a warning about an ignored line. */
static void check_lines(const char *text)
{
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        AUTO_JSON *all = NULL, *unprotected = NULL;

        assert(domains_parse(text, &all) == 0 && domains_check(text, all, &ignored, &unprotected) == 0);
        assert(json_object_object_length(unprotected) == 0 || ignored.n > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO_JSON *changes = json_tokener_parse("{\"comment\":\"a:\\n%\",\"default\":\"1\",\"port\":null}");
        AUTO(strbuf_deinit) StrBuf changed = STRBUF_INIT, removed = STRBUF_INIT;

        /* Skip UTF-16 byte order marks: they would change the encoding if an edit made their line the first. */
        if (strstr(text, "\xff\xfe") || strstr(text, "\xfe\xff"))
                return 0;
        check_lines(text);
        assert(domains_set(text, "office", "ldap", changes, &changed) == 0);
        check(text, changed.data, "a:\n%");
        assert(domains_remove(text, "office", &removed) == 0);
        check(text, removed.data, NULL);
        return 0;
}
