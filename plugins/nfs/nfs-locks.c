/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks an NFSv3 server's lock service by looking it up as the kernel does. We don't take a test lock, because without
 * the service that call would hang, and could not be cancelled.
 */
#include "nfs/nfs-locks.h"

#include "base/message.h"
#include "base/try.h"
#include "nfs/nfs-mount.h"

enum { LOCKD_PROGRAM = 100021, LOCKD_VERSION = 4, STATD_PROGRAM = 100024, STATD_VERSION = 1 };

bool locks_need_service(const MountInfo *m)
{
        static const char *const exempt[] = { "nolock", "local_lock=all", "local_lock=posix", "proto=udp",
                                              "proto=udp6" };

        for (size_t i = 0; i < sizeof(exempt) / sizeof(exempt[0]); i++)
                if (mount_has_option(m->options, exempt[i], strlen(exempt[i])))
                        return false;
        return mount_version(m) == 3;
}

int locks_check_service(Server *s, uint64_t deadline_ms, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const RemoteAddr *addr = NULL;
        uint16_t port = 0;
        int r = TRY(portmap_lookup(s, LOCKD_PROGRAM, LOCKD_VERSION, deadline_ms, &port, err));

        if (r == 0)
                r = remote_connect(&s->remote, port, "lockd", deadline_ms, &addr, &why);
        if (r == PORTMAP_E_ABSENT || r == -ECONNREFUSED)
                return error_set(err, -ENOLCK,
                                 MSG(NFS_SERVER_NO_LOCK_SERVICE,
                                     "NFS server '%s' has no lock service (NLM), so QEMU can't open "
                                     "disks: start lockd and rpc.statd there, or use NFSv4"),
                                 s->remote.name);
        return r < 0 ? error_set(err, r, "%s", why.text) : 0;
}

int locks_report(Server *s, storaged_finding_fn fn, void *userdata)
{
        const uint64_t deadline_ms = wait_now_ms() + WAIT_SILENCE_MS;
        struct storaged_error why = STORAGED_ERROR_INIT;
        char summary[512];
        uint16_t port;
        int r = locks_check_service(s, deadline_ms, &why);

        if (r == -ENOLCK) /* the storage's status already reports a missing service */
                return 0;
        if (r == 0 && portmap_lookup(s, STATD_PROGRAM, STATD_VERSION, deadline_ms, &port, NULL) != PORTMAP_E_ABSENT)
                return 0;
        (void) snprintf(summary, sizeof(summary), "QEMU may not get its file locks: %.400s",
                        r == 0 ? "the server's lock service has no rpc.statd" : why.text);
        return fn(userdata,
                  &(struct storaged_finding) {
                          .size = sizeof(struct storaged_finding),
                          .code = LOCKS_CODE,
                          .severity = "warning",
                          .summary = summary,
                          .action = MSG(START_LOCKD_RPC_STATD_SERVER_OPEN,
                                        "start lockd and rpc.statd on the server and open their ports, or use NFSv4"),
                  });
}
