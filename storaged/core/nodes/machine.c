/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads this machine's processor, memory and load figures from the kernel, and reports them with the names and types
 * that Proxmox VE uses.
 */
#include "core/nodes/machine.h"

#include <errno.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "wire/json.h"

/* The rest of the first line of a file in /proc that begins with `key`. The caller frees it; NULL if there is none. */
static char *read_field(const char *path, const char *key)
{
        AUTO(freep) char *line = NULL;
        FILE *f = fopen(path, "re");
        const char *value = NULL;
        size_t size = 0;

        if (!f)
                return NULL;
        while (!value && getline(&line, &size, f) > 0)
                value = str_skip(line, key);
        (void) fclose(f);
        if (!value)
                return NULL;
        value += strspn(value, " \t:");
        return xstrndup(value, strcspn(value, "\n"));
}

static uint64_t read_number(const char *path, const char *key)
{
        AUTO(freep) char *text = read_field(path, key);

        return text ? strtoull(text, NULL, 10) : 0;
}

/*
 * Appends the CPU usage to `b`, averaged since the previous call, or since the boot on the first call. Measuring on
 * demand means that an idle daemon needs no sampling timer.
 */
static void add_cpu_usage(StrBuf *b)
{
        enum { IDLE = 3, IOWAIT = 4, N_COLUMNS = 8 };
        static uint64_t before[N_COLUMNS], sampled_usec;
        static double busy, waiting;
        AUTO(freep) char *line = now_usec() - sampled_usec >= USEC_PER_SEC ? read_field("/proc/stat", "cpu ") : NULL;
        uint64_t ticks[N_COLUMNS], total = 0;
        char *at = line;

        for (size_t i = 0; line && i < N_COLUMNS; i++) {
                uint64_t now = strtoull(at, &at, 10);

                ticks[i] = now > before[i] ? now - before[i] : 0; /* iowait can go backwards */
                before[i] = now;
                total += ticks[i];
        }
        if (total > 0) {
                busy = (double) (total - ticks[IDLE] - ticks[IOWAIT]) / (double) total;
                waiting = (double) ticks[IOWAIT] / (double) total;
                sampled_usec = now_usec();
        }
        jsonw_add_double(b, "cpu", busy);
        jsonw_add_double(b, "wait", waiting);
}

static void add_cpu_info(StrBuf *b)
{
        AUTO(freep) char *model = read_field("/proc/cpuinfo", "model name");
        AUTO(freep) char *flags = read_field("/proc/cpuinfo", "flags");
        uint64_t n_cpus = (uint64_t) get_nprocs(), n_siblings = read_number("/proc/cpuinfo", "siblings");
        uint64_t n_sockets = n_siblings ? (n_cpus + n_siblings - 1) / n_siblings : 1;
        uint64_t n_cores = read_number("/proc/cpuinfo", "cpu cores") * n_sockets;

        jsonw_key(b, "cpuinfo");
        jsonw_object_begin(b);
        jsonw_add_string(b, "model", model ? model : "unknown");
        jsonw_add_uint(b, "cpus", n_cpus);
        jsonw_add_uint(b, "sockets", n_sockets);
        jsonw_add_uint(b, "cores", n_cores ? n_cores : n_cpus);
        jsonw_add_string(b, "hvm", flags && (strstr(flags, " vmx") || strstr(flags, " svm")) ? "1" : "");
        jsonw_object_end(b);
}

static void add_space(StrBuf *b, const char *key, uint64_t total, uint64_t unused, uint64_t available)
{
        jsonw_key(b, key);
        jsonw_object_begin(b);
        jsonw_add_uint(b, "total", total);
        jsonw_add_uint(b, "used", total > unused ? total - unused : 0);
        jsonw_add_uint(b, "free", unused);
        jsonw_add_uint(b, "avail", available);
        jsonw_object_end(b);
}

static void add_spaces(StrBuf *b)
{
        uint64_t memory = read_number("/proc/meminfo", "MemAvailable") * 1024;
        uint64_t swap = read_number("/proc/meminfo", "SwapFree") * 1024;
        struct statvfs root = { 0 };

        (void) statvfs("/", &root);
        add_space(b, "memory", read_number("/proc/meminfo", "MemTotal") * 1024, memory, memory);
        add_space(b, "swap", read_number("/proc/meminfo", "SwapTotal") * 1024, swap, swap);
        add_space(b, "rootfs", (uint64_t) root.f_blocks * root.f_frsize, (uint64_t) root.f_bfree * root.f_frsize,
                  (uint64_t) root.f_bavail * root.f_frsize);
}

static void add_system(StrBuf *b)
{
        struct sysinfo info = { 0 };
        struct utsname kernel = { 0 };
        char text[sizeof(kernel)];

        (void) sysinfo(&info);
        (void) uname(&kernel);
        (void) snprintf(text, sizeof(text), "%s %s %s", kernel.sysname, kernel.release, kernel.version);
        jsonw_add_string(b, "kversion", text);
        jsonw_add_string(b, "pveversion", "storaged/" PVE_VERSION "/" STORAGED_VERSION);
        jsonw_add_uint(b, "uptime", (uint64_t) info.uptime);
        jsonw_key(b, "loadavg");
        jsonw_array_begin(b);
        for (size_t i = 0; i < 3; i++) {
                (void) snprintf(text, sizeof(text), "%.2f", (double) info.loads[i] / (1 << SI_LOAD_SHIFT));
                jsonw_string(b, text);
        }
        jsonw_array_end(b);
}

void machine_query(Core *c, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        add_system(&b);
        add_cpu_usage(&b);
        add_cpu_info(&b);
        add_spaces(&b);
        jsonw_object_end(&b);
        if (strbuf_error(&b) < 0)
                (void) error_set(&err, -ENOMEM, MSG(STATUS_NODE_OUT_OF_MEMORY, "status of node '%s': out of memory"),
                                 c->node);
        fn(userdata, err.code ? NULL : &(Reply) { .raw = b.data, .raw_len = b.len }, err.code ? &err : NULL);
}
