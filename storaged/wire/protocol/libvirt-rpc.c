/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A message begins with seven big-endian words: size, program, version, procedure, type, serial and status. */
#include "wire/protocol/libvirt-rpc.h"

#include <stdio.h>
#include <string.h>

#define HEADER_SIZE 28
#define MESSAGE_MAX (32u << 20)
#define PROGRAM_REMOTE 0x20008086
#define PROGRAM_KEEPALIVE 0x6b656570

enum { WORD_SIZE, WORD_PROGRAM, WORD_VERSION, WORD_PROCEDURE, WORD_TYPE };
enum { TYPE_CALL = 0, TYPE_MESSAGE = 2 };
enum {
        CONNECT_OPEN = 1,
        CONNECT_CLOSE = 2,
        CONNECT_SUPPORTS_FEATURE = 60,
        AUTH_LIST = 66,
        AUTH_POLKIT = 70,
        CONNECT_GET_URI = 110,
        MIGRATE_PREPARE3_PARAMS = 303,
        MIGRATE_FINISH3_PARAMS = 306,
        REGISTER_CLOSE_CALLBACK = 360,
        UNREGISTER_CLOSE_CALLBACK = 361,
};

static uint32_t get_word(const uint8_t *message, size_t index)
{
        const uint8_t *p = message + 4 * index;

        return (uint32_t) p[0] << 24 | (uint32_t) p[1] << 16 | (uint32_t) p[2] << 8 | p[3];
}

size_t libvirt_rpc_get_size(const uint8_t start[static LIBVIRT_RPC_LENGTH_SIZE])
{
        uint32_t size = get_word(start, WORD_SIZE);

        return size >= HEADER_SIZE && size <= MESSAGE_MAX ? size : 0;
}

uint32_t libvirt_rpc_get_procedure(const uint8_t *message)
{
        return get_word(message, WORD_PROCEDURE);
}

bool libvirt_rpc_is_for_migration(const uint8_t *message, size_t size, const char *uuid)
{
        char element[64];

        if (size < HEADER_SIZE || libvirt_rpc_get_size(message) != size)
                return false;
        if (get_word(message, WORD_PROGRAM) == PROGRAM_KEEPALIVE)
                return get_word(message, WORD_TYPE) == TYPE_MESSAGE;
        if (get_word(message, WORD_PROGRAM) != PROGRAM_REMOTE || get_word(message, WORD_TYPE) != TYPE_CALL)
                return false;
        switch (libvirt_rpc_get_procedure(message)) {
        case MIGRATE_PREPARE3_PARAMS:
                (void) snprintf(element, sizeof(element), "<uuid>%s</uuid>", uuid);
                return memmem(message, size, element, strlen(element));
        case CONNECT_OPEN:
        case CONNECT_CLOSE:
        case CONNECT_SUPPORTS_FEATURE:
        case AUTH_LIST:
        case AUTH_POLKIT:
        case CONNECT_GET_URI:
        case MIGRATE_FINISH3_PARAMS:
        case REGISTER_CLOSE_CALLBACK:
        case UNREGISTER_CLOSE_CALLBACK:
                return true;
        default:
                return false;
        }
}
