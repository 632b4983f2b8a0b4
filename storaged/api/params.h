/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The parameters of one request: collected as text from path, query and body, then checked against the route's table.
 * Handlers only see values that have passed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "wire/protocol/http.h"

#define PARAM_LENGTH_MAX 4096u /* of a value, unless its row says otherwise */
#define PARAM_NAME_MAX 63u
#define PARAMS_MAX 256u

typedef enum ParamType {
        PARAM_STRING,
        PARAM_INTEGER,
        PARAM_BOOLEAN, /* 1 yes on true, 0 no off false */
        PARAM_ENUM,
        PARAM_SIZE, /* KiB, or a number with M or G, as for `pvesm alloc` */
        PARAM_VMID,
        PARAM_NAME, /* letters, digits, - _ . and not - or . first: for snapshots and the like */
} ParamType;

enum {
        PARAM_REQUIRED = 1 << 0,
        PARAM_LIST = 1 << 1,        /* words separated by commas, or a JSON array */
        PARAM_MULTILINE = 1 << 2,   /* may contain line breaks and tabs */
        PARAM_EMPTY = 1 << 3,       /* may be "" */
        PARAM_SIGNED_SIZE = 1 << 4, /* SIZE: may be relative, with + in front */
        PARAM_ROOT = 1 << 5,        /* only root@pam may give it: it names a file on the node, for example */
};

/* Where a parameter goes in a struct. The macros of api/params-decode.h set this. */
typedef struct ParamMember {
        const char *struct_name; /* NULL: the row has no member */
        size_t offset, size;
        size_t presence; /* 1 + the offset of a bool that says whether the parameter was given; or 0 */
        bool is_negated;
} ParamMember;

/* One row of a route's table; name NULL ends it. The row is also an option of each command that calls the route. */
typedef struct ParamSpec {
        const char *name;
        ParamType type;
        unsigned flags;
        int64_t min, max;          /* INTEGER; both 0: no limits */
        uint32_t max_length;       /* STRING; 0: PARAM_LENGTH_MAX */
        const char *const *values; /* ENUM; ends with NULL */
        const char *description;
        const char *arg; /* its name in core, for handlers that pass all parameters on; NULL: not passed */
        /* What a shell offers as the value, unless it is an ENUM: storage, volume, node, type, task, file, or words. */
        const char *complete;
        ParamMember member;
} ParamSpec;

typedef struct Param {
        char *name, *value;
        bool is_array; /* was a JSON array, or repeated; the value is joined by commas */
} Param;

typedef struct Params {
        Param *items;
        size_t n, size;
        size_t n_path; /* the first items are from the path */
        /*
         * Read them as Proxmox VE does: `;` separates, `_dc` and null are dropped, a repeated name makes a list, the
         * query overrides the body, and a parameter of the path may be repeated with the same value.
         */
        bool is_lenient;
} Params;

#define PARAMS_INIT (Params){ 0 }

void params_deinit(Params *p);
/* NULL if it was not given. Borrowed. */
const char *params_get(const Params *p, const char *name);
/* Copies both. -EINVAL if the name is invalid or already there. */
int params_add(Params *p, const char *name, const char *value, struct storaged_error *err);
/* name=value&… from a query or a form body. */
int params_add_form(Params *p, const char *text, size_t len, struct storaged_error *err);
/* A JSON object whose values are strings, integers, booleans or arrays of these. */
int params_add_json(Params *p, const char *text, size_t len, struct storaged_error *err);

/* Checks one value against one row. -EINVAL, with the parameter in `err`. */
int param_check(const ParamSpec *spec, const char *value, struct storaged_error *err);
const ParamSpec *param_spec_find(const ParamSpec *specs, const char *name);
/*
 * Checks all parameters against the table: types, and whether the required ones are there. Parameters that are not in
 * the table are refused; with `any_other` they are accepted as one line of text.
 */
int params_check(const Params *p, const ParamSpec *specs, bool any_other, struct storaged_error *err);

/* For values that passed params_check(); `dflt` if not given. */
bool params_get_bool(const Params *p, const char *name, bool dflt);
int64_t params_get_int(const Params *p, const char *name, int64_t dflt);
/* An object of the parameters whose row has `arg`, with their types; lists become arrays. New reference or NULL. */
json_object *params_to_args(const Params *p, const ParamSpec *specs);
/* The row as GET /schema shows it. New reference, or NULL if out of memory. */
json_object *param_spec_to_json(const ParamSpec *spec);
