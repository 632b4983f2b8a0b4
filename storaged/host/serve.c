/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/serve.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/protocol/frame.h"

#define SOCKET_FD 3

/* Reads a call's arguments from the file that came with the call. */
static int read_args(int fd, json_object *call)
{
        AUTO(freep) char *text = NULL;
        json_object *args = NULL;
        off_t len = lseek(fd, 0, SEEK_END);

        if (len < 0)
                return -errno;
        text = malloc((size_t) len + 1);
        if (!text)
                return -ENOMEM;
        if (pread(fd, text, (size_t) len, 0) != len)
                return -EIO;
        TRY(json_parse(text, (size_t) len, &args));
        json_set_or_null(call, "args", args);
        return 0;
}

static int answer(const Frame *f, serve_fn fn)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *call = NULL;
        AUTO_JSON *result = NULL;
        int r = json_parse(f->body.data ?: "", f->body.len, &call);
        const char *op = json_get_string(call, "op") ?: "";

        if (str_eq(op, "start"))
                return frame_send(SOCKET_FD, FRAME_READY, f->call, "{}", 2, -1);
        if (r >= 0 && f->fd >= 0)
                r = read_args(f->fd, call);
        if (r >= 0)
                r = fn(op, json_get(call, "args"), &result, &err);
        if (r >= 0) {
                const char *text = result ? json_text(result) : "{}";

                return text ? frame_send(SOCKET_FD, FRAME_REPLY, f->call, text, strlen(text), -1) : -ENOMEM;
        }
        jsonw_object_begin(&b);
        jsonw_key(&b, "code");
        jsonw_int(&b, r);
        jsonw_add_string(&b, "text", err.text[0] ? err.text : strerror(-r));
        jsonw_object_end(&b);
        TRY(strbuf_error(&b));
        return frame_send(SOCKET_FD, FRAME_ERROR, f->call, b.data, b.len, -1);
}

int serve_calls(const char *program, serve_fn fn)
{
        static char packet[sizeof(FrameHeader) + FRAME_PIECE_MAX];
        AUTO(frame_assembler_deinit) FrameAssembler assembler = FRAME_ASSEMBLER_INIT;

        if (fcntl(SOCKET_FD, F_SETFD, FD_CLOEXEC) < 0) {
                (void) fprintf(stderr, "%s: only storaged runs this program\n", program);
                return EXIT_FAILURE;
        }
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void) prctl(PR_SET_NAME, program);
        (void) setrlimit(RLIMIT_CORE, &(struct rlimit) { 0 }); /* a core file would contain passwords or keys */
        (void) signal(SIGPIPE, SIG_IGN);
        for (;;) {
                AUTO(frame_deinit) Frame f = FRAME_INIT;
                int fd = -EBADF, r = frame_recv_packet(SOCKET_FD, packet, sizeof(packet), &fd);

                if (r == 0)
                        return EXIT_SUCCESS;
                if (r > 0)
                        r = frame_assembler_feed(&assembler, packet, (size_t) r, fd, &f);
                if (r > 0 && f.type == FRAME_CALL)
                        r = answer(&f, fn);
                if (r < 0)
                        return EXIT_FAILURE;
        }
}
