/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the HTTPS port's certificate current. All functions accept NULL, which means that the port is off. */
#include "cluster/https-files.h"
#include "core/core.h"

#define HTTPS_CERT_DIR "%s/https" /* below paths.lib */

/*
 * Loads the certificate. `show` is called with the chain and key, now and after each change. `address` is the address
 * of the HTTPS port, or "".
 */
int https_cert_new(HttpsCert **ret, Core *core, const char *address, int (*show)(const char *pem));
HttpsCert *https_cert_free(HttpsCert *h);
DEFINE_CLEANUP(HttpsCert *, https_cert_free)

/* Reads the files again at once, and checks soon whether a new certificate is due. */
void https_cert_reload(HttpsCert *h);
/* These return the fingerprint and the expiry time of the certificate in use, or NULL and -ENOENT without one. */
const char *https_cert_get_fingerprint(const HttpsCert *h);
int https_cert_get_end(const HttpsCert *h, int64_t *ret);
/* Adds the fingerprint of the node's certificate to `row` as `ssl_fingerprint`, if the fingerprint is known. */
int https_cert_add_fingerprint(const Core *c, const char *node, json_object *row);
