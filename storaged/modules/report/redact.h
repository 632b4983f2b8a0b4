/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Removes secrets from the texts of a support report. Pure.
 *
 * This is the second line of defence. The first is that a report reads only listed sources, none of which stores a
 * secret. But a log can repeat one, for example in the output of another program.
 */
#include <stdint.h>

#include "base/str.h"
#include "wire/json.h"

#define REDACTED "[removed]"
/* A shorter value is not searched for. It would match ordinary words, and the gaps would give it away. */
#define SECRET_LEN_MIN 6u

/* The values to search for. */
typedef struct Secrets {
        StrList values;        /* sorted */
        uint8_t prefixes[512]; /* a bit for the hash of each value's beginning, to skip most places in a text quickly */
} Secrets;

/* Which parts of a file are secret. */
enum secret_syntax {
        SECRETS_IN_LINES,      /* each line, as in a file with a password */
        SECRETS_IN_PROPERTIES, /* the values in `NAME VALUE` and `NAME=VALUE`, if the name suggests a secret */
        SECRETS_IN_LONG_WORDS, /* words that are long enough for a key, a hash or a token */
};

/* Overwrites the values, and frees them. */
void secrets_deinit(Secrets *secrets);
void secrets_add_file(Secrets *secrets, enum secret_syntax syntax, const char *text);

/*
 * Returns a copy of the text without the known values, and without whatever has the form of a secret: the login and
 * the path in a URL, the value in `password=VALUE`, a private key, and so on. The caller frees it.
 */
char *redact_text(const Secrets *secrets, const char *text);
/* The same for all strings in a value. Also drops the parts of messages that are meant for translation. */
json_object *redact_json(const Secrets *secrets, json_object *value);
