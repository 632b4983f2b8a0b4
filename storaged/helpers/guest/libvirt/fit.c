/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether a node meets a guest's requirements, before the guest is moved there. libvirt itself finds most of
 * these problems only after the second node has got access to the disks, and some not at all.
 */
#include "helpers/guest/libvirt/fit.h"

#include <libvirt/virterror.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/procfs.h"
#include "base/try.h"
#include "base/vec.h"
#include "helpers/guest/libvirt/definition.h"
#include "helpers/guest/libvirt/pools.h"
#include "helpers/guest/libvirt/secret.h"
#include "helpers/guest/lookup.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define HUGE_PAGES "/sys/kernel/mm/hugepages"

DEFINE_CLEANUP(virNetwork *, virNetworkFree)
DEFINE_CLEANUP(virNWFilter *, virNWFilterFree)
DEFINE_CLEANUP(xmlBuffer *, xmlBufferFree)

static char *get_text(const xmlNode *parent, const char *name)
{
        return (char *) xmlNodeGetContent(xml_child(parent, name));
}

/* The arguments that libvirt needs to report a hypervisor's capabilities. */
typedef struct Machine {
        char *emulator, *type;
        const char *arch, *machine;
} Machine;

static void machine_deinit(Machine *m)
{
        free(m->emulator);
        free(m->type);
}

static Machine machine_of(const xmlNode *root)
{
        const xmlNode *os = xml_child(xml_child(root, "os"), "type");

        return (Machine) { get_text(xml_child(root, "devices"), "emulator"), xstrdup(xml_get(root, "type") ?: ""),
                           xml_get(os, "arch"), xml_get(os, "machine") };
}

/* --- describing the guest's requirements on the source node */

static int add_element(json_object *o, const char *key, xmlNode *node)
{
        AUTO(xmlBufferFreep) xmlBuffer *buffer = xmlBufferCreate();

        if (!buffer || xmlNodeDump(buffer, node->doc, node, 0, 0) < 0)
                return -ENOMEM;
        JSON_SET(o, J_STRING(key, (const char *) xmlBufferContent(buffer)));
        return 0;
}

/* Adds the host's processor model as "cpu". A guest that was given the host's processor may use all of its features. */
static int add_host_cpu(virConnect *connection, const xmlNode *root, json_object *o, struct storaged_error *err)
{
        AUTO(machine_deinit) Machine m = machine_of(root);
        AUTO(freep) char *text = virConnectGetDomainCapabilities(connection, m.emulator, m.arch, m.machine, m.type, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int r = text ? domain_parse(text, &doc, err)
                     : domain_fail(ACTION_MSG(TO_DESCRIBE_PROCESSOR, "describe the processor"), err);
        xmlNode *mode = r < 0 ? NULL : xml_child(xml_child(xmlDocGetRootElement(doc), "cpu"), "mode");

        while (mode && !str_eq(xml_get(mode, "name"), "host-model"))
                mode = xml_next(mode->next, "mode");
        if (!xml_child(mode, "model"))
                return r;
        xmlNodeSetName(mode, BAD_CAST "cpu");
        xml_remove(xml_child(mode, "maxphysaddr"));
        for (xmlNode *f = xml_child(mode, "feature"); f; f = xml_next(f->next, "feature"))
                if (str_eq(xml_get(f, "name"), "invtsc")) /* QEMU hides this feature from guests that can migrate */
                        (void) xmlSetProp(f, BAD_CAST "policy", BAD_CAST "disable");
        return add_element(o, "cpu", mode);
}

int fit_describe(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = virDomainGetXMLDesc(domain, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int r = text ? domain_parse(text, &doc, err)
                     : domain_fail(ACTION_MSG(TO_READ_DEFINITION, "read the definition"), err);
        xmlNode *root = r < 0 ? NULL : xmlDocGetRootElement(doc), *cpu = xml_child(root, "cpu");
        AUTO(freep) char *kib = get_text(root, "currentMemory");

        if (r < 0)
                return r;
        r = TRY(secrets_follow_definition(domain, doc, err));
        if (r > 0) {
                free(text);
                text = xml_to_text(doc);
        }
        *ret = json_empty_object();
        if (text)
                JSON_SET(*ret, J_STRING("xml", text));
        else
                return -ENOMEM;
        if (!xml_get(root, "id"))
                return 0;
        JSON_SET(*ret, J_UINT("memory", strtoull(kib ?: "0", NULL, 10) * 1024));
        if (!cpu)
                return 0;
        if (str_eq(xml_get(cpu, "mode"), "host-passthrough") || str_eq(xml_get(cpu, "mode"), "maximum"))
                return add_host_cpu(virDomainGetConnect(domain), root, *ret, err);
        return xml_child(cpu, "model") ? add_element(*ret, "cpu", cpu) : 0;
}

/* --- checking the guest's requirements on the target node */

/* Returns 1 if the guest is defined on this node, else 0. Fails if another guest has its UUID. */
static int check_uuid(virConnect *connection, const xmlNode *root, struct storaged_error *err)
{
        AUTO(freep) char *name = get_text(root, "name"), *uuid = get_text(root, "uuid");
        AUTO(virDomainFreep) virDomain *by_uuid = virDomainLookupByUUIDString(connection, uuid);

        if (by_uuid && !str_eq(virDomainGetName(by_uuid), name))
                return error_set(err, -EEXIST, MSG(GUEST_HAS_SAME_UUID, "guest %s has the same UUID: undefine it"),
                                 virDomainGetName(by_uuid));
        return by_uuid != NULL;
}

/*
 * Checks the guest's name and UUID for conflicts. An old definition of the same guest is fine, as it will be replaced.
 */
static int check_names(virConnect *connection, const xmlNode *root, struct storaged_error *err)
{
        AUTO(freep) char *name = get_text(root, "name");
        AUTO(virDomainFreep) virDomain *by_name = virDomainLookupByName(connection, name);
        int r = TRY(check_uuid(connection, root, err));

        if (by_name && r == 0)
                return error_set(err, -EEXIST,
                                 MSG(ANOTHER_GUEST_SAME_NAME, "another guest has the same name: rename one of them"));
        if (by_name && virDomainIsActive(by_name) != 0)
                return error_set(err, -EEXIST, MSG(COPY_ACTIVE, "a copy of it is active there"));
        if (by_name && virDomainHasManagedSaveImage(by_name, 0) > 0)
                return error_set(
                        err, -EEXIST,
                        MSG(HAS_OLD_SAVED_MEMORY, "it has old saved memory there: run 'virsh managedsave-remove'"));
        return 0;
}

/* Returns the package, OVMF or swtpm, that the guest needs and the capabilities in `offer` lack, or NULL. */
static const char *find_missing_package(const xmlNode *root, const char *offer)
{
        const xmlNode *backend = xml_child(xml_child(xml_child(root, "devices"), "tpm"), "backend");

        if (str_eq(xml_get(xml_child(root, "os"), "firmware"), "efi") && !strstr(offer, "<value>efi</value>"))
                return "OVMF";
        if (str_eq(xml_get(backend, "type"), "emulator") && strstr(offer, "<tpm ") &&
            !strstr(offer, "<value>emulator</value>"))
                return "swtpm";
        return NULL;
}

static int check_cpu(virConnect *connection, const xmlNode *root, json_object *needs, struct storaged_error *err)
{
        AUTO(machine_deinit) Machine m = machine_of(root);
        AUTO(freep) char *offer = virConnectGetDomainCapabilities(connection, m.emulator, m.arch, m.machine, m.type, 0);
        const char *cpu = json_get_string(needs, "cpu");

        if (!offer)
                return error_set(err, -ENOEXEC, MSG(HYPERVISOR_CANNOT_RUN, "its hypervisor can't run it: %s"),
                                 virGetLastErrorMessage());
        if (!xml_get(root, "id") && find_missing_package(root, offer))
                return error_set(err, -ENOEXEC, MSG(LIBVIRT_NOT_FIND, "libvirt does not find %s: install it"),
                                 find_missing_package(root, offer));
        if (cpu &&
            virConnectCompareHypervisorCPU(connection, m.emulator, m.arch, m.machine, m.type, cpu,
                                           VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE) < 0 &&
            virGetLastErrorCode() == VIR_ERR_CPU_INCOMPATIBLE)
                return error_set(err, -ENOEXEC,
                                 MSG(PROCESSOR_LACKS_FEATURES_GUEST,
                                     "its processor lacks features of the guest's: migrate it offline (%s)"),
                                 virGetLastErrorMessage());
        return 0;
}

/* Checks that the network's bridge exists. libvirt reports a network as active even if its bridge is missing. */
static int check_bridge_of(virNetwork *network, struct storaged_error *err)
{
        AUTO(freep) char *bridge = virNetworkGetBridgeName(network);

        if (bridge && if_nametoindex(bridge) == 0)
                return error_set(err, -ENODEV,
                                 MSG(NO_BRIDGE_NETWORK, "there is no bridge '%s' for the network '%s': create it"),
                                 bridge, virNetworkGetName(network));
        return 0;
}

static int check_networks(virConnect *connection, const xmlNode *root, struct storaged_error *err)
{
        for (xmlNode *i = xml_child(xml_child(root, "devices"), "interface"); i; i = xml_next(i->next, "interface")) {
                const xmlNode *source = xml_child(i, "source");
                const char *name = xml_get(source, "network");
                const char *device = xml_get(source, str_eq(xml_get(i, "type"), "direct") ? "dev" : "bridge");
                AUTO(virNetworkFreep) virNetwork *network = name ? virNetworkLookupByName(connection, name) : NULL;
                const char *rules = xml_get(xml_child(i, "filterref"), "filter");
                AUTO(virNWFilterFreep) virNWFilter *filter = rules ? virNWFilterLookupByName(connection, rules) : NULL;

                if (name && (!network || virNetworkIsActive(network) != 1))
                        return error_set(err, -ENODEV,
                                         MSG(LIBVIRT_NO_ACTIVE_NETWORK,
                                             "libvirt has no active network '%s': create or start it"),
                                         name);
                if (network && check_bridge_of(network, err) < 0)
                        return -ENODEV;
                if (rules && !filter)
                        return error_set(
                                err, -ENODEV,
                                MSG(LIBVIRT_NO_NETWORK_FILTER, "libvirt has no network filter '%s': define it"), rules);
                if (!name && device && if_nametoindex(device) == 0)
                        return error_set(err, -ENODEV,
                                         MSG(NO_BRIDGE_INTERFACE, "there is no bridge or interface '%s': create it"),
                                         device);
        }
        return 0;
}

/*
 * Returns the free bytes in huge pages of the size that the definition gives in KiB, or of all sizes if it gives none.
 */
static uint64_t count_free_huge_pages(const xmlNode *pages)
{
        const uint64_t wanted_kib = strtoull(xml_get(xml_child(pages, "page"), "size") ?: "0", NULL, 10);
        AUTO(strlist_deinit) StrList pools = STRLIST_INIT;
        uint64_t bytes = 0;

        (void) fs_list_dir(HUGE_PAGES, &pools);
        VEC_EACH (pool, &pools) {
                const uint64_t kib = strtoull(str_skip(*pool, "hugepages-") ?: "0", NULL, 10);
                const bool is_usable =
                        kib == wanted_kib || wanted_kib == 0 || xml_next(xml_child(pages, "page")->next, "page");
                AUTO(freep) char *path = xasprintf(HUGE_PAGES "/%s/free_hugepages", *pool), *text = NULL;

                if (is_usable && fs_read_file(path, 4096, &text, NULL) >= 0)
                        bytes += strtoull(text, NULL, 10) * kib * 1024;
        }
        return bytes;
}

static int check_memory(json_object *needs, unsigned long long available, struct storaged_error *err)
{
        unsigned long long needed = json_get_uint(needs, "memory", 0);

        if (available >= needed)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(NEEDS_MIB_MEMORY, "it needs %llu MiB of memory, but only %llu MiB are available"),
                         needed >> 20, available >> 20);
}

static const xmlNode *find_huge_pages(const xmlNode *root)
{
        return xml_child(xml_child(root, "memoryBacking"), "hugepages");
}

/*
 * Checks that enough huge pages are free for the guest. QEMU allocates all of them when it starts, and fails otherwise.
 */
static int check_huge_pages(const xmlNode *root, json_object *needs, struct storaged_error *err)
{
        const xmlNode *pages = find_huge_pages(root);

        return pages ? check_memory(needs, count_free_huge_pages(pages), err) : 0;
}

/*
 * Adds a warning to `answer` if this node lacks ordinary memory for the guest. That is not an error, because the guest
 * may never touch most of its memory.
 */
static void warn_of_memory(const xmlNode *root, json_object *needs, json_object *answer)
{
        const unsigned long long available = procfs_get_memory("MemAvailable:");
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (find_huge_pages(root) || available == 0 || check_memory(needs, available, &why) >= 0)
                return;
        json_array_append(json_ensure(answer, "warnings", json_array), json_string(why.text));
}

int fit_add_qemu_user(virConnect *connection, json_object *o, struct storaged_error *err)
{
        AUTO(freep) char *text = virConnectGetCapabilities(connection);
        const char *dac = text ? strstr(text, "<model>dac</model>") : NULL;
        const char *label = dac ? strstr(dac, "'>+") : NULL;
        char *end = NULL;

        if (!text)
                return domain_fail(ACTION_MSG(TO_DESCRIBE_HOST, "describe the host"), err);
        if (!label)
                return 0;
        JSON_SET(o, J_UINT("uid", strtoul(label + 2, &end, 10)));
        JSON_SET(o, J_UINT("gid", strtoul(end + 1, NULL, 10)));
        return 0;
}

static int check_host(virConnect *connection, xmlDoc *doc, json_object *needs, const char *keyrings,
                      struct storaged_error *err)
{
        const xmlNode *root = xmlDocGetRootElement(doc);

        TRY(check_cpu(connection, root, needs, err));
        TRY(check_networks(connection, root, err));
        TRY(check_huge_pages(root, needs, err));
        TRY(pools_check(connection, doc, err));
        TRY(secrets_store_ours(connection, doc, keyrings, err));
        return secrets_check(connection, doc, err);
}

int fit_check(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err)
{
        json_object *needs = json_get(args, "needs");
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        unsigned long version = 0;

        TRY(domain_parse(json_get_string(needs, "xml") ?: "", &doc, err));
        TRY(check_names(connection, xmlDocGetRootElement(doc), err));
        TRY(check_host(connection, doc, needs, json_get_string(args, "keyrings"), err));
        TRY(definition_check(connection, json_get_string(args, "definition") ?: "", err));
        *ret = json_empty_object();
        warn_of_memory(xmlDocGetRootElement(doc), needs, *ret);
        (void) virConnectGetLibVersion(connection, &version);
        JSON_SET(*ret, J_UINT("libvirt", version));
        return fit_add_qemu_user(connection, *ret, err);
}

/* --- checking whether a guest would boot on this node */

/* The node on which a guest's files and ports are checked. */
typedef struct Host {
        const char *top;
        json_object *inactive; /* the directories of storages that are not mounted, or don't answer */
        bool runs_guest;       /* the guest runs here, so it occupies its own ports and huge pages */
} Host;

/*
 * Whether a file is missing. A dangling link counts as present, because its target may appear when the volume is
 * activated. The lookup does not hang on a dead mount.
 */
static bool is_missing(const char *path)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        struct stat st;

        return lookup_path(path, &found) == -ENOENT && lstat(path, &st) < 0;
}

static int check_file(const Host *h, const char *path, struct storaged_error *err)
{
        AUTO(freep) char *below = NULL;

        if (!path || path[0] != '/')
                return 0;
        JSON_EACH (directory, h->inactive)
                if (str_skip(str_skip(path, json_object_get_string(directory)) ?: "", "/"))
                        return 0;
        below = xasprintf("%s%s", h->top, path);
        if (!is_missing(path) || !is_missing(below))
                return 0;
        return error_set(
                err, -ENOENT,
                MSG(NO_FILE_MOUNT_COPY, "there is no file '%s': mount or copy it there, or take it out of the guest"),
                path);
}

/*
 * Checks that the folder exists in which QEMU will create `path`. libvirt creates the folders in its own directories.
 */
static int check_folder(const Host *h, const char *path, struct storaged_error *err)
{
        AUTO(freep) char *folder = NULL;

        if (!path || path[0] != '/' || strstr(path, "/libvirt/"))
                return 0;
        folder = xasprintf("%.*s", (int) (strrchr(path, '/') - path), path);
        return check_file(h, folder, err);
}

/* Checks that the guest could listen on a numeric address. A host name is skipped, since resolving it may take long. */
static int check_address(const Host *h, const char *address, const char *port, struct storaged_error *err)
{
        const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM };
        const bool is_fixed = !h->runs_guest && strtol(port ?: "0", NULL, 10) > 0;
        AUTO(closep) int fd = -EBADF;
        struct addrinfo *found;
        int r = 0;

        if (!address || getaddrinfo(address, is_fixed ? port : "0", &hints, &found) != 0)
                return 0;
        fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int) { 1 }, sizeof(int)) == 0 &&
            bind(fd, found->ai_addr, found->ai_addrlen) < 0)
                r = -errno;
        freeaddrinfo(found);
        if (r == -EADDRNOTAVAIL)
                return error_set(err, r,
                                 MSG(NOT_HAVE_ADDRESS,
                                     "it does not have the address %s: let the guest listen on 127.0.0.1 or 0.0.0.0"),
                                 address);
        return r == -EADDRINUSE
                       ? error_set(err, r,
                                   MSG(PORT_TAKEN_GIVE_GUEST, "port %s is taken: give the guest another, or autoport"),
                                   port)
                       : 0;
}

/* Checks the files and addresses that a device uses on the host, apart from disks and networks. */
static int check_device(const Host *h, const xmlNode *device, struct storaged_error *err)
{
        const char *type = xml_get(device, "type"), *port = xml_get(device, "port");

        TRY(check_folder(h, xml_get(xml_child(device, "log"), "file"), err));
        TRY(check_address(h, xml_get(xml_child(xml_child(device, "source"), "local"), "address"), NULL, err));
        for (xmlNode *l = xml_child(device, "listen"); l; l = xml_next(l->next, "listen"))
                if (str_eq(xml_get(l, "type"), "address"))
                        TRY(check_address(h, xml_get(l, "address") ?: "127.0.0.1",
                                          str_eq(xml_get(device, "autoport"), "no") ? port : NULL, err));
        for (xmlNode *s = xml_child(device, "source"); s; s = xml_next(s->next, "source")) {
                const bool is_server = str_eq(xml_get(s, "mode"), "bind") || str_eq(xml_get(s, "mode"), "server");

                if (is_server || str_eq(type, "file"))
                        TRY(check_folder(h, xml_get(s, "path"), err));
                else if (str_eq(type, "dev") || str_eq(type, "unix") || str_eq(type, "vhostuser"))
                        TRY(check_file(h, xml_get(s, "path"), err));
                if (is_server)
                        TRY(check_address(h, xml_get(s, "host"), str_eq(type, "tcp") ? xml_get(s, "service") : NULL,
                                          err));
                if (str_eq((const char *) device->name, "filesystem"))
                        TRY(check_file(h, xml_get(s, "dir"), err));
        }
        return 0;
}

/*
 * Checks that each CPU set to which the guest is pinned has a processor that exists here. Checking the first one is
 * enough, because libvirt sorts each set, and needs only one of its processors.
 */
static int check_pins(const xmlNode *domain, struct storaged_error *err)
{
        const char *set = xml_get(xml_child(domain, "vcpu"), "cpuset");
        long highest = strtol(set ?: "0", NULL, 10);

        for (xmlNode *pin = xmlFirstElementChild(xml_child(domain, "cputune")); pin; pin = xmlNextElementSibling(pin))
                highest = MAX(highest, strtol(xml_get(pin, "cpuset") ?: "0", NULL, 10));
        if (highest >= sysconf(_SC_NPROCESSORS_CONF))
                return error_set(
                        err, -ENODEV,
                        MSG(NO_PROCESSOR_CHANGE_GUEST_PINNING, "there is no processor %ld: change the guest's pinning"),
                        highest);
        return 0;
}

static int check_numa(const Host *h, const xmlNode *domain, struct storaged_error *err)
{
        for (xmlNode *m = xmlFirstElementChild(xml_child(domain, "numatune")); m; m = xmlNextElementSibling(m)) {
                const long first = strtol(xml_get(m, "nodeset") ?: "0", NULL, 10);
                char path[64];

                (void) snprintf(path, sizeof(path), "/sys/devices/system/node/node%ld", first);
                if (first > 0 && check_file(h, path, NULL) < 0)
                        return error_set(err, -ENODEV,
                                         MSG(NO_NUMA_NODE, "there is no NUMA node %ld: change the guest's numatune"),
                                         first);
        }
        return 0;
}

/* Checks that the guest's files exist. Disks in /dev are skipped: a volume's device appears only on activation. */
static int check_files(const Host *h, xmlDoc *doc, struct storaged_error *err)
{
        static const char *const names[] = { "loader", "kernel", "initrd", "dtb" };
        const xmlNode *domain = xmlDocGetRootElement(doc);
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(names); i++) {
                AUTO(freep) char *path = get_text(xml_child(domain, "os"), names[i]);

                r = check_file(h, path, err);
        }
        DISK_EACH (disk, doc) {
                const xmlNode *source = xml_child(disk, "source");
                const char *path = xml_get(source, "file") ?: "";

                if (r >= 0 && !str_skip(path, "/dev/") && !str_eq(xml_get(source, "startupPolicy"), "optional"))
                        r = check_file(h, path, err);
        }
        for (xmlNode *d = xmlFirstElementChild(xml_child(domain, "devices")); r >= 0 && d; d = xmlNextElementSibling(d))
                r = check_device(h, d, err);
        return r;
}

static bool is_active(virConnect *connection, const xmlNode *domain)
{
        AUTO(freep) char *uuid = get_text(domain, "uuid");
        AUTO(virDomainFreep) virDomain *here = virDomainLookupByUUIDString(connection, uuid);

        return here && virDomainIsActive(here) != 0;
}

int fit_check_definition(virConnect *connection, const char *root, json_object *args, json_object **ret,
                         struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int r = domain_parse(json_get_string(args, "xml") ?: "", &doc, err);
        xmlNode *domain = r < 0 ? NULL : xmlDocGetRootElement(doc), *cpu = xml_child(domain, "cpu");
        AUTO(freep) char *kib = get_text(domain, "memory");
        const Host h = { root, json_get(args, "inactive"), domain && is_active(connection, domain) };

        if (r < 0)
                return r;
        /* Only a custom CPU model is checked. The other modes adapt to the host when the guest boots. */
        if (str_eq(xml_get(domain, "type"), "kvm") && str_eq(xml_get(cpu, "mode"), "custom") &&
            !str_eq(xml_get(cpu, "check"), "none"))
                TRY(add_element(args, "cpu", cpu));
        if (!h.runs_guest && find_huge_pages(domain))
                JSON_SET(args, J_UINT("memory", strtoull(kib ?: "0", NULL, 10) * 1024));
        TRY(check_uuid(connection, domain, err));
        TRY(check_host(connection, doc, args, json_get_string(args, "keyrings"), err));
        TRY(check_pins(domain, err));
        TRY(check_numa(&h, domain, err));
        TRY(check_files(&h, doc, err));
        *ret = json_empty_object();
        return definition_check_once(connection, args, *ret, err);
}
