/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/volname-types.h"

#include "base/alloc.h"
#include "wire/volname.h"

bool content_is_volume_type(const char *word)
{
        uint32_t content = content_from_string(word);

        return content != 0 && !str_eq(word, content_to_string(content));
}

/* Returns whether the name has the form vm-100-state-NAME, in any directory. */
static bool is_state_name(const char *volname)
{
        const char *slash = strrchr(volname, '/');
        const char *vmid = str_skip(slash ? slash + 1 : volname, "vm-");
        size_t n_digits = vmid ? strspn(vmid, "0123456789") : 0;

        return n_digits > 0 && str_skip(vmid + n_digits, "-state-");
}

const char *volume_type_of(uint32_t content, const char *volname, const char *format)
{
        if (content != STORAGED_CONTENT_IMAGES && content != STORAGED_CONTENT_ROOTDIR)
                return content_to_string(content);
        if (content == STORAGED_CONTENT_ROOTDIR || str_eq(format, "subvol"))
                return "ct-vol";
        return is_state_name(volname) ? "vm-state" : "vm-vol";
}

bool content_list_allows(const char *list, const char *word)
{
        while (list && *list) {
                size_t n = strcspn(list, ",");
                char given[16] = "";

                if (n < sizeof(given))
                        memcpy(given, list, n);
                list += n + (list[n] == ',');
                if (content_from_string(given) == 0 || content_from_string(given) != content_from_string(word))
                        continue;
                if (str_eq(given, word) || !content_is_volume_type(given) || !content_is_volume_type(word))
                        return true;
        }
        return false;
}

char *content_list_join(const StrList *words)
{
        AUTO(strlist_deinit) StrList kept = STRLIST_INIT;

        for (size_t i = 0; i < words->n; i++) {
                const char *word = words->items[i];
                bool is_covered = content_is_volume_type(word) &&
                                  strlist_has(words, content_to_string(content_from_string(word)));

                if (!is_covered && !strlist_has(&kept, word))
                        strlist_append(&kept, word);
        }
        strlist_sort(&kept);
        return strlist_join(&kept, ",");
}
