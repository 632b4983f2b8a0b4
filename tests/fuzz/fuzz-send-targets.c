/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for an iSCSI target's answers to SendTargets. */
#include "common-san/portal.c"
#include "common-san/target.c"
#include "iscsi/send-targets.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(offers_deinit) Offers offers = { 0 };
        int pair[2];

        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) < 0)
                abort();
        if (send(pair[1], data, size, 0) > 0)
                (void) send_targets_read(pair[0], &(Portal) { 0 }, &offers);
        VEC_EACH (o, &offers)
                if (!target_name_is_valid(o->target))
                        abort();
        (void) close(pair[0]);
        (void) close(pair[1]);
        return 0;
}
