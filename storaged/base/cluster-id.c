/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The formats of the cluster's identity, shared by clusterfs and storaged. The texts need not end with a NUL. */
#include "base/cluster-id.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include "base/parse.h"
#include "base/str.h"

int cluster_id_make(ClusterId *ret)
{
        uint64_t random[2];

        if (getrandom(random, sizeof(random), 0) < 0)
                return -errno;
        *ret = (ClusterId) { 0 };
        (void) snprintf(ret->text, sizeof(ret->text), "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
        return 0;
}

/* Copies the beginning of the first line. Returns where the next line begins. */
static size_t copy_line(const char *text, size_t len, char ret[static CLUSTER_ID_LINE_MAX])
{
        const char *end = memchr(text, '\n', len);
        size_t n = end ? (size_t) (end - text) : len, kept = n < CLUSTER_ID_LINE_MAX ? n : CLUSTER_ID_LINE_MAX - 1;

        memcpy(ret, text, kept);
        ret[kept] = '\0';
        return n + 1;
}

ClusterId cluster_id_parse(const void *text, size_t len)
{
        char line[CLUSTER_ID_LINE_MAX], state[16];
        ClusterId id = { 0 };

        (void) copy_line(text, len, line);
        if (sscanf(line, "v1 %32[0-9a-f] %15s", id.text, state) != 2 || strlen(id.text) != CLUSTER_ID_LEN)
                return (ClusterId) { 0 };
        id.is_confirmed = str_eq(state, "confirmed");
        return id;
}

size_t cluster_id_format(const ClusterId *id, char ret[static CLUSTER_ID_LINE_MAX])
{
        return (size_t) snprintf(ret, CLUSTER_ID_LINE_MAX, "v1 %s %s\n", id->text,
                                 id->is_confirmed ? "confirmed" : "proposed");
}

void removals_parse(const void *text, size_t len, Removals *ret)
{
        ret->n = 0;
        for (size_t at = 0; at < len;) {
                char line[CLUSTER_ID_LINE_MAX], first[12], second[12];
                uint64_t nodeid, token;

                at += copy_line((const char *) text + at, len - at, line);
                if (sscanf(line, "%11s %11s", first, second) != 2 || parse_u64(first, &nodeid) < 0 ||
                    parse_u64(second, &token) < 0)
                        continue;
                if (nodeid > UINT32_MAX || token > UINT32_MAX)
                        continue;
                if (ret->n == CLUSTER_REMOVED_MAX)
                        memmove(ret->items, ret->items + 1, --ret->n * sizeof(Removal));
                ret->items[ret->n++] = (Removal) { (uint32_t) nodeid, (uint32_t) token };
        }
}

bool removals_has(const Removals *list, Removal r)
{
        for (size_t i = 0; i < list->n; i++)
                if (list->items[i].nodeid == r.nodeid && list->items[i].token == r.token)
                        return true;
        return false;
}
