/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The main loop of a program that storaged starts and calls like a storaged-worker (docs/dev/protocol.md). */
#include <json-c/json.h>
#include <storaged/error.h>

/* Handles one call. *ret is a new reference; if it stays NULL, the answer is {}. */
typedef int (*serve_fn)(const char *op, json_object *args, json_object **ret, struct storaged_error *err);

/* Answers calls until storaged closes the socket. Returns the exit status. */
int serve_calls(const char *program, serve_fn fn);
