/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the volumes that are open on this node, by reading /proc and sysfs. File locks and timestamps are not enough,
 * because they miss a writer that is idle for a while.
 */
#include "helpers/guest/open-files.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/loop.h>
#include <mntent.h>
#include <sys/ioctl.h>

#include "base/fs.h"
#include "base/macro.h"
#include "base/procfs.h"
#include "base/try.h"
#include "helpers/guest/lookup.h"
#include "helpers/guest/place.h"
#include "host/guest-process.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define ID_MAX 400

DEFINE_CLEANUP(FILE *, endmntent)

typedef struct Files {
        json_object *places;
        Subject *subject;
        json_object *written, *read;
        json_object *others; /* the rows for users of volumes that are not guests */
} Files;

void subject_init(Subject *s, json_object *places, const char *volid)
{
        if (volid && place_name(places, volid, &s->path) >= 0 && s->path[0] == '/')
                s->volid = volid;
}

static bool subject_is_file(Subject *s)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        const bool needs_lookup = s->volid && !s->is_looked_up;

        if (needs_lookup && lookup_path(s->path, &found) >= 0 && S_ISREG(found.st.st_mode))
                s->st = found.st;
        s->is_looked_up = true;
        return s->st.st_ino != 0;
}

void subject_deinit(Subject *s)
{
        free(s->path);
}

/*
 * Returns whether an open file is the volume that the scan looks for, even if it was opened through a link, another
 * mount or a detached mount. An equal inode and name are enough in two cases: if the file's path belongs to no known
 * storage, because a new mount of an export may have another device number; and if the file's mount hangs, so that its
 * device number can't be read.
 */
static bool is_subject(Subject *s, const OpenFile *f, bool is_located)
{
        AUTO(lookup_deinit) Lookup found = { 0 };
        bool has_same_name;
        int r;

        if (!subject_is_file(s) || open_file_get_inode(f) != s->st.st_ino)
                return false;
        has_same_name = str_eq(strrchr(f->path, '/'), strrchr(s->path, '/'));
        if (!is_located && has_same_name)
                return true;
        r = lookup_path(f->link, &found);
        if (r == -ETIMEDOUT)
                return has_same_name;
        return r >= 0 && found.st.st_dev == s->st.st_dev;
}

/* Whether the path is one of the character devices that nearly every guest has open. They can't be volumes. */
static bool is_common_device(const char *path)
{
        static const char *const devices[] = { "/dev/null",      "/dev/kvm",     "/dev/net/tun",
                                               "/dev/vhost-net", "/dev/urandom", "/dev/ptmx" };

        for (size_t i = 0; i < ELEMENTSOF(devices); i++)
                if (str_eq(path, devices[i]))
                        return true;
        return false;
}

static int add_file(void *userdata, const OpenFile *f)
{
        const Files *files = userdata;
        AUTO_JSON *found = NULL;
        json_object *volids;

        if (is_common_device(f->path))
                return 0;
        found = json_array();
        TRY(place_find_open(files->places, f->path, !files->others, found));
        if (is_subject(files->subject, f, json_count_rows(found) > 0))
                TRY(json_push_unique(found, files->subject->volid));
        if (json_count_rows(found) == 0)
                return 0;
        volids = open_file_is_written(f) ? files->written : files->read;
        JSON_EACH (volid, found)
                TRY(json_push_unique(volids, json_object_get_string(volid)));
        return 0;
}

int open_files_of_guest(pid_t pid, json_object *places, Subject *s, json_object *written, json_object *read)
{
        return procfs_each_file_of(pid, add_file, &(Files) { places, s, written, read });
}

typedef struct Survey {
        Files files;
        bool has_image;
} Survey;

/* Whether the file is in a directory where QEMU has its process id, log, memory and firmware. */
static bool is_system_file(const char *path)
{
        return str_skip(path, "/run/qemu-server/") || str_skip(path, "/var/log/") || str_skip(path, "/usr/share/") ||
               str_skip(path, "/memfd:") || str_ends_with(path, ".pid");
}

static int survey_file(void *survey, const OpenFile *f)
{
        Survey *s = survey;

        if (path_is_device(f->path))
                return 0;
        TRY(add_file(&s->files, f));
        s->has_image |= !is_system_file(f->path) || json_count_rows(s->files.written) > 0;
        return 0;
}

int open_files_survey_guest(pid_t pid, json_object *places, json_object *written, json_object *read)
{
        Survey s = { .files = { places, &(Subject) { 0 }, written, read } };

        TRY(procfs_each_file_of(pid, survey_file, &s));
        return s.has_image;
}

/* --- finding other processes, loop devices and mounts that use volumes */

static bool is_volume_device(const char *path)
{
        char entry[sizeof("/sys/class/block") + NAME_MAX + 1];

        /*
         * Reject names that are not device paths, because a mount's source may be any word. Also reject /dev/null and
         * terminals early, because most processes have them open.
         */
        if (!path_is_device(path) || str_eq(path, "/dev/null") || str_skip(path, "/dev/pts/"))
                return false;
        (void) snprintf(entry, sizeof(entry), "/sys/class/block%s", strrchr(path, '/'));
        return str_skip(path, "/dev/dm-") || str_skip(path, "/dev/mapper/") || str_skip(path, "/dev/rbd") ||
               access(entry, F_OK) == 0;
}

/*
 * Returns whether the path may be a volume that the scan looks for, judging only by its name. This filter is needed
 * because a node has too many open descriptors to examine each.
 */
static bool may_matter(const Subject *s, const char *path)
{
        if (path_is_device(path))
                return is_volume_device(path);
        return !s->volid || strstr(path, volid_get_file_name(s->volid));
}

/*
 * Records a file that a process other than a guest has open. Readers of devices are ignored, because udev reads every
 * device that has changed.
 */
static int add_other_file(void *userdata, const OpenFile *f)
{
        const Files *files = userdata;
        char id[ID_MAX];

        if (!may_matter(files->subject, f->path) || (path_is_device(f->path) && !open_file_is_written(f)))
                return 0;
        /*
         * Skip storaged's own processes. A task's log file has the volume's name in its own name, and could be mistaken
         * for the volume.
         */
        if (files->subject->volid && !guest_process_describe_foreign(f->pid, id, sizeof(id)))
                return 0;
        return add_file(userdata, f);
}

static bool has_any(const Files *files)
{
        return json_count_rows(files->written) + json_count_rows(files->read) > 0;
}

/*
 * Adds a result for `id`, a process, mount or loop device that uses volumes, and moves the volumes collected in `files`
 * into it. If `id` is NULL, discards them.
 */
static void add_other(Files *files, const char *id)
{
        AUTO_JSON *written = files->written, *read = files->read;
        json_object *row;

        files->written = json_array();
        files->read = json_array();
        if (!id)
                return;
        row = json_push_object(files->others);
        JSON_SET(row, J_STRING("id", id), J_STRING("owner", guest_owners[GUEST_NONE].name), J_BOOL01("running", true),
                 J_VALUE("open", TAKE(written)), J_VALUE("read", TAKE(read)));
}

static int add_process(void *userdata, pid_t pid)
{
        Files *files = userdata;
        char id[ID_MAX];
        int r = guest_process_is_qemu(pid) ? 0 : procfs_each_file_of(pid, add_other_file, files);

        if (r == -EACCES || r == -EPERM) /* happens if storaged does not run as root */
                r = 0;
        if (r >= 0 && has_any(files)) {
                add_other(files, guest_process_describe_foreign(pid, id, sizeof(id)));
                return 0;
        }
        return r;
}

/* Whether the wanted volume backs the loop device. Inodes are compared, as sysfs may show a path in another mount. */
static bool loop_has_subject(Subject *s, const char *device)
{
        AUTO(closep) int fd = subject_is_file(s) ? open(device, O_RDONLY | O_CLOEXEC) : -EBADF;
        struct loop_info64 info;

        return fd >= 0 && ioctl(fd, LOOP_GET_STATUS64, &info) == 0 && info.lo_inode == s->st.st_ino &&
               info.lo_device == s->st.st_dev;
}

static int add_loop(Files *files, const char *name)
{
        AUTO(freep) char *backing = NULL, *readonly = NULL;
        char path[64], id[ID_MAX];
        json_object *volids;
        int r;

        (void) snprintf(path, sizeof(path), "/sys/block/%s/loop/backing_file", name);
        if (fs_read_file(path, 2 * PATH_MAX, &backing, NULL) < 0)
                return 0; /* the loop device was detached meanwhile */
        backing[strcspn(backing, "\n")] = '\0';
        if (!may_matter(files->subject, backing))
                return 0;
        (void) snprintf(path, sizeof(path), "/sys/block/%s/ro", name);
        volids = fs_read_file(path, 16, &readonly, NULL) >= 0 && readonly[0] == '1' ? files->read : files->written;
        (void) snprintf(path, sizeof(path), "/dev/%s", name);
        r = place_find_open(files->places, backing, false, volids);
        if (r >= 0 && loop_has_subject(files->subject, path))
                r = json_push_unique(volids, files->subject->volid);
        (void) snprintf(id, sizeof(id), MSG(LOOP_DEVICE, "loop device %s"), path);
        if (r >= 0 && has_any(files)) {
                add_other(files, id);
                return 0;
        }
        return r;
}

static int add_loops(Files *files)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir("/sys/block", &names);

        for (size_t i = 0; r >= 0 && i < names.n; i++)
                if (str_skip(names.items[i], "loop"))
                        r = add_loop(files, names.items[i]);
        return r == -ENOENT ? 0 : r;
}

static int add_mounts(Files *files)
{
        AUTO(endmntentp) FILE *table = setmntent("/proc/self/mounts", "re");
        const struct mntent *m;
        int r = TRY(table ? 0 : -errno);

        while (r >= 0 && (m = getmntent(table))) {
                char id[ID_MAX];

                if (is_volume_device(m->mnt_fsname))
                        r = place_find(files->places, m->mnt_fsname,
                                       hasmntopt(m, MNTOPT_RO) ? files->read : files->written);
                (void) snprintf(id, sizeof(id), MSG(THE_MOUNT_AT, "the mount at %s"), m->mnt_dir);
                if (r >= 0 && has_any(files))
                        add_other(files, id);
        }
        return r;
}

static int add_all_others(Files *files)
{
        TRY(procfs_each_process(add_process, files));
        TRY(add_loops(files));
        return add_mounts(files);
}

int open_files_of_others(json_object *places, Subject *s, json_object *guests)
{
        Files files = { places, s, json_array(), json_array(), guests };
        int r = add_all_others(&files);

        json_object_put(files.written);
        json_object_put(files.read);
        return r;
}
