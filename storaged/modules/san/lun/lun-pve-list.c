/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/lun-pve-list.h"

#include "base/macro.h"
#include "base/try.h"
#include "core/config/config.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-pve.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool is_on_san(json_object *lun)
{
        const char *transport = json_get_string(lun, "transport");

        return json_get(lun, "dm") || json_get(lun, "fabric") || str_eq(transport, "fc") ||
               str_eq(transport, "iscsi") || str_eq(transport, "sas");
}

/* The LUN's entry in multipath.cfg if that is meant for this node; or NULL. */
static const MultipathEntry *find_entry(const Core *c, const MultipathEntries *entries, json_object *lun)
{
        const MultipathEntry *entry = multipath_entries_find(entries, json_get_string(lun, "wwid"));
        const char *list = multipath_entry_get(entry, "nodes");
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        if (list && strlist_split(&nodes, list, ",; ") < 0)
                return NULL;
        return nodes.n == 0 || strlist_has(&nodes, c->node) ? entry : NULL;
}

static const char *describe_multipath(json_object *lun, bool has_entry, bool has_storage)
{
        if (!json_get(lun, "dm") && str_eq(json_get_string(lun, "transport"), "nvme"))
                return "native";
        if (!json_get(lun, "dm"))
                return has_entry || has_storage ? "pending" : "none";
        if (has_entry)
                return "manual";
        return has_storage ? "storage" : "unmanaged";
}

static const char *describe_state(json_object *lun, int64_t n_expected)
{
        const char *state = json_get_string(lun, "state");
        int64_t n_active = json_get_int(lun, "n_active", 0);

        if (n_active == 0 || str_eq(state, "changed"))
                return "failed";
        if (str_eq(state, "degraded") || n_active < n_expected || n_active < json_get_int(lun, "n_paths", 0))
                return "degraded";
        return "optimal";
}

static const char *describe_usage(json_object *lun)
{
        const char *content = json_get_string(lun, "content");

        if (str_eq(content, "pv") || json_get(lun, "vg"))
                return "lvm";
        if (str_eq(content, "none") && json_count_rows(json_get(lun, "holders")) == 0)
                return "unused";
        return "other";
}

/*
 * Copies string members from one JSON object to another, and renames them. `names` has pairs of our member name and
 * Proxmox VE's, and ends with NULL.
 */
static void copy_texts(json_object *to, json_object *from, const char *const *names)
{
        for (; names[0]; names += 2)
                JSON_SET(to, J_TEXT(names[1], json_get_string(from, names[0])));
}

static void add_path(json_object *list, json_object *path)
{
        /* "dm_state", the path's state in the multipath map, overrides the device's "state". */
        static const char *const all[] = { "dev",     "device",        "state",  "state",   "dm_state", "state",
                                           "checker", "checker-state", "portal", "address", NULL };
        static const char *const of_fc[] = { "initiator", "host-wwpn", "target", "target-wwpn", NULL };
        json_object *row = json_push_object(list);

        copy_texts(row, path, all);
        if (str_eq(json_get_string(path, "transport"), "fc"))
                copy_texts(row, path, of_fc);
}

static void add_paths(json_object *row, json_object *lun)
{
        json_object *list = json_ensure(row, "path-list", json_array), *first = json_get_row(json_get(lun, "paths"), 0);
        const char *transport = json_get_string(lun, "transport"), *hctl = json_get_string(first, "hctl");

        JSON_EACH (path, json_get(lun, "paths"))
                add_path(list, path);
        JSON_SET(row, J_INT("paths-total", json_get_int(lun, "n_paths", 0)),
                 J_INT("paths-active", json_get_int(lun, "n_active", 0)));
        if (str_eq(transport, "nvme")) {
                JSON_SET(row, J_TEXT("nvme-subsystem", json_get_string(first, "target")));
                return;
        }
        if (!str_eq(transport, "iscsi") || !hctl || !strchr(hctl, ':'))
                return;
        JSON_SET(row, J_INT("iscsi-lun", strtol(strrchr(hctl, ':') + 1, NULL, 10)));
        JSON_SET(row, J_TEXT("iscsi-target", json_get_string(first, "target")));
}

static void add_row(json_object *rows, const Core *c, const MultipathEntries *entries, json_object *lun)
{
        static const char *const names[] = { "wwid",      "wwid",      "device", "devpath", "by_id",   "by-id",
                                             "transport", "transport", "vendor", "vendor",  "product", "model",
                                             "serial",    "serial",    "vg",     "vgname",  NULL };
        const MultipathEntry *entry = find_entry(c, entries, lun);
        const StorageConfig *s = multipath_find_mapping_storage(c->config, lun, c->node);
        const char *expected = multipath_entry_get(entry, "paths-expected"), *name = json_get_string(lun, "name");
        const char *multipath = describe_multipath(lun, entry, s), *usage = describe_usage(lun);
        int64_t n_expected = expected ? strtol(expected, NULL, 10) : 0;
        json_object *row = json_push_object(rows);

        copy_texts(row, lun, names);
        add_paths(row, lun);
        JSON_SET(row, J_INT("size", json_get_int(lun, "size", 0)), J_STRING("multipath", multipath),
                 J_STRING("usage", usage), J_TEXT("multipath-storage", s ? s->id : NULL),
                 J_TEXT("used-by-storage", json_object_get_string(json_get_row(json_get(lun, "storages"), 0))));
        if (n_expected > 0)
                JSON_SET(row, J_INT("paths-expected", n_expected));
        if (!str_eq(name, json_get_string(lun, "wwid")))
                JSON_SET(row, J_TEXT("name", name));
        if (str_eq(usage, "other"))
                JSON_SET(row, J_TEXT("detail", json_get_string(lun, "signature")));
        if (!str_eq(multipath, "pending"))
                JSON_SET(row, J_STRING("state", describe_state(lun, n_expected)));
}

int job_list_luns_for_pve(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries entries = { 0 };
        AUTO_JSON *inventory = NULL, *rows = json_array();
        JobCall *call = job_call_new(j, err, "listing the LUNs");

        if (!call)
                return err->code;
        luns_query(job_get_core(j), 0, job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, &inventory, err));
        TRY(job_multipath_read_entries(j, MULTIPATH_FILE, NULL, &entries, err));
        JSON_EACH (lun, json_get(inventory, "luns"))
                if (is_on_san(lun))
                        add_row(rows, job_get_core(j), &entries, lun);
        *ret = TAKE(rows);
        return 0;
}
