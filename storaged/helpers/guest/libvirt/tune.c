/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the qcow2 layers of a libvirt guest's thin disks in its live XML. Using the monitor taints the guest, so that
 * is avoided if the disk's <metadata_cache> is known to be enough.
 */
#include "helpers/guest/libvirt/tune.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/tuning.h"
#include "wire/image/l2-cache.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Whether the guest runs, and neither a migration, a backup nor a block job is under way. */
static bool can_reopen(virDomain *domain, xmlDoc *live)
{
        virDomainBlockJobInfo block_job;
        virDomainJobInfo job;
        int state;

        if (virDomainGetJobInfo(domain, &job) < 0 || job.type != VIR_DOMAIN_JOB_NONE)
                return false;
        DISK_EACH (disk, live)
                if (virDomainGetBlockJobInfo(domain, xml_get(xml_child(disk, "target"), "dev"), &block_job, 0) != 0)
                        return false;
        return virDomainGetState(domain, &state, NULL, 0) == 0 && state == VIR_DOMAIN_RUNNING;
}

/*
 * Whether the <metadata_cache> of a newly found disk is in effect, and sufficient. QEMU forgets that option whenever a
 * snapshot or a merge changes a layer's write access, so the XML is trusted only for a disk with a single layer.
 */
static bool has_full_cache(const xmlNode *disk, uint64_t bytes)
{
        return !xml_child(xml_child(disk, "backingStore"), "source") &&
               disk_xml_get_cache(disk) > l2_cache_get_size(bytes, L2_CACHE_ANY_CLUSTER);
}

/* Adds `top`, which is the layer of a thin disk, and the layers below it. `layer` has the disk's device and size. */
static void add_layers(Tuning *t, xmlNode *top, TuningLayer layer)
{
        LAYER_EACH (element, top)
                if (disk_xml_has_own_cache(element, layer.bytes))
                        layer.own_options = "";
        LAYER_EACH (element, top) {
                (void) disk_xml_name_node(element, "format", layer.node);
                if (str_eq(xml_get(disk_xml_get_format(element), "type"), "qcow2"))
                        VEC_APPEND(&t->layers, layer);
                layer.depth++;
        }
}

/* Adds the disk's layers from its thin disk downwards. A backup tool's overlay is left alone. */
static int add_disk(Tuning *t, virDomain *domain, xmlNode *disk, json_object *disks, struct storaged_error *err)
{
        TuningLayer layer = { 0 };
        virDomainBlockInfo info;

        LAYER_EACH (element, disk) {
                if (!tuning_find_disk(disks, xml_get_either(xml_child(element, "source"), "dev", "file"),
                                      layer.device)) {
                        layer.depth++;
                        continue;
                }
                if (virDomainGetBlockInfo(domain, xml_get(xml_child(disk, "target"), "dev"), &info, 0) < 0)
                        return domain_fail(ACTION_MSG(TO_READ_SIZE_DISK, "read the size of the disk"), err);
                layer.bytes = info.capacity;
                layer.has_full_cache = json_get_uint(disks, layer.device, 0) == 0 && has_full_cache(disk, layer.bytes);
                add_layers(t, element, layer);
                break;
        }
        return 0;
}

/* Asks QEMU for the layers' cluster sizes, which libvirt does not report. Larger clusters need less memory. */
static int read_clusters(Tuning *t, virDomain *domain, struct storaged_error *err)
{
        AUTO_JSON *nodes = NULL;

        TRY(domain_list_nodes(domain, &nodes, err));
        VEC_EACH (layer, &t->layers)
                tuning_read_cluster(json_find_row(nodes, "node-name", layer->node), layer);
        return 0;
}

static int run_line(void *domain, const char *line, struct storaged_error *err)
{
        return domain_run_qmp(domain, "human-monitor-command", JSON_OBJECT(J_STRING("command-line", line)), NULL, err);
}

int tune_domain(virDomain *domain, pid_t pid, json_object *disks, json_object **ret, struct storaged_error *err)
{
        AUTO(tuning_deinit) Tuning t = { .pid = pid, .run = run_line, .monitor = domain };
        AUTO(xmlFreeDocp) xmlDoc *live = NULL;

        TRY(domain_read_xml(domain, 0, &live, err));
        if (!can_reopen(domain, live))
                return 0;
        t.guest_memory = (uint64_t) virDomainGetMaxMemory(domain) << 10;
        DISK_EACH (disk, live)
                TRY(add_disk(&t, domain, disk, disks, err));
        /* The question taints the guest, so it is asked only if the answer can change the result. */
        if (!tuning_has_memory(&t))
                TRY(read_clusters(&t, domain, err));
        *ret = tuning_apply(&t, disks);
        return 0;
}
