/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parameters and answers of the fencing actions, which are the same for all storage types. */
#include "common/fencing.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/message.h"
#include "wire/json.h"

#define TEXT(name_, text_) \
        { .name = (name_), .type = STORAGED_PROPERTY_STRING, .max_length = 16384, .description = (text_) }
#define FLAG(name_, text_) { .name = (name_), .type = STORAGED_PROPERTY_BOOLEAN, .description = (text_) }

const struct storaged_property fencing_params[] = {
        TEXT("member", "The node to fence."),
        TEXT("addresses", "Its IP addresses."),
        TEXT("host-id", "Its host id for sanlock."),
        TEXT("node-id", "Its id in Corosync, if it is offline."),
        TEXT("key", "This node's reservation key."),
        TEXT("other-keys", "Reservation keys of the nodes that stay."),
        TEXT("needed-keys", "Those that must be registered, as NODE=KEY."),
        TEXT("other-addresses", "IP addresses of the nodes that stay."),
        TEXT("groups", "All volume groups from which the node is fenced."),
        FLAG("keep-ceph", "The node keeps another pool of the Ceph cluster."),
        FLAG("admitted", "The cluster has just confirmed that this node is not fenced."),
        FLAG("if-unreserved", "Withdraw the key only from LUNs that are not reserved."),
        FLAG("last", "No other node is fenced from the storage."),
        { 0 },
};

bool fencing_is_action(const char *action)
{
        return str_skip(action, "fence") || str_eq(action, "unfence");
}

const char *fencing_get(const FencingCall *f, const char *key)
{
        const char *value = storaged_config_get(f->args, key);

        return value ? value : "";
}

int fencing_get_addresses(const FencingCall *f, const char *key, StrList *ret, STORAGED_ERR)
{
        struct in6_addr unused;

        if (strlist_split(ret, fencing_get(f, key), ",") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (ret->n == 0)
                return error_set(
                        err, -EINVAL, "%s",
                        str_eq(key, "addresses")
                                ? MSG(NODE_RECORDED_NO_ADDRESS_OWN, "the node has recorded no address of its own")
                                : MSG(NODE_STAYS_RECORDED_NO_ADDRESSES,
                                      "a node that stays has recorded no addresses; upgrade and start it first"));
        for (size_t i = 0; i < ret->n; i++)
                if (inet_pton(strchr(ret->items[i], ':') ? AF_INET6 : AF_INET, ret->items[i], &unused) != 1)
                        return error_set_param(err, -EINVAL, key, MSG(INVALID_IP_ADDRESS, "invalid IP address '%.64s'"),
                                               ret->items[i]);
        return 0;
}

/*
 * Sends the answer of a fencing action as JSON. If the storage can be read but a test write has failed, `write_error`
 * is that write's error. Otherwise it is 0. `end_s` is 0 unless the storage will end the fence by itself.
 */
static int answer(const FencingCall *f, bool is_refused, int write_error, const char *method, const char *proof,
                  int64_t end_s)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_add_uint(&b, "refused", is_refused);
        if (write_error < 0)
                jsonw_add_uint(&b, "readable", 1);
        if (write_error == -EROFS)
                jsonw_add_uint(&b, "read-only", 1);
        if (end_s > 0)
                jsonw_add_uint(&b, "ends", (uint64_t) end_s);
        jsonw_add_string(&b, "method", method);
        jsonw_add_string(&b, "proof", proof);
        jsonw_object_end(&b);
        return strbuf_error(&b) < 0 ? -ENOMEM : f->fn(f->userdata, b.data, b.len);
}

int fencing_answer_readable(const FencingCall *f, const char *method, int write_error)
{
        return answer(f, true, write_error, method, strerror(-write_error), 0);
}

int fencing_answer_until(const FencingCall *f, const char *method, const char *proof, int64_t end_s)
{
        return answer(f, true, 0, method, proof, end_s);
}

int fencing_answer(const FencingCall *f, bool is_refused, const char *method, const char *fmt, ...)
{
        char proof[512];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(proof, sizeof(proof), fmt, ap);
        va_end(ap);
        return answer(f, is_refused, 0, method, proof, 0);
}
