/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The usual way to pass an error on to the caller. */

/*
 * Returns from the calling function if `call` yields a negative errno. Otherwise TRY() yields the call's result, which
 * may be positive. AUTO() variables are cleaned up as after any return. Where a failure needs more than that, write an
 * `if`.
 */
#define TRY(call)                           \
        ({                                  \
                int try_result_ = (call);   \
                if (try_result_ < 0)        \
                        return try_result_; \
                try_result_;                \
        })
