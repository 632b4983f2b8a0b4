/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for an NVMe/TCP target's answers during a discovery. */
#include "common-san/portal.c"
#include "common-san/target.c"
#include "nvme/tcp.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(offers_deinit) Offers offers = { 0 };
        const uint8_t id[HOST_ID_SIZE] = { 0 };
        int pair[2];
        Queue q;

        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) < 0)
                abort();
        q = (Queue) { pair[0] };
        if (send(pair[1], data, size, 0) > 0 && tcp_connect(&q, "nqn.a", "nqn.b", id) == 0)
                (void) tcp_discover(&q, &offers);
        VEC_EACH (o, &offers)
                if (!target_name_is_valid(o->target))
                        abort();
        (void) close(pair[0]);
        (void) close(pair[1]);
        return 0;
}
