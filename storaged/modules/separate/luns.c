/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the LUNs of a volume group off one node, in the order of lun-remove.c, and brings them back. */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/storage/action.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "modules/separate/parts.h"

#define MAP_WAIT_USEC (90 * USEC_PER_SEC)
#define FLUSH_TRIES 10u

static int ask_action(Job *j, const JobAction *action, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        TRY(job_act(j, action, &answers, err));
        if (ret && answers.n > 0)
                *ret = TAKE(answers.items[0].data);
        return 0;
}

/* Returns true if the LUN belongs to the volume group `vg`. `view` is the LUN as one node sees it. */
static bool is_in_group(json_object *view, const char *vg)
{
        return vg && str_eq(json_get_string(view, "vg"), vg);
}

static bool has_group(json_object *lun, const char *vg, const char *node, bool is_own)
{
        json_object_object_foreach (json_get(lun, "nodes"), name, view)
                if (str_eq(name, node) == is_own && is_in_group(view, vg))
                        return true;
        return false;
}

/*
 * Looks for the volume group's LUNs only on the side that owns the group, either the leaving node or the cluster,
 * because the other side may have another group of the same name.
 */
int luns_note(Job *j, const char *node, bool is_own, SeparateStorage *row, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wwids = STRLIST_INIT;
        AUTO_JSON *matrix = NULL;

        if (!row->vg)
                return 0;
        TRY(job_luns(j, NULL, LUNS_FRESH, &matrix, err));
        JSON_EACH (asked, json_get(matrix, "nodes"))
                if (json_get(asked, "error") && (json_get(asked, "doubt") || !json_get(asked, "no_multipathd")))
                        return error_set(err, -EAGAIN,
                                         MSG(CANNOT_LIST_LUNS_NODE, "can't list the LUNs of node '%s': %s"),
                                         json_get_string(asked, "node") ?: "", json_get_string(asked, "error") ?: "");
        JSON_EACH (lun, json_get(matrix, "luns"))
                if (has_group(lun, row->vg, node, is_own))
                        strlist_append(&wwids, json_get_string(lun, "wwid") ?: "");
        strlist_deinit(&row->wwids);
        row->wwids = wwids;
        row->has_wwids = true;
        wwids = STRLIST_INIT;
        return 0;
}

static int act_on_each(Job *j, const char *node, const SeparateStorage *row, const char *action,
                       struct storaged_error *err)
{
        for (size_t i = 0; i < row->wwids.n; i++)
                TRY(ask_action(j,
                               &(JobAction) { LUN_PLUGIN, action, node, .args = { { "wwid", row->wwids.items[i] } } },
                               NULL, err));
        return 0;
}

int luns_release(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err)
{
        int r = act_on_each(j, node, row, "lun-block", err);

        /* Retry the flush, since udev and LVM open a map for a moment. */
        for (unsigned n = 1; r >= 0 && (r = act_on_each(j, node, row, "lun-flush", err)) < 0 && n < FLUSH_TRIES; n++)
                r = job_sleep(j, USEC_PER_SEC, err);
        if (r < 0)
                return r;
        return act_on_each(j, node, row, "lun-delete", err);
}

/* How many of the LUNs the node sees; with is_usable, only those that have a device with the group on it. */
static int count(Job *j, const char *node, const SeparateStorage *row, bool is_usable, struct storaged_error *err)
{
        AUTO_JSON *inventory = NULL;
        int n = TRY(ask_action(
                j,
                &(JobAction) { LUN_PLUGIN, "inventory", node, .is_question = true, .args = { { "changed", "all" } } },
                &inventory, err));

        /* Require a valid list, because a count of 0 is taken as the proof that the LUNs are unmapped. */
        if (!json_object_is_type(json_get(inventory, "luns"), json_type_array))
                return error_set(err, -EPROTO,
                                 MSG(NODE_SENT_INVALID_LIST_ITS_LUNS, "node '%s' sent an invalid list of its LUNs"),
                                 node);
        for (size_t i = 0; n >= 0 && i < row->wwids.n; i++) {
                json_object *lun = luns_find_in(inventory, row->wwids.items[i]);

                n += lun && (!is_usable || (json_get(lun, "device") && is_in_group(lun, row->vg)));
        }
        return n;
}

int luns_rescan(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err)
{
        AUTO_JSON *scan = NULL;
        int r = ask_action(j, &(JobAction) { LUN_PLUGIN, "lun-scan", node }, &scan, err);
        json_object *failed = json_get_row(json_get(scan, "failed"), 0);

        if (failed)
                return error_set(err, -EAGAIN, MSG(NODE_CANNOT_SCAN_SAN, "node '%s' can't scan the SAN: %s"), node,
                                 json_object_get_string(failed));
        if (r < 0)
                return r;
        return count(j, node, row, false, err);
}

int luns_restore(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err)
{
        uint64_t end = now_usec() + MAP_WAIT_USEC;
        int r = act_on_each(j, node, row, "lun-unblock", err);

        while (r >= 0 && (r = count(j, node, row, true, err)) >= 0 && (size_t) r < row->wwids.n) {
                if (now_usec() > end)
                        return error_set(err, -ENODEV,
                                         MSG(NODE_SEES_ONLY_PART_VG,
                                             "node '%s' sees only a part of volume group \"%s\": map "
                                             "all of its LUNs to the node, or none"),
                                         node, row->vg);
                r = job_sleep(j, 500 * USEC_PER_MSEC, err);
        }
        return r;
}

int luns_switch_locks(Job *j, const char *node, const SeparateStorage *row, bool is_on, struct storaged_error *err)
{
        JobAction a = { VOLUME_GROUP_PLUGIN, "vg-info", node, .is_question = true,
                        .args = { { VOLUME_GROUP_PROPERTY, row->vg } } };
        AUTO_JSON *group = NULL;
        json_object *active;
        int r = ask_action(j, &a, &group, err);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        active = json_get_row(json_get(group, "active"), 0);
        if (active && !is_on)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_ACTIVE_NODE, "volume %s/%s is active on node '%s': deactivate it there"),
                                 row->vg, json_get_string(active, "lv") ?: "", node);
        a.action = is_on ? "lock-start" : "lock-stop";
        a.is_question = false;
        if (!str_eq(json_get_string(group, "locking"), "none"))
                TRY(ask_action(j, &a, NULL, err));
        return 1;
}

int luns_set_group(Job *j, const char *node, const char *wwid, const char *vg, bool is_wanted,
                   struct storaged_error *err)
{
        JobAction a = { VOLUME_GROUP_PLUGIN, is_wanted ? "vg-create" : "vg-destroy", node,
                        .args = { { VOLUME_GROUP_PROPERTY, vg } } };
        AUTO_JSON *matrix = NULL;
        json_object *view;

        TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
        view = json_get(json_get(luns_find_in(matrix, wwid), "nodes"), node);
        if (is_in_group(view, vg) == is_wanted)
                return 0;
        if (!json_get_string(view, "device"))
                return error_set(err, -ENODEV,
                                 MSG(NODE_NOT_SEE_LUN_CHECK, "node '%s' does not see LUN %s: check its paths"), node,
                                 wwid);
        a.args[1] = (struct storaged_pair) { "device", is_wanted ? json_get_string(view, "device") : NULL };
        return ask_action(j, &a, NULL, err);
}
