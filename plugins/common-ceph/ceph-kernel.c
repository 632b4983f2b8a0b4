/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parameters for the kernel's clients of Ceph (rbd, ceph): the addresses of the monitors, and the name of a key in the
 * kernel's keyring. So the key itself is never in an argument, an option or a file that we write.
 */
#include "common-ceph/ceph-kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/keyctl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/message.h"
#include "common-ceph/ceph-login.h"
#include "common-ceph/ceph-mon.h"
#include "common/sysfs.h"
#include "wire/json-rows.h"

#define MODPROBE_MS 30000
#define MODPROBE_MAX "120s"

/* A module has its directory before it is ready. One that is built in has no state, and modprobe succeeds for it. */
static bool is_loaded(const char *module)
{
        char path[64], state[16];

        (void) snprintf(path, sizeof(path), "/sys/module/%s/initstate", module);
        return sysfs_text(AT_FDCWD, path, state, sizeof(state)) > 0 && strcmp(state, "live") == 0;
}

int ceph_kernel_load(CephCluster *c, const char *module, STORAGED_ERR)
{
        /* In its own session it outlives the deadline of a status call, which is too short on a busy node. */
        const char *argv[] = { "setsid", "--fork", "--wait", "timeout", MODPROBE_MAX, "modprobe", module, NULL };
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
        if (r == -ETIMEDOUT || r == -ECANCELED)
                return error_set(err, r,
                                 MSG(KERNEL_MODULE_STILL_LOADING,
                                     "the kernel module %s is still loading: try again in a moment"),
                                 module);
        return error_set(
                err, -EOPNOTSUPP,
                MSG(CANNOT_LOAD_KERNEL_MODULE, "can't load the kernel module %s (%.300s): install it, or set %s"),
                module, r < 0 ? why.text : result.last_error, strcmp(module, "rbd") == 0 ? "krbd 0" : "fuse 1");
}

int ceph_kernel_give_key(CephCluster *c, StrBuf *options, STORAGED_ERR)
{
        const CephLogin login = ceph_login_get(c, CEPH_FOR_KERNEL);
        char key[CEPH_KEY_MAX] = "", name[256], methods[64] = "";
        unsigned char payload[CEPH_KEY_MAX];
        int r;

        strbuf_addf(options, "name=%s", login.user);
        (void) rados_conf_get(c->rados, "auth_client_required", methods, sizeof(methods));
        r = strstr(methods, "cephx") ? ceph_login_read_key(&login, c->rados, key) : -ENOKEY;
        if (r < 0 && strstr(methods, "none")) /* librados has connected without one, too */
                return 0;
        if (r < 0)
                return error_set(err, -ENOKEY,
                                 "storage '%s': " MSG(KERNEL_CLIENT_NEEDS_KEY_STORAGE,
                                                      "the kernel's client needs the key of client.%s in the storage's "
                                                      "own keyring: set --keyring"),
                                 c->storage, login.user);
        r = ceph_keyring_decode(key, payload, sizeof(payload));
        (void) snprintf(name, sizeof(name), "client.%s", login.user);
        strbuf_addf(options, ",key=%s", name);
        if (r >= 0 && syscall(SYS_add_key, "ceph", name, payload, (size_t) r, KEY_SPEC_PROCESS_KEYRING) < 0)
                r = -errno;
        explicit_bzero(key, sizeof(key));
        explicit_bzero(payload, sizeof(payload));
        if (r < 0 && ceph_login_check_key_type(&login, c->rados, "Linux", err) < 0)
                return -EKEYREJECTED;
        return r < 0 ? error_set(err, r,
                                 "storage '%s': " MSG(KERNEL_REJECTS_KEY, "the kernel rejects the key of %s: %s"),
                                 c->storage, name, strerror(-r))
                     : 0;
}

static void list_monitors(json_object *map, const char *protocol, StrBuf *to)
{
        JSON_EACH (mon, json_get(map, "mons")) {
                json_object *all = json_get(json_get(mon, "public_addrs"), "addrvec");
                const char *address = json_get_string(json_find_row(all, "type", protocol), "addr");

                if (address)
                        strbuf_addf(to, "%s%s", to->len ? "," : "", address);
        }
}

static bool names_only_v1_ports(const CephCluster *c)
{
        char hosts[1024] = "";
        CephMonitors m;

        (void) rados_conf_get(c->rados, "mon_host", hosts, sizeof(hosts));
        ceph_monitors_parse(hosts, &m);
        for (size_t i = 0; i < m.n; i++)
                if (ntohs(((const struct sockaddr_in *) &m.items[i].address[0])->sin_port) != CEPH_PORT_V1)
                        return false;
        return m.n > 0;
}

/* The kernel takes no host names, and speaks one protocol to all monitors. So they come from the cluster's own map. */
int ceph_kernel_monitors(CephCluster *c, const char *options, StrBuf *to, const char **ret_mode, STORAGED_ERR)
{
        const char *chosen = strstr(options, "ms_mode=");
        AUTO_JSON *map = NULL;
        char modes[64] = "";
        bool is_secure;
        int r = ceph_mon(c, &map, err, "mon dump", NULL);

        if (r < 0)
                return r;
        (void) rados_conf_get(c->rados, "ms_client_mode", modes, sizeof(modes));
        is_secure = str_eq(modes, "secure");
        if (chosen ? !str_skip(chosen, "ms_mode=legacy") : is_secure || !names_only_v1_ports(c))
                list_monitors(map, "v2", to);
        *ret_mode = chosen || to->len == 0 ? "" : is_secure ? ",ms_mode=secure" : ",ms_mode=prefer-crc";
        if (to->len == 0)
                list_monitors(map, "v1", to);
        if (strbuf_error(to) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return to->len > 0
                       ? 0
                       : error_set(err, -EPROTONOSUPPORT,
                                   "storage '%s': " MSG(NO_MONITOR_SPEAKS_CEPH_PROTOCOL_V1,
                                                        "no monitor speaks Ceph's protocol v1: set another ms_mode"),
                                   c->storage);
}
