/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each step follows from the present state alone, so an inflation can be continued after a crash, on any node.
 *
 * No layer is finished before all have their full size, so a lack of space can't leave a disk half thin. The top layer
 * is extended first, because its guest may be waiting. It is finished last, because it carries the inflation's tag.
 */
#include "lvm/layers/inflate-rules.h"

static bool has_thin_layer(const InflateLayer *layers, size_t n)
{
        for (size_t i = 0; i < n; i++)
                if (layers[i].is_thin)
                        return true;
        return false;
}

InflateStep inflate_next(const InflateLayer *layers, size_t n, bool has_begun)
{
        const size_t top = n - 1;

        if (!has_begun)
                return (InflateStep) { has_thin_layer(layers, n) ? INFLATE_BEGIN : INFLATE_DONE, top };
        for (size_t i = n; i-- > 0;) {
                if (layers[i].is_behind)
                        return (InflateStep) { INFLATE_REFRESH, i };
                if (layers[i].allocated < layers[i].full)
                        return (InflateStep) { INFLATE_EXTEND, i };
        }
        for (size_t i = 0; i < top; i++)
                if (layers[i].is_thin)
                        return (InflateStep) { INFLATE_FINISH, i };
        return (InflateStep) { INFLATE_FINISH, top };
}

uint64_t inflate_count_needed(const InflateLayer *layers, size_t n)
{
        uint64_t sum = 0;

        for (size_t i = 0; i < n; i++)
                sum += layers[i].full - layers[i].allocated;
        return sum;
}

bool inflate_can_abort(const InflateLayer *layers, size_t n)
{
        for (size_t i = 0; i < n; i++)
                if (!layers[i].is_thin)
                        return false;
        return true;
}
