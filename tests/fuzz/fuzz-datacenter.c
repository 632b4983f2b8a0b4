/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Any bytes as datacenter.cfg give options that can be sent as JSON. */
#include <assert.h>

#include "wire/bwlimit.h"
#include "wire/datacenter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_JSON *options = NULL;
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        const char *text;
        uint64_t rate = 0;

        assert(datacenter_parse((const char *) data, size, &datacenter_format, &options, &ignored) == 0);
        text = json_text(options);
        assert(json_is_utf8(text, strlen(text)));
        (void) bwlimit_find(json_get_string(options, "bwlimit"), "move", &rate);
        assert(rate <= INT64_MAX);
        return 0;
}
