/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Encodes and decodes the secrets with which a node joins a cluster. The caller frees all results. */
#include <storaged/error.h>

#include "wire/json.h"

/* Returns the data as Base64, or NULL if memory is short. */
char *join_encode_base64(const void *data, size_t len);
/* Decodes Base64, and appends the bytes. Fails with -EINVAL or -ENOMEM. */
int join_decode_base64(const char *text, StrBuf *ret);

/* Parses a join token, which is the Base64 of {"address", "port", "fingerprint", "cluster", "secret"}, all strings. */
int join_parse_token(const char *text, json_object **ret, struct storaged_error *err);

/* Corosync's key as Proxmox VE sends it: a string with one character from U+0000 to U+00FF for each byte. */
json_object *join_key_to_json(const void *key, size_t len);
int join_key_from_json(json_object *string, StrBuf *ret);
