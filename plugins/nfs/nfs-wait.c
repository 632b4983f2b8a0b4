/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for an NFS server. libnfs 4.0.0 has a timeout for single requests, but not for connecting, for portmapper and
 * MOUNT calls, or for a call with many requests. So we always use its asynchronous functions and run the loop here.
 * Every wait has a timeout. A call may take long while the server keeps sending data; only silence counts.
 */
#include "nfs/nfs-wait.h"

#include <errno.h>
#include <poll.h>

int wait_reply(struct rpc_context *rpc, const bool *is_done, uint64_t deadline_ms, uint64_t *ret_heard_ms)
{
        uint64_t silent_until = wait_now_ms() + WAIT_SILENCE_MS;

        while (!*is_done) {
                uint64_t until = silent_until < deadline_ms ? silent_until : deadline_ms;
                struct pollfd p = { .fd = rpc_get_fd(rpc), .events = (short) rpc_which_events(rpc) };
                int n;

                if (p.fd < 0)
                        return -ECONNRESET;
                n = poll(&p, 1, wait_left_ms(until));
                if (n < 0 && errno != EINTR)
                        return -errno;
                if (n == 0 && wait_left_ms(until) == 0)
                        return -ETIMEDOUT;
                if (n <= 0)
                        continue;
                if (p.revents & (POLLIN | POLLOUT))
                        silent_until = wait_now_ms() + WAIT_SILENCE_MS;
                if (ret_heard_ms && (p.revents & POLLIN))
                        *ret_heard_ms = wait_now_ms();
                if (rpc_service(rpc, p.revents) < 0 && !*is_done)
                        return -ECONNRESET;
        }
        return 0;
}
