/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the stack of images below a disk of a libvirt guest.
 *
 * libvirt grants access to images by the paths in its live XML, so those paths must stay valid when LVs are renamed.
 * A guest that storaged has started has its layers open through links that do (links.h). Any other guest has to reopen
 * them once. libvirt has no call that changes a path, but the target of a shallow block copy may name its own backing
 * layers.
 *
 * So the paused guest is first "parked", which means switched to an empty overlay. That overlay is copied to a second
 * overlay, which names the layers by their links. Then the second overlay is committed. No data moves.
 *
 * libvirt also applies each of these steps to the stored definition, if the definition has the same path. To prevent
 * that, the definition meanwhile has DETOUR inserted into its path, which is then a different string for the same disk.
 */
#include "helpers/guest/libvirt/stack.h"

#include <libxml/parser.h>

#include "base/alloc.h"
#include "base/blockdev.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/proc.h"
#include "base/try.h"
#include "helpers/guest/libvirt/agent.h"
#include "helpers/guest/libvirt/apparmor.h"
#include "helpers/guest/libvirt/block-job.h"
#include "helpers/guest/libvirt/links.h"
#include "helpers/guest/place.h"
#include "wire/image/image.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define END_WAIT_USEC (60 * USEC_PER_SEC)

typedef struct Stack {
        virDomain *domain;
        json_object *args, **ret;
        const char *root, *disk;
        char *parking[2]; /* the two empty overlays */
        xmlDoc *live;
        xmlNode *top; /* the <disk> in `live` */
        struct storaged_error *err;
} Stack;

static void stack_deinit(Stack *s)
{
        xmlFreeDoc(s->live);
        free(s->parking[0]);
        free(s->parking[1]);
}

static int check_call(const Stack *s, int r, const char *action)
{
        return r < 0 ? domain_fail(action, s->err) : 0;
}

/* --- reading the disk's XML and block job from libvirt */

static const char *get_target(const xmlNode *disk)
{
        return xml_get(xml_child(disk, "target"), "dev") ?: "";
}

static const char *get_path(const xmlNode *layer)
{
        return xml_get_either(xml_child(layer, "source"), "dev", "file") ?: "";
}

static bool set_path(xmlNode *layer, const char *path)
{
        xmlNode *source = xml_child(layer, "source");

        return xml_set(source, xml_get(source, "dev") ? "dev" : "file", path);
}

static bool is_link(const xmlNode *layer)
{
        return layer_is_link(get_path(layer));
}

static int read_disk(Stack *s)
{
        int r;

        xmlFreeDoc(TAKE(s->live));
        r = domain_read_xml(s->domain, 0, &s->live, s->err);
        s->top = disk_xml_find(s->live, s->disk);
        return r < 0 || s->top
                       ? r
                       : error_set(s->err, -ENODEV, MSG(NO_LONGER_HAS_DISK, "it no longer has the disk %s"), s->disk);
}

/* Returns the disk's virtual size, or 0 if it is unknown. */
static uint64_t read_size(const Stack *s, const char *disk)
{
        virDomainBlockInfo info;

        return virDomainGetBlockInfo(s->domain, disk, &info, 0) < 0 ? 0 : info.capacity;
}

/* Reads the stored definition. *ret stays NULL for a transient domain. */
static int read_stored(const Stack *s, xmlDoc **ret)
{
        int r = virDomainIsPersistent(s->domain);

        return r <= 0 ? check_call(s, r, ACTION_MSG(TO_READ_STATE, "read the state"))
                      : domain_read_xml(s->domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, ret, s->err);
}

/*
 * Reads the disk and its block job, whose type is 0 if there is no job. This also waits for a request that a killed
 * process has left in libvirtd.
 */
static int read_job(Stack *s, virDomainBlockJobInfo *ret)
{
        int r = check_call(s, virDomainGetBlockJobInfo(s->domain, s->disk, ret, 0),
                           ACTION_MSG(TO_READ_DISK_JOB, "read the disk's job"));

        TRY(read_disk(s));
        return r;
}

static int op_check(Stack *s)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;
        virDomainBlockJobInfo job = { 0 };

        TRY(read_job(s, &job));
        TRY(read_stored(s, &stored));
        if (job.type != 0)
                return error_set(s->err, -EBUSY, MSG(DISK_HAS_BLOCK_JOB, "its disk %s has a block job: wait for it"),
                                 s->disk);
        const xmlNode *defined = disk_xml_find(stored, s->disk);
        if (xml_child(defined, "backingStore") && !is_link(defined))
                return error_set(s->err, -EBUSY,
                                 MSG(DEFINITION_STILL_LIST_OLD_LAYERS,
                                     "its definition would still list the old layers: remove "
                                     "the <backingStore> of %s with `virsh edit` first"),
                                 s->disk);
        if (!str_eq(xml_get(s->top, "type"), "block") || !str_eq(xml_get(xml_child(s->top, "driver"), "type"), "qcow2"))
                return error_set(
                        s->err, -EOPNOTSUPP,
                        MSG(DISK_NEEDS_TYPE_BLOCK_DRIVER_QCOW2,
                            "its disk %s needs type='block' and the driver type 'qcow2': stop the guest first"),
                        s->disk);
        return apparmor_check_rules(s->domain, s->root, s->err);
}

static int op_show(Stack *s)
{
        json_object *paths = json_ensure(*s->ret = json_empty_object(), "layers", json_array);
        virDomainBlockInfo info;

        TRY(read_disk(s));
        JSON_SET(*s->ret,
                 J_UINT("written", virDomainGetBlockInfo(s->domain, s->disk, &info, 0) < 0 ? 0 : info.allocation));
        LAYER_EACH (layer, s->top)
                json_array_append(paths, json_object_new_string(layer_skip_detour(get_path(layer))));
        return 0;
}

/* --- changing QEMU's block nodes directly by QMP */

/* Adds the disk's discard and cache options, because a reopened node loses every option that is not repeated. */
static void add_settings(const xmlNode *disk, json_object *node)
{
        const xmlNode *driver = xml_child(disk, "driver");
        const char *mode = xml_get(driver, "cache");
        json_object *cache = json_ensure(node, "cache", json_empty_object);

        JSON_SET(node, J_STRING("discard", xml_get(driver, "discard")));
        JSON_SET(cache, J_BOOLEAN("direct", str_eq(mode, "none") || str_eq(mode, "directsync")),
                 J_BOOLEAN("no-flush", str_eq(mode, "unsafe")));
}

static const char *get_zero_detection(const xmlNode *disk)
{
        const xmlNode *driver = xml_child(disk, "driver");
        const char *mode = xml_get(driver, "detect_zeroes") ?: "off";

        return str_eq(mode, "unmap") && !str_eq(xml_get(driver, "discard"), "unmap") ? "on" : mode;
}

/*
 * Reopens a layer's qcow2 node with zero detection. This uses QMP, because libvirt has no call for it. `layer` is
 * s->top, a <backingStore> or the <mirror>.
 */
static int reopen_node(const Stack *s, const xmlNode *layer, bool is_read_only)
{
        const xmlNode *below = xml_child(layer, "backingStore");
        char name[NODE_SIZE], file[NODE_SIZE], backing[NODE_SIZE];
        AUTO_JSON *args = json_empty_object();
        AUTO_JSON *node = JSON_OBJECT(J_STRING("driver", "qcow2"),
                                      J_STRING("node-name", disk_xml_name_node(layer, "format", name)),
                                      J_STRING("file", disk_xml_name_node(layer, "storage", file)),
                                      J_STRING("detect-zeroes", layer == s->top ? get_zero_detection(layer) : "on"));

        if (xml_child(below, "source"))
                JSON_SET(node, J_STRING("backing", disk_xml_name_node(below, "format", backing)));
        else
                json_set_or_null(node, "backing", NULL);
        add_settings(s->top, node);
        if (disk_xml_get_cache(layer) > 0 && disk_xml_has_own_cache(layer, read_size(s, get_target(s->top))))
                JSON_SET(node, J_UINT("cache-size", disk_xml_get_cache(layer)));
        else
                JSON_SET(node, J_UINT("l2-cache-size", IMAGE_L2_CACHE_MAX));
        JSON_SET(node, J_BOOLEAN("read-only", is_read_only));
        json_array_append(json_ensure(args, "options", json_array), TAKE(node));
        return domain_run_qmp(s->domain, "blockdev-reopen", TAKE(args), NULL, s->err);
}

static json_object *get_bitmaps(json_object *nodes, const xmlNode *layer)
{
        char name[NODE_SIZE];

        return json_get(json_find_row(nodes, "node-name", disk_xml_name_node(layer, "format", name)), "dirty-bitmaps");
}

static int raise_bitmap(const Stack *s, const char *name)
{
        char top[NODE_SIZE], below[NODE_SIZE];
        AUTO_JSON *part =
                JSON_OBJECT(J_STRING("node", disk_xml_name_node(xml_child(s->top, "backingStore"), "format", below)),
                            J_STRING("name", name));
        AUTO_JSON *merge =
                JSON_OBJECT(J_STRING("node", disk_xml_name_node(s->top, "format", top)), J_STRING("target", name));

        json_array_append(json_ensure(merge, "bitmaps", json_array), json_object_get(part));
        TRY(domain_run_qmp(s->domain, "block-dirty-bitmap-merge", TAKE(merge), NULL, s->err));
        return domain_run_qmp(s->domain, "block-dirty-bitmap-remove", TAKE(part), NULL, s->err);
}

/*
 * Moves the dirty bitmaps from a new snapshot up into its overlay. libvirt continues each bitmap in the overlay, and
 * leaves the older part in the snapshot. The snapshot is about to become read-only, and then no checkpoint could be
 * deleted. A bitmap that also has parts in lower layers is not moved, because libvirt requires the parts to be in
 * consecutive layers.
 */
static int raise_bitmaps(const Stack *s)
{
        const xmlNode *below = xml_child(s->top, "backingStore");
        AUTO_JSON *nodes = NULL;

        if (domain_list_nodes(s->domain, &nodes, s->err) < 0 || !get_bitmaps(nodes, below) ||
            reopen_node(s, below, false) < 0)
                return 0; /* not an error: the volume's next activation moves the bitmaps */
        JSON_EACH (bitmap, get_bitmaps(nodes, below)) {
                const char *name = json_get_string(bitmap, "name");

                if (name && !json_find_row(get_bitmaps(nodes, xml_child(below, "backingStore")), "name", name))
                        (void) raise_bitmap(s, name); /* after a failure, the next activation moves the bitmap */
        }
        return reopen_node(s, below, true);
}

/*
 * Fills `node` with the QEMU options for a raw format node on top of the layer's storage node. If the layer has a
 * <slice>, its size is kept.
 */
static void describe_raw_node(const xmlNode *layer, const char *name, json_object *node)
{
        const char *size = xml_get(xml_child(xml_child(xml_child(layer, "source"), "slices"), "slice"), "size");
        char file[NODE_SIZE];

        JSON_SET(node, J_STRING("driver", "raw"), J_STRING("node-name", name));
        JSON_SET(node, J_STRING("file", disk_xml_name_node(layer, "storage", file)));
        if (size) {
                JSON_SET(node, J_UINT("offset", 0));
                JSON_SET(node, J_UINT("size", strtoull(size, NULL, 10)));
        }
}

static int add_rbd_login(const char *user, const char *name, json_object *node)
{
        json_object *modes = json_ensure(node, "auth-client-required", json_array);
        AUTO(freep) char *secret = xasprintf("%s-auth-secret0", name);

        JSON_SET(node, J_STRING("key-secret", secret));
        if (json_push_unique(modes, "cephx") < 0 || json_push_unique(modes, "none") < 0)
                return -ENOMEM;
        JSON_SET(node, J_STRING("user", user));
        return 0;
}

/* The options with which libvirt has opened an RBD image. QEMU refuses to reopen the node if one of them differs. */
static int describe_rbd_node(const xmlNode *layer, const char *name, json_object *node)
{
        const xmlNode *source = xml_child(layer, "source");
        const char *path = xml_get(source, "name") ?: "", *user = xml_get(xml_child(source, "auth"), "username");
        AUTO(freep) char *pool = xstrndup(path, strcspn(path, "/"));

        JSON_SET(node, J_STRING("driver", "rbd"), J_STRING("node-name", name), J_STRING("pool", pool),
                 J_STRING("image", str_skip(path + strlen(pool), "/")),
                 J_STRING("conf", xml_get(xml_child(source, "config"), "file")));
        for (xmlNode *host = xml_child(source, "host"); host; host = xml_next(host->next, "host"))
                json_array_append(json_ensure(node, "server", json_array),
                                  JSON_OBJECT(J_STRING("host", xml_get(host, "name")),
                                              J_STRING("port", xml_get(host, "port") ?: "0")));
        return user ? add_rbd_login(user, name, node) : 0;
}

/* The options of a raw layer's topmost node. Since version 10, libvirt may give such a layer no format node. */
static int describe_top_node(json_object *nodes, const xmlNode *layer, json_object *node)
{
        char name[NODE_SIZE];

        if (json_find_row(nodes, "node-name", disk_xml_name_node(layer, "format", name))) {
                describe_raw_node(layer, name, node);
                return 0;
        }
        if (json_find_row(nodes, "node-name", disk_xml_name_node(layer, "slice-sto", name))) {
                describe_raw_node(layer, name, node);
                return 0;
        }
        return describe_rbd_node(layer, disk_xml_name_node(layer, "storage", name), node);
}

/* Reopens a raw layer so that it unmaps zeroes, which would otherwise take space in an RBD image. */
static int reopen_raw(const Stack *s, const xmlNode *layer)
{
        AUTO_JSON *args = json_empty_object(), *node = JSON_OBJECT(J_STRING("detect-zeroes", "unmap")), *nodes = NULL;

        TRY(domain_list_nodes(s->domain, &nodes, s->err));
        TRY(describe_top_node(nodes, layer, node));
        add_settings(s->top, node);
        JSON_SET(node, J_STRING("discard", "unmap"));
        json_array_append(json_ensure(args, "options", json_array), TAKE(node));
        return domain_run_qmp(s->domain, "blockdev-reopen", TAKE(args), NULL, s->err);
}

static int op_thin_copy(Stack *s)
{
        int r = read_disk(s);
        const xmlNode *mirror = xml_child(s->top, "mirror");

        if (r < 0)
                return r;
        return str_eq(xml_get(xml_child(mirror, "format"), "type"), "raw") ? reopen_raw(s, mirror)
                                                                           : reopen_node(s, mirror, false);
}

/* --- adding overlays and internal snapshots to disks */

static bool describe_overlay(xmlNode *disk, const char *path, bool is_device)
{
        return xml_set(disk, "type", is_device ? "block" : "file") &&
               xml_set(xml_add(disk, "driver"), "type", "qcow2") &&
               xml_set(xml_add(disk, "source"), is_device ? "dev" : "file", path);
}

/* Puts the overlays on their disks in one atomic step. libvirt creates the overlays, unless they are devices. */
static int push(Stack *s, json_object *overlays, bool are_devices)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = xmlReadDoc(BAD_CAST "<domainsnapshot/>", NULL, NULL, 0);
        xmlNode *list = xml_add(xmlDocGetRootElement(doc), "disks");
        AUTO(freep) char *text = NULL;
        virDomainSnapshot *snapshot;

        DISK_EACH (disk, s->live) {
                const char *path = json_get_string(json_find_row(overlays, "disk", get_target(disk)), "path");
                xmlNode *row = xml_add(list, "disk");

                if (!xml_set(row, "name", get_target(disk)) || !xml_set(row, "snapshot", path ? "external" : "no"))
                        return -ENOMEM;
                if (path && !describe_overlay(row, path, are_devices))
                        return -ENOMEM;
                if (path && are_devices && !disk_xml_cache_tables(row, disk, read_size(s, get_target(disk))))
                        return -ENOMEM;
                /*
                 * Remove AppArmor's denial of writes, because the new device may reuse the device number of a former
                 * backing layer that is still protected.
                 */
                if (path && are_devices && apparmor_remove_denial(s->domain, s->root, path, s->err) < 0)
                        return s->err->code;
        }
        text = xml_to_text(doc);
        snapshot = virDomainSnapshotCreateXML(s->domain, text,
                                              VIR_DOMAIN_SNAPSHOT_CREATE_DISK_ONLY | VIR_DOMAIN_SNAPSHOT_CREATE_ATOMIC |
                                                      VIR_DOMAIN_SNAPSHOT_CREATE_NO_METADATA |
                                                      (are_devices ? VIR_DOMAIN_SNAPSHOT_CREATE_REUSE_EXT : 0));
        return check_call(s, snapshot ? virDomainSnapshotFree(snapshot) : -1,
                          ACTION_MSG(TO_ADD_OVERLAY, "add an overlay"));
}

static int op_push(Stack *s)
{
        TRY(read_disk(s));
        TRY(fault_point("snap.added"));
        TRY(push(s, json_get(s->args, "disks"), true));
        (void) links_follow(s->domain, &(struct storaged_error) STORAGED_ERROR_INIT); /* storaged repeats this */
        if (virDomainListAllCheckpoints(s->domain, NULL, 0) <= 0)
                return 0;
        TRY(read_disk(s));
        JSON_EACH (disk, json_get(s->args, "disks")) {
                s->top = disk_xml_find(s->live, json_get_string(disk, "disk"));
                TRY(raise_bitmaps(s));
        }
        return 0;
}

static int op_freeze(Stack *s)
{
        return agent_freeze(s->domain, s->ret, s->err);
}

static int op_thaw(Stack *s)
{
        return agent_thaw(s->domain, agent_read_freezing(s->args), s->err);
}

/* Adds or removes an internal snapshot by QMP, because libvirt's own would include a running guest's memory. */
static int op_inside(Stack *s)
{
        char node[NODE_SIZE];

        TRY(read_disk(s));
        const int r = domain_run_qmp(s->domain,
                                     json_get(s->args, "remove") ? "blockdev-snapshot-delete-internal-sync"
                                                                 : "blockdev-snapshot-internal-sync",
                                     JSON_OBJECT(J_STRING("device", disk_xml_name_node(s->top, "format", node)),
                                                 J_STRING("name", json_get_string(s->args, "name"))),
                                     NULL, s->err);
        if (r >= 0)
                return 0;
        /* A backup or a move that has begun since the check has put its own node above the disk's. */
        AUTO(freep) char *backup = virDomainBackupGetXMLDesc(s->domain, 0);
        if (!backup && !xml_child(s->top, "mirror"))
                return r;
        return error_set(s->err, -EBUSY,
                         MSG(DISK_IS_BEING_COPIED, "its disk %s is being backed up or moved: try again afterwards"),
                         s->disk);
}

static int op_resize(Stack *s)
{
        uint64_t size = json_get_uint(s->args, "size", 0);

        TRY(read_disk(s));
        if (str_eq(xml_get(xml_child(s->top, "driver"), "type"), "raw") && !str_eq(xml_get(s->top, "type"), "network"))
                size = image_round_raw(size);
        if ((read_size(s, s->disk) ?: UINT64_MAX) > size)
                return error_set(
                        s->err, -EINVAL,
                        MSG(DISK_LARGER_THAN_CANNOT_SHRUNK, "its disk %s is larger than that, and can't be shrunk"),
                        s->disk);
        return check_call(s, virDomainBlockResize(s->domain, s->disk, size, VIR_DOMAIN_BLOCK_RESIZE_BYTES),
                          ACTION_MSG(TO_RESIZE_DISK, "resize the disk"));
}

/* --- merging a layer into its backing image */

/* Turns on zero detection in a merge's base. Otherwise committing a lower layer writes all trimmed areas as data. */
static int prepare_base(Stack *s)
{
        int r = read_disk(s);

        LAYER_EACH (layer, s->top)
                if (str_eq(get_path(layer), json_get_string(s->args, "base")))
                        /* A failure is ignored, because most merges fit into the base without zero detection. */
                        (void) reopen_node(s, layer, true);
        return r;
}

/*
 * Removes AppArmor's write denials for the layers that the guest has opened through storaged's links. A merge must
 * write to its base, and to the header of the layer above. A template has no such link, and stays protected.
 */
static int remove_denials_of_links(Stack *s)
{
        TRY(read_disk(s));
        LAYER_EACH (layer, s->top)
                if (is_link(layer))
                        TRY(apparmor_remove_denial(s->domain, s->root, get_path(layer), s->err));
        return 0;
}

/*
 * Starts a merge. libvirt always writes its own path for the base into the header of the layer above. The operation
 * "pin" corrects that backing file name afterwards.
 */
static int op_commit(Stack *s)
{
        unsigned flags =
                json_get(s->args, "backing") ? VIR_DOMAIN_BLOCK_COMMIT_RELATIVE : VIR_DOMAIN_BLOCK_COMMIT_ACTIVE;
        int r;

        if (json_get(s->args, "backing"))
                TRY(prepare_base(s));
        TRY(remove_denials_of_links(s));
        r = virDomainBlockCommit(s->domain, s->disk, json_get_string(s->args, "base") ?: "",
                                 json_get_string(s->args, "top") ?: "", json_get_uint(s->args, "speed", 0),
                                 flags | VIR_DOMAIN_BLOCK_COMMIT_BANDWIDTH_BYTES);
        return check_call(s, r, ACTION_MSG(TO_START_MERGE, "start the merge"));
}

/* Pivots to `target`, or cancels the job if that is NULL. Then reads the disk again, whose layers show the outcome. */
static int end_job(Stack *s, const char *target)
{
        TRY(block_job_finish_in_domain(s->domain, s->disk, target, s->err));
        return read_disk(s);
}

/* --- parking the guest on an empty overlay */

static int respell_definition(const Stack *s, bool has_detour)
{
        AUTO(virDomainFreep) virDomain *defined = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *path = NULL, *text = NULL;
        int r = read_stored(s, &doc);
        xmlNode *disk = disk_xml_find(doc, s->disk);
        const char *old = get_path(disk);

        if (r < 0 || (has_detour ? !str_eq(old, get_path(s->top)) : layer_skip_detour(old) == old))
                return r;
        path = xasprintf("%s%s", has_detour ? LAYER_DETOUR : "", has_detour ? old : layer_skip_detour(old));
        if (!set_path(disk, path) || !(text = xml_to_text(doc)))
                return -ENOMEM;
        defined = virDomainDefineXML(virDomainGetConnect(s->domain), text);
        return defined ? 0 : domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), s->err);
}

static bool is_parked(const Stack *s)
{
        return str_eq(get_path(s->top), s->parking[0]) || str_eq(get_path(s->top), s->parking[1]);
}

static int park(Stack *s)
{
        AUTO_JSON *overlays = json_array();

        json_array_append(overlays, JSON_OBJECT(J_STRING("disk", s->disk), J_STRING("path", s->parking[0])));
        TRY(respell_definition(s, true));
        TRY(push(s, overlays, false));
        return read_disk(s);
}

static bool is_snapshot(const xmlNode *layer)
{
        AUTO(freep) char *present = is_link(layer) ? place_name_device(get_path(layer)) : NULL;

        /* The name of a link is that which its layer once had. */
        return xml_get(xml_child(layer, "source"), "dev") && str_skip(basename(present ?: get_path(layer)), "snap_vm-");
}

static int set_device_read_only(const char *device, bool is_read_only, struct storaged_error *err)
{
        int r = blockdev_set_read_only(device, is_read_only);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CHANGE_READ_ONLY_FLAG, "can't change the read-only flag of %s: %s"),
                                 device, strerror(-r));
        return 0;
}

/*
 * With `is_read_only`, makes the block devices of the disk's snapshots read-only. Otherwise makes those layers writable
 * that are open through storaged's links, because changing the stack may write to them.
 */
static int set_read_only(const xmlNode *disk, bool is_read_only, struct storaged_error *err)
{
        LAYER_EACH (layer, xml_child(disk, "backingStore"))
                if (is_read_only ? is_snapshot(layer) : is_link(layer))
                        TRY(set_device_read_only(get_path(layer), is_read_only, err));
        return 0;
}

int stack_protect(const xmlNode *disk, struct storaged_error *err)
{
        return set_read_only(disk, true, err);
}

/*
 * Commits the temporary, empty overlay on which the guest was parked into the disk. If the guest was resumed meanwhile,
 * this also saves its writes.
 */
static int unpark(Stack *s)
{
        const unsigned flags = VIR_DOMAIN_BLOCK_COMMIT_ACTIVE | VIR_DOMAIN_BLOCK_COMMIT_SHALLOW;
        AUTO(freep) char *below = NULL; /* a copy, because end_job() reads the disk anew */

        below = xstrdup(get_path(xml_child(s->top, "backingStore")));
        if (is_parked(s)) {
                TRY(apparmor_remove_denial(s->domain, s->root, below, s->err));
                TRY(check_call(s, virDomainBlockCommit(s->domain, s->disk, NULL, NULL, 0, flags),
                               ACTION_MSG(TO_REMOVE_OVERLAY, "remove an overlay")));
                TRY(end_job(s, below));
        }
        if (is_parked(s))
                return error_set(s->err, -EIO,
                                 MSG(LIBVIRT_CANNOT_MERGE_DISK, "libvirt can't merge %s into the disk: see its log"),
                                 get_path(s->top));
        for (size_t i = 0; i < ELEMENTSOF(s->parking); i++)
                (void) unlink(s->parking[i]); /* libvirt refuses to create an overlay that already exists */
        TRY(respell_definition(s, false));
        TRY(set_read_only(s->top, false, s->err));
        return stack_protect(s->top, s->err);
}

static int copy_onto_links(Stack *s)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = xmlReadDoc(BAD_CAST "<disk/>", NULL, NULL, 0);
        xmlNode *disk = xmlDocGetRootElement(doc);
        uint64_t size = read_size(s, s->disk);
        AUTO(freep) char *text = NULL;
        int r;

        if (!describe_overlay(disk, s->parking[1], false) ||
            !xmlAddChild(disk, xmlDocCopyNode(xml_child(s->top, "backingStore"), doc, 1)))
                return -ENOMEM;
        LAYER_EACH (layer, disk) {
                const char *link = json_get_string(json_get(s->args, "links"), layer_skip_detour(get_path(layer)));

                (void) xmlUnsetProp(layer, BAD_CAST "index");
                if (link &&
                    (!set_path(layer, link) || !disk_xml_cache_tables(layer, xml_child(s->top, "backingStore"), size)))
                        return -ENOMEM;
        }
        text = xml_to_text(doc);
        r = virDomainBlockCopy(s->domain, s->disk, text, NULL, 0,
                               VIR_DOMAIN_BLOCK_COPY_SHALLOW | VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB);
        TRY(check_call(s, r, ACTION_MSG(TO_REOPEN_DISK, "reopen the disk")));
        TRY(end_job(s, s->parking[1]));
        if (!str_eq(get_path(s->top), s->parking[1]))
                return error_set(s->err, -EIO,
                                 MSG(LIBVIRT_CANNOT_REOPEN_DISK, "libvirt can't reopen the disk %s: see its log"),
                                 s->disk);
        return 0;
}

/*
 * Rewrites the backing file name in an image's header. This is safe because the guest has been switched to a temporary
 * overlay, so it only reads the image, and reopens it afterwards.
 */
static int set_backing(const Stack *s, const char *path, const char *backing)
{
        AUTO_JSON *image = JSON_OBJECT(J_STRING("driver", "qcow2"), J_STRING("file.driver", "host_device"),
                                       J_STRING("file.filename", path), J_STRING("file.locking", "off"));
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO(freep) char *name = NULL;
        ProcSpec spec = PROC_SPEC_INIT;

        /* The image may be a snapshot, whose device is read-only. unpark() protects it again. */
        TRY(set_device_read_only(path, false, s->err));
        name = xasprintf("json:%s", json_text(json_checked(image)));
        spec.argv = (const char *const[]) { "qemu-img", "rebase", "-u",    "-t", "none", "-b",
                                            backing,    "-F",     "qcow2", name, NULL };
        spec.deadline_ms = END_WAIT_USEC / USEC_PER_MSEC;
        TRY(proc_run(&spec, &result, s->err));
        if (result.status != 0)
                return error_set(s->err, -EIO, MSG(CANNOT_SET_BACKING_FILE, "can't set the backing file of %s: %s"),
                                 path, result.last_error);
        return 0;
}

/*
 * Reopens the layers by their links, and retries after a lock conflict. After a cancelled merge, QEMU 7.2 keeps the
 * base open for writing, so that it can't be opened a second time.
 */
static int reopen_layers(Stack *s)
{
        int r = copy_onto_links(s);

        if (r >= 0 || !strstr(s->err->text, "\"write\" lock"))
                return r;
        /*
         * Skip the first backing layer. It is the disk's real top layer, which became read-only when the temporary
         * overlay was added.
         */
        LAYER_EACH (layer, xml_child(xml_child(s->top, "backingStore"), "backingStore"))
                if (is_link(layer) || is_snapshot(layer))
                        (void) reopen_node(s, layer, true); /* a failure shows in the second attempt */
        (void) unlink(s->parking[1]);
        return copy_onto_links(s);
}

static int op_pin(Stack *s)
{
        const char *above = json_get_string(s->args, "above");

        TRY(read_disk(s));
        TRY(park(s));
        if (above)
                TRY(set_backing(s, above, json_get_string(s->args, "backing")));
        TRY(fault_point("snap.parked"));
        TRY(reopen_layers(s));
        TRY(unpark(s));
        /*
         * Restore the zero detection of the disk's top layer, which was lost because libvirt opened that layer as a
         * backing file. Also restore its <metadata_cache>, which QEMU forgot when it made the layer writable.
         */
        if (!str_eq(get_zero_detection(s->top), "off") || disk_xml_get_cache(s->top) > 0)
                (void) reopen_node(s, s->top, false);
        return 0;
}

/* Fails if a backup tool has added an overlay in the middle of our change. That tool's job must not be cancelled. */
static int refuse_foreign_overlay(const Stack *s)
{
        if (is_link(s->top) || is_parked(s))
                return 0;
        LAYER_EACH (layer, s->top)
                if (is_link(layer))
                        return error_set(
                                s->err, -EBUSY,
                                MSG(OTHER_PROGRAM_ADDED_OVERLAY,
                                    "another program has added the overlay %s: merge that with `virsh blockcommit "
                                    "--active --shallow --pivot` before the guest stops"),
                                get_path(s->top));
        return 0;
}

static int op_tidy(Stack *s)
{
        if (virDomainIsActive(s->domain) != 0) {
                TRY(read_disk(s));
                TRY(refuse_foreign_overlay(s));
                TRY(end_job(s, NULL));
        }
        return unpark(s);
}

static int op_follow(Stack *s)
{
        TRY(read_disk(s));
        return links_follow(s->domain, s->err);
}

static int op_flush_all(Stack *s)
{
        return domain_flush(s->domain, s->err);
}

int stack_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                        struct storaged_error *err)
{
        static const struct {
                const char *name;
                int (*run)(Stack *s);
        } ops[] = {
                { "check", op_check },         { "inside", op_inside }, { "freeze", op_freeze },
                { "thaw", op_thaw },           { "show", op_show },     { "pin", op_pin },
                { "push", op_push },           { "commit", op_commit }, { "tidy", op_tidy },
                { "flush-all", op_flush_all }, { "resize", op_resize }, { "thin-copy", op_thin_copy },
                { "follow", op_follow },
        };
        AUTO(stack_deinit) Stack s = { .domain = domain, .root = root, .args = args, .ret = ret, .err = err };
        char uuid[VIR_UUID_STRING_BUFLEN];
        int r = check_call(&s, virDomainGetUUIDString(domain, uuid), ACTION_MSG(TO_READ_STATE, "read the state"));

        s.disk = json_get_string(args, "disk") ?: "";
        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(s.parking); i++)
                s.parking[i] = xasprintf("%s" LAYER_PARKING "%s-%s-%zu.qcow2", root, uuid, s.disk, i);
        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(ops); i++)
                if (str_eq(ops[i].name, op))
                        return ops[i].run(&s);
        if (r < 0)
                return r;
        return error_set(err, -EOPNOTSUPP, "storaged-libvirt has no operation 'stack-%s'", op);
}
