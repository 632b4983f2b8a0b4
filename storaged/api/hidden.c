/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes the storages and guests that the caller may not see from API answers.
 *
 * A JSON object is left out if it refers to something hidden. The reference may be in its "storage", "volid", "volume",
 * "vmid", "guest", "object" or "id", or in any other name or path. A sentence that only mentions something hidden is
 * replaced.
 *
 * A volume is hidden if its storage is hidden. It is also hidden if its guest is, unless the caller has
 * Datastore.Allocate, which covers all volumes.
 */
#include "api/hidden.h"

#include "access/access.h"
#include "access/names.h"
#include "api/disk-owners.h"
#include "api/visible.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/upid.h"
#include "core/module.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"
#include "wire/volname.h"

#define DIGITS "0123456789"
#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.-" DIGITS
#define TREE_MAX (64u << 10) /* larger values are parsed in parts */

typedef struct View {
        const Request *request;
        bool sees_disks; /* set inside a volume that the caller may see; disk names are then not treated as hidden */
        /*
         * Set if the text describes what a job is waiting for. In such a text, any word may be a storage's id, and any
         * number a VMID.
         */
        bool is_step;
} View;

static bool is_one_of(const char *word, const char *const *words)
{
        while (*words && !str_eq(word, *words))
                words++;
        return *words;
}
#define IS_ONE_OF(word, ...) is_one_of(word, (const char *const[]) { __VA_ARGS__, NULL })

static bool is_hidden_storage(const Request *r, const char *id)
{
        return id && config_find(r->core->config, id) && access_is_denied(r->core, r->user, "/storage", id);
}

const char *hidden_name_guest(Core *c, const char *user, const char *id, const char *uuid)
{
        const char *other = access_name_guest(MODULE_CALL(find_guest_alias, NULL, c, id));

        /*
         * HA may give the guest a second id. NoAccess on that id applies, too, unless it is only inherited from /vms.
         */
        if (other && access_is_denied(c, user, "/vms", other) && !access_is_denied(c, user, "/vms", NULL))
                return other;
        return access_identify_guest(c, user, id, uuid);
}

static bool is_hidden_guest(const Request *r, const char *id)
{
        return access_is_denied(r->core, r->user, "/vms", hidden_name_guest(r->core, r->user, id, NULL));
}

bool hidden_is_resource(const Request *r, const char *name)
{
        return name && is_hidden_guest(r, name);
}

static bool sees_all_volumes(const Request *r, const char *storage)
{
        return storage && access_may(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", storage);
}

static bool is_hidden_volume(const Request *r, const char *storage, const char *volname)
{
        const enum disk_right right = disk_owners_get_right(r, storage, volname);
        uint32_t content, vmid;
        char guest[16];

        if (is_hidden_storage(r, storage) || right == DISK_RIGHT_DENIED)
                return true;
        if (right == DISK_RIGHT_GRANTED && access_is_denied(r->core, r->user, "/vms", NULL))
                /*
                 * Show the disk, because the caller has rights on the libvirt guest that uses it. The NoAccess that the
                 * VMID in the disk's name inherits from /vms does not override those rights.
                 */
                return false;
        volume_classify(r->core, storage, volname, &content, &vmid);
        (void) snprintf(guest, sizeof(guest), "%u", vmid);
        return vmid > 0 && !sees_all_volumes(r, storage) && is_hidden_guest(r, guest);
}

/* --- finding the names of hidden storages and guests in free text */

/*
 * Whether the word names a hidden guest's disk, as in vm-100-disk-0, vzdump-qemu-100-…, or device-mapper's
 * pve-vm--100--disk--0.
 */
static bool names_hidden_disk(const Request *r, const char *word)
{
        static const char *const prefixes[] = { "vm-", "base-", "vol-", "qemu-", "lxc-", NULL };

        for (const char *const *prefix = prefixes; *prefix; prefix++)
                for (const char *p = word; (p = strstr(p, *prefix));) {
                        char guest[16];
                        size_t n;

                        p += strlen(*prefix);
                        p += *p == '-';
                        n = strspn(p, DIGITS);
                        (void) snprintf(guest, sizeof(guest), "%.*s", (int) n, p);
                        if (n > 0 && p[n] == '-' && is_hidden_guest(r, guest))
                                return true;
                }
        return false;
}

/* A word, and the two before it. */
typedef struct Words {
        char now[STORAGE_ID_MAX], last[16], earlier[16];
        bool is_quoted;
} Words;

/*
 * Returns whether the words name a hidden storage. A storage id may be a common word, such as "local" or "backup", so
 * it matches only where the context suggests an id.
 */
static bool names_hidden_storage(const Request *r, const Words *w)
{
        static const char *const lock_prefixes[] = { "storage-", "storaged-volume-", "guests-", NULL };

        for (const char *const *prefix = lock_prefixes; *prefix; prefix++)
                if (is_hidden_storage(r, str_skip(w->now, *prefix)))
                        return true;
        return (w->is_quoted || IS_ONE_OF(w->last, "storage", "storages", "pve") || str_eq(w->earlier, "pvesm")) &&
               is_hidden_storage(r, w->now);
}

/* Whether the words name a hidden guest, as "guest 100" and "guest web" do. "the guest runs" names none. */
static bool names_hidden_guest(const Request *r, const Words *w)
{
        char guest[16];

        if (sscanf(w->now, "%15[0-9]", guest) == 1 &&
            (IS_ONE_OF(w->last, "guest", "guests", "VM", "container") || str_eq(w->now + strlen(guest), ".conf")))
                return is_hidden_guest(r, guest);
        return str_eq(w->last, "guest") && is_hidden_guest(r, w->now) &&
               !IS_ONE_OF(w->earlier, "pvesm", "a", "A", "the", "The", "its", "each", "every", "no", "running",
                          "stopped");
}

/*
 * Returns whether `text` begins with the name of a hidden HA resource. `text` is what follows an alarm's name or the
 * prefix "vm:". That prefix may also begin a volume id, if a storage is called "vm".
 */
static bool names_hidden_resource(const Request *r, const char *text)
{
        char name[STORAGE_ID_MAX];
        size_t n = strspn(text, WORD);
        const bool is_like_volume = text[n] == '/' || str_skip(text, "vm-") || str_skip(text, "base-");

        if (config_find(r->core->config, "vm") && is_like_volume)
                return false;
        while (n > 0 && text[n - 1] == '.')
                n--;
        (void) snprintf(name, sizeof(name), "%.*s", (int) n, text);
        return hidden_is_resource(r, name);
}

static bool is_shown_storage(const Request *r, const char *id)
{
        return id && config_find(r->core->config, id) && !is_hidden_storage(r, id);
}

/*
 * Returns the length of the prefix of `path` that is a visible storage's directory. Words in that prefix never cause
 * the path to be hidden.
 */
static size_t measure_shown_dir(const Request *r, const char *path)
{
        const Config *config = r->core->config;
        const char *id = NULL;
        size_t longest = 0;

        for (size_t i = 0; i < config->n_storages; i++) {
                const char *dir = storage_config_get(config->storages[i], "path") ?: "";
                size_t n = strlen(dir);

                while (n > 0 && dir[n - 1] == '/')
                        n--;
                if (n > longest && strncmp(path, dir, n) == 0 && strspn(path + n, WORD) == 0) {
                        longest = n;
                        id = config->storages[i]->id;
                }
        }
        return is_shown_storage(r, id) ? longest : 0;
}

static bool names_hidden_storage_or_disk(View v, const Words *w)
{
        if (is_shown_storage(v.request, w->now))
                return false;
        return names_hidden_storage(v.request, w) || (!v.sees_disks && names_hidden_disk(v.request, w->now));
}

static bool names_hidden(View v, const char *text)
{
        const char *shown_end = text;
        Words w = { 0 };

        for (const char *p = text; *(p += strcspn(p, WORD));) {
                size_t n = strspn(p, WORD), len = n;
                const char *volname = p[n] == ':' ? p + n + 1 : "";
                size_t n_volname = strcspn(volname, " \t\n'\",");

                while (len > 1 && p[len - 1] == '.')
                        len--;
                (void) strcpy(w.earlier, w.last);
                (void) snprintf(w.last, sizeof(w.last), "%.15s", w.now);
                (void) snprintf(w.now, sizeof(w.now), "%.*s", (int) len, p);
                w.is_quoted = p > text && p[-1] == '\'' && p[n] == '\'';
                const bool begins_path = p > text && p[-1] == '/' && (p - 1 == text || !strchr(WORD, p[-2]));
                if (begins_path)
                        shown_end = p - 1 + measure_shown_dir(v.request, p - 1);
                p += n;
                if (p <= shown_end)
                        continue;
                if ((n_volname > 0 || v.is_step) && is_hidden_storage(v.request, w.now))
                        return true;
                /* The doctor of 0.6.0 names the guest of these alarms only in their ids. Later alarms have "guest". */
                if (n_volname > 0 && IS_ONE_OF(w.now, "vm", "guest-paused", "guest-frozen", "guest-data") &&
                    names_hidden_resource(v.request, volname))
                        return true;
                const bool may_be_vmid = v.is_step && !v.sees_disks && strspn(w.now, DIGITS) == len;
                if (may_be_vmid && is_hidden_guest(v.request, w.now))
                        return true;
                if (n_volname > 0 && config_find(v.request->core->config, w.now) && sees_all_volumes(v.request, w.now))
                        p = volname + n_volname;
                else if (names_hidden_guest(v.request, &w) || names_hidden_storage_or_disk(v, &w))
                        return true;
        }
        return false;
}

/* --- removing hidden items from parsed JSON values */

static bool prune(View v, const char *key, json_object *o);

static bool prune_array(View v, const char *key, json_object *array)
{
        size_t n = json_count_rows(array);

        for (size_t i = n; i-- > 0;)
                if (prune(v, key, json_get_row(array, i)))
                        (void) json_object_array_del_idx(array, i, 1);
        return json_count_rows(array) < n;
}

static bool has_hidden_storage(const Request *r)
{
        for (size_t i = 0; i < r->core->config->n_storages; i++)
                if (is_hidden_storage(r, r->core->config->storages[i]->id))
                        return true;
        return false;
}

static void drop_message(json_object *o, const char *key)
{
        char name[PARAM_NAME_MAX + 8];

        (void) snprintf(name, sizeof(name), "%s_msg", key);
        if (json_get(o, name))
                /* Set the member to null instead of deleting it, because the caller is iterating over the object. */
                (void) json_object_object_add(o, name, NULL);
}

/*
 * Removes the hidden parts of an object's members, and returns true if the whole object must be hidden. With `is_kept`
 * the object stays in any case, and only loses the members that name something hidden.
 */
static bool prune_members(View v, json_object *o, bool is_kept)
{
        json_object_object_foreach (o, key, value) {
                bool is_text = json_object_is_type(value, json_type_string);

                if (str_skip(key, "vm:") && names_hidden(v, key)) {
                        json_object_object_del(o, key);
                        continue;
                }
                const bool is_exempt = IS_ONE_OF(key, "notes", "comment", "upid") || str_ends_with(key, "_msg") ||
                                       (is_kept && IS_ONE_OF(key, "volid", "volume", "vmid", "id", "object"));
                if (is_exempt || !prune(v, key, value))
                        continue;
                const bool is_sentence = is_text && (str_eq(key, "t") || strchr(json_object_get_string(value), ' '));
                if (is_sentence && !IS_ONE_OF(key, "object", "id", "path")) {
                        drop_message(o, key);
                        JSON_SET(o, J_STRING(key, HIDDEN_TEXT));
                } else if (is_kept || (json_object_is_type(value, json_type_object) && !str_eq(key, "object"))) {
                        json_object_object_del(o, key);
                } else {
                        return true;
                }
        }
        return false;
}

static void drop_null_messages(json_object *o)
{
        json_object_object_foreach (o, key, value)
                if (!value && str_ends_with(key, "_msg"))
                        json_object_object_del(o, key);
}

/* Whether the object is a problem or an alarm. */
static bool is_problem(json_object *o)
{
        return json_get_string(o, "code") && json_get(o, "severity");
}

/* Nodes of 0.6.0 name a problem's guest only as its "object". */
static bool concerns_hidden_guest(const Request *r, json_object *problem)
{
        const char *guest = json_get_string(problem, "guest");

        if (!guest && str_skip(json_get_string(problem, "code"), "GUEST_"))
                guest = json_get_string(problem, "object");
        return guest && is_hidden_guest(r, guest);
}

static bool prune_object(View v, json_object *o)
{
        const char *volid = row_get_volid(o), *volname = NULL;
        char storage[STORAGE_ID_MAX];
        bool is_kept = false;
        Upid upid;

        /*
         * A storage's definition is hidden only if that storage is. The names of its server, export or pool don't
         * matter.
         */
        if (json_get(o, "digest") && json_get(o, "type") &&
            is_shown_storage(v.request, json_get_string(o, "storage"))) {
                if (prune(v, "base", json_get(o, "base")))
                        json_object_object_del(o, "base");
                return false;
        }
        if (is_problem(o) && concerns_hidden_guest(v.request, o))
                return true;
        if (volid && volid_split(volid, storage, &volname, NULL) >= 0) {
                if (is_hidden_volume(v.request, storage, volname))
                        return true;
                if (!is_problem(o)) /* a problem's text may name other volumes, too */
                        is_kept = v.sees_disks = true;
        }
        if (json_get(o, "pstart") && upid_parse(json_get_string(o, "upid") ?: "", &upid) >= 0) {
                is_kept = id_belongs_to(upid.user, v.request->user);
                if (!is_kept && str_skip(upid.type, "qm") && is_hidden_guest(v.request, json_get_string(o, "id")))
                        return true;
                /*
                 * Hide a task without an "object" if any storage is hidden, because after a restart a task's storage is
                 * unknown.
                 */
                if (!is_kept && !json_get(o, "object") && has_hidden_storage(v.request))
                        return true;
                v.sees_disks |= json_get(o, "object") && !prune(v, "object", json_get(o, "object"));
        }
        /*
         * If a hidden storage uses the LUN, also remove the LUN's "holders" (the devices on top of it) and "mounts",
         * because they would reveal that storage's volumes.
         */
        if (prune_array(v, "storages", json_get(o, "storages"))) {
                json_object_object_del(o, "holders");
                json_object_object_del(o, "mounts");
        }
        if (prune_members(v, o, is_kept))
                return true;
        drop_null_messages(o);
        return false;
}

/* Prunes a value, and returns true if the whole value is hidden. `key` is the name of the value, or of its array. */
static bool prune(View v, const char *key, json_object *o)
{
        const char *text;

        if (json_object_is_type(o, json_type_object))
                return prune_object(v, o);
        if (json_object_is_type(o, json_type_array)) {
                (void) prune_array(v, key, o);
                return false;
        }
        if (str_eq(key, "vmid") && str_eq(json_object_get_string(o), "0")) /* a VMID of 0 means no guest */
                return false;
        if (o && IS_ONE_OF(key, "vmid", "guest", "guests", "shared_with"))
                return is_hidden_guest(v.request, json_object_get_string(o));
        if (!json_object_is_type(o, json_type_string))
                return false;
        text = json_object_get_string(o);
        v.is_step = str_eq(key, "step") && strchr(text, ' ');
        return (IS_ONE_OF(key, "storage", "storages", "object", "id") && is_hidden_storage(v.request, text)) ||
               names_hidden(v, text);
}

/* --- filtering serialized JSON, and parsing large values in parts */

static int filter(View v, Slice name, Slice json, StrBuf *to);

static void truncate_text(StrBuf *b, size_t len)
{
        if (b->len > len)
                strbuf_remove(b, len, b->len - len);
}

static int filter_array(View v, Slice name, JsonScan *s, StrBuf *to)
{
        int r;

        jsonw_array_begin(to);
        while ((r = json_scan_next(s)) > 0 && (r = filter(v, name, s->value, to)) >= 0)
                ;
        jsonw_array_end(to);
        return r;
}

/* Filters a large object. Its small members are pruned together, and each large member alone. */
static int filter_object(View v, JsonScan *s, StrBuf *to)
{
        AUTO(strbuf_deinit) StrBuf small = STRBUF_INIT;
        AUTO_JSON *o = NULL;
        int r;

        jsonw_object_begin(to);
        jsonw_object_begin(&small);
        while ((r = json_scan_next(s)) > 0) {
                bool is_large = s->value.len > TREE_MAX && strchr("[{", s->value.data[0]);
                StrBuf *b = is_large ? to : &small;
                size_t start = b->len;

                jsonw_raw(b, s->name.data, s->name.len);
                strbuf_addc(b, ':');
                if (!is_large)
                        jsonw_raw(b, s->value.data, s->value.len);
                else if ((r = filter(v, s->name, s->value, to)) < 0)
                        return r;
                else if (r == HIDDEN_E_ALL)
                        truncate_text(to, start);
        }
        jsonw_object_end(&small);
        if (r < 0)
                return r;
        TRY(strbuf_error(&small));
        TRY(json_parse(small.data, small.len, &o));
        if (prune_object(v, o))
                return HIDDEN_E_ALL;
        jsonw_members(to, o);
        jsonw_object_end(to);
        return 0;
}

/* Appends a JSON value without what is hidden. `name` is the member's name, with its quotes. */
static int filter(View v, Slice name, Slice json, StrBuf *to)
{
        char key[PARAM_NAME_MAX + 1];
        AUTO_JSON *o = NULL;
        size_t start = to->len;
        JsonScan s;
        int r;

        if (json.len > TREE_MAX && json_scan_begin(&s, json, '['))
                return filter_array(v, name, &s, to);
        if (json.len > TREE_MAX && json_scan_begin(&s, json, '{')) {
                r = filter_object(v, &s, to);
                if (r == HIDDEN_E_ALL)
                        truncate_text(to, start);
                return r;
        }
        (void) snprintf(key, sizeof(key), "%.*s", (int) name.len - 2, name.data + 1);
        TRY(json_parse(json.data, json.len, &o));
        if (prune(v, key, o))
                return HIDDEN_E_ALL;
        jsonw_tree(to, o);
        return 0;
}

/* --- the entry points that filter a request's answer */

static View view_of(const Request *r)
{
        bool is_below_storage = r->route && strstr(r->route->path, "/{storage}");

        /*
         * If the request names a volume, the route's permission check has already allowed the caller to see its name.
         */
        return (View) { .request = r,
                        .sees_disks = is_below_storage &&
                                      (request_get(r, "volume") || sees_all_volumes(r, request_get(r, "storage"))) };
}

bool hidden_applies(const Request *r)
{
        const char *path = r->route ? r->route->path : "";

        /*
         * Some routes are not filtered. The ACLs below /access must name the objects that they hide. The API's
         * description contains only examples. A configuration check only repeats the caller's own text.
         */
        return r->route && r->user && !r->is_internal && !str_skip(path, "/access") &&
               !IS_ONE_OF(path, "/schema", "/openapi.json", "/messages", "/nodes/{node}/config/check") &&
               access_has_denials(r->core, r->user);
}

int hidden_filter(const Request *r, Slice json, StrBuf *to)
{
        AUTO(strbuf_deinit) StrBuf repaired = STRBUF_INIT;
        int n;

        if (!json_is_utf8(json.data, json.len)) {
                jsonw_repaired(&repaired, json);
                json = (Slice) { repaired.data, repaired.len };
        }
        TRY(strbuf_error(&repaired));
        n = filter(view_of(r), (Slice) { "\"\"", 2 }, json, to);
        TRY(strbuf_error(to));
        return n;
}

bool hidden_prune(const Request *r, json_object *o)
{
        return prune(view_of(r), "", o);
}

bool hidden_is_in_text(const Request *r, const char *text)
{
        return names_hidden(view_of(r), text);
}

/* --- filtering an error */

static ErrorObjects get_named_objects(const Request *r)
{
        const char *volume = request_get(r, "volume");

        return (ErrorObjects) {
                .storage = request_get(r, "storage"),
                .volume = volume && strchr(volume, ':') ? volume : NULL,
                .guest = request_get(r, request_get(r, "guest") ? "guest" : "vmid"),
                .job = r->route && str_skip(r->route->path, "/cluster/backup/") ? request_get(r, "id") : NULL,
                .lun = request_get(r, "wwid"),
                .node = request_get(r, "member"),
        };
}

/* Whether one of the objects is hidden. What the caller has named in the request is no secret. */
static bool has_hidden_object(const Request *r, const ErrorObjects *objects)
{
        const ErrorObjects named = get_named_objects(r);
        char storage[STORAGE_ID_MAX];
        const char *volname;

        const bool names_guest = str_eq(objects->guest, named.guest) || str_eq(objects->guest, request_get(r, "name"));
        if (objects->guest && !names_guest && is_hidden_guest(r, objects->guest))
                return true;
        if (!str_eq(objects->storage, named.storage) && is_hidden_storage(r, objects->storage))
                return true;
        if (!objects->volume || volid_split(objects->volume, storage, &volname, NULL) < 0)
                return false;
        const bool is_named = str_eq(objects->volume, named.volume) || str_eq(volname, request_get(r, "volume"));
        return !is_named && is_hidden_volume(r, storage, volname);
}

void hidden_filter_error(const Request *r, int status, struct storaged_error *err)
{
        const ErrorObjects objects = error_get_objects(err), named = get_named_objects(r);
        /* The text may quote a plugin or a tool, whose errors have no objects. These statuses only quote the caller. */
        const bool may_quote = status != 400 && status != 403 && status != 404;
        const bool is_hidden =
                hidden_applies(r) && (has_hidden_object(r, &objects) || (may_quote && hidden_is_in_text(r, err->text)));

        if (is_hidden) {
                (void) snprintf(err->text, sizeof(err->text), HIDDEN_TEXT);
                err->objects[0] = '\0';
        }
        error_add_objects(err, &named);
}
