/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/config/oversize.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>

#include "base/message.h"
#include "base/str.h"

#define FILES_MAX 32 /* how many oversized files can be listed at the same time */

typedef struct Reading {
        char file[128];
        size_t exceeded_limit; /* 0: the file was not too large */
} Reading;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static Reading readings[FILES_MAX];

static int describe(const Reading *reading, struct storaged_error *err)
{
        if (reading->exceeded_limit == 0)
                return 0;
        return error_set(err, -EFBIG,
                         MSG(LARGER_THAN_LIMIT_KIB,
                             "%s is larger than the limit of %zu KiB: shorten it, or restore it from a backup"),
                         reading->file, reading->exceeded_limit >> 10);
}

/* The file's entry, or else an unused one; NULL if there is neither. */
static Reading *find_entry(const char *file)
{
        Reading *unused = NULL;

        for (size_t i = 0; i < FILES_MAX; i++) {
                if (readings[i].exceeded_limit == 0)
                        unused = &readings[i];
                else if (str_eq(readings[i].file, file))
                        return &readings[i];
        }
        return unused;
}

int oversize_note(const char *file, int result, size_t limit, struct storaged_error *err)
{
        Reading reading = { .exceeded_limit = result == -EFBIG ? limit : 0 }, *entry;

        (void) snprintf(reading.file, sizeof(reading.file), "%s", file);
        (void) pthread_mutex_lock(&mutex);
        entry = find_entry(reading.file);
        if (entry)
                *entry = reading;
        (void) pthread_mutex_unlock(&mutex);
        return describe(&reading, err);
}

void oversize_each(void (*fn)(void *userdata, const char *file, const char *message), void *userdata)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        (void) pthread_mutex_lock(&mutex);
        for (size_t i = 0; i < FILES_MAX; i++)
                if (describe(&readings[i], &why) < 0)
                        fn(userdata, readings[i].file, why.text);
        (void) pthread_mutex_unlock(&mutex);
}
