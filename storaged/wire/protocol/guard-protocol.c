/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/protocol/guard-protocol.h"

#include <sys/socket.h>
#include <sys/un.h>

#include "base/fs.h"
#include "base/try.h"
#include "wire/protocol/frame.h"

#define PACKET_MAX 6144

static const char *const op_names[GUARD_OP_MAX] = {
        [GUARD_OP_PING] = "ping",     [GUARD_OP_ARM] = "arm",
        [GUARD_OP_RETIRE] = "retire", [GUARD_OP_SET_FENCEABLE] = "set-fenceable",
        [GUARD_OP_RESUME] = "resume", [GUARD_OP_CONDEMN] = "condemn",
        [GUARD_OP_ADMIT] = "admit",   [GUARD_OP_NAME] = "name",
        [GUARD_OP_FORGET] = "forget", [GUARD_OP_SET_MAJORITY] = "set-majority",
};

const JsonField guard_guest_fields[] = {
        JSON_STRING(GuardGuest, id, "id", JSON_REQUIRED),
        JSON_INT(GuardGuest, pid, "pid"),
        JSON_UINT(GuardGuest, started, "started"),
        JSON_STRING(GuardGuest, cgroup, "cgroup"),
        JSON_BOOL(GuardGuest, is_starting, "starting"),
        JSON_STRING(GuardGuest, suspended, "suspended"),
        JSON_UINT(GuardGuest, disks, "disks"),
        JSON_UINT(GuardGuest, held_usec, "held"),
        { 0 },
};

const JsonField guard_note_fields[] = {
        JSON_STRUCT(GuardNote, domain, "domain", domain_disks_fields, JSON_REQUIRED),
        JSON_UINT(GuardNote, status_ns, "status-time"),
        JSON_UINT(GuardNote, held_usec, "held"),
        { 0 },
};

const JsonField guard_state_fields[] = {
        JSON_BOOL(GuardState, is_in_charge, "in-charge", JSON_REQUIRED),
        JSON_STRING(GuardState, device, "device"),
        JSON_UINT(GuardState, timeout_s, "timeout", JSON_REQUIRED),
        JSON_UINT(GuardState, majority, "majority"),
        JSON_BOOL(GuardState, is_paused, "paused", JSON_REQUIRED),
        JSON_BOOL(GuardState, is_condemned, "condemned", JSON_ALWAYS),
        JSON_BOOL(GuardState, can_be_fenced, "fenceable", JSON_ALWAYS),
        JSON_STRUCTS(GuardState, guests, "guests", guard_guest_fields, JSON_ALWAYS),
        { 0 },
};

const JsonField guard_request_fields[] = {
        JSON_ENUM(GuardRequest, op, "op", op_names, JSON_REQUIRED),
        JSON_STRING(GuardRequest, device, "device"),
        JSON_UINT(GuardRequest, timeout_s, "timeout"),
        JSON_BOOL(GuardRequest, can_be_fenced, "fenceable"),
        JSON_UINT(GuardRequest, asked_usec, "asked"),
        JSON_UINT(GuardRequest, majority, "majority"),
        JSON_STRUCT(GuardRequest, guest, "guest", guard_guest_fields),
        { 0 },
};

void guard_state_deinit(GuardState *s)
{
        json_struct_deinit(guard_state_fields, s);
}

void guard_request_deinit(GuardRequest *q)
{
        json_struct_deinit(guard_request_fields, q);
}

void guard_note_deinit(GuardNote *n)
{
        json_struct_deinit(guard_note_fields, n);
}

/* Reads a JSON file into a struct. Returns 1, or 0 if there is no such file. */
static int read_struct(const char *path, const JsonField *fields, void *ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *o = NULL;
        size_t len = 0;
        int r = fs_read_file(path, GUARD_STATE_SIZE_MAX, &text, &len);

        if (r == -ENOENT)
                return 0;
        if (r >= 0)
                r = json_parse(text, len, &o);
        if (r >= 0)
                r = json_struct_read(fields, o, ret, NULL);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r)) : 1;
}

int guard_state_read(const char *root, GuardState *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r;

        *ret = (GuardState) { 0 };
        if (str_printf(&path, "%s" GUARD_STATE, root) < 0)
                return error_oom(err);
        r = read_struct(path, guard_state_fields, ret, err);
        ret->is_paused |= r == 0;
        if (r < 0)
                return r;
        return 0;
}

int guard_note_read(const char *root, const char *uuid, GuardNote *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (str_printf(&path, "%s" GUARD_DIRECTORY "/" GUARD_NOTE, root, uuid) < 0)
                return error_oom(err);
        TRY(read_struct(path, guard_note_fields, ret, err));
        return 0;
}

int guard_receive(int socket, uint8_t *ret_type, json_object **ret, int *ret_fd)
{
        AUTO(closep) int fd = -EBADF;
        char packet[PACKET_MAX];
        const char *piece;
        FrameHeader h;
        int r = frame_recv_packet(socket, packet, sizeof(packet), &fd);

        if (r <= 0) {
                if (r < 0)
                        return r;
                return -ECONNRESET;
        }
        if (frame_decode(packet, (size_t) r, &h, &piece) < 0 || (h.flags & FRAME_MORE) ||
            json_parse(piece, h.length, ret) < 0)
                return -EPROTO;
        *ret_type = h.type;
        *ret_fd = TAKE_FD(fd);
        return 0;
}

int guard_socket_open(const char *root, bool is_server)
{
        AUTO(closep) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_un a = { .sun_family = AF_UNIX };

        if (fd < 0)
                return -errno;
        if ((size_t) snprintf(a.sun_path, sizeof(a.sun_path), "%s" GUARD_SOCKET, root) >= sizeof(a.sun_path))
                return -ENAMETOOLONG;
        if (!is_server)
                return connect(fd, (struct sockaddr *) &a, sizeof(a)) < 0 ? -errno : TAKE_FD(fd);
        (void) unlink(a.sun_path); /* removes the socket of an earlier guard */
        return bind(fd, (struct sockaddr *) &a, sizeof(a)) < 0 || listen(fd, SOMAXCONN) < 0 ? -errno : TAKE_FD(fd);
}
