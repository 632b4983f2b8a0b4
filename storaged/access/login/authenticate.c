/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the login ticket or API token of a request. The daemon keeps no state for each session, so users who are
 * logged in cost no memory.
 */
#include <time.h>

#include "access/access.h"
#include "access/login/credentials.h"
#include "access/login/crypto.h"
#include "access/login/secret-lines.h"
#include "access/login/state.h"
#include "access/names.h"
#include "base/try.h"

/* Checks the signature and the age of a login ticket, and gets its user and its issue time. */
static int read_ticket(const KeyRing *ring, Slice ticket, char *ret_user, int64_t *ret_issued)
{
        AUTO(freep) char *decoded = NULL;
        int64_t now = time(NULL);
        int r = signed_check_ticket(ring, ticket, now, ret_user, LOGIN_ID_SIZE);

        /*
         * If the login ticket is invalid as it is, try it percent-decoded. Browsers encode the cookie and programs
         * don't. We can't always decode it, because a user's name may contain a percent sign.
         */
        if (r < 0 && http_decode(ticket.data, ticket.len, false, &decoded) >= 0) {
                ticket = (Slice) { decoded, strlen(decoded) };
                r = TRY(signed_check_ticket(ring, ticket, now, ret_user, LOGIN_ID_SIZE));
        }
        if (r >= 0)
                *ret_issued = signed_get_time(SIGNED_TICKET, ticket);
        return r;
}

int login_get_ticket_time(Core *c, const LoginHeaders *h, int64_t *ret)
{
        KeyRing ring = login_get_keys(c);
        char user[LOGIN_ID_SIZE];
        Slice ticket;

        if (credentials_find(h->cookie, h->authorization, &ticket) != CREDENTIALS_TICKET ||
            read_ticket(&ring, ticket, user, ret) < 0)
                return -ENOKEY;
        return 0;
}

static int check_ticket(Core *c, const LoginHeaders *h, Slice ticket, char *user, struct storaged_error *err)
{
        KeyRing ring = login_get_keys(c);
        const char *csrf = h->csrf ?: "";
        int64_t now = time(NULL), issued = 0;
        int r = read_ticket(&ring, ticket, user, &issued);

        /*
         * Keep the wording of this error, because the client proxmox-api logs in again only after exactly this message.
         * The failure is not logged, because fail2ban would ban a user whose old browser tab still sends an expired
         * login ticket.
         */
        if (r < 0 || access_check_caller(c, user, err) < 0 || login_check_ticket(c, user, issued, err) < 0)
                return error_set(err, -EKEYREJECTED, "permission denied - invalid PVE ticket");
        if (h->needs_csrf && signed_check(&ring, SIGNED_CSRF, user, (Slice) { csrf, strlen(csrf) }, now) < 0)
                return error_set(err, -EKEYREJECTED, "Permission denied - invalid csrf token");
        return 0;
}

static int check_secret(Core *c, Slice token, char *id, struct storaged_error *err)
{
        const SecretIndex *secrets = cluster_file_get(c, &login_token_file);
        char *secret;
        Slice stored;

        (void) snprintf(id, LOGIN_ID_SIZE, "%.*s", (int) token.len, token.data);
        secret = strrchr(id, '=');
        if (secret)
                *secret++ = '\0';
        if (!secret || token.len >= LOGIN_ID_SIZE || !token_id_get_name(id)) {
                id[0] = '\0'; /* the text may contain the secret, which must not be logged */
                return error_set(err, -EKEYREJECTED, "the token is not of the form USER@REALM!NAME=SECRET");
        }
        if (!secrets)
                return login_fail_unread(&login_token_file, err);
        stored = secret_index_find(secrets, id);
        if (stored.len == 0 || !crypto_is_equal(stored.data, stored.len, secret))
                return error_set(err, -EKEYREJECTED, "%s", stored.len > 0 ? "wrong token secret" : "no such token");
        return access_check_caller(c, id, err);
}

static int check_token(Core *c, const LoginHeaders *h, Slice token, char *id, struct storaged_error *err)
{
        AUTO(freep) char *decoded = NULL;
        int r = check_secret(c, token, id, err);

        if (r < 0 && http_decode(token.data, token.len, false, &decoded) >= 0)
                r = check_secret(c, (Slice) { decoded, strlen(decoded) }, id, err);
        if (r >= 0)
                return 0;
        login_log_failure(r == -EACCES ? -EKEYREJECTED : r, h->address, id, err->text);
        return error_set(err, -EKEYREJECTED, "authentication failure - invalid API token");
}

int login_authenticate(Core *c, const LoginHeaders *h, char ret[static LOGIN_ID_SIZE], struct storaged_error *err)
{
        Slice text;

        switch (credentials_find(h->cookie, h->authorization, &text)) {
        case CREDENTIALS_TICKET:
                return check_ticket(c, h, text, ret, err);
        case CREDENTIALS_TOKEN:
                return check_token(c, h, text, ret, err);
        default:
                return error_set(err, -ENOKEY, "No ticket");
        }
}
