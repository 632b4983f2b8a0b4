/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects from libvirt's files that a migrating guest has left this node.
 *
 * libvirt writes the phase `confirm3` to the domain's status file once the target has all of the memory. From then on,
 * libvirt never resumes the guest here, not even after a restart. It ends QEMU, runs the hook, and removes the status
 * file. Because the file disappears, storaged records what the hook has seen in it.
 */
#include "modules/migration/traces.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/domain.h"
#include "modules/migration/relay.h"
#include "wire/json-literal.h"

#define XML_MAX (10u << 20)
#define READ_USEC (2 * USEC_PER_SEC)

static char *read_xml(const Core *c, const char *top, const Migration *m)
{
        AUTO(freep) char *path = xasprintf("%s/%s/libvirt/qemu/%s.xml", c->paths.root, top, m->name);
        char *text = NULL;

        (void) fs_read_file(path, XML_MAX, &text, NULL);
        return text;
}

static bool status_has(const Core *c, const Migration *m, const char *words)
{
        AUTO(freep) char *status = read_xml(c, "run", m);

        return status && strstr(status, words);
}

static bool has_note(const Core *c, const Migration *m, const char *name)
{
        AUTO(freep) char *path = relay_get_path(c, m, name);

        return path && fs_exists(path) > 0;
}

static int write_note(const Core *c, const Migration *m, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *path = relay_get_path(c, m, name);
        AUTO(closep) int fd = path ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -EBADF;

        if (!path)
                return error_oom(err);
        return fd < 0 && errno != ENOENT ? error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), path) : 0;
}

int traces_note_departure(const Core *c, const Migration *m, struct storaged_error *err)
{
        return write_note(c, m, "/departed", err);
}

int traces_note_arrival(const Core *c, const Migration *m, struct storaged_error *err)
{
        return write_note(c, m, "/arriving", err);
}

bool traces_show_arrival(const Core *c, const Migration *m)
{
        return has_note(c, m, "/arriving");
}

void traces_forget_arrival(const Core *c, const Migration *m)
{
        AUTO(freep) char *path = relay_get_path(c, m, "/arriving");

        if (path)
                (void) fs_unlink(path); /* at the latest, the file is removed with the relay's directory */
}

static int on_change(sd_event_source *source, int fd, uint32_t revents, void *timer)
{
        char events[4096];

        (void) source, (void) revents;
        if (read(fd, events, sizeof(events)) > 0)
                job_wake(*(sd_event_source **) timer);
        return 0;
}

/*
 * Watches for libvirt replacing or removing the domain's status file, and for the PID file being closed when QEMU ends.
 *
 * sd_event_add_inotify() can't be used here. Other code watches the same directory for fewer kinds of event, and
 * sd-event loops forever on an event that only a removed watch had asked for.
 */
sd_event_source *traces_watch(const Core *c, sd_event_source **timer)
{
        AUTO(closep) int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
        AUTO(freep) char *dir = xasprintf("%s/run/libvirt/qemu", c->paths.root);
        sd_event_source *watch = NULL;

        if (fd < 0 || inotify_add_watch(fd, dir, IN_MOVED_TO | IN_DELETE | IN_CLOSE_WRITE) < 0 ||
            sd_event_add_io(c->event, &watch, fd, EPOLLIN, on_change, timer) < 0)
                return NULL;
        (void) sd_event_source_set_io_fd_own(watch, true);
        (void) TAKE_FD(fd);
        return watch;
}

bool traces_show_departure(const Core *c, const Migration *m)
{
        pid_t pid = 0;

        if (domain_read_pid(c, m->name, &pid, NULL) < 0 || pid != 0)
                return false;
        return status_has(c, m, " async='migration out' phase='confirm3'") || has_note(c, m, "/departed");
}

bool traces_show_pause(const Core *c, const Migration *m)
{
        return status_has(c, m, "<domstatus state='paused' reason='migration'");
}

/*
 * Reads a definition that has changed during the migration. Only libvirt can give its migratable form. But the guest is
 * paused meanwhile, so libvirt's file has to do if libvirt does not answer soon.
 */
static void read_changed_definition(Job *j, Migration *m)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *args = JSON_OBJECT(J_STRING("name", m->name)), *answer = NULL;
        AUTO(freep) char *stored = read_xml(job_get_core(j), "etc", m);

        if (job_libvirt_within(j, READ_USEC, "domain-read", args, &answer, &ignored) >= 0)
                str_assign(&m->xml, json_get_string(answer, "xml"));
        else if (stored)
                str_assign(&m->xml, stored);
}

void job_traces_read_definition(Job *j, Migration *m)
{
        const Core *c = job_get_core(j);
        const FsSeen seen = domain_query(c, "etc", m->name);
        AUTO(freep) char *link = xasprintf("%s/etc/libvirt/qemu/autostart/%s.xml", c->paths.root, m->name);

        if (seen.inode == 0)
                return;
        m->has_autostart = lstat(link, &(struct stat) { 0 }) == 0;
        /* The target does not define a transient guest. */
        if (!m->is_transient && (seen.inode != m->xml_seen.inode || seen.mtime_ns != m->xml_seen.mtime_ns))
                read_changed_definition(j, m);
}
