/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The arguments and options of a command, as names and values. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/error.h>

#include "base/vec.h"
#include "cli/verb.h"

typedef struct Arg {
        char *name, *value;
        const Param *param; /* NULL: an open command's, not in the table */
        bool is_bare;       /* given without a value */
        bool has_unit;      /* a size that was given with one */
} Arg;

typedef struct Args {
        VEC(Arg) list;
        StrList words; /* those of a list that is the last argument, which may contain commas */
        char *root;    /* --root, or NULL */
        char *format;  /* --output-format, or NULL */
} Args;

/* Errors of args_parse(), in the words of Proxmox VE. */
#define ARGS_NOT_ENOUGH "not enough arguments"
#define ARGS_MISSING "property is missing and it is not optional"
#define ARGS_UNKNOWN "Unknown option: "

#define ARGS_INIT (Args){ 0 }

void args_deinit(Args *a);

/* Parses the options before the command, --root and --output-format. *ret_first: index of the command. -EINVAL. */
int args_parse_global(Args *a, char **words, int n_words, int *ret_first, struct storaged_error *err);

/*
 * Parses the words after the command. Booleans become "1" or "0", repeated lists are joined, of other repeated options
 * the last one counts. -EINVAL with `err`; err->param is empty if the line as a whole is wrong.
 */
int args_parse(Args *a, const Verb *verb, char **words, int n_words, struct storaged_error *err);

/* NULL if it was not given. Borrowed. */
const char *args_get(const Args *a, const char *name);
bool args_get_bool(const Args *a, const char *name);
/* True if the size was given with a unit. Its value has none. */
bool args_has_unit(const Args *a, const char *name);
/* True if the command needs this parameter and it was not given. */
bool args_is_missing(const Args *a, const Param *p);
/* Adds or replaces a value. 0 or -ENOMEM. */
int args_set(Args *a, const char *name, const char *value, const Param *param);
