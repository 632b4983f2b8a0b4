/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The trial of a storage that is not defined yet. Plugins expect secrets as files; those of a trial are files in this
 * process's memory, so that nothing of them stays, however the worker ends.
 */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/vec.h"
#include "host/call.h"

typedef VEC(int) Files;

static void files_close(Files *files)
{
        for (size_t i = 0; i < files->n; i++)
                closep(&files->items[i]);
        VEC_DEINIT(files);
}

static int place_secret(Call *c, const char *key, const char *text, Files *files)
{
        AUTO(closep) int fd = memfd_create("secret", MFD_CLOEXEC);
        int r = fd < 0 ? -errno : fs_write_all(fd, text, strlen(text));
        char path[64];

        /* Not /proc/self: programs that the plugin runs read it, too. */
        (void) snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int) getpid(), fd);
        if (r >= 0)
                r = json_add_string(json_get(c->args, "secrets"), key, path);
        if (r >= 0)
                r = VEC_PUSH(files, fd);
        if (r < 0)
                return error_set(c->err, r, "can't keep the %s in memory: %s", key, strerror(-r));
        (void) TAKE_FD(fd);
        return 0;
}

static int place_secrets(Call *c, Files *files)
{
        json_object *texts = json_get(c->args, "secret_texts");
        int r = 0;

        if (!json_object_is_type(texts, json_type_object))
                return 0;
        json_object_object_foreach (texts, key, text)
                if (r >= 0 && json_object_is_type(text, json_type_string))
                        r = place_secret(c, key, json_object_get_string(text), files);
        return r;
}

static int try_started(Call *c, void *self, const struct storaged_identify_spec *spec)
{
        const struct storaged_identify_spec no_mark = { .size = sizeof(no_mark) };
        struct storaged_identity id = { .size = sizeof(id) };
        struct storaged_trial trial = { .size = sizeof(trial) };
        const char *tried = "read";
        int r = 0;

        if (c->ops->try_storage)
                r = c->ops->try_storage(self, spec, &trial, &id, c->err);
        else if (c->ops->identify) /* the only other operation that works without an activation */
                r = c->ops->identify(self, &no_mark, &id, c->err);
        else
                tried = "config";
        if (r < 0)
                return r;
        trial.warning[sizeof(trial.warning) - 1] = '\0';
        jsonw_object_begin(c->reply);
        call_add_identity(c->reply, &id);
        call_add_text(c->reply, "tried", trial.has_written ? "write" : tried);
        call_add_text(c->reply, "warning", trial.warning[0] ? trial.warning : NULL);
        if (trial.total_bytes > 0) {
                call_add_uint(c->reply, "total", trial.total_bytes);
                call_add_uint(c->reply, "avail", trial.avail_bytes);
        }
        jsonw_object_end(c->reply);
        return 0;
}

int call_try(Call *c)
{
        AUTO(args_config_deinit) ArgsConfig config = { 0 };
        AUTO(files_close) Files files = { 0 };
        struct storaged_identify_spec spec;
        void *self = NULL;
        int r = call_get_mark(c, true, &spec);

        if (r >= 0)
                r = place_secrets(c, &files);
        if (r >= 0)
                r = args_config(c->args, &config, c->err);
        if (r >= 0)
                r = c->ops->start(c->target->host, &config.config, &self, c->err);
        if (r < 0)
                return r;
        r = try_started(c, self, &spec);
        c->ops->stop(self);
        return r;
}
