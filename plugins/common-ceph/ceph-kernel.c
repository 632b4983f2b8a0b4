/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parameters for the kernel's clients of Ceph (rbd, ceph): the addresses of the monitors, and the name of a key in the
 * kernel's keyring. So the key itself is never in an argument, an option or a file that we write.
 */
#include "common-ceph/ceph-kernel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/keyctl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common-ceph/ceph-keyring.h"
#include "common-ceph/ceph-monitors.h"
#include "common/sysfs.h"

#define TEXT_MAX 8192
#define MODPROBE_MS 30000

/* A module has its directory before it is ready. One that is built in has no state, and modprobe succeeds for it. */
static bool is_loaded(const char *module)
{
        char path[64], state[16];

        (void) snprintf(path, sizeof(path), "/sys/module/%s/initstate", module);
        return sysfs_text(AT_FDCWD, path, state, sizeof(state)) > 0 && strcmp(state, "live") == 0;
}

int ceph_kernel_load(CephCluster *c, const char *module, STORAGED_ERR)
{
        const char *argv[] = { "modprobe", module, NULL };
        const struct storaged_proc proc = {
                .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = MODPROBE_MS
        };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (is_loaded(module))
                return 0;
        r = c->host->proc_run(c->host->handle, &proc, &result, &why);
        free(result.out);
        if (r >= 0 && result.status == 0)
                return 0;
        return error_set(err, -EOPNOTSUPP, "can't load the kernel module %s (%.300s): install it, or set %s", module,
                         r < 0 ? why.text : result.last_error, strcmp(module, "rbd") == 0 ? "krbd 0" : "fuse 1");
}

/* The key of the cluster's user, from a keyring or from a file with only the key. */
static int find_key(const CephCluster *c, const char *path, char text[static TEXT_MAX], char key[static CEPH_KEY_MAX])
{
        AUTO(fclosep) FILE *f = fopen(path, "re");
        size_t n = f ? fread(text, 1, TEXT_MAX - 1, f) : 0;

        text[n] = '\0';
        if (!f)
                return -errno;
        if (!c->is_key_alone)
                return ceph_keyring_find(text, c->user, key, CEPH_KEY_MAX);
        n = strcspn(text, " \t\r\n");
        if (n == 0 || n >= CEPH_KEY_MAX)
                return -ENOKEY;
        memcpy(key, text, n);
        key[n] = '\0';
        return 0;
}

/* Stores the key under the user's name, and replaces an older one. */
int ceph_kernel_give_key(CephCluster *c, STORAGED_ERR)
{
        char text[TEXT_MAX] = "", key[CEPH_KEY_MAX] = "", name[256], paths[1024] = "";
        unsigned char payload[CEPH_KEY_MAX];
        char *rest = NULL;
        int r = -ENOKEY;

        if (c->keyring)
                (void) snprintf(paths, sizeof(paths), "%s", c->keyring);
        else if (c->rados) /* ceph.conf may name several files */
                (void) rados_conf_get(c->rados, "keyring", paths, sizeof(paths));
        for (char *path = strtok_r(paths, ",", &rest); path && r < 0; path = strtok_r(NULL, ",", &rest))
                r = find_key(c, path, text, key);
        if (r < 0)
                return error_set(err, -ENOKEY,
                                 "storage '%s': the kernel's client needs the key of client.%s in the storage's own "
                                 "keyring: set --keyring",
                                 c->storage, c->user);
        r = ceph_keyring_decode(key, payload, sizeof(payload));
        (void) snprintf(name, sizeof(name), "client.%s", c->user);
        if (r >= 0 && syscall(SYS_add_key, "ceph", name, payload, (size_t) r, KEY_SPEC_PROCESS_KEYRING) < 0)
                r = -errno;
        explicit_bzero(text, sizeof(text));
        explicit_bzero(key, sizeof(key));
        explicit_bzero(payload, sizeof(payload));
        return r < 0 ? error_set(err, r, "storage '%s': the kernel rejects the key of %s: %s", c->storage, name,
                                 strerror(-r))
                     : 0;
}

/* The kernel only accepts addresses. For v2 ports it needs an option to use that protocol. */
int ceph_kernel_monitors(CephCluster *c, char *ret, size_t size, bool *ret_is_v2, STORAGED_ERR)
{
        char hosts[1024] = "";
        CephMonitors m;
        size_t n = 0;

        (void) rados_conf_get(c->rados, "mon_host", hosts, sizeof(hosts));
        ceph_monitors_parse(hosts, &m);
        *ret_is_v2 = false;
        for (size_t i = 0; i < m.n && n < size; i++) {
                const struct sockaddr_in *v4 = (const struct sockaddr_in *) &m.items[i].address[0];
                const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *) v4;
                char ip[INET6_ADDRSTRLEN] = "";
                bool is_v6 = v4->sin_family == AF_INET6;

                (void) inet_ntop(v4->sin_family, is_v6 ? (const void *) &v6->sin6_addr : &v4->sin_addr, ip, sizeof(ip));
                *ret_is_v2 |= ntohs(v4->sin_port) != 6789;
                n += (size_t) snprintf(ret + n, size - n, is_v6 ? "%s[%s]:%u" : "%s%s:%u", n ? "," : "", ip,
                                       (unsigned) ntohs(v4->sin_port));
        }
        return m.n == 0 || n >= size
                       ? error_set(err, -EINVAL,
                                   "storage '%s': the kernel's client needs IP addresses of monitors, not '%s'",
                                   c->storage, hosts)
                       : 0;
}
