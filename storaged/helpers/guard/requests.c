/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves storaged's calls (guard-client.h) on a socket that only root can reach. Changes are saved before the reply. */
#include <sys/socket.h>

#include "base/log.h"
#include "base/try.h"
#include "helpers/guard/device.h"
#include "helpers/guard/guard.h"
#include "helpers/guard/guests.h"
#include "wire/protocol/frame.h"

#define TIMEOUT_MAX_S 3600u

static GuardGuest *find(Guard *g, const char *id)
{
        VEC_EACH (guest, &g->state.guests)
                if (str_eq(guest->id, id))
                        return guest;
        return NULL;
}

static void drop_ended(Guard *g)
{
        for (size_t i = g->state.guests.n; i-- > 0;) {
                const GuardGuest *guest = &g->state.guests.items[i];

                if (!guest->is_starting && !guest->cgroup && !guest_has_process(guest))
                        guard_drop_guest(g, i);
        }
}

/* Adds or replaces a guest, and takes ownership of its strings. */
static int put(Guard *g, GuardGuest *guest, struct storaged_error *err)
{
        GuardGuest *old = find(g, guest->id);
        const bool is_same = old && old->pid == guest->pid;

        guest->disks = is_same ? old->disks : 0;
        guest->held_usec = is_same ? old->held_usec : 0;
        if (old) {
                json_struct_deinit(guard_guest_fields, old);
                *old = *guest;
        } else if (VEC_PUSH(&g->state.guests, *guest) < 0) {
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        *guest = (GuardGuest) { 0 };
        return 0;
}

static int refuse_condemned(struct storaged_error *err)
{
        return error_set(err, -EPERM, "this node is fenced: reboot it");
}

static int disarm(Guard *g, struct storaged_error *err)
{
        TRY(guard_stop_watchdog(g, g->rules.timeout_s > 0, err));
        if (g->rules.timeout_s > 0)
                log_info("the watchdog is disarmed");
        g->rules.timeout_s = 0;
        return 0;
}

static int arm(Guard *g, const GuardRequest *q, int *passed, struct storaged_error *err)
{
        bool is_ours = g->state.is_in_charge, is_other_device;
        HaGuard trial;
        int r;

        if (g->rules.is_condemned)
                return refuse_condemned(err);
        TRY(guard_wake(g, err));
        trial = g->rules;
        if (q->timeout_s == 0) {
                if (g->device < 0)
                        g->device = TAKE_FD(*passed);
                TRY(disarm(g, err));
                g->state.is_in_charge = true;
                return 0;
        }
        if (!q->device || q->timeout_s <= HA_PAUSE_LEAD_S || q->timeout_s > TIMEOUT_MAX_S)
                return error_set(err, -EINVAL, "can't arm a watchdog without a name, or with %u s", q->timeout_s);
        /* Require a recent quorum check, because arming the watchdog also feeds it. */
        if (!ha_guard_resume(&trial, now_usec(), now_usec()))
                return error_set(err, -EAGAIN, "can't arm the watchdog: this node has no pulse with quorum");
        is_other_device = g->state.device && !str_eq(q->device, g->state.device);
        if (is_ours && is_other_device) {
                TRY(guard_stop_watchdog(g, g->rules.timeout_s > 0, err));
                if (g->device >= 0)
                        return error_set(err, -EBUSY, "the watchdog %s can't be stopped: reboot", g->state.device);
        }
        is_ours |= *passed < 0;
        r = guard_arm(g, q->device, q->timeout_s, passed, err);
        if (r >= 0)
                g->state.is_in_charge = true;
        else if (!is_ours)
                device_close(&g->device); /* storaged keeps the watchdog */
        else if (g->rules.timeout_s == 0)
                device_disarm(&g->device);
        return r;
}

static int retire(Guard *g, struct storaged_error *err)
{
        if (g->rules.is_condemned)
                return refuse_condemned(err);
        drop_ended(g);
        if (g->state.guests.n > 0)
                return error_set(err, -EBUSY, "storaged-guard still has the guest '%s'", g->state.guests.items[0].id);
        TRY(disarm(g, err));
        device_close(&g->device); /* If the watchdog can't be stopped, storaged opens it again after this close. */
        g->rules.is_paused = true;
        g->state.is_in_charge = g->state.can_be_fenced = false;
        return 0;
}

static int resume(Guard *g, const GuardRequest *q, struct storaged_error *err)
{
        bool was_paused = g->rules.is_paused;
        int r = 0;

        if (g->rules.is_condemned)
                return refuse_condemned(err);
        if (!ha_guard_resume(&g->rules, q->asked_usec, now_usec()))
                return error_set(err, -ESTALE, "this node's pulse has had a gap since it joined");
        for (size_t i = 0; was_paused && i < g->state.guests.n; i++) {
                const GuardGuest *guest = &g->state.guests.items[i];
                int k = guest_thaw(guest);

                if (k < 0)
                        r = error_set(err, k, "can't thaw '%s': %s", guest->id, strerror(-k));
        }
        g->rules.is_paused = r < 0;
        if (was_paused && r >= 0)
                log_info("this node has joined the cluster: its HA guests may run");
        return r;
}

static int admit(Guard *g, GuardRequest *q, struct storaged_error *err)
{
        const GuardGuest *old = find(g, q->guest.id);
        int r;

        if (g->rules.is_condemned)
                return refuse_condemned(err);
        if (!ha_guard_consents(&g->rules, q->asked_usec, now_usec()))
                return error_set(err, -EPERM, "this node %s: try again when it has quorum",
                                 g->rules.is_paused ? "has not joined the cluster" : "has no steady pulse");
        if (!q->guest.id || (old && guest_has_process(old)))
                return 0;
        r = guest_identify(&q->guest, err);
        q->guest.is_starting = true;
        if (r < 0)
                return r;
        return put(g, &q->guest, err);
}

static int name(Guard *g, GuardRequest *q, struct storaged_error *err)
{
        int r;

        if (!q->guest.id)
                return error_set(err, -EINVAL, "the guest has no id");
        TRY(guest_identify(&q->guest, err));
        if (!guest_runs(&q->guest))
                return error_set(err, -ESRCH, "'%s' has no process", q->guest.id);
        q->guest.is_starting = false;
        r = put(g, &q->guest, err);
        guard_notes_scan(g);
        return r;
}

static int forget(Guard *g, const GuardRequest *q, struct storaged_error *err)
{
        const GuardGuest *guest = find(g, q->guest.id);

        if (!guest)
                return 0;
        if (g->rules.is_paused && guest_runs(guest))
                return error_set(err, -EBUSY, "'%s' is paused until this node has joined the cluster", guest->id);
        if (g->rules.is_paused)
                /* Thaw the guest's empty control group, or the guest would be frozen when it next starts. */
                (void) guest_thaw(guest);
        guard_drop_guest(g, (size_t) (guest - g->state.guests.items));
        return 0;
}

static int carry_out(Guard *g, GuardRequest *q, int *passed, struct storaged_error *err)
{
        switch (q->op) {
        case GUARD_OP_ARM:
                return arm(g, q, passed, err);
        case GUARD_OP_RETIRE:
                return retire(g, err);
        case GUARD_OP_SET_FENCEABLE:
                g->state.can_be_fenced = q->can_be_fenced;
                return 0;
        case GUARD_OP_SET_MAJORITY:
                g->state.majority = q->majority;
                return 0;
        case GUARD_OP_RESUME:
                return resume(g, q, err);
        case GUARD_OP_CONDEMN:
                g->rules.is_condemned = g->rules.is_paused = true;
                return 0;
        case GUARD_OP_ADMIT:
                return admit(g, q, err);
        case GUARD_OP_NAME:
                return name(g, q, err);
        case GUARD_OP_FORGET:
                return forget(g, q, err);
        default:
                return 0;
        }
}

static json_object *describe(const Guard *g)
{
        json_object *o = json_struct_new(guard_state_fields, &g->state);

        (void) json_add_uint(o, "timeout", g->rules.timeout_s);
        (void) json_add_bool01(o, "paused", g->rules.is_paused);
        (void) json_add_bool01(o, "condemned", g->rules.is_condemned);
        return o;
}

/* Handles one call. The state is saved only if it changed, because each save wakes storaged, which may call again. */
static int handle(Guard *g, json_object *call, int *passed, struct storaged_error *err)
{
        AUTO(guard_request_deinit) GuardRequest q = { 0 };
        AUTO_JSON *before = NULL, *after = NULL;
        int r;

        TRY(json_struct_read(guard_request_fields, call, &q, err));
        if (q.op == GUARD_OP_PING)
                return 0;
        guard_act(g); /* pause the guests now if that is due */
        before = describe(g);
        drop_ended(g);
        r = carry_out(g, &q, passed, err);
        after = describe(g);
        if (!before || !json_object_equal(before, after))
                g->is_saved = false;
        guard_act(g);
        TRY(r);
        return g->is_saved ? r : guard_save(g, err);
}

static int on_call(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        AUTO_JSON *call = NULL, *answer = json_object_new_object();
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(closep) int passed = -EBADF;
        Guard *g = userdata;
        uint8_t type = 0;
        int r = guard_receive(fd, &type, &call, &passed);

        if (r == -EAGAIN)
                return 0;
        if (r >= 0 && type == FRAME_CALL && !(events & EPOLLHUP)) { /* a hangup means that the caller gave up */
                r = handle(g, call, &passed, &err);
                if (json_add_uint(answer, "timeout", g->rules.timeout_s) >= 0 && json_add_int(answer, "code", r) >= 0 &&
                    json_add_text(answer, "text", err.text) >= 0) {
                        const char *text = json_text(answer) ?: "";

                        (void) frame_send(fd, r < 0 ? FRAME_ERROR : FRAME_REPLY, 1, text, strlen(text), -EBADF);
                }
        }
        (void) sd_event_source_disable_unref(source);
        return 0;
}

static int add_socket(Guard *g, int *fd, sd_event_io_handler_t fn, bool is_floating)
{
        sd_event_source *source = NULL;

        if (*fd < 0)
                return *fd;
        TRY(sd_event_add_io(g->event, &source, *fd, EPOLLIN, fn, g));
        (void) sd_event_source_set_io_fd_own(source, true); /* can't fail for a source of this type */
        (void) TAKE_FD(*fd);
        (void) sd_event_source_set_priority(source, SD_EVENT_PRIORITY_NORMAL + 1); /* quorum checks go first */
        if (is_floating && sd_event_source_set_floating(source, true) >= 0)
                (void) sd_event_source_unref(source);
        return 0;
}

static int on_connection(sd_event_source *source, int listener, uint32_t events, void *userdata)
{
        AUTO(closep) int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        (void) source, (void) events;
        /* If this fails, the connection is dropped and the client tries again. */
        (void) add_socket(userdata, &fd, on_call, false);
        return 0;
}

int guard_serve(Guard *g, struct storaged_error *err)
{
        AUTO(closep) int fd = guard_socket_open(g->root, true);
        int r = add_socket(g, &fd, on_connection, true);

        return r < 0 ? error_set(err, r, "can't listen on %s" GUARD_SOCKET ": %s", g->root, strerror(-r)) : 0;
}
