/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The table of commands: each row has the parameters, the API call and how the answer is shown. The parser, help, the
 * manual page and completion read the same rows.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#include "base/str.h"

typedef struct Cli Cli;

enum param_type {
        PARAM_STRING,
        PARAM_BOOLEAN, /* a bare flag means 1 */
        PARAM_INTEGER,
        PARAM_LIST,   /* given several times: joined by commas */
        PARAM_SECRET, /* bare or empty: asked for on the terminal */
        PARAM_FILE,   /* names a local file whose content is sent */
};

enum param_flags {
        PARAM_POSITIONAL = 1 << 0,
        PARAM_OPTIONAL = 1 << 1, /* a positional one that may be left out */
        PARAM_REQUIRED = 1 << 2, /* an option that may not be left out */
        PARAM_LOCAL = 1 << 3,    /* for pvesm itself, never sent */
        PARAM_AUTOGEN = 1 << 4,  /* also takes the word `autogen` instead of a file */
        PARAM_KEEP = 1 << 5,     /* a keep-… option: becomes part of prune-backups */
        PARAM_PROPERTY = 1 << 6, /* a storage's property: help shows it with the types that have it */
};

typedef struct Param {
        const char *name;
        uint8_t type;         /* enum param_type */
        uint8_t flags;        /* enum param_flags */
        const char *hint;     /* an option's value, as help shows it; NULL: from the type */
        const char *complete; /* what bash offers: storage, volume, file, type, node, task, or words; NULL: nothing */
        const char *text;     /* one sentence for help; NULL only with PARAM_PROPERTY */
} Param;

enum verb_flags {
        VERB_PVE = 1 << 0,     /* Proxmox VE has it: prefixes prefer it */
        VERB_ALIAS = 1 << 1,   /* an old name: has no prefixes and is not in the overview */
        VERB_OPEN = 1 << 2,    /* takes any --key value; the daemon checks them */
        VERB_OFFLINE = 1 << 3, /* also works without a running daemon */
        VERB_SYNC = 1 << 4,    /* asks for the result instead of a task */
        VERB_DATA = 1 << 5,    /* prints data although it has no `show` */
        VERB_EXACT = 1 << 6,   /* has no prefixes, which it would take from an older command */
};

typedef struct Verb {
        const char *name;                        /* "status", "scan nfs" */
        const char *text;                        /* help; its first sentence is the summary in lists of commands */
        const Param *params;                     /* ends with name NULL; the positional ones come first */
        uint32_t flags;                          /* enum verb_flags */
        const char *method;                      /* of the call behind it; NULL if `run` is all there is */
        const char *path;                        /* below /api2/json; {storage} and {volume} come from the parameters */
        void (*show)(Cli *c, json_object *data); /* the answer as text; NULL: prints nothing */
        int (*run)(Cli *c);                      /* instead of the plain call; returns the exit code */
} Verb;

/* All commands: tables that end with name NULL, then NULL. */
extern const Verb *const verb_tables[], *const pvecm_tables[];
/* Called as pvecm, this program has other commands. */
bool verb_is_pvecm(void);
#define VERB_EACH(v)                                                                                               \
        for (const Verb *const *v##_table = verb_is_pvecm() ? pvecm_tables : verb_tables; *v##_table; v##_table++) \
                for (const Verb *v = *v##_table; v->name; v++)

enum verb_answer {
        VERB_FOUND = 0,
        VERB_E_NONE,      /* no words at all */
        VERB_E_UNKNOWN,   /* the first word matches nothing */
        VERB_E_AMBIGUOUS, /* the word after the used ones matches several commands */
        VERB_E_GROUP,     /* a group of commands, followed by nothing or by an unknown word */
};

/*
 * The command that the first words name. *ret_used: how many words matched. `names` (may be NULL) gets the matches with
 * VERB_E_AMBIGUOUS, and the group's full name with VERB_E_GROUP.
 */
int verb_find(const char *const *words, size_t n_words, const Verb **ret, size_t *ret_used, StrBuf *names);
/* The name nearest to a mistyped word after `group` ("" for none): the first *ret_len bytes; NULL if none is near. */
const char *verb_suggest(const char *group, const char *word, size_t *ret_len);
/* True if `name` (of `len` bytes) is in a list such as "scan, set". */
bool verb_list_has(const char *list, const char *name, size_t len);
const Param *verb_find_param(const Verb *v, const char *name);
/* The name for usage and hints: "storagectl" or "pvecm" if we were called so, otherwise "pvesm". */
const char *verb_program(void);

/* "pvesm alloc <storage> <vmid> <filename> <size> [OPTIONS]"; the caller's to free; NULL if out of memory. */
char *verb_usage(const Verb *v);
/* True if the usage line needs [OPTIONS]. */
bool verb_has_options(const Verb *v);
/* True if --output-format makes a difference. */
bool verb_prints_data(const Verb *v);
/* What help shows as an option's value: its hint, or a word for its type. */
const char *param_hint(const Param *p);
