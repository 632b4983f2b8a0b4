/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-login: hashes passwords and asks PAM and LDAP, so that the daemon neither waits for their libraries nor
 * loads them. It is started and called like a storaged-worker (docs/protocol.md), with the socket as descriptor 3.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "access/verifier/ops.h"
#include "host/capabilities.h"
#include "wire/frame.h"

#define SOCKET_FD 3

static const struct {
        const char *name;
        verifier_op *run;
        bool is_privileged; /* nobody knows what the administrator's PAM modules need, or who owns a path */
} ops[] = {
        { "hash-check", op_hash_check },     { "hash-make", op_hash_make },
        { "pam-check", op_pam_check, true }, { "pam-change", op_pam_change, true },
        { "ldap-probe", op_ldap_probe },     { "ldap-check", op_ldap_check },
        { "ldap-list", op_ldap_list },       { "path-resolve", op_path_resolve, true },
};

static int run(json_object *call, json_object **ret, struct storaged_error *err)
{
        for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++) {
                int r;

                if (!str_eq(ops[i].name, op_get(call, "op")))
                        continue;
                r = ops[i].is_privileged ? 0 : capabilities_keep(0);
                if (r < 0)
                        return error_set(err, r, "can't give up capabilities: %s", strerror(-r));
                return ops[i].run(json_get(call, "args"), ret, err);
        }
        return error_set(err, -EOPNOTSUPP, "storaged-login has no operation '%s'", op_get(call, "op"));
}

static int answer(const Frame *f)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO_JSON *call = NULL;
        AUTO_JSON *result = NULL;
        int r = json_parse(f->body.data ?: "", f->body.len, &call);

        if (str_eq(op_get(call, "op"), "start"))
                return frame_send(SOCKET_FD, FRAME_READY, f->call, "{}", 2, -1);
        if (r >= 0)
                r = run(call, &result, &err);
        if (r >= 0) {
                const char *text = result ? json_text(result) : "{}";

                return text ? frame_send(SOCKET_FD, FRAME_REPLY, f->call, text, strlen(text), -1) : -ENOMEM;
        }
        jsonw_object_begin(&b);
        jsonw_key(&b, "code");
        jsonw_int(&b, r);
        jsonw_add_string(&b, "text", err.text[0] ? err.text : strerror(-r));
        jsonw_object_end(&b);
        return strbuf_error(&b) ?: frame_send(SOCKET_FD, FRAME_ERROR, f->call, b.data, b.len, -1);
}

int main(void)
{
        static char packet[sizeof(FrameHeader) + FRAME_PIECE_MAX];
        AUTO(frame_assembler_deinit) FrameAssembler assembler = FRAME_ASSEMBLER_INIT;

        if (fcntl(SOCKET_FD, F_SETFD, FD_CLOEXEC) < 0) {
                (void) fputs("storaged-login: only storaged runs this program\n", stderr);
                return EXIT_FAILURE;
        }
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void) prctl(PR_SET_NAME, "storaged-login");
        (void) setrlimit(RLIMIT_CORE, &(struct rlimit) { 0 }); /* a core file would contain passwords */
        (void) signal(SIGPIPE, SIG_IGN);
        for (;;) {
                AUTO(frame_deinit) Frame f = FRAME_INIT;
                int fd = -EBADF, r = frame_recv_packet(SOCKET_FD, packet, sizeof(packet), &fd);

                if (r == 0)
                        return EXIT_SUCCESS;
                if (r > 0)
                        r = frame_assembler_feed(&assembler, packet, (size_t) r, fd, &f);
                if (r > 0 && f.type == FRAME_CALL)
                        r = answer(&f);
                if (r < 0)
                        return EXIT_FAILURE;
        }
}
