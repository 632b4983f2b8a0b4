/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for the storage property `on-volume-remove`. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "wire/on-remove.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char *text = strndup((const char *) data, size);

        if (on_remove_discards(text) && (!strstr(text, "discard=") || strchr(text, '=') != strrchr(text, '=')))
                __builtin_trap();
        free(text);
        return 0;
}
