/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/settle.h"

#include <assert.h>

#include "base/try.h"
#include "cluster/membership.h"
#include "core/module.h"
#include "core/volume/lost-holder.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

bool settle_is_lost(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        if (str_eq(node, c->node) || !membership_is_cluster(c->members) || !membership_is_settled(c->members))
                return false;
        return !m || !m->is_online;
}

int job_settle_find_proof(Job *j, const Settling *s, const char *volid, const char *node, struct storaged_error *err)
{
        const ProofQuestion q = {
                .node = node, .word = s->word, .volid = volid, .is_for_ha_guest = s->is_for_ha_guest
        };

        return job_volume_ask_proof(j, &q, err);
}

json_object *settle_make_takeover_args(const Settling *s)
{
        return JSON_OBJECT(J_BOOL01("force", true), J_BOOL01("for_ha", s->is_for_ha_guest),
                           J_STRING("word", proof_word_names[s->word]));
}

void settle_note(SettleResults *results, int r, const struct storaged_error *why)
{
        results->is_pending |= r == SETTLE_E_PENDING;
        if (r < 0 && results->failure.code == 0)
                (void) error_quote(&results->failure, r, why, "%s", why->text);
}

int settle_sum_up(const SettleResults *results, struct storaged_error *err)
{
        if (results->failure.code < 0)
                return error_quote(err, results->failure.code, &results->failure, "%s", results->failure.text);
        return results->is_pending ? SETTLE_E_PENDING : 0;
}

static int run_settlers(Job *j, const Settling *s, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        SettleResults results = { 0 };

        /* Without a quorum, this node is the lost one. */
        if (!membership_is_cluster(c->members) || !membership_is_quorate(c->members))
                return 0;
        MODULE_EACH (module)
                for (const Settler *settler = module->settlers; settler && settler->kind; settler++) {
                        struct storaged_error why = STORAGED_ERROR_INIT;

                        settle_note(&results, settler->run(j, s, &why), &why);
                        TRY(job_check_stop(j, err));
                }
        return settle_sum_up(&results, err);
}

int job_settle_volume(Job *j, const Settling *s, struct storaged_error *err)
{
        assert(s->volid);
        return run_settlers(j, s, err);
}

/* A proof may come by the mere passing of a watchdog's timeout, so pending work is polled. */
static int settle_all(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return TRY(run_settlers(j, &(Settling) { 0 }, err)) == SETTLE_E_PENDING ? BACKGROUND_E_AGAIN : 0;
}

static bool has_offline_member(const Core *c)
{
        MEMBER_EACH (m, c->members)
                if (!m->is_online)
                        return true;
        return false;
}

/* Tickets change with every migration, which concerns this task only while a node is offline. */
static void on_event(Core *c, const BackgroundEvent *e)
{
        const bool is_ticket = e->trigger == WAKE_ON_FILE && e->path && strstr(e->path, "/tickets");

        if (membership_is_cluster(c->members) && (!is_ticket || has_offline_member(c)))
                background_task_schedule(c, &settle_background_task, 0);
}

const BackgroundTask settle_background_task = {
        .name = "settle",
        .id = "lost nodes",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/tickets*", "priv/storaged/removed-nodes",
                               "priv/storaged/fencing/state.json"),
        .on_event = on_event,
        .run = settle_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 2 * USEC_PER_SEC,
        .failure = "can't settle the work of %s yet",
};
