/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/export.h"

#include <fcntl.h>
#include <glob.h>
#include <libxml/parser.h>
#include <limits.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "helpers/guest/libvirt/agent.h"
#include "helpers/guest/libvirt/definition.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "helpers/guest/libvirt/grant.h"
#include "helpers/guest/libvirt/scratch.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define PARTIAL ".partial"
#define STATE_MAX (128u << 20)
#define END_POLL_USEC 20000
#define END_POLLS 1500
#define CLIENT_POLLS 100
#define SOCKET_LIST_MAX (64u << 20)

typedef struct Export {
        virDomain *domain;
        const char *root, *directory;
        char uuid[VIR_UUID_STRING_BUFLEN];
        char stamp[24]; /* part of each file name, so that a renamed export never uses a later export's files */
        json_object *args, **ret;
        struct storaged_error *err;
} Export;

/* --- choosing the disks, also for backups (backup.h) */

bool export_takes_disk(const xmlNode *disk)
{
        return xml_child(disk, "source") && (!xml_child(disk, "readonly") || (str_eq(xml_get(disk, "device"), "disk") &&
                                                                              !xml_child(disk, "shareable")));
}

int export_read_xml(virDomain *domain, unsigned flags, xmlDoc **ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;
        xmlNode *next;

        TRY(domain_read_xml(domain, flags, ret, err));
        TRY(domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err));
        for (xmlNode *disk = xml_child(xml_child(xmlDocGetRootElement(*ret), "devices"), "disk"); disk; disk = next) {
                next = xml_next(disk->next, "disk");
                if (xml_child(disk, "readonly") && !disk_xml_find(stored, xml_get(xml_child(disk, "target"), "dev")))
                        xml_remove(disk);
        }
        return 0;
}

bool export_is_encrypted(const xmlNode *disk)
{
        LAYER_EACH (layer, (xmlNode *) disk)
                if (xml_child(layer, "encryption") || xml_child(xml_child(layer, "source"), "encryption"))
                        return true;
        return false;
}

int export_check_disk(virDomain *domain, const xmlNode *disk, struct storaged_error *err)
{
        if (str_eq(xml_get(disk, "device"), "lun") || xml_child(disk, "shareable"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(DISK_SHARED_OR_PASSED,
                                     "its disk %s is shared or passed through: back it up from inside the guest"),
                                 xml_get(xml_child(disk, "target"), "dev") ?: "");
        if (export_is_encrypted(disk))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(DISK_ENCRYPTED_AND_RUNNING,
                                     "its disk %s is encrypted, and a copy through QEMU would be "
                                     "plain text: stop the guest, and run `pvesm guest backup`"),
                                 xml_get(xml_child(disk, "target"), "dev") ?: "");
        return virDomainIsActive(domain) != 0 ? domain_check_nbd(virDomainGetConnect(domain), disk, err) : 0;
}

/* --- creating and removing the files in the export directory */

static int add_file(const Export *x, const char *name, const char *data, size_t len)
{
        AUTO(freep) char *path = NULL;
        AUTO(closep) int fd = -EBADF;

        path = xasprintf("%s/%s" PARTIAL, x->directory, name);
        fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd >= 0)
                errno = ENOSPC; /* reported for a short write, which sets no errno */
        if (fd < 0 || write(fd, data, len) != (ssize_t) len || fsync(fd) < 0)
                return error_set(x->err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), path);
        return 0;
}

static int add_copy(const Export *x, const char *from, const char *name)
{
        AUTO(freep) char *data = NULL;
        size_t len = 0;
        int r = fs_read_file(from, STATE_MAX, &data, &len);

        return r < 0 ? error_set(x->err, r, MSG(CANNOT_READ, "can't read %s: %s"), from, strerror(-r))
                     : add_file(x, name, data, len);
}

static int add_firmware(const Export *x, xmlDoc *doc)
{
        xmlNode *nvram = xml_child(xml_child(xmlDocGetRootElement(doc), "os"), "nvram");
        AUTO(freep) char *text = (char *) xmlNodeGetContent(nvram), *copy = NULL, *pattern = NULL;
        AUTO(globfree) glob_t states = { 0 };
        const char *file = xml_get(xml_child(nvram, "source"), "file") ?: text;
        int r;

        copy = xasprintf("%s/" NVRAM_EXPORTED "%s", x->directory, x->stamp);
        pattern = xasprintf("%s/var/lib/libvirt/swtpm/%s/tpm*/*.permall", x->root, x->uuid);
        if (glob(pattern, 0, NULL, &states) == 0) {
                TRY(add_copy(x, states.gl_pathv[0], strrchr(states.gl_pathv[0], '/') + 1));
                JSON_SET(*x->ret, J_STRING("tpm", states.gl_pathv[0]));
        }
        if (!nvram)
                return 0;
        r = add_copy(x, file ?: "", strrchr(copy, '/') + 1);
        (void) xmlUnsetProp(nvram, BAD_CAST "type");
        xmlNodeSetContent(nvram, NULL);
        return r < 0 || xmlAddChild(nvram, xmlNewText(BAD_CAST copy)) ? r : -ENOMEM;
}

static int add_disk(const Export *x, xmlNode *disk)
{
        const char *target = xml_get(xml_child(disk, "target"), "dev") ?: "";
        AUTO(freep) char *path = xasprintf("%s/%s-%s.qcow2", x->directory, target, x->stamp);
        AUTO_JSON *copy = JSON_OBJECT(J_STRING("path", path), J_STRING("format", "qcow2"));

        TRY(json_push_unique(json_ensure(*x->ret, "disks", json_array), target));
        TRY(export_check_disk(x->domain, disk, x->err));
        TRY(disk_xml_set_source(NULL, disk, copy, x->err));
        return add_file(x, strrchr(path, '/') + 1, "", 0);
}

static int op_discard(const Export *x)
{
        AUTO(closep) int dir = open(x->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) fs_list_dir(x->directory, &names);
        VEC_EACH (name, &names)
                if (str_ends_with(*name, PARTIAL))
                        (void) unlinkat(dir, *name, 0);
        return 0;
}

static int create_files(const Export *x)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        AUTO(freep) char *text = NULL;

        TRY(export_read_xml(x->domain, VIR_DOMAIN_XML_MIGRATABLE | VIR_DOMAIN_XML_SECURE, &doc, x->err));
        DISK_EACH (disk, doc)
                if (export_takes_disk(disk))
                        TRY(add_disk(x, disk));
                else if (str_eq(xml_get(disk, "device"), "cdrom") && xml_get(xml_child(disk, "source"), "file"))
                        alloc_check(xml_set(xml_child(disk, "source"), "startupPolicy", "optional"));
        definition_renew_generation_id(xmlDocGetRootElement(doc));
        TRY(add_firmware(x, doc));
        text = xml_to_text(doc);
        return text ? add_file(x, EXPORT_DEFINITION, text, strlen(text)) : -ENOMEM;
}

static int op_prepare(const Export *x)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = mkdir(x->directory, 0755) < 0 && errno != EEXIST ? -errno : fs_list_dir(x->directory, &names);

        if (r < 0)
                return error_set(x->err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), x->directory, strerror(-r));
        if (names.n > 0)
                return error_set(x->err, -ENOTEMPTY,
                                 MSG(NOT_EMPTY_CHOOSE_NEW_DIRECTORY, "%s is not empty: choose a new directory"),
                                 x->directory);
        *x->ret = JSON_OBJECT(J_STRING("stamp", x->stamp));
        r = create_files(x);
        if (r < 0 && r != -EEXIST) /* with -EEXIST, the files belong to another export */
                (void) op_discard(x);
        return r;
}

static bool publish(int dir, const char *partial)
{
        AUTO(freep) char *name = xstrndup(partial, strlen(partial) - strlen(PARTIAL));
        AUTO(closep) int fd = openat(dir, partial, O_RDONLY | O_CLOEXEC);

        return name && fd >= 0 && fsync(fd) == 0 && renameat(dir, partial, dir, name) == 0 &&
               (fsync(dir) == 0 || errno == EINVAL);
}

/* Tries to give QEMU access to an exported file. A failure is ignored, since the backup is still worth having. */
static void grant_file(const Export *x, const char *name)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *path = NULL, *disk = xstrndup(name, strcspn(name, "-"));
        path = xasprintf("%s/%s", x->directory, name);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", path), J_STRING("disk", disk));

        (void) grant_disk(x->domain, x->root, args, &ignored);
}

static int op_commit(const Export *x)
{
        AUTO(closep) int dir = open(x->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        bool is_done = dir >= 0 && fs_list_dir(x->directory, &names) >= 0;

        VEC_EACH (name, &names)
                if (str_ends_with(*name, ".qcow2" PARTIAL) || str_skip(*name, NVRAM_EXPORTED))
                        grant_file(x, *name);
        VEC_EACH (name, &names)
                if (is_done && str_ends_with(*name, PARTIAL) && !str_skip(*name, EXPORT_DEFINITION))
                        is_done = publish(dir, *name);
        return is_done && publish(dir, EXPORT_DEFINITION PARTIAL)
                       ? 0
                       : error_set(x->err, -EIO, MSG(CANNOT_WRITE, "can't write %s: %m"), x->directory);
}

/* --- starting and ending libvirt's backup job */

static bool describe_disk(const Export *x, const char *target, xmlNode *list)
{
        AUTO(freep) char *path = scratch_name_file(x->root, x->args, x->uuid, target);
        xmlNode *disk = xml_add(list, "disk");

        return xml_set(disk, "name", target) && xml_set(disk, "type", "file") &&
               xml_set(xml_add(disk, "scratch"), "file", path);
}

static int op_scratch(const Export *x)
{
        return scratch_create(x->domain, x->root, x->uuid, x->args, x->err);
}

/* Chooses a path for the NBD socket in the guest's private directory, where AppArmor and SELinux let QEMU create it. */
static int name_socket(const Export *x, char **ret)
{
        AUTO(globfree) glob_t found = { 0 };
        char pattern[PATH_MAX];
        uint64_t newest_ns = 0;
        size_t newest = 0;

        (void) snprintf(pattern, sizeof(pattern), "%s/var/lib/libvirt/qemu/domain-%u-*", x->root,
                        virDomainGetID(x->domain));
        if (glob(pattern, 0, NULL, &found) != 0)
                return error_set(x->err, -ENOENT, MSG(CANNOT_READ, "can't read %s: %s"), pattern, strerror(ENOENT));
        /*
         * Take the newest directory, because a crash of the host leaves behind the directories of other guests that had
         * the same domain id.
         */
        for (size_t i = 0; i < found.gl_pathc; i++) {
                FsSeen seen = { 0 };

                if (fs_look(found.gl_pathv[i], &seen) >= 0 && seen.mtime_ns > newest_ns) {
                        newest_ns = seen.mtime_ns;
                        newest = i;
                }
        }
        *ret = xasprintf("%s/nbd", found.gl_pathv[newest]);
        return 0;
}

static int op_begin(const Export *x)
{
        AUTO(xmlFreeDocp)
        xmlDoc *doc = xmlReadDoc(BAD_CAST "<domainbackup mode='pull'><server transport='unix'/><disks/></domainbackup>",
                                 NULL, NULL, 0);
        AUTO(freep) char *socket = NULL, *text = NULL;
        xmlNode *backup = xmlDocGetRootElement(doc);
        int r;

        TRY(name_socket(x, &socket));
        JSON_EACH (target, json_get(x->args, "disks"))
                if (!describe_disk(x, json_object_get_string(target), xml_child(backup, "disks")))
                        return -ENOMEM;
        if (!xml_set(xml_child(backup, "server"), "socket", socket + strlen(x->root)) || !(text = xml_to_text(doc)))
                return -ENOMEM;
        r = virDomainBackupBegin(x->domain, text, NULL, VIR_DOMAIN_BACKUP_BEGIN_REUSE_EXTERNAL) < 0
                    ? domain_fail(ACTION_MSG(TO_START_COPY, "start the copy"), x->err)
                    : 0;
        if (json_get(x->args, "frozen") && agent_thaw(x->domain, FREEZE_CERTAIN, x->err) < 0)
                r = x->err->code;
        *x->ret = JSON_OBJECT(J_STRING("socket", socket));
        return r;
}

/* Returns libvirt's description of the running backup if storaged has begun it, or else NULL. */
static char *describe_our_backup(virDomain *domain)
{
        AUTO(freep) char *backup = virDomainBackupGetXMLDesc(domain, 0);

        return backup && strstr(backup, "/" SCRATCH_PREFIX) ? TAKE(backup) : NULL;
}

static bool is_in_our_backup(virDomain *domain)
{
        AUTO(freep) char *backup = describe_our_backup(domain);

        return backup != NULL;
}

/* The kernel lists a socket's path once for its listener, and once for each connection. */
static bool has_clients(const char *socket)
{
        AUTO(freep) char *sockets = NULL, *ending = xasprintf(" %s\n", socket);

        if (fs_read_file("/proc/net/unix", SOCKET_LIST_MAX, &sockets, NULL) < 0)
                return true;
        const char *first = strstr(sockets, ending);
        return first && strstr(first + 1, ending);
}

/*
 * QEMU 7.2 and its guest hang for good if the NBD server is stopped during a client's handshake. So no new client may
 * connect, and the others get time to leave. One that stays is held up by its storage, after its handshake.
 */
static void dismiss_clients(const Export *x, const char *backup)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = xmlReadDoc(BAD_CAST backup, NULL, NULL, 0);
        const char *socket = xml_get(xml_child(xmlDocGetRootElement(doc), "server"), "socket");

        if (!socket)
                return;
        AUTO(freep) char *path = xasprintf("%s%s", x->root, socket);
        (void) unlink(path); /* an earlier attempt may have removed it */
        for (unsigned n = 0; n < CLIENT_POLLS && has_clients(socket); n++)
                (void) usleep(END_POLL_USEC);
}

/* Waits until the backup is gone, because QEMU may write to the scratch files until then. */
static int op_end(const Export *x)
{
        AUTO(freep) char *backup = describe_our_backup(x->domain);

        if (backup) {
                dismiss_clients(x, backup);
                if (virDomainAbortJob(x->domain) < 0)
                        return domain_fail(ACTION_MSG(TO_END_IT, "end it"), x->err);
        }
        if (json_get(x->args, "thaw"))
                TRY(agent_thaw(x->domain, agent_read_freezing(x->args), x->err));
        for (unsigned n = 0; is_in_our_backup(x->domain); n++) {
                if (n == END_POLLS)
                        return error_set(x->err, -EBUSY,
                                         MSG(BACKUP_STILL_ENDING, "libvirt is still ending the backup"));
                (void) usleep(END_POLL_USEC);
        }
        return 0;
}

int export_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err)
{
        static const struct {
                const char *name;
                int (*run)(const Export *x);
        } ops[] = {
                { "prepare", op_prepare }, { "begin", op_begin },   { "end", op_end },
                { "arm", op_scratch },     { "commit", op_commit }, { "discard", op_discard },
        };
        Export x = { domain, root, json_get_string(args, "directory") ?: "", .args = args, .ret = ret, .err = err };
        const time_t now = time(NULL);

        (void) strftime(x.stamp, sizeof(x.stamp), "%Y%m%d-%H%M%S", localtime_r(&now, &(struct tm) { 0 }));
        if (virDomainGetUUIDString(domain, x.uuid) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        for (size_t i = 0; i < ELEMENTSOF(ops); i++)
                if (str_eq(ops[i].name, op))
                        return ops[i].run(&x);
        return error_set(err, -EOPNOTSUPP, MSG(STORAGED_LIBVIRT_NO_OPERATION, "storaged-libvirt has no operation '%s'"),
                         op);
}
