/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parsers for the output of the ZFS commands and the kernel about datasets and pools. */
#include "common-zfs/dataset.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(datasets_deinit) Datasets all = { .text = strndup((const char *) data, size) };
        struct storaged_error err = STORAGED_ERROR_INIT;
        char base[ZFS_NAME_MAX];
        PoolHealth health;

        if (zfs_name_is_valid(all.text, "") && strpbrk(all.text, " \n'\"$`;@%,/"))
                abort();
        (void) zfs_name_get_owner(all.text, "n1");
        (void) zfs_parse_block_size(all.text);
        pool_parse_status(all.text, &health);
        (void) datasets_parse(&all, "tank");
        (void) family_check_free(&all, &err);
        VEC_EACH (d, &all) {
                dataset_get_base(d, base);
                if (!str_skip(d->full, "tank/") || strpbrk(base, "/@"))
                        abort();
        }
        return 0;
}
