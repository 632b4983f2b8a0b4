/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Filters lists by what the caller may see. This never queries a storage, because a volume's name tells its content
 * type and the guest that owns it.
 */
#include "api/visible.h"

#include "access/access.h"
#include "api/disk-owners.h"
#include "base/alloc.h"
#include "core/config/config.h"
#include "core/problem/cluster-problems.h"
#include "core/problem/problem.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"
#include "wire/volname.h"

void volume_classify(const Core *c, const char *storage, const char *volname, uint32_t *ret_content, uint32_t *ret_vmid)
{
        const StorageConfig *s = config_find(c->config, storage);
        struct storaged_error err = STORAGED_ERROR_INIT;
        struct storaged_volname name = { 0 };
        bool is_known = s && s->type && volname && volname_parse(s->type->naming, volname, &name, &err) >= 0;

        *ret_content = is_known ? name.content : 0;
        *ret_vmid = is_known ? name.vmid : 0;
}

static bool is_visible_on(const Request *r, const char *storage, const char *volname)
{
        const enum disk_right right = disk_owners_get_right(r, storage, volname);
        uint32_t content, vmid;
        char number[16];

        if (right == DISK_RIGHT_DENIED)
                return false;
        volume_classify(r->core, storage, volname, &content, &vmid);
        (void) snprintf(number, sizeof(number), "%u", vmid);
        if (right == DISK_RIGHT_GRANTED && access_may(r->core, r->user, PRIV_DATASTORE_AUDIT, "/storage", storage)) {
                /*
                 * The caller has rights on the libvirt guest that uses the disk. NoAccess on the VMID in the disk's
                 * name overrides them, unless that NoAccess is only inherited from /vms.
                 */
                if (!access_is_denied(r->core, r->user, "/vms", number) ||
                    access_is_denied(r->core, r->user, "/vms", NULL))
                        return true;
        }
        return access_may_see_volume(r->core, r->user, storage, content_to_string(content), vmid);
}

bool volume_is_visible(const Request *r, const char *volname)
{
        return is_visible_on(r, request_get(r, "storage"), volname);
}

bool volid_is_visible(const Request *r, const char *volid)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return volid && volid_split(volid, storage, &volname, NULL) >= 0 && is_visible_on(r, storage, volname);
}

bool storage_is_visible(const Request *r, const char *name)
{
        char storage[STORAGE_ID_MAX];

        (void) snprintf(storage, sizeof(storage), "%.*s", (int) strcspn(name, ":"), name);
        return access_may(r->core, r->user, PRIV_SEE_STORAGE | PRIV_DATASTORE_ALLOCATE, "/storage", storage);
}

bool guest_is_visible(const Request *r, const char *id, json_object *row)
{
        const char *uuid = json_get_uint(row, "vmid", 0) > 0 ? NULL : json_get_string(row, "uuid");

        return access_may(r->core, r->user, PRIV_VM_AUDIT, "/vms", access_identify_guest(r->core, r->user, id, uuid));
}

void rows_keep(const Request *r, json_object *rows, shows_fn shows)
{
        for (size_t i = json_count_rows(rows); i-- > 0;)
                if (!shows(r, json_get_row(rows, i)))
                        (void) json_object_array_del_idx(rows, i, 1);
}

static bool shows_storage(const Request *r, json_object *row)
{
        return access_may(r->core, r->user, PRIV_SEE_STORAGE, "/storage", json_get_string(row, "storage"));
}

const char *row_get_volid(json_object *row)
{
        const char *volid = json_get_string(row, "volid");

        return volid ? volid : json_get_string(row, "volume");
}

static bool shows_volume(const Request *r, json_object *row)
{
        return volid_is_visible(r, row_get_volid(row));
}

static bool sees_all_volumes(const Request *r)
{
        return access_may(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", request_get(r, "storage"));
}

static json_object *filter(const Request *r, json_object *rows, shows_fn shows)
{
        size_t n = json_object_is_type(rows, json_type_array) ? json_object_array_length(rows) : 0;
        AUTO_JSON *shown = json_array();

        for (size_t i = 0; i < n; i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                if (shows(r, row))
                        json_array_append(shown, json_object_get(row));
        }
        return TAKE(shown);
}

json_object *visible_storages(const Request *r, json_object *rows)
{
        return filter(r, rows, shows_storage);
}

static bool shows_problem(const Request *r, json_object *row)
{
        return !json_get(row, "storage") || shows_storage(r, row);
}

/* --- what a user without Sys.Audit sees of problems */

static bool has_code(json_object *row, const char *const *codes)
{
        while (*codes && !str_eq(*codes, json_get_string(row, "code")))
                codes++;
        return *codes;
}

/* These affect all users, who would learn of them from failed requests anyway. Their texts name only nodes. */
static const char *const common_codes[] = { "NO_QUORUM",         "NODE_OFFLINE", "NODE_FENCED",
                                            "NODE_STILL_FENCED", "NODE_TOO_OLD", NULL };

/* Returns the problem's storage, or NULL if it has none that the user may see. */
static const char *get_shown_storage(const Request *r, json_object *row)
{
        return json_get(row, "storage") && shows_storage(r, row) ? json_get_string(row, "storage") : NULL;
}

static bool concerns_user(const Request *r, json_object *row)
{
        return has_code(row, common_codes) || str_eq(json_get_string(row, "code"), "FENCE_INCOMPLETE") ||
               get_shown_storage(r, row);
}

/* Whether the problem is the finding of a plugin's health check, which may name any volume. */
static bool is_finding(json_object *row)
{
        return str_eq(json_get_string(json_get(row, "action_msg"), "code"), "DO_SHOW_HEALTH");
}

/* Whether the text is known to name no guest, volume or other storage. The storage's status has the same text. */
static bool has_public_text(json_object *row)
{
        static const char *const storage_codes[] = { "WORK_STOPPED", "SETTINGS_LOST", NULL };

        if (str_eq(json_get_string(row, "check"), "storages"))
                return !is_finding(row);
        return has_code(row, common_codes) || has_code(row, storage_codes);
}

static char *describe_vaguely(json_object *row, const Problem *p)
{
        if (p->guest)
                return xasprintf(MSG(GUEST_HAS_PROBLEM, "guest %s has the problem %s: ask an administrator"), p->guest,
                                 p->code);
        if (!p->storage)
                return xasprintf(
                        MSG(NODE_PARTLY_FENCED, "node '%s' is partly fenced, and starts no guest on a shared storage"),
                        p->member ?: "");
        if (is_finding(row))
                return xstrdup(PUBLIC_MSG(HEALTH_CHECK_FAILED, "a health check has failed"));
        return xasprintf(MSG(GUEST_TROUBLE_DISK_STORAGE,
                             "a guest has trouble with its disk on storage '%s': ask an administrator"),
                         p->storage);
}

/* Returns a copy of the problem that names only what the user may see. `guest` is such a guest, or NULL. */
static json_object *hide_names(const Request *r, json_object *row, const char *guest)
{
        Problem p = { json_get_string(row, "code"),
                      severity_from_string(json_get_string(row, "severity")),
                      get_shown_storage(r, row),
                      .member = json_get_string(row, "member"),
                      .guest = guest,
                      .check = json_get_string(row, "check") };
        AUTO(freep) char *summary = describe_vaguely(row, &p);

        p.object = p.storage ?: p.member;
        if (p.guest)
                p.object = p.guest;
        p.summary = summary;
        return problem_to_json(&p, json_get_string(row, "node"));
}

json_object *visible_problems(const Request *r, json_object *rows, bool is_auditor)
{
        AUTO_JSON *shown = filter(r, rows, is_auditor ? shows_problem : concerns_user);

        for (size_t i = 0; !is_auditor && i < json_count_rows(shown); i++) {
                json_object *row = json_get_row(shown, i);

                if (has_public_text(row))
                        continue;
                row = hide_names(r, row, NULL);
                if (!row || json_object_array_put_idx(shown, i, row) < 0)
                        return NULL;
        }
        return TAKE(shown);
}

json_object *visible_guest_problems(const Request *r, json_object *rows, const char *guest, bool is_auditor)
{
        AUTO_JSON *own = problems_select(rows, "guest", guest);
        json_object *shown = json_array();

        JSON_EACH (row, own) {
                const bool is_whole = is_auditor && shows_problem(r, row);

                json_array_append(shown, is_whole ? json_object_get(row) : hide_names(r, row, guest));
        }
        return shown;
}

void request_reply_filtered(Request *r, const Reply *reply, shows_fn shows)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *row = NULL;
        JsonScan s;
        int n = -EINVAL;

        if (!reply->raw) {
                request_reply_take(r, filter(r, reply->data, shows));
                return;
        }
        jsonw_array_begin(&b);
        if (json_scan_begin(&s, (Slice) { reply->raw, reply->raw_len }, '['))
                while ((n = json_scan_parse_next(&s, &row)) > 0)
                        if (shows(r, row))
                                jsonw_tree(&b, row);
        jsonw_array_end(&b);
        if (n < 0)
                request_fail(r, -EPROTO, NULL);
        else
                request_reply_written(r, &b);
}

void request_on_volumes(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (err || !reply || sees_all_volumes(userdata))
                request_on_reply(userdata, reply, err);
        else
                request_reply_filtered(userdata, reply, shows_volume);
}
