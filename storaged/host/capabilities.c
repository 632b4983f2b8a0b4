/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drops a worker's capabilities. A worker runs as root, because storages belong to root, but it does not need all of
 * root's capabilities.
 *
 * Only the permitted set is reduced, since reducing the bounding set would need CAP_SETPCAP. That is enough: with
 * no_new_privs, execve() gives even a program that runs as root no more than its caller has.
 */
#include "host/capabilities.h"

#include <errno.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "wire/json.h"

#define NAME(capability) [capability] = #capability

static const char *const names[] = {
        NAME(CAP_CHOWN),
        NAME(CAP_DAC_OVERRIDE),
        NAME(CAP_DAC_READ_SEARCH),
        NAME(CAP_FOWNER),
        NAME(CAP_FSETID),
        NAME(CAP_KILL),
        NAME(CAP_SETGID),
        NAME(CAP_SETUID),
        NAME(CAP_SETPCAP),
        NAME(CAP_LINUX_IMMUTABLE),
        NAME(CAP_NET_BIND_SERVICE),
        NAME(CAP_NET_BROADCAST),
        NAME(CAP_NET_ADMIN),
        NAME(CAP_NET_RAW),
        NAME(CAP_IPC_LOCK),
        NAME(CAP_IPC_OWNER),
        NAME(CAP_SYS_MODULE),
        NAME(CAP_SYS_RAWIO),
        NAME(CAP_SYS_CHROOT),
        NAME(CAP_SYS_PTRACE),
        NAME(CAP_SYS_PACCT),
        NAME(CAP_SYS_ADMIN),
        NAME(CAP_SYS_BOOT),
        NAME(CAP_SYS_NICE),
        NAME(CAP_SYS_RESOURCE),
        NAME(CAP_SYS_TIME),
        NAME(CAP_SYS_TTY_CONFIG),
        NAME(CAP_MKNOD),
        NAME(CAP_LEASE),
        NAME(CAP_AUDIT_WRITE),
        NAME(CAP_AUDIT_CONTROL),
        NAME(CAP_SETFCAP),
        NAME(CAP_MAC_OVERRIDE),
        NAME(CAP_MAC_ADMIN),
        NAME(CAP_SYSLOG),
        NAME(CAP_WAKE_ALARM),
        NAME(CAP_BLOCK_SUSPEND),
        NAME(CAP_AUDIT_READ),
        NAME(CAP_PERFMON),
        NAME(CAP_BPF),
        NAME(CAP_CHECKPOINT_RESTORE),
};

int capabilities_of(json_object *description, char **ret)
{
        json_object *words = json_get(description, "capabilities");
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        if (!json_object_is_type(words, json_type_array)) {
                *ret = NULL;
                return 0;
        }
        for (size_t i = 0; i < json_object_array_length(words); i++)
                strbuf_addf(&text, "%s%s", i ? " " : "", json_object_get_string(json_object_array_get_idx(words, i)));
        if (strbuf_error(&text) < 0)
                return -ENOMEM;
        *ret = xasprintf("%s", text.data ? text.data : "");
        return 0;
}

static int find(const char *word, size_t len)
{
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
                if (strlen(names[i]) == len && memcmp(names[i], word, len) == 0)
                        return (int) i;
        return -EINVAL;
}

int capabilities_parse(const char *words, uint64_t *ret, struct storaged_error *err)
{
        uint64_t mask = 0;

        for (const char *p = words + strspn(words, " "); *p; p += strspn(p, " ")) {
                size_t len = strcspn(p, " ");
                int n = find(p, len);

                if (n < 0)
                        return error_set(err, -EINVAL,
                                         MSG(UNKNOWN_CAPABILITY_USE_NAMES,
                                             "unknown capability '%.*s': use names such as CAP_CHOWN"),
                                         len > 64 ? 64 : (int) len, p);
                mask |= UINT64_C(1) << n;
                p += len;
        }
        *ret = mask;
        return 0;
}

int capabilities_keep(uint64_t mask)
{
        struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
        struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];

        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || syscall(SYS_capget, &header, data) < 0)
                return -errno;
        for (size_t i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
                data[i].permitted &= (uint32_t) (mask >> (32 * i));
                data[i].effective = data[i].permitted;
                data[i].inheritable = 0;
        }
        return syscall(SYS_capset, &header, data) < 0 ? -errno : 0;
}
