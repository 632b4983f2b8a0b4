/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands for tasks. A task's full ID (UPID) is too long for a terminal, so users see a short hash of it. Only
 * pvesm understands these short IDs.
 */
#include "cli/commands/run-tasks.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "base/macro.h"
#include "cli/run.h"
#include "wire/json-rows.h"

#define SHORT_ID_LEN 8

static const char *cell_short_id(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        uint32_t hash = 2166136261u; /* FNV-1a */

        for (const char *p = json_get_string(row, "upid") ?: ""; *p; p++)
                hash = (hash ^ (unsigned char) *p) * 16777619u;
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%0*" PRIx32, SHORT_ID_LEN, hash);
        return buf;
}

static const char *format_start(json_object *row, bool has_year, char buf[OUTPUT_CELL_SIZE])
{
        time_t t = (time_t) json_get_int(row, "starttime", 0);
        struct tm tm;

        if (t == 0 || !localtime_r(&t, &tm))
                return "-";
        (void) strftime(buf, OUTPUT_CELL_SIZE, has_year ? "%Y-%m-%d %H:%M:%S" : "%b %d %H:%M", &tm);
        return buf;
}

static const char *cell_start(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_start(row, true, buf);
}

static const char *cell_short_start(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_start(row, false, buf);
}

static const char *cell_storage(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        json_object *object = json_get(row, "object");
        const char *type = json_get_string(object, "type"), *id = json_get_string(object, "id");

        if (!id || (!str_eq(type, "storage") && !str_eq(type, "volume")))
                return "-";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.*s", (int) strcspn(id, ":"), id);
        return buf;
}

static const char *cell_end(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *end = json_get_string(row, "exitstatus"), *status = json_get_string(row, "status");

        (void) buf;
        if (end)
                return end;
        return status && *status ? status : "running";
}

void show_tasks(Cli *c, json_object *data)
{
        static const Column full[] = {
                { .title = "Start", .cell = cell_start, .fits_title = true },
                { .title = "Type", .key = "type", .fits_title = true },
                { .title = "Id", .key = "id", .fits_title = true },
                { .title = "UPID", .key = "upid", .fits_title = true },
                { .title = "Status", .cell = cell_end },
        };
        static const Column brief[] = {
                { .title = "Task", .cell = cell_short_id },
                { .title = "Start", .cell = cell_short_start, .fits_title = true },
                { .title = "Type", .key = "type", .fits_title = true, .may_shrink = true },
                { .title = "Storage", .cell = cell_storage, .fits_title = true, .may_shrink = true },
                { .title = "Object", .key = "id", .fits_title = true, .may_shrink = true },
                { .title = "Status", .cell = cell_end, .fits_title = true, .may_shrink = true },
        };

        if (output_is_for_people() && !args_get_bool(&c->args, "full"))
                output_array(brief, ELEMENTSOF(brief), data);
        else
                output_array(full, ELEMENTSOF(full), data);
}

int run_tasks(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        /* Includes running tasks. The API lists only finished ones by default, as Proxmox VE's does. */
        if (!args_get(&c->args, "source") && args_set(&c->args, "source", "all", NULL) < 0)
                return cli_oom();
        r = cli_call_verb(c, &a);
        if (r != 0)
                return r;
        return cli_show(c, a.data);
}

/* Replaces the short id in the arguments by its UPID. 0 or an exit code. */
static int expand_short_id(Cli *c, const char *id)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        char buf[OUTPUT_CELL_SIZE];
        const char *upid = NULL;
        int r;

        cli_add_node(c, &path);
        strbuf_adds(&path, "/tasks");
        client_add_param(&params, "source", "all");
        client_add_param(&params, "limit", "100000");
        if (strbuf_error(&path) < 0 || strbuf_error(&params) < 0)
                return cli_oom();
        r = cli_call(c, "GET", path.data, &params, &a);
        if (r != 0)
                return r;
        JSON_EACH (row, a.data) {
                if (!str_eq(cell_short_id(row, buf), id))
                        continue;
                if (upid)
                        return cli_param_error(
                                c, "upid", "several tasks have the id '%s': use the UPID from task list --full", id);
                upid = json_get_string(row, "upid");
        }
        if (!upid)
                return cli_error("no such task: '%s'; see task list, and use the same --node", id);
        return args_set(&c->args, "upid", upid, NULL) < 0 ? cli_oom() : 0;
}

int run_on_task(Cli *c)
{
        const char *id = args_get(&c->args, "upid");
        bool is_short = strlen(id) == SHORT_ID_LEN && strspn(id, "0123456789abcdef") == SHORT_ID_LEN;
        int r = is_short ? expand_short_id(c, id) : 0;

        if (r != 0)
                return r;
        return run_warned(c);
}
