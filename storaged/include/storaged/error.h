/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * An error with a message for the user: what failed, on which object, what was found, what to do. Write it where these
 * are known; callers pass it on. It has a fixed size and belongs to the caller, so that host and plugin can be built
 * apart.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define STORAGED_ERROR_TEXT 1024
#define STORAGED_ERROR_PARAM 64
#define STORAGED_ERROR_OBJECTS 192

struct storaged_error {
        uint32_t size;                    /* of this struct when its owner was built */
        int32_t code;                     /* negative errno; 0: no error */
        char param[STORAGED_ERROR_PARAM]; /* the parameter that is wrong, or "" */
        char text[STORAGED_ERROR_TEXT];
        char objects[STORAGED_ERROR_OBJECTS]; /* private to storaged; the struct of 0.6.0 ends before it */
};

#define STORAGED_ERROR_INIT { .size = (uint32_t) sizeof(struct storaged_error) }

/* These store the message and return `code`, so that `return error_set(…)` is enough. `err` may be NULL. */
static inline __attribute__((unused, format(printf, 4, 0))) int storaged_error_setv(struct storaged_error *err,
                                                                                    int code, const char *param,
                                                                                    const char *fmt, va_list ap)
{
        if (!err)
                return code;
        err->code = code;
        (void) snprintf(err->param, sizeof(err->param), "%s", param ? param : "");
        (void) vsnprintf(err->text, sizeof(err->text), fmt, ap);
        if (err->size != offsetof(struct storaged_error, objects))
                err->objects[0] = '\0';
        return code;
}

static inline __attribute__((unused, format(printf, 3, 4))) int error_set(struct storaged_error *err, int code,
                                                                          const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(err, code, NULL, fmt, ap);
        va_end(ap);
        return code;
}

static inline __attribute__((unused, format(printf, 4, 5))) int error_set_param(struct storaged_error *err, int code,
                                                                                const char *param, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(err, code, param, fmt, ap);
        va_end(ap);
        return code;
}
