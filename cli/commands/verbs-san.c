/* SPDX-License-Identifier: GPL-2.0-or-later */
/* LUNs and volume groups. */
#include "cli/run.h"
#include "cli/commands/show-lun.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define P_WWID { .name = "wwid", .flags = POS, .complete = "lun", .text = "WWID of the LUN." }

#define P_FRESH { .name = "fresh", .type = PARAM_BOOLEAN, .text = "Scan the disks and their contents now." }

static const Param luns_params[] = {
        P_FRESH,
        { .name = "transport", .complete = "fc iscsi sas sata nvme", .text = "Only LUNs with this transport." },
        P_END,
};

static const Param lun_scan_params[] = {
        { .name = "target", .text = "Scan only this target (WWPN or IQN)." },
        { .name = "lun", .type = PARAM_INTEGER, .text = "Scan only this LUN number of the target." },
        { .name = "on", .complete = "node", .text = "Scan only on this node." },
        P_END,
};

static const Param lun_params_only[] = { P_WWID, P_END };

static const Param lun_allow_params[] = {
        P_WWID,
        { .name = "alias", .text = "Name of its multipath map on all nodes." },
        P_END,
};

static const Param lun_remove_params[] = {
        P_WWID,
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .text = "Remove it even if it holds a physical volume with data. A map in use is never removed." },
        P_END,
};

#define P_VGNAME(how) { .name = "vgname", .flags = how, .complete = "", .text = "Name of the volume group." }

#define P_WIPE                                                                        \
        { .name = "force",                                                            \
          .type = PARAM_BOOLEAN,                                                      \
          .text = "With --wipe-signature: accept the loss of the data on the LUN." }, \
                { .name = "wipe-signature", .hint = "type", .text = "Type of the signature that may be wiped." }

#define P_PATHS                  \
        { .name = "paths",       \
          .type = PARAM_INTEGER, \
          .text = "Paths that each node must have; default: 1 to extend a group, else the most on any node." }

#define P_LOCKING                         \
        { .name = "locking",              \
          .complete = "sanlock dlm none", \
          .text = "Lock manager; we recommend 'none'. Default: the one that the nodes run, if any." }

#define P_VG_NODES { .name = "nodes", .text = "The nodes that use the group, separated by commas. Default: all." }

static const Param create_vg_params[] = { P_WWID, P_VGNAME(PARAM_REQUIRED), P_LOCKING, P_WIPE, P_PATHS, P_VG_NODES,
                                          P_END };

static const Param remove_vg_params[] = { P_VGNAME(POS), P_VG_NODES, P_END };

static const Param extend_vg_params[] = { P_WWID, P_VGNAME(PARAM_REQUIRED), P_WIPE, P_PATHS, P_END };

static const Param reduce_vg_params[] = { P_WWID, P_VGNAME(PARAM_REQUIRED), P_END };

static const Param vg_only_params[] = { P_VGNAME(POS), P_END };

static const Param vg_here_params[] = { P_VGNAME(POS), P_NODE_END };

static const Param abandon_params[] = {
        P_STORAGE,
        { .name = "volume", .flags = POS, .text = "Name of the volume, without the storage." },
        P_NODE_END,
};

static const Param convert_vg_params[] = { P_VGNAME(POS), P_LOCKING, P_END };

static const Param accept_vg_params[] = {
        P_VGNAME(POS),
        { .name = "wwid",
          .text = "Its LUNs or devices, separated by commas, if this node sees several groups or copies." },
        P_END
};

static const Param protect_vg_params[] = {
        P_VGNAME(POS),
        { .name = "off", .type = PARAM_BOOLEAN, .text = "Clear the flags, before you use the group without storaged." },
        P_END
};

static const Param guard_vg_params[] = {
        { .name = "vgname", .text = "More volume groups that belong to this node, separated by commas." },
        { .name = "off", .type = PARAM_BOOLEAN, .text = "Undo what this command has set up." },
        P_NODE_END
};

static const Param lun_params[] = { P_WWID, P_FRESH, P_END };

static const Param resume_setup_params[] = { P_STORAGE, P_END };

static const Param undo_setup_params[] = {
        P_STORAGE,
        { .name = "keep", .type = PARAM_BOOLEAN, .text = "Only forget the setup, and keep what it has created." },
        P_END,
};

const Verb san_verbs[] = {
        { .name = "scan fc",
          .text = "List LUNs by WWID with their paths on each node.",
          .params = luns_params,
          .method = "GET",
          .path = "/cluster/luns",
          .show = show_luns,
          .empty = "No LUNs were found." },
        { .name = "lun list",
          .text = "List LUNs by WWID with their paths on each node. Problems are listed below the table.",
          .params = luns_params,
          .method = "GET",
          .path = "/cluster/luns",
          .show = show_luns,
          .empty = "No LUNs were found." },
        { .name = "lun show",
          .text = "Show one LUN with its paths on each node.",
          .params = lun_params,
          .method = "GET",
          .path = "/cluster/luns/{wwid}",
          .show = show_lun },
        { .name = "lun scan",
          .text = "Scan all nodes for new LUNs. Also finds LUN numbers that were reassigned.",
          .params = lun_scan_params,
          .flags = VERB_DATA,
          .method = "POST",
          .path = "/cluster/luns",
          .run = run_task },
        { .name = "lun resize",
          .text = "Adopt the new size of a LUN. Resize it on the array first; then all nodes and LVM follow.",
          .params = lun_params_only,
          .flags = VERB_DATA,
          .method = "PUT",
          .path = "/cluster/luns/{wwid}",
          .show = show_lun_result,
          .run = run_task },
        { .name = "lun remove",
          .text = "Remove a LUN from all nodes. Run it again after unmapping the LUN on the array, to verify that it "
                  "is "
                  "gone.",
          .params = lun_remove_params,
          .flags = VERB_DATA,
          .method = "DELETE",
          .path = "/cluster/luns/{wwid}",
          .show = show_lun_result,
          .run = run_task },
        { .name = "lun allow",
          .text = "Let multipath use a LUN on all nodes. It is added to the cluster's multipath.cfg; if no node sees "
                  "it "
                  "yet, a warning says so.",
          .params = lun_allow_params,
          .method = "PUT",
          .path = "/cluster/multipath/{wwid}",
          .run = run_warned },
        { .name = "lun disallow",
          .text = "Remove a LUN from the cluster's multipath.cfg. An existing map stays until `lun remove`.",
          .params = lun_params_only,
          .method = "DELETE",
          .path = "/cluster/multipath/{wwid}",
          .run = run_warned },
        { .name = "lun multipath",
          .text = "Compare this node's multipath with the cluster's. Shows whether the cluster's multipath.cfg was "
                  "applied, and where the node's own configuration differs.",
          .params = node_params,
          .method = "GET",
          .path = NODE "/multipath",
          .show = show_multipath },
        { .name = "lun port list",
          .text = "List FC ports and iSCSI sessions. FC ports are listed with the remote ports they see.",
          .params = node_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/ports",
          .show = show_ports,
          .empty = "The node has no FC ports or iSCSI sessions." },
        { .name = "vg add",
          .text = "Create a volume group on an empty LUN. All its nodes must see the same LUN.",
          .params = create_vg_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/vgs",
          .run = run_task },
        { .name = "vg extend",
          .text = "Add an empty LUN to a volume group.",
          .params = extend_vg_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/extend",
          .run = run_task },
        { .name = "vg reduce",
          .text = "Remove a LUN without volumes from a volume group.",
          .params = reduce_vg_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/reduce",
          .run = run_task },
        { .name = "vg remove",
          .text = "Remove a volume group without volumes.",
          .params = remove_vg_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/vgs/{vgname}",
          .run = run_task },
        { .name = "lun resume-setup",
          .text = "Continue a failed setup of a storage on a LUN.",
          .params = resume_setup_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/lun-setups/{storage}",
          .run = run_task },
        { .name = "lun undo-setup",
          .text = "Undo a failed setup. Removes its volume group if that is unused.",
          .params = undo_setup_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/lun-setups/{storage}",
          .run = run_task },
        { .name = "vg show",
          .text = "Show a volume group and its active volumes.",
          .params = vg_only_params,
          .method = "GET",
          .path = "/cluster/vgs/{vgname}",
          .show = show_vg },
        { .name = "vg convert",
          .text = "Change the lock manager of a volume group. None of its volumes may be active.",
          .params = convert_vg_params,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/convert",
          .run = run_task },
        { .name = "vg accept",
          .text = "Use a volume group that was created anew or moved to another LUN. Its storages take the group that "
                  "this node sees now.",
          .params = accept_vg_params,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/accept",
          .run = run_task },
        { .name = "vg protect",
          .text = "Keep LVM from activating the disks of guests. They get its activation-skip flag, so that "
                  "`vgchange -ay` leaves them alone.",
          .params = protect_vg_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/protect",
          .run = run_task },
        { .name = "vg guard",
          .text = "Limit LVM on this node to its own disks. It then neither scans nor activates the volume groups of "
                  "guests. A configuration made by hand is kept.",
          .params = guard_vg_params,
          .method = "POST",
          .path = NODE "/actions/lvm/guard",
          .show = show_guard },
        { .name = "vg start",
          .text = "Start the locks of a shared volume group. Do this after a node was added.",
          .params = vg_only_params,
          .method = "POST",
          .path = "/cluster/vgs/{vgname}/start",
          .run = run_task },
        { .name = "vg cut-off",
          .text = "Cut this node off from a lost volume group. All its I/O fails, and its locks are dropped.",
          .params = vg_here_params,
          .method = "POST",
          .path = NODE "/actions/lvm/cut-off" },
        { .name = "vg abandon",
          .text = "Give up the data that a guest has written outside its volume. This ends the alarm stray-disk "
                  "without a repair, and the group allocates again.",
          .params = abandon_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/actions/lvm/stray-dismiss" },
        { 0 },
};
