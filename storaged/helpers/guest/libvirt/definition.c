/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/definition.h"

#include <libvirt/virterror.h>

#include "base/alloc.h"
#include "base/digest.h"
#include "base/macro.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define TRIAL_NAME "storaged-trial\n"

char *definition_make_migratable(virDomain *domain, const char *native)
{
        AUTO(freep)
        char *xml = virDomainGetXMLDesc(domain,
                                        VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_MIGRATABLE);
        const bool lacks_efi = xml && !strstr(xml, " firmware='efi'") && !strstr(xml, "</loader>");

        /*
         * The migratable form replaces firmware='efi' by the path of the loader. If libvirt has not chosen a loader
         * yet, that form would describe a guest with a BIOS.
         */
        if (lacks_efi && strstr(native, " firmware='efi'"))
                return xstrdup(native);
        return TAKE(xml);
}

static void reduce_domain(xmlNode *domain)
{
        xmlNode *os = xml_child(domain, "os"), *devices = xml_child(domain, "devices");
        const xmlNode *loader = xml_child(os, "loader");

        if (loader && loader->children) {
                (void) xmlUnsetProp(os, BAD_CAST "firmware");
                xml_remove(xml_child(os, "firmware"));
        }
        for (xmlNode *w = xml_child(devices, "watchdog"); w; w = xml_next(w->next, "watchdog"))
                if (str_eq(xml_get(w, "model"), "itco") && str_eq(xml_get(w, "action"), "reset")) {
                        xml_remove(w);
                        return;
                }
}

void definition_reduce_snapshot(xmlDoc *snapshot)
{
        reduce_domain(xml_child(xmlDocGetRootElement(snapshot), "domain"));
        reduce_domain(xml_child(xmlDocGetRootElement(snapshot), "inactiveDomain"));
}

/*
 * libvirt has no dry run of a definition. But it rejects a line break in the name only after it has parsed and
 * validated everything else, and before it stores anything. So that particular error means that the rest is accepted.
 */
int definition_check(virConnect *connection, const char *xml, struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *defined = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *trial = NULL;

        TRY(domain_parse(xml, &doc, err));
        xmlNodeSetContent(xml_child(xmlDocGetRootElement(doc), "name"), BAD_CAST TRIAL_NAME);
        xml_remove(xml_child(xmlDocGetRootElement(doc), "uuid")); /* so that the trial can't replace the real guest */
        trial = xml_to_text(doc);
        alloc_check(trial);
        defined = virDomainDefineXML(connection, trial);
        if (defined) {
                const unsigned flags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM;

                return virDomainUndefineFlags(defined, flags) < 0
                               ? domain_fail(ACTION_MSG(TO_REMOVE_DEFINITION, "remove the definition"), err)
                               : 0;
        }
        if (virGetLastErrorCode() == VIR_ERR_XML_DETAIL && strchr(virGetLastErrorMessage(), '\n'))
                return 0;
        if (virGetLastErrorDomain() == VIR_FROM_RPC)
                return error_set(err, -ECONNREFUSED, MSG(CANNOT_CONNECT_LIBVIRT, "can't connect to libvirt: %s"),
                                 virGetLastErrorMessage());
        return error_set(err, -ENOEXEC, MSG(LIBVIRT_REJECTS_DEFINITION, "its libvirt rejects the definition: %s"),
                         virGetLastErrorMessage());
}

/* Each check leaves an error in libvirtd's log, which is why a periodic caller should not repeat it. */
int definition_check_once(virConnect *connection, json_object *args, json_object *answer, struct storaged_error *err)
{
        const char *xml = json_get_string(args, "xml") ?: "";
        unsigned long libvirt = 0, qemu = 0;
        AUTO(freep) char *token = NULL;
        char digest[DIGEST_SHA1_HEX];

        (void) virConnectGetLibVersion(connection, &libvirt);
        (void) virConnectGetVersion(connection, &qemu);
        digest_sha1_hex(xml, strlen(xml), digest);
        token = xasprintf("%s %lu %lu", digest, libvirt, qemu);
        if (!str_eq(token, json_get_string(args, "accepted")))
                TRY(definition_check(connection, xml, err));
        JSON_SET(answer, J_STRING("accepted", token));
        return 0;
}

void definition_renew_generation_id(xmlNode *domain)
{
        xmlNodeSetContent(xml_child(domain, "genid"), NULL);
}
