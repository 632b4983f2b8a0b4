/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The blockers and warnings that a separation's plan can report, and the remedy for each. */
#include <assert.h>

#include "base/alloc.h"
#include "modules/separate/state.h"

static const struct {
        const char *code, *remedy;
        bool is_warning;
} findings[FINDING_CODE_MAX] = {
        [FINDING_NO_QUORUM] = { "NO_QUORUM", MSG(BRING_MISSING_NODES_BACK, "bring the missing nodes back") },
        [FINDING_NODE_OFFLINE] = { "NODE_OFFLINE",
                                   MSG(START_REMOVE_PVECM_DELNODE, "start it, or remove it with pvecm delnode") },
        [FINDING_NODE_NOT_READY] = { "NODE_NOT_READY",
                                     MSG(EVERY_NODE_MUST_RUN_RELEASE, "every node must run this release of storaged "
                                                                      "and be able to control its services") },
        [FINDING_OTHER_SEPARATION] = { "OTHER_SEPARATION",
                                       MSG(FINISH_ABORT_ONE_FIRST, "finish or abort that one first") },
        [FINDING_AUTOMATIC_FENCING] = { "AUTOMATIC_FENCING", MSG(TURN_FENCING_OFF_FOR_SEPARATION,
                                                                 "disarm HA if you use it, and run `pvesm fencing set "
                                                                 "--mode manual` until the node is separated") },
        [FINDING_HA] = { "HA", MSG(REMOVE_NODE_GUESTS_HA_CONFIG,
                                   "remove the node and its guests from the HA configuration") },
        [FINDING_REPLICATION] = { "REPLICATION",
                                  MSG(DELETE_JOB_NOW,
                                      "delete the job now: it can't be deleted once the node has left") },
        [FINDING_CEPH_DAEMON] = { "CEPH_DAEMON",
                                  MSG(DRAIN_DESTROY_NODE_CEPH_DAEMONS, "drain and destroy the node's Ceph daemons") },
        [FINDING_GUEST_LOCKED] = { "GUEST_LOCKED", MSG(WAIT_TASK_UNLOCK, "wait for its task, or unlock it") },
        [FINDING_GUEST_NOT_MOVABLE] = { "GUEST_NOT_MOVABLE", MSG(STOP_GUEST, "stop the guest") },
        [FINDING_GUEST_FILE] = { "GUEST_FILE",
                                 MSG(COPY_STORAGE_NODE_ALONE,
                                     "copy it to a storage of the node alone, and change the guest's configuration") },
        [FINDING_MEDIA] = { "MEDIA", "eject the image" },
        [FINDING_VOLUME_MISSING] = { "VOLUME_MISSING",
                                     MSG(REMOVE_GUEST_CONFIG, "remove it from the guest's configuration") },
        [FINDING_VOLUME_SHARED] = { "VOLUME_SHARED",
                                    MSG(BRING_BOTH_GUESTS_SAME_SIDE_DETACH,
                                        "bring both guests to the same side, or detach the disk from one") },
        [FINDING_VOLUME_HELD] = { "VOLUME_HELD", MSG(RELEASE_DEACTIVATE_ADD_GUEST,
                                                     "release it with pvesm deactivate, or add it to a guest") },
        [FINDING_MIGRATION] = { "MIGRATION",
                                MSG(FINISH_MIGRATE_COMMIT_ABORT, "finish it with pvesm migrate commit or abort") },
        [FINDING_SNAPSHOTS] = { "SNAPSHOTS",
                                MSG(DELETE_SNAPSHOTS_STOP_GUEST_USE,
                                    "delete the snapshots, or stop the guest and use a storage that can hold them") },
        [FINDING_STORAGE_UNAVAILABLE] = { "STORAGE_UNAVAILABLE",
                                          MSG(REPAIR_STORAGE_DISABLE_IF_NO_GUEST,
                                              "repair the storage, or disable it if no guest of the node uses it") },
        [FINDING_STORAGE_UNPROVABLE] = { "STORAGE_UNPROVABLE", MSG(REVOKE_NODE_ACCESS_SERVER_TAKE,
                                                                   "revoke the node's access on the server, then take "
                                                                   "the node out of the storage's nodes") },
        [FINDING_STORAGE_UNMARKED] = { "STORAGE_UNMARKED",
                                       "mark it with pvesm set --shared 1, so that the guests leave it" },
        [FINDING_TARGET_INVALID] = { "TARGET_INVALID",
                                     MSG(CORRECT_OPTIONS_TYPE_CREATES, "correct the options: --type creates a storage, "
                                                                       "without it an existing one is used") },
        [FINDING_TARGET_UNREACHABLE] = { "TARGET_UNREACHABLE", MSG(GIVE_NODE_ACCESS, "give the node access to it") },
        [FINDING_TARGET_SHARED] = { "TARGET_SHARED", MSG(USE_EXPORT_POOL_LUN_ONLY_NODE,
                                                         "use an export, pool or LUN that only this node has") },
        [FINDING_TARGET_CONTENT] = { "TARGET_CONTENT",
                                     MSG(ADD_CONTENT_TYPE_STORAGE, "add that content type to the storage") },
        [FINDING_TARGET_FULL] = { "TARGET_FULL", MSG(ENLARGE_MIGRATE_GUESTS_OTHER_NODES,
                                                     "enlarge it, or migrate guests to other nodes") },
        [FINDING_NO_SPARE_VOTE] = { "NO_SPARE_VOTE",
                                    MSG(ADD_NODE_QUORUM_DEVICE_AFTERWARDS, "add a node or a quorum device afterwards"),
                                    true },
        [FINDING_QDEVICE] = { "QDEVICE",
                              MSG(SET_UP_AGAIN_AFTERWARDS_IF_EVEN,
                                  "set it up again afterwards if an even number of nodes remains"),
                              true },
        [FINDING_LEFT_BEHIND] = { "LEFT_BEHIND",
                                  MSG(COPY_WHAT_NODE_NEEDS_BEFORE_DETACH, "copy what the node needs before detach"),
                                  true },
        [FINDING_FULL_CLONE] = { "FULL_CLONE", MSG(ALLOW_FULL_SIZE, "allow for its full size"), true },
        [FINDING_FOREIGN_DISK] = { "FOREIGN_DISK",
                                   MSG(MAKE_SURE_NO_OTHER_NODE_USES, "make sure that no other node uses it"), true },
        [FINDING_NOT_VERIFIED] = { "NOT_VERIFIED",
                                   MSG(REVOKE_NODE_ACCESS_SERVER, "revoke the node's access on the server"), true },
        [FINDING_FENCING_IS_ON] = { "FENCING_IS_ON",
                                    "keep it while the disks move; turn fencing off and disarm HA before detach",
                                    true },
        [FINDING_OTHER_CLIENTS] = { "OTHER_CLIENTS",
                                    "give clients outside the cluster a user of their own before detach", true },
};

void finding_add(SeparatePlan *plan, enum finding_code code, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        SeparateFinding f;
        va_list ap;

        assert(code < FINDING_CODE_MAX && findings[code].code);
        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        f = (SeparateFinding) { xstrdup(findings[code].code), xstrdup(text), xstrdup(findings[code].remedy) };
        VEC_APPEND(findings[code].is_warning ? &plan->warnings : &plan->blockers, f);
}

void finding_set_remedy(SeparatePlan *plan, const char *remedy)
{
        if (!plan->is_incomplete)
                str_assign(&plan->blockers.items[plan->blockers.n - 1].remedy, remedy);
}

void finding_put_first(SeparatePlan *plan)
{
        SeparateFinding *all = plan->blockers.items, last;

        if (plan->is_incomplete)
                return;
        last = all[plan->blockers.n - 1];
        memmove(all + 1, all, (plan->blockers.n - 1) * sizeof(*all));
        all[0] = last;
}

int findings_check(const SeparatePlan *plan, struct storaged_error *err)
{
        const SeparateFinding *first = plan->blockers.items;

        if (plan->is_incomplete)
                return error_oom(err);
        if (plan->blockers.n == 0)
                return 0;
        return error_set(err, -EBUSY, "%s: %s%s", first->text, first->remedy,
                         plan->blockers.n > 1 ? "; pvesm separate plan lists further blockers" : "");
}
