/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The table of commands: each row has the API call and how the answer is shown. The parameters of that call's route are
 * the command's options, so a row says only what is special to the command line. The parser, help, the manual page and
 * completion read the same rows.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#include "base/str.h"

#define CLI_NODE "/nodes/localhost"

typedef struct Cli Cli;

enum param_type {
        PARAM_STRING = 1,
        PARAM_BOOLEAN, /* a bare flag means 1 */
        PARAM_INTEGER,
        PARAM_LIST,   /* given several times: joined by commas */
        PARAM_SECRET, /* bare or empty: asked for on the terminal */
        PARAM_FILE,   /* names a local file whose content is sent */
        PARAM_KIB,    /* a size in KiB, or with a unit: sent in KiB, which every release accepts */
        PARAM_BYTES,  /* the same in bytes */
};

enum param_flags {
        PARAM_POSITIONAL = 1 << 0,  /* follows from Verb.arguments */
        PARAM_OPTIONAL = 1 << 1,    /* may be left out; in a row: an option, although the route requires it */
        PARAM_REQUIRED = 1 << 2,    /* an option that may not be left out */
        PARAM_LOCAL = 1 << 3,       /* for pvesm itself, never sent */
        PARAM_AUTOGEN = 1 << 4,     /* also takes the word `autogen` instead of a file */
        PARAM_KEEP = 1 << 5,        /* a keep-… option: becomes part of prune-backups */
        PARAM_PROPERTY = 1 << 6,    /* a storage's property: help shows it with the types that have it */
        PARAM_ALSO_OPTION = 1 << 7, /* in a row: an argument that is an option, too */
};

/*
 * In a command's row, a Param either changes the route's parameter of that name, or adds one that the route lacks. A
 * change has only the members that differ from the route's.
 */
typedef struct Param {
        const char *name;
        uint8_t type;         /* enum param_type */
        uint8_t flags;        /* enum param_flags */
        const char *hint;     /* an option's value, as help shows it; NULL: from the type */
        const char *complete; /* what bash offers: storage, volume, file, type, node, task, or words; NULL: nothing */
        const char *text;     /* one sentence for help; NULL only with PARAM_PROPERTY */
} Param;

enum verb_flags {
        VERB_PVE = 1 << 0,       /* Proxmox VE has it: prefixes prefer it */
        VERB_LISTED = 1 << 1,    /* an alias that help and completion offer */
        VERB_OPEN = 1 << 2,      /* takes any --key value; the daemon checks them */
        VERB_OFFLINE = 1 << 3,   /* also works without a running daemon */
        VERB_SYNC = 1 << 4,      /* asks for the result instead of a task */
        VERB_DATA = 1 << 5,      /* prints data although it has no `show` */
        VERB_EXACT = 1 << 6,     /* takes no prefix from an older command, and its first word has none */
        VERB_LIKE_SYNC = 1 << 7, /* follows a task, but fails as with VERB_SYNC: 2 for a wrong parameter */
        VERB_ON_HOLDER = 1 << 8, /* changes its volume, so it runs on the node that holds the volume; see holder.h */
};

/* The lines of the overview in `pvesm help`. */
enum subject {
        SUBJECT_NONE,
        SUBJECT_STORAGES,
        SUBJECT_GUESTS,
        SUBJECT_VOLUMES,
        SUBJECT_COPIES,
        SUBJECT_MOVING,
        SUBJECT_BACKUPS,
        SUBJECT_ACTIVATION,
        SUBJECT_NODES,
        SUBJECT_USERS,
        SUBJECT_MONITORING,
        SUBJECT_GENERAL,
        SUBJECT_INTERNAL, /* systemd's units run these commands, and the overview leaves them out */
};

typedef struct Verb {
        const char *name;      /* "status", "scan nfs" */
        const char *text;      /* help; its first sentence is the summary in lists of commands */
        const char *arguments; /* the positional parameters, as "volume [target-storage]"; or NULL */
        const char *omits;     /* parameters of the route that are no options, as "pid, daemon"; or NULL */
        const Param *params;   /* changes and additions to the route's parameters; ends with name NULL; or NULL */
        uint32_t flags;        /* enum verb_flags */
        const char *method;    /* of the call behind it; NULL if `run` is all there is */
        const char *path;      /* below /api2/json; {storage} and {volume} come from the parameters */
        void (*show)(Cli *c, json_object *data); /* the answer as text; NULL: prints nothing */
        int (*run)(Cli *c);                      /* instead of the plain call; returns the exit code */
        const char *empty;                       /* what a terminal shows instead of an empty list */
        /* Of all commands with the same first word, exactly one row sets one of these, for the overview. */
        enum subject subject;   /* the line that lists the word */
        const char *group_text; /* the word has a line of its own, with this text */
} Verb;

/* Another name of a command. */
typedef struct Alias {
        const char *name, *target;
        uint32_t flags; /* VERB_EXACT, VERB_LISTED */
} Alias;

enum program_id {
        PROGRAM_PVESM = 1 << 0,
        PROGRAM_PVECM = 1 << 1,
        PROGRAM_PVEUM = 1 << 2,
        PROGRAM_HA_MANAGER = 1 << 3,
};

/* The commands depend on the name that this program was called by. */
typedef struct Program {
        const char *name;
        enum program_id id;
} Program;

extern const Program pvesm_program, pvecm_program, pveum_program, ha_manager_program;
/* storagectl, and any other name, has the commands of pvesm. */
const Program *verb_get_program(void);
/* The tables of this program, followed by NULL. Each ends with name NULL. */
const Verb *const *verb_get_tables(void);
const Alias *const *alias_get_tables(void);

#define VERB_EACH(v)                                                                    \
        for (const Verb *const *v##_table = verb_get_tables(); *v##_table; v##_table++) \
                for (const Verb *v = *v##_table; v->name; v++)
#define ALIAS_EACH(a)                                                                     \
        for (const Alias *const *a##_table = alias_get_tables(); *a##_table; a##_table++) \
                for (const Alias *a = *a##_table; a->name; a++)
#define PARAM_EACH(p, v) for (const Param *p = verb_get_params(v); p->name; p++)

enum verb_answer {
        VERB_FOUND = 0,
        VERB_E_NONE,      /* no words at all */
        VERB_E_UNKNOWN,   /* the first word matches nothing */
        VERB_E_AMBIGUOUS, /* the word after the used ones matches several commands */
        VERB_E_GROUP,     /* a group of commands, followed by nothing or by an unknown word */
};

/*
 * The command that the first words name. *ret_used: how many words matched. `names` (may be NULL) gets the matches with
 * VERB_E_AMBIGUOUS, and otherwise the words in full: the name of the group, the command or its alias.
 */
int verb_find(const char *const *words, size_t n_words, const Verb **ret, size_t *ret_used, StrBuf *names);
/* The command with this name or alias; NULL if there is none. */
const Verb *verb_get(const char *name);
/* True if help and completion offer the alias. pveum offers all, as they are the words of its namesake. */
bool alias_is_listed(const Alias *a);
/* True if `name` is the words of `group` and more. */
bool verb_is_in_group(const char *name, const char *group);

/* The search for what a mistyped word was meant to be. */
typedef struct Nearest {
        const char *word;
        const char *name; /* NULL: none is near */
        unsigned distance;
} Nearest;

/* Keeps `name` (of `len` bytes) and returns true if it is near the word, and the nearest so far. */
bool nearest_offer(Nearest *n, const char *name, size_t len);
/* The name nearest to a mistyped word after `group` ("" for none): the first *ret_len bytes; NULL if none is near. */
const char *verb_suggest(const char *group, const char *word, size_t *ret_len);
/* True if `name` (of `len` bytes) is in a list such as "scan, set". */
bool verb_list_has(const char *list, const char *name, size_t len);
/* All parameters of a command, from its row and its route. The positional ones come first; ends with name NULL. */
const Param *verb_get_params(const Verb *v);
const Param *verb_find_param(const Verb *v, const char *name);
/* `params` may be NULL. */
const Param *param_find(const Param *params, const char *name);
/* The name for usage and hints: "storagectl", "pvecm" or "pveum" if we were called so, otherwise "pvesm". */
const char *verb_program(void);
/* The same for a hint at a command that pvecm and pveum lack. */
const char *verb_main_program(void);

/* "pvesm alloc <storage> <vmid> <filename> <size> [OPTIONS]"; the caller's to free; NULL if out of memory. */
char *verb_usage(const Verb *v);
/* True if the usage line needs [OPTIONS]. */
bool verb_has_options(const Verb *v);
/* True if --output-format makes a difference. */
bool verb_prints_data(const Verb *v);
/* What help shows as an option's value: its hint, or a word for its type. */
const char *param_hint(const Param *p);
