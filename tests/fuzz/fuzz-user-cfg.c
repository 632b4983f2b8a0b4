/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: access */
/* Fuzzes user.cfg. Rewriting the file changes nobody's rights, and no token has more rights than its user. */
#include <assert.h>

#include "access/rights.h"
#include "access/users-check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void compare(const UserConfig *a, const UserConfig *b, const char *caller, const char *user)
{
        assert(str_eq(rights_get_obstacle(a, caller, 5), rights_get_obstacle(b, caller, 5)));
        for (size_t i = 0; i < a->places.n; i++) {
                const char *path = ((const Record *) a->places.items[i])->id;
                Rights before = rights_get(a, caller, path), after = rights_get(b, caller, path);

                assert(before.all == after.all && before.propagated == after.propagated);
                assert(!(before.all & ~rights_get(a, user, path).all));
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(users_freep) UserConfig *a = NULL, *b = NULL;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };

        if (users_parse((const char *) data, size, &a) < 0)
                return 0;
        assert(users_check((const char *) data, size, a, &ignored) == 0 && (ignored.n > 0 || a->ignored.n == 0));
        assert(users_format(a, &text) == 0 && users_parse(text.data, text.len, &b) == 0);
        assert(rights_index(a) == 0 && rights_index(b) == 0);
        assert(a->users.n == b->users.n && a->tokens.n == b->tokens.n && a->groups.n == b->groups.n);
        for (size_t i = 0; i < a->users.n; i++) {
                const Record *user = a->users.items[i];

                compare(a, b, user->id, user->id);
                assert(str_eq(user->comment, ((const Record *) b->users.items[i])->comment));
        }
        for (size_t i = 0; i < a->tokens.n; i++) {
                const Token *token = a->tokens.items[i];

                compare(a, b, token->record.id, token->user->record.id);
        }
        while (b->users.n > 0)
                users_remove_user(b, ((const Record *) b->users.items[0])->id);
        assert(b->tokens.n == 0);
        return 0;
}
