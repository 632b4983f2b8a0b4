/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The action `inventory`. The daemon keeps one worker for it, so information about disks is cached here between calls;
 * other workers start with an empty cache. For tests, --root replaces /sys by a recorded tree DIR/sys, multipathd by
 * DIR/run/multipath-maps.json and the mount table by DIR/run/mountinfo.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "multipath/actions.h"
#include "multipath/daemon.h"

#define MAPS_TIMEOUT_MS 4000
#define TEXT_MAX (16u << 20)

static Inventory inventory;

static int recorded(const struct storaged_host *host, const char *name, int flags)
{
        char path[PATH_MAX];

        if (!host->root[0])
                return -ENOENT;
        (void) snprintf(path, sizeof(path), "%s/%s", host->root, name);
        return open(path, flags | O_RDONLY | O_CLOEXEC);
}

int act_open_sys(const struct storaged_host *host)
{
        int fd = recorded(host, "sys", O_DIRECTORY);

        return fd >= 0 ? fd : open("/sys", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

bool act_is_recorded(const struct storaged_host *host)
{
        AUTO(closep) int fd = recorded(host, "sys", O_DIRECTORY);

        return fd >= 0;
}

static char *read_all(int fd)
{
        char *text = NULL;
        size_t len = 0, size = 0;

        for (;;) {
                ssize_t n;

                if (len + 1 >= size) {
                        char *more = size < TEXT_MAX ? realloc(text, size ? size * 2 : 8192) : NULL;

                        if (!more)
                                break;
                        text = more;
                        size = size ? size * 2 : 8192;
                }
                n = read(fd, text + len, size - len - 1);
                if (n <= 0)
                        break;
                len += (size_t) n;
        }
        if (text)
                text[len] = '\0';
        return text;
}

/* Reads multipathd's state of the maps. Without an answer we still know from the kernel which maps exist. */
static int read_maps(const struct storaged_host *host, MapList *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = recorded(host, "run/multipath-maps.json", 0);
        AUTO(freep) char *text = fd >= 0 ? read_all(fd) : NULL;
        int r = 0;

        if (!text && act_is_recorded(host)) /* don't ask the multipathd of this machine */
                return error_set(err, -ECONNREFUSED,
                                 PUBLIC_MSG(NO_MULTIPATHD, "multipathd is not running; start multipathd.service"));
        if (!text)
                r = daemon_ask("show maps json", MAPS_TIMEOUT_MS, &text, err);
        if (r < 0)
                return r;
        r = map_list_parse(text, strlen(text), ret);
        if (r < 0 && strncmp(text, "timeout", 7) == 0)
                return error_set(err, -EAGAIN,
                                 MSG(MULTIPATHD_BUSY_NOT_LIST_MAPS,
                                     "multipathd is busy and did not list its maps; try again later"));
        return r < 0 ? error_set(err, r,
                                 MSG(MULTIPATHD_ANSWER_SHOW_MAPS_JSON,
                                     "multipathd's answer to 'show maps json' can't be read"))
                     : 0;
}

int act_collect(Act *a, const char *changed, bool with_content, json_object **ret)
{
        AUTO(map_list_deinit) MapList maps = MAP_LIST_INIT;
        AUTO(closep) int sys = act_open_sys(a->host);
        AUTO(closep)
        int mounts = act_is_recorded(a->host) ? recorded(a->host, "run/mountinfo", 0)
                                              : open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
        AUTO(freep) char *mountinfo = mounts >= 0 ? read_all(mounts) : NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        InventoryRound round = {
                .sys = sys, .maps = &maps, .mountinfo = mountinfo, .changed = changed, .without_content = !with_content
        };
        int r;

        if (sys < 0)
                return error_set(a->err, -errno, "can't open /sys: %m");
        r = read_maps(a->host, &maps, &why);
        round.maps_error = r < 0 ? why.text : NULL;
        round.has_no_daemon = r == -ENOPKG || r == -ECONNREFUSED;
        r = inventory_collect(&inventory, &round, ret);
        return r < 0 ? error_set(a->err, r, MSG(CANNOT_READ_DISKS_NODE, "can't read the disks of node %s: %s"),
                                 a->host->node, strerror(-r))
                     : 0;
}

int act_wwid(Act *a, const char **ret)
{
        const char *wwid = storaged_config_get(a->args, "wwid");

        if (!wwid || !vpd_wwid_is_valid(wwid))
                return error_set_param(a->err, -EINVAL, "wwid", MSG(INVALID_WWID, "invalid WWID '%.100s'"),
                                       wwid ? wwid : "");
        *ret = wwid;
        return 0;
}

static bool is_also_called(json_object *lun, const char *wwid)
{
        json_object *names = NULL;

        names = json_get(lun, "names");
        for (size_t i = 0; names && i < json_object_array_length(names); i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(names, i)), wwid) == 0)
                        return true;
        return false;
}

/*
 * A LUN may have several names, and be listed under another one without its map. A name that several LUNs have is
 * ignored: some arrays use the same vendor text for all.
 */
static json_object *find_in(json_object *luns, const char *wwid)
{
        json_object *found = NULL;
        size_t n = json_object_array_length(luns), n_found = 0;

        for (size_t i = 0; i < n; i++)
                if (strcmp(act_text(json_object_array_get_idx(luns, i), "wwid"), wwid) == 0)
                        return json_object_array_get_idx(luns, i);
        for (size_t i = 0; i < n; i++)
                if (is_also_called(json_object_array_get_idx(luns, i), wwid)) {
                        found = json_object_array_get_idx(luns, i);
                        n_found++;
                }
        return n_found == 1 ? found : NULL;
}

int act_find_lun(Act *a, json_object **ret_inventory, json_object **ret_lun)
{
        AUTO_JSON *all = NULL;
        json_object *luns = NULL, *lun;
        const char *wwid = NULL;
        int r = act_wwid(a, &wwid);

        if (r >= 0)
                r = act_collect(a, NULL, false, &all);
        if (r < 0)
                return r;
        luns = json_get(all, "luns");
        lun = find_in(luns, wwid);
        if (!lun)
                return error_set_param(a->err, -ENOENT, "wwid", MSG(NODE_SEES_NO_LUN, "node %s sees no LUN %s"),
                                       a->host->node, wwid);
        *ret_inventory = TAKE(all);
        *ret_lun = lun;
        return 0;
}

int act_need_daemon(Act *a, json_object *all, json_object *lun)
{
        json_object *daemon = json_get(all, "multipathd");

        if (!*act_text(daemon, "error"))
                return 0;
        if (!*act_text(lun, "dm") && json_get_int(daemon, "absent", 0))
                return 0;
        return error_set(
                a->err, -EAGAIN,
                "node %s: " MSG(LUN_NOT_CHANGED, "%s; LUN %s was not changed: try again when multipathd answers"),
                a->host->node, act_text(daemon, "error"), act_text(lun, "wwid"));
}

int act_inventory(Act *a)
{
        AUTO_JSON *all = NULL;
        int r = act_collect(a, storaged_config_get(a->args, "changed"), true, &all);

        if (r < 0)
                return r;
        json_object_object_foreach (all, key, value)
                json_add_new(a->reply, key, json_object_get(value));
        return 0;
}
