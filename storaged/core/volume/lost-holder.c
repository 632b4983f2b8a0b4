/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/lost-holder.h"

#include "base/try.h"
#include "core/volume/state.h"

typedef int ask_fn(Job *j, const ProofQuestion *q, struct storaged_error *err);

static int ask(Job *j, ask_fn *fn, ProofQuestion q, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(q.volid, storage, &volname, err));
        TRY(job_read_lease(j, q.volid, &v, err));
        q.storage = storage;
        q.boot = volume_get_holder_boot(v, q.node);
        return fn(j, &q, err);
}

int job_volume_ask_proof(Job *j, const ProofQuestion *q, struct storaged_error *err)
{
        return ask(j, job_proof_find, *q, err);
}

int job_volume_find_proof(Job *j, const char *volid, const char *node, enum proof_word word, struct storaged_error *err)
{
        return job_volume_ask_proof(j, &(ProofQuestion) { .node = node, .word = word, .volid = volid }, err);
}

int job_volume_require_proof(Job *j, const char *volid, const char *node, enum proof_word word,
                             struct storaged_error *err)
{
        return ask(j, job_proof_require, (ProofQuestion) { .node = node, .word = word, .volid = volid }, err);
}
