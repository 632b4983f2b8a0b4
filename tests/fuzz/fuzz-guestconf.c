/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks of a guest from any bytes: what comes out are volume ids, each once, each found in the text. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>

#include <storaged/error.h>

#include "base/textfile.h"
#include "wire/guestconf.h"
#include "wire/volname.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void replace(const char *text, size_t len, const char *from)
{
        GuestconfChange change = { from, "new:volume", "raw", true };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *conf = NULL;

        (void) guestconf_read(text, len, &conf);
        assert(guestconf_replace(text, len, &change, &b) == 0);
        assert(guestconf_role(b.data, b.len, change.to) >= guestconf_role(text, len, from));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT, all = STRLIST_INIT;
        char name[GUESTCONF_NAME_MAX];
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = guestconf_disks((const char *) data, size, &disks);

        assert(r == 0 || r == -E2BIG);
        assert(textfile_read(data, size, 0, &text) == 0);
        assert(disks.n <= GUESTCONF_DISKS_MAX);
        for (size_t i = 0; i < disks.n; i++) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                assert(volid_split(disks.items[i], storage, &volname, &err) == 0);
                assert(!str_has_control(disks.items[i]));
                assert(memmem(text.text, text.len, disks.items[i], strlen(disks.items[i])));
                for (size_t k = 0; k < i; k++)
                        assert(strcmp(disks.items[i], disks.items[k]) != 0);
        }
        r = guestconf_describe((const char *) data, size, name, &all);
        assert(!str_has_control(name));
        for (size_t i = 0; r == 0 && i < disks.n; i++)
                assert(strlist_has(&all, disks.items[i]));
        replace((const char *) data, size, all.n > 0 ? all.items[0] : "old:volume");
        return 0;
}
