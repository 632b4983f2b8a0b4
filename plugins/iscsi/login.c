/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs in to iSCSI portals with open-iscsi. Each login uses two files in open-iscsi's database: an interface and a node
 * record.
 *
 * Each login has its own interface, so it neither reads nor changes the node records of other software. The interface's
 * file names no transport, because somebody else's discovery would otherwise bind its targets to the interface.
 *
 * We write the node record ourselves, because iscsiadm takes secrets only on its command line. Both files stay after
 * the login, because a logout and a restart of iscsid need them.
 */
#include "iscsi/login.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>

#include "base/alloc.h"
#include "base/proc.h"
#include "base/try.h"
#include "common-san/dirs.h"
#include "common/text.h"
#include "iscsi/probe.h"
#include "iscsi/session.h"
#include "iscsi/settings.h"

#define ISCSIADM_MS 45000
#define ISCSIADM(err, ...) run((const char *const[]) { "iscsiadm", __VA_ARGS__, NULL }, err)
#define BOUND_MS 10000
#define POLL_MS 100
#define EXIT_SESSION_EXISTS 15

/* The possible places of open-iscsi's database. The place is chosen when open-iscsi is built. */
static const char *const databases[] = { "/etc/iscsi", "/var/lib/iscsi" };

static int run(const char *const *argv, STORAGED_ERR)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;

        TRY(proc_run(&(ProcSpec) { argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = ISCSIADM_MS }, &result, err));
        if (result.status == 0 || result.status == EXIT_SESSION_EXISTS)
                return 0;
        return error_set(err, -EIO, "%s", result.previous_error[0] ? result.previous_error : result.last_error);
}

/* Copies the administrator's node settings from iscsid.conf into the record, as iscsiadm does for its own records. */
static int add_defaults(const Target *t, StrBuf *record, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        int r = settings_read(t->host, ISCSID_FILE, &text, err);

        if (strlist_split(&lines, text ?: "", "\n") < 0)
                return error_oom(err);
        for (size_t i = 0; i < lines.n; i++) {
                const char *line = lines.items[i] + strspn(lines.items[i], " \t");

                if (str_skip(line, "node.") && !strstr(line, ".auth.username") && !strstr(line, ".auth.password"))
                        strbuf_addf(record, "%s\n", line);
        }
        return r;
}

static int make_record(const Target *t, const Offer *o, const char *iface, StrBuf *ret, STORAGED_ERR)
{
        Chap chap;

        TRY(settings_get_chap(t, CHAP_SESSION, &chap, err));
        TRY(add_defaults(t, ret, err));
        strbuf_addf(ret,
                    "node.name = %s\nnode.tpgt = %u\nnode.conn[0].address = %s\nnode.conn[0].port = %u\n"
                    "iface.iscsi_ifacename = %s\niface.transport_name = tcp\nnode.discovery_type = static\n"
                    "node.startup = manual\nnode.conn[0].startup = manual\nnode.session.scan = %s\n"
                    "node.session.initial_login_retry_max = 1\nnode.session.reopen_max = 0\n"
                    "node.session.auth.authmethod = %s\n",
                    o->target, o->group, o->portal.host, o->portal.port, iface, t->lun_owner ? "manual" : "auto",
                    chap.parts[CHAP_USER][0] ? "CHAP" : "None");
        for (size_t i = 0; i < N_CHAP_PARTS; i++)
                if (chap.parts[i][0])
                        strbuf_addf(ret, "node.session.auth.%s = %s\n", chap_keys[i], chap.parts[i]);
        return strbuf_error(ret) < 0 ? error_oom(err) : 0;
}

/*
 * Removes the database files that match the patterns `dir` and `iface`, and up to `n_parents` empty directories above
 * each file.
 */
static void remove_files(const Target *t, const char *dir, const char *iface, unsigned n_parents)
{
        for (size_t i = 0; i < ELEMENTSOF(databases); i++) {
                AUTO(globfree) glob_t found = { 0 };
                char pattern[PATH_MAX];

                (void) snprintf(pattern, sizeof(pattern), "%s%s/%s/%s", t->host->root, databases[i], dir, iface);
                (void) glob(pattern, 0, NULL, &found);
                for (size_t k = 0; k < found.gl_pathc; k++)
                        for (unsigned level = 0; level <= n_parents && remove(found.gl_pathv[k]) == 0; level++)
                                *strrchr(found.gl_pathv[k], '/') = '\0';
        }
}

static void remove_records(const Target *t, const char *iface)
{
        remove_files(t, "nodes/*/*", iface, 2);
        remove_files(t, "ifaces", iface, 0);
}

static int install_file(const char *temporary, const char *dir, const char *path, const char *text)
{
        TRY(text_write_private(temporary, text));
        TRY(dirs_make(dir, 0700));
        return rename(temporary, path) < 0 ? -errno : 0;
}

/* Writes a node record. iscsiadm reads every file in a portal's directory, so the temporary file lies elsewhere. */
static int write_record(const char *database, const Offer *o, const char *iface, const char *text, STORAGED_ERR)
{
        AUTO(freep)
        char *dir = xasprintf("%s/nodes/%s/%s,%u,%u", database, o->target, o->portal.host, o->portal.port, o->group);
        AUTO(freep) char *path = xasprintf("%s/%s", dir, iface);
        AUTO(freep) char *temporary = xasprintf("%s/%s", database, iface);
        int r = install_file(temporary, dir, path, text);

        if (r < 0) {
                (void) unlink(temporary);
                return error_set(err, r, MSG(CANNOT_WRITE_RECORD_NODES, "can't write a record in %s/nodes: %s"),
                                 database, strerror(-r));
        }
        return 0;
}

/* Creates an open-iscsi interface. Returns the index of the database in which iscsiadm has stored it. */
static int define_iface(const char *iface, STORAGED_ERR)
{
        TRY(ISCSIADM(err, "-m", "iface", "-I", iface, "-o", "new"));
        for (size_t i = 0; i < ELEMENTSOF(databases); i++) {
                AUTO(closep) int fd = -EBADF;
                char path[PATH_MAX];

                (void) snprintf(path, sizeof(path), "%s/ifaces/%s", databases[i], iface);
                fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
                if (fd >= 0 && dprintf(fd, "iface.iscsi_ifacename = %s\n", iface) > 0)
                        return (int) i;
        }
        return error_set(err, -ENOPKG, MSG(CANNOT_WRITE_DATABASE, "can't write to its database in %s or %s"),
                         databases[0], databases[1]);
}

static int log_in(const Offer *o, const char *iface, const char *record, STORAGED_ERR)
{
        int database = TRY(define_iface(iface, err));

        TRY(write_record(databases[database], o, iface, record, err));
        return ISCSIADM(err, "-m", "node", "-T", o->target, "-p", o->portal.text, "-I", iface, "--login");
}

/*
 * Starts logins through the open-iscsi interfaces to which the administrator has bound the portal. Returns true if any
 * login has started. We use these interfaces because a session on our own interface would keep Proxmox VE from logging
 * in through them.
 */
static bool log_in_as_bound(const Target *t, const Offer *o)
{
        bool is_bound = false;

        for (size_t i = 0; !t->lun_owner && i < ELEMENTSOF(databases); i++) {
                AUTO(globfree) glob_t found = { 0 };
                char pattern[PATH_MAX];

                (void) snprintf(pattern, sizeof(pattern), "%s/nodes/%s/%s,%u,*/*", databases[i], o->target,
                                o->portal.host, o->portal.port);
                (void) glob(pattern, 0, NULL, &found);
                for (size_t k = 0; k < found.gl_pathc; k++) {
                        const char *iface = basename(found.gl_pathv[k]);

                        if (!str_eq(iface, "default") && !str_skip(iface, "storaged-"))
                                is_bound |= ISCSIADM(NULL, "-m", "node", "-T", o->target, "-p", o->portal.text, "-I",
                                                     iface, "--login", "--no_wait") == 0;
                }
        }
        return is_bound;
}

/* Waits for a live session to the portal. One session is enough, as not every interface reaches every portal. */
static bool wait_for_session(const Target *t, const Portal *p)
{
        for (unsigned ms = 0; ms < BOUND_MS; ms += POLL_MS) {
                AUTO(sessions_deinit) Sessions sessions = { 0 };
                const Session *s = session_list(t, &sessions) < 0 ? NULL : sessions_find(&sessions, p->text);

                if (s && s->is_live)
                        return true;
                (void) poll(NULL, 0, POLL_MS);
        }
        return false;
}

/*
 * Retries the logins through the open-iscsi interfaces that the administrator has configured, because one of them may
 * have been down when the others logged in.
 */
void login_update(const Target *t, const Session *s, const Offer *o)
{
        if (!s->is_ours && !t->host->root[0])
                (void) log_in_as_bound(t, o);
}

int login_begin(const Target *t, const Offer *o, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf record = STRBUF_INIT;
        char iface[IFACE_MAX];

        session_name_iface(t, &o->portal, iface);
        TRY(make_record(t, o, iface, &record, err));
        remove_records(t, iface);
        if ((log_in_as_bound(t, o) && wait_for_session(t, &o->portal)) || log_in(o, iface, record.data, &why) == 0)
                return 0;
        remove_records(t, iface);
        TRY(probe_login(t, o, err));
        return error_set(err, -EKEYREJECTED,
                         MSG(TARGET_ACCEPTS_NODE_OPEN,
                             "the target accepts this node, but open-iscsi can't log in (%s); see the log of iscsid"),
                         why.text);
}

int login_end(const Target *t, const Session *s, STORAGED_ERR)
{
        (void) t;
        return ISCSIADM(err, "-m", "session", "-r", s->name + strlen("session"), "--logout");
}

void login_forget(const Target *t)
{
        char iface[IFACE_MAX];

        session_name_iface(t, &(Portal) { 0 }, iface);
        for (char *hash = strrchr(iface, '-') + 1; *hash; hash++)
                *hash = '?';
        remove_records(t, iface);
}
