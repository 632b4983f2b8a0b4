/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records incidents that may have damaged a guest's data. storaged can't tell when the damage is repaired, so an
 * incident is listed as a problem for one hour. The log keeps it for longer.
 */
#include "modules/guest-domain/incidents.h"

#include "base/clock.h"
#include "base/log.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/module-state.h"
#include "wire/domain-xml.h"

#define REPORT_USEC (3600 * USEC_PER_SEC)

typedef struct Incident {
        struct Incident *next;
        const char *code, *remedy;
        char guest[256], summary[1024];
        uint64_t end_usec;
} Incident;

static void add(Core *c, const char *guest, const Incident *incident)
{
        Incident *copy = malloc(sizeof(*copy));

        log_error("%s: %s", incident->summary, incident->remedy);
        if (!copy)
                return;
        *copy = *incident;
        (void) snprintf(copy->guest, sizeof(copy->guest), "%s", guest);
        copy->end_usec = now_usec() + REPORT_USEC;
        copy->next = guest_domain_module_state(c)->incidents;
        guest_domain_module_state(c)->incidents = copy;
}

static bool is_reported(const Core *c, const char *summary)
{
        for (const Incident *i = guest_domain_module_state(c)->incidents; i && now_usec() < i->end_usec; i = i->next)
                if (str_eq(i->summary, summary))
                        return true;
        return false;
}

void incidents_note_double_run(Core *c, const char *guest, const char *other_node)
{
        Incident incident = { .code = "GUEST_RAN_TWICE",
                              .remedy = MSG(CHECK_GUEST_FSS,
                                            "check the guest's file systems, and migrate with `pvesm guest migrate`") };

        (void) snprintf(
                incident.summary, sizeof(incident.summary),
                MSG(RUN_BOTH_AFTER_FAILED_MIGRATION, "guest %s has run on both '%s' and '%s' after a failed migration"),
                guest, other_node, c->node);
        if (!is_reported(c, incident.summary))
                add(c, guest, &incident);
}

void incidents_check_takeover(Core *c, const char *guest, const char *recorded)
{
        AUTO(domain_disks_deinit) DomainDisks ours = { 0 }, theirs = { 0 };
        AUTO(freep) char *own = domain_read_file(c, "etc", guest);

        if (!own || !recorded)
                return;
        if (domain_xml_read_disks(own, &ours) < 0 || domain_xml_read_disks(recorded, &theirs) < 0 ||
            !str_eq(ours.uuid, theirs.uuid))
                return;
        VEC_EACH (disk, &ours.all) {
                const DomainDisk *other = domain_disks_find(&theirs, disk->slot);
                Incident incident = { .code = "GUEST_WRITES_LEFT_BEHIND",
                                      .remedy = MSG(KEEP_IMAGE_COPY_MISSING_DATA,
                                                    "keep that image, and copy any missing data from it") };

                if (!other || str_eq(disk->image, other->image))
                        continue;
                (void) snprintf(
                        incident.summary, sizeof(incident.summary),
                        MSG(GUEST_TAKEN_OVER_NODE,
                            "guest %s was taken over from node '%s' without %s, which may have its last writes"),
                        guest, c->node, disk->image);
                if (!is_reported(c, incident.summary))
                        add(c, guest, &incident);
        }
}

void incidents_note_removed_disk(Core *c, const char *guest, const char *slot, const char *reason)
{
        Incident incident = { .code = "GUEST_DISK_REMOVED",
                              .remedy = MSG(CHECK_DATA_USE_DISK_ADD,
                                            "check the volume's data, because the guest had it for a moment, and "
                                            "attach disks with `pvesm guest disk add`") };

        (void) snprintf(incident.summary, sizeof(incident.summary),
                        MSG(TOOK_DISK_AWAY, "storaged has taken disk %s away from guest %s, because %s"), slot, guest,
                        reason);
        if (!is_reported(c, incident.summary))
                add(c, guest, &incident);
}

void incidents_note_missing_header(Core *c, const char *guest, const char *volid)
{
        Incident incident = { .code = "GUEST_DISK_NOT_QCOW2",
                              .remedy = MSG(DETACH_AND_RESTORE_IMAGE,
                                            "if the volume held a qcow2 image until now, detach it, and restore it "
                                            "from a backup") };

        (void) snprintf(incident.summary, sizeof(incident.summary),
                        MSG(RAW_DISK_LACKS_HEADER,
                            "volume '%s' was attached to guest %s as raw, and has lost its qcow2 header"),
                        volid, guest);
        if (!is_reported(c, incident.summary))
                add(c, guest, &incident);
}

void incidents_report(Problems *list)
{
        for (const Incident *i = guest_domain_module_state(list->core)->incidents; i && now_usec() < i->end_usec;
             i = i->next) {
                const Problem p = { i->code, SEVERITY_ERROR, .guest = i->guest, .remedy = i->remedy,
                                    .alarm = { GUEST_DATA_ALARM, .is_immediate = true } };

                problem_add(list, &p, "%s", i->summary);
        }
}

void incidents_end(Core *c)
{
        while (guest_domain_module_state(c)->incidents) {
                Incident *first = guest_domain_module_state(c)->incidents;

                guest_domain_module_state(c)->incidents = first->next;
                free(first);
        }
}
