/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands for guests and their disks. */
#include "base/alloc.h"
#include "cli/commands/show-guests.h"
#include "cli/follow.h"
#include "cli/output.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static void show_paused(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Guest", .key = "guest", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Reason", .key = "reason" },
        };

        (void) c;
        if (json_count_rows(data) == 0)
                (void) puts("No guest is paused by an I/O error.");
        else
                output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static void show_policy(Cli *c, json_object *data)
{
        (void) c;
        (void) output_object(stdout, data);
}

static void show_xml(Cli *c, json_object *data)
{
        (void) c;
        (void) puts(json_object_get_string(data) ?: "");
}

static const char *cell_possible(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "possible", false) ? "yes" : "no";
}

static void show_migration_check(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Disk", .key = "key", .fits_title = true },
                { .title = "Volume", .cell = cell_disk_source, .fits_title = true },
                { .title = "Possible", .cell = cell_possible, .fits_title = true },
                { .title = "Reason", .key = "reason" },
        };
        const char *reason = json_get_string(data, "reason");
        AUTO(freep) char *line = NULL;

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), json_get(data, "disks"));
        line = xasprintf("guest %s %s migrate from %s to %s%s%s\n", json_get_string(data, "guest"),
                         json_get_bool(data, "possible", false) ? "can" : "can't", json_get_string(data, "node"),
                         json_get_string(data, "target"), reason ? ": " : "", reason ?: "");
        output_text(stdout, line);
}

static int run_migration_check(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        int r = cli_call_verb(c, &answer);

        if (r == 0)
                r = cli_show(c, answer.data);
        return r != 0 || json_get_bool(answer.data, "possible", false) ? r : CLI_FOUND;
}

static int run_guest_task(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        int r = cli_call_verb(c, &answer);

        if (r != 0)
                return r;
        return follow_answer(c, answer.data, follow_log_file(c), NULL);
}

/* Migrates a guest. Without --node, it first calls the API's migration check to find the guest's current node. */
static int run_guest_migrate(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf query = STRBUF_INIT;
        int r;

        if (args_get(&c->args, "node"))
                return run_guest_task(c);
        strbuf_adds(&query, "guest=");
        client_add_encoded(&query, args_get(&c->args, "guest"), "");
        strbuf_adds(&query, "&target=");
        client_add_encoded(&query, args_get(&c->args, "target"), "");
        r = cli_call(c, "GET", "/cluster/migrate/check", &query, &answer);
        if (r != 0)
                return r;
        if (args_set(&c->args, "node", json_get_string(answer.data, "node") ?: "", verb_find_param(c->verb, "node")) <
            0)
                return cli_oom();
        return run_guest_task(c);
}

static void show_guest_snapshots(Cli *c, json_object *data)
{
        show_snapshots(c, data);
        JSON_EACH (row, data)
                if (!json_get_bool(row, "complete", true))
                        (void) fprintf(stderr, "warning: snapshot '%s' is not on all disks\n",
                                       json_get_string(row, "name") ?: "?");
}

static int run_on_its_node(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        int r = run_find_guest(c);

        if (r != 0)
                return r;
        if (!c->verb->show)
                return run_guest_task(c);
        r = cli_call_verb(c, &answer);
        if (r != 0)
                return r;
        return cli_show(c, answer.data);
}

static int run_guest_set(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        const int r = run_find_guest(c);

        return r != 0 ? r : cli_call_verb(c, &answer);
}

static const Param guest_list_params[] = {
        { .name = "all", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "List the guests of all nodes." },
        P_END,
};

static const Param guest_show_params[] = {
        { .name = "guest", .flags = PARAM_LOCAL, .text = "VMID, name or UUID of a guest on any node." },
        P_END,
};

static const Param guest_migrate_params[] = {
        { .name = "guest", .text = "Name of a libvirt guest on any node." },
        P_END,
};

static const Verb guest_verbs[] = {
        { .name = "guest list",
          .text = "List the guests of a node and their volumes.",
          .omits = "volume, name, only-named, depth, part, layers, others",
          .params = guest_list_params,
          .method = "GET",
          .path = NODE "/guests",
          .show = show_guests,
          .run = run_guest_list,
          .empty = "No guests were found.",
          .subject = SUBJECT_GUESTS },
        { .name = "guest show",
          .text = "Show a guest's node, state and disks.",
          .arguments = "guest",
          .omits = "volume, name, only-named, depth, part, layers, others",
          .params = guest_show_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/guests",
          .show = show_guest,
          .run = run_guest_show },
        { .name = "guest set",
          .text = "Turn its freeze on or off. A guest's agent freezes its file systems for backups and snapshots.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = NODE "/qemu/{guest}/options",
          .run = run_guest_set },
        { .name = "guest start",
          .text = "Start a libvirt guest.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/status/start",
          .run = run_on_its_node },
        { .name = "guest recover",
          .text = "Start the libvirt guest of an offline node here.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/status/recover",
          .run = run_guest_task },
        { .name = "guest shutdown",
          .text = "Shut a libvirt guest down, and wait for that.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/status/shutdown",
          .run = run_on_its_node },
        { .name = "guest stop",
          .text = "Switch a libvirt guest off, as a power cut would.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/status/stop",
          .run = run_on_its_node },
        { .name = "guest disk add",
          .text = "Give a libvirt guest a new disk, or an existing volume.",
          .arguments = "guest",
          .omits = "dry-run",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/disks",
          .run = run_on_its_node },
        { .name = "guest disk remove",
          .text = "Detach a disk from a libvirt guest. The volume stays, unless you give --free.",
          .arguments = "guest disk",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/qemu/{guest}/disks/{disk}",
          .run = run_on_its_node },
        { .name = "guest disk resize",
          .text = "Enlarge a disk of a libvirt guest.",
          .arguments = "guest disk size",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = NODE "/qemu/{guest}/disks/{disk}",
          .run = run_on_its_node },
        /* Without VERB_EXACT, this command keeps the prefixes that it shares with `guest disk`. */
        { .name = "guest disk-xml",
          .text = "Print a volume as a disk in libvirt's XML. It is for `virsh attach-device`.",
          .arguments = "volume",
          .method = "POST",
          .path = NODE "/guests/disk-xml",
          .show = show_xml },
        { .name = "guest export",
          .text = "Back up a running libvirt guest. Each disk becomes a qcow2 file.",
          .arguments = "guest directory",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/export",
          .run = run_on_its_node },
        { .name = "guest migrate",
          .text = "Migrate a libvirt guest to another node.",
          .arguments = "guest target",
          .omits = "with-conntrack-state, targetstorage",
          .params = guest_migrate_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/migrate",
          .run = run_guest_migrate },
        { .name = "guest migrate-all",
          .text = "Migrate the guests of a node to another one. Those that run are migrated live.",
          .arguments = "target",
          .omits = "maxworkers",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/migrateall",
          .run = run_guest_task },
        { .name = "guest policy show",
          .text = "Show how guests are resumed after an I/O error.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/guests/policy",
          .show = show_policy },
        { .name = "guest policy set",
          .text = "Change how guests are resumed after an I/O error.",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/guests/policy",
          .show = show_policy },
        { .name = "guest resume",
          .text = "Resume the guests that an I/O error has paused. Their storages must be back.",
          .method = "POST",
          .path = NODE "/guests/resume",
          .show = show_paused },
        { .name = "guest snapshot add",
          .text = "Take a snapshot of all its disks at one instant.",
          .arguments = "guest snapname",
          .omits = "description",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/snapshot",
          .run = run_on_its_node },
        { .name = "guest snapshot list",
          .text = "List the snapshots of a guest's disks.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/qemu/{guest}/snapshot",
          .run = run_on_its_node,
          .show = show_guest_snapshots,
          .empty = "The guest has no snapshots." },
        { .name = "guest snapshot remove",
          .text = "Remove a snapshot from all disks of a guest.",
          .arguments = "guest snapname",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/qemu/{guest}/snapshot/{snapname}",
          .run = run_on_its_node },
        { .name = "guest snapshot rollback",
          .text = "Roll a stopped guest back, with its UEFI variables and TPM state.",
          .arguments = "guest snapname",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/snapshot/{snapname}/rollback",
          .run = run_on_its_node },
        { .name = "migrate check",
          .text = "Check whether a guest's disks allow a live migration. Exits with 1 if they don't.",
          .arguments = "guest",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/migrate/check",
          .show = show_migration_check,
          .run = run_migration_check },
        { 0 },
};

const CommandTable guest_commands[] = { { PROGRAM_PVESM, guest_verbs }, { 0 } };
