/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses just enough of libvirt's RPC protocol for storaged's relay to libvirtd, which passes on only the messages of a
 * migration. Does no I/O, and is fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LIBVIRT_RPC_LENGTH_SIZE 4

/* Returns the total size of the message that begins with these bytes, or 0 if that size is invalid. */
size_t libvirt_rpc_get_size(const uint8_t start[static LIBVIRT_RPC_LENGTH_SIZE]);
/* Returns the procedure number of a complete message. */
uint32_t libvirt_rpc_get_procedure(const uint8_t *message);
/* Whether the source of a migration of the guest with that UUID needs to send this message. */
bool libvirt_rpc_is_for_migration(const uint8_t *message, size_t size, const char *uuid);
