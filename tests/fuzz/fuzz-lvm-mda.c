/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Bytes of a physical volume, as any host that sees the LUN may have written them. */
#include <stddef.h>
#include <stdint.h>

#include "common/mda.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        MdaLocation location;
        MdaLabel label;

        if (mda_parse_label(data, size, &label) == 0 && label.n_areas > MDA_AREAS_MAX)
                __builtin_trap();
        (void) mda_parse_header(data, size, &location);
        (void) mda_text_is_intact(text ?: "", &(MdaLocation) { .size = size });
        (void) mda_count_free(text ?: "");
        (void) mda_summarize(text ?: "");
        return 0;
}
