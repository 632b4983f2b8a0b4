/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rewrites error responses so that the reason phrase, `errors` and `message` all name the cause, because different
 * clients show different parts. It operates on the finished answer, which may have come from another node.
 */
#include "api/http/refusal.h"

#include <errno.h>

#include "base/alloc.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define PHRASE_MAX 512u

/* Maps an error status to 400, 401, 403, 500 or 501. The client go-proxmox takes any other status for success. */
static int status_for_clients(const Request *r, int status)
{
        switch (status) {
        case 400:
        case 401:
        case 403:
        case 501:
                return status;
        case 404:
                return r->route ? 500 : 501;
        case 405:
        case 413:
                return 501;
        case 415:
                return 400;
        default:
                return 500;
        }
}

static int complete_body(const Request *r, json_object *body, const char *message)
{
        int code = (int) json_get_int(body, "status", r->status);

        JSON_SET(body, J_INT("code", code));
        if (json_get(body, "status"))
                JSON_SET(body, J_INT("status", status_for_clients(r, code)));
        if (!json_get(body, "errors"))
                JSON_SET(body, J_VALUE("errors", JSON_OBJECT(J_STRING("request", message))));
        return 0;
}

/*
 * Appends the message as the reason phrase of the HTTP status line. Only printable ASCII is kept, because the message
 * may quote the request.
 */
static void add_phrase(StrBuf *b, const char *message)
{
        for (size_t i = 0; i < PHRASE_MAX && message[i] && message[i] != '\n'; i++)
                strbuf_addc(b, message[i] >= ' ' && message[i] <= '~' ? message[i] : '?');
}

int refusal_translate(Request *r, StrBuf *ret)
{
        AUTO_JSON *body = NULL;
        const char *message, *text;
        char *copy;

        if (r->is_raw || !r->body)
                return 0;
        if (r->status < 400 && !str_skip(r->body, "{\"success\":0"))
                return 0;
        message = json_parse(r->body, r->body_len, &body) >= 0 ? json_get_string(body, "message") : NULL;
        if (!message)
                return 0;
        text = complete_body(r, body, message) >= 0 ? json_text(body) : NULL;
        copy = xstrdup(text);
        free(r->body);
        r->body = copy;
        r->body_len = strlen(copy);
        if (r->status == 200)
                return 0;
        strbuf_addf(ret, "HTTP/1.1 %d ", status_for_clients(r, r->status));
        add_phrase(ret, message);
        /*
         * Make sure that the text says "does not exist" or "no such resource". We don't send the status 404, so
         * Terraform and Ansible can recognise a missing object only by these texts.
         */
        if (r->status == 404 && r->route && !strstr(message, "does not exist"))
                strbuf_adds(ret, " (no such resource)");
        strbuf_addf(ret,
                    "\r\nConnection: close\r\nContent-Type: " REQUEST_JSON_TYPE "\r\nCache-Control: no-store\r\n"
                    "X-Content-Type-Options: nosniff\r\nContent-Length: %zu\r\n\r\n%s",
                    r->body_len, str_eq(r->method, "HEAD") ? "" : r->body);
        return strbuf_error(ret);
}
