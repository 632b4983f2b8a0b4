/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/reason.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/* Whether the health check means that I/O stops or data is damaged. */
static bool is_error(const char *code)
{
        static const char *const codes[] = { "OSD_FULL",     "POOL_FULL",           "PG_AVAILABILITY",
                                             "PG_DAMAGED",   "MDS_ALL_DOWN",        "MDS_DAMAGE",
                                             "READ_ONLY",    "LUN_WRITE_PROTECTED", "NO_LOCK_SERVICE",
                                             "PART_MISSING", "ARRAY_FULL" };

        for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
                if (str_eq(code, codes[i]))
                        return true;
        return false;
}

bool reason_locks_guests_out(const char *code)
{
        return str_eq(code, "READ_ONLY") || str_eq(code, "QEMU_USER_DENIED") || str_eq(code, "SMB_OPTION_MISSING") ||
               str_eq(code, "NO_LOCK_SERVICE") || str_eq(code, "GUEST_LOGIN_FAILS");
}

const char *reason_find_remedy(const char *code)
{
        static const char *const remedies[][2] = {
                { "ARRAY_FULL", MSG(ADD_SPACE_ARRAY_POOL_FREE,
                                    "add space to the array's pool, or free some there; paused guests then continue") },
                { "LUN_WRITE_PROTECTED", PUBLIC_MSG(DO_LIFT_PROTECTION, "lift the protection on the array") },
                { "NO_INODES", MSG(REMOVE_SMALL_FILES_ENLARGE_FS,
                                   "remove small files or enlarge the file system; `df -i` shows its inodes") },
                { "NO_LOCK_SERVICE",
                  MSG(START_LOCKD_RPC_STATD_SERVER_OPEN,
                      "start lockd and rpc.statd on the server and open their ports, or use NFSv4") },
                { "PART_MISSING", "start the servers or bricks that are down" },
                { "POOL_FULL",
                  MSG(RAISE_POOL_QUOTA_CEPH_SET_BYTES,
                      "raise the pool's quota with `pvesm ceph pool set POOL --quota-bytes N`, or add OSDs") },
                { "READ_ONLY", MSG(FIND_OUT_WHY, "find out why (dmesg, the server's exports) before you make it "
                                                 "writable: it may be damaged, or this node fenced") },
        };

        for (size_t i = 0; i < sizeof(remedies) / sizeof(remedies[0]); i++)
                if (str_eq(code, remedies[i][0]))
                        return remedies[i][1];
        return NULL;
}

/* Returns the length of the check's code at the beginning of the text, or 0 if there is none. */
static size_t code_length(const char *text)
{
        size_t n = strspn(text, "_ABCDEFGHIJKLMNOPQRSTUVWXYZ");

        return str_skip(text + n, ": ") ? n : 0;
}

/*
 * Returns the separator before the next health check, or the end of the text. Not every semicolon is a separator,
 * because a summary may contain some.
 */
static const char *find_end(const char *text)
{
        const char *end = strstr(text, "; ");

        while (end && code_length(end + 2) == 0)
                end = strstr(end + 2, "; ");
        return end ? end : text + strlen(text);
}

int reason_add_checks(const char *reason, json_object *findings)
{
        int n_errors = 0;

        for (const char *end; *reason; reason = *end ? end + 2 : end) {
                AUTO(freep) char *code = NULL;
                size_t len = code_length(reason);

                end = find_end(reason);
                if (len == 0)
                        continue;
                code = xstrndup(reason, (size_t) (end - reason));
                code[len] = '\0';
                json_array_append(findings, JSON_OBJECT(J_STRING("code", code), J_STRING("summary", code + len + 2),
                                                        J_STRING("severity", is_error(code) ? "error" : "warning"),
                                                        J_STRING("action", reason_find_remedy(code))));
                n_errors += is_error(code);
        }
        return n_errors;
}
