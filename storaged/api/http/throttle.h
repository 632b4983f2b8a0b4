/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Limits the rate of events for each of many keys, in constant memory. The slots only need to be initialized to zero.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define THROTTLE_SLOTS 512

typedef struct ThrottleSlot {
        uint64_t key;
        uint64_t paid_usec; /* the time at which all counted events will have expired */
} ThrottleSlot;

typedef struct Throttle {
        unsigned burst, per_second;
        ThrottleSlot *slots; /* an array of THROTTLE_SLOTS slots */
} Throttle;

uint64_t throttle_key(const void *data, size_t len);
/* Returns whether an event was ever counted for the key, and no other key has evicted it from the table since. */
bool throttle_has(const Throttle *t, uint64_t key);
bool throttle_is_spent(const Throttle *t, uint64_t key, uint64_t now);
void throttle_count(const Throttle *t, uint64_t key, uint64_t now);
/* Takes back one event that was counted for the key. */
void throttle_forgive(const Throttle *t, uint64_t key);
