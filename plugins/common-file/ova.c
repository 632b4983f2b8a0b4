/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads OVA archives with GNU tar. Proxmox VE unpacks them with the same program, so it sees the same members. */
#include "common-file/ova.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "base/try.h"
#include "base/untrusted.h"

#define MEMBERS_MAX 256

/* Returns tar's option for the archive's compression, which tar doesn't detect on its standard input. */
static const char *compression_option(int fd)
{
        static const char *const options[][2] = {
                { "\x1f\x8b", "--gzip" },
                { "\xfd"
                  "7zXZ",
                  "--xz" },
                { "\x28\xb5\x2f\xfd", "--zstd" },
                { "BZh91AY", "--bzip2" },
        };
        char magic[8] = "";

        if (pread(fd, magic, sizeof(magic) - 1, 0) > 0)
                for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
                        if (strncmp(magic, options[i][0], strlen(options[i][0])) == 0)
                                return options[i][1];
        return "--no-auto-compress";
}

/* Lists the archive into *ret, with one line for each member. tar escapes line breaks in names. */
static int list(const struct storaged_host *host, int fd, const char *command, char **ret, struct storaged_error *err)
{
        const char *const argv[] = { "tar", command, "-", compression_option(fd), "--quoting-style=escape", NULL };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = untrusted_run(host, argv, fd, -1, &result, err);

        *ret = result.out;
        if (r >= 0 && result.status != 0)
                return error_set(err, -EINVAL,
                                 MSG(OVA_NOT_COMPLETE_TAR_ARCHIVE, "the OVA is not a complete tar archive"));
        return r;
}

/* Returns true if asking tar for this name yields this member and no other. */
static bool is_unambiguous(const char *name, char *const *earlier, size_t n)
{
        for (size_t i = 0; i < n; i++) {
                size_t a = strlen(name), b = strlen(earlier[i]), both = a < b ? a : b;
                const char *longer = a < b ? earlier[i] : name;

                if (strncmp(name, earlier[i], both) == 0 && (longer[both] == '\0' || longer[both] == '/'))
                        return false;
        }
        return name[0] != '/' && !strchr(name, '\\') && !strstr(name, "../");
}

int ova_list(const struct storaged_host *host, int fd, OvaMemberFn fn, void *userdata, struct storaged_error *err)
{
        AUTO(freep) char *names = NULL, *details = NULL;
        char *members[MEMBERS_MAX], *name, *next_name, *next_detail;
        size_t n = 0;
        int r = 0;

        TRY(list(host, fd, "-tf", &names, err));
        TRY(list(host, fd, "-tvf", &details, err));
        next_name = names;
        next_detail = details;
        while ((name = strsep(&next_name, "\n")) && next_name) {
                const char *mode = strsep(&next_detail, "\n");

                if (mode && mode[0] == 'd')
                        continue;
                if (!mode || mode[0] != '-')
                        return error_set(
                                err, -EINVAL,
                                MSG(OVA_LINK_SPECIAL_FILE, "\"%.128s\" in the OVA is a link or a special file"), name);
                if (n == MEMBERS_MAX)
                        return error_set(err, -EINVAL, MSG(OVA_HAS_MORE_THAN_FILES, "the OVA has more than %d files"),
                                         MEMBERS_MAX);
                if (!name[0] || !is_unambiguous(name, members, n))
                        return error_set(err, -EINVAL,
                                         MSG(NAME_OVA_INVALID_USED_TWICE,
                                             "the name \"%.128s\" in the OVA is invalid or used twice"),
                                         name);
                members[n++] = name;
        }
        for (size_t i = 0; r == 0 && i < n; i++)
                r = fn(userdata, members[i]);
        return r;
}

int ova_read(const struct storaged_host *host, int fd, const char *name, size_t max, struct storaged_error *err)
{
        const char *const argv[] = { "tar", "-xOf", "-", compression_option(fd), "--no-wildcards", "--", name, NULL };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO(closep) int out = memfd_create("member", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        int r;

        /* Limit the output file to `max` bytes, so that tar fails there instead of extracting all of a large disk. */
        if (out < 0 || ftruncate(out, (off_t) max) < 0 || fcntl(out, F_ADD_SEALS, F_SEAL_GROW) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_FILE_MEMORY, "can't create a file in memory: %m"));
        r = untrusted_run(host, argv, fd, out, &result, err);
        free(result.out);
        if (r >= 0 && result.status != 0 && lseek(out, 0, SEEK_CUR) < (off_t) max / 2)
                return error_set(err, -EINVAL, MSG(CANNOT_READ_OVA, "can't read \"%.128s\" in the OVA: %s"), name,
                                 result.last_error);
        if (r < 0)
                return r;
        return TAKE_FD(out);
}

bool ova_is_attributes(const char *name)
{
        const char *slash = strrchr(name, '/');

        return strncmp(slash ? slash + 1 : name, "._", 2) == 0;
}

bool ova_is_description(const char *name)
{
        const char *dot = strrchr(name, '.');

        return dot && strcmp(dot, ".ovf") == 0 && !ova_is_attributes(name);
}
