/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends the iSCSI discovery request SendTargets and parses its answer. See RFC 7143, 11.10, 11.11 and appendix C. */
#include "iscsi/send-targets.h"

#include <endian.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"

#define OFFERS_MAX 65536u
#define PARTS_MAX 256u
#define PART_BYTES_MAX (256u << 10) /* the limit that libiscsi has announced to the target */
#define QUESTION "SendTargets=All"

enum { TEXT_REQUEST = 0x04, TEXT_RESPONSE = 0x24, IMMEDIATE = 0x40, FINAL = 0x80 };

typedef struct Header {
        uint8_t opcode, flags, reserved[2];
        uint32_t length, lun[2], task_tag, transfer_tag;
        uint32_t own_number, expected_number, unused[4];
} Header;

_Static_assert(sizeof(Header) == 48 && sizeof(QUESTION) % 4 == 0, "as on the wire");

static void add_offer(Offers *offers, const char *name, Offer o)
{
        if (offers->n == OFFERS_MAX || !target_name_is_valid(name))
                return;
        (void) snprintf(o.target, sizeof(o.target), "%s", name);
        VEC_APPEND(offers, o);
}

void send_targets_add_at(Offers *offers, const char *name, const Portal *asked)
{
        add_offer(offers, name, (Offer) { .portal = *asked, .group = 1 });
}

void send_targets_add(Offers *offers, const char *name, const char *address)
{
        size_t n = strcspn(address, ",");
        AUTO(freep) char *portal = xstrndup(address, n);
        Offer o = { .group = address[n] ? (uint16_t) strtoul(address + n + 1, NULL, 10) : 1 };

        if (portal && portal_parse(portal, ISCSI_PORT, &o.portal) >= 0)
                add_offer(offers, name, o);
}

static int receive_part(int fd, Header *ret, StrBuf *text)
{
        AUTO(freep) char *data = NULL;
        size_t n, padded;

        if (recv(fd, ret, sizeof(*ret), MSG_WAITALL) != sizeof(*ret) || ret->opcode != TEXT_RESPONSE)
                return -EPROTO;
        n = be32toh(ret->length);
        padded = (n + 3) / 4 * 4;
        if (n == 0 || n > PART_BYTES_MAX)
                return n == 0 ? 0 : -EPROTO;
        data = malloc(padded);
        if (!data || recv(fd, data, padded, MSG_WAITALL) != (ssize_t) padded)
                return data ? -EPROTO : -ENOMEM;
        strbuf_add(text, data, n);
        return strbuf_error(text);
}

/*
 * Requests all parts of the answer. The requests are immediate and so use up no command number, because only libiscsi
 * knows the next number.
 */
static int receive_all(int fd, StrBuf *text)
{
        struct {
                Header header;
                char data[sizeof(QUESTION)];
        } request = { { TEXT_REQUEST | IMMEDIATE, FINAL, .length = htobe32(sizeof(QUESTION)),
                        .transfer_tag = UINT32_MAX },
                      QUESTION };

        for (unsigned i = 0; i < PARTS_MAX; i++) {
                const size_t size = i == 0 ? sizeof(request) : sizeof(Header);
                Header answer = { 0 };

                if (send(fd, &request, size, MSG_NOSIGNAL) != (ssize_t) size)
                        return -EPROTO;
                TRY(receive_part(fd, &answer, text));
                if (answer.flags & FINAL)
                        return 0;
                request.header = (Header) { TEXT_REQUEST | IMMEDIATE,
                                            FINAL,
                                            .lun = { answer.lun[0], answer.lun[1] },
                                            .transfer_tag = answer.transfer_tag,
                                            .own_number = answer.expected_number,
                                            .expected_number = htobe32(be32toh(answer.own_number) + 1) };
        }
        return -EPROTO;
}

int send_targets_read(int fd, const Portal *asked, Offers *ret)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        const char *name = "";
        bool lacks_address = false;
        int r = receive_all(fd, &text);

        for (size_t at = 0; r >= 0 && at < text.len; at += strlen(text.data + at) + 1) {
                const char *address = str_skip(text.data + at, "TargetAddress=");
                const char *next = str_skip(text.data + at, "TargetName=");

                if (next) {
                        if (lacks_address)
                                send_targets_add_at(ret, name, asked);
                        name = next;
                        lacks_address = true;
                } else if (address) {
                        send_targets_add(ret, name, address);
                        lacks_address = false;
                }
        }
        if (lacks_address)
                send_targets_add_at(ret, name, asked);
        return r;
}
