/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the policy for resuming guests after an I/O error, in one record for the whole cluster. Readers need no lock,
 * because the record is replaced atomically.
 */
#include "modules/guest-control/policy.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest-control/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"

#define NOT_LISTED UINT64_MAX

static const JsonField policy_fields[] = {
        JSON_BOOL(ResumePolicy, is_auto, "auto", JSON_ALWAYS, JSON_LENIENT),
        JSON_STRING(ResumePolicy, order, "order", JSON_LENIENT),
        JSON_STRING(ResumePolicy, skip, "skip", JSON_LENIENT),
        JSON_UINT(ResumePolicy, delay_s, "delay", JSON_ALWAYS, JSON_LENIENT),
        JSON_REST(ResumePolicy, rest),
        { 0 },
};

void policy_deinit(ResumePolicy *p)
{
        json_object_put(TAKE(p->order_positions));
        json_object_put(TAKE(p->skip_positions));
        json_struct_deinit(policy_fields, p);
}

/* Returns {NAME: its first position in the comma-separated list}. */
static json_object *parse_list(const char *list)
{
        json_object *positions = json_empty_object();
        const char *at = list ?: "";

        for (uint64_t i = 0; *(at += strspn(at, ", ")); i++, at += strcspn(at, ",")) {
                AUTO(freep) char *name = xstrndup(at, strcspn(at, ","));

                if (!json_get(positions, name))
                        JSON_SET(positions, J_UINT(name, i));
        }
        return positions;
}

void policy_parse_lists(ResumePolicy *p)
{
        json_object_put(p->order_positions);
        json_object_put(p->skip_positions);
        p->order_positions = parse_list(p->order);
        p->skip_positions = parse_list(p->skip);
}

static uint64_t position_in(json_object *positions, const Guest *g)
{
        const char *const names[] = { g->id, g->name, g->uuid };
        uint64_t first = NOT_LISTED;

        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                const bool is_usable = names[i] && guest_has_name(g, names[i]);
                const uint64_t position = is_usable ? json_get_uint(positions, names[i], NOT_LISTED) : NOT_LISTED;

                first = MIN(first, position);
        }
        return first;
}

bool policy_skips(const ResumePolicy *p, const Guest *g)
{
        return position_in(p->skip_positions, g) != NOT_LISTED;
}

uint64_t policy_get_position(const ResumePolicy *p, const Guest *g)
{
        return position_in(p->order_positions, g);
}

int policy_compare_ranks(const ResumePolicy *p, const Guest *a, const Guest *b)
{
        uint64_t x = position_in(p->order_positions, a), y = position_in(p->order_positions, b);

        if (x == y) {
                x = a->has_order ? a->order : NOT_LISTED;
                y = b->has_order ? b->order : NOT_LISTED;
        }
        if (x != y)
                return x < y ? -1 : 1;
        return 0;
}

int policy_compare(const ResumePolicy *p, const Guest *a, const Guest *b)
{
        const int by_rank = policy_compare_ranks(p, a, b);

        return by_rank != 0 ? by_rank : strverscmp(a->id, b->id);
}

int job_read_policy(Job *j, ResumePolicy *ret, struct storaged_error *err)
{
        AUTO_JSON *stored = NULL;

        TRY(job_record_read(j, &policy_record_kind, NULL, &stored, err));
        if (stored && json_struct_read(policy_fields, stored, ret, NULL) < 0)
                return error_oom(err);
        str_assign(&ret->order, ret->order ?: "");
        str_assign(&ret->skip, ret->skip ?: "");
        ret->is_auto = json_get_bool(stored, "auto", true);
        ret->is_set = stored != NULL;
        policy_parse_lists(ret);
        return 0;
}

static int store_change(Job *j, ResumePolicy *p, const PolicyChange *change, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        p->is_auto = change->has_auto ? change->is_auto : p->is_auto;
        p->delay_s = change->has_delay ? change->delay_s : p->delay_s;
        str_assign(&p->order, change->order ?: p->order);
        str_assign(&p->skip, change->skip ?: p->skip);
        if (!(record = json_struct_new(policy_fields, p)))
                return error_oom(err);
        return job_record_write(j, &policy_record_kind, NULL, record, job_get_lock(j), err);
}

int job_update_policy(Job *j, const PolicyChange *change, json_object **ret, struct storaged_error *err)
{
        const bool is_empty = !change->order && !change->skip && !change->has_auto && !change->has_delay;
        AUTO(policy_deinit) ResumePolicy p = { 0 };

        if (!is_empty)
                TRY(job_hold_lock(j, "storaged-resume", 10 * USEC_PER_SEC, err));
        TRY(job_read_policy(j, &p, err));
        if (!is_empty)
                TRY(store_change(j, &p, change, err));
        json_object_put(TAKE(p.rest));
        *ret = json_struct_new(policy_fields, &p);
        return *ret ? 0 : error_oom(err);
}
