/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/observation.h"

#include "wire/lun-test-area.h"

static const char *const statuses[] = {
        [PATH_FAILED] = "failed",           [PATH_OK] = "ok",
        [PATH_CONFLICT] = "conflict",       [PATH_DOWN] = "down",
        [PATH_UNSUPPORTED] = "unsupported", [PATH_UNREGISTERED] = "unregistered",
};

static const JsonField path_fields[] = {
        JSON_STRING(PathObservation, dev, "dev", JSON_REQUIRED),
        JSON_ENUM(PathObservation, status, "status", statuses, JSON_REQUIRED),
        JSON_STRING(PathObservation, error, "error"),
        JSON_TREE(PathObservation, marks, "marks"),
        JSON_STRING(PathObservation, vendor, "vendor"),
        JSON_STRING(PathObservation, model, "model"),
        JSON_STRING(PathObservation, firmware, "firmware"),
        JSON_STRING(PathObservation, alua, "alua"),
        JSON_UINT(PathObservation, size, "size"),
        JSON_UINT(PathObservation, discard_granularity, "discard-granularity"),
        JSON_UINT(PathObservation, discard_max, "discard-max"),
        JSON_UINT(PathObservation, sector_size, "sector-size"),
        JSON_UINT(PathObservation, physical_sector_size, "physical-sector-size"),
        JSON_STRING(PathObservation, reservation_error, "reservation-error"),
        JSON_UINT(PathObservation, reservation, "reservation", JSON_IF(PathObservation, has_reservation_state)),
        JSON_BOOL(PathObservation, can_persist, "can-persist"),
        JSON_BOOL(PathObservation, persists, "persists"),
        JSON_BOOL(PathObservation, lacks_type, "lacks-type"),
        JSON_STRINGS(PathObservation, keys, "keys"),
        { 0 },
};

static const JsonField fields[] = {
        JSON_STRUCTS(Observation, paths, "paths", path_fields),
        JSON_STRING(Observation, path_set, "path-set"),
        JSON_STRING(Observation, error, "error"),
        JSON_STRING(Observation, refusal, "refusal"),
        JSON_UINT(Observation, n_accepted, "accepted"),
        JSON_UINT(Observation, n_refused, "refused"),
        JSON_UINT(Observation, milliseconds, "milliseconds"),
        JSON_BOOL(Observation, is_not_aborted, "not-aborted"),
        { 0 },
};

int observation_parse(json_object *answer, Observation *ret, struct storaged_error *err)
{
        observation_deinit(ret);
        return json_struct_read(fields, answer, ret, err);
}

void observation_deinit(Observation *o)
{
        json_struct_deinit(fields, o);
}

void observations_deinit(Observations *list)
{
        VEC_EACH (o, list)
                observation_deinit(o);
        VEC_DEINIT(list);
}

int64_t observation_get_mark(const PathObservation *path, size_t index)
{
        json_object *mark = json_get_row(path->marks, index);

        return json_object_is_type(mark, json_type_int) ? json_object_get_int64(mark) : LUN_TEST_MARK_FOREIGN;
}

size_t observations_count_paths(const Observations *list, enum path_status status)
{
        size_t n = 0;

        VEC_EACH (o, list)
                VEC_EACH (path, &o->paths)
                        n += path->status == status;
        return n;
}
