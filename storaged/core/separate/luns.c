/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the LUNs of a volume group off one node, in the order of san/lun-remove.c, and brings them back. */
#include "base/clock.h"
#include "core/san/lun-cluster.h"
#include "core/san/lun.h"
#include "core/separate/parts.h"

#define MAP_WAIT_USEC (90 * USEC_PER_SEC)
#define FLUSH_TRIES 10u

static bool has_group(json_object *lun, const char *vg, const char *node, bool is_own)
{
        json_object_object_foreach (json_get(lun, "nodes"), name, view)
                if (str_eq(name, node) == is_own && row_is(view, "vg", vg))
                        return true;
        return false;
}

/* Only the side that owns the group counts: the other one may have a group of the same name. */
int luns_note(Job *j, const char *node, bool is_own, json_object *row, struct storaged_error *err)
{
        AUTO_JSON *matrix = NULL, *wwids = NULL;
        json_object *lun;
        int r;

        if (!json_get(row, "vg"))
                return 0;
        r = job_luns(j, NULL, LUNS_FRESH, &matrix, err);
        if (r < 0)
                return r;
        EACH_ROW (lun, json_get(matrix, "nodes"))
                if (json_get(lun, "error"))
                        return error_set(err, -EAGAIN, "can't list the LUNs of node '%s': %s", row_text(lun, "node"),
                                         row_text(lun, "error"));
        wwids = json_object_new_array();
        EACH_ROW (lun, json_get(matrix, "luns"))
                if (has_group(lun, row_text(row, "vg"), node, is_own) &&
                    json_push(wwids, json_object_get(json_get(lun, "wwid"))) < 0)
                        return no_memory(err);
        return json_add_new(row, "wwids", TAKE(wwids)) < 0 ? no_memory(err) : 0;
}

static int act_on_each(Job *j, const char *node, json_object *row, const char *action, struct storaged_error *err)
{
        json_object *wwid;
        int r = 0;

        for (size_t i = 0; r >= 0 && (wwid = json_get_row(json_get(row, "wwids"), i)); i++)
                r = ask_action(j,
                               &(JobAction) { "multipath", action, node,
                                              .args = { { "wwid", json_object_get_string(wwid) } } },
                               NULL, err);
        return r;
}

int luns_release(Job *j, const char *node, json_object *row, struct storaged_error *err)
{
        int r = act_on_each(j, node, row, "lun-block", err);

        /* udev and LVM open a map for a moment. */
        for (unsigned n = 1; r >= 0 && (r = act_on_each(j, node, row, "lun-flush", err)) < 0 && n < FLUSH_TRIES; n++)
                r = job_sleep(j, USEC_PER_SEC, err);
        return r < 0 ? r : act_on_each(j, node, row, "lun-delete", err);
}

/* How many of the LUNs the node sees; with is_usable, only those that have a device with the group on it. */
static int count(Job *j, const char *node, json_object *row, bool is_usable, struct storaged_error *err)
{
        AUTO_JSON *inventory = NULL;
        json_object *wwid;
        int n = ask_action(
                j,
                &(JobAction) { "multipath", "inventory", node, .is_question = true, .args = { { "changed", "all" } } },
                &inventory, err);

        for (size_t i = 0; n >= 0 && (wwid = json_get_row(json_get(row, "wwids"), i)); i++) {
                json_object *lun = luns_find_in(inventory, json_object_get_string(wwid));

                n += lun && (!is_usable || (json_get(lun, "device") && row_is(lun, "vg", row_text(row, "vg"))));
        }
        return n;
}

int luns_rescan(Job *j, const char *node, json_object *row, struct storaged_error *err)
{
        AUTO_JSON *scan = NULL;
        int r = ask_action(j, &(JobAction) { "multipath", "lun-scan", node }, &scan, err);
        json_object *failed = json_get_row(json_get(scan, "failed"), 0);

        if (failed)
                return error_set(err, -EAGAIN, "node '%s' can't scan the SAN: %s", node,
                                 json_object_get_string(failed));
        return r < 0 ? r : count(j, node, row, false, err);
}

int luns_restore(Job *j, const char *node, json_object *row, struct storaged_error *err)
{
        uint64_t end = now_usec() + MAP_WAIT_USEC;
        int r = act_on_each(j, node, row, "lun-unblock", err);

        while (r >= 0 && (r = count(j, node, row, true, err)) >= 0 &&
               (size_t) r < json_count_rows(json_get(row, "wwids"))) {
                if (now_usec() > end)
                        return error_set(err, -ENODEV,
                                         "node '%s' sees only a part of volume group \"%s\": map all of its LUNs to "
                                         "the node, or none",
                                         node, row_text(row, "vg"));
                r = job_sleep(j, 500 * USEC_PER_MSEC, err);
        }
        return r;
}

int luns_switch_locks(Job *j, const char *node, json_object *row, const char *action, struct storaged_error *err)
{
        JobAction a = { "lvm", "vg-info", node, .is_question = true, .args = { { "vgname", row_text(row, "vg") } } };
        AUTO_JSON *group = NULL;
        json_object *active;
        int r = ask_action(j, &a, &group, err);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        active = json_get_row(json_get(group, "active"), 0);
        if (active && str_eq(action, "lock-stop"))
                return error_set(err, -EBUSY, "volume %s/%s is active on node '%s': deactivate it there",
                                 row_text(row, "vg"), row_text(active, "lv"), node);
        a.action = action;
        a.is_question = false;
        r = row_is(group, "locking", "none") ? 0 : ask_action(j, &a, NULL, err);
        return r < 0 ? r : 1;
}
