/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines, starts and stops libvirt's domains. Each action succeeds if the domain is already in the wanted state,
 * because storaged repeats actions after a crash.
 */
#include "helpers/guest/libvirt/lifecycle.h"

#include <libvirt/virterror.h>
#include <sys/stat.h>

#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/definition.h"
#include "helpers/guest/libvirt/history.h"
#include "helpers/guest/libvirt/links.h"
#include "helpers/guest/libvirt/secret.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"

#define RESERVE_STEP (16 << 10)

int lifecycle_find(virConnect *connection, json_object *args, virDomain **ret, struct storaged_error *err)
{
        *ret = virDomainLookupByName(connection, json_get_string(args, "name") ?: "");
        return *ret ? 0 : domain_fail(ACTION_MSG(TO_FIND_IT, "find it"), err);
}

static const char *end_to_string(int reason)
{
        switch (reason) {
        case VIR_DOMAIN_SHUTOFF_SHUTDOWN:
                return "shutdown";
        case VIR_DOMAIN_SHUTOFF_DESTROYED:
                return "destroyed";
        case VIR_DOMAIN_SHUTOFF_CRASHED:
                return "crashed";
        case VIR_DOMAIN_SHUTOFF_MIGRATED:
                return "migrated";
        case VIR_DOMAIN_SHUTOFF_SAVED:
                return "saved";
        default:
                return NULL;
        }
}

static int describe(virDomain *domain, bool with_xml, json_object **ret, struct storaged_error *err)
{
        const unsigned flags = VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE;
        int state, reason, autostart, is_persistent = virDomainIsPersistent(domain);
        char uuid[VIR_UUID_STRING_BUFLEN];
        AUTO(freep) char *native = NULL, *xml = NULL;
        AUTO_JSON *o = json_empty_object();
        const bool has_state = is_persistent >= 0 && virDomainGetState(domain, &state, &reason, 0) >= 0;

        if (!has_state || virDomainGetUUIDString(domain, uuid) < 0 || virDomainGetAutostart(domain, &autostart) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        if (with_xml && !(native = virDomainGetXMLDesc(domain, flags)))
                return domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
        if (with_xml && !(xml = definition_make_migratable(domain, native)))
                return domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
        /* The links are valid only on this node, and a snapshot changes them. */
        if (with_xml) {
                layer_links_to_paths(native);
                layer_links_to_paths(xml);
        }
        JSON_SET(o, J_STRING("uuid", uuid), J_STRING("xml", xml), J_STRING("native-xml", native),
                 J_BOOL01("active", state != VIR_DOMAIN_SHUTOFF), J_BOOL01("running", state == VIR_DOMAIN_RUNNING),
                 J_BOOL01("persistent", is_persistent), J_BOOL01("autostart", autostart),
                 J_STRING("end", state == VIR_DOMAIN_SHUTOFF ? end_to_string(reason) : NULL),
                 J_UINT("memory", (uint64_t) virDomainGetMaxMemory(domain) * 1024));
        *ret = TAKE(o);
        return 0;
}

/*
 * Returns whether libvirt's last error was caused by a disk lock of QEMU, virtlockd or sanlock. The message is examined
 * because libvirt passes on only the text of an error in QEMU's process.
 */
static bool is_disk_locked(void)
{
        static const char *const phrases[] = { "Is another process using the image", "Failed to get \"",
                                               "Failed to get shared \"", "Failed to lock byte", "resource busy" };

        for (size_t i = 0; i < ELEMENTSOF(phrases); i++)
                if (strstr(virGetLastErrorMessage(), phrases[i]))
                        return true;
        return virGetLastErrorCode() == VIR_ERR_RESOURCE_BUSY;
}

/* Starts the guest. Returns -ENOLCK if a disk is locked, as it is for some time after the guest's node has died. */
static int start(virDomain *domain, struct storaged_error *err)
{
        int r = virDomainCreate(domain) < 0 ? domain_fail(ACTION_MSG(TO_START_IT, "start it"), err) : 0;

        if (r < 0 && is_disk_locked())
                r = err->code = -ENOLCK;
        return r < 0 && virDomainIsActive(domain) != 1 ? r : 0;
}

static int shut_down(virDomain *domain, struct storaged_error *err)
{
        int r = virDomainShutdown(domain) < 0 ? domain_fail(ACTION_MSG(TO_SHUT_DOWN, "shut it down"), err) : 0;

        return r < 0 && virDomainIsActive(domain) != 0 ? r : 0;
}

static int destroy(virDomain *domain, struct storaged_error *err)
{
        int r = virDomainDestroy(domain) < 0 ? domain_fail(ACTION_MSG(TO_END_IT, "end it"), err) : 0;

        return r < 0 && virDomainIsActive(domain) != 0 ? r : 0;
}

/* Removes the definition and any saved memory, which must not be restored over disks that another node has written. */
static int undefine(virDomain *domain, struct storaged_error *err)
{
        const unsigned flags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM |
                               VIR_DOMAIN_UNDEFINE_MANAGED_SAVE | VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA |
                               VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA;

        if (virDomainIsPersistent(domain) == 0)
                return 0;
        return virDomainUndefineFlags(domain, flags) < 0
                       ? domain_fail(ACTION_MSG(TO_REMOVE_DEFINITION, "remove the definition"), err)
                       : 0;
}

static int enable_autostart(virDomain *domain, struct storaged_error *err)
{
        return virDomainSetAutostart(domain, 1) < 0
                       ? domain_fail(ACTION_MSG(TO_TURN_AUTOSTART, "turn autostart on"), err)
                       : 0;
}

static int disable_autostart(virDomain *domain, struct storaged_error *err)
{
        return virDomainSetAutostart(domain, 0) < 0
                       ? domain_fail(ACTION_MSG(TO_TURN_AUTOSTART_OFF, "turn autostart off"), err)
                       : 0;
}

static int define(virConnect *connection, json_object *args, struct storaged_error *err)
{
        const char *xml = json_get_string(args, "xml") ?: "";
        AUTO(virDomainFreep) virDomain *domain = NULL;
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        TRY(domain_parse(xml, &doc, err));
        TRY(secrets_store_ours(connection, doc, json_get_string(args, "keyrings"), err));
        domain = virDomainDefineXML(connection, xml);
        return domain ? 0 : domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
}

/*
 * Makes libvirt write its in-memory definition to disk. The trigger is a request to remove metadata that no guest has,
 * which changes nothing else. Defining the guest again instead could undo a concurrent change.
 */
static bool try_to_save(virDomain *domain)
{
        return virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, NULL, NULL, "urn:storaged:none",
                                    VIR_DOMAIN_AFFECT_CONFIG) == 0;
}

/*
 * Saves the definition on a full disk, by shrinking the placeholder file `reserve` until the write succeeds. The file
 * shrinks in small steps, because whatever has filled the disk would take any extra space.
 */
static int save(virDomain *domain, const char *reserve, struct storaged_error *err)
{
        struct stat st;

        while (!try_to_save(domain))
                if (stat(reserve, &st) < 0 || st.st_size < RESERVE_STEP ||
                    truncate(reserve, st.st_size - RESERVE_STEP) < 0)
                        return domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
        return 0;
}

/* Points the defined disks to the overlays in `tops`, all at once. libvirt reads their chains from the images. */
static int set_overlays(virDomain *domain, json_object *tops, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &doc, err));
        DISK_EACH (disk, doc) {
                const char *path = json_get_string(tops, xml_get(xml_child(disk, "target"), "dev") ?: "");
                AUTO_JSON *target = JSON_OBJECT(J_STRING("path", path), J_STRING("format", "qcow2"));

                if (path)
                        TRY(disk_xml_set_source(virDomainGetConnect(domain), disk, target, err));
        }
        return domain_store(virDomainGetConnect(domain), doc, err);
}

/* Ejects the media in `slots`, or makes them optional. A startupPolicy that the administrator has set is kept. */
static int make_optional(virDomain *domain, json_object *slots, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &doc, err));
        bool has_changed = false;

        DISK_EACH (disk, doc) {
                xmlNode *source = xml_child(disk, "source");
                const char *action =
                        source ? json_get_string(slots, xml_get(xml_child(disk, "target"), "dev") ?: "") : NULL;

                if (str_eq(action, "eject")) {
                        xml_remove(source);
                        has_changed = true;
                } else if (action && !xml_get(source, "startupPolicy")) {
                        has_changed |= xml_set(source, "startupPolicy", "optional");
                }
        }
        return has_changed ? domain_store(virDomainGetConnect(domain), doc, err) : 0;
}

static const struct {
        const char *name;
        int (*run)(virDomain *domain, struct storaged_error *err);
        bool accepts_none;
} actions[] = {
        { "start", start },

        { "shutdown", shut_down },
        { "kill", destroy, true },

        { "undefine", undefine, true },
        { "autostart-on", enable_autostart },
        { "autostart-off", disable_autostart },
};

int lifecycle_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                  struct storaged_error *err)
{
        AUTO(virDomainFreep) virDomain *domain = NULL;
        int r;

        if (str_eq(op, "define"))
                return define(connection, args, err);
        r = lifecycle_find(connection, args, &domain, err);
        if (str_eq(op, "get") || str_eq(op, "read")) {
                if (r < 0)
                        return r;
                return describe(domain, str_eq(op, "read"), ret, err);
        }
        if (str_eq(op, "read-all")) {
                if (r != 0)
                        return r;
                TRY(describe(domain, true, ret, err));
                TRY(snapshots_read(domain, *ret, err));
                return checkpoints_read(domain, *ret, err);
        }
        if (str_eq(op, "set-history")) {
                if (r != 0)
                        return r;
                TRY(snapshots_replace(domain, args, err));
                return checkpoints_replace(domain, json_get(args, "checkpoints"), err);
        }
        if (str_eq(op, "save")) {
                if (r < 0)
                        return r;
                return save(domain, json_get_string(args, "reserve") ?: "", err);
        }
        if (str_eq(op, "set-overlays")) {
                if (r < 0)
                        return r;
                return set_overlays(domain, json_get(args, "tops"), err);
        }
        if (str_eq(op, "make-optional")) {
                if (r < 0)
                        return r;
                return make_optional(domain, json_get(args, "slots"), err);
        }
        if (str_eq(op, "drop-snapshots")) {
                if (r < 0)
                        return r;
                return snapshots_replace(domain, NULL, err);
        }
        if (str_eq(op, "define-snapshots")) {
                if (r < 0)
                        return r;
                return snapshots_define(domain, args, err);
        }
        if (str_eq(op, "add-snapshots"))
                return r < 0 || virDomainSnapshotNum(domain, 0) != 0 ? r : snapshots_replace(domain, args, err);
        if (str_eq(op, "get-checkpoints")) {
                if (r < 0)
                        return r;
                return checkpoints_read(domain, *ret = json_empty_object(), err);
        }
        if (str_eq(op, "prune-checkpoints")) {
                if (r < 0)
                        return r;
                return checkpoints_prune(domain, json_get(args, "quick"), *ret = json_empty_object(), err);
        }
        if (str_eq(op, "set-checkpoints")) {
                if (r < 0)
                        return r;
                return checkpoints_replace(domain, json_get(args, "checkpoints"), err);
        }
        if (str_eq(op, "add-links") || str_eq(op, "follow-links")) {
                TRY(r);
                TRY(links_check_stored(domain, json_get_string(args, "stored") ?: "", err));
                return str_eq(op, "add-links") ? links_prepare_start(domain, args, err) : links_follow(domain, err);
        }
        for (size_t i = 0; i < ELEMENTSOF(actions); i++) {
                if (!str_eq(actions[i].name, op))
                        continue;
                if (r >= 0)
                        r = actions[i].run(domain, err);
                return r == -ESRCH && actions[i].accepts_none ? 0 : r;
        }
        return error_set(err, -EOPNOTSUPP, "storaged-libvirt has no operation 'domain-%s'", op);
}
