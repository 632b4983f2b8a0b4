/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads from a file of an export that is not mounted, without opening the file on the server. An NFSv4 server remembers
 * each client that has opened a file. After a restart, the server blocks all guests while it waits for that client to
 * reclaim its state, which libnfs never does.
 */
#include "nfs/nfs-link.h"

#include <fcntl.h>

#include "base/str.h"
#include "nfs/nfs-wait.h"

#include <nfsc/libnfs-raw-nfs4.h>

#define OPERATIONS_MAX 32

/* libnfs 6 reads into the caller's buffer. Earlier versions pass a buffer of their own to the callback. */
#ifdef LIBNFS_API_V2
#define LENDS_BUFFER false
#define SEND_READ3(nfs, q, cb) nfs_pread_async(nfs, (q)->file, (q)->buf, (q)->n, (q)->offset, cb, q)
#define SEND_READ4(rpc, q, args, cb) RPC_SEND(rpc_nfs4_read, rpc, cb, (q)->buf, (q)->n, args, q)
#else
#define LENDS_BUFFER true
#define SEND_READ3(nfs, q, cb) nfs_pread_async(nfs, (q)->file, (q)->offset, (q)->n, cb, q)
#define SEND_READ4(rpc, q, args, cb) RPC_SEND(rpc_nfs4_compound, rpc, cb, args, q)
#endif

typedef struct ReadRequest {
        const Link *link;
        void *buf;
        uint32_t n;
        uint64_t offset;
        struct nfsfh *file; /* the file handle; only for NFSv3 */
        nfs_cb done;
        void *userdata;
} ReadRequest;

/* Passes the result of a read to its callback. `data` has the bytes, or the text of an error. */
static void finish_read(const ReadRequest *q, int64_t result, void *data)
{
        if (result > q->n) {
                q->done(-EIO, q->link->nfs, NULL, q->userdata);
                return;
        }
        if (result > 0 && LENDS_BUFFER)
                memcpy(q->buf, data, (size_t) result);
        q->done((int) result, q->link->nfs, data, q->userdata);
}

/* --- reading with NFSv3, where opening a file is only a lookup, and closing it sends nothing */

static void on_closed(int status, struct nfs_context *nfs, void *data, void *userdata)
{
        (void) status, (void) nfs, (void) data, (void) userdata;
}

static void on_read3(int status, struct nfs_context *nfs, void *data, void *request)
{
        ReadRequest *q = request;

        finish_read(q, status, data);
        (void) nfs_close_async(nfs, TAKE(q->file), on_closed, NULL);
}

static void on_found(int status, struct nfs_context *nfs, void *data, void *request)
{
        ReadRequest *q = request;

        if (status < 0) {
                finish_read(q, status, data);
                return;
        }
        q->file = data;
        if (SEND_READ3(nfs, q, on_read3) != 0)
                on_read3(-EIO, nfs, NULL, q);
}

/* --- NFSv4: one request looks the file up, and reads it with the anonymous stateid (RFC 7530, 9.1.4.3) */

/* Handles the reply to an NFSv4 read. The results are copied before use, because libnfs doesn't align them. */
static void on_read4(struct rpc_context *rpc, int status, void *data, void *request)
{
        COMPOUND4res all = { .status = NFS4ERR_IO };
        nfs_resop4 last = { 0 };
        const READ4resok *read = &last.nfs_resop4_u.opread.READ4res_u.resok4;

        (void) rpc;
        if (status == RPC_STATUS_SUCCESS)
                memcpy(&all, data, sizeof(all));
        if (all.status != NFS4_OK) {
                finish_read(request, nfsstat4_to_errno((int) all.status), nfsstat4_to_str((int) all.status));
                return;
        }
        if (all.resarray.resarray_len > 0)
                memcpy(&last, (const char *) all.resarray.resarray_val + (all.resarray.resarray_len - 1) * sizeof(last),
                       sizeof(last));
        if (last.resop == OP_READ)
                finish_read(request, read->data.data_len, read->data.data_val);
        else
                finish_read(request, -EIO, NULL);
}

static int send_read4(struct nfs_context *nfs, const char *path, ReadRequest *q)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        nfs_argop4 ops[OPERATIONS_MAX] = { { .argop = OP_PUTROOTFH } };
        COMPOUND4args args = { .argarray.argarray_val = ops };
        unsigned n = 1;

        if (strlist_split(&names, q->link->export_path, "/") < 0 || strlist_split(&names, path, "/") < 0 ||
            names.n + 2 > OPERATIONS_MAX)
                return -1;
        for (size_t i = 0; i < names.n; i++)
                ops[n++] =
                        (nfs_argop4) { OP_LOOKUP,
                                       { .oplookup.objname = { (unsigned) strlen(names.items[i]), names.items[i] } } };
        ops[n++] = (nfs_argop4) { OP_READ, { .opread = { .offset = q->offset, .count = q->n } } };
        args.argarray.argarray_len = n;
        return SEND_READ4(nfs_get_rpc_context(nfs), q, &args, on_read4);
}

static int begin_read(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        ReadRequest *q = args->request;

        q->done = cb;
        q->userdata = userdata;
        if (q->link->version == 4)
                return send_read4(nfs, args->path, q);
        return nfs_open_async(nfs, args->path, O_RDONLY | O_NOFOLLOW, on_found, q);
}

int link_read(Link *l, const char *path, void *buf, uint32_t n, uint64_t offset)
{
        ReadRequest q = { .link = l, .buf = buf, .n = n, .offset = offset };

        return link_call(l, begin_read, &(LinkArgs) { path, &q }, NULL, NULL);
}
