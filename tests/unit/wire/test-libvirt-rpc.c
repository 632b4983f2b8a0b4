/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of libvirt's messages the relay lets through. The numbers are those of libvirt's protocol. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <string.h>

#include "wire/protocol/libvirt-rpc.h"

#define REMOTE 0x20008086
#define QEMU 0x20008087
#define KEEPALIVE 0x6b656570

static bool passes(uint32_t program, uint32_t procedure, uint32_t type, const char *body)
{
        size_t size = 28 + strlen(body);
        uint32_t message[32] = { htonl((uint32_t) size), htonl(program), htonl(1), htonl(procedure), htonl(type) };

        memcpy(message + 7, body, strlen(body));
        return libvirt_rpc_is_for_migration((const uint8_t *) message, size, "42");
}

static void only_the_calls_of_this_migration_pass(void **state)
{
        (void) state;
        assert_true(passes(REMOTE, 1, 0, ""));
        assert_true(passes(KEEPALIVE, 1, 2, ""));
        assert_true(passes(REMOTE, 303, 0, "<uuid>42</uuid>"));
        assert_false(passes(REMOTE, 303, 0, "<uuid>421</uuid>"));
        assert_false(passes(REMOTE, 28, 0, "")); /* a call that resumes a guest */
        assert_false(passes(REMOTE, 1, 4, ""));  /* a call that passes file descriptors */
        assert_false(passes(QEMU, 1, 0, ""));    /* a command of the monitor */
}

static void a_size_is_bounded(void **state)
{
        (void) state;
        assert_int_equal(libvirt_rpc_get_size((const uint8_t[]) { 0, 0, 0, 27 }), 0);
        assert_int_equal(libvirt_rpc_get_size((const uint8_t[]) { 0, 0, 1, 28 }), 284);
        assert_int_equal(libvirt_rpc_get_size((const uint8_t[]) { 2, 0, 0, 1 }), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_the_calls_of_this_migration_pass),
                cmocka_unit_test(a_size_is_bounded),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
