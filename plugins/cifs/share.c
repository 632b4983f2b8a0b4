/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the arguments for mounting an SMB share. mount.cifs copies the share's name and the account into the kernel's
 * option list without escaping them, so they must not contain a comma. The password is always passed in a file.
 */
#include "cifs/share.h"

#include <pwd.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common/text.h"

#define SMB_PORT 445
#define CREDENTIALS_MAX 65536
#define QEMU_USER "libvirt-qemu"
#define CONTAINER_GROUP 100000u /* where Proxmox VE begins to map the groups of containers */
#define SUBGID_MAX (1u << 20)
#define SLASHES "/\\"

const char *share_find_option(const char *options, const char *key)
{
        const char *value = NULL;
        size_t n = strlen(key);

        for (const char *p = options; *p; p += strcspn(p, ",")) {
                p += strspn(p, ", ");
                if (strncasecmp(p, key, n) == 0 && strchr("=,", p[n]))
                        value = p + n + (p[n] == '=');
        }
        return value;
}

static void take_text(const struct storaged_config *config, const char *key, char ret[static SHARE_TEXT_MAX])
{
        (void) snprintf(ret, SHARE_TEXT_MAX, "%s", storaged_config_get(config, key) ?: "");
}

int share_init(Share *s, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        unsigned long port;
        char *end;

        take_text(config, "share", s->name);
        take_text(config, "subdir", s->subdir);
        take_text(config, "options", s->options);
        take_text(config, "smbversion", s->version);
        take_text(config, "username", s->username);
        take_text(config, "domain", s->domain);
        take_text(config, "password", s->password_file);
        port = strtoul(share_find_option(s->options, "port") ?: "0", &end, 10);
        if (port > UINT16_MAX || (*end && *end != ','))
                return error_set_param(
                        err, -EINVAL, "options",
                        MSG(INVALID_MOUNT_OPTION_PORT, "invalid mount option 'port': use a number from 0 to 65535"));
        s->port = (uint16_t) (port ?: SMB_PORT);
        return remote_init(&s->server, host, "SMB", storaged_config_get(config, "server") ?: "", err);
}

void share_deinit(Share *s)
{
        remote_deinit(&s->server);
}

static int check_text(const char *key, const char *value, STORAGED_ERR)
{
        if (strchr(value, ',') || str_has_control(value))
                return error_set_param(err, -EINVAL, key,
                                       MSG(MUST_NOT_CONTAIN_COMMA_CONTROL,
                                           "%s '%.200s' must not contain a comma or a control character"),
                                       key, value);
        return 0;
}

int share_check(const Share *s, STORAGED_ERR)
{
        static const char *const secrets[] = { "pass", "password", "pass2", "password2", NULL };

        for (const char *const *key = secrets; *key; key++)
                if (share_find_option(s->options, *key))
                        return error_set_param(err, -EINVAL, "options",
                                               MSG(EVERY_USER_NODE_COULD_READ_MOUNT,
                                                   "every user of the node could read the mount "
                                                   "option '%s': remove it, and use --password"),
                                               *key);
        if (strchr(SLASHES, s->name[0]))
                return error_set_param(err, -EINVAL, "share",
                                       MSG(INVALID_SHARE_USE_NAME_SCAN_CIFS,
                                           "invalid share '%.200s': use a name that `pvesm scan cifs %s` lists"),
                                       s->name, s->server.name);
        if (strstr(s->subdir, "/../") || str_ends_with(s->subdir, "/.."))
                return error_set_param(err, -EINVAL, "subdir",
                                       MSG(SUBDIR_MUST_NOT_CONTAIN, "subdir '%.200s' must not contain '..'"),
                                       s->subdir);
        TRY(check_text("share", s->name, err));
        TRY(check_text("subdir", s->subdir, err));
        TRY(check_text("username", s->username, err));
        return check_text("domain", s->domain, err);
}

int share_ping(Share *s, uint64_t deadline_ms, STORAGED_ERR)
{
        /* clang-format off */
        static const uint8_t negotiate[] = {
                [3] = 106,                                  /* the length of the rest of the message */
                0xfe, 'S', 'M', 'B', 64,                    /* header; command 0 is NEGOTIATE */
                [68] = 36, 0, 3, 0, 1,                      /* request size, three dialects, signing enabled */
                [104] = 0x02, 0x02, 0x10, 0x02, 0x00, 0x03, /* dialects 2.0.2, 2.1 and 3.0 */
        };
        /* clang-format on */

        return remote_ping(&s->server, &(RemotePing) { s->port, "SMB", negotiate, sizeof(negotiate) }, deadline_ms,
                           err);
}

/* --- recognizing the share in the mount table */

char *share_source(const Share *s)
{
        bool is_v6 = strchr(s->server.name, ':') != NULL;
        char *text = NULL;

        text = xasprintf("//%s%s%s/%s%s", is_v6 ? "[" : "", s->server.name, is_v6 ? "]" : "", s->name, s->subdir);
        return text;
}

/* Compares two split share paths. The share's name is case-insensitive, but directory names may be case-sensitive. */
static bool is_same_path(const StrList *mounted, const StrList *wanted)
{
        for (size_t i = 1; mounted->n == wanted->n && i < wanted->n; i++)
                if ((i == 1 ? strcasecmp : strcmp)(mounted->items[i], wanted->items[i]) != 0)
                        return false;
        return mounted->n == wanted->n && wanted->n >= 2;
}

bool share_is_mounted_as(Share *s, const MountInfo *m)
{
        AUTO(strlist_deinit) StrList mounted = STRLIST_INIT, wanted = STRLIST_INIT;
        AUTO(freep) char *source = share_source(s);

        if ((!str_eq(m->type, "cifs") && !str_eq(m->type, "smb3")) || !source)
                return false;
        if (strlist_split(&mounted, m->source, SLASHES) < 0 || strlist_split(&wanted, source, SLASHES) < 0 ||
            !is_same_path(&mounted, &wanted))
                return false;
        return str_eq(mounted.items[0], wanted.items[0]) || remote_is_called(&s->server, mounted.items[0]) ||
               remote_is_called(&s->server, m->addr);
}

/* --- building the credentials and options for mount.cifs */

/* Returns true if the mount options select Kerberos or name the administrator's own credentials file. */
static bool has_login_in_options(const Share *s)
{
        return strncasecmp(share_find_option(s->options, "sec") ?: "", "krb5", 4) == 0 ||
               share_find_option(s->options, "credentials") || share_find_option(s->options, "cred");
}

static bool write_credentials(const Share *s, int fd, const char *text)
{
        if (s->username[0] && dprintf(fd, "username=%s\n", s->username) < 0)
                return false;
        if (s->domain[0] && dprintf(fd, "domain=%s\n", s->domain) < 0)
                return false;
        return dprintf(fd, "%s", text) >= 0;
}

int share_open_credentials(const Share *s, int *ret_fd, STORAGED_ERR)
{
        AUTO(closep) int fd = -EBADF;
        AUTO(freep) char *text = NULL;
        int r = s->password_file[0] && !has_login_in_options(s) ? text_read(s->password_file, CREDENTIALS_MAX, &text)
                                                                : 0;

        if (r < 0)
                return error_set_param(err, -EIO, "password",
                                       MSG(CANNOT_READ_PASSWORD_FILE, "can't read the password's file: %s"),
                                       strerror(-r));
        if (!text)
                return 0;
        /*
         * Require a password line, because mount.cifs would otherwise prompt for the password. The user's name may come
         * from the storage's property, or from a hand-written file.
         */
        if (!str_skip(text, "pass") && !strstr(text, "\npass"))
                return error_set_param(err, -EINVAL, "password",
                                       MSG(PASSWORD_FILE_NO_LINE,
                                           "the password's file has no line 'password=': set the password again"));
        if (!s->username[0] && !str_skip(text, "user") && !strstr(text, "\nuser"))
                return error_set_param(err, -EINVAL, "username", "'password' needs 'username'");
        fd = memfd_create("credentials", 0);
        if (fd < 0 || !write_credentials(s, fd, text))
                return error_set(err, -EIO, MSG(CANNOT_PASS_PASSWORD, "can't pass the password on: %s"),
                                 strerror(errno));
        *ret_fd = TAKE_FD(fd);
        return 0;
}

/*
 * Returns true on a Proxmox VE node. There, QEMU runs as root and takes no locks, and containers read their backup
 * files as other users.
 */
static bool is_proxmox(void)
{
        return access("/usr/bin/pveversion", F_OK) == 0;
}

const char *share_find_missing_option(const char *options)
{
        bool only_root_writes = str_skip(share_find_option(options, "uid") ?: "", "0") &&
                                !share_find_option(options, "noperm") &&
                                !(strtoul(share_find_option(options, "file_mode") ?: "777", NULL, 8) & 022);

        if (is_proxmox())
                return NULL;
        if (!share_find_option(options, "nobrl"))
                return "nobrl";
        return only_root_writes && getpwnam(QEMU_USER) ? "uid=" QEMU_USER : NULL;
}

/* Returns the group that root has in an unprivileged container: the first of root's subordinate groups. */
static unsigned get_container_group(void)
{
        AUTO(freep) char *text = NULL;
        unsigned first;

        (void) text_read("/etc/subgid", SUBGID_MAX, &text);
        for (char *rest = text; rest;)
                if (sscanf(strsep(&rest, "\n"), "root:%u:", &first) == 1 && first >= CONTAINER_GROUP)
                        return first;
        return CONTAINER_GROUP;
}

/*
 * Adds the options for the owner and mode of files. All files of a mount have one owner and mode, which libvirt can't
 * change. By default every user could read them.
 */
static void add_owner(const Share *s, bool has_disks, StrBuf *b)
{
        const struct passwd *qemu = getpwnam(QEMU_USER);

        if (!share_find_option(s->options, "file_mode"))
                strbuf_adds(b, ",file_mode=0750");
        if (is_proxmox()) {
                if (!share_find_option(s->options, "gid"))
                        strbuf_addf(b, ",gid=%u", get_container_group());
        } else if (qemu && has_disks && !share_find_option(s->options, "uid"))
                strbuf_addf(b, ",uid=%u", qemu->pw_uid);
        else if (qemu && !share_find_option(s->options, "gid"))
                strbuf_addf(b, ",gid=%u", qemu->pw_gid);
}

char *share_mount_options(const Share *s, bool has_disks, int credentials)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_addf(&b, "vers=%s", s->version[0] ? s->version : "default");
        /* A guest must wait for a server that restarts. On a soft mount it would get errors, and lose cached data. */
        if (!share_find_option(s->options, "hard") && !share_find_option(s->options, "soft"))
                strbuf_adds(&b, has_disks ? ",hard" : ",soft");
        /* Without nosharesock, the kernel reuses another mount's login, and the server doesn't check our access. */
        strbuf_adds(&b, ",nosharesock");
        /*
         * Don't send byte-range locks to the server. SMB's locks are mandatory, so QEMU's locks would make its own
         * writes to the first sector fail.
         */
        strbuf_adds(&b, ",nobrl");
        /*
         * Close files at once. The kernel would otherwise keep a closed file open, and reuse it under its old name
         * after another node has renamed it.
         */
        if (has_disks)
                strbuf_adds(&b, ",closetimeo=0");
        add_owner(s, has_disks, &b);
        if (credentials >= 0)
                strbuf_addf(&b, ",credentials=/proc/self/fd/%d", credentials);
        else if (!has_login_in_options(s))
                strbuf_adds(&b, ",guest,username=guest");
        if (s->options[0])
                strbuf_addf(&b, ",%s", s->options);
        return strbuf_take(&b);
}

int share_explain_mount(const char *message, STORAGED_ERR)
{
        static const struct {
                int code;
                const char *text;
        } known[] = {
                { EACCES, MSG(SERVER_REFUSES_ACCESS_USERNAME, "the server refuses access: check username, password and "
                                                              "domain, and that the share admits this node") },
                { EKEYEXPIRED, "the password or the account has expired: renew it on the server" },
                { ENOENT, MSG(SERVER_NO_SUCH_SHARE_DIRECTORY,
                              "the server has no such share or directory: `pvesm scan cifs` lists the shares") },
                { ENOKEY, "root has no Kerberos ticket for the server: check /etc/krb5.keytab, and use the server's "
                          "full name" },
                { EOPNOTSUPP,
                  "the server does not support this version of SMB or an option: check smbversion and options" },
                { EINVAL, "an option is invalid: `dmesg` names it" },
                { 0 },
        };
        const char *number = strstr(message, "mount error(");
        long code = number ? strtol(number + strlen("mount error("), NULL, 10) : 0;

        for (size_t i = 0; known[i].text; i++)
                if (known[i].code == code)
                        return error_set(err, -known[i].code, "%s", known[i].text);
        return error_set(err, -EIO, "%s", message);
}

int share_parse_list(char *text, storaged_scan_fn fn, void *userdata)
{
        int r = 0;

        for (char *line; r == 0 && (line = strsep(&text, "\n"));) {
                const char *type = strsep(&line, "|"), *name = strsep(&line, "|");

                if (str_eq(type, "Disk") && line && name[0])
                        r = TRY(fn(userdata,
                                   (const struct storaged_pair[]) { { "share", name }, { "description", line } }, 2));
        }
        return r;
}
