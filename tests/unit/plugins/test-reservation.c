/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests a node that is fenced between reading a LUN's keys and registering its own. The LUN is faked, because a real
 * one can't be paused at that point. The same goes for answers that the lab's target does not give.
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
static uint8_t type_mask;
static uint8_t busy_status, n_busy; /* the next n_busy commands end with this status */
static uint8_t refusal_code;        /* if not 0, changes fail with ILLEGAL REQUEST and this additional sense code */

/* Fakes an unregistered path to a reserved LUN that has one key. */
int __wrap_ioctl(int fd, unsigned long request, sg_io_hdr_t *io);
int __wrap_ioctl(int fd, unsigned long request, sg_io_hdr_t *io)
{
        uint64_t *words = io->dxferp;
        uint8_t *bytes = io->dxferp;

        (void) fd, (void) request;
        if (n_busy > 0) {
                n_busy--;
                io->status = busy_status;
        } else if (io->cmdp[0] == RESERVE_OUT && refusal_code) {
                io->status = 2;
                memcpy(io->sbp, (uint8_t[14]) { 0x70, 0, SENSE_ILLEGAL_REQUEST, [12] = refusal_code }, 14);
        } else if (io->cmdp[0] == RESERVE_OUT) {
                is_registered |= words[0] == 0;
                io->status = words[0] == 0 ? 0 : STATUS_CONFLICT;
        } else if (io->cmdp[1] == READ_KEYS) {
                words[0] = htobe64(sizeof(listed_key));
                words[1] = htobe64(listed_key);
        } else if (io->cmdp[1] == READ_RESERVATION) {
                bytes[7] = 16;
                bytes[21] = RESERVATION_TYPE;
        } else if (type_mask) {
                bytes[3] = TYPE_MASK_IS_VALID;
                bytes[4] = type_mask;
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

static void only_an_unknown_command_means_that_the_lun_has_no_reservations(void **state)
{
        AUTO(reservation_deinit) Reservation lun = { &reservation_scsi };

        (void) state;
        assert_true(strlist_adds(&lun.paths, "null") >= 0);
        refusal_code = 0x20;
        assert_int_equal(reservation_register(&lun, OWN_KEY), -EOPNOTSUPP);
        refusal_code = 0x25;
        assert_int_equal(reservation_register(&lun, OWN_KEY), -ENOLINK);
        refusal_code = 0x55;
        assert_int_equal(reservation_register(&lun, OWN_KEY), -ENOSPC);
        refusal_code = 0;
        assert_int_equal(take_sense((uint8_t[14]) { 0x72, SENSE_ILLEGAL_REQUEST, 0x25 }), -ENOLINK);
}

static void a_command_to_a_busy_array_is_repeated(void **state)
{
        AUTO(reservation_deinit) Reservation lun = { &reservation_scsi };

        (void) state;
        assert_true(strlist_adds(&lun.paths, "null") >= 0);
        for (const uint8_t *status = (uint8_t[]) { STATUS_BUSY, STATUS_TASK_SET_FULL, 0 }; *status; status++) {
                busy_status = *status;
                n_busy = 2;
                assert_int_equal(reservation_register(&lun, OWN_KEY), 0);
                assert_int_equal(n_busy, 0);
        }
}

static void type_is_missing_only_if_a_valid_mask_lacks_it(void **state)
{
        AUTO(reservation_deinit) Reservation lun = { &reservation_scsi };

        (void) state;
        assert_true(strlist_adds(&lun.paths, "null") >= 0);
        for (const uint8_t *mask = (uint8_t[]) { 0x6a, 0xea, 0 };; mask++) {
                type_mask = *mask;
                assert_int_equal(reservation_read(&lun), 0);
                assert_int_equal(lun.lacks_type, *mask == 0x6a);
                if (*mask == 0)
                        break;
        }
}

static void release_fails_while_the_lun_shows_the_reservation(void **state)
{
        AUTO(reservation_deinit) Reservation lun = { &reservation_scsi };

        (void) state;
        assert_true(strlist_adds(&lun.paths, "null") >= 0);
        listed_key = OWN_KEY;
        /* The faked LUN accepts commands without a key, and never changes. */
        assert_int_equal(reservation_release(&lun, 0), -EBUSY);
}

static void failed_paths_are_read_from_the_status_of_the_map(void **state)
{
        const char *status = "2 0 0 0 1 1 A 0 3 2 8:16 A 0 0 1 68:16 F 1 0 1 8:160 F 2 0 1";

        (void) state;
        assert_false(is_listed_as_failed(status, "8:16"));
        assert_true(is_listed_as_failed(status, "68:16"));
        assert_true(is_listed_as_failed(status, "8:160"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(new_path_is_registered_unless_the_key_was_preempted),
                cmocka_unit_test(only_an_unknown_command_means_that_the_lun_has_no_reservations),
                cmocka_unit_test(a_command_to_a_busy_array_is_repeated),
                cmocka_unit_test(type_is_missing_only_if_a_valid_mask_lacks_it),
                cmocka_unit_test(release_fails_while_the_lun_shows_the_reservation),
                cmocka_unit_test(failed_paths_are_read_from_the_status_of_the_map),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
