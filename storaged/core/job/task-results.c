/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the results of tasks, such as the name of a new volume, across a restart of the daemon, because a caller may
 * ask the next daemon for them. They are stored in a JSON file of the form {UPID: result}. The file is in the runtime
 * directory, because no waiting caller survives a reboot.
 */
#include <errno.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "core/job/task-record.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define RESULTS_MAX (64u << 20)

void task_results_load(TaskStore *s, const Paths *paths)
{
        AUTO_JSON *results = NULL;
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r;

        s->results = xasprintf("%s/task-results.json", paths->run);
        r = fs_read_file(s->results, RESULTS_MAX, &text, &len);
        if (r >= 0)
                r = json_parse(text, len, &results);
        if (r < 0 && r != -ENOENT)
                log_warning("can't read the results of earlier tasks in %s: %s", paths->run, strerror(-r));
        for (size_t i = 0; results && i < s->tasks.n; i++)
                task_set_result(s->tasks.items[i], json_get(results, s->tasks.items[i]->upid));
}

void task_results_save(const TaskStore *s)
{
        AUTO_JSON *results = json_empty_object();
        const char *text;
        int r;

        for (size_t i = 0; i < s->tasks.n; i++)
                if (s->tasks.items[i]->result)
                        json_set_or_null(results, s->tasks.items[i]->upid, json_object_get(s->tasks.items[i]->result));
        if (!s->results || json_object_object_length(results) == 0)
                return;
        text = json_text(results);
        r = text ? fs_write_atomic(s->results, text, strlen(text), 0600) : -ENOMEM;
        if (r < 0)
                log_warning("can't save the results of tasks in %s: %s", s->results, strerror(-r));
}
