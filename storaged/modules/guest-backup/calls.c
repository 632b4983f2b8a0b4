/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/calls.h"

#include <sys/socket.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/background-task.h"
#include "core/storage/call-lock.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"

#define SILENCE_USEC (120 * USEC_PER_SEC)

void backup_call_deinit(BackupCall *call)
{
        json_object_put(call->args);
        json_object_put(call->answer);
}

const StorageConfig *backup_find_storage(Core *c, const char *volid, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        return volid_split(volid, storage, &volname, err) < 0 ? NULL : core_find_usable(c, storage, err);
}

int backup_check_storage(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        if (!storage_has_files(s))
                return error_set_param(err, -EOPNOTSUPP, "storage",
                                       MSG(BACKUPS_NEED_FILES, "storage '%s' of type '%s' can't hold the files that a "
                                                               "backup consists of: choose a directory or a share"),
                                       storage, s->type_name);
        if (!(s->contents & STORAGED_CONTENT_BACKUP))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(STORAGE_TAKES_NO_BACKUPS,
                                           "storage '%s' does not take backups: add 'backup' to its content"),
                                       storage);
        return 0;
}

void backup_announce_volume(Core *c, const char *volid)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        storage_touch(c, storage);
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = storage, .action = "import",
                                                        .volname = strchr(volid, ':') + 1 });
}

/* --- single calls */

static StorageCall describe_call(BackupCall *call)
{
        if (!call->args)
                call->args = json_empty_object();
        JSON_SET(call->args, J_STRING("volume", strchr(call->volid, ':') + 1));
        return (StorageCall) { .op = call->op,
                               .args = call->args,
                               .fd = -1,
                               .timeout_usec = SILENCE_USEC,
                               .needs_activation = true,
                               .limit = call->limit };
}

int job_backup_call(Job *j, BackupCall *call, struct storaged_error *err)
{
        const StorageConfig *s = backup_find_storage(job_get_core(j), call->volid, err);
        const char *text = call->attachment ? json_text(call->attachment) : NULL;
        AUTO(closep) int fd = text ? fs_open_memory(text, strlen(text)) : -EBADF;
        StorageCall request;

        if (!s)
                return err->code;
        if (call->attachment && fd < 0)
                return error_oom(err);
        request = describe_call(call);
        request.fd = text ? fd : -1;
        return job_storage(j, s, &request, &call->answer, err);
}

int job_backup_copy(Job *j, BackupCall *call, struct storaged_error *err)
{
        const StorageConfig *s = backup_find_storage(job_get_core(j), call->volid, err);
        StorageCall request;

        if (!s)
                return err->code;
        request = describe_call(call);
        request.progress = call->progress;
        request.userdata = call->userdata;
        return job_worker(j, s->type, s, &request, &call->answer, err);
}

/* --- two calls that a stream connects */

typedef struct Stream {
        Core *core;
        BackupCall *from, *to;
        int fds[2];    /* the ends for `from` and `to` */
        CallLock lock; /* that of the receiver's storage, while an import wants it */
} Stream;

static void ignore_progress(void *userdata, uint64_t done, uint64_t total)
{
        (void) userdata, (void) done, (void) total;
}

/*
 * Exports a volume with all checks of the core. A cancelled job still waits for the export, which ends with its
 * receiver, so that the volume is closed afterwards.
 */
static int export_volume(Job *j, const BackupCall *from, int *fd, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(from->volid, strcspn(from->volid, ":"));
        const VolumeCall call = { .op = VOLUME_EXPORT,
                                  .storage = storage,
                                  .volname = strchr(from->volid, ':') + 1,
                                  .args = from->args,
                                  .is_part = true,
                                  .has_stopped_writers = true,
                                  .stream_fd = fd };
        JobCall *wait = job_call_new(j, err, "reading %s", from->volid);

        if (!wait)
                return err->code;
        volume_call(job_get_core(j), &call, job_call_on_reply, wait);
        return job_call_wait(wait, job_stop_at_end, NULL, NULL, err);
}

static int send_stream(Job *j, void *stream, struct storaged_error *err)
{
        Stream *s = stream;
        AUTO(closep) int fd = TAKE_FD(s->fds[0]);
        const StorageConfig *storage = backup_find_storage(s->core, s->from->volid, err);
        StorageCall request = describe_call(s->from);
        int r;

        if (!storage)
                return err->code;
        request.fd = fd;
        request.progress = ignore_progress;
        request.timeout_usec = 0; /* the sender only waits for the receiver */
        if (str_eq(s->from->op, "export"))
                r = export_volume(j, s->from, &fd, err);
        else
                r = job_worker(j, storage->type, storage, &request, NULL, err);
        return r == -EPIPE || r == -ECONNRESET ? 0 : r; /* the receiver has given up, and says why */
}

static int answer_receiver(void *call, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        Stream *s = ((JobCall *) call)->place;
        AUTO(freep) char *storage = xstrndup(s->to->volid, strcspn(s->to->volid, ":"));

        return call_lock_answer(&s->lock, s->core, storage, question, ret, err);
}

static int receive_stream(Job *j, void *stream, struct storaged_error *err)
{
        Stream *s = stream;
        AUTO(closep) int fd = TAKE_FD(s->fds[1]);
        const StorageConfig *storage = backup_find_storage(s->core, s->to->volid, err);
        StorageCall request = describe_call(s->to);
        int r;

        if (!storage)
                return err->code;
        request.fd = fd;
        request.ask = answer_receiver;
        request.userdata = s;
        if (str_eq(s->to->op, "import")) /* a plugin need not report progress while it allocates the volume */
                request.timeout_usec = 0;
        r = job_worker(j, storage->type, storage, &request, &s->to->answer, err);
        call_lock_deinit(&s->lock);
        return r;
}

int job_backup_stream(Job *j, BackupCall *from, BackupCall *to, struct storaged_error *err)
{
        Stream s = { job_get_core(j), from, to };
        const StorageConfig *receiver = backup_find_storage(s.core, to->volid, err);
        const bool is_local = !str_eq(to->op, "import") || storage_has_trait(receiver, STORAGED_TRAIT_HOST_STREAMS);
        int r;

        if (!receiver)
                return err->code;
        JSON_SET(describe_call(from).args, J_STRING("format", "raw+size"), J_BOOLEAN("is-local", is_local));
        JSON_SET(describe_call(to).args, J_STRING("format", "raw+size"), J_BOOLEAN("is-local", is_local));
        if (!is_local)
                from->limit = TAKE(to->limit);
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, s.fds) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_SOCKET_PAIR, "can't create a socket pair: %m"));
        r = job_both(j, receive_stream, send_stream, &s, err);
        closep(&s.fds[0]);
        closep(&s.fds[1]);
        return r;
}

/* --- listing */

int job_backups_find(Job *j, const char *storage, json_object *args, json_object **ret, struct storaged_error *err)
{
        char file[GUEST_BACKUP_NAME_SIZE];

        guest_backup_name_format("any", "00000000-0000-0000-0000-000000000000", 0, "", file);
        AUTO(freep) char *volid = xasprintf("%s:backup/%s", storage, file);
        AUTO(backup_call_deinit) BackupCall call = { "backup_list", volid, args };

        TRY(job_backup_call(j, &call, err));
        *ret = TAKE(call.answer);
        return 0;
}
