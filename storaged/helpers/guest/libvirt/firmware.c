/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies a guest's UEFI variables and TPM state. Only files in libvirt's default directories are copied. A file
 * elsewhere may be a volume, which needs no copy.
 */
#include "helpers/guest/libvirt/firmware.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <linux/gfs2_ondisk.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "helpers/guest/libvirt/domain.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/packed.h"
#include "wire/traits.h"

#define TPM_DIRECTORY "/var/lib/libvirt/swtpm/"
#define LUSTRE_MAGIC 0x0bd00bd0
#define GPFS_MAGIC 0x47504653
#define READ_ATTEMPTS 5

enum kind { KIND_NVRAM, KIND_TPM, KIND_MAX };

static const char *const kinds[KIND_MAX] = { "nvram", "tpm" };

typedef struct Files {
        char *paths[KIND_MAX]; /* NULL if the guest has no local file of that kind */
} Files;

static void files_deinit(Files *f)
{
        for (size_t i = 0; i < KIND_MAX; i++)
                free(f->paths[i]);
}

static bool is_cluster_file_system(const struct statfs *st)
{
        static const uint32_t types[] = { NFS_SUPER_MAGIC,   CEPH_SUPER_MAGIC, FUSE_SUPER_MAGIC,
                                          OCFS2_SUPER_MAGIC, GFS2_MAGIC,       CIFS_SUPER_MAGIC,
                                          SMB2_SUPER_MAGIC,  LUSTRE_MAGIC,     GPFS_MAGIC };

        for (size_t i = 0; i < ELEMENTSOF(types); i++)
                if ((uint32_t) st->f_type == types[i])
                        return true;
        return false;
}

/*
 * Returns whether the nodes share the file, or a directory above it, through a mount or a link. A shared file needs no
 * copy, because the copy could only be older than the file.
 */
static bool is_shared(const char *path)
{
        char above[PATH_MAX];
        struct statfs fs;
        struct stat st;

        (void) snprintf(above, sizeof(above), "%s", path);
        while (statfs(above, &fs) < 0) {
                /* A dangling link counts as shared, because it leads into a file system that is not mounted yet. */
                if (lstat(above, &st) == 0)
                        return true;
                if (!strchr(above, '/'))
                        return false;
                *strrchr(above, '/') = '\0';
        }
        return is_cluster_file_system(&fs);
}

/* Finds the file with the UEFI variables. With firmware='efi', libvirt may name the file only while the guest runs. */
static void locate_nvram(const char *root, const xmlNode *domain, char **ret)
{
        const xmlNode *os = xml_child(domain, "os"), *nvram = xml_child(os, "nvram"),
                      *source = xml_child(nvram, "source");
        AUTO(freep)
        char *name = (char *) xmlNodeGetContent(xml_child(domain, "name")), *text = (char *) xmlNodeGetContent(nvram);
        const char *given = source ? xml_get(source, "file") : text;
        const char *path = given ?: "", *file = str_skip(path, NVRAM_DIRECTORY);

        if (str_eq(xml_get(xml_child(os, "loader"), "stateless"), "yes"))
                return;
        if ((!nvram && !str_eq(xml_get(os, "firmware"), "efi")) || !name)
                return;
        if (!source && !*path) {
                *ret = xasprintf("%s" NVRAM_DIRECTORY "%s_VARS.fd", root, name);
                return;
        }
        if (file)
                *ret = xasprintf("%s%s", root, path);
}

static void locate_tpm(const char *root, const xmlNode *domain, char **ret)
{
        const xmlNode *backend = xml_child(xml_child(xml_child(domain, "devices"), "tpm"), "backend");
        AUTO(freep) char *uuid = (char *) xmlNodeGetContent(xml_child(domain, "uuid"));

        if (!str_eq(xml_get(backend, "type"), "emulator") || xml_child(backend, "source") || !uuid)
                return;
        *ret = xasprintf("%s" TPM_DIRECTORY "%s/%s-00.permall", root, uuid,
                         str_eq(xml_get(backend, "version"), "1.2") ? "tpm1.2/tpm" : "tpm2/tpm2");
}

static int locate(const char *root, json_object *args, Files *ret, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;

        TRY(domain_parse(json_get_string(args, "xml") ?: "", &doc, err));
        locate_nvram(root, xmlDocGetRootElement(doc), &ret->paths[KIND_NVRAM]);
        locate_tpm(root, xmlDocGetRootElement(doc), &ret->paths[KIND_TPM]);
        for (size_t i = 0; i < KIND_MAX; i++) {
                AUTO(freep) char *path = TAKE(ret->paths[i]);
                char *real;

                if (!path || is_shared(path))
                        continue;
                real = realpath(path, NULL); /* so that writing the file does not replace a link */
                ret->paths[i] = real ?: TAKE(path);
        }
        return 0;
}

/* Reads and encodes a file. QEMU writes in place, so the content is consistent only if two reads agree. */
static int pack(const char *path, char **ret)
{
        AUTO(freep) char *data = NULL, *again = NULL;
        size_t len = 0, len_again = 0;

        TRY(fs_read_file(path, PACKED_MAX, &data, &len));
        TRY(fs_read_file(path, PACKED_MAX, &again, &len_again));
        return len != len_again || memcmp(data, again, len) != 0 ? -EAGAIN : packed_encode(data, len, ret);
}

int firmware_read(const char *root, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(files_deinit) Files files = { 0 };
        AUTO_JSON *answer = json_empty_object();
        int r = locate(root, args, &files, err);

        for (size_t i = 0; r >= 0 && i < KIND_MAX; i++) {
                const char *before = json_get_string(json_get(args, "firmware"), kinds[i]);
                AUTO(freep) char *text = NULL;

                if (!files.paths[i])
                        continue;
                r = pack(files.paths[i], &text);
                if (r < 0 && r != -ENOENT)
                        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), files.paths[i], strerror(-r));
                if (before && json_get_bool(args, "may-reset", false))
                        before = "";
                JSON_SET(json_ensure(answer, "firmware", json_empty_object), J_STRING(kinds[i], text ?: before));
                r = json_push_unique(json_ensure(answer, "paths", json_array), files.paths[i]);
        }
        *ret = TAKE(answer);
        return r;
}

/*
 * Writes a firmware file. New directories get mode 0711, because swtpm runs as another user. libvirt gives the
 * innermost directory to that user when the guest starts.
 */
static int store(const char *path, const char *data, size_t len)
{
        AUTO(freep) char *copy = xstrdup(path);
        const char *directory = copy ? dirname(copy) : NULL;
        mode_t mask = umask(0);
        int r = directory ? fs_mkdir_p(directory, 0711) : -ENOMEM;
        struct stat st;

        (void) umask(mask);
        if (r >= 0)
                r = TRY(fs_write_atomic(path, data, len, 0600));
        return r >= 0 && (stat(directory, &st) < 0 || chown(path, st.st_uid, st.st_gid) < 0) ? -errno : r;
}

static int unpack(const char *path, const char *text, bool replaces)
{
        AUTO(freep) char *data = NULL, *old = NULL, *aside = NULL;
        size_t len = 0, old_len = 0;
        int r;

        r = fs_read_file(path, PACKED_MAX, &old, &old_len);
        if (r < 0 ? r != -ENOENT : !replaces)
                return r;
        aside = xasprintf("%s.replaced", path);
        if (!*text)
                return old && rename(path, aside) < 0 ? -errno : 0;
        TRY(packed_decode(text, &data, &len));
        if (!old)
                return store(path, data, len);
        if (old_len == len && memcmp(old, data, len) == 0)
                return 0;
        TRY(store(aside, old, old_len));
        return store(path, data, len);
}

int firmware_write(const char *root, json_object *args, struct storaged_error *err)
{
        AUTO(files_deinit) Files files = { 0 };
        int r = TRY(locate(root, args, &files, err));

        for (size_t i = 0; i < KIND_MAX; i++) {
                const char *text = json_get_string(json_get(args, "firmware"), kinds[i]);

                r = files.paths[i] && text ? unpack(files.paths[i], text, json_get_bool(args, "replace", false)) : 0;
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), files.paths[i], strerror(-r));
        }
        return r;
}

/*
 * Copies a guest's UEFI variables to libvirt's directory. The copy's name has a timestamp, because the usual name may
 * belong to the original of a restored guest, or to a renamed guest.
 */
int firmware_copy_nvram(virDomain *domain, const char *root, json_object *args, json_object **ret,
                        struct storaged_error *err)
{
        const char *from = json_get_string(args, "path") ?: "";
        AUTO(freep) char *data = NULL, *to = NULL;
        size_t len = 0;
        int r = fs_read_file(from, PACKED_MAX, &data, &len);

        if (r < 0)
                return r == -ENOENT ? 0 : error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), from, strerror(-r));
        to = xasprintf("%s" NVRAM_DIRECTORY "%s_VARS-%lld.fd", root, virDomainGetName(domain), (long long) time(NULL));
        if (virDomainIsActive(domain) != 0)
                return error_set(err, -EBUSY, MSG(HAS_JUST_STARTED, "it has just been started"));
        r = store(to, data, len);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), to, strerror(-r));
        return (*ret = JSON_OBJECT(J_STRING("path", to + strlen(root)))) ? 0 : -ENOMEM;
}

/* --- backups, which take the files wherever they are */

/* Finds the files. Fails if the guest has such state, but not in a file that a restore could replace. */
static int locate_for_backup(const char *root, const xmlNode *domain, Files *ret, struct storaged_error *err)
{
        const xmlNode *nvram = xml_child(xml_child(domain, "os"), "nvram"), *source = xml_child(nvram, "source");
        const xmlNode *backend = xml_child(xml_child(xml_child(domain, "devices"), "tpm"), "backend");
        AUTO(freep) char *text = (char *) xmlNodeGetContent(nvram);

        locate_nvram(root, domain, &ret->paths[KIND_NVRAM]);
        locate_tpm(root, domain, &ret->paths[KIND_TPM]);
        if (nvram && !ret->paths[KIND_NVRAM])
                ret->paths[KIND_NVRAM] = xstrdup(source ? xml_get(source, "file") : text);
        if (nvram && (!ret->paths[KIND_NVRAM] || path_is_device(ret->paths[KIND_NVRAM])))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(NVRAM_NOT_IN_FILE, "its UEFI variables are not in a file: move them into one"));
        if (str_eq(xml_get(backend, "type"), "emulator") && !ret->paths[KIND_TPM])
                return error_set(err, -EOPNOTSUPP,
                                 MSG(TPM_STATE_ELSEWHERE,
                                     "the state of its TPM is not in libvirt's own directory: move it there"));
        return 0;
}

int firmware_save(const char *root, const xmlNode *domain, json_object *files, struct storaged_error *err)
{
        AUTO(files_deinit) Files found = { 0 };

        TRY(locate_for_backup(root, domain, &found, err));
        for (size_t i = 0; i < KIND_MAX; i++) {
                AUTO(freep) char *text = NULL;
                /* A guest that has never run has no files yet. An active one must have its UEFI variables. */
                const bool may_be_missing = i == KIND_TPM || !xml_get(domain, "id");
                int r = -EAGAIN;

                for (unsigned attempt = 0; found.paths[i] && r == -EAGAIN && attempt < READ_ATTEMPTS; attempt++)
                        r = pack(found.paths[i], &text);
                if (!found.paths[i] || (r == -ENOENT && may_be_missing))
                        continue;
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), found.paths[i], strerror(-r));
                JSON_SET(files, J_STRING(kinds[i], text));
        }
        return 0;
}

/* Points <nvram> to a new file in libvirt's directory. The usual name may belong to another guest. */
static void choose_new_nvram(const char *root, xmlNode *domain)
{
        AUTO(freep) char *name = (char *) xmlNodeGetContent(xml_child(domain, "name"));
        AUTO(freep) char *path = xasprintf("%s" NVRAM_DIRECTORY "%s_VARS.fd", root, name);
        xmlNode *os = xml_child(domain, "os"), *nvram = xml_child(os, "nvram");

        for (unsigned n = 1; fs_exists(path) > 0; n++) {
                free(path);
                path = xasprintf("%s" NVRAM_DIRECTORY "%s_VARS-%u.fd", root, name, n);
        }
        if (!nvram)
                nvram = xml_add(os, "nvram");
        (void) xmlUnsetProp(nvram, BAD_CAST "type");
        xmlNodeSetContent(nvram, NULL);
        alloc_check(xmlAddChild(nvram, xmlNewText(BAD_CAST path + strlen(root))));
}

/* Fails if the TPM has a state on this node that is not `wanted`, which is packed, or NULL for none. */
static int check_tpm_is_free(const char *path, const char *wanted, struct storaged_error *err)
{
        AUTO(freep) char *found = NULL;
        int r = path ? pack(path, &found) : -ENOENT;

        if (r == -ENOENT || (r >= 0 && str_eq(found, wanted)))
                return 0;
        return error_set(err, -EEXIST,
                         MSG(TPM_STATE_IN_THE_WAY,
                             "%s has another state of the guest's TPM: move that file away, or give --name"),
                         path);
}

int firmware_restore(const char *root, xmlNode *domain, json_object *files, bool is_dry_run, struct storaged_error *err)
{
        const xmlNode *os = xml_child(domain, "os");
        AUTO(files_deinit) Files places = { 0 };

        if (xml_child(os, "nvram") || json_get(files, kinds[KIND_NVRAM]))
                choose_new_nvram(root, domain);
        TRY(locate_for_backup(root, domain, &places, err));
        TRY(check_tpm_is_free(places.paths[KIND_TPM], json_get_string(files, kinds[KIND_TPM]), err));
        for (size_t i = 0; !is_dry_run && i < KIND_MAX; i++) {
                const char *text = json_get_string(files, kinds[i]);
                int r = text && places.paths[i] ? unpack(places.paths[i], text, false) : 0;

                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), places.paths[i],
                                         strerror(-r));
        }
        return 0;
}
