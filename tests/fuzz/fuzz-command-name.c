/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the renaming of pvesm in a text. Only the command's name may change, and JSON must stay valid. */
#include <assert.h>
#include <stdint.h>

#include "wire/command-name.h"
#include "wire/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *before = NULL;
        AUTO_JSON *after = NULL;
        const char *text = (const char *) data;

        if (size == 0)
                return 0;
        command_name_replace(&b, text, size, size % 2);
        assert(b.len >= size && (b.len - size) % (sizeof(COMMAND_NAME_BESIDE_PVE) - sizeof(COMMAND_NAME)) == 0);
        assert(b.len > size || memcmp(b.data, text, size) == 0);
        assert(json_parse(text, size, &before) < 0 || json_parse(b.data, b.len, &after) == 0);
        return 0;
}
