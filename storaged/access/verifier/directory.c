/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects and logs in to a directory server. For an LDAP realm, we look the user up and bind as that entry. For Active
 * Directory, we bind as USER@DOMAIN.
 */
#include "access/verifier/directory.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "access/login/domains.h"
#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"

#define SYSTEM_AUTHORITIES "/etc/ssl/certs/ca-certificates.crt"
#define FAILOVER_S 3 /* when to try the second server; clients wait only 5 s for a login */
#define TIMEOUT_S 10

void directory_deinit(Directory *d)
{
        if (d->ldap)
                (void) ldap_unbind_ext(TAKE(d->ldap), NULL, NULL);
}

int directory_fail(const Directory *d, int status, const char *action, struct storaged_error *err)
{
        AUTO(ldap_memfreep) char *detail = NULL;

        if (d->ldap)
                (void) ldap_get_option(d->ldap, LDAP_OPT_DIAGNOSTIC_MESSAGE, &detail);
        return error_set(err, -EIO, "%s: can't %s: %s%s%s", d->url, action, ldap_err2string(status),
                         detail && *detail ? ": " : "", detail ?: "");
}

static int set_up_tls(const Directory *d)
{
        const char *authorities = json_get_string(d->config, "capath") ?: SYSTEM_AUTHORITIES;
        bool is_verified = domain_get_flag(d->config, "verify", false),
             is_13 = str_eq(op_get(d->config, "sslversion"), "tlsv1_3");
        int require = is_verified ? LDAP_OPT_X_TLS_DEMAND : LDAP_OPT_X_TLS_NEVER, is_server = 0;
        int minimum = is_13 ? LDAP_OPT_X_TLS_PROTOCOL_TLS1_3 : LDAP_OPT_X_TLS_PROTOCOL_TLS1_2;
        const char *priorities = is_13 ? "NORMAL:-VERS-ALL:+VERS-TLS1.3" : "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
        AUTO(ldap_memfreep) char *library = NULL;
        struct stat st;
        bool is_gnutls = ldap_get_option(d->ldap, LDAP_OPT_X_TLS_PACKAGE, &library) == 0 && str_eq(library, "GnuTLS");
        bool is_folder = stat(authorities, &st) == 0 && S_ISDIR(st.st_mode);
        const struct {
                int option;
                const void *value;
        } options[] = {
                { LDAP_OPT_X_TLS_REQUIRE_CERT, &require },
                { LDAP_OPT_X_TLS_PROTOCOL_MIN, &minimum },
                /* Set the minimum TLS version through GnuTLS's priority string, because GnuTLS ignores PROTOCOL_MIN. */
                { LDAP_OPT_X_TLS_CIPHER_SUITE, is_gnutls ? priorities : NULL },
                { is_folder ? LDAP_OPT_X_TLS_CACERTDIR : LDAP_OPT_X_TLS_CACERTFILE, is_verified ? authorities : NULL },
                { LDAP_OPT_X_TLS_CERTFILE, json_get_string(d->config, "cert") },
                { LDAP_OPT_X_TLS_KEYFILE, json_get_string(d->config, "certkey") },
                { LDAP_OPT_X_TLS_NEWCTX, &is_server }, /* puts the options above into effect */
        };

        for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
                if (options[i].value && ldap_set_option(d->ldap, options[i].option, options[i].value) != 0)
                        return -EINVAL;
        return 0;
}

static int bind_as(const Directory *d, const char *name, const char *password)
{
        struct berval secret = { strlen(password), (char *) password };

        /* Refuse an empty password, because servers may accept it as an anonymous bind (RFC 4513, 5.1.2). */
        if (name && !password[0])
                return LDAP_INVALID_CREDENTIALS;
        return ldap_sasl_bind_s(d->ldap, name, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
}

static int handshake_fd;

static void on_alarm(int signo)
{
        (void) signo;
        (void) shutdown(handshake_fd, SHUT_RDWR);
}

/*
 * Runs the TLS handshake, with an alarm signal as its timeout. We can't use libldap's own timeout, with which version
 * 2.5 spins forever if the server is silent. We don't use its asynchronous mode either, which behaves differently in
 * 2.6.
 */
static int shake_hands(const Directory *d, int timeout_s)
{
        int status;

        if (ldap_get_option(d->ldap, LDAP_OPT_DESC, &handshake_fd) != 0 ||
            ldap_set_option(d->ldap, LDAP_OPT_NETWORK_TIMEOUT, &(struct timeval) { .tv_sec = -1 }) != 0)
                return LDAP_LOCAL_ERROR;
        (void) signal(SIGALRM, on_alarm);
        (void) alarm((unsigned) timeout_s);
        status = ldap_install_tls(d->ldap);
        (void) alarm(0);
        return status;
}

static int connect_to(Directory *d, const char *server, int timeout_s, struct storaged_error *err)
{
        const char *mode = domain_get_mode(d->config);
        bool is_ldaps = str_eq(mode, "ldaps"), is_plain = str_eq(mode, "ldap");
        const struct timeval timeout = { .tv_sec = timeout_s };
        const char *default_port = is_ldaps ? "636" : "389";
        int version = LDAP_VERSION3, status;

        directory_deinit(d);
        (void) snprintf(d->url, sizeof(d->url), strchr(server, ':') ? "ldap://[%s]:%s" : "ldap://%s:%s", server,
                        json_get_string(d->config, "port") ?: default_port);
        status = ldap_initialize(&d->ldap, d->url);
        if (status != LDAP_SUCCESS)
                return directory_fail(d, status, ACTION_MSG(TO_USE_ADDRESS, "use this address"), err);
        const bool has_options = ldap_set_option(d->ldap, LDAP_OPT_PROTOCOL_VERSION, &version) == 0 &&
                                 ldap_set_option(d->ldap, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == 0 &&
                                 ldap_set_option(d->ldap, LDAP_OPT_NETWORK_TIMEOUT, &timeout) == 0 &&
                                 ldap_set_option(d->ldap, LDAP_OPT_TIMEOUT, &timeout) == 0;
        if (!has_options || (!is_plain && set_up_tls(d) < 0))
                return error_set(err, -EIO,
                                 "%s: " MSG(CANNOT_SET_UP_CONNECTION,
                                            "can't set up the connection: check capath, cert and certkey"),
                                 d->url);
        status = ldap_connect(d->ldap);
        if (status == LDAP_SUCCESS && !is_plain && !is_ldaps)
                status = ldap_extended_operation_s(d->ldap, LDAP_EXOP_START_TLS, NULL, NULL, NULL, NULL, NULL);
        if (status != LDAP_SUCCESS)
                return directory_fail(d, status, "connect", err);
        status = is_plain ? LDAP_SUCCESS : shake_hands(d, timeout_s);
        return status == LDAP_SUCCESS ? 0
                                      : directory_fail(d, status,
                                                       ACTION_MSG(TO_START_TLS_CERTIFICATE_NOT_TRUSTED,
                                                                  "start TLS, or its certificate is not trusted"),
                                                       err);
}

/*
 * Connects and binds as `name`. Tries the second server if the first one does not answer, but not if it refuses the
 * password.
 */
static int open_as(Directory *d, const char *name, const char *password, struct storaged_error *err)
{
        const char *servers[] = { json_get_string(d->config, "server1"), json_get_string(d->config, "server2"), NULL };
        int r = -EINVAL;

        if (!servers[0] || !servers[0][0])
                return error_set(err, r, MSG(REALM_HAS_NO_SERVER1, "the realm has no server1"));
        /* Ignore ldap.conf, which differs between nodes and would add to the trusted authorities. */
        (void) setenv("LDAPNOINIT", "1", 1);
        for (const char **server = servers; *server && **server; server++) {
                int status = LDAP_SUCCESS;

                r = connect_to(d, *server, server[1] ? FAILOVER_S : TIMEOUT_S, err);
                if (r < 0)
                        continue;
                /*
                 * Skip the bind if there is a client certificate and no name. An anonymous bind would drop the
                 * certificate's identity.
                 */
                if (name || !json_get(d->config, "cert"))
                        status = bind_as(d, name, password);
                if (status == LDAP_SUCCESS)
                        return ldap_set_option(d->ldap, LDAP_OPT_TIMEOUT, &(struct timeval) { .tv_sec = 60 }) == 0
                                       ? 0
                                       : -ENOMEM;
                if (status == LDAP_INVALID_CREDENTIALS)
                        return error_set(err, -EKEYREJECTED, MSG(REFUSES_PASSWORD, "%s refuses the password of '%s'"),
                                         d->url, name ?: "");
                r = directory_fail(d, status, "bind", err);
        }
        return r;
}

/* The first line of priv/DIRECTORY/REALM.pw. The caller frees it; NULL if it can't be read. */
static char *read_password(json_object *args, const char *directory)
{
        AUTO(freep) char *path = NULL;
        char *text = NULL;

        path = xasprintf("%s/%s/%s.pw", op_get(args, "priv"), directory, op_get(args, "realm"));
        if (fs_read_file(path, 8192, &text, NULL) < 0)
                return NULL;
        text[strcspn(text, "\r\n")] = '\0';
        return text;
}

int directory_open(Directory *d, json_object *args, struct storaged_error *err)
{
        const char *name = json_get_string(json_get(args, "config"), "bind_dn");
        const char *password = name ? json_get_string(args, "bind-password") : "";
        AUTO(freep) char *stored = NULL;
        int r;

        d->config = json_get(args, "config");
        if (!password)
                password = stored = read_password(args, "realm");
        if (!password) /* older versions of Proxmox VE use priv/ldap */
                password = stored = read_password(args, "ldap");
        if (!password || (name && !password[0]))
                return error_set(
                        err, -EINVAL,
                        MSG(REALM_HAS_BIND_DN, "the realm has a bind_dn, but no password: set one with --password"));
        r = open_as(d, name, password, err);
        return r == -EKEYREJECTED ? -EIO : r; /* the realm's password is wrong, not the caller's */
}

int op_ldap_probe(json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(directory_deinit) Directory d = { 0 };

        (void) ret;
        return directory_open(&d, args, err);
}

static int find_user(const Directory *d, const char *user, char **ret_dn, struct storaged_error *err)
{
        struct berval name = { strlen(user), (char *) user }, escaped;
        char *no_attributes[] = { LDAP_NO_ATTRS, NULL };
        AUTO(ldap_msgfreep) LDAPMessage *result = NULL;
        AUTO(freep) char *filter = NULL;
        int status, n;

        if (ldap_bv2escaped_filter_value(&name, &escaped) != 0)
                return -ENOMEM;
        const char *attribute = json_get_string(d->config, "user_attr") ?: "uid";
        filter = xasprintf("(%s=%s)", attribute, escaped.bv_val ?: "");
        ber_memfree(escaped.bv_val);
        status = ldap_search_ext_s(d->ldap, op_get(d->config, "base_dn"), LDAP_SCOPE_SUBTREE, filter, no_attributes, 0,
                                   NULL, NULL, NULL, 0, &result);
        if (status != LDAP_SUCCESS)
                return directory_fail(d, status, ACTION_MSG(TO_SEARCH_USER, "search for the user"), err);
        n = ldap_count_entries(d->ldap, result);
        if (n != 1)
                return error_set(err, -EKEYREJECTED, MSG(HAS_ENTRIES, "%s has %d entries with %s"), d->url, n, filter);
        *ret_dn = ldap_get_dn(d->ldap, ldap_first_entry(d->ldap, result));
        return *ret_dn && **ret_dn ? 0 : -EPROTO;
}

int op_ldap_check(json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(directory_deinit) Directory d = { .config = json_get(args, "config") };
        AUTO(ldap_memfreep) char *dn = NULL;
        const char *user = op_get(args, "user"), *password = op_get(args, "password");
        int status;

        (void) ret;
        if (domain_is_type(d.config, "ad")) {
                const char *domain = strchr(user, '@') ? "" : op_get(d.config, "domain");
                AUTO(freep) char *name = xasprintf("%s%s%s", user, domain[0] ? "@" : "", domain);

                return open_as(&d, name, password, err);
        }
        TRY(directory_open(&d, args, err));
        TRY(find_user(&d, user, &dn, err));
        status = bind_as(&d, dn, password);
        if (status == LDAP_INVALID_CREDENTIALS)
                return error_set(err, -EKEYREJECTED, MSG(WRONG_PASSWORD, "wrong password"));
        return status == LDAP_SUCCESS ? 0
                                      : directory_fail(&d, status, ACTION_MSG(TO_BIND_USER, "bind as the user"), err);
}
