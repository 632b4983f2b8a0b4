/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * While a node was away, somebody may have changed its wiring, its exports or its name service, so that it reaches
 * another storage under the same name. Soon after a node has joined the others it therefore checks its storages, one
 * after the other. A storage that differs stays in use, for its guests may be running; the log, the status and the
 * doctor report it. A node that sees another one join does nothing: the other one checks.
 */
#include "core/storage/proof.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/storage/preflight.h"
#include "wire/message-codes.h"
#include "wire/json.h"

#define SETTLE_USEC (2 * USEC_PER_SEC) /* time for connections and storages to come up */

struct Proofs {
        json_object *rows; /* by storage */
        sd_event_source *timer;
        bool is_together; /* with others, and quorate */
        bool is_running;
};

void proof_set(Core *c, const char *storage, json_object *rows)
{
        if (!c->proofs)
                return;
        if (rows)
                (void) json_add(c->proofs->rows, storage, json_object_get(rows)); /* if it fails, status omits it */
        else
                json_object_object_del(c->proofs->rows, storage);
}

void proof_add_to_row(const Core *c, const char *storage, StrBuf *row)
{
        const char *state = NULL, *reason = NULL;
        json_object *rows = c->proofs ? json_get(c->proofs->rows, storage) : NULL;

        for (size_t i = 0; rows && i < json_object_array_length(rows); i++) {
                json_object *one = json_object_array_get_idx(rows, i);
                const char *word = json_get_string(one, "state");
                bool is_worse =
                        !state || str_eq(word, "differs") || (str_eq(state, "same") && !str_eq(word, "offline"));

                if (str_eq(word, "offline") || !is_worse)
                        continue;
                state = str_eq(word, "unreachable") ? "unproved" : word;
                reason = json_get_string(one, "reason");
        }
        jsonw_add_string(row, "identity", state);
        jsonw_add_string(row, "identity_reason", reason);
        message_code_write(row, "identity_reason_msg", reason);
}

/* --- after joining */

static bool is_provable(const Core *c, const StorageConfig *s)
{
        return s && s->type && s->type->has_identify && !s->is_disabled && storage_config_is_enabled_on(s, c->node) &&
               preflight_is_needed(c, s);
}

static int prove_all(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = job_get_core(j);
        int r = 0;

        (void) data, (void) ret;
        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++)
                r = strlist_adds(&ids, c->config->storages[i]->id);
        for (size_t i = 0; r != -ECANCELED && i < ids.n; i++) {
                const StorageConfig *s = config_find(c->config, ids.items[i]);
                AUTO_JSON *rows = NULL;

                if (!is_provable(c, s))
                        continue;
                r = job_preflight(j, s, false, &rows, err);
                if (r < 0)
                        log_warning("%s", err->text);
                if (r != -ECANCELED)
                        proof_set(c, ids.items[i], rows);
        }
        return 0;
}

static void on_proved(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Proofs *p = userdata;

        (void) reply, (void) err;
        p->is_running = false;
}

static int on_settled(sd_event_source *source, uint64_t usec, void *userdata)
{
        Core *c = userdata;

        (void) source, (void) usec;
        if (!c->proofs->is_together || c->proofs->is_running)
                return 0;
        c->proofs->is_running = true;
        job_begin(c, &(JobSpec) { .name = "prove", .id = "storages", .run = prove_all }, on_proved, c->proofs);
        return 0;
}

void proof_members_changed(Core *c)
{
        Proofs *p = c->proofs;
        size_t n = 0, n_online = 0;
        const Member *members = membership_get_members(c->members, &n);
        bool was_together = p && p->is_together;

        for (size_t i = 0; i < n; i++)
                n_online += members[i].is_online;
        if (!p)
                return;
        p->is_together = n_online > 1 && membership_is_quorate(c->members);
        if (!p->is_together || was_together)
                return;
        (void) sd_event_source_set_time_relative(p->timer, SETTLE_USEC);
        (void) sd_event_source_set_enabled(p->timer, SD_EVENT_ONESHOT);
}

/* --- birth and end */

int proofs_new(Proofs **ret, Core *c)
{
        AUTO(proofs_freep) Proofs *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        p->rows = json_object_new_object();
        if (!p->rows)
                return -ENOMEM;
        r = sd_event_add_time(c->event, &p->timer, CLOCK_MONOTONIC, 0, 100 * USEC_PER_MSEC, on_settled, c);
        if (r >= 0)
                r = sd_event_source_set_enabled(p->timer, SD_EVENT_OFF);
        if (r < 0)
                return r;
        *ret = TAKE(p);
        return 0;
}

Proofs *proofs_free(Proofs *p)
{
        if (!p)
                return NULL;
        (void) sd_event_source_disable_unref(p->timer);
        json_object_put(p->rows);
        free(p);
        return NULL;
}
