/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the relay's filter, which may pass only whole messages to libvirtd. */
#include "wire/protocol/libvirt-rpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        if (libvirt_rpc_is_for_migration(data, size, "1") &&
            (libvirt_rpc_get_size(data) != size || libvirt_rpc_is_for_migration(data, size - 1, "1")))
                __builtin_trap();
        return 0;
}
