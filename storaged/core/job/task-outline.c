/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes a task for clients: what it works on, its steps, and whether it can be stopped. */
#include <sys/xattr.h>

#include "base/alloc.h"
#include "core/job/task-record.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

/* The extended attribute of a task's log file that has the id of its storage or volume. */
#define OBJECT_ATTRIBUTE "user.storaged.object"

/* The task types whose id names the object that they work on, each with the type of that object. */
static const struct {
        const char *task, *object;
} objects[] = {
        { "cephcreatepool", "pool" },  { "lunremove", "lun" }, { "lunresize", "lun" }, { "lunsetup", "storage" },
        { "lunsetupundo", "storage" }, { "vgconvert", "vg" },  { "vgcreate", "vg" },   { "vgdestroy", "vg" },
        { "vgextend", "vg" },          { "vgreduce", "vg" },   { "vgstart", "vg" },    { "vgaccept", "vg" },
        { "vgprotect", "vg" },
};

static json_object *object_new(const char *type, const char *id)
{
        return JSON_OBJECT(J_STRING("type", type), J_STRING("id", id));
}

void task_set_storage(Task *t, const char *storage, const char *volname)
{
        AUTO(freep) char *volid = NULL;

        if (volname && *volname)
                volid = xasprintf("%s:%s", storage, volname);
        json_object_put(t->object);
        t->object = volid ? object_new("volume", volid) : object_new("storage", storage);
        /* After a failure, the task only lacks its object when storaged has restarted. */
        if (t->fd >= 0)
                (void) fsetxattr(t->fd, OBJECT_ATTRIBUTE, volid ?: storage, strlen(volid ?: storage), 0);
}

void task_load_object(Task *t)
{
        char id[STORAGE_ID_MAX + STORAGED_VOLNAME_MAX] = "";

        if (fgetxattr(t->fd, OBJECT_ATTRIBUTE, id, sizeof(id) - 1) <= 0)
                return;
        task_log_clean(id);
        t->object = object_new(strchr(id, ':') ? "volume" : "storage", id);
}

void task_plan(Task *t, const char *const *steps)
{
        json_object_put(t->steps);
        t->steps = json_array();
        for (const char *const *name = steps; *name; name++)
                JSON_SET(json_push_object(t->steps), J_STRING("name", *name));
        task_reach(t, steps[0]);
}

void task_reach(Task *t, const char *step)
{
        const char *state = "done";

        for (size_t i = 0; i < json_count_rows(t->steps); i++) {
                json_object *row = json_get_row(t->steps, i);
                bool is_reached = str_eq(json_get_string(row, "name"), step);

                JSON_SET(row, J_STRING("state", is_reached ? "running" : state));
                if (is_reached)
                        state = "waiting";
        }
        task_news(t);
}

void task_end_step(Task *t, const char *state)
{
        for (size_t i = 0; i < json_count_rows(t->steps); i++)
                if (str_eq(json_get_string(json_get_row(t->steps, i), "state"), "running"))
                        JSON_SET(json_get_row(t->steps, i), J_STRING("state", state));
}

void task_set_unstoppable(Task *t)
{
        if (t->is_unstoppable)
                return;
        t->is_unstoppable = true;
        task_news(t);
}

int task_add_outline(const Task *t, json_object *o)
{
        json_object *object = json_object_get(t->object);

        for (size_t i = 0; !object && i < sizeof(objects) / sizeof(objects[0]); i++)
                if (str_eq(objects[i].task, t->fields.type))
                        object = object_new(objects[i].object, t->fields.id);
        JSON_SET(o, J_VALUE("object", object), J_VALUE("steps", json_object_get(t->steps)),
                 J_IF(t->change_bwlimit, J_UINT("bwlimit", t->bwlimit)),
                 J_IF(str_eq(t->exit_status, TASK_STOPPED), J_BOOL01("stopped", true)),
                 J_BOOL01("can_stop", t->is_running && !t->is_stopping && !t->is_unstoppable));
        return 0;
}
