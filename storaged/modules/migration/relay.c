/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/relay.h"

#include <ftw.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/helper.h"
#include "core/nodes/links.h"
#include "modules/guest/domain/domain.h"
#include "modules/migration/rules.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define START_USEC (30 * USEC_PER_SEC)
#define ERROR_MAX 1024

char *relay_get_path(const Core *c, const Migration *m, const char *file)
{
        char *path = NULL;

        path = xasprintf("%s" RELAY_DIRECTORY "/%s%s", c->paths.root, m->id, file);
        return path;
}

int relay_get_certificate(Core *c, const char **ret, struct storaged_error *err)
{
        *ret = links_get_certs(c->links).cert;
        return *ret ? 0
                    : error_set(err, -EAGAIN, MSG(NODE_NO_CERTIFICATE_YET, "node %s has no certificate yet: try again"),
                                c->node);
}

/* Creates the relay's directory, with permissions that let QEMU's user reach only its own socket. */
static int make_directory(const Core *c, const Migration *m, const RelaySpec *spec)
{
        AUTO(freep) char *top = relay_get_path(c, m, "/.."), *own = relay_get_path(c, m, "");
        AUTO(freep) char *qemu = relay_get_path(c, m, "/qemu"), *running = relay_get_path(c, m, "/running");
        alloc_check(top && own && qemu && running);
        TRY(fs_mkdir_p(qemu, 0700));
        if (chmod(top, 0711) < 0 || chmod(own, 0711) < 0)
                return -errno;
        if (spec->uid != 0 && chown(qemu, spec->uid, spec->gid) < 0)
                return -errno;
        return fs_write_atomic(running, "", 0, 0600);
}

static void add_libvirt_socket(const Core *c, json_object *args)
{
        AUTO(freep) char *modular = NULL, *whole = NULL;

        modular = xasprintf("%s/run/libvirt/virtqemud-sock", c->paths.root);
        whole = xasprintf("%s/run/libvirt/libvirt-sock", c->paths.root);
        JSON_SET(args, J_STRING("libvirt", fs_exists(modular) > 0 ? modular : whole));
}

static void make_args(Core *c, const Migration *m, const RelaySpec *spec, json_object *args)
{
        AUTO(freep) char *directory = relay_get_path(c, m, "");
        const LinkCerts own = links_get_certs(c->links);
        char memory[MIGRATION_SOCKET_SIZE], disks[MIGRATION_SOCKET_SIZE];

        migration_name_socket(m->name, "memory", memory);
        migration_name_socket(m->name, "disks", disks);
        alloc_check(directory);
        JSON_SET(args, J_IF(m->disks.n > 0, J_STRING("disks", disks)), J_STRING("memory", memory),
                 J_STRING("directory", directory), J_STRING("id", m->id), J_STRING("uuid", m->uuid),
                 J_STRING("address", spec->address), J_UINT("port", spec->port), J_STRING("cert", own.cert),
                 J_STRING("key", own.key), J_STRING("peer", spec->peer), J_BOOL01("installed", !c->paths.root[0]));
        if (!migration_is_outgoing(m))
                add_libvirt_socket(c, args);
}

/* Gives the socket for the disks to the user of the source's QEMU, which connects to it by itself. */
static int admit_qemu(const Core *c, const Migration *m, struct storaged_error *err)
{
        char name[1 + MIGRATION_SOCKET_SIZE] = "/", process[32];
        AUTO(freep) char *qemu = relay_get_path(c, m, "/qemu"), *socket = NULL;
        struct stat st;
        pid_t pid = 0;

        migration_name_socket(m->name, "disks", name + 1);
        socket = relay_get_path(c, m, name);
        if (!qemu || !socket)
                return error_oom(err);
        if (domain_read_pid(c, m->name, &pid, err) < 0)
                return err->code;
        (void) snprintf(process, sizeof(process), "/proc/%d", pid);
        if (stat(process, &st) < 0 || chown(socket, st.st_uid, st.st_gid) < 0 || chmod(qemu, 0711) < 0)
                return error_set(err, -errno, "can't start storaged-relay: %s", strerror(errno));
        return 0;
}

int job_relay_start(Job *j, const Migration *m, const RelaySpec *spec, unsigned *ret_port, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(freep) char *program = core_locate_file(c, "storaged-relay");
        AUTO_JSON *args = json_empty_object(), *answer = NULL;
        const HelperCall call = { .label = "storaged-relay",
                                  .step = "starting the relay",
                                  .op = "relay",
                                  .args = args,
                                  .timeout_usec = START_USEC,
                                  .needs_new_process = true };
        int r = make_directory(c, m, spec);
        /* The relay gets a process pool of its own, so that it does not count among the workers of storages. */
        AUTO(helper_deinit) Helper helper = { 0 };

        if (r >= 0) {
                if (program) {
                        make_args(c, m, spec, args);
                        r = 0;
                } else {
                        r = -ENOMEM;
                }
        }
        if (r >= 0)
                r = helper_init(&helper, c->event, program, &(WorkerLimits) { 1, 1 }, 0);
        if (r < 0)
                return error_set(err, r, "can't start storaged-relay: %s", strerror(-r));
        r = TRY(job_helper_call(j, &helper, &call, &answer, err));
        if (ret_port)
                *ret_port = (unsigned) json_get_uint(answer, "port", 0);
        return m->disks.n > 0 && migration_is_outgoing(m) ? admit_qemu(c, m, err) : r;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *where)
{
        (void) st, (void) type, (void) where;
        (void) remove(path); /* what remains is gone after the next boot */
        return 0;
}

char *relay_stop(const Core *c, const Migration *m)
{
        AUTO(freep) char *directory = relay_get_path(c, m, ""), *file = relay_get_path(c, m, "/error");
        char *error = NULL;

        if (file)
                (void) fs_read_file(file, ERROR_MAX, &error, NULL);
        if (directory)
                (void) nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
        return error;
}
