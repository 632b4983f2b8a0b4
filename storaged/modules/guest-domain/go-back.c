/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Renews a guest's generation ID, and replaces its firmware state; see go-back.h. */
#include "modules/guest-domain/go-back.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest-domain/switch.h"
#include "modules/guest/domain/domain.h"
#include "wire/json-literal.h"

#define ATTEMPTS 5

int job_guest_read_firmware(Job *j, const Guest *g, json_object **ret, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *args = NULL, *answer = NULL;
        int r;

        if (g->owner != GUEST_LIBVIRT)
                return 0;
        TRY(job_domain_read(j, g->name, &d, err));
        if (!domain_has_firmware_state(d.xml ?: ""))
                return 0;
        args = JSON_OBJECT(J_STRING("xml", d.xml), J_BOOL01("may-reset", true));
        /* -EAGAIN means that the running guest is writing the files. */
        for (int i = 1; (r = job_domain_call(j, "read-firmware", NULL, args, &answer, err)) == -EAGAIN; i++)
                TRY(i < ATTEMPTS ? job_sleep(j, USEC_PER_SEC / 5, err) : r);
        TRY(r);
        *ret = json_object_get(json_get(answer, "firmware"));
        return 1;
}

/* Returns the definition with an empty <genid/>, for which libvirt makes a new ID. Returns NULL if it has no ID. */
static char *copy_without_id(const char *xml)
{
        /* libvirt has formatted the text. Only its own element is indented by exactly two spaces. */
        const char *start = strstr(xml, "\n  <genid>"), *end = start ? strstr(start, "</genid>") : NULL;

        return end ? xasprintf("%.*s<genid/>%s", (int) (start - xml), xml, end + strlen("</genid>")) : NULL;
}

static int renew_id_of_domain(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO(freep) char *stored = domain_read_file(job_get_core(j), "etc", name), *xml = NULL;

        if (stored && !strstr(stored, "<genid"))
                return 0;
        TRY(job_guest_lock_definitions(j, &lock, err));
        TRY(job_domain_read(j, name, &d, err));
        xml = copy_without_id(d.xml ?: "");
        if (!xml)
                return 0;
        TRY(job_domain_define(j, xml, err));
        return job_definition_publish(j, name, err);
}

static int replace_firmware(Job *j, const Guest *g, json_object *firmware, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        AUTO(domain_deinit) Domain d = { 0 };
        AUTO_JSON *args = NULL;
        int r;

        TRY(job_domain_read(j, g->name, &d, err));
        args = JSON_OBJECT(J_STRING("xml", d.xml), J_BOOL01("replace", true),
                           J_VALUE("firmware", json_object_get(firmware)));
        TRY(job_domain_call(j, "write-firmware", NULL, args, NULL, err));
        /* Another node may finish the rollback of the disks, and then starts the guest with the published state. */
        if (!membership_is_quorate(job_get_core(j)->members))
                return 0;
        /* -EBUSY means that this node has just published the new definition. */
        for (int i = 1; (r = job_domain_publish_firmware(j, NULL, d.uuid, &paths, err)) == -EBUSY; i++)
                TRY(i < ATTEMPTS ? job_sleep(j, USEC_PER_SEC / 5, err) : r);
        return r;
}

int job_guest_go_back(Job *j, const Guest *g, json_object *firmware, struct storaged_error *err)
{
        if (g->vmid > 0)
                return job_guest_renew_vmgenid(j, g, err);
        if (g->owner != GUEST_LIBVIRT || !g->is_persistent)
                return 0;
        TRY(renew_id_of_domain(j, g->name, err));
        return firmware ? replace_firmware(j, g, firmware, err) : 0;
}
