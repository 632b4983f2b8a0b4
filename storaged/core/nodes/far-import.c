/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An import on another node: a request there names a token, the stream is sent to that token, and the task there is
 * followed to its end. All state that counts is in that task: if this node fails, the stream ends early, and since the
 * task knows how many bytes it has to get, it makes no volume of them.
 */
#include "core/nodes/far-import.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "core/nodes/node-call.h"
#include "core/nodes/stream.h"
#include "wire/json.h"

static int request(Job *j, FarImport *f, const char *token, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *from = NULL;
        AUTO_JSON *upid = NULL;
        int r = str_printf(&from, "node://%s/%s", job_get_core(j)->node, token);
        NodeCall call = { .node = f->node,
                          .user = f->user,
                          .method = "POST",
                          .path = { "storage", f->storage, "import" },
                          .form = { { "bwlimit", "0" }, /* the sender obeys the limits of both storages */
                                    { "volume", f->volname },
                                    { "format", f->format },
                                    { "from", from },
                                    { "with-snapshots", f->with_snapshots ? "1" : NULL },
                                    { "allow-rename", f->allow_rename ? "1" : NULL } } };

        if (r < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = job_node_call(j, &call, &upid, &why);
        if (r < 0)
                return error_set(err, r, MSG(ON_QUOTED_NODE, "node '%s': %s"), f->node, why.text);
        if (!json_object_is_type(upid, json_type_string))
                return error_set(err, -EPROTO, MSG(NODE_NOT_START_IMPORT, "node '%s' did not start an import"),
                                 f->node);
        f->upid = strdup(json_object_get_string(upid));
        return f->upid ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

int far_import_begin(Job *j, FarImport *f, int *ret_fd, struct storaged_error *err)
{
        AUTO(closep) int worker = -EBADF;
        AUTO(closep) int ours = -EBADF;
        char token[STREAM_TOKEN_SIZE];
        int r = stream_pair(&worker, &ours);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_SOCKET_PAIR, "can't create a socket pair: %s"),
                                 strerror(-r));
        stream_make_token(token);
        r = request(j, f, token, err);
        if (r < 0)
                return r;
        r = stream_send(job_get_core(j), f->node, token, ours, err);
        if (r < 0) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                job_undo(j);
                (void) job_task_stop(j, &(NodeTask) { f->node, f->upid, f->user },
                                     &why); /* or it ends with its stream */
                return r;
        }
        (void) TAKE_FD(ours);
        *ret_fd = TAKE_FD(worker);
        return 0;
}

int far_import_wait(Job *j, const FarImport *f, char **ret_volid, struct storaged_error *err)
{
        const NodeTask task = { f->node, f->upid, f->user };
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_task_follow(j, &task, &(TaskFollow) { .wait_s = 25, .outlasts_stop = true }, &status, &why);

        if (r < 0 && r != -ECANCELED && status.state == TASK_RUNNING)
                return error_set(err, -EIO,
                                 MSG(NODE_LOST_WHILE_IMPORTED,
                                     "node '%s' was lost while it imported '%s': %s; check the task on that node"),
                                 f->node, f->upid, why.text);
        if (r < 0)
                return error_set(err, r, "%s", why.text);
        if (!json_object_is_type(status.result, json_type_string))
                return error_set(err, -EIO,
                                 "node '%s': " MSG(IMPORT_ENDED_WITHOUT_STATUS, "the import ended without a status"),
                                 f->node);
        *ret_volid = strdup(json_object_get_string(status.result));
        return *ret_volid ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}
