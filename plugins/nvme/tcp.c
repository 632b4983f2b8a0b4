/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements a minimal NVMe over TCP client. See NVM Express TCP Transport 1.0, 3.6, and Base Specification 2.0,
 * 5.16.1.23 and 6.
 */
#include "base/try.h"
#include "nvme/tcp.h"

#include <endian.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "base/alloc.h"

#define PAGE 1024u /* the size of Connect's data, of the log's header, and of each log entry */
#define HEADER_MAX 256u
#define ENTRIES_MAX 4096u
#define READY_TRIES 100u

enum {
        PDU_INIT,
        PDU_INIT_ANSWER,
        PDU_COMMAND = 4,
        PDU_ANSWER,
        PDU_DATA = 7,
        INIT_SIZE = 128,
        DATA_ENDS_COMMAND = 0x08
};
enum { GET_LOG = 0x02, FABRICS = 0x7f, PROPERTY_SET = 0, CONNECT = 1, PROPERTY_GET = 4, LOG_DISCOVERY = 0x70 };
enum { USES_SGL = 0x40, SGL_IN_CAPSULE = 0x01, SGL_TRANSPORT = 0x5a };
enum { REGISTER_CC = 0x14, REGISTER_CSTS = 0x1c, CC_ENABLE = 0x460001, CSTS_READY = 1, QUEUE_SIZE = 32 };
enum { TRANSPORT_TCP = 3, SUBSYSTEM_NVM = 2 };

typedef struct Command {
        uint8_t opcode, flags, id[2], fabrics_type, unused[27];
        uint32_t length;
        uint8_t reserved[3], sgl_type;
        uint32_t words[6]; /* command dwords 10 to 15 */
} Command;

typedef union Pdu {
        struct {
                uint8_t type, flags, header_size, data_offset;
                uint32_t size;
                union {
                        Command command;
                        struct {
                                uint8_t version[2], alignment;
                        } init;
                        struct {
                                uint32_t result;
                                uint16_t unused[5], status;
                        } answer;
                };
        };
        uint8_t bytes[HEADER_MAX + PAGE];
} Pdu;

typedef struct Entry {
        uint8_t transport, family, type, unused[29];
        char port[32], reserved[192], name[256], address[256], more[256];
} Entry;

_Static_assert(sizeof(Command) == 64 && sizeof(Entry) == PAGE, "as on the wire");

static int check_transfer(ssize_t n, size_t wanted)
{
        if (n < 0)
                return errno == EAGAIN ? -ETIMEDOUT : -errno;
        return (size_t) n < wanted ? -ECONNRESET : 0;
}

static int send_pdu(const Queue *q, Pdu *pdu, size_t size)
{
        pdu->size = htole32((uint32_t) size);
        return check_transfer(send(q->fd, pdu, size, MSG_NOSIGNAL), size);
}

/* Receives one PDU, and converts its `size` to the host's byte order. */
static int receive_pdu(const Queue *q, Pdu *ret)
{
        const size_t head = offsetof(Pdu, command);

        TRY(check_transfer(recv(q->fd, ret, head, MSG_WAITALL), head));
        ret->size = le32toh(ret->size);
        if (ret->size < head + sizeof(ret->answer) || ret->size > sizeof(*ret))
                return -EPROTO;
        return check_transfer(recv(q->fd, ret->bytes + head, ret->size - head, MSG_WAITALL), ret->size - head);
}

static int receive_answer(Queue *q, uint8_t *page)
{
        size_t left = page ? PAGE : 0;
        Pdu pdu;

        do {
                size_t n;

                TRY(receive_pdu(q, &pdu));
                if (pdu.type == PDU_ANSWER) {
                        q->result = le32toh(pdu.answer.result);
                        q->status = le16toh(pdu.answer.status) >> 1 & 0x7ffu;
                        if (q->status)
                                return -EREMOTEIO;
                        break;
                }
                n = pdu.size - pdu.data_offset;
                if (pdu.type != PDU_DATA || pdu.data_offset >= pdu.size || n > left)
                        return -EPROTO;
                memcpy(page + PAGE - left, pdu.bytes + pdu.data_offset, n);
                left -= n;
        } while (!(pdu.flags & DATA_ENDS_COMMAND));
        return left ? -EPROTO : 0;
}

/* Sends a command and receives its answer. `out` and `in` each point to PAGE bytes of data, or are NULL. */
static int run(Queue *q, Command c, const void *out, void *in)
{
        const uint8_t header_size = offsetof(Pdu, command) + sizeof(c);
        Pdu pdu = { .bytes = { PDU_COMMAND } };

        c.flags = USES_SGL;
        c.sgl_type = out ? SGL_IN_CAPSULE : SGL_TRANSPORT;
        c.length = htole32(out || in ? PAGE : 0);
        for (size_t i = 0; i < ELEMENTSOF(c.words); i++)
                c.words[i] = htole32(c.words[i]);
        pdu.command = c;
        pdu.header_size = header_size;
        if (out) {
                pdu.data_offset = (uint8_t) roundup(header_size, q->alignment);
                memcpy(pdu.bytes + pdu.data_offset, out, PAGE);
        }
        TRY(send_pdu(q, &pdu, out ? pdu.data_offset + PAGE : pdu.header_size));
        return receive_answer(q, in);
}

int tcp_connect(Queue *q, const char *subsystem, const char *host, const uint8_t host_id[static HOST_ID_SIZE])
{
        struct {
                uint8_t host_id[HOST_ID_SIZE];
                uint16_t controller;
                char reserved[238], subsystem[256], host[256], more[256];
        } data = { .controller = UINT16_MAX };
        Pdu pdu = { .bytes = { PDU_INIT, 0, INIT_SIZE } };

        TRY(send_pdu(q, &pdu, INIT_SIZE));
        TRY(receive_pdu(q, &pdu));
        if (pdu.type != PDU_INIT_ANSWER)
                return -EPROTO;
        q->alignment = ((pdu.init.alignment & 31u) + 1) * 4;
        memcpy(data.host_id, host_id, HOST_ID_SIZE);
        (void) snprintf(data.subsystem, sizeof(data.subsystem), "%s", subsystem);
        (void) snprintf(data.host, sizeof(data.host), "%s", host);
        return run(q, (Command) { FABRICS, .fabrics_type = CONNECT, .words = { 0, QUEUE_SIZE - 1 } }, &data, NULL);
}

static int enable(Queue *q)
{
        TRY(run(q, (Command) { FABRICS, .fabrics_type = PROPERTY_SET, .words = { 0, REGISTER_CC, CC_ENABLE } }, NULL,
                NULL));
        for (unsigned i = 0; i < READY_TRIES; i++) {
                TRY(run(q, (Command) { FABRICS, .fabrics_type = PROPERTY_GET, .words = { 0, REGISTER_CSTS } }, NULL,
                        NULL));
                if (q->result & CSTS_READY)
                        return 0;
                (void) poll(NULL, 0, 20); /* poll, because no event signals that the controller is ready */
        }
        return -ETIMEDOUT;
}

static int read_log(Queue *q, uint32_t index, void *ret)
{
        return run(q, (Command) { GET_LOG, .words = { LOG_DISCOVERY | (PAGE / 4 - 1) << 16, 0, index * PAGE } }, NULL,
                   ret);
}

/* Turns a field of the discovery log into a string. Fields are padded with blanks or NULs. */
static const char *trim(char *field, size_t size)
{
        field[size - 1] = '\0';
        field[strcspn(field, " ")] = '\0';
        return field;
}

static void add_entry(Entry *e, Offers *offers)
{
        unsigned port = (unsigned) strtoul(trim(e->port, sizeof(e->port)), NULL, 10);
        Offer o = { 0 };

        if (e->transport != TRANSPORT_TCP || e->type != SUBSYSTEM_NVM)
                return;
        if (!target_name_is_valid(trim(e->name, sizeof(e->name))) ||
            portal_parse(trim(e->address, sizeof(e->address)), port, &o.portal) < 0)
                return;
        memcpy(o.target, e->name, sizeof(o.target));
        VEC_APPEND(offers, o);
}

int tcp_discover(Queue *q, Offers *ret)
{
        struct {
                uint64_t generation, n_entries;
                uint8_t more[PAGE - 16];
        } header = { 0 };

        TRY(enable(q));
        TRY(read_log(q, 0, &header));
        for (uint32_t i = 1; i <= MIN(le64toh(header.n_entries), ENTRIES_MAX); i++) {
                Entry e;

                TRY(read_log(q, i, &e));
                add_entry(&e, ret);
        }
        return 0;
}
