/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and checks join tokens. Each token is stored as a file in the cluster directory that contains its expiry
 * time.
 *
 * The file's name is a hash of the token's secret and Corosync's key, so the file does not reveal the secret.
 * Corosync's key is replaced when a node is removed, which invalidates any token that the removed node has created.
 */
#include "modules/members/token.h"

#include <errno.h>
#include <nettle/base16.h>
#include <nettle/hmac.h>
#include <sys/random.h>
#include <time.h>

#include "base/parse.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/https-cert.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/protocol/join.h"

#define NAME_SIZE (2 * SHA256_DIGEST_SIZE + 1)
#define LIFE_S (15 * 60)
#define SECRET_SIZE 24
#define EXPIRY_SIZE 24

int job_read_authkey(Job *j, StrBuf *ret, struct storaged_error *err)
{
        AUTO(freep) char *key = NULL;
        size_t len = 0;
        int r = member_file_exists(job_get_core(j), FILE_AUTHKEY) ? job_member_read(j, FILE_AUTHKEY, &key, &len, err)
                                                                  : 0;

        strbuf_add(ret, key, len);
        return strbuf_error(ret) < 0 ? error_oom(err) : r;
}

static int make_name(Job *j, const char *secret, char ret[static NAME_SIZE], struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf key = STRBUF_INIT;
        uint8_t digest[SHA256_DIGEST_SIZE];
        struct hmac_sha256_ctx ctx;

        TRY(job_read_authkey(j, &key, err));
        hmac_sha256_set_key(&ctx, key.len, (const uint8_t *) key.data);
        hmac_sha256_update(&ctx, strlen(secret), (const uint8_t *) secret);
        hmac_sha256_digest(&ctx, sizeof(digest), digest);
        base16_encode_update(ret, sizeof(digest), digest);
        ret[NAME_SIZE - 1] = '\0';
        return 0;
}

static bool is_current(const char *expiry)
{
        int64_t end;

        return parse_i64(expiry, &end) >= 0 && time(NULL) < end;
}

static int find(Job *j, const char *secret, char name[static NAME_SIZE], struct storaged_error *err)
{
        AUTO(freep) char *expiry = NULL;

        const bool is_valid = make_name(j, secret, name, err) >= 0 &&
                              job_record_read_text(j, &join_token_record_kind, name, &expiry, err) >= 0 && expiry &&
                              is_current(expiry);

        if (!is_valid)
                return error_set(err, -EACCES,
                                 MSG(TOKEN_UNKNOWN_USED_EXPIRED,
                                     "the token is unknown, used or expired: make a new one with pvecm token"));
        return 0;
}

int job_token_check(Job *j, const char *secret, struct storaged_error *err)
{
        char name[NAME_SIZE];

        return find(j, secret, name, err);
}

int job_token_spend(Job *j, const char *secret, struct storaged_error *err)
{
        char name[NAME_SIZE];

        TRY(find(j, secret, name, err));
        return job_record_remove(j, &join_token_record_kind, name, NULL, err);
}

/* Removes the expired tokens. After a failure, making the next token tries again. */
static int remove_expired(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) data, (void) err;
        (void) record_list_names(&c->paths, &join_token_record_kind, &names, NULL);
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *expiry = NULL;

                (void) record_load_text(&c->paths, &join_token_record_kind, names.items[i], &expiry, NULL);
                if (expiry && *expiry && !is_current(expiry))
                        (void) record_remove(&c->paths, &join_token_record_kind, names.items[i], FENCE_NONE, NULL);
        }
        return 0;
}

/* Adds the details for reaching this node's HTTPS port to the token. */
static int add_contact(Job *j, json_object *token, struct storaged_error *err)
{
        AUTO(freep) char *https_port = NULL;
        const Core *c = job_get_core(j);
        const Member *self;
        char address[64], port[8];

        if (job_member_read(j, "/run/storaged/https", &https_port, NULL, err) < 0 ||
            sscanf(https_port, "%63s %7s", address, port) != 2 || !https_cert_get_fingerprint(c->https_cert))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(NODE_NO_HTTPS_PORT_NEW_CALL,
                            "node '%s' has no HTTPS port for the new node to call: see --https-listen in storaged(8)"),
                        c->node);
        self = membership_find(c->members, c->node);
        JSON_SET(token, J_STRING("address", self && !address[strspn(address, "0.:")] ? self->ip : address),
                 J_STRING("port", port), J_STRING("fingerprint", https_cert_get_fingerprint(c->https_cert)),
                 J_STRING("cluster", membership_get_name(c->members)));
        return 0;
}

static int add_secret(Job *j, json_object *token, int64_t end, struct storaged_error *err)
{
        AUTO(freep) char *secret = NULL;
        char name[NAME_SIZE], expiry[EXPIRY_SIZE];
        uint8_t bytes[SECRET_SIZE];

        if (getentropy(bytes, sizeof(bytes)) < 0)
                return error_set(err, -EIO, MSG(CANNOT_MAKE_SECRET, "can't make a secret: %m"));
        secret = join_encode_base64(bytes, sizeof(bytes));
        if (!secret)
                return error_oom(err);
        JSON_SET(token, J_STRING("secret", secret));
        (void) snprintf(expiry, sizeof(expiry), "%lld", (long long) end);
        TRY(make_name(j, secret, name, err));
        return job_record_write_text(j, &join_token_record_kind, name, expiry, NULL, err);
}

static int make(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *token = json_empty_object(), *answer = json_empty_object();
        AUTO(freep) char *encoded = NULL;
        int64_t end = time(NULL) + LIFE_S;
        const char *text;

        (void) args;
        TRY(job_conf_read(j, &conf, err));
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        TRY(job_in_io_thread(j, remove_expired, NULL, err));
        TRY(add_contact(j, token, err));
        TRY(add_secret(j, token, end, err));
        text = json_text(token);
        encoded = text ? join_encode_base64(text, strlen(text)) : NULL;
        if (!encoded)
                return error_oom(err);
        JSON_SET(answer, J_STRING("token", encoded), J_INT("expire", end));
        *ret = TAKE(answer);
        return 0;
}

const MemberCommand command_token = { .is_change = true, .run = make };
