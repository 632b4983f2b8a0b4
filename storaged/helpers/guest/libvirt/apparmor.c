/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/apparmor.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"

#define RULES_DIRECTORY "/etc/apparmor.d/libvirt"
#define RULES_MAX (10u << 20) /* libvirt's own limit */

typedef struct Rules {
        char *file;
        char *text; /* NULL if libvirt has generated no rules for the guest */
} Rules;

static void rules_deinit(Rules *rules)
{
        free(rules->file);
        free(rules->text);
}

static int refuse(const Rules *rules, int r, struct storaged_error *err)
{
        return error_set(err, r,
                         MSG(CANNOT_CHANGE_APPARMOR_RULES,
                             "can't change its AppArmor rules in %s: %s. Make that file writable, or stop the guest"),
                         rules->file, strerror(-r));
}

static int read_rules(virDomain *domain, const char *root, Rules *rules, struct storaged_error *err)
{
        char uuid[VIR_UUID_STRING_BUFLEN];
        int r;

        if (virDomainGetUUIDString(domain, uuid) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        rules->file = xasprintf("%s" RULES_DIRECTORY "/libvirt-%s.files", root, uuid);
        r = fs_read_file(rules->file, RULES_MAX, &rules->text, NULL);
        if (r < 0 && r != -ENOENT)
                return refuse(rules, r, err);
        return 0;
}

int apparmor_check_rules(virDomain *domain, const char *root, struct storaged_error *err)
{
        AUTO(rules_deinit) Rules rules = { 0 };

        TRY(read_rules(domain, root, &rules, err));
        if (!rules.text)
                return 0;
        if (access(rules.file, W_OK) < 0)
                return refuse(&rules, -errno, err);
        return 0;
}

/* Removes each occurrence of `line`, and returns whether there was one. */
static bool remove_line(char *text, const char *line)
{
        bool is_found = false;

        for (char *at = strstr(text, line); at; at = strstr(at, line)) {
                const char *rest = at + strlen(line);

                memmove(at, rest, strlen(rest) + 1);
                is_found = true;
        }
        return is_found;
}

int apparmor_remove_denial(virDomain *domain, const char *root, const char *path, struct storaged_error *err)
{
        AUTO(rules_deinit) Rules rules = { 0 };
        AUTO(freep) char *real = NULL, *denial = NULL;
        int r;

        TRY(read_rules(domain, root, &rules, err));
        if (!rules.text)
                return 0;
        real = realpath(path, NULL);
        if (!real)
                return 0; /* a network disk has no rule, and libvirt reports a missing file */
        denial = xasprintf("  deny \"%s\" w,\n", real);
        if (!remove_line(rules.text, denial))
                return 0;
        r = fs_write_atomic(rules.file, rules.text, strlen(rules.text), 0644);
        if (r < 0)
                return refuse(&rules, r, err);
        return 0;
}
