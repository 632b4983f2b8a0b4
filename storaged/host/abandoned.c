/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks abandoned workers, which hang in the kernel and can't be killed. A state file has a line "PID START" for each.
 * The start time detects a reused process id.
 */
#include "host/abandoned.h"

#include <errno.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/str.h"
#include "host/worker-process.h"

#define LINE_SIZE 48
#define FILE_MAX (1u << 20)
/* Fields 3 (state), 20 (threads) and 22 (start time) of proc_pid_stat(5). */
#define STAT_FORMAT ") %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %u %*s %llu"

/*
 * Formats the line "PID START". Returns false if the process has ended. A zombie with several threads has not ended,
 * because one of them hangs.
 */
static bool describe_process(long pid, char ret[static LINE_SIZE])
{
        AUTO(freep) char *text = NULL;
        char path[LINE_SIZE], state;
        unsigned long long start;
        unsigned n_threads;
        const char *fields;

        (void) snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
        fields = fs_read_file(path, 4096, &text, NULL) >= 0 ? strrchr(text, ')') : NULL;
        if (!fields || sscanf(fields, STAT_FORMAT, &state, &n_threads, &start) != 3)
                return false;
        (void) snprintf(ret, LINE_SIZE, "%ld %llu", pid, start);
        return state != 'Z' || n_threads > 1;
}

int abandoned_count_all(const WorkerPool *pool, const char *run_dir)
{
        AUTO(strlist_deinit) StrList known = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(freep) char *path = NULL, *old = NULL;
        char line[LINE_SIZE];
        int n = 0;

        path = xasprintf("%s/abandoned-workers", run_dir);
        if (fs_read_file(path, FILE_MAX, &old, NULL) >= 0 && strlist_split(&known, old, "\n") < 0)
                return -ENOMEM;
        for (const Process *p = pool->processes; p; p = p->next)
                if (p->is_abandoned && describe_process(p->pid, line) && !strlist_has(&known, line))
                        strlist_append(&known, line);
        for (size_t i = 0; i < known.n; i++)
                if (describe_process(strtol(known.items[i], NULL, 10), line) && str_eq(line, known.items[i])) {
                        strbuf_addf(&text, "%s\n", line);
                        n++;
                }
        /* Update the file of hung workers. If that fails, the next daemon merely counts too few of them. */
        if (n == 0 && old)
                (void) fs_unlink(path);
        else if (n > 0 && strbuf_error(&text) >= 0 && !str_eq(text.data, old))
                (void) fs_write_atomic(path, text.data, text.len, 0600);
        return n;
}
