/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a plan can object to, and the remedy for each. */
#include <assert.h>

#include "core/separate/rows.h"

static const struct {
        const char *code, *remedy;
        bool is_warning;
} findings[] = {
        { "NO_QUORUM", "bring the missing nodes back" },
        { "NODE_OFFLINE", "start it, or remove it with pvecm delnode" },
        { "NODE_NOT_READY", "every node must run this release of storaged and be able to control its services" },
        { "OTHER_SEPARATION", "finish or abort that one first" },
        { "AUTOMATIC_FENCING", "turn fencing off in cluster.cfg until the node is separated" },
        { "HA", "remove the node and its guests from the HA configuration" },
        { "REPLICATION", "delete the job now: it can't be deleted once the node has left" },
        { "CEPH_DAEMON", "drain and destroy the node's Ceph daemons" },
        { "GUEST_LOCKED", "wait for its task, or unlock it" },
        { "GUEST_NOT_MOVABLE", "stop the guest" },
        { "GUEST_FILE", "copy it to a storage of the node alone, and change the guest's configuration" },
        { "MEDIA", "eject the image" },
        { "VOLUME_MISSING", "remove it from the guest's configuration" },
        { "VOLUME_SHARED", "bring both guests to the same side, or detach the disk from one" },
        { "VOLUME_HELD", "release it with pvesm deactivate, or add it to a guest" },
        { "MIGRATION", "finish it with pvesm migrate commit or abort" },
        { "SNAPSHOTS", "delete the snapshots, or stop the guest and use a storage that can hold them" },
        { "STORAGE_UNAVAILABLE", "repair the storage, or disable it if no guest of the node uses it" },
        { "STORAGE_UNPROVABLE",
          "revoke the node's access on the server, then take the node out of the storage's nodes" },
        { "TARGET_INVALID", "correct the options: --type creates a storage, without it an existing one is used" },
        { "TARGET_UNREACHABLE", "give the node access to it" },
        { "TARGET_SHARED", "use an export, pool or LUN that only this node has" },
        { "TARGET_CONTENT", "add that content type to the storage" },
        { "TARGET_FULL", "enlarge it, or migrate guests to other nodes" },
        { "NO_SPARE_VOTE", "add a node or a quorum device afterwards", true },
        { "QDEVICE", "set it up again afterwards if an even number of nodes remains", true },
        { "LEFT_BEHIND", "copy what the node needs before detach", true },
        { "FULL_CLONE", "allow for its full size", true },
        { "FOREIGN_DISK", "make sure that no other node uses it", true },
        { "NOT_VERIFIED", "revoke the node's access on the server", true },
};

void finding_add(json_object *plan, const char *code, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        json_object *row;
        size_t i = 0;
        va_list ap;

        while (i + 1 < sizeof(findings) / sizeof(findings[0]) && !str_eq(findings[i].code, code))
                i++;
        assert(str_eq(findings[i].code, code));
        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        row = json_push_object(json_get(plan, findings[i].is_warning ? "warnings" : "blockers"));
        /* A plan that has lost a blocker must not pass findings_check(). */
        if (json_add_string(row, "code", code) < 0 || row_printf(row, "text", "%s", text) < 0 ||
            json_add_string(row, "remedy", findings[i].remedy) < 0)
                json_object_object_del(plan, "blockers");
}

int findings_check(json_object *plan, struct storaged_error *err)
{
        json_object *blockers = json_get(plan, "blockers"), *first = json_get_row(blockers, 0);

        if (!first)
                return blockers ? 0 : no_memory(err);
        return error_set(err, -EBUSY, "%s: %s%s", row_text(first, "text"), row_text(first, "remedy"),
                         json_count_rows(blockers) > 1 ? "; pvesm separate plan lists further blockers" : "");
}
