/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/history.h"

#include <libvirt/virterror.h>

#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/definition.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/packed.h"

#define PLAIN_MAX (128u << 10)

DEFINE_CLEANUP(virDomainCheckpoint *, virDomainCheckpointFree)
DEFINE_CLEANUP(xmlNode *, xmlFreeNode)

int checkpoints_read(virDomain *domain, json_object *o, struct storaged_error *err)
{
        AUTO(freep) virDomainCheckpoint **all = NULL;
        int n = virDomainListAllCheckpoints(domain, &all, VIR_DOMAIN_CHECKPOINT_LIST_TOPOLOGICAL);
        int r = n < 0 ? domain_fail(ACTION_MSG(TO_LIST_CHECKPOINTS, "list the checkpoints"), err) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(virDomainCheckpointFreep) virDomainCheckpoint *checkpoint = all[i];
                AUTO(freep) char *xml = NULL;

                if (r < 0)
                        continue;
                xml = virDomainCheckpointGetXMLDesc(checkpoint, VIR_DOMAIN_CHECKPOINT_XML_NO_DOMAIN);
                r = xml ? json_push_unique(json_ensure(o, "checkpoints", json_array), xml)
                        : domain_fail(ACTION_MSG(TO_LIST_CHECKPOINTS, "list the checkpoints"), err);
        }
        return r;
}

static int forget_checkpoints(virDomain *domain, struct storaged_error *err)
{
        const unsigned flags = VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY | VIR_DOMAIN_CHECKPOINT_DELETE_CHILDREN;
        AUTO(freep) virDomainCheckpoint **roots = NULL;
        int n = virDomainListAllCheckpoints(domain, &roots, VIR_DOMAIN_CHECKPOINT_LIST_ROOTS);

        if (n < 0)
                TRY(domain_fail(ACTION_MSG(TO_LIST_CHECKPOINTS, "list the checkpoints"), err));
        for (int i = 0; i < n; i++) {
                AUTO(virDomainCheckpointFreep) virDomainCheckpoint *root = roots[i];

                if (virDomainCheckpointDelete(root, flags) < 0)
                        TRY(domain_fail(ACTION_MSG(TO_STORE_CHECKPOINTS, "store the checkpoints"), err));
        }
        return 0;
}

int checkpoints_replace(virDomain *domain, json_object *checkpoints, struct storaged_error *err)
{
        TRY(forget_checkpoints(domain, err));
        JSON_EACH (xml, checkpoints) {
                AUTO(virDomainCheckpointFreep)
                virDomainCheckpoint *checkpoint = virDomainCheckpointCreateXML(domain, json_object_get_string(xml),
                                                                               VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE);

                if (!checkpoint)
                        return domain_fail(ACTION_MSG(TO_STORE_CHECKPOINTS, "store the checkpoints"), err);
        }
        return 0;
}

static virDomainCheckpoint *redefine(virDomain *domain, xmlDoc *doc, unsigned flags)
{
        AUTO(freep) char *xml = xml_to_text(doc);

        return virDomainCheckpointCreateXML(domain, xml, VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE | flags);
}

/*
 * Deletes a checkpoint one disk at a time. If any bitmap is missing, libvirt deletes none, and the remaining bitmaps
 * would block the checkpoint's name.
 */
static int delete_by_disks(virDomain *domain, xmlDoc *doc, struct storaged_error *err)
{
        xmlNode *disks = xml_child(xmlDocGetRootElement(doc), "disks"), *next;
        AUTO(xmlFreeNodep) xmlNode *all = xmlDocCopyNode(disks, doc, 1);

        while ((next = xml_child(all, "disk"))) {
                AUTO(virDomainCheckpointFreep) virDomainCheckpoint *part = NULL;

                while (xml_child(disks, "disk"))
                        xml_remove(xml_child(disks, "disk"));
                xmlUnlinkNode(next);
                (void) xmlAddChild(disks, next);
                part = redefine(domain, doc, 0);
                if (!part || (virDomainCheckpointDelete(part, 0) < 0 &&
                              virDomainCheckpointDelete(part, VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY) < 0))
                        return domain_fail(ACTION_MSG(TO_STORE_CHECKPOINTS, "store the checkpoints"), err);
        }
        return all ? 0 : -ENOMEM;
}

/* Deletes the checkpoint if it is inconsistent, and then returns 1. */
static int prune_one(virDomain *domain, virDomainCheckpoint *checkpoint, struct storaged_error *err)
{
        AUTO(freep) char *xml = virDomainCheckpointGetXMLDesc(checkpoint, VIR_DOMAIN_CHECKPOINT_XML_SECURE);
        AUTO(virDomainCheckpointFreep) virDomainCheckpoint *valid = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int state = VIR_DOMAIN_NOSTATE;

        if (!xml) /* a backup tool has just deleted the checkpoint */
                return 0;
        if (domain_parse(xml, &doc, err) < 0)
                return err->code;
        /* Wait until the guest runs: during an incoming migration, QEMU has not loaded the dirty bitmaps yet. */
        if (virDomainGetState(domain, &state, NULL, 0) < 0 || state != VIR_DOMAIN_RUNNING)
                return 0;
        valid = redefine(domain, doc, VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE_VALIDATE);
        if (valid || virGetLastErrorCode() != VIR_ERR_CHECKPOINT_INCONSISTENT)
                return 0;
        TRY(delete_by_disks(domain, doc, err));
        return 1;
}

/*
 * Removes inconsistent dirty bitmaps. A failover may lose libvirt's records of the newest checkpoints. Their leftover
 * bitmaps would then prevent new checkpoints with the same names.
 */
static void drop_broken_bitmaps(virDomain *domain)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *nodes = NULL;

        (void) domain_list_nodes(domain, &nodes, &ignored);
        JSON_EACH (node, nodes)
                JSON_EACH (bitmap, json_get(node, "dirty-bitmaps"))
                        if (json_get_bool(bitmap, "inconsistent", false))
                                (void) domain_run_qmp(domain, "block-dirty-bitmap-remove",
                                                      JSON_OBJECT(J_STRING("node", json_get_string(node, "node-name")),
                                                                  J_STRING("name", json_get_string(bitmap, "name"))),
                                                      NULL, &ignored);
}

static bool is_occupied(virDomain *domain)
{
        virDomainJobInfo job = { 0 };
        int state = VIR_DOMAIN_NOSTATE;

        (void) virDomainGetState(domain, &state, NULL, 0);
        return state == VIR_DOMAIN_PAUSED || (state == VIR_DOMAIN_RUNNING && virDomainGetJobInfo(domain, &job) >= 0 &&
                                              job.type != VIR_DOMAIN_JOB_NONE);
}

int checkpoints_prune(virDomain *domain, bool is_quick, json_object *o, struct storaged_error *err)
{
        AUTO(freep) virDomainCheckpoint **all = NULL;
        int n, n_deleted = 0, r;

        if (is_occupied(domain)) {
                JSON_SET(o, J_BOOL01("later", true));
                return 0;
        }
        n = virDomainListAllCheckpoints(domain, &all, VIR_DOMAIN_CHECKPOINT_LIST_TOPOLOGICAL);
        r = n < 0 ? domain_fail(ACTION_MSG(TO_LIST_CHECKPOINTS, "list the checkpoints"), err) : 0;
        for (int i = 0; i < n; i++) {
                AUTO(virDomainCheckpointFreep) virDomainCheckpoint *checkpoint = all[i];
                const bool is_done = is_quick && i > 0 && r == 0;

                if (r >= 0 && !is_done)
                        r = prune_one(domain, checkpoint, err);
                n_deleted += r > 0;
        }
        if (n_deleted > 0)
                drop_broken_bitmaps(domain);
        if (r < 0)
                return r;
        JSON_SET(o, J_INT("deleted", n_deleted));
        return 0;
}

/* --- reading and replacing libvirt's snapshot records */

/*
 * Adds a compressed copy of a long list of snapshots. The list gets large because each snapshot repeats the guest's
 * definition once or twice.
 */
static int pack_snapshots(json_object *o)
{
        const char *text = json_text(json_get(o, "snapshots")) ?: "";
        AUTO(freep) char *packed = NULL;

        if (strlen(text) <= PLAIN_MAX)
                return 0;
        TRY(packed_encode(text, strlen(text), &packed));
        JSON_SET(o, J_STRING("packed", packed));
        return 0;
}

static int unpack_snapshots(json_object *o, json_object **ret, struct storaged_error *err)
{
        json_object *all = json_get(o, "snapshots");
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        if (!json_object_is_type(all, json_type_string))
                *ret = json_object_get(all);
        else if (packed_decode(json_object_get_string(all), &text, &len) < 0 || json_parse(text, len, ret) < 0)
                return error_set(err, -EIO, MSG(COPY_SNAPSHOTS_DAMAGED, "the copy of its snapshots is damaged"));
        return 0;
}

int snapshots_read(virDomain *domain, json_object *o, struct storaged_error *err)
{
        AUTO(freep) virDomainSnapshot **all = NULL;
        int n = virDomainListAllSnapshots(domain, &all, VIR_DOMAIN_SNAPSHOT_LIST_TOPOLOGICAL);
        int r = n < 0 ? domain_fail(ACTION_MSG(TO_LIST_SNAPSHOTS, "list the snapshots"), err) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(virDomainSnapshotFreep) virDomainSnapshot *snapshot = all[i];
                AUTO(freep) char *xml = NULL;

                if (r < 0)
                        continue;
                xml = virDomainSnapshotGetXMLDesc(snapshot, VIR_DOMAIN_SNAPSHOT_XML_SECURE);
                if (xml)
                        layer_links_to_paths(xml);
                r = xml ? json_push_unique(json_ensure(o, "snapshots", json_array), xml)
                        : domain_fail(ACTION_MSG(TO_READ_SNAPSHOT, "read a snapshot"), err);
                if (r >= 0 && virDomainSnapshotIsCurrent(snapshot, 0) == 1)
                        JSON_SET(o, J_INT("current", i));
        }
        if (r < 0)
                return r;
        return pack_snapshots(o);
}

static int forget_snapshots(virDomain *domain, struct storaged_error *err)
{
        const unsigned flags = VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY | VIR_DOMAIN_SNAPSHOT_DELETE_CHILDREN;
        AUTO(freep) virDomainSnapshot **roots = NULL;
        int n = virDomainListAllSnapshots(domain, &roots, VIR_DOMAIN_SNAPSHOT_LIST_ROOTS);

        if (n < 0)
                TRY(domain_fail(ACTION_MSG(TO_LIST_SNAPSHOTS, "list the snapshots"), err));
        for (int i = 0; i < n; i++) {
                AUTO(virDomainSnapshotFreep) virDomainSnapshot *root = roots[i];

                if (virDomainSnapshotDelete(root, flags) < 0)
                        TRY(domain_fail("store the snapshots", err));
        }
        return 0;
}

static int redefine_snapshot(virDomain *domain, const char *xml, bool is_current, struct storaged_error *err)
{
        const unsigned flags =
                VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE | (is_current ? VIR_DOMAIN_SNAPSHOT_CREATE_CURRENT : 0);
        AUTO(virDomainSnapshotFreep) virDomainSnapshot *snapshot = virDomainSnapshotCreateXML(domain, xml, flags);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *reduced = NULL;

        if (snapshot)
                return 0;
        /* The snapshot may come from a newer libvirt. */
        if (domain_parse(xml, &doc, err) >= 0) {
                definition_reduce_snapshot(doc);
                reduced = xml_to_text(doc);
                snapshot = virDomainSnapshotCreateXML(domain, reduced, flags);
        }
        return snapshot ? 0 : domain_fail("store the snapshots", err);
}

static int redefine_snapshots(virDomain *domain, json_object *all, int64_t current, struct storaged_error *err)
{
        JSON_EACH (xml, all)
                TRY(redefine_snapshot(domain, json_object_get_string(xml), current == (int64_t) xml_i, err));
        return 0;
}

static int drop_links(virDomain *domain, virDomainSnapshot *snapshot, struct storaged_error *err)
{
        AUTO(freep) char *xml = virDomainSnapshotGetXMLDesc(snapshot, VIR_DOMAIN_SNAPSHOT_XML_SECURE);

        if (!xml)
                return domain_fail(ACTION_MSG(TO_READ_SNAPSHOT, "read a snapshot"), err);
        const size_t length = strlen(xml);

        layer_links_to_paths(xml);
        if (strlen(xml) == length)
                return 0;
        return redefine_snapshot(domain, xml, virDomainSnapshotIsCurrent(snapshot, 0) == 1, err);
}

int snapshots_drop_links(virDomain *domain, struct storaged_error *err)
{
        AUTO(freep) virDomainSnapshot **all = NULL;
        const int n = virDomainListAllSnapshots(domain, &all, 0);
        int r = n < 0 ? domain_fail(ACTION_MSG(TO_LIST_SNAPSHOTS, "list the snapshots"), err) : 0;

        for (int i = 0; i < n; i++) {
                AUTO(virDomainSnapshotFreep) virDomainSnapshot *snapshot = all[i];

                if (r >= 0)
                        r = drop_links(domain, snapshot, err);
        }
        return r;
}

int snapshots_replace(virDomain *domain, json_object *o, struct storaged_error *err)
{
        AUTO_JSON *all = NULL;

        TRY(unpack_snapshots(o, &all, err));
        TRY(forget_snapshots(domain, err));
        return redefine_snapshots(domain, all, json_get_int(o, "current", -1), err);
}

int snapshots_define(virDomain *domain, json_object *o, struct storaged_error *err)
{
        const bool has_current = virDomainHasCurrentSnapshot(domain, 0) > 0;
        AUTO_JSON *all = NULL;

        TRY(unpack_snapshots(o, &all, err));
        return redefine_snapshots(domain, all, has_current ? -1 : json_get_int(o, "current", -1), err);
}
