/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An array works on a request before it answers the ones behind it, and sysfs does not tell how fast it zeroes. So only
 * one request runs at a time, and its size follows the time that the last one has taken.
 *
 * Linux promises zeroes after each request that succeeds. But an array may unmap only whole units, and ignore the rest.
 * So both ends of each step are read back.
 */
#include "lvm/zero.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/blockdev.h"
#include "base/clock.h"
#include "base/try.h"

#define STEP_USEC (100 * USEC_PER_MSEC)
#define SAMPLE_BYTES 4096

uint64_t zero_choose_step(uint64_t step, uint64_t usec, uint64_t step_max)
{
        if (usec > STEP_USEC)
                step /= 2;
        else if (usec < STEP_USEC / 2)
                step *= 2;
        return MAX(ZERO_STEP_MIN, MIN(step, step_max));
}

static int check_sample(int fd, uint64_t offset, size_t n)
{
        static const char zeroes[SAMPLE_BYTES];
        static _Alignas(SAMPLE_BYTES) char sample[SAMPLE_BYTES];
        const ssize_t n_read = pread(fd, sample, n, (off_t) offset);

        if (n_read != (ssize_t) n)
                return n_read < 0 ? -errno : -EIO;
        return memcmp(sample, zeroes, n) == 0 ? 0 : -EILSEQ;
}

static int check_ends(int fd, uint64_t offset, uint64_t bytes)
{
        const size_t n = MIN(bytes, SAMPLE_BYTES);

        TRY(check_sample(fd, offset, n));
        return check_sample(fd, offset + bytes - n, n);
}

static int zero_in_steps(const Zeroing *z, bool may_unmap)
{
        uint64_t step = ZERO_STEP_MIN;

        for (uint64_t done = 0; done < z->bytes;) {
                const uint64_t n = MIN(step, z->bytes - done), begin = now_usec();

                TRY(blockdev_zero(z->fd, done, n, may_unmap));
                step = zero_choose_step(step, now_usec() - begin, z->step_max);
                TRY(check_ends(z->fd, done, n));
                done += n;
                if (z->progress(z->handle, done, z->bytes) != 0)
                        return -ECANCELED;
        }
        return fsync(z->fd) < 0 ? -errno : 0;
}

int zero_device(const Zeroing *z)
{
        const int r = zero_in_steps(z, true);

        /* The samples of the earlier steps may have been zero by chance, so begin again. */
        return r == -EILSEQ ? zero_in_steps(z, false) : r;
}
