/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gathers the facts about this node's definition of a guest, and acts on the verdict; see copy.h. */
#include "modules/guest-domain/copy.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/guest-record/record.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/lineage.h"
#include "modules/guest-domain/superseded.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

#define TAKE_WAIT_USEC (5 * USEC_PER_SEC)

void copy_forget(const Core *c, const char *uuid)
{
        /* If this fails, the node's disk is read-only, and libvirt can't change the definition either. */
        (void) record_remove(&c->paths, &known_disks_record_kind, uuid, NULL, NULL);
}

void copy_remember(const Core *c, const char *uuid, json_object *record)
{
        AUTO(domain_disks_deinit) DomainDisks disks = { 0 };
        AUTO_JSON *known = NULL, *old = NULL;

        if (!membership_is_cluster(c->members))
                return;
        alloc_check(domain_xml_read_disks(json_get_string(record, "xml"), &disks) >= 0);
        known = json_checked(json_struct_new(domain_disks_fields, &disks));
        JSON_SET(known, J_UINT("serial", json_get_uint(record, "serial", 0)));
        (void) record_load(&c->paths, &known_disks_record_kind, uuid, &old, NULL);
        if (json_object_equal(old, known))
                return;
        if (record_store(&c->paths, &known_disks_record_kind, uuid, known, FENCE_NONE, NULL) < 0)
                copy_forget(c, uuid);
}

static bool have_common_image(const DomainDisks *a, const DomainDisks *b)
{
        VEC_EACH (disk, &a->all)
                VEC_EACH (other, &b->all)
                        if (str_eq(disk->image, other->image))
                                return true;
        return false;
}

static void add_memory(const Core *c, const Copy *copy, json_object *record, CopyFacts *f)
{
        AUTO(domain_disks_deinit) DomainDisks remembered = { 0 }, ours = { 0 }, theirs = { 0 };
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* an unreadable record leaves the age unknown */
        const uint64_t serial = json_get_uint(record, "serial", 0);
        AUTO_JSON *known = NULL;

        (void) record_load(&c->paths, &known_disks_record_kind, copy->uuid, &known, NULL);
        if (!known || json_struct_read(domain_disks_fields, known, &remembered, &ignored) < 0)
                return;
        alloc_check(domain_xml_read_disks(copy->xml, &ours) >= 0);
        alloc_check(domain_xml_read_disks(json_get_string(record, "xml"), &theirs) >= 0);
        f->is_derived = have_common_image(&ours, &remembered);
        if (!domain_disks_are_same(&remembered, &theirs))
                f->age = COPY_AGE_OLDER;
        else if (serial > 0 && serial != json_get_uint(known, "serial", 0))
                f->age = COPY_AGE_RETURNED;
        else /* a node of 0.6.0 writes no serial number, so the disks alone must do */
                f->age = COPY_AGE_LATEST;
}

int job_copy_is_unrelated(Job *j, const Copy *copy, const char *node, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory all = { 0 };
        const char *self = job_get_core(j)->node;
        const Guest *ours = copy->guest;

        TRY(ours ? job_add_members_domains(j, false, &all, err) : job_add_recorded_domains(j, &all, err));
        INVENTORY_EACH (g, &all)
                if (str_eq(g->uuid, copy->uuid) && str_eq(g->node, self))
                        ours = g;
        if (!ours) /* the domain has just been undefined, or its disks are unknown */
                return 1;
        INVENTORY_EACH (g, &all) {
                if (!str_eq(g->uuid, copy->uuid) || (node && !str_eq(g->node, node)))
                        continue;
                if (g != ours && !lineage_is_shared(ours, g))
                        return 1;
        }
        return 0;
}

int job_copy_judge(Job *j, const Copy *copy, json_object *record, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const char *xml = json_get_string(record, "xml"), *node = json_get_string(record, "node");
        const uint64_t released_ns = json_get_uint(record, "released", 0);
        CopyFacts f = {
                .has_record = record && membership_find(c->members, guest_record_get_owner(record) ?: node),
                .is_publisher = str_eq(node, c->node),
                .is_superseded = TRY(job_superseded_applies(j, copy->uuid, record, err)) > 0,
                .is_released = released_ns > 0,
                .is_defined_since_release =
                        released_ns > 0 && domain_query(c, "etc", copy->name).mtime_ns > released_ns,
                .is_record_idle = json_get_bool(record, "idle", false),
                .has_same_disks = guest_record_has_same_disks(copy->xml, xml),
                .is_running = copy->is_running,
        };

        if (copy_judge(&f) == COPY_SUPERSEDED || !f.has_record)
                return copy_judge(&f);
        if (f.has_same_disks || f.is_publisher) /* the other facts are slow to gather, and make no difference */
                return copy_judge(&f);
        add_memory(c, copy, record, &f);
        f.has_switched = domain_xml_has_switched(xml, copy->xml) != 0;
        f.is_unrelated = TRY(job_copy_is_unrelated(j, copy, f.is_released ? NULL : node, err)) > 0;
        return copy_judge(&f);
}

/* Describes a disk in which the record differs from the copy. The caller frees the result. */
static char *describe_difference(const Copy *copy, json_object *record)
{
        AUTO(domain_disks_deinit) DomainDisks ours = { 0 }, theirs = { 0 };

        alloc_check(domain_xml_read_disks(copy->xml, &ours) >= 0);
        alloc_check(domain_xml_read_disks(json_get_string(record, "xml"), &theirs) >= 0);
        VEC_EACH (disk, &ours.all) {
                const DomainDisk *other = domain_disks_find(&theirs, disk->slot);

                if (!other)
                        return xasprintf("it has no disk %s", disk->slot);
                if (!str_eq(other->image, disk->image))
                        return xasprintf("its disk is %s, and not %s", other->image, disk->image);
        }
        VEC_EACH (disk, &theirs.all)
                if (!domain_disks_find(&ours, disk->slot))
                        return xasprintf("it also has the disk %s", disk->image);
        return xstrdup("it has other disks");
}

static int refuse_outdated(const Copy *copy, json_object *record, struct storaged_error *err)
{
        AUTO(freep) char *difference = describe_difference(copy, record);
        const char *node = json_get_string(record, "node");

        if (!guest_record_get_owner(record))
                return error_set(
                        err, -ESTALE,
                        MSG(DEFINITION_OUTDATED_SINCE_DEFINED,
                            "this definition is outdated: when it was last defined on node '%s', %s. Correct this "
                            "one; or, if it is right, define it again with `virsh define`"),
                        node, difference);
        return error_set(
                err, -ESTALE,
                MSG(DEFINITION_OUTDATED_ON_NODE,
                    "this definition is outdated: on node '%s' %s. Copy the definition from there. If this one is "
                    "right, undefine the guest there, and define this one again"),
                node, difference);
}

/* Returns an enum copy_verdict with which the guest may start, or fails. */
static int admit(Job *j, const Copy *copy, json_object *record, bool is_arriving, struct storaged_error *err)
{
        const int verdict = TRY(job_copy_judge(j, copy, record, err));

        if (verdict == COPY_SUPERSEDED)
                return job_superseded_refuse(j, copy->uuid, record, err);
        if (verdict == COPY_OUTDATED && !is_arriving)
                return refuse_outdated(copy, record, err);
        return verdict;
}

/* Ignoring a failed read is safe, because a guest that another node could run then gets no lease, and won't start. */
static json_object *try_reading(Job *j, const Copy *copy)
{
        json_object *record = NULL;

        if (membership_is_cluster(job_get_core(j)->members))
                (void) job_record_read(j, &domain_record_kind, copy->uuid, &record,
                                       &(struct storaged_error) STORAGED_ERROR_INIT);
        return record;
}

int job_copy_check_start(Job *j, const Copy *copy, bool is_arriving, struct storaged_error *err)
{
        AUTO_JSON *record = try_reading(j, copy);

        TRY(admit(j, copy, record, is_arriving, err));
        return 0;
}

int job_copy_check_domain(Job *j, const char *name, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *xml = domain_read_file(c, "etc", name);
        char uuid[DOMAIN_UUID_SIZE];

        domain_xml_read_uuid(xml, uuid);
        if (!uuid[0])
                return 0;
        return job_copy_check_start(
                j, &(Copy) { uuid, name, xml, .is_running = domain_query(c, "run", name).inode != 0 }, false, err);
}

static int take(Job *j, const Copy *copy, json_object *seen, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *record = NULL;

        TRY(job_guest_record_lock_within(j, copy->uuid, TAKE_WAIT_USEC, &lock, &record, err));
        if (!json_object_equal(record, seen) && TRY(admit(j, copy, record, false, err)) != COPY_CURRENT)
                return 0;
        return job_guest_record_take(j, copy->uuid, record, lock, err);
}

int job_copy_take_for_start(Job *j, const Copy *copy, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *record = try_reading(j, copy);
        const bool is_persistent = domain_query(c, "etc", copy->name).inode != 0;
        int r = TRY(admit(j, copy, record, false, err));

        if (r != COPY_CURRENT || !record)
                return 0;
        /* The guest may get a snapshot before the publisher has seen this definition. */
        if (guest_record_has_same_disks(copy->xml, json_get_string(record, "xml")) && is_persistent)
                copy_remember(c, copy->uuid, record);
        if (!membership_is_quorate(c->members))
                return 0;
        /* A transient guest is never published, so its record would keep an owner that does not maintain it. */
        if (str_eq(guest_record_get_owner(record), c->node) || !is_persistent)
                return 0;
        r = take(j, copy, record, err);
        if (r >= 0 || r == -ESTALE)
                return r;
        /* The leases keep other nodes away, and the publisher takes the record of a running guest. */
        log_warning("guest %s starts before this node owns its record: %s", copy->name, err->text);
        return job_check_stop(j, err);
}
