/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A move and its dry run as jobs of their own. */
#include "core/move/parts.h"

#include "wire/volname.h"

typedef struct MoveRequest {
        MoveSpec spec;
        StrList volumes;
        json_object *texts; /* owns the other strings of the spec */
} MoveRequest;

static void request_free(void *data)
{
        MoveRequest *q = data;

        if (!q)
                return;
        strlist_deinit(&q->volumes);
        json_object_put(q->texts);
        free(q);
}

static int request_init(MoveRequest *q, const MoveSpec *spec)
{
        for (size_t i = 0; spec->volumes[i]; i++)
                if (strlist_adds(&q->volumes, spec->volumes[i]) < 0)
                        return -ENOMEM;
        q->texts = TEXTS("storage", spec->storage, "format", spec->format, "user", spec->user, "round", spec->round);
        q->spec = *spec;
        q->spec.volumes = (const char *const *) q->volumes.items;
        q->spec.storage = json_get_string(q->texts, "storage");
        q->spec.format = json_get_string(q->texts, "format");
        q->spec.user = json_get_string(q->texts, "user");
        q->spec.round = json_get_string(q->texts, "round");
        q->spec.has_steps = true;
        return q->texts ? 0 : -ENOMEM;
}

static int request_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const MoveRequest *q = data;

        return (job_get_upid(j) ? job_move : q->spec.round ? survey_plan : job_move_plan)(j, &q->spec, ret, err);
}

static void request_begin(Core *c, const MoveSpec *spec, bool has_task, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        MoveRequest *q = calloc(1, sizeof(*q));
        char storage[STORAGE_ID_MAX];
        const char *volname = NULL;

        if (move_check_memory(q ? request_init(q, spec) : -ENOMEM, &err) < 0 ||
            volid_split(spec->volumes[0], storage, &volname, &err) < 0 || !core_find_usable(c, storage, &err)) {
                request_free(q);
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c,
                  &(JobSpec) { .name = "imgmove",
                               .id = volname,
                               .storage = storage,
                               .volname = volname,
                               .has_task = has_task,
                               .user = spec->user,
                               .run = request_run,
                               .data = q,
                               .free_data = request_free },
                  fn, userdata);
}

void move_begin(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata)
{
        request_begin(c, spec, true, fn, userdata);
}

void move_plan(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata)
{
        request_begin(c, spec, false, fn, userdata);
}
