/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/io-counters.h"

#include <stdio.h>

#include "base/message.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define NSEC_PER_MILLISECOND 1'000'000

static bool find_number(const virDomainStatsRecord *guest, unsigned disk, const char *name, unsigned long long *ret)
{
        char key[VIR_TYPED_PARAM_FIELD_LENGTH];

        (void) snprintf(key, sizeof(key), "block.%u.%s", disk, name);
        return virTypedParamsGetULLong(guest->params, guest->nparams, key, ret) > 0;
}

static uint64_t get_number(const virDomainStatsRecord *guest, unsigned disk, const char *name)
{
        unsigned long long number = 0;

        return find_number(guest, disk, name, &number) ? number : 0;
}

static json_object *describe_count(uint64_t requests, uint64_t bytes, uint64_t nsec)
{
        return JSON_OBJECT(J_UINT("requests", requests), J_UINT("bytes", bytes),
                           J_UINT("msec", nsec / NSEC_PER_MILLISECOND));
}

static void add_disk(const virDomainStatsRecord *guest, unsigned disk, json_object *disks)
{
        char key[VIR_TYPED_PARAM_FIELD_LENGTH];
        unsigned long long n_reads;
        const char *name;

        (void) snprintf(key, sizeof(key), "block.%u.name", disk);
        if (virTypedParamsGetString(guest->params, guest->nparams, key, &name) <= 0 ||
            !find_number(guest, disk, "rd.reqs", &n_reads))
                return;

        const uint64_t n_writes = get_number(guest, disk, "wr.reqs") + get_number(guest, disk, "fl.reqs");
        const uint64_t write_nsec = get_number(guest, disk, "wr.times") + get_number(guest, disk, "fl.times");
        json_object *read =
                describe_count(n_reads, get_number(guest, disk, "rd.bytes"), get_number(guest, disk, "rd.times"));
        json_object *write = describe_count(n_writes, get_number(guest, disk, "wr.bytes"), write_nsec);

        JSON_SET(disks, J_VALUE(name, JSON_OBJECT(J_VALUE("read", read), J_VALUE("write", write))));
}

int io_counters_list(virConnect *connection, json_object **ret, struct storaged_error *err)
{
        const unsigned flags = VIR_CONNECT_GET_ALL_DOMAINS_STATS_ACTIVE | VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT;
        virDomainStatsRecord **guests = NULL;
        const int n = virConnectGetAllDomainStats(connection, VIR_DOMAIN_STATS_BLOCK, &guests, flags);

        if (n < 0)
                return domain_fail(ACTION_MSG(TO_LIST_GUESTS, "list its guests"), err);
        *ret = json_empty_object();
        for (int i = 0; i < n; i++) {
                char uuid[VIR_UUID_STRING_BUFLEN] = "";
                unsigned n_disks = 0;

                (void) virDomainGetUUIDString(guests[i]->dom, uuid);
                (void) virTypedParamsGetUInt(guests[i]->params, guests[i]->nparams, "block.count", &n_disks);
                for (unsigned disk = 0; disk < n_disks; disk++)
                        add_disk(guests[i], disk, json_ensure(*ret, uuid, json_empty_object));
        }
        virDomainStatsRecordListFree(guests);
        return 0;
}
