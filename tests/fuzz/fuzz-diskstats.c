/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parser for /proc/diskstats, and the rates between the input's two halves. */
#include "modules/top/counters.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(interval_deinit) Interval interval = { 0 };

        for (size_t half = 0; half < 2; half++) {
                AUTO(freep) char *text = strndup((const char *) data + half * (size / 2), size / 2);
                AUTO(disk_stats_deinit) DiskStats stats = { 0 };

                if (!text || disk_stats_parse(text, &stats) < 0)
                        return 0;
                interval_advance(&interval, &stats, half + 1);
        }
        VEC_EACH (device, &interval.after) {
                AUTO_JSON *row = json_object_new_object();
                IoActivity activity = { 0 };

                io_activity_add(&activity, &interval, device->name);
                if (!activity.is_counted)
                        __builtin_trap();
                io_counters_describe(&activity.done, interval.usec, row);
        }
        return 0;
}
