/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parsers for QEMU's command line and file names. The result for a command line must be valid JSON. */
#include <assert.h>

#include "wire/qemu-args.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *name = strndup((const char *) data, size);
        AUTO_JSON *args = NULL, *again = NULL, *file = NULL;
        const char *text;

        assert(qemu_args_parse((const char *) data, size, &args) == 0);
        text = json_text(args);
        assert(json_parse(text, strlen(text), &again) == 0);
        assert(qemu_file_parse(name, &file) == 0);
        return 0;
}
