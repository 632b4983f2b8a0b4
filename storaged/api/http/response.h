/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Sends the response to an HTTP request. */
#include "api/http/exchange.h"

/* Hands the request's answer to the library, or 503 if the server is closing. MHD_NO closes the connection. */
enum MHD_Result response_queue(Exchange *x);
/*
 * Sends an error response on the HTTPS port at once, even while the request's body is still arriving. Returns true if
 * the error has been sent, now or earlier.
 */
bool response_refuse(Exchange *x);
/* Sends the error of a request on the Unix socket at once, while its body still arrives. */
void response_refuse_local(Exchange *x);
