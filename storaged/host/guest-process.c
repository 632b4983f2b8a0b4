/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Identifies a process by its id, its start time and the boot id. The id alone is not enough, because an operation's
 * on-disk journal may still name the process after it has ended, or even after a reboot.
 */
#include "host/guest-process.h"

#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/fs.h"
#include "base/parse.h"
#include "base/procfs.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"

#define FILE_MAX (16u << 20)
#define STAT_THREADS 17 /* an index into the fields of /proc/PID/stat, counted from the state field */
#define STAT_START 19
#define STAT_SIZE 1024 /* enough for the fields up to STAT_START */

static int read_proc(pid_t pid, const char *name, char **ret, size_t *ret_len)
{
        char path[64];
        int r;

        (void) snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
        r = fs_read_file(path, FILE_MAX, ret, ret_len);
        return r == -ENOENT ? -ESRCH : r;
}

/* Returns the text of /proc/PID/stat from that field on, or NULL. */
static const char *find_stat_field(const char *stat, unsigned index)
{
        const char *at = strrchr(stat, ')');

        for (unsigned i = 0; at && i <= index; i++)
                at = strchr(at + 1, ' ');
        return at ? at + 1 : NULL;
}

static int read_start(pid_t pid, const char *boot, char **ret)
{
        char path[32], stat[STAT_SIZE];
        const char *start;
        int r;

        (void) snprintf(path, sizeof(path), "/proc/%d/stat", pid);
        r = procfs_read_head(path, stat, sizeof(stat));
        if (r < 0)
                return r == -ENOENT ? -ESRCH : r;
        start = find_stat_field(stat, STAT_START);
        if (!start)
                return -EBADMSG;
        /* A zombie has ended only if it has no other threads, because those may still be writing. */
        if (strchr("ZX", *find_stat_field(stat, 0)) && atoi(find_stat_field(stat, STAT_THREADS)) <= 1)
                return -ESRCH;
        *ret = xasprintf("%.36s/%.*s", boot, (int) strcspn(start, " "), start);
        return 0;
}

int guest_process_get_start(pid_t pid, char **ret)
{
        char boot[BOOT_ID_SIZE];

        TRY(boot_id_read(boot));
        return read_start(pid, boot, ret);
}

uint64_t guest_process_get_written(pid_t pid)
{
        static const char key[] = "\nwrite_bytes:";
        AUTO(freep) char *io = NULL;
        const char *line = read_proc(pid, "io", &io, NULL) < 0 ? NULL : strstr(io, key);

        return line ? strtoull(line + strlen(key), NULL, 10) : 0;
}

bool guest_process_is_younger(const char *started)
{
        AUTO(freep) char *own = NULL;

        return started && guest_process_get_start(getpid(), &own) >= 0 && strverscmp(started, own) > 0;
}

bool guest_process_has_ended(json_object *process, int wait_ms)
{
        pid_t pid = (pid_t) json_get_int(process, "pid", 0);
        AUTO(closep) int fd = (int) syscall(SYS_pidfd_open, pid, 0);
        AUTO(freep) char *start = NULL;
        int r = pid > 0 ? guest_process_get_start(pid, &start) : -EINVAL;

        if (r < 0)
                return r == -ESRCH;
        return !str_eq(start, json_get_string(process, "started")) ||
               (fd >= 0 && poll(&(struct pollfd) { .fd = fd, .events = POLLIN }, 1, wait_ms) > 0);
}

void guest_process_kill(json_object *process)
{
        pid_t pid = (pid_t) json_get_int(process, "pid", 0);
        AUTO(closep) int fd = (int) syscall(SYS_pidfd_open, pid, 0);
        AUTO(freep) char *start = NULL;

        if (fd >= 0 && guest_process_get_start(pid, &start) >= 0 && str_eq(start, json_get_string(process, "started")))
                (void) syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
}

bool guest_process_is_qemu(pid_t pid)
{
        char link[64], program[PATH_MAX] = "";
        const char *name;

        (void) snprintf(link, sizeof(link), "/proc/%d/exe", pid);
        if (readlink(link, program, sizeof(program) - 1) < 0)
                return false;
        name = strrchr(program, '/') ?: "";
        return str_skip(name, "/qemu-system-") || str_skip(name, "/qemu-kvm") || str_eq(name, "/kvm") ||
               str_eq(name, "/kvm (deleted)");
}

/*
 * Describes a process that does not belong to storaged. All its ancestors are checked, because a worker's child, such
 * as qemu-nbd, may take a moment to end and still belongs to storaged.
 */
const char *guest_process_describe_foreign(pid_t pid, char *buf, size_t size)
{
        for (pid_t at = pid; at > 1 || at == pid;) {
                AUTO(freep) char *stat = NULL;
                const char *name, *end;

                if (read_proc(at, "stat", &stat, NULL) < 0 || !(name = strchr(stat, '(')) ||
                    !(end = strrchr(name, ')')))
                        return at == pid ? NULL : buf;
                if (str_skip(name, "(storaged)") || str_skip(name, "(storaged-worker)"))
                        return NULL;
                if (at == pid)
                        (void) snprintf(buf, size, "process %d %.*s", pid, (int) (end + 1 - name), name);
                at = (pid_t) strtol(end + strlen(") S"), NULL, 10);
        }
        return buf;
}

/*
 * Returns whether the process is a Proxmox VE task whose title contains `part`. The name is checked first, because
 * reading the command line of a hung process may block.
 */
static int is_task(void *part, pid_t pid)
{
        AUTO(freep) char *name = NULL, *title = NULL;

        return read_proc(pid, "comm", &name, NULL) >= 0 && str_skip(name, "task UPID:") &&
               read_proc(pid, "cmdline", &title, NULL) >= 0 && strstr(title, part);
}

bool guest_process_has_task(unsigned vmid, const char *type)
{
        char part[64];

        (void) snprintf(part, sizeof(part), ":%s:%u:", type, vmid);
        return procfs_each_process(is_task, part) != 0;
}

static bool is_below(const char *path, const char *root)
{
        const char *rest = path ? str_skip(path, root) : NULL;

        return rest && rest[0] == '/';
}

static bool belongs_to(pid_t pid, json_object *args, const char *root)
{
        json_object *monitors = json_get(args, "monitors");
        AUTO(freep) char *environment = NULL;
        size_t len = 0;

        if (!root[0] || is_below(json_get_string(args, "pidfile"), root))
                return true;
        for (size_t i = 0; i < json_count_rows(monitors); i++)
                if (is_below(json_object_get_string(json_get_row(monitors, i)), root))
                        return true;
        if (read_proc(pid, "environ", &environment, &len) < 0)
                return false;
        for (size_t at = 0; at < len; at += strlen(environment + at) + 1)
                if (str_eq(str_skip(environment + at, "STORAGED_ROOT="), root))
                        return true;
        return false;
}

static int read_qemu(pid_t pid, const char *boot, char **ret_start, json_object **ret_args)
{
        AUTO(freep) char *cmdline = NULL;
        size_t len = 0;

        TRY(read_start(pid, boot, ret_start));
        TRY(read_proc(pid, "cmdline", &cmdline, &len));
        return qemu_args_parse(cmdline, len, ret_args);
}

typedef struct Listing {
        const char *root;
        json_object *rows; /* the result; if NULL, the first QEMU ends the walk */
        char boot[BOOT_ID_SIZE];
} Listing;

static int add_process(pid_t pid, const Listing *l)
{
        AUTO(freep) char *start = NULL;
        AUTO_JSON *row = NULL;
        int r = read_qemu(pid, l->boot, &start, &row);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        if (!belongs_to(pid, row, l->root))
                return 0;
        JSON_SET(row, J_INT("pid", pid), J_STRING("started", start));
        json_array_append(l->rows, TAKE(row));
        return 0;
}

static int add_if_qemu(void *listing, pid_t pid)
{
        Listing *l = listing;

        if (!guest_process_is_qemu(pid))
                return 0;
        if (!l->rows)
                return 1;
        if (!l->boot[0])
                TRY(boot_id_read(l->boot));
        return add_process(pid, l);
}

int guest_process_list_qemu(const char *root, json_object *rows)
{
        return rows ? procfs_each_process(add_if_qemu, &(Listing) { root, rows }) : -ENOMEM;
}

bool guest_process_any_qemu(const char *root)
{
        AUTO_JSON *rows = root[0] ? json_array() : NULL;

        return procfs_each_process(add_if_qemu, &(Listing) { root, rows }) != 0 || json_count_rows(rows) > 0;
}

/* Returns whether a line of /proc/net/unix is a connected socket. `end` points after the columns "Type St Inode". */
static bool is_connection(const char *text, const char *end)
{
        while (end > text && end[-1] != ' ')
                end--;
        while (end > text && end[-1] == ' ')
                end--;
        return end - text >= 3 && str_skip(end - 3, " 03");
}

/*
 * Finds the running containers by the abstract socket /var/lib/lxc/NAME/command, on which LXC listens while a container
 * runs. Connected sockets are ignored: they have the same name, and the connection of `pct stop` outlives the
 * container.
 */
int guest_process_list_containers(const char *root, json_object *vmids)
{
        AUTO(freep) char *sockets = NULL, *prefix = xasprintf(" @%s/var/lib/lxc/", root);

        TRY(fs_read_file("/proc/net/unix", FILE_MAX, &sockets, NULL));
        for (const char *at = sockets; (at = strstr(at, prefix));) {
                bool is_server = !is_connection(sockets, at);
                uint32_t vmid;
                size_t len;

                at += strlen(prefix);
                len = strcspn(at, "/");
                if (is_server && str_skip(at + len, "/command") && parse_vmid(at, len, &vmid) >= 0)
                        json_array_append(vmids, json_object_new_int64(vmid));
        }
        return 0;
}

bool guest_process_name_device(const char *path, char ret[static GUEST_DEVICE_SIZE])
{
        struct stat st;

        return stat(path, &st) == 0 && S_ISBLK(st.st_mode) &&
               snprintf(ret, GUEST_DEVICE_SIZE, "%ju", (uintmax_t) st.st_rdev) > 0;
}
