/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls about a single volume: create, change, snapshot, copy and free it. */
#include "host/worker/call.h"
#include "wire/json-rows.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "wire/backup-name.h"
#include "wire/space.h"
#include "wire/volname.h"

/* --- volumes */

int call_alloc(Call *c)
{
        struct storaged_alloc_spec spec = { .size = sizeof(spec) };
        const char *format = json_get_string(c->args, "format");
        char made[STORAGED_VOLNAME_MAX] = "";
        int r;

        spec.is_mostly_empty = json_get_bool(c->args, "mostly-empty", false);
        spec.cluster_max = json_get_uint(c->args, "cluster-max", 0);
        spec.is_filled_next = json_get_bool(c->args, "filled-next", false);
        spec.format = format ? format_from_string(format) : c->ops->default_format;
        if (!(spec.format & c->ops->formats))
                return error_set_param(c->err, -EINVAL, "format",
                                       MSG(TYPE_HAS_NO_FORMAT, "type %s has no format '%.32s'"), c->ops->name, format);
        r = args_vmid(c->args, &spec.vmid, c->err);
        if (r >= 0)
                r = args_name(c->args, "name", &spec.name, c->err);
        if (r >= 0)
                r = args_size(c->args, spec.format == STORAGED_FORMAT_SUBVOL, 512, &spec.bytes, c->err);
        if (r >= 0)
                r = c->ops->alloc(c->self, &spec, made, c->err);
        return r < 0 ? r : call_reply_volume(c, made);
}

int call_free(Call *c)
{
        struct storaged_volname vol;
        int r = call_volume(c, &vol);

        if (r >= 0)
                r = c->ops->free(c->self, &vol, c->err);
        return r >= 0 && str_eq(vol.format, GUEST_BACKUP_FORMAT) ? call_backup_freed(c) : r;
}

int call_resize(Call *c)
{
        struct storaged_volname vol;
        uint64_t bytes = 0;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_size(c->args, false, 1024, &bytes, c->err);
        if (r >= 0)
                r = c->ops->resize(c->self, &vol, bytes, c->err);
        if (r < 0)
                return r;
        jsonw_object_begin(c->reply);
        call_add_uint(c->reply, "size", bytes);
        jsonw_object_end(c->reply);
        return 0;
}

int call_reclaim(Call *c)
{
        struct storaged_volname vol;
        uint64_t bytes = 0;
        int r = call_volume(c, &vol);

        if (r >= 0)
                r = c->ops->reclaim(c->self, &vol, &bytes, c->err);
        if (r < 0)
                return r;
        jsonw_object_begin(c->reply);
        call_add_uint(c->reply, "reclaimed", bytes);
        jsonw_object_end(c->reply);
        return 0;
}

int call_path(Call *c)
{
        struct storaged_volname vol;
        const char *snap = NULL;
        char path[PATH_MAX] = "";
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_snapshot(c->args, false, &snap, c->err);
        if (r >= 0)
                r = c->ops->path(c->self, &vol, snap, path, sizeof(path), c->err);
        if (r < 0)
                return r;
        jsonw_object_begin(c->reply);
        call_add_text(c->reply, "path", path);
        jsonw_object_end(c->reply);
        return 0;
}

static int call_mode(Call *c, uint32_t *ret)
{
        static const char *const words[] = { "exclusive", "shared", "read-only" };
        const char *mode = json_get_string(c->args, "mode");

        if (!json_get(c->args, "mode"))
                mode = words[0];
        for (uint32_t i = 0; mode && i < sizeof(words) / sizeof(words[0]); i++)
                if (str_eq(mode, words[i])) {
                        *ret = STORAGED_ACTIVATION_EXCLUSIVE + i;
                        return 0;
                }
        return error_set_param(c->err, -EINVAL, "mode",
                               MSG(MODE_MUST_EXCLUSIVE_SHARED_READ, "mode must be exclusive, shared or read-only"));
}

/* Replies to an activation with {"client": {…}}, or with nothing. */
static int call_add_client(Call *c, STORAGED_VOL)
{
        char text[STORAGED_CLIENT_MAX] = "";
        AUTO_JSON *client = NULL;
        int r = c->ops->get_client(c->self, vol, text, sizeof(text), c->err);

        if (r < 0 || !text[0])
                return r;
        if (!memchr(text, '\0', sizeof(text)) || json_parse(text, strlen(text), &client) < 0 ||
            !json_object_is_type(client, json_type_object))
                return error_set(
                        c->err, -EIO,
                        MSG(PLUGIN_CLIENT_VOLUME_NOT_JSON, "plugin %s: the client of volume '%s' is not a JSON object"),
                        c->ops->name, vol->volname);
        strbuf_addf(c->reply, "{\"client\":%s}", json_text(client));
        return strbuf_error(c->reply);
}

static int get_leased(Call *c, struct storaged_volname *ret)
{
        const char *volname = NULL;

        return args_string(c->args, "volume", &volname, c->err)
                       ?: volname_parse_leased(c->ops->naming, volname, ret, c->err);
}

/* The reply is empty if the file can't be seen. */
int call_inode(Call *c)
{
        struct storaged_volname vol;
        char path[PATH_MAX] = "";
        struct stat st;
        int r = get_leased(c, &vol);

        if (r >= 0)
                r = c->ops->path(c->self, &vol, NULL, path, sizeof(path), c->err);
        if (r < 0)
                return r;
        jsonw_object_begin(c->reply);
        if (stat(path, &st) == 0) {
                call_add_uint(c->reply, "inode", st.st_ino & INT64_MAX);
                call_add_uint(c->reply, "device", st.st_dev);
        }
        jsonw_object_end(c->reply);
        return 0;
}

/* A name that can't be parsed is left out. The volume's own call reports it. */
int call_prepare_activations(Call *c)
{
        json_object *names = json_get(c->args, "volumes");
        const size_t n_names = json_count_rows(names);
        AUTO(freep) struct storaged_volname *parsed = calloc(n_names + 1, sizeof(*parsed));
        AUTO(freep) const struct storaged_volname **vols = calloc(n_names + 1, sizeof(struct storaged_volname *));
        size_t n = 0;

        if (!parsed || !vols)
                return error_set(c->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        JSON_EACH (name, names) {
                if (volname_parse_leased(c->ops->naming, json_object_get_string(name) ?: "", &parsed[n], NULL) < 0)
                        continue;
                vols[n] = &parsed[n];
                n++;
        }
        return c->ops->prepare_activations(c->self, vols, n, c->err);
}

int call_activate_volume(Call *c)
{
        struct storaged_volname vol;
        const char *snap = NULL;
        uint32_t mode = 0;
        int r;

        r = get_leased(c, &vol);
        if (r >= 0)
                r = args_snapshot(c->args, false, &snap, c->err);
        if (r >= 0)
                r = call_mode(c, &mode);
        if (r >= 0)
                r = c->ops->activate_volume(c->self, &vol, snap, mode, c->err);
        if (r < 0 || snap || mode == STORAGED_ACTIVATION_READ_ONLY || !c->ops->get_client)
                return r;
        return call_add_client(c, &vol);
}

int call_deactivate_volume(Call *c)
{
        struct storaged_volname vol;
        const char *snap = NULL;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_snapshot(c->args, false, &snap, c->err);
        return r < 0 ? r : c->ops->deactivate_volume(c->self, &vol, snap, c->err);
}

static int holder_row(void *userdata, const struct storaged_holder *h)
{
        StrBuf *b = userdata;

        jsonw_object_begin(b);
        call_add_text(b, "node", h->node);
        call_add_text(b, "what", h->what);
        call_add_int(b, "exclusive", h->is_exclusive);
        jsonw_object_end(b);
        return strbuf_error(b);
}

int call_holders(Call *c)
{
        struct storaged_volname vol;
        int r = get_leased(c, &vol);

        if (r < 0)
                return r;
        jsonw_array_begin(c->reply);
        r = c->ops->holders(c->self, &vol, holder_row, c->reply, c->err);
        jsonw_array_end(c->reply);
        return r;
}

int call_fence(Call *c)
{
        struct storaged_volname vol;
        json_object *client = json_get(c->args, "client");
        const char *node = json_get_string(c->args, "node");
        int r = get_leased(c, &vol);

        if (r >= 0 && (!node || !*node))
                r = error_set(c->err, -EINVAL, MSG(FENCE_NODE_REQUIRED, "fence: a node is required"));
        return r < 0 ? r : c->ops->fence(c->self, &vol, node, client ? json_text(client) : NULL, c->err);
}

/* --- snapshots and copies */

static int call_with_snapshot(Call *c, int (*operation)(void *, STORAGED_VOL, const char *, STORAGED_ERR))
{
        struct storaged_volname vol;
        const char *snap = NULL;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_snapshot(c->args, true, &snap, c->err);
        return r < 0 ? r : operation(c->self, &vol, snap, c->err);
}

int call_snapshot(Call *c)
{
        return call_with_snapshot(c, c->ops->snapshot);
}

int call_rollback(Call *c)
{
        return call_with_snapshot(c, c->ops->rollback);
}

int call_check_rollback(Call *c)
{
        return c->ops->check_rollback ? call_with_snapshot(c, c->ops->check_rollback) : 0;
}

int call_check_delete_snapshot(Call *c)
{
        return c->ops->check_delete_snapshot ? call_with_snapshot(c, c->ops->check_delete_snapshot) : 0;
}

int call_delete_snapshot(Call *c)
{
        return call_with_snapshot(c, c->ops->delete_snapshot);
}

int call_prepare_merge(Call *c)
{
        struct storaged_volname vol;
        const char *snap = NULL;
        int r = call_volume(c, &vol);

        if (r >= 0)
                r = args_snapshot(c->args, true, &snap, c->err);
        return r < 0 ? r : c->ops->prepare_merge(c->self, &vol, snap, json_get_bool(c->args, "commits", false), c->err);
}

static int snapshot_row(void *userdata, const struct storaged_snapshot *s)
{
        StrBuf *b = userdata;

        jsonw_object_begin(b);
        call_add_text(b, "name", s->name);
        call_add_text(b, "parent", s->parent);
        call_add_int(b, "ctime", s->ctime);
        if (s->vm_state_bytes > 0)
                call_add_uint(b, "vmstate", s->vm_state_bytes);
        if (s->size > offsetof(struct storaged_snapshot, is_deleting)) {
                space_write(b, &s->space);
                if (s->bytes > 0)
                        call_add_uint(b, "size", s->bytes);
                if (s->is_current)
                        call_add_uint(b, "current", 1);
                if (s->is_deleting)
                        call_add_uint(b, "deleting", 1);
        }
        jsonw_object_end(b);
        return strbuf_error(b);
}

int call_list_snapshots(Call *c)
{
        struct storaged_volname vol;
        int r = call_volume(c, &vol);

        if (r < 0)
                return r;
        jsonw_array_begin(c->reply);
        r = c->ops->list_snapshots(c->self, &vol, snapshot_row, c->reply, c->err);
        jsonw_array_end(c->reply);
        return r;
}

int call_clone(Call *c)
{
        struct storaged_volname vol;
        char made[STORAGED_VOLNAME_MAX] = "";
        const char *snap = NULL;
        uint32_t vmid = 0;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_snapshot(c->args, false, &snap, c->err);
        if (r >= 0)
                r = args_vmid(c->args, &vmid, c->err);
        if (r >= 0)
                r = c->ops->clone(c->self, &vol, snap, vmid, made, c->err);
        return r < 0 ? r : call_reply_volume(c, made);
}

int call_template(Call *c)
{
        struct storaged_volname vol;
        char made[STORAGED_VOLNAME_MAX] = "";
        int r = call_volume(c, &vol);

        if (r >= 0)
                r = c->ops->template(c->self, &vol, made, c->err);
        return r < 0 ? r : call_reply_volume(c, made);
}

int call_rename(Call *c)
{
        struct storaged_volname vol;
        char made[STORAGED_VOLNAME_MAX] = "";
        const char *name = NULL;
        uint32_t vmid = 0;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_vmid(c->args, &vmid, c->err);
        if (r >= 0)
                r = args_name(c->args, "name", &name, c->err);
        if (r >= 0)
                r = c->ops->rename(c->self, &vol, vmid, name, made, c->err);
        return r < 0 ? r : call_reply_volume(c, made);
}

int call_set_notes(Call *c)
{
        struct storaged_volname vol;
        const char *notes = NULL;
        int r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_string(c->args, "notes", &notes, c->err);
        return r < 0 ? r : c->ops->set_notes(c->self, &vol, notes, c->err);
}

int call_set_protected(Call *c)
{
        struct storaged_volname vol;
        bool is_protected;
        int r = call_volume(c, &vol);

        if (r < 0)
                return r;
        is_protected = json_get_bool(c->args, "protected", false);
        if (is_protected != json_get_bool(c->args, "protected", true))
                return error_set_param(c->err, -EINVAL, "protected",
                                       MSG(PROTECTED_MISSING_NOT_BOOLEAN, "protected is missing or not a boolean"));
        return c->ops->set_protected(c->self, &vol, is_protected, c->err);
}
