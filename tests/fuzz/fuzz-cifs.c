/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the CIFS parsers for mount options, sources in the mount table, and the output of mount.cifs and smbclient. */
#include "cifs/share.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int check_row(void *userdata, const struct storaged_pair *pairs, size_t n)
{
        if (!pairs[0].value[0] || strpbrk(pairs[0].value, "|\n") || strchr(pairs[1].value, '\n'))
                abort();
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        const struct storaged_pair pairs[] = { { "server", "127.0.0.1" }, { "share", text }, { "options", text } };
        const struct storaged_config config = { .n_pairs = 3, .pairs = pairs };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(share_deinit) Share s = { 0 };

        if (share_init(&s, NULL, &config, &err) == 0) {
                AUTO(freep) char *source = share_source(&s), *options = share_mount_options(&s, true, -1);

                (void) share_is_mounted_as(&s, &(MountInfo) { .type = "cifs", .source = text });
                /* Check that an accepted share name can't inject a mount option, and that its mount is recognized. */
                if (share_check(&s, &err) == 0 &&
                    (strchr(source, ',') ||
                     !share_is_mounted_as(&s, &(MountInfo) { .type = "cifs", .source = source })))
                        abort();
        }
        if (share_explain_mount(text, &err) >= 0)
                abort();
        return share_parse_list(text, check_row, NULL);
}
