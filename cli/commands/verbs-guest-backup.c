/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that back up, restore and clone libvirt's guests, and those for backup jobs. */
#include <time.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "cli/browse.h"
#include "cli/output.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"
#include "wire/json.h"

#define JOBS "/cluster/backup"

static const char *format_time(json_object *row, const char *key, char buf[OUTPUT_CELL_SIZE])
{
        const time_t time = (time_t) json_get_int(row, key, 0);
        struct tm tm;

        return time > 0 && localtime_r(&time, &tm) && strftime(buf, OUTPUT_CELL_SIZE, "%F %R", &tm) > 0 ? buf : "-";
}

static const char *cell_next_run(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        if (json_get(row, "error"))
                return "invalid";
        return json_get_bool(row, "enabled", true) ? format_time(row, "next-run", buf) : "disabled";
}

static const char *cell_guests(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (!json_get_bool(row, "all", false))
                return json_get_string(row, "vmid") ?: "";
        return json_get(row, "exclude") ? "all but the excluded" : "all";
}

static const char *cell_newest(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_time(row, "newest", buf);
}

static void warn_of_failure(json_object *job)
{
        JSON_EACH (problem, json_get(job, "problems")) {
                AUTO(freep)
                char *line = xasprintf("warning: the job '%s' is failing: %s\n", json_get_string(job, "id"),
                                       json_get_string(problem, "summary"));

                output_text(stderr, line);
        }
}

static const char *cell_time(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_time(row, "time", buf);
}

static void show_jobs(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { "Job", "id", .fits_title = true },
                { "Schedule", "schedule", .fits_title = true },
                { "Storage", "storage", .fits_title = true },
                { "Next run", .cell = cell_next_run, .fits_title = true },
                { "Guests", .cell = cell_guests },
        };

        (void) c;
        output_array(columns, ELEMENTSOF(columns), data);
        JSON_EACH (job, data)
                if (str_eq(json_get_string(job, "state"), "failing"))
                        warn_of_failure(job);
        JSON_EACH (job, data)
                JSON_EACH (warning, json_get(job, "warnings")) {
                        AUTO(freep)
                        char *line = xasprintf("warning: the job '%s' prunes nothing: %s\n", json_get_string(job, "id"),
                                               json_object_get_string(warning));

                        output_text(stderr, line);
                }
}

static const char *cell_reason(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        if (json_get(row, "reason") || !json_get(row, "freeze-failure"))
                return json_get_string(row, "reason") ?: "";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "not frozen: %s", json_get_string(row, "freeze-failure"));
        return buf;
}

static void show_scheduled(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { "Guest", "guest", .fits_title = true }, { "Node", "node", .fits_title = true },
                { "Job", "job", .fits_title = true },     { "Newest backup", .cell = cell_newest, .fits_title = true },
                { "State", "state", .fits_title = true }, { "Reason", .cell = cell_reason },
        };

        (void) c;
        output_array(columns, ELEMENTSOF(columns), data);
}

static void show_disk_layers(json_object *disk)
{
        const bool has_paths = json_get(json_get_row(json_get(disk, "layers"), 0), "path");
        const Column columns[] = {
                { "Written", .cell = cell_time, .fits_title = true },
                { "Size", "size", .fits_title = true, .is_right = true, .is_bytes = true },
                { "File", has_paths ? "path" : "file" },
        };
        const char *reason = json_get_string(disk, "reason-text");
        AUTO(freep)
        char *title = xasprintf("%s: %s%s%s%s%s\n", json_get_string(disk, "disk"), json_get_string(disk, "method"),
                                reason ? ", because " : "", reason ?: "",
                                json_get_bool(disk, "compressed", false) ? "; compressed" : "",
                                json_get_bool(disk, "encrypted", false) ? "; encrypted" : "");

        output_text(stdout, title);
        output_array(columns, ELEMENTSOF(columns), json_get(disk, "layers"));
}

static void show_layers(Cli *c, json_object *data)
{
        const char *separator = "";

        (void) c;
        JSON_EACH (disk, json_get(data, "disks")) {
                output_text(stdout, separator);
                show_disk_layers(disk);
                separator = "\n";
        }
        browse_warn_if_invalid(data);
}

static int run_layers(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const int r = cli_call_verb(c, &a);

        if (r != 0)
                return r;
        if (!args_get_bool(&c->args, "paths"))
                return cli_show(c, a.data);
        if (!json_get(a.data, "paths"))
                return cli_error("only root@pam may see the paths of a backup");
        JSON_EACH (path, json_get(a.data, "paths")) {
                output_text(stdout, json_object_get_string(path));
                output_text(stdout, "\n");
        }
        return CLI_OK;
}

static int run_on_guest(Cli *c)
{
        int r = run_find_guest(c);

        return r != 0 ? r : run_task(c);
}

static const Param guest_params[] = { { .name = "guest", .text = "Name of a libvirt guest on any node." },
                                      P_BWLIMIT,
                                      P_END };
static const Param limit_params[] = { P_BWLIMIT, P_END };
static const Param layers_params[] = {
        { .name = "paths",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Print only the paths of all files that the backup needs, the manifest first." },
        P_END,
};
static const Param browse_params[] = {
        { .name = "command",
          .type = PARAM_LIST,
          .flags = PARAM_LOCAL,
          .text = "A command of guestfish, such as `copy-out /etc/fstab /root`. Without one, you get its prompt." },
        { .name = "include-disks",
          .type = PARAM_LIST,
          .flags = PARAM_LOCAL,
          .text = "Open only these disks, such as vda." },
        { .name = "mount",
          .type = PARAM_LIST,
          .flags = PARAM_LOCAL,
          .text = "Mount DEVICE or DEVICE:DIRECTORY, such as /dev/sda1, instead of looking for an operating system. "
                  "With `none`, the command list-filesystems shows the devices." },
        P_END,
};

static const Verb backup_verbs[] = {
        { .name = "backup-job add",
          .text = "Add a job that backs up libvirt guests on a schedule. Guests without a recent backup get one at "
                  "once.",
          .arguments = "id",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = JOBS,
          .subject = SUBJECT_BACKUPS },
        { .name = "backup-job list",
          .text = "List the backup jobs.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = JOBS,
          .show = show_jobs,
          .empty = "There is no backup job." },
        { .name = "backup-job remove",
          .text = "Remove a backup job. Its backups stay.",
          .arguments = "id",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = JOBS "/{id}" },
        { .name = "backup-job set",
          .text = "Change a backup job.",
          .arguments = "id",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = JOBS "/{id}" },
        { .name = "backup-job show",
          .text = "Show a backup job.",
          .arguments = "id",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = JOBS "/{id}",
          .show = show_object },
        { .name = "backup-job check",
          .text = "Show whether the backups of the jobs' guests are current.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/backup-info/guests",
          .show = show_scheduled,
          .empty = "No guest is in an enabled backup job." },
        { .name = "guest backup",
          .text = "Back up a libvirt guest to a storage. The guest may be running or stopped.",
          .arguments = "guest",
          .params = guest_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/backup",
          .run = run_on_guest },
        { .name = "guest browse",
          .text = "Read files in a guest's backup. It runs guestfish, and only root may do that.",
          .arguments = "volume [command]",
          .omits = "check, node",
          .params = browse_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = STORAGE "/content/{volume}/layers",
          .run = run_browse },
        { .name = "guest clone",
          .text = "Copy a stopped libvirt guest. The new guest gets its own UUID, MAC addresses and volumes.",
          .arguments = "guest name",
          .omits = "dry-run",
          .params = guest_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/clone",
          .run = run_on_guest },
        { .name = "guest inspect",
          .text = "Show the layers of a guest's backup. Each disk has its method, and the reason for it.",
          .arguments = "volume",
          .omits = "check",
          .params = layers_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = STORAGE "/content/{volume}/layers",
          .show = show_layers,
          .run = run_layers },
        { .name = "guest restore",
          .text = "Restore a libvirt guest. It gets new volumes from its backup, and nothing is overwritten.",
          .arguments = "volume",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/guests/restore",
          .run = run_task },
        { .name = "guest verify",
          .text = "Check the backup of a libvirt guest. A damaged one is marked as invalid.",
          .arguments = "volume",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = STORAGE "/content/{volume}/verify",
          .run = run_task },
        { 0 },
};

const CommandTable guest_backup_commands[] = { { PROGRAM_PVESM, backup_verbs }, { 0 } };
