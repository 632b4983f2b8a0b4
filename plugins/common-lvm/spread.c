/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-lvm/spread.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/str.h"
#include "wire/json-rows.h"

/*
 * The smallest free range that a new thin LV may split, in growth steps of a thin disk. Smaller ranges are kept whole
 * for the volumes that are not thin.
 */
#define GAP_STEPS_MIN 32

static uint64_t get_number(json_object *row, const char *key)
{
        return strtoull(json_get_string(row, key) ?: "", NULL, 10);
}

static bool is_gap(const Lvm *l, json_object *row)
{
        return str_eq(json_get_string(row, "segtype"), "free") && get_number(row, "pv_allocatable") == 1 &&
               str_eq(json_get_string(row, "vg_uuid"), l->state.uuid) &&
               !strpbrk(json_get_string(row, "pv_name") ?: ":", ": '\"\\");
}

/* Reads the free extents without a lock. That is safe, because lvcreate takes only extents that are still free. */
void spread_choose(Lvm *l, uint64_t bytes, char ret[static PATH_MAX])
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        uint64_t largest = MAX(GAP_STEPS_MIN * l->thin_step, 2 * bytes);
        AUTO_JSON *report = NULL;

        ret[0] = '\0';
        if (l->state.free <= largest ||
            lvm_cmd_report(&l->cmd, ACTION_MSG(TO_FIND_VOLUMES_LUNS, "find its volumes on the LUNs"), &report, &ignored,
                           "pvs --shared --nolocking --reportformat json --binary "
                           "-o pv_name,pv_allocatable,vg_uuid,segtype,pvseg_start,pvseg_size") < 0)
                return;
        JSON_EACH (row, json_get(json_get_row(json_get(report, "report"), 0), "pv")) {
                uint64_t first = get_number(row, "pvseg_start"), n = get_number(row, "pvseg_size");

                if (!is_gap(l, row) || n * l->state.extent <= largest)
                        continue;
                largest = n * l->state.extent;
                (void) snprintf(ret, PATH_MAX, "%s:%" PRIu64 "-%" PRIu64, json_get_string(row, "pv_name"),
                                first > 0 ? first + n / 2 : 0, first + n - 1);
        }
}
