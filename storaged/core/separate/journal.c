/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/separate/journal.h"

#include <time.h>

#include "base/clock.h"
#include "core/separate/ask.h"
#include "core/separate/rows.h"

#define DIRECTORY "%s/storaged/separate"
#define SUFFIX ".json"
#define COPY "%s/separate.json"
#define JOURNAL_MAX (1u << 20)
#define LOG_MAX 200u
#define QUORUM_WAIT_USEC (60 * USEC_PER_SEC)

typedef struct File {
        const char *path;
        json_object *journal;
        const Fence *fence;
} File;

int separation_init(Separation *s, json_object *journal, struct storaged_error *err)
{
        static const char *const objects[] = { "steps", "notes", "properties" };
        static const char *const arrays[] = { "volumes", "storages", "proof", "log" };
        bool is_valid = json_get_int(journal, "version", 0) == 1 && json_get_string(journal, "node") &&
                        json_get_string(journal, "storage");

        for (size_t i = 0; is_valid && i < sizeof(objects) / sizeof(objects[0]); i++)
                is_valid =
                        json_object_is_type(json_ensure(journal, objects[i], json_object_new_object), json_type_object);
        for (size_t i = 0; is_valid && i < sizeof(arrays) / sizeof(arrays[0]); i++)
                is_valid = json_object_is_type(json_ensure(journal, arrays[i], json_object_new_array), json_type_array);
        if (!is_valid)
                return error_set(err, -EBADMSG, "invalid journal of a separation");
        s->journal = json_object_get(journal);
        s->node = json_get_string(journal, "node");
        s->storage = json_get_string(journal, "storage");
        s->notes = json_get(journal, "notes");
        return 0;
}

void separation_deinit(Separation *s)
{
        json_object_put(TAKE(s->journal));
}

const char *separation_get_state(const Separation *s, const char *step)
{
        return json_get_string(json_get(json_get(s->journal, "steps"), step), "state");
}

void separation_repeat(const Separation *s, const char *step)
{
        json_object *entry = json_get(json_get(s->journal, "steps"), step);

        /* Without memory, the step that has noticed it fails again. */
        if (json_add_string(entry, "state", "failed") >= 0)
                (void) json_add_string(entry, "found", "it has to be repeated");
}

bool separation_is_committed(const Separation *s)
{
        return separation_get_state(s, SEPARATE_COMMIT_STEP) != NULL;
}

bool separation_is_done(const Separation *s)
{
        return row_is(s->journal, "state", "done");
}

void separation_log(const Job *j, Separation *s, const char *fmt, ...)
{
        json_object *log = json_get(s->journal, "log"), *row = json_push_object(log);
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        job_log(j, "%s", text);
        (void) json_add_int(row, "time", time(NULL));
        (void) row_printf(row, "text", "%s", text);
        if (json_count_rows(log) > LOG_MAX)
                (void) json_object_array_del_idx(log, 0, 1);
}

int separation_found(Separation *s, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(s->found, sizeof(s->found), fmt, ap);
        va_end(ap);
        return 0;
}

/* --- reading */

static int read_file(const char *path, Separation *ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *journal = NULL;
        size_t len = 0;
        int r = fs_read_file(path, JOURNAL_MAX, &text, &len);

        if (r < 0)
                return error_set(err, r, "can't read %s: %s", path, fs_strerror(r));
        if (json_parse(text, len, &journal) < 0 || separation_init(ret, journal, NULL) < 0)
                return error_set(
                        err, -EBADMSG,
                        "the journal %s is damaged, or of a newer release: restore it from the other side's copy",
                        path);
        return 0;
}

static int read_shared(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Separation *s = data;

        return str_printf(&path, DIRECTORY "/%s" SUFFIX, c->paths.priv, s->node) < 0 ? no_memory(err)
                                                                                     : read_file(path, s, err);
}

int journal_load(Job *j, const char *node, Separation *ret, struct storaged_error *err)
{
        int r;

        ret->node = node;
        r = strchr(node, '/') ? -ENOENT : job_aside(j, read_shared, ret, err);
        if (r == -ENOENT)
                return error_set(err, r, "node '%s' is not being separated: begin with pvesm separate plan and prepare",
                                 node);
        return r;
}

int journal_load_copy(const Core *c, Separation *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, COPY, c->paths.lib) < 0 ? no_memory(err) : read_file(path, ret, err);
}

static int list_shared(Core *c, void *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = str_printf(&dir, DIRECTORY, c->paths.priv);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        strlist_sort(&names);
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                if (str_ends_with(names.items[i], SUFFIX))
                        r = strlist_add(nodes, names.items[i], strlen(names.items[i]) - strlen(SUFFIX));
        return r < 0 && r != -ENOENT ? error_set(err, r, "can't list the separations: %s", fs_strerror(r)) : 0;
}

int journal_list(Job *j, StrList *ret, struct storaged_error *err)
{
        return job_aside(j, list_shared, ret, err);
}

/* --- writing */

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        const File *f = data;
        AUTO(freep) char *dir = strndup(f->path, (size_t) (strrchr(f->path, '/') - f->path));
        const char *text = f->journal ? json_text(f->journal) : "";
        int r = !dir || !text ? -ENOMEM : strlen(text) > JOURNAL_MAX ? -EFBIG : fs_mkdir_p(dir, 0700);

        (void) c;
        if (r >= 0)
                r = f->journal ? fs_write_fenced(f->path, text, strlen(text), 0600, f->fence)
                               : fs_unlink_fenced(f->path, f->fence);
        return r < 0 ? error_set(err, r, "can't write the journal %s: %s", f->path, fs_strerror(r)) : 0;
}

/* The cluster directory is read-only for a moment whenever votes or members change. */
static int write_shared(Job *j, const char *node, json_object *journal, struct storaged_error *err)
{
        uint64_t end = now_usec() + QUORUM_WAIT_USEC;
        AUTO(freep) char *path = NULL;

        if (str_printf(&path, DIRECTORY "/%s" SUFFIX, job_get_core(j)->paths.priv, node) < 0)
                return no_memory(err);
        for (;;) {
                AUTO(fence_deinit) Fence fence = { 0 };
                int r = cluster_lock_prove(job_get_lock(j), &fence, err);

                if (r >= 0)
                        r = job_aside(j, write_file, &(File) { path, journal, &fence }, err);
                if ((r != -EACCES && r != -EROFS && r != -EAGAIN && r != -ETIMEDOUT) || now_usec() > end)
                        return r;
                r = job_sleep(j, 200 * USEC_PER_MSEC, err);
                if (r < 0)
                        return r;
        }
}

int journal_remove(Job *j, const char *node, struct storaged_error *err)
{
        return write_shared(j, node, NULL, err);
}

int journal_store_copy(Job *j, json_object *journal, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (str_printf(&path, COPY, job_get_core(j)->paths.lib) < 0)
                return no_memory(err);
        return job_aside(j, write_file, &(File) { path, journal, &(Fence) { 0 } }, err);
}

int separation_save(Job *j, Separation *s, struct storaged_error *err)
{
        int r;

        if (json_add_int(s->journal, "time", time(NULL)) < 0)
                return no_memory(err);
        if (s->is_alone)
                return journal_store_copy(j, s->journal, err);
        r = write_shared(j, s->node, s->journal, err);
        /* From the commit on, each side keeps its own journal. */
        return r < 0 || separation_is_committed(s) ? r : ask_work(j, s->node, "keep", s->journal, NULL, err);
}
