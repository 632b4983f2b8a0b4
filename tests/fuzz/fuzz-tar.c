/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the reader of backups. No accepted name leaves the directory, and repacking gives the same files. */
#include <assert.h>

#include "core/module.h"
#include "modules/config-backup/rules.h"
#include "modules/modules.h"

#define MAX (4u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(strbuf_deinit) StrBuf plain = STRBUF_INIT, packed = STRBUF_INIT, unlocked = STRBUF_INIT;
        AUTO(tar_deinit) Tar first = { 0 }, second = { 0 };

        if (modules_count() == 0)
                modules_register_all();
        restore_unlock_guest((const char *) data, size, &unlocked);
        assert(unlocked.len <= size);
        if (tar_parse((const char *) data, size, MAX, &first, NULL) < 0 || backup_check_archive(&first, NULL) < 0)
                return 0;
        for (const TarMember *m = first.members.items; m < first.members.items + first.members.n; m++) {
                char lock[BACKUP_LOCK_MAX];

                assert(m->name[0] != '/' && !str_skip(m->name, "../") && !strstr(m->name, "/../"));
                assert(!backup_get_lock(m->name, lock) || !strchr(lock, '/'));
                assert(!str_skip(m->name, "priv/lock/") || backup_get_rule(m->name).restore == RESTORE_NEVER);
                tar_add(&plain, m->name, m->data, m->len, 0600, 0);
        }
        assert(tar_finish(&plain, &packed) == 0 && tar_parse(packed.data, packed.len, 4 * MAX, &second, NULL) == 0);
        assert(second.members.n == first.members.n);
        for (size_t i = 0; i < first.members.n; i++) {
                const TarMember *a = &first.members.items[i], *b = &second.members.items[i];

                assert(str_eq(a->name, b->name) && a->len == b->len && memcmp(a->data, b->data, a->len) == 0);
        }
        return 0;
}
