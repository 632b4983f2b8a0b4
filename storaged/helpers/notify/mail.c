/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Formats emails. The body, and a subject that is not plain ASCII, are encoded in base64, so that their text can't end
 * a header or the mail early.
 */
#include "helpers/notify/mail.h"

#include <inttypes.h>
#include <unistd.h>

#include <nettle/base64.h>

#include "base/clock.h"
#include "wire/command-name.h"

#define LINE_BYTES 57 /* 76 characters in base64 */
#define WORD_BYTES 39 /* an encoded word of RFC 2047 that fits on the line with "Subject:" */

static void add_base64(StrBuf *to, const char *data, size_t len)
{
        char line[BASE64_ENCODE_RAW_LENGTH(LINE_BYTES)];

        base64_encode_raw(line, len, (const uint8_t *) data);
        strbuf_add(to, line, BASE64_ENCODE_RAW_LENGTH(len));
}

static bool is_plain(const char *text)
{
        for (const char *c = text; *c; c++)
                if (*c < ' ' || *c > '~')
                        return false;
        return !strstr(text, "=?");
}

static void add_subject(StrBuf *to, const char *text)
{
        char buf[200];
        const char *subject = str_show(text, strlen(text), buf, sizeof(buf));

        strbuf_adds(to, "Subject:");
        if (is_plain(subject)) {
                strbuf_addf(to, " %s\r\n", subject);
                return;
        }
        for (size_t len; *subject; subject += len) {
                len = strnlen(subject, WORD_BYTES);
                while (len > 1 && (subject[len] & 0xc0) == 0x80) /* don't split a UTF-8 character */
                        len--;
                strbuf_adds(to, " =?UTF-8?B?");
                add_base64(to, subject, len);
                strbuf_adds(to, "?=\r\n");
        }
}

static void add_date(StrBuf *to, const char *name, time_t when)
{
        char text[64];
        struct tm tm;

        if (gmtime_r(&when, &tm) && strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S +0000", &tm) > 0)
                strbuf_addf(to, "%s: %s\r\n", name, text);
}

static const char *member(json_object *o, const char *key)
{
        const char *text = json_get_string(o, key);

        return text ? text : "";
}

static void format_body(json_object *message, StrBuf *to)
{
        const char *event = member(message, "event"),
                   *user = json_get_string(json_get(message, "acknowledged"), "user"),
                   *command = json_get_string(message, "command") ?: COMMAND_NAME;

        strbuf_addf(to, "%s\r\n\r\nAlarm: %s\r\nEvent: %s\r\nSent by: %s\r\n", member(message, "text"),
                    member(message, "id"), event, member(message, "sender"));
        add_date(to, "Since", (time_t) json_get_int(message, "since", 0));
        if (user)
                strbuf_addf(to, "Acknowledged by: %s\r\n", user);
        if (str_eq(event, "raised") || str_eq(event, "repeated"))
                strbuf_addf(
                        to,
                        "\r\n'%s doctor' says what to do. To stop the reminders, run on %s:\r\n  %s alarm ack %s\r\n",
                        command, member(message, "sender"), command, member(message, "id"));
}

void mail_format(const char *from, const StrList *recipients, json_object *message, StrBuf *to)
{
        AUTO(strbuf_deinit) StrBuf body = STRBUF_INIT;

        add_date(to, "Date", time(NULL));
        strbuf_addf(to, "From: storaged <%s>\r\nTo:", from);
        for (size_t i = 0; i < recipients->n; i++)
                strbuf_addf(to, " %s%s\r\n", recipients->items[i], i + 1 < recipients->n ? "," : "");
        add_subject(to, member(message, "text"));
        strbuf_addf(to, "Message-ID: <%" PRIu64 ".%d.%s>\r\n", clock_usec(CLOCK_REALTIME), (int) getpid(), from);
        strbuf_adds(to,
                    "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
                    "Content-Transfer-Encoding: base64\r\n\r\n");
        format_body(message, &body);
        for (size_t at = 0; at < body.len; at += LINE_BYTES) {
                add_base64(to, body.data + at, body.len - at < LINE_BYTES ? body.len - at : LINE_BYTES);
                strbuf_adds(to, "\r\n");
        }
        if (body.error)
                to->error = body.error;
}
