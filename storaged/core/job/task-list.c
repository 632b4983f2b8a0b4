/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tasks as the API shows them: lists, status, log lines, with the fields of Proxmox VE. Only the log is read from a
 * file, whose size is limited.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "core/job/task-record.h"
#include "wire/message-codes.h"
#include "wire/json.h"

/* A task's id is the guest's id, or the name of a volume that contains -ID-. */
static bool is_about_guest(const char *id, uint32_t vmid)
{
        char plain[16], inside[16];

        (void) snprintf(plain, sizeof(plain), "%u", vmid);
        (void) snprintf(inside, sizeof(inside), "-%u-", vmid);
        return strcmp(id, plain) == 0 || strstr(id, inside);
}

static bool filter_matches(const TaskFilter *f, const Task *t)
{
        if (str_eq(f->source, "active") && !t->is_running)
                return false;
        if (str_eq(f->source, "archive") && t->is_running)
                return false;
        if (f->type && strcmp(f->type, t->fields.type) != 0)
                return false;
        if (f->user && !strcasestr(t->fields.user, f->user))
                return false;
        if (f->is_visible && !f->is_visible(f->userdata, t->fields.user))
                return false;
        if (f->vmid && !is_about_guest(t->fields.id, f->vmid))
                return false;
        if (f->outcomes && !strstr(f->outcomes, t->is_running                  ? "unknown"
                                                : str_eq(t->exit_status, "OK") ? "ok"
                                                                               : "error"))
                return false;
        if (f->only_errors && (t->is_running || str_eq(t->exit_status, "OK")))
                return false;
        return (!f->since || t->fields.start >= f->since) && (!f->until || t->fields.start <= f->until);
}

static int speed_add(json_object *o, const Task *t)
{
        uint64_t usec = now_usec() - t->samples[0].usec, speed;
        int r;

        if (!t->is_running || usec < USEC_PER_SEC)
                return 0;
        speed = (uint64_t) ((double) (t->done - t->samples[0].done) * USEC_PER_SEC / (double) usec);
        r = json_add_uint(o, "speed", speed);
        return r < 0 || speed == 0 || t->total < t->done ? r : json_add_uint(o, "eta", (t->total - t->done) / speed);
}

static int progress_add(json_object *o, const Task *t)
{
        AUTO_JSON *p = json_object_new_object();
        int r = p ? json_add_uint(p, "done", t->done) : -ENOMEM;

        if (r >= 0)
                r = json_add_uint(p, "total", t->total);
        if (r >= 0)
                r = json_add_text(p, "phase", t->phase);
        if (r >= 0)
                r = speed_add(o, t);
        return r < 0 ? r : json_add(o, "progress", TAKE(p));
}

/* USER@REALM, or USER@REALM!TOKEN. */
static int owner_add(json_object *o, const char *owner)
{
        const char *realm = strrchr(owner, '@'), *end = strchrnul(realm ? realm : owner, '!');
        int r = json_add_new(o, "user", json_object_new_string_len(owner, (int) (end - owner)));

        return r < 0 || !*end ? r : json_add_string(o, "tokenid", end + 1);
}

static int fields_add(json_object *o, const Task *t)
{
        AUTO(freep) char *id = strdup(t->fields.id);
        int r = id ? 0 : -ENOMEM;

        if (r >= 0) {
                task_log_clean(id); /* the id may contain any byte */
                r = json_add_string(o, "upid", t->upid);
        }
        if (r >= 0)
                r = json_add_string(o, "node", t->fields.node);
        if (r >= 0)
                r = json_add_uint(o, "pid", t->fields.pid);
        if (r >= 0)
                r = json_add_uint(o, "pstart", t->fields.pstart);
        if (r >= 0)
                r = json_add_uint(o, "starttime", t->fields.start);
        if (r >= 0)
                r = json_add_string(o, "type", t->fields.type);
        if (r >= 0)
                r = json_add_string(o, "id", id);
        if (r >= 0)
                r = owner_add(o, t->fields.user);
        if (r >= 0 && t->is_running && t->step && t->step[0])
                r = json_add_string(o, "step", t->step);
        return r < 0 ? r : task_add_outline(t, o);
}

static int row_add(json_object *rows, const Task *t)
{
        AUTO_JSON *row = json_object_new_object();
        int r = row ? fields_add(row, t) : -ENOMEM;

        if (r >= 0 && !t->is_running)
                r = json_add_int(row, "endtime", t->end_time);
        if (r >= 0 && t->is_running && t->has_progress)
                r = progress_add(row, t);
        if (r >= 0)
                r = message_code_add(row, "status", t->is_running ? "RUNNING" : t->exit_status);
        return r < 0 ? r : json_push(rows, TAKE(row));
}

static bool row_is_shown(const TaskFilter *f, const Task *t)
{
        AUTO_JSON *row = json_object_new_object();

        return row && fields_add(row, t) >= 0 && f->shows_row(f->userdata, row);
}

int task_store_list(TaskStore *s, const TaskFilter *f, json_object **ret, uint64_t *ret_total,
                    struct storaged_error *err)
{
        AUTO_JSON *rows = json_object_new_array();
        uint64_t total = 0;

        if (!rows)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = s->tasks.n; i > 0; i--) {
                const Task *t = s->tasks.items[i - 1];
                uint64_t at = total;

                if (!filter_matches(f, t) || (f->shows_row && !row_is_shown(f, t)))
                        continue;
                total++;
                if (at < f->start || (f->limit > 0 && at - f->start >= f->limit))
                        continue;
                if (row_add(rows, t) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        *ret = TAKE(rows);
        *ret_total = total;
        return 0;
}

const struct storaged_error *task_store_get_error(TaskStore *s, const char *upid)
{
        const Task *t = task_store_find(s, upid);

        return t ? t->error : NULL;
}

int task_store_status(TaskStore *s, const char *upid, json_object **ret, struct storaged_error *err)
{
        const Task *t = task_store_find(s, upid);
        AUTO_JSON *o = json_object_new_object();
        int r;

        if (!t)
                return error_set_param(err, -ENOENT, "upid", MSG(NO_SUCH_TASK, "no such task: '%.255s'"), upid);
        r = o ? fields_add(o, t) : -ENOMEM;
        if (r >= 0)
                r = json_add_string(o, "status", t->is_running ? "running" : "stopped");
        if (r >= 0 && !t->is_running)
                r = message_code_add(o, "exitstatus", t->exit_status);
        if (r >= 0 && t->has_progress)
                r = progress_add(o, t);
        if (r >= 0 && t->result)
                r = json_add(o, "result", json_object_get(t->result));
        if (r >= 0)
                r = json_add_uint(o, "seq", t->seq);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = TAKE(o);
        return 0;
}

int task_store_read_log(TaskStore *s, const char *upid, uint64_t start, uint64_t limit, task_line_fn fn, void *userdata,
                        uint64_t *ret_total, struct storaged_error *err)
{
        const Task *t = task_store_find(s, upid);
        AUTO(freep) char *path = NULL, *text = NULL;
        uint64_t n = 0;
        size_t len = 0;
        int r;

        if (!t)
                return error_set_param(err, -ENOENT, "upid", MSG(NO_SUCH_TASK, "no such task: '%.255s'"), upid);
        r = task_log_path(s, &t->fields, t->upid, &path);
        if (r >= 0)
                r = fs_read_file(path, TASK_LOG_MAX + 65536, &text, &len);
        if (r == -ENOENT)
                r = 0; /* there is no file */
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_LOG_TASK, "can't read the log of task %s: %s"), upid,
                                 strerror(-r));
        for (char *line = text, *end; line && line < text + len; line = end + 1) {
                end = memchr(line, '\n', (size_t) (text + len - line));
                if (!end)
                        end = text + len;
                *end = '\0';
                n++;
                if (n <= start || (limit > 0 && n - start > limit))
                        continue;
                task_log_clean(line);
                fn(userdata, n, line);
        }
        *ret_total = n;
        return 0;
}

void task_write_line(void *strbuf, uint64_t n, const char *text)
{
        jsonw_object_begin(strbuf);
        jsonw_add_uint(strbuf, "n", n);
        jsonw_add_string(strbuf, "t", text);
        jsonw_object_end(strbuf);
}
