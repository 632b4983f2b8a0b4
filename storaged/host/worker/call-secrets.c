/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides secrets as files, as plugins expect. For a scan, or the test of a storage that is not defined yet, these
 * files exist only in this process's memory, so that no secret is left behind, however the worker ends.
 */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/vec.h"
#include "host/worker/call.h"
#include "wire/json-literal.h"

void call_close_secrets(SecretFiles *files)
{
        for (size_t i = 0; i < files->n; i++)
                closep(&files->items[i]);
        VEC_DEINIT(files);
}

static int place_secret(Call *c, json_object *to, const char *key, const char *text, SecretFiles *files)
{
        AUTO(closep) int fd = memfd_create("secret", MFD_CLOEXEC);
        int r = fd < 0 ? -errno : fs_write_all(fd, text, strlen(text));
        char path[64];

        /* The path avoids /proc/self, because programs that the plugin runs read the secret, too. */
        (void) snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int) getpid(), fd);
        if (r >= 0)
                JSON_SET(to, J_STRING(key, path));
        if (r >= 0)
                VEC_APPEND(files, fd);
        if (r < 0)
                return error_set(c->err, r, MSG(CANNOT_KEEP_MEMORY, "can't keep the %s in memory: %s"), key,
                                 strerror(-r));
        (void) TAKE_FD(fd);
        return 0;
}

int call_place_secrets(Call *c, json_object *to, SecretFiles *files)
{
        json_object *texts = json_get(c->args, "secret_texts");
        int r = 0;

        if (!json_object_is_type(texts, json_type_object))
                return 0;
        json_object_object_foreach (texts, key, text)
                if (r >= 0 && json_object_is_type(text, json_type_string))
                        r = place_secret(c, to, key, json_object_get_string(text), files);
        json_object_object_del(c->args, "secret_texts");
        return r;
}
