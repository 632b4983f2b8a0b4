/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest`; see README.md. */
#include "api/params.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/guest/agent.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest-claim/double-use.h"
#include "modules/guest-claim/pve-ha.h"
#include "modules/guest/disk-rights.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/libvirtd.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest-domain/superseded.h"
#include "modules/guest-domain/unsaved.h"
#include "modules/guest-domain/follow.h"
#include "modules/guest-control/frozen.h"
#include "modules/guest-domain/hot-plug/removal.h"
#include "modules/guest/in-use.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest/inventory.h"
#include "modules/guest/lone-side.h"
#include "modules/guest/module-state.h"
#include "modules/guest-control/pauses.h"
#include "modules/guest-domain/publish-running.h"
#include "modules/guest/record-kinds.h"
#include "modules/guest/removal-preview.h"
#include "modules/guest-domain/renamed.h"
#include "modules/guest-control/resume.h"
#include "modules/guest/volume-details.h"

extern const Route claim_routes[]; /* claim/claim-api.c */
extern const Route uses_routes[];  /* uses-api.c */

static ModuleState state = { .size = sizeof(GuestModuleState) };

GuestModuleState *guest_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static int check_storage_change(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        TRY(job_check_place_in_use(j, next, err));
        return job_ceph_login_check_change(j, next, err);
}

static void claim_for_request(Request *r, const VolumeCall *call, reply_fn fn)
{
        ClaimOptions options = {
                .reclaim = params_get_bool(&r->params, "reclaim", false),
                .settle = params_get_bool(&r->params, "settle", false),
                .peer = request_get(r, "migrated-from"),
                .guest = call->op == VOLUME_ACTIVATE ? json_get_uint(call->args, "guest", 0) : 0,
        };

        claim_call(r->core, call, &options, fn, r);
}

static int add_volume_details(Job *j, const char *storage, const char *words, json_object *rows,
                              struct storaged_error *err)
{
        unsigned details = 0;

        if (strstr(words, "guest"))
                details |= DETAILS_GUEST;
        if (strstr(words, "holders"))
                details |= DETAILS_HOLDERS;
        if (strstr(words, "snapshots"))
                details |= DETAILS_SNAPSHOTS;
        return job_add_volume_details(j, storage, details, rows, err);
}

static void deinit_module(Core *c)
{
        (void) sd_event_source_disable_unref(TAKE(guest_module_state(c)->definitions_watch));
        json_object_put(TAKE(guest_module_state(c)->frozen));
        strlist_deinit(&guest_module_state(c)->dead_maps);
        json_object_put(TAKE(guest_module_state(c)->being_paused));
        json_object_put(TAKE(guest_module_state(c)->moved_volumes));
        json_object_put(TAKE(guest_module_state(c)->tuned_files));
        follow_end(c);
        removals_end(c);
        publish_domains_end(c);
        publish_running_end(c);
        guest_agents_end(c);
        inventory_end(c);
        incidents_end(c);
        pve_ha_end(c);
}

static const ProblemCheck problem_checks[] = {
        { "libvirt", problems_of_libvirtd, .order = 150 },
        { "definitions", problems_of_unsaved, .order = 160 },
        { "definitions", problems_of_unpublished, .order = 165 },
        { "guests", problems_of_removals, .order = 168 },
        { "guests", follow_report_conflicts, .order = 170 },
        { "guests", incidents_report, .order = 180 },
        { "paused guests", problems_of_paused_guests, .order = 190 },
        { "guests", problems_of_frozen_guests, .order = 192 },
        { "guests", problems_of_blocked_starts, .order = 195 },
        { 0 },
};

const Module guest_module = {
        .name = "guest",
        .needs = MODULE_NEEDS("guest-record", "ha-state"),
        .routes = MODULE_ROUTES(claim_routes, uses_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(
                &pve_ha_background_task, &double_use_background_task, &rename_background_task,
                &resume_background_task, &ceph_login_background_task, &configs_background_task,
                &definitions_background_task, &superseded_background_task, &publish_running_background_task,
                &follow_background_task, &lone_side_background_task),
        .records = guest_record_kinds,
        .problem_checks = problem_checks,
        .state = &state,
        .hooks = {
                .after_clean_stop = lone_side_record_stop,
                .check_storage_change = check_storage_change,
                .check_in_use = check_in_use,
                .add_evidence = pve_ha_add_evidence,
                .call_volume = claim_for_request,
                .add_volume_details = add_volume_details,
                .preview_removal = removal_preview_query,
                .find_disk_owners = disk_owners_find,
        },
        .close = pauses_end,
        .deinit = deinit_module,
};
