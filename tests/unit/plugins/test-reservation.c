/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests a node that is fenced between reading a LUN's keys and registering its own. The LUN is faked, because a real
 * one can't be paused at that point.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../../../plugins/lvm/fencing/reservation-nvme.c"
#include "../../../plugins/lvm/fencing/reservation-scsi.c"
#include "../../../plugins/lvm/fencing/reservation.c"

#define OWN_KEY UINT64_C(0x1000000000000003)

static uint64_t listed_key;
static bool is_registered;

/* Fakes an unregistered path to a reserved LUN that has one key. */
int __wrap_ioctl(int fd, unsigned long request, sg_io_hdr_t *io);
int __wrap_ioctl(int fd, unsigned long request, sg_io_hdr_t *io)
{
        uint64_t *words = io->dxferp;
        uint8_t *bytes = io->dxferp;

        (void) fd, (void) request;
        if (io->cmdp[0] == RESERVE_OUT) {
                is_registered |= words[0] == 0;
                io->status = words[0] == 0 ? 0 : STATUS_CONFLICT;
        } else if (io->cmdp[1] == READ_KEYS) {
                words[0] = htobe64(sizeof(listed_key));
                words[1] = htobe64(listed_key);
        } else if (io->cmdp[1] == READ_RESERVATION) {
                bytes[7] = 16;
                bytes[21] = RESERVATION_TYPE;
        }
        return 0;
}

static void new_path_is_registered_unless_the_key_was_preempted(void **state)
{
        AUTO(reservation_deinit) Reservation lun = { &reservation_scsi, .n_keys = 1, .keys = { OWN_KEY } };

        (void) state;
        assert_true(strlist_adds(&lun.paths, "null") >= 0);
        listed_key = OWN_KEY + 1;
        assert_int_equal(reservation_register(&lun, OWN_KEY), -EBADE);
        assert_false(is_registered);
        listed_key = OWN_KEY;
        assert_int_equal(reservation_register(&lun, OWN_KEY), 0);
        assert_true(is_registered);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(new_path_is_registered_unless_the_key_was_preempted) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
