/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record is {"version": 1, "names": {"VG/VOLUME": TIME}}, with the oldest name first. */
#include "modules/lun-copy/freed-names.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/cluster-file.h"
#include "core/config/traits.h"
#include "core/core.h"
#include "wire/json-literal.h"

#define NAMES_MAX 4000

typedef struct FreedName {
        uint64_t time;
        char key[2 * STORAGED_VOLNAME_MAX];
} FreedName;

static const ClusterFileType file = { "priv/storaged/freed-names.json", "storaged-freed-names" };

static json_object *parse(const char *text, size_t len)
{
        AUTO_JSON *record = NULL;

        if (json_parse(text, len, &record) >= 0 && json_object_is_type(json_get(record, "names"), json_type_object))
                return TAKE(record);
        return JSON_OBJECT(J_UINT("version", 1), J_VALUE("names", json_empty_object()));
}

int job_freed_names_read(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &file, &text, &len, err));
        *ret = parse(text, len);
        return 0;
}

uint64_t freed_names_get_time(json_object *record, const char *vg, const char *volume)
{
        AUTO(freep) char *key = xasprintf("%s/%s", vg, volume);

        return json_get_uint(json_get(record, "names"), key, 0);
}

static int add_name(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const FreedName *freed = data;
        AUTO_JSON *record = parse(text, len);
        json_object *names = json_get(record, "names");

        (void) j, (void) err;
        json_object_object_del(names, freed->key);
        json_object_object_foreach (names, key, time) {
                (void) time;
                if (json_object_object_length(names) < NAMES_MAX)
                        break;
                json_object_object_del(names, key);
        }
        JSON_SET(names, J_UINT(freed->key, freed->time));
        strbuf_addf(to, "%s\n", json_text(record));
        return 0;
}

static int record_name(Job *j, void *data, struct storaged_error *err)
{
        return job_edit_file(j, &file, add_name, data, err);
}

static const BackgroundTask recording = {
        .name = "freed-name",
        .run = record_name,
        .free_data = free,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 300 * USEC_PER_SEC,
        .failure = "can't record that a volume's name is free",
};

static void on_volume(Core *c, const BackgroundEvent *e)
{
        const StorageConfig *s = config_find(c->config, e->storage);
        const bool ends_name = str_eq(e->action, "free") || str_eq(e->action, "rename");
        FreedName *freed;

        /* A rename reports both names. Its new name, too, was some other disk's in an earlier copy. */
        if (!s || !storage_get_volume_group(s) || !ends_name)
                return;
        freed = xcalloc(1, sizeof(*freed));
        freed->time = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        (void) snprintf(freed->key, sizeof(freed->key), "%s/%s", storage_get_volume_group(s), e->volname);
        (void) background_task_add(c, &recording, freed->key, freed);
}

const BackgroundTask freed_names_background_task = {
        .name = "freed-names",
        .wake_on = WAKE_ON_VOLUME,
        .on_event = on_volume,
};
