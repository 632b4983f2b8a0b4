/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks permissions against the currently loaded user.cfg. The permissions of root@pam never depend on that file. */
#include "access/access.h"

#include <time.h>

#include "base/try.h"
#include "core/config/cluster-file.h"
#include "access/login.h"
#include "access/names.h"
#include "access/rights.h"
#include "access/users-check.h"
#include "base/log.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static int parse_users(const char *text, size_t len, void **ret)
{
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        AUTO(users_freep) UserConfig *u = NULL;

        TRY(users_parse(text, len, &u));
        TRY(rights_index(u));
        TRY(users_check(text, len, u, &ignored));
        ignored_report("user.cfg", &ignored);
        *ret = TAKE(u);
        return 0;
}

static void free_users(void *value)
{
        (void) users_free(value);
}

static const ClusterFileType users_file = { "user.cfg", "file-user_cfg", parse_users, free_users, login_on_users };

int access_open(Core *c)
{
        static const ClusterFileType *const files[] = {
                &users_file,          &login_domains_file, &login_shadow_file,
                &login_token_file,    &login_tfa_file,     &login_keys_file,
                &login_sessions_file, &login_logouts_file, NULL,
        };

        return cluster_files_open(c, files);
}

const UserConfig *access_get_users(Core *c)
{
        return cluster_file_get(c, &users_file);
}

int access_check_known(Core *c, struct storaged_error *err)
{
        if (access_get_users(c))
                return 0;
        return error_set(err, -EAGAIN,
                         MSG(NOT_ABLE_READ_USER_CFG_YET,
                             "node '%s' has not been able to read user.cfg yet: see the log of storaged"),
                         c->node);
}

int access_check_caller(Core *c, const char *caller, struct storaged_error *err)
{
        const char *obstacle;

        TRY(access_check_known(c, err));
        if (!caller)
                return error_set(err, -EACCES, "Permission check failed: " MSG(NOT_LOGGED, "not logged in"));
        obstacle = rights_get_obstacle(access_get_users(c), caller, time(NULL));
        if (obstacle)
                return error_set(err, -EACCES, "%s '%s' %s", token_id_get_name(caller) ? "token" : "user", caller,
                                 obstacle);
        return 0;
}

Privileges access_get_privileges(Core *c, const char *caller, const char *path, const char *name)
{
        char joined[ACL_PATH_MAX];
        const UserConfig *u;

        if (str_eq(caller, ROOT_USER))
                return PRIV_ALL;
        u = caller ? access_get_users(c) : NULL;
        if (!u || rights_get_obstacle(u, caller, time(NULL)))
                return 0;
        if (name && snprintf(joined, sizeof(joined), "%s/%s", path, name) >= (int) sizeof(joined))
                return 0;
        return rights_get(u, caller, name ? joined : path).all;
}

bool access_may(Core *c, const char *caller, Privileges any, const char *path, const char *name)
{
        return access_get_privileges(c, caller, path, name) & any;
}

int access_require(Core *c, const char *caller, Privileges any, const char *path, const char *name,
                   struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;

        if (access_may(c, caller, any, path, name))
                return 0;
        privileges_format(any, "|", &names);
        return error_set(err, -EACCES, MSG(PERMISSION_CHECK_FAILED_ON_PATH, "Permission check failed (%s%s%s, %s)"),
                         path, name ? "/" : "", name ? name : "", names.data ? names.data : "");
}

bool access_is_denied(Core *c, const char *caller, const char *path, const char *name)
{
        const UserConfig *u = caller && !str_eq(caller, ROOT_USER) ? access_get_users(c) : NULL;
        char joined[ACL_PATH_MAX];

        (void) snprintf(joined, sizeof(joined), "%s%s%s", path, name ? "/" : "", name ?: "");
        return u && rights_get(u, caller, joined).is_denied;
}

bool access_has_denials(Core *c, const char *caller)
{
        const UserConfig *u = caller && !str_eq(caller, ROOT_USER) ? access_get_users(c) : NULL;

        return u && rights_have_denial(u, caller);
}

const char *access_name_guest(const char *id)
{
        return id && guest_id_is_valid(id) ? id : NULL;
}

const char *access_identify_guest(Core *c, const char *caller, const char *id, const char *uuid)
{
        const UserConfig *u = uuid && caller && !str_eq(caller, ROOT_USER) ? access_get_users(c) : NULL;

        if (!u || !guest_id_is_valid(uuid))
                return access_name_guest(id);
        return bindings_choose_id(u, caller, access_name_guest(id), uuid);
}

const char *access_get_uuid(const Guest *g)
{
        return g->vmid > 0 ? NULL : g->uuid;
}

static bool is_for_all_guests(const char *content)
{
        return str_eq(content, "iso") || str_eq(content, "vztmpl") || str_eq(content, "import");
}

static bool is_disk(const char *content)
{
        return str_eq(content, "images") || str_eq(content, "rootdir");
}

int access_require_content(Core *c, const char *caller, const char *storage, const char *content, uint32_t vmid,
                           struct storaged_error *err)
{
        bool is_backup = str_eq(content, "backup") && vmid > 0;
        char guest[16];

        if (is_for_all_guests(content))
                return access_require(c, caller, PRIV_DATASTORE_ALLOCATE_TEMPLATE, "/storage", storage, err);
        /*
         * Content other than disks and backups needs Datastore.Allocate. That includes snippets, which run as root if
         * they are hook scripts.
         */
        if ((!is_disk(content) && !is_backup) || access_may(c, caller, PRIV_DATASTORE_ALLOCATE, "/storage", storage))
                return access_require(c, caller, PRIV_DATASTORE_ALLOCATE, "/storage", storage, err);
        TRY(access_require(c, caller, PRIV_DATASTORE_ALLOCATE_SPACE, "/storage", storage, err));
        (void) snprintf(guest, sizeof(guest), "%u", vmid);
        return is_backup ? access_require(c, caller, PRIV_VM_BACKUP, "/vms", guest, err) : 0;
}

int access_require_guest(Core *c, const char *caller, const Guest *g, struct storaged_error *err)
{
        const char *id = access_identify_guest(c, caller, g->id, access_get_uuid(g));

        return access_require(c, caller, PRIV_VM_CONFIG_DISK, "/vms", id, err);
}

bool access_may_see_volume(Core *c, const char *caller, const char *storage, const char *content, uint32_t vmid)
{
        Privileges has = access_get_privileges(c, caller, "/storage", storage);
        char guest[16];

        if (has & PRIV_DATASTORE_ALLOCATE)
                return true;
        if (is_for_all_guests(content))
                return has & PRIV_SEE_STORAGE;
        if (vmid == 0)
                return false;
        (void) snprintf(guest, sizeof(guest), "%u", vmid);
        if (str_eq(content, "backup"))
                return (has & PRIV_DATASTORE_ALLOCATE_SPACE) && access_may(c, caller, PRIV_VM_BACKUP, "/vms", guest);
        return is_disk(content) && (has & PRIV_DATASTORE_AUDIT) &&
               access_may(c, caller, PRIV_VM_CONFIG_DISK, "/vms", guest);
}

bool access_may_see_task(Core *c, const char *caller, const char *node, const char *owner)
{
        return access_may(c, caller, PRIV_SYS_AUDIT, "/nodes", node) ||
               (id_belongs_to(owner, caller) && access_check_caller(c, caller, NULL) >= 0);
}

bool access_may_manage_user(Core *c, const char *caller, Privileges any, const char *user)
{
        const UserConfig *u = access_get_users(c);
        const User *found = u ? records_find(&u->users, user) : NULL;

        for (size_t i = 0; found && i < found->groups.n; i++)
                if (access_may(c, caller, any, "/access/groups", found->groups.items[i]->record.id))
                        return true;
        return access_may(c, caller, any, "/access/groups", NULL);
}

json_object *access_privileges_to_json(Privileges set, Privileges ones)
{
        AUTO_JSON *o = json_empty_object();

        for (unsigned i = 0; i < N_PRIVILEGES; i++)
                if ((set & PRIV(i)))
                        JSON_SET(o, J_BOOL01(privilege_names[i], ones & PRIV(i)));
        return TAKE(o);
}

/*
 * Returns the privileges that the caller has on the path `top` or anywhere below it. If `top` is "/", the paths below
 * it are not included.
 */
static Privileges collect_below(const UserConfig *u, const char *caller, const StrList *paths, const char *top)
{
        Privileges sum = 0;

        for (size_t i = 0; i < paths->n; i++) {
                const char *rest = str_skip(paths->items[i], top);

                if (rest && (!rest[0] || rest[0] == '/'))
                        sum |= rights_get(u, caller, paths->items[i]).all;
        }
        return sum;
}

json_object *access_get_capabilities(Core *c, const char *caller)
{
        static const struct {
                const char *key, *path, *patterns;
                bool has_pools;
        } areas[] = {
                { "access", "/access", "User.* Group.* Permissions.*" },
                { "dc", "/", "Sys.Audit Sys.Modify SDN.*" },
                { "mapping", "/mapping", "Mapping.* Permissions.*" },
                { "nodes", "/nodes", "Sys.* Permissions.*" },
                { "sdn", "/sdn", "SDN.* Permissions.*" },
                { "storage", "/storage", "Datastore.* Permissions.*", true },
                { "vms", "/vms", "VM.* Permissions.*", true },
        };
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO_JSON *o = json_empty_object();
        const UserConfig *u = access_get_users(c);

        if (u && rights_list_paths(u, &paths) < 0)
                return NULL;
        for (size_t i = 0; i < sizeof(areas) / sizeof(areas[0]); i++) {
                Privileges has = collect_below(u, caller, &paths, areas[i].path);

                if (areas[i].has_pools)
                        has |= collect_below(u, caller, &paths, "/pool");
                has &= privileges_matching(areas[i].patterns);
                JSON_SET(o, J_VALUE(areas[i].key, json_checked(access_privileges_to_json(has, has))));
        }
        return TAKE(o);
}

typedef struct UsersEdit {
        users_edit_fn edit;
        void *data;
} UsersEdit;

static int edit_users(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf before = STRBUF_INIT, after = STRBUF_INIT;
        AUTO(users_freep) UserConfig *u = NULL;
        const UsersEdit *e = data;
        int r;

        r = users_parse(text, len, &u);
        if (r < 0)
                return error_set(err, r, "can't read user.cfg: %s",
                                 r == -EBADMSG ? MSG(CONTAINS_NUL_BYTES,
                                                     "it contains NUL bytes, so it is damaged, or is UTF-16 "
                                                     "without a byte-order mark; repair or restore it")
                                               : strerror(-r));
        /* Reload user.cfg first, so that this node notices the file's previous change before our change can hide it. */
        (void) cluster_file_refresh(job_get_core(j), &users_file);
        TRY(users_format(u, &before));
        TRY(e->edit(j, u, e->data, err));
        if (u->acls.n > ACLS_MAX)
                return error_set(
                        err, -EFBIG,
                        MSG(USER_CFG_MORE_THAN_ACL_ENTRIES, "user.cfg would have more than %d ACL entries: use groups"),
                        ACLS_MAX);
        TRY(users_format(u, &after));
        if (str_eq(before.data, after.data))
                strbuf_add(to, text, len);
        else
                strbuf_add(to, after.data, after.len);
        return 0;
}

int job_edit_users(Job *j, users_edit_fn edit, void *data, struct storaged_error *err)
{
        UsersEdit e = { edit, data };
        int r = TRY(job_edit_file(j, &users_file, edit_users, &e, err));

        job_login_store_sessions(j);
        return r;
}
