/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for datacenter.cfg. The options must always be valid JSON. */
#include <assert.h>

#include "wire/config/bwlimit.h"
#include "wire/config/datacenter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Checks that an option that was set reads back, whatever else the file holds. */
static void check_edit(const char *text, size_t len)
{
        AUTO(strbuf_deinit) StrBuf edited = STRBUF_INIT;
        AUTO(freep) char *value = strndup(text, len);
        AUTO_JSON *options = NULL;

        (void) datacenter_check_option("migration", value);
        assert(datacenter_edit(text, len, &(struct storaged_pair) { "bwlimit", "move=1" }, 1, &edited) == 0);
        assert(datacenter_parse(edited.data, edited.len, &datacenter_format, &options, NULL) == 0);
        assert(str_eq(json_get_string(options, "bwlimit"), "move=1"));
}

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
        check_edit((const char *) data, size);
        return 0;
}
