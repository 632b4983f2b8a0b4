/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts exports with mount.nfs of nfs-common. To find out what is mounted, it only compares texts in the kernel's
 * mount table, because accessing a mount of a dead server would block.
 */
#include "nfs/nfs-mount.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "base/str.h"

static size_t length_without_slashes(const char *s)
{
        size_t n = strlen(s);

        while (n > 1 && s[n - 1] == '/')
                n--;
        return n;
}

static bool is_same_export(const char *a, const char *b)
{
        size_t n = length_without_slashes(a), m = length_without_slashes(b);

        return n == m && memcmp(a, b, n) == 0;
}

uint32_t mount_version(const MountInfo *m)
{
        return strcmp(m->type, "nfs4") == 0 ? 4 : strcmp(m->type, "nfs") == 0 ? 3 : 0;
}

bool mount_is_of_export(const MountInfo *m, const char *export_path)
{
        const char *mounted = strstr(m->source, ":/");

        return mounted && mount_version(m) && is_same_export(mounted + 1, export_path);
}

bool mount_is_of(const MountInfo *m, const Server *s, const char *export_path)
{
        AUTO(freep) char *wanted = server_source(s, export_path);

        if (!wanted || !mount_is_of_export(m, export_path))
                return false;
        if (is_same_export(m->source, wanted))
                return true;
        for (size_t i = 0; i < s->remote.n_addrs; i++)
                if (strcmp(m->addr, s->remote.addrs[i].text) == 0)
                        return true;
        return false;
}

int mount_check_client(const char *filesystems, const char *modules_dir, uint32_t version, STORAGED_ERR)
{
        char path[4096];

        if ((version != 4 && mount_file_has_word(filesystems, "nfs")) ||
            (version != 3 && mount_file_has_word(filesystems, "nfs4")))
                return 0;
        /* The module needn't be loaded: the first mount does that. nfsv3 and nfsv4 belong to nfs. */
        (void) snprintf(path, sizeof(path), "%s/modules.dep", modules_dir);
        if (mount_file_has_word(path, version == 3 ? "nfsv3.ko" : version == 4 ? "nfsv4.ko" : "nfs.ko"))
                return 0;
        return error_set(err, -EOPNOTSUPP,
                         MSG(KERNEL_NO_NFS_CLIENT,
                             "this kernel has no NFS%s client (%s is not in /proc/filesystems, and there is no module "
                             "for it): load the nfs module, or use a kernel with CONFIG_NFS_FS"),
                         version == 3   ? "v3"
                         : version == 4 ? "v4"
                                        : "",
                         version == 4 ? "nfs4" : "nfs");
}

/*
 * Reads the export's root with both addresses: file system, file number and the time of the last change in nanoseconds
 * are only equal for the same directory. It may change between the two requests, so we try again.
 */
#define TRIES 3

static bool is_same_change(const struct nfs_stat_64 *a, const struct nfs_stat_64 *b)
{
        return a->nfs_ctime == b->nfs_ctime && a->nfs_ctime_nsec == b->nfs_ctime_nsec && a->nfs_mtime == b->nfs_mtime &&
               a->nfs_mtime_nsec == b->nfs_mtime_nsec;
}

bool same_export(Link *ours, const char *options, const MountInfo *m)
{
        const char *colon = strstr(m->source, ":/");
        AUTO(server_deinit) Server s = { 0 };
        Link theirs = LINK_INIT(&s, colon ? colon + 1 : NULL);
        char root[] = "/";
        bool is_same = false;

        if (!colon || !m->addr[0] || server_init(&s, ours->server->remote.host, m->addr, options, NULL) < 0)
                return false;
        if (!mount_is_of_export(m, ours->export_path))
                link_prefer(ours, mount_version(m));
        link_prefer(&theirs, ours->nfs ? ours->version : ours->preferred);
        for (unsigned i = 0; i < TRIES && !is_same; i++) {
                LinkStat a = { .path = root }, b = { .path = root };

                if (link_stat_many(ours, &a, 1) < 0 || link_stat_many(&theirs, &b, 1) < 0 || a.status < 0 ||
                    b.status < 0 || a.st.nfs_ino != b.st.nfs_ino || a.st.nfs_dev != b.st.nfs_dev)
                        break;
                is_same = is_same_change(&a.st, &b.st);
        }
        link_deinit(&theirs);
        return is_same;
}

/*
 * --- options
 *
 * Changed options take effect at the next mount. To find out whether a mount uses the old ones, we only compare options
 * that the kernel neither negotiates (rsize) nor omits (nconnect=1, bg).
 */

/* "4" matches 4.0, 4.1 and 4.2. */
static bool has_version(const char *list, const char *version, size_t n)
{
        static const char *const minors[] = { "", ".0", ".1", ".2" };
        char text[32];

        for (size_t i = 0; i < sizeof(minors) / sizeof(minors[0]); i++) {
                (void) snprintf(text, sizeof(text), "vers=%.*s%s", (int) n, version, minors[i]);
                if (mount_has_option(list, text, strlen(text)))
                        return true;
        }
        return false;
}

static bool is_comparable(const char *option, size_t n)
{
        static const char *const words[] = { "hard", "soft", "softerr", "ro", "noatime", "nodiratime", "noac" };
        static const char *const keys[] = { "timeo=", "retrans=", "proto=" };

        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                if (strlen(words[i]) == n && memcmp(words[i], option, n) == 0)
                        return true;
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (strncmp(option, keys[i], strlen(keys[i])) == 0)
                        return true;
        return false;
}

bool options_find_missing(const char *wanted, const char *mounted, char *ret, size_t size)
{
        static const char *const versions[] = { "vers=", "nfsvers=", "v" };

        for (const char *p = wanted; *p; p += *p == ',') {
                size_t n = strcspn(p, ","), k = 0;
                bool is_there = !is_comparable(p, n) || mount_has_option(mounted, p, n);

                for (size_t i = 0; k == 0 && i < sizeof(versions) / sizeof(versions[0]); i++)
                        if (strncmp(p, versions[i], strlen(versions[i])) == 0 && p[strlen(versions[i])] >= '0' &&
                            p[strlen(versions[i])] <= '9')
                                k = strlen(versions[i]);
                if (k > 0)
                        is_there = has_version(mounted, p + k, n - k);
                if (!is_there) {
                        (void) snprintf(ret, size, "%.*s", (int) n, p);
                        return true;
                }
                p += n;
        }
        return false;
}

/* --- mounting */

/* By default mount.nfs retries for two minutes; here the caller decides whether to retry. */
static char *mount_options(const char *options)
{
        bool has_retry = options && (strncmp(options, "retry=", 6) == 0 || strstr(options, ",retry="));
        char *text = NULL;

        (void) str_printf(&text, "%s%s%s", options ? options : "", options && options[0] && !has_retry ? "," : "",
                          has_retry ? "" : "retry=0");
        return text;
}

typedef struct NfsPlan {
        MountPlan plan;
        const char *options;
} NfsPlan;

/* mount.nfs has one exit status for all failures. */
int mount_get_refusal(const char *text)
{
        if (strstr(text, "access denied by server") || strstr(text, "reason given by server: Permission denied"))
                return -EACCES;
        return strstr(text, "reason given by server: No such file") ? -ENOENT : 0;
}

static int mount_nfs(const MountPlan *plan, const char *path, STORAGED_ERR)
{
        AUTO(freep) char *all = mount_options(((const NfsPlan *) plan)->options);

        if (!all)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (access("/sbin/mount.nfs", X_OK) < 0)
                return error_set(err, -ENOENT,
                                 PUBLIC_MSG(NFS_NO_HELPER, "/sbin/mount.nfs is missing: install nfs-common"));
        return mount_with_libmount(path, plan, "nfs", all, err);
}

int nfs_mount_make(const char *path, const char *source, const char *options, bool may_create, STORAGED_ERR)
{
        const NfsPlan p = { { .source = source, .has_helper = true, .mount = mount_nfs }, options };

        return mount_make(path, &p.plan, may_create, err);
}
