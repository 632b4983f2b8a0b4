/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "glusterfs/texts.h"

#include "base/message.h"
#include "base/str.h"

bool gluster_is_volume_name(const char *name)
{
        size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");

        return n > 0 && !name[n] && name[0] != '-';
}

bool gluster_parse_source(const char *source, const char *volume, char ret_server[static GLUSTER_HOST_MAX])
{
        const char *colon = strrchr(source, ':');
        const char *rest = colon ? str_skip(colon + 1 + (colon[1] == '/'), volume) : NULL;

        if (!rest)
                return false;
        /*
         * Accept the suffixes .tcp and .rdma, because mount.glusterfs appends its option `transport` to the volume's
         * name.
         */
        if (rest[0] && !str_eq(rest, ".tcp") && !str_eq(rest, ".rdma"))
                return false;
        (void) snprintf(ret_server, GLUSTER_HOST_MAX, "%.*s", (int) (colon - source), source);
        return true;
}

int gluster_explain_log(const char *log, STORAGED_ERR)
{
        if (strstr(log, "AUTH_FAILED"))
                return error_set(err, -EACCES,
                                 MSG(SERVER_REFUSES_ACCESS,
                                     "the server refuses access: check auth.allow and auth.reject of the volume"));
        if (strstr(log, "failed to get the 'volume file'"))
                return error_set(
                        err, -ENOENT,
                        MSG(SERVER_NO_SUCH_VOLUME, "the server has no such volume: `pvesm scan glusterfs` lists them"));
        if (strstr(log, "first lookup on root failed"))
                return error_set(err, -ENOTCONN,
                                 MSG(BRICKS_CANNOT_REACHED, "its bricks can't be reached: check `gluster volume "
                                                            "status`, and that this node can resolve their names"));
        return 0;
}

long gluster_parse_state(const char *state, const char *key)
{
        for (const char *line = state; line; line = str_skip(strchrnul(line, '\n'), "\n")) {
                const char *rest = str_skip(line, key);

                if (rest && rest[strspn(rest, " ")] == '=')
                        return strtol(strchr(rest, '=') + 1, NULL, 10);
        }
        return -1;
}

int gluster_parse_list(char *text, storaged_scan_fn fn, void *userdata)
{
        int r = 0;

        for (const char *line; r == 0 && (line = strsep(&text, "\n"));)
                if (gluster_is_volume_name(line))
                        r = fn(userdata, &(struct storaged_pair) { "volname", line }, 1);
        return r;
}
