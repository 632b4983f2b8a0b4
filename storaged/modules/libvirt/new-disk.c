/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds a volume's <disk> element with the same code that points a disk to the target of a move. */
#include "modules/libvirt/new-disk.h"

#include "base/macro.h"
#include "base/try.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/ceph-login.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

static bool is_target(const char *target)
{
        const char *letters = str_skip(target, target[0] == 'v' ? "vd" : "sd");

        return letters && letters[0] && !letters[strspn(letters, "abcdefghijklmnopqrstuvwxyz")];
}

int job_new_disk_describe(Job *j, const char *volid, const char *target, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *volume = NULL, *place = NULL, *args = NULL;
        char storage[STORAGE_ID_MAX];
        const char *volname, *format;

        if (!is_target(target))
                return error_set_param(
                        err, -EINVAL, "target",
                        MSG(INVALID_TARGET_USE_NAME_SUCH_VDA, "invalid target '%s': use a name such as vda or sdb"),
                        target);
        TRY(volid_split(volid, storage, &volname, err));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, volid, json_empty_object(), &volume, err));
        format = json_get_string(volume, "format");
        if (!str_eq(format, "raw") && !str_eq(format, "qcow2") && !str_eq(format, "vmdk"))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(VOLUME_NOT_DISK_IMAGE,
                                           "volume '%s' is not a disk image: choose a raw, qcow2 or vmdk volume"),
                                       volid);
        TRY(job_ceph_login_check(j, storage, err));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, volid, json_empty_object(), &place, err));
        args = JSON_OBJECT(J_STRING("to", volid), J_STRING("path", json_get_string(place, "path")),
                           J_STRING("format", format), J_STRING("disk", target));
        JSON_SET(args, J_UINT("size", json_get_uint(volume, "size", 0)));
        return job_agent(j, AGENT_LIBVIRT, "new-disk", NULL, args, ret, err);
}
