/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes a volume from its id alone, without accessing the storage. */
#include <errno.h>

#include "base/try.h"
#include "core/config/config.h"
#include "core/volume/volume.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/volname.h"

static void add_or_null(json_object *o, const char *key, const char *value)
{
        if (value && *value) {
                JSON_SET(o, J_STRING(key, value));
                return;
        }
        json_set_or_null(o, key, NULL);
}

/* Returns the volume's format as Proxmox VE reports it: every file that is not a disk image is 'raw'. */
static const char *info_format(const struct storaged_volname *v)
{
        const uint32_t files =
                STORAGED_CONTENT_ISO | STORAGED_CONTENT_VZTMPL | STORAGED_CONTENT_BACKUP | STORAGED_CONTENT_SNIPPETS;
        bool is_pbs = str_skip(v->format, "pbs-") != NULL;

        return (v->content & files) && !is_pbs ? "raw" : v->format;
}

static void info_to_json(const char *volid, const char *storage, const struct storaged_volname *v, json_object **ret)
{
        AUTO_JSON *o = json_empty_object();

        JSON_SET(o, J_STRING("volid", volid), J_STRING("storage", storage), J_STRING("volname", v->volname),
                 J_STRING("vtype", content_to_string(v->content)));
        add_or_null(o, "name", v->name);
        if (v->vmid)
                JSON_SET(o, J_INT("vmid", v->vmid));
        else
                json_set_or_null(o, "vmid", NULL);
        add_or_null(o, "basename", v->basename);
        if (v->basevmid)
                JSON_SET(o, J_INT("basevmid", v->basevmid));
        else
                json_set_or_null(o, "basevmid", NULL);
        JSON_SET(o, J_INT("isBase", v->is_base));
        add_or_null(o, "format", info_format(v));
        *ret = TAKE(o);
}

int volume_info(Core *c, const char *volid, json_object **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        struct storaged_volname name;
        const StorageConfig *s;
        const char *volname;
        int r;

        TRY(volid_split(volid, storage, &volname, err));
        s = config_find(c->config, storage);
        if (!s)
                return error_set_param(err, -ENOENT, "volume",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        if (!s->type)
                return error_set_param(err, -EOPNOTSUPP, "volume",
                                       MSG(STORAGE_UNKNOWN_TYPE, "storage '%s' is of the unknown type '%s'"), storage,
                                       s->type_name);
        r = volname_parse(s->type->naming, volname, &name, err);
        if (r < 0) {
                (void) snprintf(err->param, sizeof(err->param), "%s", "volume");
                return r;
        }
        info_to_json(volid, storage, &name, ret);
        return 0;
}
