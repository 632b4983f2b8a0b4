/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locks, takes and versions the record of a libvirt guest; see record.h. */
#include "modules/guest-record/record.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/try.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

const char *guest_record_get_owner(json_object *record)
{
        return json_get_string(record, json_get(record, "epoch") ? "owner" : "node");
}

bool guest_record_has_same_disks(const char *xml, const char *other_xml)
{
        AUTO(domain_disks_deinit) DomainDisks ours = { 0 }, theirs = { 0 };

        alloc_check(domain_xml_read_disks(xml ?: "", &ours) >= 0);
        alloc_check(domain_xml_read_disks(other_xml ?: "", &theirs) >= 0);
        return domain_disks_are_same(&ours, &theirs);
}

int job_guest_record_lock_within(Job *j, const char *uuid, uint64_t wait_usec, ClusterLock **ret_lock,
                                 json_object **ret_record, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("storaged-guest-%s", uuid);

        TRY(job_lock(j, name, false, wait_usec, ret_lock, err));
        return job_record_read(j, &domain_record_kind, uuid, ret_record, err);
}

int job_guest_record_lock(Job *j, const char *uuid, ClusterLock **ret_lock, json_object **ret_record,
                          struct storaged_error *err)
{
        return job_guest_record_lock_within(j, uuid, LOCK_WAIT_EXPIRY_USEC, ret_lock, ret_record, err);
}

int job_guest_record_lock_unchanged(Job *j, const char *uuid, json_object *old, ClusterLock **ret,
                                    struct storaged_error *err)
{
        AUTO_JSON *present = NULL;

        (void) fault_point("guest.record.before-lock");
        TRY(job_guest_record_lock(j, uuid, ret, &present, err));
        if (!json_object_equal(present, old))
                return error_set(err, -EBUSY,
                                 MSG(HA_DEFINITION_CHANGED_MEANWHILE,
                                     "the cluster's definition of %s has changed meanwhile: try again"),
                                 json_get_string(old ?: present, "name"));
        (void) fault_point("guest.record.locked");
        return 0;
}

/* A new serial number begins at the present time, so that it differs from those of a record that was deleted. */
static uint64_t get_serial(json_object *record)
{
        return json_get_uint(record, "serial", clock_usec(CLOCK_REALTIME));
}

static void set_owner(const Core *c, json_object *record, json_object *old)
{
        const bool is_owner = json_get(old, "epoch") && str_eq(guest_record_get_owner(old), c->node);

        JSON_SET(record, J_UINT("epoch", json_get_uint(old, "epoch", 0) + !is_owner), J_STRING("owner", c->node));
        json_object_object_del(record, "released");
}

int job_guest_record_take(Job *j, const char *uuid, json_object *record, const ClusterLock *lock,
                          struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (!record || str_eq(json_get_string(record, "owner"), c->node))
                return 0;
        set_owner(c, record, record);
        JSON_SET(record, J_UINT("serial", get_serial(record)));
        return job_record_write(j, &domain_record_kind, uuid, record, lock, err);
}

static void keep_notes_of_others(const Core *c, json_object *record, json_object *old)
{
        json_object *notes = json_get(old, "superseded");

        json_object_object_del(record, "superseded");
        if (!json_object_is_type(notes, json_type_object))
                return;
        json_object_object_foreach (notes, node, note)
                if (!str_eq(node, c->node))
                        JSON_SET(json_ensure(record, "superseded", json_empty_object),
                                 J_VALUE(node, json_object_get(note)));
}

void guest_record_stamp(const Core *c, json_object *record, json_object *old, uint64_t read_ns)
{
        const char *xml = json_get_string(record, "xml"), *old_xml = json_get_string(old, "xml");
        const bool has_new_disks = old && !guest_record_has_same_disks(xml, old_xml);
        const uint64_t read_s = read_ns / 1000 / USEC_PER_SEC;
        const uint64_t time_s = str_eq(xml, old_xml) ? json_get_uint(old, "time", read_s) : read_s;
        const uint64_t disks_ns = has_new_disks ? read_ns : json_get_uint(old, "disks-time", 0);

        set_owner(c, record, old);
        keep_notes_of_others(c, record, old);
        JSON_SET(record, J_UINT("serial", get_serial(old) + has_new_disks),
                 J_UINT("time", json_get_uint(record, "time", time_s)),
                 J_IF(disks_ns > 0, J_UINT("disks-time", disks_ns)));
}

void guest_record_release(json_object *record)
{
        json_object_object_del(record, "owner");
        JSON_SET(record, J_UINT("epoch", json_get_uint(record, "epoch", 0) + 1),
                 J_UINT("released", clock_usec(CLOCK_REALTIME) * 1000));
}
