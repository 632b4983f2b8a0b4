/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A label is the sorted slots, joined by hyphens. If that is too long for a file name, the label is its digest. */
#include "modules/guest-backup/exclusion.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/message.h"
#include "base/vec.h"
#include "wire/backup-manifest.h"

void exclusion_deinit(Exclusion *x)
{
        strlist_deinit(&x->slots);
}

static void make_label(Exclusion *x)
{
        AUTO(strbuf_deinit) StrBuf joined = STRBUF_INIT;

        VEC_EACH (slot, &x->slots)
                strbuf_addf(&joined, "%s%s", joined.len > 0 ? "-" : "", *slot);
        alloc_check(strbuf_error(&joined) >= 0);
        if (joined.len >= sizeof(x->label))
                digest_sha1_hex(joined.data, joined.len, x->label);
        else if (joined.len > 0)
                memcpy(x->label, joined.data, joined.len + 1);
}

int exclusion_parse(const char *text, Exclusion *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList given = STRLIST_INIT;

        alloc_check(strlist_split(&given, text ?: "", ", ") >= 0);
        strlist_sort(&given);
        VEC_EACH (slot, &given) {
                if (!manifest_slot_is_valid(*slot))
                        return error_set_param(
                                err, -EINVAL, "exclude-disks",
                                MSG(INVALID_EXCLUDED_SLOT, "invalid disk '%.128s': use its target, such as vdb"),
                                *slot);
                if (slot == given.items || !str_eq(*slot, slot[-1]))
                        strlist_append(&ret->slots, *slot);
        }
        make_label(ret);
        return 0;
}

bool exclusion_covers(const Exclusion *x, const char *label)
{
        AUTO(strlist_deinit) StrList slots = STRLIST_INIT;

        if (str_eq(x->label, label) || str_eq(label, GUEST_BACKUP_NO_DISK)) /* the guest had no other */
                return true;
        alloc_check(strlist_split(&slots, label, "-") >= 0);
        VEC_EACH (slot, &slots)
                if (!strlist_has(&x->slots, *slot))
                        return false;
        return true;
}
