/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cache has its own subscription to clusterfs's change notifications, so that any thread can process them without
 * the event loop. The mutex is never held during a call on the file system.
 */
#include "cluster/file-cache.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/macro.h"
#include "base/strmap.h"
#include "cluster/watch.h"

#define VERSION_MAX (1u << 20)
#define SEEN_SUFFIX "/."

/*
 * A cache entry. It holds a file's content, a file's status (FsSeen), or a directory's names, each terminated by a NUL.
 */
typedef struct Entry {
        StrMapEntry by_key;
        LIST_ENTRY(Entry) others;
        /* the path in the cluster directory, followed by SEEN_SUFFIX for an FsSeen or by "/" for a listing */
        char *key;
        char *data; /* NULL if the file does not exist */
        size_t len;
} Entry;

static struct {
        pthread_mutex_t mutex;
        char *cluster, *socket;
        int fd;
        bool is_subscribed; /* clusterfs has confirmed the subscription */
        uint64_t n_changes;
        StrMap by_key;
        LIST_HEAD(, Entry) all;
} cache = { PTHREAD_MUTEX_INITIALIZER, .fd = -EBADF };

static _Thread_local enum { SCAN_NONE, SCAN_DIRECT, SCAN_CACHED } this_scan;

/* --- dropping entries when clusterfs reports changes; the caller holds the mutex */

static void drop(Entry *e)
{
        if (!e)
                return;
        strmap_remove(&cache.by_key, &e->by_key);
        LIST_REMOVE(e, others);
        free(e->key);
        free(e->data);
        free(e);
}

static void drop_all(void)
{
        for (Entry *next, *e = LIST_FIRST(&cache.all); e; e = next) {
                next = LIST_NEXT(e, others);
                drop(e);
        }
        cache.n_changes++;
}

static void drop_changed(void *userdata, const char *path)
{
        AUTO(freep) char *key = NULL;

        (void) userdata;
        cache.is_subscribed |= !path;
        cache.n_changes++;
        if (!path) {
                drop_all();
                return;
        }
        key = xasprintf("%s" SEEN_SUFFIX, path);
        drop(strmap_get(&cache.by_key, path));
        drop(strmap_get(&cache.by_key, key));
        key[strlen(path) + 1] = '\0';
        drop(strmap_get(&cache.by_key, key));
        key[strrchr(path, '/') ? strrchr(path, '/') - path + 1 : 0] = '\0';
        drop(strmap_get(&cache.by_key, key));
}

static void unsubscribe(void)
{
        if (cache.fd >= 0)
                (void) close(cache.fd);
        cache.fd = -EBADF;
        cache.is_subscribed = false;
        drop_all();
}

static void take_reports(void)
{
        int r = cache.fd >= 0;

        while (r > 0)
                r = watch_receive(cache.fd, drop_changed, NULL);
        if (r < 0)
                unsubscribe();
}

/*
 * Subscribes to changes and asks for a confirmation, because clusterfs reports nothing until it has accepted the
 * connection. An older clusterfs never confirms.
 */
static void subscribe(void)
{
        static const char request[] = "{\"confirm\":true}";

        if (cache.fd >= 0 || !cache.socket || !guard_covers(cache.cluster))
                return;
        cache.fd = watch_connect(cache.socket);
        if (cache.fd >= 0 && send(cache.fd, request, strlen(request), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
                unsubscribe();
}

/* --- opening the cache, and beginning and ending the scans during which a thread uses it */

int file_cache_open(const char *cluster, const char *socket)
{
        (void) pthread_mutex_lock(&cache.mutex);
        str_assign(&cache.cluster, cluster);
        str_assign(&cache.socket, socket);
        (void) pthread_mutex_unlock(&cache.mutex);
        return 0;
}

void file_cache_close(void)
{
        (void) pthread_mutex_lock(&cache.mutex);
        unsubscribe();
        strmap_deinit(&cache.by_key);
        free(TAKE(cache.cluster));
        free(TAKE(cache.socket));
        (void) pthread_mutex_unlock(&cache.mutex);
}

void file_cache_follow(void)
{
        (void) pthread_mutex_lock(&cache.mutex);
        take_reports();
        (void) pthread_mutex_unlock(&cache.mutex);
}

FileScan file_scan_begin_unchecked(void)
{
        if (this_scan != SCAN_NONE)
                return (FileScan) { false };
        (void) pthread_mutex_lock(&cache.mutex);
        take_reports();
        subscribe();
        this_scan = cache.fd >= 0 ? SCAN_CACHED : SCAN_DIRECT;
        (void) pthread_mutex_unlock(&cache.mutex);
        return (FileScan) { true };
}

/*
 * Begins a series of cached reads (a scan). It reads one file to check that clusterfs answers, because a hung clusterfs
 * sends no notifications, and the cache would wrongly seem current.
 */
FileScan file_scan_begin(void)
{
        AUTO(freep) char *probe = NULL, *text = NULL;
        FileScan scan = file_scan_begin_unchecked();

        if (!scan.is_outermost || this_scan != SCAN_CACHED)
                return scan;
        (void) pthread_mutex_lock(&cache.mutex);
        if (cache.cluster)
                probe = xasprintf("%s/.version", cache.cluster);
        (void) pthread_mutex_unlock(&cache.mutex);
        if (!probe || fs_read_file(probe, VERSION_MAX, &text, NULL) < 0)
                this_scan = SCAN_DIRECT;
        file_cache_follow();
        return scan;
}

FileScan file_scan_begin_uncached(void)
{
        if (this_scan != SCAN_NONE)
                return (FileScan) { false };
        this_scan = SCAN_DIRECT;
        return (FileScan) { true };
}

void file_scan_end(FileScan *scan)
{
        if (scan->is_outermost)
                this_scan = SCAN_NONE;
}

/* --- reading files and directories through the cache */

typedef struct Lookup {
        char *key; /* NULL if the cache is not used */
        uint64_t n_changes;
} Lookup;

static void lookup_deinit(Lookup *l)
{
        free(l->key);
}

static char *copy_data(const char *data, size_t len)
{
        char *copy = calloc(1, len + 1);

        return copy && len > 0 ? memcpy(copy, data, len) : copy;
}

/* Copies an entry from the cache. Returns 0, -ENOENT, -ENOMEM, or 1 if the file has to be read. */
static int cache_get(const char *path, const char *suffix, Lookup *l, char **ret, size_t *ret_len)
{
        const char *name;
        const Entry *e;
        int r = 1;

        if (this_scan != SCAN_CACHED)
                return r;
        (void) pthread_mutex_lock(&cache.mutex);
        name = cache.is_subscribed ? str_skip(path, cache.cluster) : NULL;
        if (name && name[0] == '/')
                l->key = xasprintf("%s%s", name + 1, suffix);
        l->n_changes = cache.n_changes;
        e = strmap_get(&cache.by_key, l->key);
        if (e) {
                *ret_len = e->len;
                if (e->data) {
                        *ret = copy_data(e->data, e->len);
                        r = *ret ? 0 : -ENOMEM;
                } else {
                        r = -ENOENT;
                }
        }
        (void) pthread_mutex_unlock(&cache.mutex);
        return r;
}

/*
 * Caches the result of a read, unless another thread has meanwhile processed a change notification that may concern
 * this file.
 */
static void cache_put(Lookup *l, int result, const char *data, size_t len)
{
        Entry *e;

        if (!l->key || (result < 0 && result != -ENOENT))
                return;
        (void) pthread_mutex_lock(&cache.mutex);
        e = l->n_changes == cache.n_changes && !strmap_get(&cache.by_key, l->key) ? xcalloc(1, sizeof(*e)) : NULL;
        if (e) {
                *e = (Entry) { .key = TAKE(l->key), .data = result < 0 ? NULL : copy_data(data, len), .len = len };
                strmap_add(&cache.by_key, &e->by_key, e->key, e);
                LIST_INSERT_HEAD(&cache.all, e, others);
                if (result >= 0 && !e->data)
                        drop(e);
        }
        (void) pthread_mutex_unlock(&cache.mutex);
}

int file_cache_read(const char *path, size_t max, char **ret, size_t *ret_len)
{
        AUTO(lookup_deinit) Lookup l = { 0 };
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r = cache_get(path, "", &l, &text, &len);

        if (r > 0) {
                r = fs_read_file(path, max, &text, &len);
                cache_put(&l, r, text, len);
        }
        if (r < 0 || len > max) {
                if (r < 0)
                        return r;
                return -EFBIG;
        }
        *ret = TAKE(text);
        if (ret_len)
                *ret_len = len;
        return 0;
}

static int list(int (*list_dir)(const char *path, StrList *ret), const char *path, StrList *ret)
{
        AUTO(strbuf_deinit) StrBuf joined = STRBUF_INIT;
        AUTO(lookup_deinit) Lookup l = { 0 };
        AUTO(freep) char *names = NULL;
        size_t len = 0, first = ret->n;
        int r = cache_get(path, "/", &l, &names, &len);

        for (size_t at = 0; r == 0 && at < len; at += strlen(names + at) + 1)
                strlist_append(ret, names + at);
        if (r <= 0)
                return r;
        r = list_dir(path, ret);
        for (size_t i = first; l.key && i < ret->n; i++)
                strbuf_add(&joined, ret->items[i], strlen(ret->items[i]) + 1);
        cache_put(&l, strbuf_error(&joined) ?: r, joined.data, joined.len);
        return r;
}

int file_cache_list(const char *path, StrList *ret)
{
        return list(fs_list_dir, path, ret);
}

int file_cache_glance_dir(const char *path, StrList *ret)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();

        return list(fs_glance_dir, path, ret);
}

int file_cache_glance(const char *path, FsSeen *ret)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO(lookup_deinit) Lookup l = { 0 };
        AUTO(freep) char *seen = NULL;
        size_t len = 0;
        int r = cache_get(path, SEEN_SUFFIX, &l, &seen, &len);

        if (r == 0)
                (void) memcpy(ret, seen, sizeof(*ret));
        if (r <= 0)
                return r;
        r = fs_glance(path, ret);
        cache_put(&l, r, (const char *) ret, sizeof(*ret));
        return r;
}
