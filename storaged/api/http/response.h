/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Sends the answer of an exchange. */
#include "api/http/exchange.h"

/* Hands the request's answer to the library, or 503 if the server is closing. MHD_NO closes the connection. */
enum MHD_Result response_queue(Exchange *x);
/* Sends an error of the HTTPS port at once, even while the body arrives. True if that was done, now or earlier. */
bool response_refuse(Exchange *x);
/* Sends the error of a request on the Unix socket at once, while its body still arrives. */
void response_refuse_local(Exchange *x);
