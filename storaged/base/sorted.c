/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/sorted.h"

#include <stdlib.h>

static int compare_with_item(const void *text, const void *item)
{
        return strcmp(text, *(char *const *) item);
}

bool sorted_has(const StrList *list, const char *text)
{
        if (!text || list->n == 0)
                return false;
        return bsearch(text, list->items, list->n, sizeof(*list->items), compare_with_item) != NULL;
}

void sorted_make_unique(StrList *list)
{
        size_t n_kept = 0;

        if (list->n == 0)
                return;
        strlist_sort(list);
        for (size_t i = 0; i < list->n; i++) {
                if (n_kept > 0 && str_eq(list->items[n_kept - 1], list->items[i]))
                        free(list->items[i]);
                else
                        list->items[n_kept++] = list->items[i];
        }
        list->n = n_kept;
        list->items[n_kept] = NULL;
}
