/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks of a guest from any bytes: what comes out are volume ids, each once, each found in the text. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>

#include <storaged/error.h>

#include "base/textfile.h"
#include "wire/config/guestconf.h"
#include "wire/volname.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void replace(const char *text, size_t len, const char *from)
{
        GuestconfChange change = { from, "new:volume", "raw", true };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        assert(guestconf_replace(text, len, &change, &b) == 0);
        assert(guestconf_role(b.data, b.len, change.to) >= guestconf_role(text, len, from));
}

/* Another node must get the same picture. */
static void send_and_receive(const Guest *g)
{
        AUTO_JSON *sent = guest_to_json(g), *again = NULL;
        AUTO(guest_deinit) Guest received = { 0 };

        assert(sent && guest_from_json(sent, &received) == 0);
        again = guest_to_json(&received);
        assert(json_object_equal(sent, again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        AUTO(guest_deinit) Guest g = { 0 };
        AUTO(freep) char *mapped = NULL;
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = guestconf_disks((const char *) data, size, &disks);

        assert(textfile_read(data, size, 0, &text) == 0);
        assert(r == 0 || r == -E2BIG || (r == -EILSEQ && text.nul_line > 0));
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
        r = guestconf_read((const char *) data, size, &g);
        assert(!g.name || !str_has_control(g.name));
        for (size_t i = 0; r == 0 && i < disks.n; i++)
                assert(guest_find_disk_ref(&g, disks.items[i]));
        send_and_receive(&g);
        (void) guestconf_find_mapping((const char *) data, size, "share", "n1", &mapped);
        replace((const char *) data, size,
                g.disk_refs.n > 0 && g.disk_refs.items[0].volid ? g.disk_refs.items[0].volid : "old:volume");
        return 0;
}
