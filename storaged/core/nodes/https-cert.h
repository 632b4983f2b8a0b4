/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the certificate of the HTTPS port current. core->https_cert is NULL if the port is off; all functions allow it.
 */
#include "cluster/https-files.h"
#include "core/core.h"

#define HTTPS_CERT_DIR "%s/https" /* below paths.lib */

/* `show` gets the chain and key, now and after each change. `address`: where the port listens, or "". */
int https_cert_new(HttpsCert **ret, Core *core, const char *address, int (*show)(const char *pem));
HttpsCert *https_cert_free(HttpsCert *h);
DEFINE_CLEANUP(HttpsCert *, https_cert_free)

/* Reads the files again at once, and checks soon whether a new certificate is due. */
void https_cert_reload(HttpsCert *h);
/* Of the certificate in use. NULL or -ENOENT: there is none. */
const char *https_cert_get_fingerprint(const HttpsCert *h);
int https_cert_get_end(const HttpsCert *h, int64_t *ret);
/* Adds `ssl_fingerprint` to a row if it is known for that member. */
int https_cert_add_fingerprint(const Core *c, const char *node, json_object *row);
