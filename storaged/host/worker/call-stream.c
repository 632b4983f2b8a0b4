/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that carry data: streams over a descriptor that came with the call or over a socket on which the caller
 * listens, and uploaded files. calls.c closes what is opened here.
 */
#include "host/worker/call.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/macro.h"
#include "host/worker/upload-source.h"
#include "wire/file-offer.h"
#include "wire/protocol/frame.h"
#include "wire/volname.h"

/* --- streams and files */

static int connect_unix(const char *key, const char *path, int type, int *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
        struct sockaddr_un a = { .sun_family = AF_UNIX };
        int r;

        if (fd < 0)
                return -errno;
        if (path[0] != '/' || strlen(path) >= sizeof(a.sun_path))
                return error_set_param(err, -EINVAL, key,
                                       MSG(MUST_UNIX_ABSOLUTE_PATH_MOST_BYTES,
                                           "%s must be unix:// with an absolute path of at most %zu bytes"),
                                       key, sizeof(a.sun_path) - 1);
        memcpy(a.sun_path, path, strlen(path) + 1);
        if (connect(fd, (struct sockaddr *) &a, sizeof(a)) < 0) {
                r = -errno;
                return error_set_param(err, r, key, MSG(CANNOT_CONNECT, "can't connect to %s: %s"), path, strerror(-r));
        }
        *ret = TAKE_FD(fd);
        return 0;
}

static bool is_copied_by_program(const char *format)
{
        return str_eq(format, "tar+size") || str_eq(format, "zfs");
}

/* Whether the host copies all of such a stream. Archives and differences are written by a program or the plugin. */
static bool is_copied_by_host(const Call *c, const char *format)
{
        return c->ops->traits && (c->ops->traits->flags & STORAGED_TRAIT_HOST_STREAMS) &&
               !is_copied_by_program(format) && !str_eq(format, "rbd+size");
}

/* Takes the offer of pvesm, as wire/file-offer.h describes it. */
static int take_file(Call *c, const char *key, const char *path, const char *format)
{
        AUTO(freep) char *offer = strndup(path, strlen(path) - strlen(FILE_OFFER_SUFFIX));
        AUTO(closep) int theirs = -EBADF;
        FrameHeader header;
        int fds[2], r = offer ? connect_unix(key, offer, SOCK_SEQPACKET, &c->peer, c->err) : error_oom(c->err);

        if (r < 0)
                return r;
        if (!is_copied_by_host(c, format)) {
                if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
                        return error_set(c->err, -errno,
                                         MSG(CANNOT_CREATE_SOCKET_PAIR, "can't create a socket pair: %m"));
                c->opened = fds[0];
                theirs = fds[1];
        }
        r = frame_send(c->peer, FRAME_ASK, 0, NULL, 0, theirs);
        if (r >= 0 && theirs < 0) {
                r = frame_recv_packet(c->peer, &header, sizeof(header), &c->opened);
                c->target->transfer->peer = c->peer;
        }
        if (r < 0 || c->opened < 0)
                return error_set_param(c->err, r < 0 ? r : -EPIPE, key,
                                       MSG(CALLER_NOT_HAND_OVER_FILE, "the caller did not hand over its file"));
        return 0;
}

/* The other end of the stream: the descriptor that came with the call, or the socket named by `key`. */
static int call_stream(Call *c, const char *key, const char *format, int *ret)
{
        const char *url = json_get_string(c->args, key);
        const char *path = url ? str_skip(url, "unix://") : NULL;
        int r;

        if (c->fd >= 0) {
                c->target->transfer->is_local = json_get_bool(c->args, "is-local", false);
                *ret = c->fd;
                return 0;
        }
        if (!path)
                return error_set_param(c->err, -EINVAL, key,
                                       MSG(MUST_UNIX_ADDRESS_IF_NO_DESCRIPTOR,
                                           "%s must be a unix:// address if no descriptor comes with the call"),
                                       key);
        r = str_ends_with(path, FILE_OFFER_SUFFIX) ? take_file(c, key, path, format)
                                                   : connect_unix(key, path, SOCK_STREAM, &c->opened, c->err);
        if (r < 0)
                return r;
        *ret = c->opened;
        return 0;
}

/* A program works on the descriptor itself, so the plugin has no progress by which it could be paced. */
static int relay_program(Call *c, const char *format, bool is_output, PaceRelay *relay, int *fd)
{
        const PaceRate *rate = c->target->transfer->control.rate;
        int r = rate && is_copied_by_program(format) ? pace_relay_begin(relay, rate, is_output, fd) : 0;

        return r < 0 ? error_set(c->err, r, MSG(CANNOT_RELAY_STREAM, "can't relay the stream: %s"), strerror(-r)) : 0;
}

/* The snapshot that the argument `key` names; NULL if absent. */
static int call_named_snapshot(Call *c, const char *key, const char **ret)
{
        const char *name = NULL;
        int r = json_get(c->args, key) ? args_string(c->args, key, &name, c->err) : 0;

        if (r >= 0 && name && !args_is_snapshot(name))
                r = error_set_param(c->err, -EINVAL, key, MSG(INVALID_SNAPSHOT_NAME, "invalid snapshot name '%.140s'"),
                                    name);
        if (r >= 0)
                *ret = name;
        return r;
}

static int no_differences(Call *c)
{
        return error_set_param(c->err, -EOPNOTSUPP, "base",
                               MSG(TYPE_NOT_SUPPORT_INCREMENTAL, "type %s does not support incremental streams"),
                               c->ops->name);
}

int call_export(Call *c)
{
        struct storaged_difference_spec spec = { .size = sizeof(spec) };
        struct storaged_volname vol;
        PaceRelay relay = { 0 };
        int fd = -EBADF, r, sent;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_stream_format(c->args, &spec.stream_format, c->err);
        if (r >= 0)
                r = args_snapshot(c->args, false, &spec.snapshot, c->err);
        if (r >= 0)
                r = call_named_snapshot(c, "base", &spec.base);
        if (r >= 0 && spec.base && !c->ops->export_difference)
                return no_differences(c);
        if (r >= 0)
                r = call_stream(c, "to", spec.stream_format, &fd);
        if (r >= 0)
                r = relay_program(c, spec.stream_format, true, &relay, &fd);
        if (r < 0)
                return r;
        spec.with_snapshots = json_get_bool(c->args, "with_snapshots", false);
        if (json_get_bool(c->args, "temporary-snapshot", false))
                spec.snapshot = STORAGED_SNAPSHOT_NOW;
        r = spec.base ? c->ops->export_difference(c->self, &vol, &spec, fd, c->err)
                      : c->ops->export_stream(c->self, &vol, spec.stream_format, spec.snapshot, spec.with_snapshots, fd,
                                              c->err);
        sent = pace_relay_end(&relay, r >= 0);
        return sent < 0 ? error_set(c->err, sent,
                                    MSG(RECEIVER_STOPPED_BEFORE_END_STREAM,
                                        "the receiver stopped before the end of the stream: %s"),
                                    strerror(-sent))
                        : r;
}

/* Deletes a snapshot that came with the stream and is not wanted. The volume is complete even if this fails. */
static int delete_after(Call *c, const char *made, const char *snap)
{
        struct storaged_volname vol;
        int r = volname_parse(c->ops->naming, made, &vol, c->err);

        return r < 0 ? r : c->ops->delete_snapshot(c->self, &vol, snap, c->err);
}

int call_import(Call *c)
{
        struct storaged_import_spec spec = { .size = sizeof(spec) };
        struct storaged_volname vol;
        const char *unwanted = NULL;
        PaceRelay relay = { 0 };
        char made[STORAGED_VOLNAME_MAX] = "";
        int fd = -EBADF, r;

        r = call_volume(c, &vol);
        if (r >= 0)
                r = args_stream_format(c->args, &spec.stream_format, c->err);
        if (r >= 0)
                r = call_named_snapshot(c, "base", &spec.base);
        if (r >= 0)
                r = call_named_snapshot(c, "snapshot", &spec.snapshot);
        if (r >= 0)
                r = call_named_snapshot(c, "delete_snapshot", &unwanted);
        if (r >= 0 && spec.base && !c->ops->export_difference)
                return no_differences(c);
        if (r >= 0 && unwanted && !c->ops->delete_snapshot)
                return error_set_param(c->err, -EOPNOTSUPP, "delete-snapshot",
                                       MSG(TYPE_CANNOT_DELETE_SNAPSHOTS, "type %s can't delete snapshots"),
                                       c->ops->name);
        if (r >= 0)
                r = call_stream(c, "from", spec.stream_format, &fd);
        if (r >= 0)
                r = relay_program(c, spec.stream_format, false, &relay, &fd);
        if (r < 0)
                return r;
        spec.volname = vol.volname;
        spec.allow_rename = json_get_bool(c->args, "allow_rename", false);
        spec.with_snapshots = json_get_bool(c->args, "with_snapshots", false);
        c->target->transfer->wants_read_back = json_get_bool(c->args, "read-back", false);
        c->target->transfer->locks_source = json_get_bool(c->args, "lock-source", false);
        r = c->ops->import_stream(c->self, &spec, &vol, fd, made, c->err);
        (void) pace_relay_end(&relay, false);
        if (r >= 0 && unwanted)
                r = delete_after(c, made, unwanted);
        return r < 0 ? r : call_reply_volume(c, made);
}

int call_file_name(Call *c, uint32_t *ret_content, const char **ret_name)
{
        const char *content = NULL;
        int r;

        r = args_string(c->args, "content", &content, c->err);
        if (r < 0)
                return r;
        *ret_content = content_from_string(content);
        if (!(*ret_content & c->ops->contents & ~(uint32_t) (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)))
                return error_set_param(
                        c->err, -EINVAL, "content",
                        MSG(TYPE_NOT_ACCEPT_FILES_CONTENT, "type %s does not accept files of content '%.32s'"),
                        c->ops->name, content);
        r = args_name(c->args, "filename", ret_name, c->err);
        if (r < 0)
                return r;
        if (!*ret_name)
                return error_set_param(c->err, -EINVAL, "filename", MSG(FILENAME_REQUIRED, "a filename is required"));
        return 0;
}

/* The uploaded file, given by a descriptor or a path. */
static int call_upload_file(Call *c, int *ret, uint64_t *ret_bytes)
{
        const char *path = NULL;
        struct stat st;
        int fd = c->fd, r;

        if (fd < 0) {
                r = args_absolute_path(c->args, "path", &path, c->err);
                if (r < 0)
                        return r;
                fd = c->opened = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
                if (fd < 0) {
                        r = -errno;
                        return error_set_param(c->err, r, "path", MSG(CANNOT_OPEN, "can't open %s: %s"), path,
                                               strerror(-r));
                }
        }
        if (fstat(fd, &st) < 0)
                return -errno;
        if (!S_ISREG(st.st_mode))
                return error_set_param(c->err, -EINVAL, "path", MSG(NOT_REGULAR_FILE, "%s is not a regular file"),
                                       path ? path : MSG(THE_DESCRIPTOR, "the descriptor"));
        *ret = fd;
        *ret_bytes = (uint64_t) st.st_size;
        return 0;
}

int call_upload(Call *c)
{
        UploadSource source = { .fd = c->fd };
        struct storaged_upload_spec spec = { .size = sizeof(spec) };
        char made[STORAGED_VOLNAME_MAX] = "";
        int r;

        if (json_get(c->args, "key"))
                return call_partial_rest(c);

        r = call_file_name(c, &spec.content, &spec.filename);
        if (r < 0)
                return r;
        if (c->fd >= 0 && json_get(c->args, "expected") && (c->ops->flags & STORAGED_PLUGIN_STREAMS_UPLOAD)) {
                spec.fd = -1;
                spec.bytes = json_get_uint(c->args, "expected", 0);
                spec.read = upload_source_read;
                spec.source = &source;
        } else {
                r = call_upload_file(c, &spec.fd, &spec.bytes);
        }
        if (r >= 0)
                r = c->ops->upload(c->self, &spec, made, c->err);
        return r < 0 ? r : call_reply_volume(c, made);
}
