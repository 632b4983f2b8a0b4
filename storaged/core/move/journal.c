/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal of a move is on the node, not in the cluster directory: a guest must get its disk back without quorum. */
#include "core/move/parts.h"

#include <sys/random.h>

#include "base/fs.h"
#include "core/move/driver.h"
#include "core/volume/lease.h"
#include "wire/volname.h"

#define JOURNAL_VERSION 1
#define JOURNAL_SIZE_MAX (4u << 20)

static LIST_HEAD(, Move) moves;

Move *move_free(Move *m)
{
        if (!m)
                return NULL;
        LIST_REMOVE(m, entry);
        (void) limit_free(m->limit);
        json_object_put(m->journal);
        free(m->path);
        free(m);
        return NULL;
}

static int move_wrap(const char *path, json_object *journal, Move **ret)
{
        AUTO(freep) char *copy = strdup(path);
        Move *m = copy && journal ? calloc(1, sizeof(*m)) : NULL;

        if (!m)
                return -ENOMEM;
        *m = (Move) { .path = TAKE(copy), .journal = json_object_get(journal), .disks = json_get(journal, "disks") };
        LIST_INSERT_HEAD(&moves, m, entry);
        *ret = m;
        return 0;
}

int move_new(Core *c, const MoveSpec *spec, const char *method, Move **ret, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;
        AUTO(freep) char *path = NULL;
        unsigned long long number = 0;
        char id[20];

        if (getrandom(&number, sizeof(number), 0) < 0)
                return error_set(err, -errno, "can't get a random number: %m");
        (void) snprintf(id, sizeof(id), "%012llx", number >> 16);
        journal = TEXTS("id", id, "storage", spec->storage, "method", method, "state", "copying");
        journal = move_with(journal, "version", json_object_new_int(JOURNAL_VERSION));
        journal = move_with(journal, "disks", json_object_new_array());
        if (str_printf(&path, "%s/moves/%s.json", c->paths.lib, id) < 0 || move_wrap(path, journal, ret) < 0)
                return move_check_memory(-ENOMEM, err);
        (*ret)->spec = spec;
        return 0;
}

static bool is_valid(json_object *journal)
{
        json_object *disks = json_get(journal, "disks");
        size_t n = json_count_rows(disks);

        for (size_t i = 0; i < n; i++)
                if (!json_get_string(json_get_row(disks, i), "from") || !json_get_string(json_get_row(disks, i), "id"))
                        return false;
        return n > 0 && n <= MOVE_DISKS_MAX && json_get_int(journal, "version", 0) == JOURNAL_VERSION &&
               json_get_string(journal, "id") && json_get_string(journal, "state");
}

int move_load(const char *path, Move **ret)
{
        AUTO_JSON *journal = NULL;
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r = fs_read_file(path, JOURNAL_SIZE_MAX, &text, &len);

        if (r < 0)
                return r;
        return json_parse(text, len, &journal) >= 0 && is_valid(journal) ? move_wrap(path, journal, ret) : -EBADMSG;
}

static int write_journal(Core *c, void *data, struct storaged_error *err)
{
        const Move *m = data;
        int r = record_write(m->path, m->journal, NULL);

        (void) c;
        return r < 0 ? error_set(err, r, "can't write %s: %s", m->path, fs_strerror(r)) : 0;
}

int move_save(Job *j, Move *m, const char *state, struct storaged_error *err)
{
        int r = move_check_memory(json_add_string(m->journal, "state", state), err);

        return r < 0 ? r : job_aside(j, write_journal, m, err);
}

static int remove_journal(Core *c, void *data, struct storaged_error *err)
{
        const Move *m = data;
        int r = fs_unlink(m->path);

        (void) c;
        return r < 0 ? error_set(err, r, "can't remove %s: %s", m->path, fs_strerror(r)) : 0;
}

int move_remove_journal(Job *j, Move *m, struct storaged_error *err)
{
        return job_aside(j, remove_journal, m, err);
}

const Move *move_find(const char *volid)
{
        json_object *d;
        const Move *m;

        LIST_FOREACH (m, &moves, entry)
                MOVE_EACH_DISK (d, m)
                        if (volid_is_same(json_get_string(d, "from"), volid) ||
                            volid_is_same(json_get_string(d, "to"), volid))
                                return m;
        return NULL;
}
