/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-ovf reads an appliance's description (OVF) from standard input, and prints the answer for the API call
 * import-metadata. It is a separate program so that libxml2 parses the input without privileges. Elements are matched
 * by their local names, because OVF 1 and 2 differ mostly in their namespaces.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include <libxml/parser.h>

#include <storaged/error.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"

#define N_ELEMENTS(a) (sizeof(a) / sizeof((a)[0]))
#define ITEMS_MAX 1024
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"

/* The kinds of virtual hardware in OVF: the values of ResourceType in CIM_ResourceAllocationSettingData. */
enum { CPU = 3, MEMORY = 4, IDE = 5, SCSI = 6, ETHERNET = 10, DISK = 17, SATA = 20 };

typedef struct Appliance {
        const char *storage, *volname;
        bool is_archive;
        const xmlNode *envelope, *hardware;
        json_object *answer, *args, *disks, *net, *warnings; /* `answer` owns the other four objects */
        StrBuf boot;
        struct storaged_error err;
} Appliance;

static const xmlNode *find_from(const xmlNode *n, const char *name)
{
        while (n && (n->type != XML_ELEMENT_NODE || !str_eq((const char *) n->name, name)))
                n = n->next;
        return n;
}

static const xmlNode *child(const xmlNode *parent, const char *name)
{
        return parent ? find_from(parent->children, name) : NULL;
}

static const char *text_of(const xmlNode *first)
{
        return first && first->content ? (const char *) first->content : "";
}

/* Returns the text of the child element `name`, or "" if there is none. */
static const char *value(const xmlNode *parent, const char *name)
{
        const xmlNode *n = child(parent, name);

        return text_of(n ? n->children : NULL);
}

static const char *attribute(const xmlNode *n, const char *name)
{
        for (const xmlAttr *a = n ? n->properties : NULL; a; a = a->next)
                if (str_eq((const char *) a->name, name))
                        return text_of(a->children);
        return "";
}

static const xmlNode *child_with(const xmlNode *parent, const char *name, const char *key, const char *wanted)
{
        const xmlNode *n = child(parent, name);

        while (n && !str_eq(attribute(n, key), wanted))
                n = find_from(n->next, name);
        return n;
}

/* Parses a number. Returns 0 if the text is not a number. */
static uint64_t number(const char *text)
{
        uint64_t n;

        return parse_u64(text, &n) >= 0 ? n : 0;
}

/* Converts an amount in `units`, such as "byte * 2^20", to bytes. Returns 0 if the size is unknown. */
static uint64_t to_bytes(const char *amount, const char *units, uint64_t default_unit)
{
        char base[3], exponent[3];
        uint64_t bytes = number(amount);

        if (sscanf(units, " byte * %2[0-9] ^ %2[0-9]", base, exponent) == 2) {
                for (uint64_t i = number(exponent); i > 0; i--)
                        if (__builtin_mul_overflow(bytes, number(base), &bytes))
                                return 0;
                return bytes;
        }
        if (strcasecmp(units, "GigaBytes") == 0)
                default_unit = 1u << 30;
        return !str_eq(units, "byte") && __builtin_mul_overflow(bytes, default_unit, &bytes) ? 0 : bytes;
}

/* Translates an OSType of CIM_OperatingSystem into Proxmox VE's ostype. */
static const char *os_type(uint64_t id)
{
        static const struct {
                unsigned first, last;
                const char *type;
        } rows[] = {
                { 29, 29, "solaris" }, { 36, 36, "l26" },    { 58, 58, "w2k" },     { 67, 67, "wxp" },
                { 69, 70, "w2k3" },    { 71, 72, "wxp" },    { 73, 74, "wvista" },  { 76, 77, "w2k8" },
                { 81, 81, "solaris" }, { 79, 86, "l26" },    { 88, 96, "l26" },     { 97, 98, "l24" },
                { 99, 101, "l26" },    { 103, 103, "win7" }, { 105, 105, "win7" },  { 106, 109, "l26" },
                { 116, 116, "win10" }, { 111, 118, "win8" }, { 119, 121, "win10" }, { 122, 123, "win11" },
        };

        for (size_t i = 0; i < N_ELEMENTS(rows); i++)
                if (id >= rows[i].first && id <= rows[i].last)
                        return rows[i].type;
        return "other";
}

/* Adds the guest's name, reduced to the characters that a host name may have. */
static void add_name(Appliance *a, const xmlNode *system)
{
        const char *given = *value(system, "Name") ? value(system, "Name") : attribute(system, "id");
        char name[256];
        size_t n = 0;

        for (const char *p = given; *p && n < sizeof(name) - 1; p++)
                if (strchr(NAME_CHARACTERS, *p))
                        name[n++] = *p;
                else if (isspace((unsigned char) *p) && n > 0 && name[n - 1] != '-')
                        name[n++] = '-';
        name[n] = '\0';
        JSON_SET(a->args, J_TEXT("name", name));
}

static const char *bus_of(const Appliance *a, const xmlNode *item, unsigned *ret_slots)
{
        const xmlNode *n = child(a->hardware, "Item");
        uint64_t type;

        while (n && !str_eq(value(n, "InstanceID"), value(item, "Parent")))
                n = find_from(n->next, "Item");
        type = number(value(n, "ResourceType"));
        if (type == IDE) {
                *ret_slots = 4;
                return "ide";
        }
        *ret_slots = type == SATA ? 6 : 31;
        return type == SATA ? "sata" : "scsi";
}

/*
 * Picks a free slot for a disk. The address that the OVF gives may be taken already, because all controllers of one
 * kind are mapped to a single bus.
 */
static int pick_slot(Appliance *a, const xmlNode *item, char ret[static 16])
{
        unsigned slots, first;
        const char *bus = bus_of(a, item, &slots);

        first = (unsigned) (number(value(item, "AddressOnParent")) % slots);
        for (unsigned i = 0; i < slots; i++) {
                (void) snprintf(ret, 16, "%s%u", bus, (first + i) % slots);
                if (!json_get(a->disks, ret))
                        return 0;
        }
        return error_set(&a->err, -EINVAL, MSG(HAS_MORE_THAN_DISKS_BUS, "it has more than %u disks on the bus %s"),
                         slots, bus);
}

static void warn(Appliance *a, const char *type, const char *key, const char *text)
{
        json_object *row = json_push_object(a->warnings);

        JSON_SET(row, J_STRING("type", type), J_STRING("key", key), J_TEXT("value", text));
}

static int add_disk(Appliance *a, const xmlNode *item)
{
        const char *id = strrchr(value(item, "HostResource"), '/');
        const xmlNode *disk = id ? child_with(child(a->envelope, "DiskSection"), "Disk", "diskId", id + 1) : NULL;
        const xmlNode *file = child_with(child(a->envelope, "References"), "File", "id", attribute(disk, "fileRef"));
        const char *name = attribute(file, "href");
        uint64_t bytes = to_bytes(attribute(disk, "capacity"), attribute(disk, "capacityAllocationUnits"), 1);
        AUTO(freep) char *volid = NULL;
        AUTO_JSON *row = json_empty_object();
        char slot[16];

        if (!file) {
                warn(a, "left-out", "empty-disk", attribute(disk, "diskId"));
                return 0;
        }
        if (*attribute(disk, "parentRef"))
                warn(a, "left-out", "parent-disk", attribute(disk, "parentRef"));
        if (name[0] == '.' || !name[0] || name[strspn(name, NAME_CHARACTERS "_+= ")])
                return error_set(&a->err, -EINVAL,
                                 MSG(DISK_NOT_PLAIN_NAME_FILE_BESIDE,
                                     "its disk '%.128s' is not the plain name of a file beside it"),
                                 name);
        if (pick_slot(a, item, slot) < 0)
                return a->err.code;
        strbuf_addf(&a->boot, "%s%s", a->boot.len > 0 ? ";" : "order=", slot);
        volid = xasprintf("%s:%s/%s", a->storage, a->is_archive ? a->volname : "import", name);
        JSON_SET(row, J_STRING("volid", volid));
        if (bytes > 0)
                JSON_SET(row, J_UINT("size", bytes));
        JSON_SET(a->disks, J_VALUE(slot, TAKE(row)));
        return 0;
}

static const char *choose_model(const char *given)
{
        if (strcasecmp(given, "vmxnet3") == 0)
                return "vmxnet3";
        return strcasecmp(given, "e1000e") == 0 ? "e1000e" : "e1000";
}

static void add_interface(Appliance *a, const xmlNode *item)
{
        const char *model = choose_model(value(item, "ResourceSubType"));
        AUTO_JSON *row = json_empty_object();
        char slot[16];

        (void) snprintf(slot, sizeof(slot), "net%d", json_object_object_length(a->net));
        JSON_SET(row, J_STRING("model", model));
        JSON_SET(a->net, J_VALUE(slot, TAKE(row)));
}

/*
 * Returns whether the hardware item belongs to the appliance's default deployment option, which OVF uses to offer
 * several sizes. If no option is marked as the default, the first option is used.
 */
static bool is_in_default_size(const Appliance *a, const xmlNode *item)
{
        const xmlNode *sizes = child(a->envelope, "DeploymentOptionSection");
        const xmlNode *marked = child_with(sizes, "Configuration", "default", "true");
        const char *bound = attribute(item, "bound");
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        if (str_eq(bound, "min") || str_eq(bound, "max"))
                return false;
        if (!marked)
                marked = child_with(sizes, "Configuration", "default", "1");
        (void) strlist_split(&ids, attribute(item, "configuration"), " ,");
        return !sizes || ids.n == 0 || strlist_has(&ids, attribute(marked ?: child(sizes, "Configuration"), "id"));
}

static int add_item(Appliance *a, const xmlNode *item)
{
        const char *quantity = value(item, "VirtualQuantity");

        if (!is_in_default_size(a, item))
                return 0;
        switch (number(value(item, "ResourceType"))) {
        case CPU:
                JSON_SET(a->args, J_UINT("cores", number(quantity)));
                return 0;
        case MEMORY:
                JSON_SET(a->args, J_UINT("memory", to_bytes(quantity, value(item, "AllocationUnits"), 1u << 20) >> 20));
                return 0;
        case DISK:
                return add_disk(a, item);
        case ETHERNET:
                add_interface(a, item);
                return 0;
        default:
                if (str_eq(value(item, "ResourceSubType"), "vmware.vtpm"))
                        warn(a, "left-out", "tpm", NULL);
                return 0;
        }
}

/*
 * Returns whether the appliance boots with UEFI. VMware and VirtualBox each have their own element for the firmware.
 * VirtualBox also has the values EFI32, EFI64 and EFIDUAL.
 */
static bool has_efi(const Appliance *a, const xmlNode *system)
{
        const xmlNode *virtualbox = child(child(child(system, "Machine"), "Hardware"), "Firmware");

        return str_eq(attribute(child_with(a->hardware, "Config", "key", "firmware"), "value"), "efi") ||
               str_skip(attribute(virtualbox, "type"), "EFI");
}

static void add_firmware(Appliance *a, const xmlNode *system)
{
        if (!has_efi(a, system))
                return;
        warn(a, "efi-state-lost", "bios", "ovmf");
        JSON_SET(a->args, J_STRING("bios", "ovmf"));
        JSON_SET(a->disks, J_INT("efidisk0", 1));
}

static void begin_answer(Appliance *a)
{
        a->answer = json_tokener_parse("{\"type\":\"vm\",\"create-args\":{},\"disks\":{},\"net\":{},\"warnings\":[]}");
        a->args = json_get(a->answer, "create-args");
        a->disks = json_get(a->answer, "disks");
        a->net = json_get(a->answer, "net");
        a->warnings = json_get(a->answer, "warnings");
        JSON_SET(a->answer, J_STRING("source", a->volname));
        if (a->is_archive)
                JSON_SET(json_push_object(a->warnings), J_STRING("type", "ova-needs-extracting"));
}

static int describe(Appliance *a, const xmlDoc *doc)
{
        const xmlNode *system;
        unsigned n = 0;

        if (!doc || doc->intSubset) /* refuse a DTD, whose entities could refer to local files */
                return error_set(&a->err, -EINVAL,
                                 MSG(NOT_WELL_FORMED_XML_DOCUMENT_TYPE,
                                     "it is not well-formed XML, or has a document type declaration"));
        a->envelope = find_from(doc->children, "Envelope");
        system = child(a->envelope, "VirtualSystem");
        a->hardware = child(system, "VirtualHardwareSection");
        if (!a->hardware)
                return error_set(
                        &a->err, -EINVAL,
                        MSG(NOT_DESCRIBE_EXACTLY_ONE_VIRTUAL, "it does not describe exactly one virtual machine"));
        begin_answer(a);
        add_name(a, system);
        JSON_SET(a->args,
                 J_STRING("ostype", os_type(number(attribute(child(system, "OperatingSystemSection"), "id")))));
        for (const xmlNode *item = a->hardware->children; item; item = item->next) {
                if (item->type != XML_ELEMENT_NODE)
                        continue;
                if (++n > ITEMS_MAX)
                        return error_set(&a->err, -EINVAL, MSG(HAS_MORE_THAN_DEVICES, "it has more than %d devices"),
                                         ITEMS_MAX);
                TRY(add_item(a, item));
        }
        add_firmware(a, system);
        TRY(strbuf_error(&a->boot));
        JSON_SET(a->args, J_TEXT("boot", a->boot.data));
        return 0;
}

int main(int argc, char **argv)
{
        Appliance a = { .err = STORAGED_ERROR_INIT };
        xmlDoc *doc;
        int r;

        if (argc != 4) {
                fprintf(stderr, "storaged-ovf is only run by storaged\n");
                return 2;
        }
        a.storage = argv[1];
        a.volname = argv[2];
        a.is_archive = str_eq(argv[3], "ova");
        doc = xmlReadFd(STDIN_FILENO, NULL, NULL, XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
        r = describe(&a, doc);
        if (r < 0)
                fprintf(stderr, "%s\n", a.err.text[0] ? a.err.text : MSG(OUT_OF_MEMORY, "out of memory"));
        else
                (void) puts(json_text(a.answer));
        xmlFreeDoc(doc);
        strbuf_deinit(&a.boot);
        (void) json_object_put(a.answer);
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
