/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Gives a message its code, at the place where it is raised (docs/dev/develop.md, "Messages"). Each macro expands
 * to just its format. tools/messages reads the codes from the sources, and translations refer to them.
 */

/* A message, or a part of one that is a sentence by itself. Translations call its values {1}, {2} and so on. */
#define MSG(code, format) format

/*
 * A message whose code clients get, too: in `msg`, and from GET /messages. The names of its values follow the format;
 * wire/message-codes.h says what they may be. After a release, neither the code nor these names may change.
 */
#define PUBLIC_MSG(code, format, ...) format

/* Words such as "create a volume", which another function puts into the sentence "can't ACTION: REASON". */
#define ACTION_MSG(code, format) format
