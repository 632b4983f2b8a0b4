/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-notify: sends one notification by HTTP or SMTP. It reads {"target", "message", "proxy"?} from standard
 * input, and on failure prints the reason and exits with 1. Certificates are always verified, and redirects are not
 * followed.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <curl/curl.h>

#include "base/alloc.h"
#include "base/hostname.h"
#include "helpers/notify/mail.h"

#define TIMEOUT_S 15L

#if !CURL_AT_LEAST_VERSION(8, 2, 0)
#define CURLOPT_MAIL_RCPT_ALLOWFAILS CURLOPT_MAIL_RCPT_ALLLOWFAILS
#endif

/* Sets an option of libcurl. A refused option, such as the demand for TLS, must stop the transfer. */
#define SET(t, option, value) ((t)->has_failed |= curl_easy_setopt((t)->curl, option, value) != CURLE_OK)

typedef struct Transfer {
        CURL *curl;
        struct curl_slist *list; /* headers or recipients */
        StrBuf mail;
        FILE *upload;
        bool has_failed;
        char error[CURL_ERROR_SIZE];
} Transfer;

static void transfer_deinit(Transfer *t)
{
        curl_easy_cleanup(t->curl);
        curl_slist_free_all(t->list);
        if (t->upload)
                (void) fclose(t->upload);
        strbuf_deinit(&t->mail);
}

static void add_to_list(Transfer *t, const char *prefix, const char *text)
{
        AUTO(freep) char *item = xasprintf("%s%s", prefix, text);
        struct curl_slist *longer = curl_slist_append(t->list, item);

        if (longer)
                t->list = longer;
        t->has_failed |= !longer;
}

static void prepare_webhook(Transfer *t, json_object *target, json_object *message, const char *proxy)
{
        add_to_list(t, "Content-Type: ", "application/json");
        if (json_get_string(target, "authorization"))
                add_to_list(t, "Authorization: ", json_get_string(target, "authorization"));
        SET(t, CURLOPT_PROTOCOLS_STR, "http,https");
        SET(t, CURLOPT_URL, json_get_string(target, "url"));
        SET(t, CURLOPT_PROXY, proxy);
        SET(t, CURLOPT_USERAGENT, "storaged/" STORAGED_VERSION);
        SET(t, CURLOPT_HTTPHEADER, t->list);
        SET(t, CURLOPT_POSTFIELDS, json_text(message));
}

static void prepare_mail(Transfer *t, json_object *target, json_object *message)
{
        const char *server = json_get_string(target, "server"), *port = json_get_string(target, "port"),
                   *from = json_get_string(target, "from-address"), *to = json_get_string(target, "mailto"),
                   *mode = json_get_string(target, "mode");
        bool is_starttls = str_eq(mode, "starttls"), is_insecure = str_eq(mode, "insecure");
        bool is_complete = server && from && to;
        AUTO(strlist_deinit) StrList recipients = STRLIST_INIT;
        AUTO(freep) char *url = NULL;
        char self[HOSTNAME_SIZE];

        /*
         * Get the full host name for the URL's path, which libcurl sends in EHLO. Without a path, libcurl would send
         * the name without its domain.
         */
        hostname_get_full(self);
        if (!port && is_insecure)
                port = "25";
        else if (!port)
                port = is_starttls ? "587" : "465";
        if (!is_complete || strlist_split(&recipients, to, ", ") < 0) {
                t->has_failed = true;
                return;
        }
        url = xasprintf(strchr(server, ':') ? "%s://[%s]:%s/%s" : "%s://%s:%s/%s",
                        is_starttls || is_insecure ? "smtp" : "smtps", server, port, self);
        for (size_t i = 0; i < recipients.n; i++)
                add_to_list(t, "", recipients.items[i]);
        mail_format(from, &recipients, message, &t->mail);
        t->upload = t->mail.error ? NULL : fmemopen(t->mail.data, t->mail.len, "r");
        t->has_failed |= !t->upload;
        SET(t, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
        SET(t, CURLOPT_URL, url);
        SET(t, CURLOPT_USE_SSL, (long) (is_insecure ? CURLUSESSL_NONE : CURLUSESSL_ALL));
        SET(t, CURLOPT_USERNAME, json_get_string(target, "username"));
        SET(t, CURLOPT_PASSWORD, json_get_string(target, "password"));
        SET(t, CURLOPT_MAIL_FROM, from);
        SET(t, CURLOPT_MAIL_RCPT, t->list);
        /*
         * Send to the other recipients even if the server rejects one. A test message fails instead, to reveal the bad
         * address.
         */
        SET(t, CURLOPT_MAIL_RCPT_ALLOWFAILS, (long) !str_eq(json_get_string(message, "event"), "test"));
        SET(t, CURLOPT_READDATA, t->upload);
        SET(t, CURLOPT_UPLOAD, 1L);
}

static bool send_message(json_object *target, json_object *message, const char *proxy)
{
        AUTO(transfer_deinit) Transfer t = { .curl = curl_easy_init() };
        CURLcode code;
        long status = 0;

        SET(&t, CURLOPT_ERRORBUFFER, t.error);
        SET(&t, CURLOPT_TIMEOUT, TIMEOUT_S);
        if (json_get_string(target, "ca-file")) {
                SET(&t, CURLOPT_CAINFO, json_get_string(target, "ca-file"));
                SET(&t, CURLOPT_CAPATH, NULL); /* otherwise the system's certificate authorities are trusted, too */
        }
        if (str_eq(json_get_string(target, "type"), "smtp"))
                prepare_mail(&t, target, message);
        else
                prepare_webhook(&t, target, message, proxy);
        code = t.has_failed ? CURLE_FAILED_INIT : curl_easy_perform(t.curl);
        (void) curl_easy_getinfo(t.curl, CURLINFO_RESPONSE_CODE, &status);
        if (code != CURLE_OK)
                fprintf(stderr, "%s\n", t.error[0] ? t.error : curl_easy_strerror(code));
        else if (status / 100 != 2)
                fprintf(stderr, "the server answered with status %ld\n", status);
        return code == CURLE_OK && status / 100 == 2;
}

int main(int argc, char **argv)
{
        AUTO_JSON *input = argc == 1 ? json_object_from_fd(STDIN_FILENO) : NULL;
        bool is_sent;

        if (!json_get(input, "target") || !json_get(input, "message")) {
                fprintf(stderr, "%s is run by storaged; to try a target, use pvesm notify test\n", argv[0]);
                return 2;
        }
        (void) signal(SIGPIPE, SIG_IGN);
        (void) curl_global_init(CURL_GLOBAL_DEFAULT); /* a failure shows in curl_easy_init() */
        is_sent = send_message(json_get(input, "target"), json_get(input, "message"), json_get_string(input, "proxy"));
        curl_global_cleanup();
        return is_sent ? EXIT_SUCCESS : EXIT_FAILURE;
}
