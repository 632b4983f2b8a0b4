/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/on-remove.h"

#include <errno.h>
#include <string.h>

#include "base/parse.h"
#include "base/str.h"

#define SEPARATORS ", \t" /* Proxmox VE skips the parts between commas that are empty or blank */

int on_remove_parse(const char *text, OnRemove *ret)
{
        const char *value = str_skip(text + strspn(text, SEPARATORS), "discard=");
        char word[sizeof("false")] = "";
        size_t length;

        if (!value)
                return -EINVAL;
        length = strcspn(value, ",");
        if (length >= sizeof(word) || value[length + strspn(value + length, SEPARATORS)] != '\0')
                return -EINVAL;
        memcpy(word, value, length);
        return parse_bool(word, &ret->discards);
}

bool on_remove_discards(const char *text)
{
        OnRemove options;

        return text && on_remove_parse(text, &options) == 0 && options.discards;
}
