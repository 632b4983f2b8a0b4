/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Downloads a URL to the storage: storaged-fetch writes into a partial file, which is verified, decompressed if wanted,
 * and renamed. After a failed transfer, the received data is kept for resuming only if there is a checksum to verify
 * the whole file.
 */
#include "base/fs.h"
#include "base/try.h"
#include "base/untrusted.h"
#include "host/worker/partial.h"
#include "wire/json-literal.h"

static void on_progress(void *userdata, const char *line)
{
        /*
         * Errors of reserving space are ignored, because storaged-fetch has already compared the size with the free
         * space.
         */
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Partial *p = userdata;
        const struct storaged_host *host = p->call->target->host;
        unsigned long long done, total;

        if (sscanf(line, "%llu %llu", &done, &total) != 2)
                return;
        if (total != p->total)
                (void) partial_reserve(p, total, &ignored);
        p->total = total;
        (void) host->progress(host->handle, done, total); /* proc_run() sees a cancellation itself */
}

/* Turns a program's exit status into an error, and frees its output. `r` is the result of running the program. */
static int check_program(Partial *p, int r, struct storaged_proc_result *result, const char *action)
{
        free(result->out);
        if (r < 0 || result->status == 0)
                return r;
        return error_set(p->call->err, result->status == ENOSPC ? -ENOSPC : -EIO, "can't %s '%s': %s", action,
                         p->spec.filename,
                         result->last_error[0] ? result->last_error : MSG(PROGRAM_KILLED, "the program was killed"));
}

/* Runs storaged-fetch with the call's arguments as its standard input. */
static int run_fetch(Call *c, struct storaged_proc proc, struct storaged_proc_result *result)
{
        const char *argv[2] = { NULL };
        const char *order = json_text(c->args);
        AUTO(closep) int input = order ? fs_open_memory(order, strlen(order)) : -ENOMEM;

        if (input < 0)
                return input;
        TRY(args_string(c->args, "program", &argv[0], c->err));
        proc.argv = argv;
        proc.stdin_fd = input;
        return c->target->host->proc_run(c->target->host->handle, &proc, result, c->err);
}

static int download(Partial *p)
{
        Call *c = p->call;
        const int keep[] = { p->fd, p->lock_fd, -1 }; /* the file stays locked as long as anybody can write to it */
        struct storaged_proc proc = {
                .size = sizeof(proc), .stdout_fd = -1, .keep_fds = keep, .progress = on_progress, .userdata = p
        };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r;

        JSON_SET(c->args, J_INT("fd", p->fd), J_UINT("max", p->bytes + p->free_space));
        r = run_fetch(c, proc, &result);
        return check_program(p, r, &result, "download");
}

static int decompress(Partial *from, Partial *to, const char *compression)
{
        static const struct storaged_pair programs[] = {
                { "gz", "gzip" }, { "zst", "zstd" }, { "bz2", "bzip2" }, { "lzo", "lzop" }
        };
        const char *argv[] = { NULL, "-d", "-c", NULL };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r;

        for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++)
                if (str_eq(programs[i].key, compression))
                        argv[0] = programs[i].value;
        r = argv[0] ? untrusted_run(to->call->target->host, argv, from->fd, to->fd, &result, to->call->err) : -EINVAL;
        return check_program(to, r, &result, "decompress");
}

static int publish_decompressed(Partial *p, Partial *plain, const char *compression)
{
        TRY(partial_open(plain, STORAGED_PARTIAL_CREATE));
        TRY(partial_reserve(plain, 0, p->call->err));
        TRY(decompress(p, plain, compression));
        return partial_publish(plain, STORAGED_PARTIAL_PUBLISH);
}

static int publish(Partial *p)
{
        const char *compression = json_get_string(p->call->args, "compression");
        AUTO(partial_deinit) Partial plain = PARTIAL_INIT;
        int r;

        if (!compression)
                return partial_publish(p, STORAGED_PARTIAL_PUBLISH);
        TRY(partial_init(&plain, p->call, "decompressed"));
        /* Remove the file that a killed attempt may have left. */
        TRY(partial_step(&plain, STORAGED_PARTIAL_DISCARD, p->call->err));
        r = publish_decompressed(p, &plain, compression);
        partial_discard(&plain);
        return r;
}

/*
 * Accepts an existing file only if its checksum matches. The error has the wording of Proxmox VE, because Terraform's
 * provider looks for those words.
 */
static int keep_existing(Partial *p)
{
        int r = json_get(p->call->args, "checksum") ? partial_verify(p) : -EBADMSG;

        if (r == -EBADMSG)
                return error_set_param(p->call->err, -EEXIST, "filename",
                                       MSG(REFUSING_OVERRIDE_EXISTING_FILE,
                                           "refusing to override existing file '%s': remove it or choose another name"),
                                       p->volname);
        if (r < 0)
                return r;
        return call_reply_volume(p->call, p->volname);
}

int call_fetch(Call *c)
{
        const char *checksum = json_get_string(c->args, "checksum");
        AUTO(partial_deinit) Partial p = PARTIAL_INIT;
        int r;

        TRY(partial_init(&p, c, checksum ? checksum : "download"));
        TRY(partial_open(&p, STORAGED_PARTIAL_OPEN_VOLUME));
        if (p.fd >= 0)
                return keep_existing(&p);
        TRY(partial_open(&p, STORAGED_PARTIAL_CREATE));
        r = partial_reserve(&p, 0, c->err);
        if (r >= 0)
                r = download(&p);
        /* Keep the data to resume later. After -ENOSPC, the space is freed instead. */
        if (r == -EIO && checksum && lseek(p.fd, 0, SEEK_END) > 0)
                return r;
        if (r >= 0)
                r = partial_verify(&p);
        if (r >= 0)
                r = publish(&p);
        partial_discard(&p);
        return r;
}

int call_query_url(Call *c)
{
        struct storaged_proc proc = { .size = sizeof(proc), .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r;

        JSON_SET(c->args, J_BOOL01("query", true));
        r = run_fetch(c, proc, &result);
        return call_reply_output(c, r, &result, "query the URL");
}
