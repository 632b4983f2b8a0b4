/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the users and groups of an LDAP server, in order to sync them into user.cfg. An incomplete answer is an error,
 * because the sync may delete the users and groups that are missing from it.
 */
#include <ctype.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/message.h"
#include "access/login/domains.h"
#include "access/names.h"
#include "access/verifier/directory.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define PAGE_ENTRIES 500
#define RANGE ";range="

DEFINE_CLEANUP(LDAPControl *, ldap_control_free)
DEFINE_CLEANUP(LDAPControl **, ldap_controls_free)

static const char *const fields[] = { "enable", "expire", "firstname", "lastname", "email", "comment", "keys" };
#define N_FIELDS (sizeof(fields) / sizeof(fields[0]))

typedef struct Listing {
        Directory directory;
        json_object *users, *groups;
        json_object *names; /* the users' names, by normalized DN */
} Listing;

typedef struct Search {
        const char *base, *classes, *filter;
        const char **attributes;
        int (*add)(Listing *l, const struct Search *s, LDAPMessage *entry, struct storaged_error *err);
} Search;

static void listing_deinit(Listing *l)
{
        directory_deinit(&l->directory);
        json_putp(&l->users);
        json_putp(&l->groups);
        json_putp(&l->names);
}

/* Copies a value, which the caller frees. Returns NULL if the value is not UTF-8. */
static char *copy_text(const struct berval *value)
{
        return value && value->bv_val && json_is_utf8(value->bv_val, value->bv_len)
                       ? xstrndup(value->bv_val, value->bv_len)
                       : NULL;
}

static char *first_value(LDAP *ldap, LDAPMessage *entry, const char *attribute)
{
        AUTO(ldap_value_free_lenp)
        struct berval **values = entry && attribute ? ldap_get_values_len(ldap, entry, attribute) : NULL;

        return values ? copy_text(values[0]) : NULL;
}

/* Normalizes a DN to lower case; free the result with ldap_memfree(). Returns NULL if the text is no DN. */
static char *normalize(const char *dn)
{
        char *text = NULL;

        if (!dn || ldap_dn_normalize(dn, LDAP_DN_FORMAT_LDAP, &text, LDAP_DN_FORMAT_LDAPV3) != LDAP_SUCCESS)
                return NULL;
        for (char *p = text; p && *p; p++)
                *p = (char) tolower((unsigned char) *p);
        return text;
}

static int add_user(Listing *l, const Search *s, LDAPMessage *entry, struct storaged_error *err)
{
        LDAP *ldap = l->directory.ldap;
        AUTO(freep) char *name = first_value(ldap, entry, s->attributes[N_FIELDS]);
        AUTO(ldap_memfreep) char *dn = ldap_get_dn(ldap, entry), *key = normalize(dn);
        AUTO_JSON *user = json_empty_object();

        (void) err;
        if (!name || !key)
                return 0;
        JSON_SET(l->names, J_STRING(key, name));
        for (size_t i = 0; i < N_FIELDS; i++) {
                AUTO(freep) char *value = first_value(ldap, entry, s->attributes[i]);

                JSON_SET(user, J_STRING(fields[i], value));
        }
        JSON_SET(l->users, J_VALUE(name, TAKE(user)));
        return 0;
}

static char *name_from_dn(const char *dn)
{
        LDAPDN parts = NULL;
        char *name;

        if (!dn || ldap_str2dn(dn, &parts, LDAP_DN_FORMAT_LDAP) != LDAP_SUCCESS || !parts)
                return NULL;
        name = copy_text(&parts[0][0]->la_value);
        ldap_dnfree(parts);
        return name;
}

static void add_members(const Listing *l, LDAPMessage *entry, const char *attribute, json_object *members)
{
        AUTO(ldap_value_free_lenp) struct berval **values = ldap_get_values_len(l->directory.ldap, entry, attribute);

        for (size_t i = 0; values && values[i]; i++) {
                AUTO(freep) char *dn = copy_text(values[i]);
                AUTO(ldap_memfreep) char *key = normalize(dn);
                json_object *name = key ? json_get(l->names, key) : NULL;

                if (name)
                        json_array_append(members, json_object_get(name));
        }
}

/*
 * Checks whether the server has sent only a range of the attribute's values. If so, returns the attribute's name with
 * the range, to be freed with ldap_memfree(). Otherwise returns NULL.
 */
static char *find_range(LDAP *ldap, LDAPMessage *entry, const char *attribute)
{
        BerElement *position = NULL;
        char *name = entry ? ldap_first_attribute(ldap, entry, &position) : NULL;
        size_t n = strlen(attribute);

        while (name && (strncasecmp(name, attribute, n) != 0 || strncasecmp(name + n, RANGE, strlen(RANGE)) != 0)) {
                ldap_memfree(name);
                name = ldap_next_attribute(ldap, entry, position);
        }
        ber_free(position, 0);
        return name;
}

/*
 * Parses the range in an attribute's name. Returns 1 and advances *next if more values follow, 0 after the last, and
 * -EPROTO if the range does not begin at *next.
 */
static int read_range(const char *name, uint64_t *next)
{
        char first[11], last[11];
        uint64_t from, to;

        if (!name || sscanf(strchr(name, '=') + 1, "%10[0-9]-%10[0-9*]", first, last) != 2)
                return -EPROTO;
        if (parse_u64(first, &from) < 0 || from != *next)
                return -EPROTO;
        if (str_eq(last, "*"))
                return 0;
        if (parse_u64(last, &to) < 0 || to < from)
                return -EPROTO;
        *next = to + 1;
        return 1;
}

/*
 * Adds all members of a group, and fetches further ranges as needed. Active Directory sends 1500 members at a time:
 * "member;range=0-1499", and the last ones as "member;range=1500-*".
 */
static int add_all_members(const Listing *l, LDAPMessage *entry, const char *attribute, json_object *members)
{
        LDAP *ldap = l->directory.ldap;
        AUTO(ldap_memfreep) char *dn = ldap_get_dn(ldap, entry), *name = find_range(ldap, entry, attribute);
        AUTO(ldap_msgfreep) LDAPMessage *result = NULL;
        uint64_t next = 0;
        char wanted[64];
        int r;

        if (!name) {
                add_members(l, entry, attribute, members);
                return 0;
        }
        while ((r = read_range(name, &next)) >= 0) {
                add_members(l, entry, name, members);
                if (r == 0)
                        break;
                (void) snprintf(wanted, sizeof(wanted), "%s" RANGE "%" PRIu64 "-*", attribute, next);
                ldap_memfree(TAKE(name));
                (void) ldap_msgfree(TAKE(result));
                if (ldap_search_ext_s(ldap, dn, LDAP_SCOPE_BASE, NULL, (char *[]) { wanted, NULL }, 0, NULL, NULL, NULL,
                                      0, &result) != LDAP_SUCCESS)
                        return -EPROTO;
                entry = ldap_first_entry(ldap, result);
                name = find_range(ldap, entry, attribute);
        }
        return r;
}

static int add_group(Listing *l, const Search *s, LDAPMessage *entry, struct storaged_error *err)
{
        LDAP *ldap = l->directory.ldap;
        AUTO(ldap_memfreep) char *dn = ldap_get_dn(ldap, entry);
        AUTO(freep) char *name = first_value(ldap, entry, s->attributes[2]);
        AUTO_JSON *members = json_array();
        int r;

        if (!name)
                name = name_from_dn(dn);
        if (!name)
                return 0;
        /*
         * Refuse two groups with the same name, because the members of each would get the ACLs of the other. Duplicates
         * of an invalid name don't matter, as a sync skips such groups.
         */
        if (json_get(l->groups, name) && group_id_is_valid(name))
                return error_set(err, -EEXIST,
                                 MSG(HAS_SEVERAL_GROUPS_NAMED,
                                     "%s has several groups named '%s': choose one with group_dn or group_filter"),
                                 l->directory.url, name);
        r = add_all_members(l, entry, s->attributes[0], members);
        if (r >= 0)
                r = add_all_members(l, entry, s->attributes[1], members);
        if (r == -EPROTO)
                return error_set(err, -EIO,
                                 MSG(LISTS_ONLY_SOME_MEMBERS_GROUP,
                                     "%s lists only some members of group '%s': exclude it with group_filter"),
                                 l->directory.url, name);
        if (r < 0)
                return r;
        JSON_SET(l->groups, J_VALUE(name, TAKE(members)));
        return 0;
}

/*
 * Fetches one page of an LDAP search. Replaces `cookie` by the cookie for the next page, which is empty after the last
 * page.
 */
static int search_page(Listing *l, const Search *s, const char *filter, struct berval *cookie,
                       struct storaged_error *err)
{
        AUTO(ldap_control_freep) LDAPControl *page = NULL;
        AUTO(ldap_controls_freep) LDAPControl **controls = NULL;
        AUTO(ldap_msgfreep) LDAPMessage *result = NULL;
        LDAP *ldap = l->directory.ldap;
        LDAPControl *next;
        int total, r = 0, status = ldap_create_page_control(ldap, PAGE_ENTRIES, cookie, 0, &page);

        ber_memfree(cookie->bv_val);
        *cookie = (struct berval) { 0 };
        if (status == LDAP_SUCCESS)
                status = ldap_search_ext_s(ldap, s->base, LDAP_SCOPE_SUBTREE, filter, (char **) s->attributes, 0,
                                           (LDAPControl *[]) { page, NULL }, NULL, NULL, 0, &result);
        if (status == LDAP_SUCCESS)
                status = ldap_parse_result(ldap, result, NULL, NULL, NULL, NULL, &controls, 0);
        next = ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL);
        if (status == LDAP_SUCCESS && next)
                status = ldap_parse_pageresponse_control(ldap, next, &total, cookie);
        if (status != LDAP_SUCCESS)
                return directory_fail(&l->directory, status,
                                      s->add == add_user ? ACTION_MSG(TO_LIST_USERS, "list the users")
                                                         : ACTION_MSG(TO_LIST_GROUPS, "list the groups"),
                                      err);
        for (LDAPMessage *entry = ldap_first_entry(ldap, result); r >= 0 && entry; entry = ldap_next_entry(ldap, entry))
                r = s->add(l, s, entry, err);
        return r;
}

static int search(Listing *l, const Search *s, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList classes = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf filter = STRBUF_INIT;
        struct berval cookie = { 0 };
        int r = strlist_split(&classes, s->classes, ",; ");

        strbuf_addf(&filter, !s->filter[0] || s->filter[0] == '(' ? "(&%s(|" : "(&(%s)(|", s->filter);
        for (size_t i = 0; i < classes.n; i++)
                strbuf_addf(&filter, "(objectClass=%s)", classes.items[i]);
        strbuf_adds(&filter, "))");
        if (r < 0 || strbuf_error(&filter) < 0)
                return -ENOMEM;
        do
                r = search_page(l, s, filter.data, &cookie, err);
        while (r >= 0 && cookie.bv_len > 0);
        ber_memfree(cookie.bv_val);
        return r;
}

static int list_users(Listing *l, const char *base, struct storaged_error *err)
{
        json_object *config = l->directory.config;
        const char *attributes[N_FIELDS + 2] = { NULL };
        char mapped[N_FIELDS][DOMAIN_PART_SIZE];
        const Search s = { base, json_get_string(config, "user_classes") ?: "inetOrgPerson posixAccount person user",
                           op_get(config, "filter"), attributes, add_user };

        for (size_t i = 0; i < N_FIELDS; i++)
                attributes[i] = domain_get_part(config, "sync_attributes", fields[i], mapped[i]) ?: fields[i];
        attributes[N_FIELDS] = json_get_string(config, "user_attr");
        if (!attributes[N_FIELDS])
                attributes[N_FIELDS] = domain_is_type(config, "ad") ? "sAMAccountName" : "uid";
        return search(l, &s, err);
}

static int list_groups(Listing *l, const char *base, struct storaged_error *err)
{
        json_object *config = l->directory.config;
        const char *attributes[] = { "member", "uniqueMember", json_get_string(config, "group_name_attr"), NULL };
        const Search s = { json_get_string(config, "group_dn") ?: base,
                           json_get_string(config, "group_classes")
                                   ?: "groupOfNames group univentionGroup ipaUserGroup",
                           op_get(config, "group_filter"), attributes, add_group };

        return search(l, &s, err);
}

static char *find_base(const Directory *d)
{
        char *attributes[] = { "defaultNamingContext", NULL };
        AUTO(ldap_msgfreep) LDAPMessage *result = NULL;

        if (json_get(d->config, "base_dn"))
                return xstrdup(op_get(d->config, "base_dn"));
        if (ldap_search_ext_s(d->ldap, "", LDAP_SCOPE_BASE, NULL, attributes, 0, NULL, NULL, NULL, 0, &result) !=
            LDAP_SUCCESS)
                return NULL;
        return first_value(d->ldap, ldap_first_entry(d->ldap, result), attributes[0]);
}

int op_ldap_list(json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(listing_deinit)
        Listing l = { .users = json_empty_object(), .groups = json_empty_object(), .names = json_empty_object() };
        AUTO_JSON *result = json_empty_object();
        AUTO(freep) char *base = NULL;

        TRY(directory_open(&l.directory, args, err));
        base = find_base(&l.directory);
        if (!base)
                return error_set(err, -EINVAL,
                                 MSG(NO_DEFAULT_NAMING_CONTEXT, "%s has no default naming context: set base_dn"),
                                 l.directory.url);
        TRY(list_users(&l, base, err));
        if (json_get_int(args, "groups", 0))
                TRY(list_groups(&l, base, err));
        JSON_SET(result, J_VALUE("users", TAKE(l.users)));
        JSON_SET(result, J_VALUE("groups", TAKE(l.groups)));
        *ret = TAKE(result);
        return 0;
}
