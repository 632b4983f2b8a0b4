/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record is {"version": 1, "volumes": {VOLUME: {"serial"?, "guest"?, "disk"?}}}, with the oldest entry first. */
#include "modules/guest-domain/identity.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/cluster-file.h"
#include "core/config/config.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"

#define ENTRIES_MAX 4000

static const ClusterFileType file = { "priv/storaged/disk-identities.json", "storaged-disk-identities" };

static const JsonField fields[] = {
        JSON_CHARS(DiskIdentity, serial, "serial"),
        JSON_CHARS(DiskIdentity, guest_uuid, "guest"),
        JSON_CHARS(DiskIdentity, slot, "disk"),
        { 0 },
};

typedef struct Entry {
        const char *key;
        const DiskIdentity *identity; /* NULL removes the entry */
} Entry;

/* The nodes may have different volumes with one id, unless their storage is shared. The caller frees the result. */
static char *make_key(const Core *c, const char *volid)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        const StorageConfig *s = config_find(c->config, storage);

        return s && s->is_shared ? xstrdup(volid) : xasprintf("%s@%s", volid, c->node);
}

static json_object *parse(const char *text, size_t len)
{
        AUTO_JSON *record = NULL;

        if (json_parse(text, len, &record) >= 0 && json_object_is_type(json_get(record, "volumes"), json_type_object))
                return TAKE(record);
        return JSON_OBJECT(J_UINT("version", 1), J_VALUE("volumes", json_empty_object()));
}

/* Sets *ret to a new reference, or to NULL if there is no such entry. */
static int read_entry(Job *j, const char *key, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &file, &text, &len, err));
        AUTO_JSON *record = parse(text, len);
        *ret = json_object_get(json_get(json_get(record, "volumes"), key));
        return 0;
}

int job_disk_identity_read(Job *j, const char *volid, DiskIdentity *ret, struct storaged_error *err)
{
        AUTO(freep) char *key = make_key(job_get_core(j), volid);
        AUTO_JSON *entry = NULL;

        *ret = (DiskIdentity) { 0 };
        TRY(read_entry(j, key, &entry, err));
        return entry ? json_struct_read(fields, entry, ret, err) : 0;
}

static int replace_entry(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const Entry *entry = data;
        AUTO_JSON *record = parse(text, len);
        json_object *volumes = json_get(record, "volumes");

        (void) j, (void) err;
        json_object_object_del(volumes, entry->key);
        json_object_object_foreach (volumes, key, value) {
                (void) value;
                if (json_object_object_length(volumes) < ENTRIES_MAX)
                        break;
                json_object_object_del(volumes, key);
        }
        if (entry->identity)
                JSON_SET(volumes, J_VALUE(entry->key, json_checked(json_struct_new(fields, entry->identity))));
        strbuf_addf(to, "%s\n", json_text(record));
        return 0;
}

void job_disk_identity_write(Job *j, const char *volid, const DiskIdentity *identity)
{
        AUTO(freep) char *key = make_key(job_get_core(j), volid);
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_edit_file(j, &file, replace_entry, &(Entry) { key, identity }, &why) < 0)
                job_log(j, "warning: can't record which disk volume '%s' is: %s", volid, why.text);
}

void job_disk_identity_note_copy(Job *j, const char *volid, const char *guest_uuid, const char *slot)
{
        DiskIdentity identity = { 0 };

        (void) snprintf(identity.guest_uuid, sizeof(identity.guest_uuid), "%s", guest_uuid);
        (void) snprintf(identity.slot, sizeof(identity.slot), "%s", slot);
        job_disk_identity_write(j, volid, &identity);
}

/* --- forgetting a volume */

static int forget(Job *j, void *key, struct storaged_error *err)
{
        AUTO_JSON *entry = NULL;

        TRY(read_entry(j, key, &entry, err)); /* most volumes have none, and need no lock */
        return entry ? job_edit_file(j, &file, replace_entry, &(Entry) { key }, err) : 0;
}

static const BackgroundTask forgetting = {
        .name = "forget-disk",
        .run = forget,
        .free_data = free,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 300 * USEC_PER_SEC,
        .failure = "can't forget which disk %s was",
};

static void on_volume(Core *c, const BackgroundEvent *e)
{
        const bool ends_name = str_eq(e->action, "free") || str_eq(e->action, "rename");

        if (!ends_name || str_skip(e->volname, "backup/") || pve_is_host(c))
                return;
        AUTO(freep) char *volid = xasprintf("%s:%s", e->storage, e->volname), *key = make_key(c, volid);
        (void) background_task_add(c, &forgetting, key, xstrdup(key));
}

const BackgroundTask disk_identity_background_task = {
        .name = "disk-identities",
        .wake_on = WAKE_ON_VOLUME,
        .on_event = on_volume,
};
