/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The source checks each request against the volume's records, because a request may arrive late, when the guest has
 * begun another migration.
 */
#include "modules/libvirt/copy.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "core/nodes/node-call.h"
#include "core/volume/state.h"
#include "modules/guest-control/control.h"
#include "modules/guest/domain/domain.h"

#define RESUME_WITHIN_USEC (120 * USEC_PER_SEC)

const char *const copy_states[] = {
        [DOMAIN_COPY_NONE] = "none",
        [DOMAIN_COPY_ENDING] = "ending",
        [DOMAIN_COPY_WAITING] = "waiting",
        [DOMAIN_COPY_MIGRATING] = "migrating",
        [DOMAIN_COPY_LEFT_PAUSED] = "left-paused",
        [DOMAIN_COPY_ACTIVE] = "active",
        NULL,
};

const char *const copy_actions[] = { [COPY_END] = "end", [COPY_RESUME] = "resume", NULL };

enum domain_copy copy_get_state(const Core *c, const char *uuid)
{
        AUTO(freep) char *status = domain_find_status_of(c, uuid);

        return domain_xml_read_copy(status);
}

int job_copy_ask_state(Job *j, const char *node, const char *uuid, struct storaged_error *err)
{
        const NodeCall call = { node, "GET", { "guests", "copy" }, .query = { { "uuid", uuid } } };
        AUTO_JSON *answer = NULL;

        TRY(job_node_call(j, &call, &answer, err));
        for (int state = 0; copy_states[state]; state++)
                if (str_eq(copy_states[state], json_get_string(answer, "state")))
                        return state;
        return error_set(err, -EPROTO, "node '%s': " MSG(INVALID_ANSWER, "invalid answer"), node);
}

/* --- on the target */

static int ask_source(Job *j, const Ticket *t, enum copy_action action, const char *uuid, struct storaged_error *err)
{
        const NodeCall call = {
                t->source,
                "POST",
                { "guests", "copy" },
                .form = { { "uuid", uuid }, { "volume", t->volume }, { "action", copy_actions[action] } },
        };

        return job_node_call(j, &call, NULL, err);
}

int job_copy_end_on_source(Job *j, const Ticket *t, const char *uuid, struct storaged_error *err)
{
        return ask_source(j, t, COPY_END, uuid, err);
}

typedef struct ResumeRequest {
        Ticket ticket;
        char uuid[DOMAIN_UUID_SIZE];
        uint64_t end_usec;
} ResumeRequest;

static int ask_to_resume(Job *j, void *data, struct storaged_error *err)
{
        const ResumeRequest *request = data;
        const int r = ask_source(j, &request->ticket, COPY_RESUME, request->uuid, err);

        if (r >= 0)
                return 0;
        if (now_usec() < request->end_usec)
                return BACKGROUND_E_AGAIN;
        log_warning("volume '%s': after its failed migration, its guest may still be paused on node '%s': %s",
                    request->ticket.volume, request->ticket.source, err->text);
        return 0;
}

/* There is one instance for each guest, named by its UUID. */
static const BackgroundTask resume_background_task = {
        .name = "resume",
        .run = ask_to_resume,
        .free_data = free,
        .retry_first_usec = 200 * USEC_PER_MSEC,
        .retry_max_usec = 2 * USEC_PER_SEC,
};

void copy_resume_on_source(Core *c, const Ticket *t, const char *uuid)
{
        ResumeRequest *request;

        if (background_task_has(c, &resume_background_task, uuid))
                return;
        request = xcalloc(1, sizeof(*request));
        request->ticket = *t;
        request->end_usec = now_usec() + RESUME_WITHIN_USEC;
        (void) snprintf(request->uuid, sizeof(request->uuid), "%s", uuid);
        /* This fails only while storaged is ending. The guest then stays paused, as libvirt has left it. */
        (void) background_task_add(c, &resume_background_task, uuid, request);
}

/* --- on the source */

static int end_copy(Job *j, const Guest *g, const VolumeRecords *v, struct storaged_error *err)
{
        const bool is_leaving = volume_get_place(v, job_get_core(j)->node) == HELD_LEAVING;

        if (!is_leaving || v->ticket.state == TICKET_ABORTING)
                return error_set(err, -EBUSY,
                                 MSG(NO_MIGRATION_VOLUME_PREPARED, "no migration of volume '%s' is prepared"),
                                 v->volid);
        TRY(job_agent(j, AGENT_LIBVIRT, "destroy", g, NULL, NULL, err));
        log_warning("volume '%s': ended its guest here, because an unfinished migration has started it on node '%s'",
                    v->volid, v->ticket.target);
        return 0;
}

static int resume_copy(Job *j, const Guest *g, const VolumeRecords *v, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { g, PAUSE_MIGRATION };
        const enum domain_copy copy = copy_get_state(job_get_core(j), g->uuid);
        const bool is_sole_holder = volume_get_place(v, job_get_core(j)->node) == HELD_HERE;
        int r;

        if (copy != DOMAIN_COPY_LEFT_PAUSED && copy != DOMAIN_COPY_MIGRATING)
                return 0;
        if (copy == DOMAIN_COPY_MIGRATING || volume_is_migrating(v) || !is_sole_holder)
                return error_set(err, -EAGAIN, MSG(MIGRATION_NOT_ENDED_YET, "its migration has not ended yet"));
        r = job_guest_resume(j, &control, err);
        if (r >= 0)
                log_warning("volume '%s': resumed its guest, which an unfinished migration had left paused", v->volid);
        return r == -EALREADY ? 0 : r;
}

int job_copy_act(Job *j, enum copy_action action, const char *uuid, const char *volid, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest g = { .id = xstrdup(uuid), .uuid = xstrdup(uuid), .owner = GUEST_LIBVIRT };
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_lease(j, volid, &v, err));
        return action == COPY_END ? end_copy(j, &g, v, err) : resume_copy(j, &g, v, err);
}
