/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Fixed codes for sentences, so that a client can translate them (docs/decisions/0052). They are for display: storaged
 * decides nothing by them. Pure; fuzzed.
 */
#include <json-c/json.h>

#include "base/str.h"

/*
 * A message's code and its text template. A placeholder {name} in the text matches one word. {path}, {text} and {value}
 * may match several words, and {reason} matches a nested message that may have a code of its own.
 */
typedef struct MessageCode {
        const char *code, *text;
} MessageCode;

extern const MessageCode message_codes[]; /* ends with code NULL */

/*
 * Finds a sentence's code, and returns a new {"code", "values": {NAME: text, or such an object}}. Returns NULL if there
 * is no sentence or no code.
 */
json_object *message_code_find(const char *sentence);
/* Adds the member KEY_msg if the sentence in the member `key` has a code. */
void message_code_annotate(json_object *o, const char *key);
/* Adds the sentence as `key`, then annotates it. NULL and "" add nothing. 0 or -ENOMEM. */
int message_code_add(json_object *o, const char *key, const char *sentence);
/* Writes the result of message_code_find(), if there is one, as the member `key` with the streaming writer. */
void message_code_write(StrBuf *b, const char *key, const char *sentence);
/* Returns all codes as a new [{"code", "text"}], or NULL if memory is short. */
json_object *message_codes_to_json(void);

/*
 * Proxmox VE's wording for a missing storage, which its clients look for. Appending it to a message does not change
 * that message's code.
 */
#define MESSAGE_NO_STORAGE " (No such storage)"
