/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/hot-plug/rules.h"

enum plug_verdict plug_judge(const PlugFacts *f)
{
        if (!f->is_hot_plugged || f->is_shared || f->is_in_transit)
                return PLUG_LEAVE;
        /* If another node has taken the whole guest over, its disks still belong in the guest's definition. */
        if (f->is_held_elsewhere && !f->has_lost_first_disk)
                return PLUG_HELD_ELSEWHERE;
        if (!f->is_raw)
                return PLUG_LEAVE;
        return f->is_qcow2 ? PLUG_QCOW2_AS_RAW : PLUG_LACKS_HEADER;
}

enum removal_step removal_next(const RemovalFacts *f)
{
        if (f->has_writable)
                return REMOVAL_CUT_OFF;
        if (f->is_paused_by_us && !f->has_kept)
                return REMOVAL_RESUME;
        if (!f->has_awaited && !f->has_kept)
                return REMOVAL_DONE;
        if (!f->is_running)
                return REMOVAL_WAIT;
        return f->has_awaited && f->is_overdue ? REMOVAL_GIVE_UP : REMOVAL_ASK;
}
