/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/target.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/text.h"

#define SECRET_FILE_MAX 8192
#define NEW_SESSION_S 20

bool target_name_is_valid(const char *name)
{
        for (const char *c = name; *c; c++)
                if (!isgraph((unsigned char) *c) || strchr("/,\\*?[", *c))
                        return false;
        return isalnum((unsigned char) name[0]) && strlen(name) < TARGET_NAME_MAX;
}

/* Adds `text`, including its NUL, to an FNV-1a hash. */
static uint32_t hash_add(uint32_t hash, const char *text)
{
        do
                hash = (hash ^ (unsigned char) *text) * 16777619u;
        while (*text++);
        return hash;
}

uint32_t target_hash(const Target *t, const char *text)
{
        return hash_add(hash_add(2166136261u, t->storage), text);
}

const char *target_get(const Target *t, const char *key)
{
        for (size_t i = 0; i + 1 < t->config.n; i += 2)
                if (str_eq(t->config.items[i], key))
                        return t->config.items[i + 1];
        return NULL;
}

const char *target_get_name_key(const Target *t)
{
        return t->transport->name_key ? t->transport->name_key : "target";
}

bool target_has_pve_module(const Target *t, const char *module)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s/usr/share/perl5/PVE/%s", t->host->root, module);
        return access(path, F_OK) == 0;
}

bool target_is_left_to_pve(const Target *t)
{
        return t->transport->is_left_to_pve && t->transport->is_left_to_pve(t);
}

static int add_portals(Target *t, const char *key, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        Portal p;

        if (strlist_split(&words, target_get(t, key) ?: "", ",; \t") < 0)
                return error_oom(err);
        for (size_t i = 0; i < words.n; i++) {
                if (portal_parse(words.items[i], t->transport->port, &p) < 0)
                        return error_set_param(err, -EINVAL, key,
                                               MSG(INVALID_PORTAL_USE_HOST_PORT_IPV6,
                                                   "invalid portal '%.80s': use HOST, HOST:PORT or [IPv6]:PORT"),
                                               words.items[i]);
                if (!strlist_has(&t->portals, p.text))
                        strlist_append(&t->portals, p.text);
        }
        return 0;
}

/*
 * Sets the paths of the storage's local directories. They include a hash, so that a storage does not inherit the saved
 * portals of an earlier storage with the same ID.
 */
static void set_directories(Target *t)
{
        uint32_t hash = target_hash(t, t->name ?: "");
        const char *root = t->host->root;

        t->run_dir = xasprintf("%s/portals/%s.%08x", t->host->run_dir, t->storage, hash);
        t->state_dir = xasprintf("%s/var/lib/storaged/portals/%s.%08x", root, t->storage, hash);
        t->link_dir = xasprintf("%s/dev/storaged/%s/%s", root, t->transport->type, t->storage);
}

int target_new(const struct storaged_host *host, const Transport *transport, const struct storaged_config *config,
               Target **ret, STORAGED_ERR)
{
        AUTO(target_freep) Target *t = xcalloc(1, sizeof(*t));
        AUTO(freep) char *sys = xasprintf("%s/sys", host->root);

        *t = (Target) { host, transport, .storage = xstrdup(config->storage), .sys = -EBADF };
        for (size_t i = 0; i < config->n_pairs; i++) {
                strlist_append(&t->config, config->pairs[i].key);
                strlist_append(&t->config, config->pairs[i].value);
        }
        t->name = target_get(t, target_get_name_key(t));
        set_directories(t);
        if (t->name && !target_name_is_valid(t->name))
                return error_set_param(err, -EINVAL, target_get_name_key(t),
                                       MSG(INVALID_TARGET_USE_NAME_SCAN,
                                           "invalid target '%.230s': use a name that `pvesm scan %s` prints"),
                                       t->name, transport->type);
        TRY(add_portals(t, "portal", err));
        TRY(add_portals(t, "portals", err));
        /* A failure is tolerated, because the directory given with --root may have no /sys. */
        t->sys = open(sys, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        *ret = TAKE(t);
        return 0;
}

void target_free(void *self)
{
        Target *t = self;

        closep(&t->sys);
        strlist_deinit(&t->config);
        strlist_deinit(&t->portals);
        free(t->storage);
        free(t->run_dir);
        free(t->state_dir);
        free(t->link_dir);
        free(t);
}

int target_read_secret(const Target *t, const char *key, char *ret, size_t size, STORAGED_ERR)
{
        const char *path = target_get(t, key);
        AUTO(freep) char *text = NULL;
        int r = path ? text_read(path, SECRET_FILE_MAX, &text) : 0;
        size_t n = text ? strcspn(text, "\r\n") : 0;

        if (r < 0)
                return error_set_param(err, r, key, MSG(CANNOT_READ_THING, "can't read the %s: %s"), key, strerror(-r));
        if (n >= size || (text && text[n + strspn(text + n, "\r\n")]))
                return error_set_param(err, -EINVAL, key,
                                       MSG(MUST_ONE_LINE_MOST_BYTES, "the %s must be one line of at most %zu bytes"),
                                       key, size - 1);
        (void) snprintf(ret, size, "%.*s", (int) n, text ?: "");
        return 0;
}

int target_list_sessions(const Target *t, Sessions *ret, STORAGED_ERR)
{
        int r = t->sys < 0 ? 0 : t->transport->list_sessions(t, ret);

        /* -ENOENT only means that the transport's kernel module is not loaded yet. */
        return r < 0 && r != -ENOENT
                       ? error_set(err, r, MSG(CANNOT_READ_SESSIONS_SYS, "can't read the sessions in /sys: %s"),
                                   strerror(-r))
                       : 0;
}

/*
 * Estimates a session's age from its sysfs entry. sysfs sets an entry's timestamp when the entry is first looked up, so
 * the session is at least that old.
 */
bool session_entry_is_new(const Target *t, int dir, const char *name)
{
        struct stat st;

        return !t->host->root[0] && fstatat(dir, name, &st, 0) == 0 && labs(time(NULL) - st.st_ctime) < NEW_SESSION_S;
}

const Session *sessions_find(const Sessions *sessions, const char *portal)
{
        const Session *found = NULL;

        VEC_EACH (s, sessions) {
                bool is_match = !portal || str_eq(s->portal.text, portal);

                if (is_match && (!found || s->is_live))
                        found = s;
        }
        return found;
}
