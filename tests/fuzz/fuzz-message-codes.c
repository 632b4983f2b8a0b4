/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the lookup of message codes. The extracted values are parts of the message, and can be sent to another node.
 */
#include <assert.h>
#include <stdint.h>

#include "wire/message-codes.h"
#include "wire/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *sentence = strndup((const char *) data, size);
        AUTO_JSON *found = message_code_find(sentence);
        AUTO_JSON *again = NULL;
        const char *text;

        if (!found)
                return 0;
        json_object_object_foreach (json_get(found, "values"), name, value)
                assert(*name && (json_get(value, "code") || strstr(sentence, json_object_get_string(value))));
        text = json_text(found);
        assert(json_parse(text, strlen(text), &again) == 0);
        return 0;
}
