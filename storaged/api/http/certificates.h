/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The certificates that this node shows to other nodes and to users. They may change while the servers run. */
#include <gnutls/abstract.h>

#include "core/nodes/links.h"

/* Sets the node port's certificate for new handshakes. After -EBADMSG or -ENOMEM, nothing has changed. */
int certificates_set_node(const LinkCerts *certs);
/* Sets the HTTPS port's certificate for new handshakes. `pem` has the chain and its key. */
int certificates_set_https(const char *pem);
/* For libmicrohttpd: MHD_OPTION_HTTPS_CERT_CALLBACK. */
gnutls_certificate_retrieve_function2 certificates_on_node_handshake, certificates_on_https_handshake;
