/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a token bucket for each key in a fixed table. If two keys map to the same slot, the new key evicts the old one,
 * so no key is throttled for another key's events.
 */
#include "api/http/throttle.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/digest.h"

uint64_t throttle_key(const void *data, size_t len)
{
        char hex[DIGEST_SHA1_HEX];

        digest_sha1_hex(data, len, hex);
        hex[16] = '\0';
        return strtoull(hex, NULL, 16);
}

static uint64_t cost(const Throttle *t)
{
        return USEC_PER_SEC / t->per_second;
}

bool throttle_has(const Throttle *t, uint64_t key)
{
        return t->slots[key % THROTTLE_SLOTS].key == key;
}

bool throttle_is_spent(const Throttle *t, uint64_t key, uint64_t now)
{
        const ThrottleSlot *s = &t->slots[key % THROTTLE_SLOTS];

        return s->key == key && s->paid_usec > now + (t->burst - 1) * cost(t);
}

void throttle_count(const Throttle *t, uint64_t key, uint64_t now)
{
        ThrottleSlot *s = &t->slots[key % THROTTLE_SLOTS];

        s->paid_usec = (s->key == key ? MAX(s->paid_usec, now) : now) + cost(t);
        s->key = key;
}

void throttle_forgive(const Throttle *t, uint64_t key)
{
        ThrottleSlot *s = &t->slots[key % THROTTLE_SLOTS];

        if (s->key == key)
                s->paid_usec -= MIN(s->paid_usec, cost(t));
}
