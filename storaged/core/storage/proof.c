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

#include "base/log.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/storage/consent.h"
#include "core/storage/preflight.h"
#include "wire/message-codes.h"
#include "wire/json.h"

#define SETTLE_USEC (2 * USEC_PER_SEC) /* time for connections and storages to come up */

struct Proofs {
        json_object *rows; /* by storage */
        bool is_together;  /* with others, and quorate */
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

static int prove_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT, changeable = STRLIST_INIT;
        Core *c = job_get_core(j);
        int r = 0;

        (void) data;
        if (!c->proofs->is_together)
                return 0;
        if (job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &changeable, err) < 0)
                log_warning("%s", err->text);
        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++)
                r = strlist_adds(&ids, c->config->storages[i]->id);
        for (size_t i = 0; r != -ECANCELED && i < ids.n; i++) {
                const StorageConfig *s = config_find(c->config, ids.items[i]);
                AUTO_JSON *rows = NULL;

                if (!is_provable(c, s))
                        continue;
                if (storage_has_files(s) && !strlist_has(&changeable, s->id)) /* the check would write a probe file */
                        continue;
                r = job_preflight(j, s, false, NULL, &rows, err);
                if (r < 0)
                        log_warning("%s", err->text);
                if (r != -ECANCELED)
                        proof_set(c, ids.items[i], rows);
        }
        return 0;
}

static void on_members(Core *c, const BackgroundEvent *e)
{
        Proofs *p = c->proofs;
        size_t n = 0, n_online = 0;
        const Member *members = membership_get_members(c->members, &n);
        bool was_together = p && p->is_together;

        (void) e;
        for (size_t i = 0; i < n; i++)
                n_online += members[i].is_online;
        if (!p)
                return;
        p->is_together = n_online > 1 && membership_is_quorate(c->members);
        if (!p->is_together || was_together)
                return;
        background_task_cancel(c, &proof_background_task);
        background_task_schedule(c, &proof_background_task, SETTLE_USEC);
}

const BackgroundTask proof_background_task = { "prove", "storages", .wake_on = WAKE_ON_MEMBERS, .on_event = on_members,
                                               .run = prove_all };

/* --- birth and end */

int proofs_new(Proofs **ret)
{
        AUTO(proofs_freep) Proofs *p = calloc(1, sizeof(*p));

        if (!p)
                return -ENOMEM;
        p->rows = json_object_new_object();
        if (!p->rows)
                return -ENOMEM;
        *ret = TAKE(p);
        return 0;
}

Proofs *proofs_free(Proofs *p)
{
        if (!p)
                return NULL;
        json_object_put(p->rows);
        free(p);
        return NULL;
}
