/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keys in keyrings. Callers must wipe the results. */
#include <stddef.h>

#define CEPH_KEY_MAX 128

/* The key of [client.USER] as text; -ENOKEY. */
int ceph_keyring_find(const char *text, const char *user, char *ret, size_t size);
/* Decodes a key. Returns its length, or -EBADMSG, -EMSGSIZE. */
int ceph_keyring_decode(const char *text, unsigned char *ret, size_t size);
/* The number of a key's cipher, or -EBADMSG if the text is no key. */
int ceph_keyring_get_type(const char *text);
/* Why librados must not be given this file, on some of which it aborts; or NULL. */
const char *ceph_keyring_find_flaw(const char *bytes, size_t n);
