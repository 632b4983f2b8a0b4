/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the journals; only lun-remove.c writes them. */
#include "modules/san/lun/lun-journal.h"

#include <errno.h>

#include "core/job/record.h"
#include "modules/san/record-kinds.h"
#include "wire/wwid.h"

int lun_journal_read(const Core *c, const char *wwid, json_object **ret, struct storaged_error *err)
{
        int r = record_load(&c->paths, &lun_removal_record_kind, wwid, ret, err);

        return r >= 0 && !*ret ? error_set_param(err, -ENOENT, "wwid",
                                                 MSG(LUN_NOT_REMOVED, "LUN %s is not being removed"), wwid)
                               : r;
}

void lun_journal_each(const Core *c, void (*fn)(void *userdata, const char *wwid), void *userdata)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (record_list_names(&c->paths, &lun_removal_record_kind, &names, NULL) < 0)
                return;
        for (size_t i = 0; i < names.n; i++)
                if (wwid_is_valid(names.items[i]))
                        fn(userdata, names.items[i]);
}
