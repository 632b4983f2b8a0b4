/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the parsers for portals and open-iscsi's settings. An accepted portal is a safe file name, and parses to
 * itself.
 */
#include "common-san/portal.c"
#include "common-san/target.c"
#include "iscsi/settings.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        Portal p, again;
        char value[32];

        if (portal_parse(text, 3260, &p) == 0) {
                if (strpbrk(p.text, "/,\n ") || portal_parse(p.text, 1, &again) < 0 || !str_eq(p.text, again.text))
                        abort();
        }
        if (settings_find(text, "InitiatorName", value, sizeof(value)) && strchr(value, '\n'))
                abort();
        return 0;
}
