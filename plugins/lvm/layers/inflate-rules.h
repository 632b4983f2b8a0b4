/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides the steps that turn a thin disk into a full-size one, as pure functions. inflate.c takes them. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One LV of the disk. The functions take the layers from the oldest snapshot to the top layer. */
typedef struct InflateLayer {
        uint64_t allocated; /* the size of the LV */
        uint64_t full;      /* the size that holds a full image; never less than `allocated` */
        bool is_thin;
        bool is_behind; /* its device on this node is suspended, or shorter than the LV */
} InflateLayer;

typedef struct InflateStep {
        enum inflate_action {
                INFLATE_DONE,
                INFLATE_BEGIN,   /* tag the top layer */
                INFLATE_REFRESH, /* give the layer's device the size of its LV */
                INFLATE_EXTEND,
                INFLATE_FINISH, /* remove the tags that make the layer thin */
        } action;
        size_t layer;
} InflateStep;

/* Returns the next step. `has_begun` says that the top layer has the tag of an unfinished inflation. */
InflateStep inflate_next(const InflateLayer *layers, size_t n, bool has_begun);
/* Returns the bytes that the layers still have to take from the volume group. */
uint64_t inflate_count_needed(const InflateLayer *layers, size_t n);
/* Tells whether all layers are still thin, so that the disk can stay thin. */
bool inflate_can_abort(const InflateLayer *layers, size_t n);
