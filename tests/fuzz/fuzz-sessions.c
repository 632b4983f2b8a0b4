/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the file of sessions. Parsed sessions must survive writing and rereading unchanged. */
#include <assert.h>
#include <stdint.h>

#include "access/login/session-table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(session_table_deinit) Records table = { 0 }, again = { 0 };
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(strbuf_deinit) StrBuf written = STRBUF_INIT;

        assert(session_table_parse(text, &table) == 0);
        assert(session_table_format(&table, 0, &written) == 0);
        assert(session_table_parse(written.data, &again) == 0 && again.n == table.n);
        for (size_t i = 0; i < table.n; i++)
                assert(sessions_are_equal(table.items[i], again.items[i]));
        return 0;
}
