/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the JSON scanner. It must stay within the input, and find the same items as the parser. */
#include <assert.h>
#include <stdint.h>

#include "wire/json-rows.h"
#include "wire/json-scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        Slice text = { (const char *) data, size };
        AUTO_JSON *whole = NULL, *row = NULL;
        bool is_valid = json_parse(text.data, text.len, &whole) >= 0;
        AUTO(strbuf_deinit) StrBuf repaired = STRBUF_INIT;
        size_t n = 0;
        JsonScan s;
        int r = -1;

        if (json_scan_begin(&s, text, '[') || json_scan_begin(&s, text, '{'))
                for (; (r = json_scan_parse_next(&s, &row)) > 0; n++) {
                        assert(s.value.data > text.data && s.value.data + s.value.len <= text.data + size);
                        assert(!json_object_is_type(whole, json_type_array) ||
                               json_object_equal(row, json_get_row(whole, n)));
                }
        jsonw_repaired(&repaired, text);
        assert(memchr(data, 0, size) || json_is_utf8(repaired.data, repaired.len));
        assert(n < json_scan_count(text) && json_scan_find(text, "a").len <= size);
        if (is_valid && json_object_is_type(whole, json_type_array))
                assert(r == 0 && n == json_count_rows(whole));
        if (is_valid && json_object_is_type(whole, json_type_object))
                assert(r == 0 && n >= (size_t) json_object_object_length(whole));
        return 0;
}
