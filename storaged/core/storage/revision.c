/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * priv/storaged/changes/STORAGE has the last change by storaged: {"revision", "user", "node", "time"}. Editors and
 * other programs don't write it, so it only counts while its revision is the storage's.
 */
#include "core/storage/revision.h"

#include <errno.h>
#include <time.h>

#include "base/log.h"
#include "core/config/config.h"
#include "wire/json-rows.h"

#define NOTE_MAX 4096

typedef struct Note {
        const char *storage;
        json_object *content; /* NULL: none */
        Fence fence;
} Note;

static void note_deinit(Note *n)
{
        json_object_put(n->content);
        fence_deinit(&n->fence);
}

static int add_revision(json_object *o, const StorageConfig *s)
{
        AUTO_JSON *properties = storage_config_to_json(s);
        const char *text = properties ? json_text(properties) : NULL;
        char digest[DIGEST_SHA1_HEX];

        if (!text)
                return -ENOMEM;
        digest_sha1_hex(text, strlen(text), digest);
        return json_add_string(o, "revision", digest);
}

static int read_note(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        Note *n = data;
        size_t len = 0;

        (void) err;
        if (str_printf(&path, "%s/storaged/changes/%s", c->paths.priv, n->storage) >= 0 &&
            fs_read_file(path, NOTE_MAX, &text, &len) >= 0)
                (void) json_parse(text, len, &n->content); /* without it the author is unknown */
        return 0;
}

static int write_note(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL, *path = NULL;
        const Note *n = data;
        const char *text = n->content ? json_text(n->content) : NULL;
        int r = str_printf(&dir, "%s/storaged/changes", c->paths.priv);

        if (r >= 0)
                r = str_printf(&path, "%s/%s", dir, n->storage);
        if (r >= 0 && text)
                r = fs_mkdir_p(dir, 0700);
        if (r >= 0)
                r = text ? fs_write_fenced(path, text, strlen(text), 0600, &n->fence)
                         : fs_unlink_fenced(path, &n->fence);
        return r < 0 ? error_set(err, r, "%s", fs_strerror(r)) : 0;
}

void job_note_revision(Job *j, const char *storage, const StorageConfig *s, const char *user)
{
        AUTO(note_deinit) Note n = { .storage = storage, .content = s ? json_object_new_object() : NULL };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = cluster_lock_prove(job_get_lock(j), &n.fence, &why);

        if (s && (add_revision(n.content, s) < 0 || json_add_string(n.content, "user", user) < 0 ||
                  json_add_string(n.content, "node", job_get_core(j)->node) < 0 ||
                  json_add_int(n.content, "time", time(NULL)) < 0))
                r = error_set(&why, -ENOMEM, "out of memory");
        if (r < 0 || job_aside(j, write_note, &n, &why) < 0)
                log_warning("storage '%s': can't note who changed it: %s", storage, why.text);
}

static int describe(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        const Config *config = job_get_core(j)->config;
        const StorageConfig *s = config_find(config, storage);
        AUTO(note_deinit) Note n = { .storage = storage };
        AUTO_JSON *o = json_object_new_object();

        if (!s)
                return error_set_param(err, -ENOENT, "storage", "storage '%s' does not exist", storage);
        if (add_revision(o, s) < 0 || json_add_new(o, "config", storage_config_to_api(s, config->digest)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        (void) job_aside(j, read_note, &n, err);
        if (str_eq(json_get_string(n.content, "revision"), json_get_string(o, "revision")))
                (void) json_copy_members(o, n.content, (const char *const[]) { "user", "node", "time", NULL });
        *ret = TAKE(o);
        return 0;
}

int job_check_revision(Job *j, const char *storage, const char *revision, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO_JSON *now = json_object_new_object();
        AUTO_JSON *theirs = NULL;
        int r;

        if (s && add_revision(now, s) >= 0 && str_eq(json_get_string(now, "revision"), revision))
                return 0; /* without a wait, so that the caller changes what was compared */
        r = describe(j, storage, &theirs, err);
        if (r < 0)
                return r;
        if (!json_get_string(theirs, "user"))
                return error_set(err, -EBUSY, "storage '%s' was changed meanwhile: read it again", storage);
        return error_set(err, -EBUSY, "storage '%s' was changed by %s meanwhile: read it again", storage,
                         json_get_string(theirs, "user"));
}

static int query_run(Job *j, void *storage, json_object **ret, struct storaged_error *err)
{
        return storage ? describe(j, storage, ret, err) : error_set(err, -ENOMEM, "out of memory");
}

void revision_query(Core *c, const char *storage, reply_fn fn, void *userdata)
{
        JobSpec spec = {
                .name = "revision", .id = storage, .run = query_run, .data = strdup(storage), .free_data = free
        };

        job_begin(c, &spec, fn, userdata);
}
