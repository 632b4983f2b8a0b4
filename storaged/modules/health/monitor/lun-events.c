/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/lun-events.h"

#include "base/macro.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/fingerprint.h"
#include "modules/health/monitor/state.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Publishes an event about the LUN. `lun` is NULL if the LUN is gone. */
static void publish(Monitor *m, const char *wwid, json_object *lun)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_add_string(&b, "wwid", wwid);
        jsonw_add_string(&b, "state", lun ? json_get_string(lun, "state") : "missing");
        jsonw_add_string(&b, "reason", json_get_string(lun, "reason"));
        jsonw_add_uint(&b, "n_paths", json_get_uint(lun, "n_paths", 0));
        jsonw_add_uint(&b, "n_active", json_get_uint(lun, "n_active", 0));
        jsonw_add_uint(&b, "size", json_get_uint(lun, "size", 0));
        jsonw_object_end(&b);
        events_publish(m, EVENT_LUN, &b);
}

static uint64_t get_fingerprint(json_object *lun)
{
        static const char *const keys[] = { "state", "reason", "name", "content", "vg" };
        uint64_t state = FINGERPRINT_INIT + json_get_uint(lun, "size", 0);

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                state = fingerprint_add(state, json_get_string(lun, keys[i]));
        JSON_EACH (path, json_get(lun, "paths"))
                state = fingerprint_add(state,
                                        json_get_bool(path, "usable", false) ? json_get_string(path, "dev") : "");
        return state;
}

void lun_events_update(Monitor *m, json_object *luns)
{
        AUTO_JSON *before = m->lun_fingerprints ?: json_empty_object();

        m->lun_fingerprints = json_empty_object();
        JSON_EACH (lun, luns) {
                const char *wwid = json_get_string(lun, "wwid");
                const uint64_t state = get_fingerprint(lun);

                if (!wwid)
                        continue;
                JSON_SET(m->lun_fingerprints, J_UINT(wwid, state));
                if (state != json_object_get_uint64(json_get(before, wwid)))
                        publish(m, wwid, lun);
        }
        json_object_object_foreach (before, known, fingerprint) {
                (void) fingerprint;
                if (!json_get(m->lun_fingerprints, known))
                        publish(m, known, NULL);
        }
}
