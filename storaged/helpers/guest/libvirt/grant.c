/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/grant.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/libvirt/apparmor.h"
#include "helpers/guest/libvirt/fit.h"
#include "wire/json-literal.h"

#define CONF_MAX (1u << 20)

typedef struct User {
        uid_t uid;
        gid_t gid;
} User;

static const xmlNode *find_label(const xmlNode *parent)
{
        xmlNode *label = xml_child(parent, "seclabel");

        while (label && !str_eq(xml_get(label, "model"), "dac"))
                label = xml_next(label->next, "seclabel");
        return label;
}

/* Reads dynamic_ownership from qemu.conf, because libvirt's API does not report that setting. */
static bool has_dynamic_ownership(const char *root)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        char value = '1';

        path = xasprintf("%s/etc/libvirt/qemu.conf", root);
        (void) fs_read_file(path, CONF_MAX, &text, NULL); /* the file is optional */
        for (char *rest = text; rest;)
                if (sscanf(strsep(&rest, "\n"), " dynamic_ownership = %c", &value) == 1)
                        break;
        return value != '0';
}

static bool is_relabelled(const char *root, const xmlNode *domain, const xmlNode *disk)
{
        return has_dynamic_ownership(root) && !str_eq(xml_get(find_label(domain), "relabel"), "no") &&
               !str_eq(xml_get(find_label(xml_child(disk, "source")), "relabel"), "no");
}

/* Finds the user that the guest's QEMU runs as. A guest may have its own label: USER:GROUP, as names or numbers. */
static int find_user(virConnect *connection, const xmlNode *domain, User *ret, struct storaged_error *err)
{
        AUTO(freep) char *label = (char *) xmlNodeGetContent(xml_child(find_label(domain), "label"));
        AUTO_JSON *host = json_empty_object();
        char *group_name = label;
        const char *user_name = strsep(&group_name, ":");
        int r;

        if (group_name) {
                const struct passwd *user = getpwnam(user_name);
                const struct group *group = getgrnam(group_name);

                *ret = (User) { user ? user->pw_uid : (uid_t) strtoul(user_name, NULL, 10),
                                group ? group->gr_gid : (gid_t) strtoul(group_name, NULL, 10) };
                return 0;
        }
        r = fit_add_qemu_user(connection, host, err);
        *ret = (User) { (uid_t) json_get_uint(host, "uid", 0), (gid_t) json_get_uint(host, "gid", 0) };
        return r;
}

/*
 * Makes `user` the file's owner, and returns whether that grants access. With `is_trial`, this is only a test and the
 * old owner is restored, because libvirt changes the owner itself at each start.
 */
static bool give_file(const char *path, const struct stat *st, User user, bool writes, bool is_trial)
{
        bool helps;

        if (!S_ISREG(st->st_mode))
                return is_trial;
        if (lchown(path, user.uid, user.gid) < 0)
                return false;
        helps = !layers_is_denied(path, user.uid, user.gid, writes);
        return (!is_trial || lchown(path, st->st_uid, st->st_gid) == 0) && helps;
}

int grant_disk(virDomain *domain, const char *root, json_object *args, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        const char *path = json_get_string(args, "path") ?: "";
        User user = { 0 };
        const xmlNode *disk;
        struct stat st;
        bool writes;

        TRY(domain_read_xml(domain, 0, &doc, err));
        TRY(find_user(virDomainGetConnect(domain), xmlDocGetRootElement(doc), &user, err));
        disk = disk_xml_find(doc, json_get_string(args, "disk"));
        writes = !xml_child(disk, "readonly");
        /*
         * Remove AppArmor's denial of writes. A new device may reuse the number of a former backing layer, which
         * AppArmor still protects.
         */
        TRY(apparmor_remove_denial(domain, root, path, err));
        if (user.uid == 0 || stat(path, &st) < 0 || !layers_is_denied(path, user.uid, user.gid, writes))
                return 0;
        if (give_file(path, &st, user, writes, is_relabelled(root, xmlDocGetRootElement(doc), disk)))
                return 0;
        if (S_ISBLK(st.st_mode))
                return error_set(err, -EPERM,
                                 MSG(QEMU_USER_MAY_NOT_OPEN_LIBVIRT,
                                     "QEMU's user %u may not open %s, and libvirt does not change its owner: turn "
                                     "dynamic_ownership and relabel on, or give that user such devices by a udev rule"),
                                 user.uid, path);
        return error_set(err, -EPERM,
                         MSG(QEMU_USER_MAY_NOT_OPEN,
                             "QEMU's user %u may not open %s: check the modes of its directories, and "
                             "export a share with no_root_squash or anonuid=%u"),
                         user.uid, path, user.uid);
}
