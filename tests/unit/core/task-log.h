/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads a task's log for a test. */
#include "base/try.h"
#include "core/job/task.h"
#include "wire/json.h"

/* *ret becomes an array of {"n", "t"}. */
static inline int read_task_log(TaskStore *s, const char *upid, uint64_t start, uint64_t limit, json_object **ret,
                                uint64_t *ret_total, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_array_begin(&b);
        TRY(task_store_read_log(s, upid, start, limit, task_write_line, &b, ret_total, err));
        jsonw_array_end(&b);
        return json_parse(b.data, b.len, ret);
}
