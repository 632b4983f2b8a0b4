/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/proxmox/volume-use.h"

#include "core/config/foreign.h"
#include "core/config/guest-files.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "wire/volname.h"

#define CONFIG_BYTES_MAX (1u << 20) /* the largest file that pmxcfs stores */

bool volume_use_is_temporary(const Core *c, const char *volname)
{
        return schema_is_beside_pve(c->schema) && (strstr(volname, "-fleece-") || strstr(volname, "-state-suspend-"));
}

typedef struct ConfigSearch {
        const char *node, *volname;
} ConfigSearch;

/* Returns 1 if a guest's configuration on the node names the volume, else 0. */
static int is_in_a_config(Core *c, void *search, struct storaged_error *err)
{
        AUTO(guest_files_deinit) GuestFiles all = { 0 };
        const ConfigSearch *s = search;
        int r = guest_files_list(&c->paths, s->node, &all);

        VEC_EACH (file, &all.files) {
                AUTO(freep) char *path = NULL, *text = NULL;

                if (r >= 0 && (r = guest_file_path(&c->paths, file, &path)) >= 0)
                        r = fs_read_file(path, CONFIG_BYTES_MAX, &text, NULL);
                if (r >= 0 && strstr(text, s->volname))
                        return 1;
        }
        return r < 0 ? error_set(err, r, "%s", fs_strerror(r)) : 0;
}

bool volume_use_is_ruled_out(Job *j, const char *node, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *record = NULL;

        if (!schema_is_beside_pve(job_get_core(j)->schema))
                return false;
        if (job_record_read(j, &running_record_kind, node, &record, &ignored) < 0)
                return false;
        if (running_has_name(json_get(record, "guests"), volname, true))
                return false;
        return job_in_io_thread(j, is_in_a_config, &(ConfigSearch) { node, volname_canonical(volname) }, &ignored) == 0;
}
