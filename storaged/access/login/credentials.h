/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the login ticket or API token in the headers of a request. The code does no I/O, and is fuzzed. */
#include "wire/protocol/http.h"

typedef enum CredentialsKind {
        CREDENTIALS_NONE,
        CREDENTIALS_TICKET,
        CREDENTIALS_TOKEN, /* USER@REALM!NAME=SECRET */
} CredentialsKind;

/*
 * Finds the credentials in the two headers, either of which may be NULL. *ret points into a header, and may be
 * percent-encoded.
 */
CredentialsKind credentials_find(const char *cookie, const char *authorization, Slice *ret);
