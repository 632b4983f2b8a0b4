/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Broadcasts a message (a "note") that lists a guest's disks whenever they change, and freezes the guest until the
 * cluster has delivered the note back to this node. So a node that is cut off can't switch to an image that no other
 * node knows of.
 *
 * The guard does this because libvirt calls no hook for a snapshot or a block job, and storaged may be slow or down.
 * But libvirt writes its status file when either begins, and the guard runs for as long as an HA guest does.
 */
#include <sys/inotify.h>
#include <sys/socket.h>
#include <xxhash.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "helpers/guard/guard.h"
#include "helpers/guard/guests.h"

#define STATUSES "/run/libvirt/qemu"

void guard_release(Guard *g, GuardGuest *guest)
{
        if (guest->held_usec == 0 || (!g->rules.is_paused && guest_thaw(guest) < 0))
                return;
        guest->held_usec = 0;
        g->is_saved = false;
}

/* --- sending the disk lists of this node's guests to the other nodes */

/*
 * Freezes a guest until the cluster has delivered the message that lists its disks. The guard's state is saved first,
 * so that a restarted guard thaws the guest.
 */
static void freeze_for_note(Guard *g, GuardGuest *guest)
{
        guest->held_usec = now_usec();
        if (guard_save(g, NULL) >= 0)
                (void) guest_freeze(guest);
}

static int send_note(Guard *g, GuardGuest *guest, GuardNote *note)
{
        AUTO_JSON *disks = json_struct_new(domain_disks_fields, &note->domain), *o = NULL;
        const char *text = disks ? json_text(disks) : NULL;
        const uint64_t hash = text ? XXH3_64bits(text, strlen(text)) >> 1 : 0;

        if (!text)
                return -ENOMEM;
        if (hash == guest->disks)
                return 0;
        if (guest->disks != 0 && g->rules.timeout_s > 0)
                freeze_for_note(g, guest);
        guest->disks = 0;
        note->held_usec = guest->held_usec;
        o = json_struct_new(guard_note_fields, note);
        text = o ? json_text(o) : NULL;
        if (!text)
                return -ENOMEM;
        if (send(sd_event_source_get_io_fd(g->channel), text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
                return -errno;
        guest->disks = hash;
        return 0;
}

/*
 * Reads a status file of libvirt, and sends the guest's disks to the other nodes. The file's time is read last, so that
 * a concurrent change is not mistaken for a change that storaged has already published.
 */
static void read_status(Guard *g, const char *file)
{
        AUTO(freep) char *path = NULL, *xml = NULL;
        FsSeen seen;
        int pid;

        if (!str_ends_with(file, ".xml") || str_printf(&path, "%s" STATUSES "/%s", g->root, file) < 0)
                return;
        if (fs_read_file(path, DOMAIN_STATUS_MAX, &xml, NULL) < 0 || fs_look(path, &seen) < 0)
                return;
        pid = domain_xml_read_pid(xml);
        VEC_EACH (guest, &g->state.guests) {
                AUTO(guard_note_deinit) GuardNote note = { .status_ns = seen.mtime_ns };

                if (pid <= 0 || guest->pid != pid)
                        continue;
                if (domain_xml_read_disks(xml, &note.domain) < 0 || send_note(g, guest, &note) < 0)
                        g->has_unsent_notes = true;
        }
}

static int on_status(sd_event_source *source, const struct inotify_event *event, void *userdata)
{
        Guard *g = userdata;

        (void) source;
        if (event->len > 0 && !g->rules.is_paused)
                read_status(g, event->name);
        else
                g->has_unsent_notes = true;
        if (event->mask & IN_IGNORED)
                g->statuses = sd_event_source_disable_unref(g->statuses);
        return 0;
}

void guard_notes_scan(Guard *g)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r;

        /*
         * Hold back the disk lists while the guests are paused, because those guests may already run on another node.
         */
        g->has_unsent_notes = g->rules.is_paused;
        if (!g->channel || g->rules.is_paused || g->state.guests.n == 0)
                return;
        if (str_printf(&dir, "%s" STATUSES, g->root) < 0)
                return;
        r = g->statuses ? 0 : sd_event_add_inotify(g->event, &g->statuses, dir, IN_MOVED_TO, on_status, g);
        g->has_unsent_notes = r < 0 && r != -ENOENT;
        (void) fs_list_dir(dir, &files);
        VEC_EACH (file, &files)
                read_status(g, *file);
}

void guard_notes_tick(Guard *g)
{
        if (g->has_unsent_notes)
                guard_notes_scan(g);
        VEC_EACH (guest, &g->state.guests)
                if (ha_guard_ends_hold(&g->rules, guest->held_usec, false, now_usec()))
                        guard_release(g, guest);
}

/* --- receiving and storing the disk lists of guests */

/* Stores a received list of a guest's disks, and beside it an empty file that marks the list as current. */
static int store_note(const Guard *g, const char *uuid, const char *text)
{
        AUTO(freep) char *file = NULL, *flag_file = NULL;

        TRY(str_printf(&file, GUARD_NOTE, uuid));
        TRY(guard_write(g, file, text));
        TRY(str_printf(&flag_file, "%s" GUARD_CURRENT, file));
        return guard_write(g, flag_file, "");
}

static void take_note(Guard *g, const char *text)
{
        AUTO(guard_note_deinit) GuardNote note = { 0 };
        AUTO_JSON *o = NULL;
        int r;

        if (json_parse(text, strlen(text), &o) < 0 || json_struct_read(guard_note_fields, o, &note, NULL) < 0 ||
            strchr(note.domain.uuid, '/'))
                return;
        VEC_EACH (guest, &g->state.guests)
                if (guest->held_usec == note.held_usec &&
                    ha_guard_ends_hold(&g->rules, guest->held_usec, true, now_usec()))
                        guard_release(g, guest);
        r = store_note(g, note.domain.uuid, text);
        if (r < 0)
                log_warning("can't note the disks of guest %s: %s", note.domain.uuid, strerror(-r));
}

/*
 * Marks all stored lists of guests' disks as possibly outdated. Once a node's guard has ended, its guests can switch
 * images unnoticed. The guards that still run send their lists again.
 */
static void invalidate_notes(const Guard *g)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;

        if (str_printf(&dir, "%s" GUARD_DIRECTORY, g->root) >= 0)
                (void) fs_list_dir(dir, &files);
        VEC_EACH (file, &files)
                if (str_ends_with(*file, GUARD_CURRENT))
                        (void) unlinkat(g->directory, *file, 0);
}

static int on_packet(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        static char text[QUORUM_CHECK_MESSAGE_MAX + 1];
        const ssize_t len = recv(fd, text, QUORUM_CHECK_MESSAGE_MAX, MSG_DONTWAIT);
        Guard *g = userdata;

        (void) source, (void) events;
        text[len > 0 ? len : 0] = '\0';
        if (!str_eq(text, QUORUM_CHECK_GAP)) {
                take_note(g, text);
                return 0;
        }
        invalidate_notes(g);
        VEC_EACH (guest, &g->state.guests)
                guest->disks = 0;
        guard_notes_scan(g);
        return 0;
}

int guard_notes_open(Guard *g)
{
        AUTO(closep) int fd = quorum_check_open_channel();

        if (fd < 0)
                return fd;
        TRY(sd_event_add_io(g->event, &g->channel, fd, EPOLLIN, on_packet, g));
        (void) sd_event_source_set_io_fd_own(g->channel, true); /* can't fail for a source of this type */
        (void) TAKE_FD(fd);
        guard_notes_scan(g);
        return 0;
}

void guard_notes_close(Guard *g)
{
        g->channel = sd_event_source_disable_unref(g->channel);
        g->statuses = sd_event_source_disable_unref(g->statuses);
}
