/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides which storages storaged may change by itself; see consent.h. */
#include "core/storage/consent.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/background-task.h"
#include "core/storage/managed.h"

bool consent_is_given(const ConsentFacts *f)
{
        if (!f->is_pve_host || f->is_managed)
                return true;
        return f->purpose == CONSENT_FENCING && (f->is_fencing_on || f->has_fences);
}

static int list_managed(Core *c, void *ids, struct storaged_error *err)
{
        return managed_list(&c->paths, ids, err);
}

/* The storages on a volume group share its LUNs, so they count as managed if one of them is. */
static bool counts_as_managed(const Config *config, const StrList *managed, const StorageConfig *s)
{
        const char *vg = storage_get_volume_group(s);

        for (size_t i = 0; vg && i < managed->n; i++)
                if (str_eq(storage_get_volume_group(config_find(config, managed->items[i])), vg))
                        return true;
        return strlist_has(managed, s->id);
}

int job_consent_list(Job *j, ConsentFacts facts, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList managed = STRLIST_INIT;
        const Core *c = job_get_core(j);

        facts.is_pve_host = pve_is_host(c);
        facts.is_managed = false;
        if (!consent_is_given(&facts))
                TRY(job_in_io_thread(j, list_managed, &managed, err));
        for (size_t i = 0; c->config && i < c->config->n_storages; i++) {
                facts.is_managed = counts_as_managed(c->config, &managed, c->config->storages[i]);
                if (consent_is_given(&facts))
                        strlist_append(ret, c->config->storages[i]->id);
        }
        return 0;
}

void consent_notify(Core *c)
{
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_FILE, .path = "priv/storaged/managed" });
}
