/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a volume group may use a LUN: its nodes must see the same WWID and size over enough paths, with nothing on it
 * and nobody using it. All reasons against it are reported at once. Pure: it reads the inventory of all nodes.
 */
#include "base/message.h"
#include "base/str.h"
#include "modules/san/lun/lun.h"
#include "modules/san/vg/vg.h"
#include "wire/json-rows.h"

/* What is expected of each node, and what was found. */
typedef struct Check {
        uint64_t size;
        uint32_t n_paths;
        const char *wipe;
        bool cannot_wipe;
        bool will_allow;
        const StrList *bystanders;
        bool *is_open;
        StrBuf *reasons;
} Check;

static void add(const Check *c, const char *node, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
static void add(const Check *c, const char *node, const char *fmt, ...)
{
        char line[512];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(line, sizeof(line), fmt, ap);
        va_end(ap);
        strbuf_addf(c->reasons, "%snode %s %s", c->reasons->len ? "; " : "", node, line);
}

static size_t length(json_object *o, const char *key)
{
        json_object *list = json_get(o, key);

        return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

static void check_use(const Check *c, const char *node, json_object *lun)
{
        if (length(lun, "holders") > 0)
                add(c, node, "has devices on it: %s", json_text(json_get(lun, "holders")));
        else if (length(lun, "mounts") > 0)
                add(c, node, "has it mounted: %s", json_text(json_get(lun, "mounts")));
        else if (json_get_int(lun, "n_open", 0) > 0 && c->is_open)
                *c->is_open = true;
        else if (json_get_int(lun, "n_open", 0) > 0)
                add(c, node, "has it open");
        if (length(lun, "storages") > 0)
                add(c, node, "uses it for %s", json_text(json_get(lun, "storages")));
}

static void check_content(const Check *c, const char *node, json_object *lun)
{
        const char *content = json_get_string(lun, "content"), *signature = json_get_string(lun, "signature");
        const char *vg = json_get_string(lun, "vg");

        if (!content || str_eq(content, "none"))
                return;
        if (vg && *vg)
                add(c, node, "finds volume group \"%s\" on it", vg);
        else if (str_eq(content, "unknown") && json_get(lun, "content_reason"))
                add(c, node, "can't be checked: %s", json_get_string(lun, "content_reason"));
        else if (!signature)
                add(c, node, "finds data on it (%s)", content);
        else if (c->cannot_wipe)
                add(c, node, "finds data on it (%s, %s)", content, signature);
        else if (!c->wipe || !str_eq(c->wipe, signature))
                add(c, node, "finds data on it (%s, %s); to erase it: --force --wipe-signature %s", content, signature,
                    signature);
}

/* `member`: the node's row of the matrix. */
static void check_missing_map(const Check *c, json_object *member, json_object *lun)
{
        const char *node = json_get_string(member, "node");

        if (json_get_bool(lun, "held", false))
                add(c, node, "is removing it: finish that with `pvesm lun remove`");
        else if (json_get(member, "no_multipathd"))
                add(c, node,
                    "has no multipath map for it: " PUBLIC_MSG(DO_START_MULTIPATHD,
                                                               "install multipath-tools and start multipathd"));
        else if (str_eq(json_get_string(lun, "transport"), "nvme"))
                add(c, node, "does not join its paths: turn on nvme_core.multipath, or run `pvesm lun allow`");
        else if (!c->will_allow)
                add(c, node,
                    "has no multipath map for it after `lun allow`: check its blacklist and `pvesm lun multipath`");
}

static bool is_bystander(const Check *c, const char *node)
{
        return c->bystanders && strlist_has(c->bystanders, node);
}

static bool only_lacks_paths(json_object *lun)
{
        return str_eq(json_get_string(lun, "state"), "degraded") && !json_get(lun, "read_only") &&
               json_get_uint(lun, "n_active", 0) < json_get_uint(lun, "n_paths", 0);
}

static void check_node(const Check *c, json_object *member, json_object *lun)
{
        const char *node = json_get_string(member, "node");
        uint32_t n_active = (uint32_t) json_get_uint(lun, "n_active", 0);
        uint64_t bytes = json_get_uint(lun, "size", 0);
        const char *state = json_get_string(lun, "state"), *reason = json_get_string(lun, "reason");

        if (bytes != c->size)
                add(c, node, "sees %llu bytes, another node %llu", (unsigned long long) bytes,
                    (unsigned long long) c->size);
        if (n_active < c->n_paths)
                add(c, node, "has %u of %u paths", n_active, c->n_paths);
        else if (str_eq(state, "nomap"))
                check_missing_map(c, member, lun);
        else if (state && !str_eq(state, "ok") && !only_lacks_paths(lun))
                add(c, node, "reports it as %s%s%s", state, reason ? ": " : "", reason ? reason : "");
        if (!json_get_string(lun, "device"))
                add(c, node, "has no device for it");
        check_content(c, node, lun);
        check_use(c, node, lun);
}

/* The largest size, and unless a number is wanted the most paths, that a node has. */
static void find_best(json_object *by_node, Check *c)
{
        uint32_t most = 0;

        json_object_object_foreach (by_node, name, lun) {
                uint32_t n = (uint32_t) json_get_uint(lun, "n_paths", 0);
                uint64_t size = json_get_uint(lun, "size", 0);

                if (is_bystander(c, name))
                        continue;
                most = n > most ? n : most;
                c->size = size > c->size ? size : c->size;
        }
        if (c->n_paths == 0)
                c->n_paths = most;
}

int vg_check_lun(json_object *matrix, const char *wwid, const VgLunNeeds *needs, bool *ret_is_open, StrBuf *reasons)
{
        json_object *lun = luns_find_in(matrix, wwid), *by_node = json_get(lun, "nodes");
        Check c = { .n_paths = needs->n_paths,
                    .wipe = needs->wipe,
                    .cannot_wipe = needs->cannot_wipe,
                    .will_allow = needs->will_allow,
                    .bystanders = needs->bystanders,
                    .is_open = ret_is_open,
                    .reasons = reasons };

        if (ret_is_open)
                *ret_is_open = false;
        if (!by_node) {
                strbuf_adds(reasons, PUBLIC_MSG(LUN_UNKNOWN, "no node sees it; see pvesm lun list"));
                return strbuf_error(reasons);
        }
        find_best(by_node, &c);
        for (size_t i = 0; i < length(matrix, "nodes"); i++) {
                json_object *node = json_object_array_get_idx(json_get(matrix, "nodes"), i);
                const char *name = json_get_string(node, "node"), *error = json_get_string(node, "error");

                if (!name)
                        continue;
                if (is_bystander(&c, name))
                        check_use(&c, name, json_get(by_node, name));
                else if (error)
                        add(&c, name, "can't be checked: %s (start that node, or fence it)", error);
                else if (!json_get(by_node, name))
                        add(&c, name, MSG(NOT_SEE, "does not see it"));
                else
                        check_node(&c, node, json_get(by_node, name));
        }
        return strbuf_error(reasons);
}

bool vg_lun_lacks_map(json_object *matrix, const char *wwid)
{
        json_object *by_node = json_get(luns_find_in(matrix, wwid), "nodes");

        JSON_EACH (node, json_get(matrix, "nodes")) {
                const char *name = json_get_string(node, "node");

                if (name && str_eq(json_get_string(json_get(by_node, name), "state"), "nomap"))
                        return true;
        }
        return false;
}

bool vg_lun_is_settling(json_object *matrix, const char *wwid)
{
        json_object *by_node = json_get(luns_find_in(matrix, wwid), "nodes");

        JSON_EACH (node, json_get(matrix, "nodes")) {
                json_object *paths = json_get(json_get(by_node, json_get_string(node, "node") ?: ""), "paths");

                if (json_find_row(paths, "checker", "i/o pending") || json_find_row(paths, "checker", "undef") ||
                    json_find_row(paths, "dm_state", "undef"))
                        return true;
        }
        return false;
}
