/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes reading a struct from JSON. Writing and rereading the struct must not change it. */
#include <assert.h>

#include "../unit/wire/sample-struct.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(sample_deinit) Sample first = { 0 }, second = { 0 };
        AUTO_JSON *given = NULL, *once = NULL, *twice = NULL;

        if (json_parse((const char *) data, size, &given) < 0 ||
            json_struct_read(sample_fields, given, &first, NULL) < 0)
                return 0;
        once = json_struct_new(sample_fields, &first);
        assert(json_struct_read(sample_fields, once, &second, NULL) == 0);
        twice = json_struct_new(sample_fields, &second);
        assert(json_object_equal(once, twice));
        return 0;
}
