/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/nodes/proof-rules.h"

enum proof proof_judge(const Evidence *e)
{
        if (e->has_rebooted)
                return PROOF_NEW_BOOT;
        if (e->has_shut_down)
                return PROOF_SHUTDOWN;
        /* A member of Corosync evidently runs, whatever was true a moment ago. Only a fence holds against it. */
        if (e->is_online)
                return e->is_fenced ? PROOF_FENCE : PROOF_NONE;
        if (e->is_powered_off)
                return PROOF_POWER_OFF;
        if (e->is_declared_off)
                return PROOF_DECLARED_OFF;
        if (e->was_reset)
                return PROOF_WATCHDOG;
        if (e->is_fenced)
                return PROOF_FENCE;
        if (e->has_stopped && !e->may_restart_unseen)
                return PROOF_CLEAN_STOP;
        /*
         * The proof here is the administrator's word. The time only protects against a command that is typed during a
         * short outage.
         */
        if (e->is_vouched_for && e->is_long_gone && !e->is_spared)
                return PROOF_VOUCHED_FOR;
        return PROOF_NONE;
}

bool proof_shows_end(enum proof proof)
{
        return proof != PROOF_NONE && proof != PROOF_FENCE && proof != PROOF_VOUCHED_FOR && proof != PROOF_CLEAN_STOP;
}

const char *proof_describe(enum proof proof)
{
        static const char *const clauses[PROOF_MAX] = {
                [PROOF_NONE] = "it may still write",
                [PROOF_NEW_BOOT] = "it has rebooted",
                [PROOF_SHUTDOWN] = "it has shut down",
                [PROOF_POWER_OFF] = "its fence device has switched it off",
                [PROOF_DECLARED_OFF] = "the administrator has declared it dead",
                [PROOF_WATCHDOG] = "its watchdog has reset it",
                [PROOF_FENCE] = "it is fenced",
                [PROOF_VOUCHED_FOR] = "it is gone, and the administrator has asked for its disk",
                [PROOF_CLEAN_STOP] = "its storaged has stopped cleanly",
        };

        return clauses[proof];
}
