/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that list, start, stop, export, recover and resume guests, and that libvirt's hook calls. */
#include "access/access.h"
#include "api/params-decode.h"
#include "api/route.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest-domain/stranded.h"
#include "modules/guest-domain/follow.h"
#include "modules/guest/guest-permission.h"
#include "modules/guest/guest.h"
#include "modules/guest/migration.h"
#include "modules/guest/places.h"
#include "modules/guest-control/policy.h"
#include "modules/guest-domain/record-kinds.h"
#include "modules/guest-control/resume.h"
#include "modules/libvirt/command.h"
#include "modules/libvirt/copy.h"
#include "modules/libvirt/hook/hook.h"
#include "modules/libvirt/new-disk.h"
#include "modules/libvirt/recover.h"
#include "modules/migration/autostart.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static int list_guests(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        InventoryQuery q = { .depth = INVENTORY_ALL, .with_layers = true };
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        PARAMS_DECODE(&r->params, r->route->params, InventoryQuery, &q);
        if (q.volid)
                q.name = NULL;
        q.with_others = q.with_others && access_may(r->core, r->user, PRIV_SYS_AUDIT, "/nodes", r->core->node);
        for (size_t i = 0; inventory_depths[i]; i++)
                if (str_eq(inventory_depths[i], request_get(r, "depth")))
                        q.depth = i;
        for (size_t i = 0; inventory_parts[i]; i++)
                if (str_eq(inventory_parts[i], request_get(r, "part")))
                        q.part = i;
        if (q.volid && !storage_is_visible(r, q.volid)) {
                *ret = json_array();
                return 0;
        }
        TRY(job_guests_write_here(j, &q, &text, err));
        request_reply_filtered(r, &(Reply) { .raw = text.data, .raw_len = text.len }, guest_row_is_shown);
        return 0;
}

static int locate(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_guest_find_volid(j, request_get(r, "file"), ret, err);
}

/*
 * Starts tracking the running guests, because nothing watches them yet if libvirt was started after storaged. This also
 * updates the leases later if the node has no job for the event now.
 */
static void begin_event(Request *r)
{
        background_task_schedule(r->core, &follow_background_task, 0);
        request_begin_job(r);
}

static int report_event(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_hook_handle(j, request_get(r, "event"), ret, err);
}

static int permit_check(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, PRIV_VM_AUDIT, err);
}

static int check_migration(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *guest = NULL;

        TRY(job_guest_permit(j, r, PRIV_VM_AUDIT, &guest, err));
        return job_migrate_check(j, guest, request_get(r, "target"), ret, err);
}

static int resume(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const bool is_dry_run = params_get_bool(&r->params, "dry-run", false);

        return job_resume_guests(j, is_dry_run ? RESUME_DRY_RUN : RESUME_NOW, ret, err);
}

static int keep_visible_guests(const Request *r, json_object *policy, const char *key)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT, shown = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        int n = strlist_split(&all, json_get_string(policy, key) ?: "", ",");

        for (size_t i = 0; n >= 0 && i < all.n; i++)
                if (guest_is_visible(r, all.items[i], NULL))
                        strlist_append(&shown, all.items[i]);
        text = n < 0 ? NULL : strlist_join(&shown, ",");
        if (!text)
                return -ENOMEM;
        JSON_SET(policy, J_STRING(key, text));
        return 0;
}

/*
 * Replies with the guest policy, without the guests that the user may not see. A user who may replace the policy's
 * lists gets them unfiltered, or would unknowingly drop the hidden guests.
 */
static int update_policy(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        PolicyChange change = { 0 };

        PARAMS_DECODE(&r->params, r->route->params, PolicyChange, &change);
        TRY(job_update_policy(j, &change, ret, err));
        if (access_may(r->core, r->user, PRIV_SYS_MODIFY, "/", NULL))
                return 0;
        if (keep_visible_guests(r, *ret, "order") < 0 || keep_visible_guests(r, *ret, "skip") < 0)
                return error_oom(err);
        return 0;
}

static const ParamSpec list_params[] = {
        OPTION(InventoryQuery, volid, "volume", PARAM_STRING, "Only the guests that need this volume.",
               .max_length = 1024),
        OPTION(InventoryQuery, name, "name", PARAM_STRING,
               "Wait for libvirtd only if it has a guest with this name, id or UUID.", .max_length = 255),
        OPTION(InventoryQuery, is_one_domain, "only-named", PARAM_BOOLEAN,
               "With name: ask libvirt only for that guest. Its other guests are then missing, or lack their owner."),
        { .name = "depth",
          .type = PARAM_ENUM,
          .values = inventory_depths,
          .description = "processes: what runs, without asking libvirt; visible: leave out what can't be read; all "
                         "(default): fail instead." },
        { .name = "part",
          .type = PARAM_ENUM,
          .values = inventory_parts,
          .description = "libvirt: only what libvirt says, of all its guests; others: all but that; default: all." },
        OPTION(InventoryQuery, with_layers, "layers", PARAM_BOOLEAN,
               "Read the backing files of stopped guests from their images; default: 1."),
        OPTION(InventoryQuery, with_others, "others", PARAM_BOOLEAN,
               "Also list the other processes, loop devices and mounts that have a volume open."),
        { 0 },
};

static const ParamSpec locate_params[] = {
        { .name = "file",
          .flags = PARAM_REQUIRED,
          .max_length = 4096,
          .description = "A path, or rbd:POOL/IMAGE with QEMU's options." },
        { 0 },
};

static int describe_disk(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_new_disk_describe(j, request_get(r, "volume"), request_get(r, "target") ?: "vda", ret, err);
}

static const ParamSpec disk_xml_params[] = {
        { .name = "volume",
          .flags = PARAM_REQUIRED,
          .max_length = 1024,
          .complete = "volume",
          .description = "Volume id: STORAGE:NAME." },
        { .name = "target",
          .max_length = 8,
          .description = "The disk's name: vda (default), vdb and so on for virtio, or sda and so on for SCSI." },
        { 0 },
};

static void show_saved(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *note = NULL;
        int n = record_load(&r->core->paths, &saved_guest_record_kind, request_get(r, "uuid"), &note, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply(r, note);
}

static const ParamSpec uuid_params[] = {
        { .name = "uuid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "The UUID of a libvirt guest." },
        { 0 },
};

static void show_copy(Request *r)
{
        request_reply_take(
                r, JSON_OBJECT(J_STRING("state", copy_states[copy_get_state(r->core, request_get(r, "uuid"))])));
}

static int run_copy_action(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const enum copy_action action =
                str_eq(request_get(r, "action"), copy_actions[COPY_END]) ? COPY_END : COPY_RESUME;

        (void) ret;
        return job_copy_act(j, action, request_get(r, "uuid"), request_get(r, "volume"), err);
}

static const ParamSpec copy_params[] = {
        { .name = "uuid", .flags = PARAM_REQUIRED, .max_length = 36, .description = "The UUID of a libvirt guest." },
        { .name = "volume",
          .flags = PARAM_REQUIRED,
          .max_length = 1024,
          .description = "One of its volumes with a migration ticket." },
        { .name = "action",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = copy_actions,
          .description = "end: the guest has run on the target; resume: it has ended there without ever running." },
        { 0 },
};

static const ParamSpec hook_params[] = {
        { .name = "event", .flags = PARAM_REQUIRED, .max_length = 16u << 20, .description = "The event, as JSON." },
        { 0 },
};

static const ParamSpec check_params[] = {
        { .name = "guest", .flags = PARAM_REQUIRED, .max_length = 255, .description = "VMID or name of a guest." },
        { .name = "target",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .complete = "node",
          .description = "Target node." },
        { 0 },
};

static const ParamSpec resume_params[] = {
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only report which guests would be resumed." },
        { 0 },
};

static const ParamSpec policy_params[] = {
        OPTION(PolicyChange, is_auto, "auto", PARAM_BOOLEAN, "Resume guests when their storage is back; default: 1.",
               OPTION_GIVEN(PolicyChange, has_auto)),
        OPTION(PolicyChange, order, "order", PARAM_STRING,
               "VMIDs or names of the guests to resume first, in this order.", .flags = PARAM_LIST | PARAM_EMPTY),
        OPTION(PolicyChange, skip, "skip", PARAM_STRING, "Guests that are never resumed.",
               .flags = PARAM_LIST | PARAM_EMPTY),
        OPTION_INTEGER(PolicyChange, delay_s, "delay", 0, 600, "Seconds between two guests (default: 0).",
                       OPTION_GIVEN(PolicyChange, has_delay)),
        { 0 },
};

static int permit_power(const Request *r, struct storaged_error *err)
{
        return guest_permit(r, PRIV_VM_POWER, err);
}

static int run_command(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const enum guest_command command = (enum guest_command) r->route->op;
        const char *directory = request_get(r, "directory");
        AUTO(freep) char *guest = NULL;

        (void) ret;
        TRY(job_guest_permit(j, r, PRIV_VM_POWER, &guest, err));
        if (command == GUEST_STOP || command == GUEST_SHUTDOWN)
                autostart_cancel(r->core, guest);
        if (directory && directory[0] != '/')
                return error_set_param(err, -EINVAL, "directory",
                                       PUBLIC_MSG(EXPECTED_PATH, "expected an absolute path"));
        job_rename(j, NULL, guest);
        TRY(job_become_task(j, &(TaskSpec) { .user = r->user }, err));
        return job_guest_command(j, command, guest, directory, err);
}

static int list_stranded(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_stranded_list(j, ret, err));
        rows_keep(r, *ret, guest_row_is_shown);
        return 0;
}

static int recover(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        RecoverOptions options = { 0 };

        (void) ret;
        PARAMS_DECODE(&r->params, r->route->params, RecoverOptions, &options);
        TRY(job_become_task(j, &(TaskSpec) { .user = r->user }, err));
        return job_recover_guest(j, request_get(r, "guest"), options, err);
}

static const ParamSpec recover_params[] = {
        OPTION(RecoverOptions, is_forced, "force", PARAM_BOOLEAN,
               "State that its node is powered off, and that it has not switched to a copy of a disk. If the "
               "node still runs, the disks can be corrupted."),
        OPTION(RecoverOptions, only_defines, "start", PARAM_BOOLEAN,
               "0: only define it and take its disks; default: 1.", OPTION_NEGATED),
        { 0 },
};

static const ParamSpec export_params[] = {
        { .name = "directory",
          .flags = PARAM_REQUIRED,
          .max_length = 2048,
          .description = "The absolute path of a new or empty directory on its node." },
        { 0 },
};

#define POWER(verb, command, text)                                             \
        { "POST",                                                              \
          "/nodes/{node}/qemu/{guest}/status/" verb,                           \
          .permission = PERMIT_IF(permit_power, "/vms/{guest}: VM.PowerMgmt"), \
          .description = (text),                                               \
          .job = { "qm" verb, "{guest}", run_command },                        \
          .op = (command) }

const Route guest_routes[] = {
        POWER("start", GUEST_START, "Starts a libvirt guest."),
        POWER("shutdown", GUEST_SHUTDOWN, "Asks a libvirt guest to shut down, and waits for that."),
        POWER("stop", GUEST_STOP, "Switches a libvirt guest off."),
        { "POST", "/nodes/{node}/qemu/{guest}/export", export_params, .permission = PERMIT_ROOT,
          .description = "Writes the definition and the disks of a running libvirt guest to a directory.",
          .job = { "qmexport", "{guest}", run_command }, .op = GUEST_EXPORT },
        { "POST", "/nodes/{node}/qemu/{guest}/status/recover", recover_params,
          .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Starts the libvirt guest of an offline node on this one.",
          .job = { "qmstart", "{guest}", recover } },
        { "GET", "/cluster/guests/stranded", .permission = PERMIT_FILTERED,
          .description = "The libvirt guests of offline nodes, except those under HA.",
          .job = { "list", "stranded", list_stranded } },
        { "GET", "/nodes/{node}/guests", list_params, .permission = PERMIT_FILTERED,
          .description = "The guests of a node: their owners and states, and what they need from the storages.",
          .job = { "list", "guests", list_guests } },
        { "GET", "/nodes/{node}/guests/locate", locate_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "The volume that a file name of QEMU stands for, or null.",
          .job = { "locate", "{file}", locate } },
        { "POST", "/nodes/{node}/guests/disk-xml", disk_xml_params, .permission = PERMIT_ROOT,
          .description = "A volume as a disk in libvirt's XML. For RBD, libvirt also gets the storage's key.",
          .job = { "describe", "{volume}", describe_disk } },
        { "POST", "/nodes/{node}/guests/hook", hook_params, ROUTE_LARGE, .permission = PERMIT_ROOT,
          .description = "For libvirt's hook: checks a guest, and takes or releases its leases.",
          .handler = begin_event, .job = { "hook", "", report_event } },
        { "GET", "/nodes/{node}/guests/saved", uuid_params, .permission = PERMIT_ROOT,
          .description = "For other nodes: this node's note about a guest's saved memory, or null.",
          .handler = show_saved },
        { "GET", "/nodes/{node}/guests/copy", uuid_params, .permission = PERMIT_ROOT,
          .description =
                  "For other nodes: whether a libvirt guest is active here, and whether libvirt is migrating it.",
          .handler = show_copy },
        { "POST", "/nodes/{node}/guests/copy", copy_params, .permission = PERMIT_ROOT,
          .description = "For the target of a migration that virsh has abandoned: ends or resumes the source's copy.",
          .job = { "copy", "{uuid}", run_copy_action } },
        { "POST", "/nodes/{node}/guests/resume", resume_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Resumes the guests that an I/O error has paused, if their storages are back.",
          .job = { "resume", "guests", resume } },
        { "GET", "/cluster/guests/policy", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "How guests are resumed after an I/O error.", .job = { "policy", "guests", update_policy } },
        { "PUT", "/cluster/guests/policy", policy_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Changes how guests are resumed after an I/O error.",
          .job = { "policy", "guests", update_policy } },
        { "GET", "/cluster/migrate/check", check_params,
          .permission = PERMIT_AND("/", PRIV_SYS_AUDIT, permit_check, "VM.Audit on the guest"),
          .description = "Whether each disk of a guest allows a live migration to a node.",
          .job = { "migrate-check", "{guest}", check_migration } },
        { 0 },
};
