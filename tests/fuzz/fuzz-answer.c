/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: access */
/* What pvesm reads of an answer without building a tree: the list of volumes, the output of --once. */
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client.h"
#include "cli/once.h"
#include "cli/volumes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The table, or "" if the answer is refused. `step` 0: all at once; else it arrives in pieces of that size. */
static char *table_of(const char *text, size_t size, size_t step)
{
        AUTO(volumes_deinit) Volumes v = { 0 };
        AUTO(strbuf_deinit) StrBuf body = STRBUF_INIT;
        Slice answer = { text, size };
        char *table = NULL;
        size_t len;
        FILE *f = open_memstream(&table, &len);

        for (size_t at = 0; step > 0 && at < size; at += step) {
                strbuf_add(&body, text + at, size - at < step ? size - at : step);
                volumes_consume(&v, &body);
                answer = (Slice) { body.data, body.len };
        }
        (void) volumes_print(&v, f, json_scan_find_start(answer, "data"));
        (void) fclose(f);
        return table;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        char *text = malloc(size ? size : 1); /* of its exact size, so that a step too far is seen */
        Slice rows;

        if (!text)
                return 0;
        memcpy(text, data, size);
        rows = json_scan_find_start((Slice) { text, size }, "data");
        if (rows.len > 0) {
                AUTO(freep) char *whole = table_of(text, size, 0), *pieces = table_of(text, size, size / 7 + 1);

                if (!str_eq(whole, pieces))
                        abort();
        }
        (void) once_parse(text, size, &a, &err);
        free(text);
        return 0;
}
