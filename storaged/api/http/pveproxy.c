/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/http/pveproxy.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/proc.h"
#include "base/try.h"
#include "wire/network.h"

#define PROXY_FILE "/etc/default/pveproxy"
#define DEADLINE_MS 2000

void proxy_limits_deinit(ProxyLimits *l)
{
        free(l->listen_ip);
        strlist_deinit(&l->allowed);
        strlist_deinit(&l->denied);
        *l = (ProxyLimits) { 0 };
}

static int split_ranges(const char *name, const char *text, StrList *ret, struct storaged_error *err)
{
        TRY(strlist_split(ret, text, ","));
        for (size_t i = 0; i < ret->n; i++)
                if (network_range_has(ret->items[i], "") < 0)
                        return error_set(err, -EINVAL, "%s has '%s', which is no address, network or range", name,
                                         ret->items[i]);
        return 0;
}

/* The file is a script, which pveproxy has bash run. We do the same, so that both get the same values. */
static int read_limits(ProxyLimits *l, struct storaged_error *err)
{
        static const char *const argv[] = {
                "/bin/bash", "-c",
                ". " PROXY_FILE " >&2; printf '%s\\0' \"$LISTEN_IP\" \"$ALLOW_FROM\" \"$DENY_FROM\" \"$POLICY\"", NULL
        };
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        ProcSpec spec = PROC_SPEC_INIT;
        const char *values[4];
        size_t offset = 0;

        spec.argv = argv;
        spec.deadline_ms = DEADLINE_MS;
        TRY(proc_run(&spec, &result, err));
        for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
                if (offset >= result.out_len)
                        return error_set(err, -EINVAL, "bash can't run it to its end: %s", result.last_error);
                values[i] = result.out + offset;
                offset += strlen(values[i]) + 1;
        }
        if (values[0][0] && !str_eq(values[0], "::"))
                l->listen_ip = xstrdup(values[0]);
        TRY(split_ranges("ALLOW_FROM", values[1], &l->allowed, err));
        TRY(split_ranges("DENY_FROM", values[2], &l->denied, err));
        l->denies_others = str_eq(values[3], "deny");
        if (values[3][0] && !l->denies_others && !str_eq(values[3], "allow"))
                return error_set(err, -EINVAL, "POLICY is '%s', not allow or deny", values[3]);
        return 0;
}

static bool is_same_version(const struct stat *a, const struct stat *b)
{
        return a->st_ino == b->st_ino && a->st_size == b->st_size && a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
               a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

void proxy_limits_refresh(ProxyLimits *l)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        struct stat file = { 0 };
        const bool is_missing = stat(PROXY_FILE, &file) < 0 && errno == ENOENT;
        int r;

        if (is_same_version(&file, &l->file))
                return;
        proxy_limits_deinit(l);
        r = is_missing ? 0 : read_limits(l, &err);
        l->is_invalid = r < 0;
        if (r != -ETIMEDOUT && r != -ENOMEM && r != -EAGAIN) /* try again after a passing failure */
                l->file = file;
        if (l->is_invalid)
                log_error(PROXY_FILE ": %s. The HTTPS port admits nobody until you correct the file", err.text);
}

static bool is_listed(const StrList *ranges, const char *address)
{
        for (size_t i = 0; i < ranges->n; i++)
                if (network_range_has(ranges->items[i], address) > 0)
                        return true;
        return false;
}

/* Whether the client has connected to LISTEN_IP. That may have been set after we have opened the port. */
static bool is_at_listen_ip(const char *listen_ip, int fd)
{
        AUTO(freep) char *wanted = xasprintf("%.*s", (int) strcspn(listen_ip, "%"), listen_ip);
        struct sockaddr_storage local;
        socklen_t len = sizeof(local);
        char host[NI_MAXHOST];

        if (getsockname(fd, (struct sockaddr *) &local, &len) < 0 ||
            getnameinfo((struct sockaddr *) &local, len, host, sizeof(host), NULL, 0, NI_NUMERICHOST) != 0)
                return false;
        host[strcspn(host, "%")] = '\0';
        return network_range_has(str_eq(wanted, "0.0.0.0") ? "0/0" : wanted, host) > 0;
}

bool proxy_limits_admit(ProxyLimits *l, int fd, const char *address)
{
        proxy_limits_refresh(l);
        if (l->is_invalid || (l->listen_ip && !is_at_listen_ip(l->listen_ip, fd)))
                return false;
        const bool is_allowed = is_listed(&l->allowed, address);
        return is_allowed == is_listed(&l->denied, address) ? !l->denies_others : is_allowed;
}
