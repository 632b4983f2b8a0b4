/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads lvm.conf and lvmlocal.conf of this node with LVM's own parser (libdevmapper), and the devices file
 * (lvmdevices(8)). storaged only changes its own block in lvmlocal.conf, between two marker lines, and a devices file
 * that it has created itself, according to a note in /var/lib/storaged. It also appends use_lvmlockd, and
 * never takes that back.
 */
#include "lvm/host-lvm.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <libdevmapper.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "common-lvm/dm.h"
#include "base/str.h"
#include "common/text.h"

#define CONF "/etc/lvm/lvm.conf"
#define LOCAL "/etc/lvm/lvmlocal.conf"
#define DEVICES_DIR "/etc/lvm/devices"
#define DEVICES DEVICES_DIR "/system.devices"
#define NOTE_DIR "/var/lib/storaged"
#define NOTE NOTE_DIR "/lvm-devices"
#define HINTS "/run/lvm/hints"
#define FILE_MAX (4u << 20)

#define BLOCK_BEGIN "# storaged: begin (pvesm vg guard; what is changed in here is lost)\n"
#define BLOCK_END "# storaged: end\n"
#define BLOCK BLOCK_BEGIN "devices {\n\tuse_devicesfile = 1\n\tscan_lvs = 0\n}\n" BLOCK_END

#define USE_LOCKD "global/use_lvmlockd"

DEFINE_CLEANUP(struct dm_config_tree *, dm_config_destroy)

static void path_of(const struct storaged_host *host, const char *name, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s%s", host->root, name);
}

/* 0 even if the file doesn't exist (*ret is NULL). */
static int read_text(const struct storaged_host *host, const char *name, char **ret)
{
        char path[PATH_MAX];

        path_of(host, name, path);
        return text_read(path, FILE_MAX, ret);
}

static int write_text(const struct storaged_host *host, const char *name, const char *text)
{
        char path[PATH_MAX];

        path_of(host, name, path);
        return text_write(path, text);
}

/* The start of our block in the text, or NULL; *ret_end: its end. */
static char *find_block(char *text, char **ret_end)
{
        char *begin = text ? strstr(text, BLOCK_BEGIN) : NULL, *end = begin ? strstr(begin, BLOCK_END) : NULL;

        if (!end)
                return NULL;
        *ret_end = end + strlen(BLOCK_END);
        return begin;
}

/*
 * Patterns that Proxmox VE's packages add to lvm.conf for some kinds of guests' disks. They don't count as an
 * administrator's filter.
 */
static bool is_packaged(const char *pattern)
{
        static const char *const patterns[] = { "r|/dev/zd.*|", "r|/dev/rbd.*|", "r|/dev/nbd.*|",
                                                "r|/dev/mapper/pve-.*|",
                                                "r|/dev/mapper/.*-(vm|base)--[0-9]+--disk--[0-9]+|" };

        for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
                if (strcmp(patterns[i], pattern) == 0)
                        return true;
        return false;
}

/* Whether an administrator's filter rejects anything. */
static bool rejects(const struct dm_config_node *n)
{
        for (const struct dm_config_value *v = n ? n->v : NULL; v; v = v->next)
                if (v->type == DM_CFG_STRING && v->v.str[0] == 'r' && !is_packaged(v->v.str))
                        return true;
        return false;
}

static struct dm_config_tree *parse_conf(const char *text)
{
        AUTO(freep) char *whole = NULL;

        /* libdevmapper reports an error if a file contains only comments, so add a setting. */
        return str_printf(&whole, "%s\nstoraged_was_here = 1\n", text) == 0 ? dm_config_from_string(whole) : NULL;
}

/* Reads the settings of one file, ignoring storaged's own block. */
static void read_conf(const struct storaged_host *host, const char *name, HostLvm *h)
{
        AUTO(dm_config_destroyp) struct dm_config_tree *tree = NULL;
        AUTO(freep) char *text = NULL;
        char *begin, *end = NULL;
        int r = read_text(host, name, &text);

        if (r < 0)
                (void) snprintf(h->error, sizeof(h->error), MSG(CANNOT_BE_READ, "%s can't be read: %s"), name,
                                strerror(-r));
        if (!text)
                return;
        begin = find_block(text, &end);
        if (begin) {
                memset(begin, '\n', (size_t) (end - begin));
                h->has_devices_file = true;
                h->scans_lvs = false;
        }
        tree = parse_conf(text);
        if (!tree) {
                (void) snprintf(h->error, sizeof(h->error),
                                MSG(NOT_FORMAT_LVM_CONF, "%s doesn't have the format of lvm.conf(5)"), name);
                return;
        }
        if (dm_config_tree_find_node(tree, "devices/use_devicesfile")) {
                h->says_devices = true;
                h->has_devices_file = dm_config_tree_find_bool(tree, "devices/use_devicesfile", 0);
        }
        if (dm_config_tree_find_node(tree, "devices/scan_lvs"))
                h->scans_lvs = dm_config_tree_find_bool(tree, "devices/scan_lvs", 0);
        h->issues_discards = dm_config_tree_find_bool(tree, "devices/issue_discards", h->issues_discards);
        if (dm_config_tree_find_node(tree, USE_LOCKD)) {
                h->uses_lockd = dm_config_tree_find_bool(tree, USE_LOCKD, 0);
                h->pins_lockd = strcmp(name, LOCAL) == 0;
        }
        if (rejects(dm_config_tree_find_node(tree, "devices/filter")) ||
            rejects(dm_config_tree_find_node(tree, "devices/global_filter")))
                h->has_filter = true;
}

static void count_devices(const struct storaged_host *host, HostLvm *h)
{
        AUTO(freep) char *text = NULL;

        if (read_text(host, DEVICES, &text) < 0 || !text)
                return;
        h->has_list = true;
        for (const char *p = strstr(text, "IDTYPE="); p; p = strstr(p + 1, "IDTYPE="))
                h->n_devices++;
}

bool host_lvm_lists(const struct storaged_host *host, const char *pv_uuid)
{
        AUTO(freep) char *text = NULL;
        char field[64] = "PVID=";

        for (size_t n = strlen(field); *pv_uuid && n < sizeof(field) - 1; pv_uuid++)
                if (*pv_uuid != '-')
                        field[n++] = *pv_uuid;
        return read_text(host, DEVICES, &text) >= 0 && text && strstr(text, field);
}

void host_lvm_read(const struct storaged_host *host, HostLvm *ret)
{
        char path[PATH_MAX];
        HostLvm h = { 0 };

        dm_be_silent();
        read_conf(host, CONF, &h);
        read_conf(host, LOCAL, &h); /* it overrides lvm.conf */
        count_devices(host, &h);
        path_of(host, NOTE, path);
        h.is_ours = h.has_list && access(path, F_OK) == 0;
        if (!h.has_list) /* without that file LVM uses all devices, regardless of its configuration */
                h.has_devices_file = false;
        *ret = h;
}

/* Whether a rule such as "a|^/dev/sd|" applies to the path. LVM uses the same matcher. */
static bool rule_matches(const char *rule, const char *path)
{
        const size_t length = strlen(rule);
        struct dm_pool *pool = dm_pool_create("filter", 1024);
        const char *pattern = pool && length > 3 ? dm_pool_strndup(pool, rule + 2, length - 3) : NULL;
        struct dm_regex *regex = pattern ? dm_regex_create(pool, &pattern, 1) : NULL;
        const bool matches = regex && dm_regex_match(regex, path) >= 0;

        if (pool)
                dm_pool_destroy(pool);
        return matches;
}

/* The first rule that applies decides. */
static bool filter_rejects(const struct dm_config_node *filter, const char *path)
{
        for (const struct dm_config_value *v = filter->v; v; v = v->next)
                if (v->type == DM_CFG_STRING && rule_matches(v->v.str, path))
                        return v->v.str[0] == 'r';
        return false;
}

int host_lvm_check_rename(const struct storaged_host *host, const char *from, const char *to,
                          struct storaged_error *err)
{
        static const char *const files[] = { LOCAL, CONF }; /* the first one that has a setting decides */
        static const char *const settings[] = { "devices/global_filter", "devices/filter" };
        bool is_decided[2] = { false, false };

        dm_be_silent();
        for (size_t i = 0; i < 2; i++) {
                AUTO(freep) char *text = NULL;
                const int r = read_text(host, files[i], &text);
                AUTO(dm_config_destroyp) struct dm_config_tree *tree = parse_conf(text ?: "");

                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_BE_READ, "%s can't be read: %s"), files[i], strerror(-r));
                if (!tree)
                        return error_set(err, -EPROTO,
                                         MSG(NOT_FORMAT_LVM_CONF, "%s doesn't have the format of lvm.conf(5)"),
                                         files[i]);
                for (size_t k = 0; k < 2; k++) {
                        const struct dm_config_node *filter = dm_config_tree_find_node(tree, settings[k]);

                        if (!filter || is_decided[k])
                                continue;
                        is_decided[k] = true;
                        if (filter_rejects(filter, to) && !filter_rejects(filter, from))
                                return error_set(err, -EINVAL,
                                                 MSG(LVM_FILTER_REJECTS_NAME,
                                                     "LVM would lose the LUN, because %s in %s rejects %s: "
                                                     "let it accept that name first"),
                                                 filter->key, files[i], to);
                }
        }
        return 0;
}

static int cannot_write(const struct storaged_host *host, const char *name, int r, struct storaged_error *err)
{
        return error_set(err, r, "node %s: " MSG(CANT_WRITE, "cannot write %s: %s"), host->node, name, strerror(-r));
}

int host_lvm_begin_list(const struct storaged_host *host, struct storaged_error *err)
{
        char path[PATH_MAX];
        int r;

        path_of(host, NOTE_DIR, path);
        (void) mkdir(path, 0755); /* usually exists; if this fails, the next step reports it */
        path_of(host, DEVICES_DIR, path);
        (void) mkdir(path, 0755);
        r = write_text(host, NOTE, "made by storaged: " DEVICES "\n");
        if (r < 0)
                return cannot_write(host, NOTE, r, err);
        r = write_text(host, DEVICES, "# LVM uses devices listed in this file. Made by storaged.\nVERSION=1.1.1\n");
        return r < 0 ? cannot_write(host, DEVICES, r, err) : 0;
}

/* Our block is appended only once. */
static int append_local(const struct storaged_host *host, const char *lines, bool is_block, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO(freep) char *next = NULL;
        char *end = NULL;
        int r = read_text(host, LOCAL, &text);

        if (r < 0)
                return error_set(err, r, "node %s: " MSG(CANT_READ, "cannot read " LOCAL ": %s"), host->node,
                                 strerror(-r));
        if (is_block && find_block(text, &end))
                return 0;
        r = str_printf(&next, "%s%s%s", text ? text : "", text && *text && text[strlen(text) - 1] != '\n' ? "\n" : "",
                       lines);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        r = write_text(host, LOCAL, next);
        return r < 0 ? cannot_write(host, LOCAL, r, err) : 0;
}

int host_lvm_limit(const struct storaged_host *host, struct storaged_error *err)
{
        return append_local(host, BLOCK, true, err);
}

int host_lvm_check_lockd(const struct storaged_host *host, struct storaged_error *err)
{
        HostLvm h;

        host_lvm_read(host, &h);
        if (h.error[0])
                return error_set(err, -EPROTO, PUBLIC_MSG(ON_NODE, "node %s: %s", node, reason), host->node, h.error);
        if (h.uses_lockd)
                return 0;
        if (h.pins_lockd)
                return error_set(err, -EEXIST,
                                 "node %s: " MSG(SETS_USE_LVMLOCKD_REMOVE_LINE,
                                                 LOCAL " sets use_lvmlockd = 0; remove that line"),
                                 host->node);
        return 1;
}

int host_lvm_use_lockd(const struct storaged_host *host, struct storaged_error *err)
{
        char path[PATH_MAX];
        const int r = host_lvm_check_lockd(host, err);

        if (r <= 0)
                return r;
        path_of(host, "/etc/lvm", path);
        (void) mkdir(path, 0755); /* usually exists; if this fails, the next step reports it */
        return append_local(host, "# storaged: LVM's own commands use shared volume groups.\n" USE_LOCKD " = 1\n",
                            false, err);
}

int host_lvm_release(const struct storaged_host *host, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        char path[PATH_MAX], *begin, *end = NULL;
        int r = read_text(host, LOCAL, &text);

        if (r < 0)
                return error_set(err, r, "node %s: " MSG(CANT_READ, "cannot read " LOCAL ": %s"), host->node,
                                 strerror(-r));
        begin = find_block(text, &end);
        if (begin) {
                memmove(begin, end, strlen(end) + 1);
                r = write_text(host, LOCAL, text);
                if (r < 0)
                        return cannot_write(host, LOCAL, r, err);
        }
        path_of(host, NOTE, path);
        if (access(path, F_OK) < 0)
                return 0; /* the devices file is not ours */
        path_of(host, DEVICES, path);
        if (unlink(path) < 0 && errno != ENOENT)
                return cannot_write(host, DEVICES, -errno, err);
        path_of(host, NOTE, path);
        return unlink(path) < 0 && errno != ENOENT ? cannot_write(host, NOTE, -errno, err) : 0;
}

void host_lvm_forget_hints(const struct storaged_host *host)
{
        char path[PATH_MAX];

        path_of(host, HINTS, path);
        (void) unlink(path); /* usually missing; LVM creates it again */
}
