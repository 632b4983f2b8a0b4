/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the Ceph logins of the storage's other clients, such as QEMU and the kernel. They may fail even though
 * storaged's own login works.
 */
#include "base/message.h"
#include "base/try.h"
#include "common-ceph/ceph-kernel.h"
#include "common-ceph/ceph-login.h"
#include "rbd/store.h"

typedef struct Consumer {
        enum ceph_consumer kind;
        const char *name;
        const char *remedy;
} Consumer;

static const Consumer consumers[] = {
        { CEPH_FOR_QEMU, "QEMU", "if the cluster has no authentication, run `pvesm set` with --delete keyring" },
        { CEPH_FOR_KERNEL, "krbd", "give the storage a --keyring that the kernel takes, or set --krbd 0" },
        { CEPH_FOR_PVE_QEMU, "Proxmox VE's QEMU",
          "put the user's key into the keyring that the section [client] of /etc/pve/ceph.conf names" },
        { CEPH_FOR_PVE_RBD, "Proxmox VE's rbd", "pass the user's keyring to `storagectl set` with --keyring" },
};

static bool is_cluster_of_pve(const CephCluster *c)
{
        char keyring[512];

        (void) snprintf(keyring, sizeof(keyring), "%s/etc/pve/priv/ceph.client.admin.keyring", c->host->root);
        return !c->monhost && str_ends_with(c->conf, "/etc/pve/ceph.conf") && access(keyring, F_OK) == 0;
}

static bool is_in_use(const RbdStore *s, enum ceph_consumer kind)
{
        /*
         * Test the kernel's login only if its rbd module is loaded. The operation `status` loads the module, or reports
         * why it can't.
         */
        if (kind == CEPH_FOR_KERNEL)
                return s->is_krbd && access("/sys/bus/rbd", F_OK) == 0;
        if (kind == CEPH_FOR_PVE_RBD)
                return is_cluster_of_pve(&s->cluster);
        return !s->is_krbd && (kind == CEPH_FOR_QEMU || is_cluster_of_pve(&s->cluster));
}

/*
 * Tests the Ceph login of one kind of client, such as QEMU or the kernel. A timeout is not reported, as it says nothing
 * about the login.
 */
static int try_consumer(RbdStore *s, const Consumer *consumer, STORAGED_ERR)
{
        const CephLogin login = ceph_login_get(&s->cluster, consumer->kind);
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf options = STRBUF_INIT;
        int r;

        if (!is_in_use(s, consumer->kind))
                return 0;
        ceph_watch_again(&s->cluster.watch);
        if (consumer->kind == CEPH_FOR_KERNEL)
                r = ceph_kernel_give_key(&s->cluster, &options, &why);
        else
                r = ceph_cluster_try_login(&s->cluster, &login, &why);
        ceph_watch_again(&s->cluster.watch);
        if (r >= 0 || r == -ETIMEDOUT)
                return 0;
        return error_set(err, r, MSG(CANNOT_LOG_CEPH, "%s can't log in to Ceph, so guests can't start: %s"),
                         consumer->name, why.text);
}

int logins_report(RbdStore *s, storaged_finding_fn fn, void *userdata)
{
        for (size_t i = 0; i < sizeof(consumers) / sizeof(consumers[0]); i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (try_consumer(s, &consumers[i], &why) < 0)
                        return fn(userdata, &(struct storaged_finding) { .size = sizeof(struct storaged_finding),
                                                                         .code = "GUEST_LOGIN_FAILS",
                                                                         .severity = "error",
                                                                         .summary = why.text,
                                                                         .action = consumers[i].remedy });
        }
        return 0;
}

static int fail_with_finding(void *err, const struct storaged_finding *f)
{
        return error_set(err, -EACCES, "%s; %s", f->summary, f->action);
}

int rbdstore_try_logins(RbdStore *s, STORAGED_ERR)
{
        STORE_WATCH(s, ACTION_MSG(TO_REACH_POOL, "reach pool '%s'"), s->pool);
        s->cluster.is_stale = true; /* reconnect, as the key may be newer than the connection */
        TRY(store_open(s, err));
        return logins_report(s, fail_with_finding, err);
}
