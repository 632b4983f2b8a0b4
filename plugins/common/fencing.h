/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions by which a storage shuts a whole node out (docs/dev/plugin-guide.md, "Fencing a node"). */
#include <storaged/plugin.h>

#include "base/str.h"

extern const struct storaged_property fencing_params[];

#define FENCING_ACTION(name, summary) { name, summary, STORAGED_ACTION_STORAGE, fencing_params }
#define FENCING_ACTIONS                                                            \
        FENCING_ACTION("fence", "Make the storage refuse a node's writes."),       \
                FENCING_ACTION("fence-check", "Confirm that a node is fenced."),   \
                FENCING_ACTION("fence-try", "Try a harmless write on this node."), \
                FENCING_ACTION("unfence", "Let a fenced node write again.")

typedef struct FencingCall {
        const struct storaged_host *host;
        const char *action;
        const struct storaged_config *args;
        storaged_json_fn fn;
        void *userdata;
} FencingCall;

bool fencing_is_action(const char *action);
/* Returns a parameter of the action, or "" if it was not given. */
const char *fencing_get(const FencingCall *f, const char *key);
/* Appends the IP addresses of a parameter to `ret`. Returns -EINVAL if there are none, or if an address is invalid. */
int fencing_get_addresses(const FencingCall *f, const char *key, StrList *ret, STORAGED_ERR);
/* Answers `fence-try` with the result that the write was refused, but a read has succeeded. */
int fencing_answer_readable(const FencingCall *f, const char *method, int write_error);
/* Answers `fence` or `fence-check` for a fence that the storage will end by itself, in seconds since 1970. */
int fencing_answer_until(const FencingCall *f, const char *method, const char *proof, int64_t end_s);
/* Answers a fencing action. `is_refused` says that the storage refuses the node's writes. */
int fencing_answer(const FencingCall *f, bool is_refused, const char *method, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
