/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Rows of a route's table that name a member of a struct, and the function that fills the struct from a request.
 *
 *      static const ParamSpec move_params[] = {
 *              OPTION(MoveSpec, name, "name", PARAM_NAME, "Name of the new volume.", .flags = PARAM_REQUIRED),
 *              OPTION(MoveSpec, skip_verify, "verify", PARAM_BOOLEAN, "Read the copy back.", OPTION_NEGATED),
 *              OPTION_INTEGER(MoveSpec, bwlimit, "bwlimit", 0, 1024, "Limit.", OPTION_GIVEN(MoveSpec, has_bwlimit)),
 *              { 0 },
 *      };
 *
 *      MoveSpec spec = { .user = r->user };
 *
 *      PARAMS_DECODE(&r->params, r->route->params, MoveSpec, &spec);
 *
 * A row does not compile unless its member has the right type:
 *
 *      PARAM_STRING, PARAM_ENUM, PARAM_NAME    const char *; a list stays text with commas
 *      PARAM_BOOLEAN                           bool
 *      PARAM_VMID                              uint32_t
 *      PARAM_SIZE                              uint64_t, in bytes; not with PARAM_SIGNED_SIZE
 *      PARAM_INTEGER                           int64_t; with OPTION_INTEGER(), any type of 32 or 64 bits that holds
 *                                              the limits
 */
#include "api/params.h"

/* Any other member of ParamSpec, and the two macros below, may follow the description. */
#define OPTION(T, m, name_, type_, description_, ...) \
        OPTION_ROW(T, m, name_, type_, description_, OPTION_HAS_TYPE(((T *) 0)->m, type_), __VA_ARGS__)
#define OPTION_INTEGER(T, m, name_, min_, max_, description_, ...)                                                  \
        OPTION_ROW(T, m, name_, PARAM_INTEGER, description_, OPTION_HOLDS(((T *) 0)->m, min_, max_), .min = (min_), \
                   .max = (max_), __VA_ARGS__)

/* The bool gets the opposite of the parameter's value. */
#define OPTION_NEGATED .member.is_negated = true
/* Names a bool of the struct that is set if the request has the parameter, so that 0 differs from "not given". */
#define OPTION_GIVEN(T, has) .member.presence = 1 + _Generic(((T *) 0)->has, bool: offsetof(T, has))

/*
 * Fills the struct `*ret` of type T from parameters that have passed params_check(). The member of a parameter that was
 * not given keeps its value, which is therefore the default. Strings are borrowed from `params`. Rows without a member
 * are skipped; a row for another struct than T is a bug.
 */
#define PARAMS_DECODE(params, specs, T, ret) params_decode((params), (specs), #T, _Generic((ret), T *: (ret)))

/* --- the parts of the macros above */

void params_decode(const Params *p, const ParamSpec *specs, const char *struct_name, void *ret);

/* clang-format off */
#define OPTION_HAS_TYPE(member, type_)                                                                          \
        _Generic((member),                                                                                      \
                 const char *: (type_) == PARAM_STRING || (type_) == PARAM_ENUM || (type_) == PARAM_NAME,       \
                 bool: (type_) == PARAM_BOOLEAN,                                                                \
                 uint32_t: (type_) == PARAM_VMID,                                                               \
                 uint64_t: (type_) == PARAM_SIZE,                                                               \
                 int64_t: (type_) == PARAM_INTEGER,                                                             \
                 default: false)
#define OPTION_HOLDS(member, min_, max_)                                                                        \
        ((min_) < (max_) && _Generic((member),                                                                  \
                                     int32_t: (int64_t) (min_) >= INT32_MIN && (int64_t) (max_) <= INT32_MAX,   \
                                     uint32_t: (int64_t) (min_) >= 0 && (int64_t) (max_) <= UINT32_MAX,         \
                                     int64_t: true,                                                             \
                                     uint64_t: (int64_t) (min_) >= 0,                                           \
                                     default: false))
/* The value 0, if the condition holds. */
#define OPTION_CHECK(fits) \
        (0 * sizeof(struct { _Static_assert(fits, "the member's type does not fit the parameter"); char unused; }))
#define OPTION_ROW(T, m, name_, type_, description_, fits, ...)                                                 \
        { .name = (name_), .type = (type_), .description = (description_), .member.struct_name = #T,            \
          .member.offset = offsetof(T, m) + OPTION_CHECK(fits), .member.size = sizeof(((T *) 0)->m), __VA_ARGS__ }
/* clang-format on */
