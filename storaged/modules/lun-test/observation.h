/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What one node has answered to one action of the test (plugins/lvm/lun-test). Pure. */
#include <storaged/error.h>

#include "wire/json-struct.h"

enum path_status {
        PATH_FAILED,
        PATH_OK,
        PATH_CONFLICT,     /* the reservation has refused the command */
        PATH_DOWN,         /* the path is down or on standby, and so is not tested */
        PATH_UNSUPPORTED,  /* the array lacks the command */
        PATH_UNREGISTERED, /* a conflict, but the path lacks the key that its node has on the LUN */
};

typedef struct PathObservation {
        char *dev, *error;
        enum path_status status;
        json_object *marks; /* of the blocks that were read, or NULL */

        /* the answer to "facts" */
        char *vendor, *model, *firmware, *alua;
        uint64_t size, discard_granularity, discard_max;
        uint32_t sector_size, physical_sector_size;
        char *reservation_error; /* why the keys could not be read */
        bool has_reservation_state, can_persist, persists, lacks_type;
        uint32_t reservation; /* its type, or 0 */
        StrList keys;
} PathObservation;

typedef struct Observation {
        const char *node, *key; /* borrowed: who has answered, and its reservation key */
        VEC(PathObservation) paths;
        char *path_set;                 /* the paths that answered when the action began */
        char *error;                    /* the first error of a stream, other than a conflict */
        char *refusal;                  /* why the array has refused a step of fencing */
        uint64_t n_accepted, n_refused; /* writes of a stream, or paths of a trial write */
        uint64_t milliseconds;          /* the duration of a fence, or of a stream's longest write */
        bool is_not_aborted;
} Observation;

/* One for each node of the test, in their order. That of a node which was not asked is empty. */
typedef VEC(Observation) Observations;

/* Reads an answer into *ret, and keeps its `node` and `key`. */
int observation_parse(json_object *answer, Observation *ret, struct storaged_error *err);
void observation_deinit(Observation *o);
void observations_deinit(Observations *list);
/* Returns the mark of the block with that index in what the path has read, or LUN_TEST_MARK_FOREIGN. */
int64_t observation_get_mark(const PathObservation *path, size_t index);
/* Counts the paths that have that status. */
size_t observations_count_paths(const Observations *list, enum path_status status);
