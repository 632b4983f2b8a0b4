/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements fibers: allocates their stacks, and switches between them with swapcontext(3).
 *
 * Waking a fiber only enables its deferred event source. So a fiber always runs directly from the event loop, and never
 * inside another callback.
 *
 * Below each stack lies inaccessible memory that is larger than any stack frame. So an overflow crashes the daemon at
 * once instead of overwriting other memory.
 *
 * tools/gdb-fibers.py shows where fibers wait.
 */
#include "core/job/fiber.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <ucontext.h>

#include <storaged/cleanup.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#else
#define ASAN_UNPOISON_MEMORY_REGION(start, size) ((void) (start), (void) (size))
#define __sanitizer_start_switch_fiber(keep, stack, size) ((void) (keep), (void) (stack), (void) (size))
#define __sanitizer_finish_switch_fiber(keep, stack, size) ((void) (keep), (void) (stack), (void) (size))
#endif
#if __has_include(<valgrind/valgrind.h>)
#include <valgrind/valgrind.h>
#else
#define VALGRIND_STACK_REGISTER(start, end) 0
#define VALGRIND_STACK_DEREGISTER(id) ((void) (id))
#endif

#define GUARD_SIZE (64u << 10)
#define MAP_SIZE (GUARD_SIZE + FIBER_STACK_SIZE)
#define PATTERN 0xa5

/* What AddressSanitizer has to be told about a stack when it is left and entered. */
typedef struct Stack {
        const void *bottom;
        size_t size;
        void *kept;
} Stack;

struct Fiber {
        TAILQ_ENTRY(Fiber) entry;
        ucontext_t self, loop;
        Stack own, loops;
        char *map;
        sd_event_source *turn;
        void (*run)(void *userdata);
        void (*ended)(void *userdata);
        void *userdata;
        unsigned valgrind_id;
        bool is_woken, is_over;
};

static TAILQ_HEAD(, Fiber) fibers = TAILQ_HEAD_INITIALIZER(fibers); /* for gdb */
static Fiber *current;
/* Stacks are reused, because mapping a new one would cost a short job more than its own work. */
static char *spares[FIBER_SPARES_MAX];
static size_t n_spares;

Fiber *fiber_current(void)
{
        return current;
}

/* Built with -DFIBER_MEASURE, storaged logs the deepest use of a stack. */
static void measure(const Fiber *f)
{
#ifdef FIBER_MEASURE
        static size_t deepest;
        size_t untouched = GUARD_SIZE;

        while (untouched < MAP_SIZE && (unsigned char) f->map[untouched] == PATTERN)
                untouched++;
        if (MAP_SIZE - untouched > deepest) {
                deepest = MAP_SIZE - untouched;
                log_info("a fiber used %zu bytes of its stack", deepest);
        }
#else
        (void) f;
#endif
}

static int map_stack(char **ret)
{
        char *map;
        int r;

        if (n_spares > 0) {
                *ret = spares[--n_spares];
                /* The outermost frames of the last fiber have never returned, so their red zones are still marked. */
                ASAN_UNPOISON_MEMORY_REGION(*ret + GUARD_SIZE, FIBER_STACK_SIZE);
                return 0;
        }
        map = mmap(NULL, MAP_SIZE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
        if (map == MAP_FAILED)
                return -errno;
        if (mprotect(map + GUARD_SIZE, FIBER_STACK_SIZE, PROT_READ | PROT_WRITE) < 0) {
                r = -errno;
                (void) munmap(map, MAP_SIZE);
                return r;
        }
        *ret = map;
        return 0;
}

static void release_stack(char *map)
{
        if (n_spares < FIBER_SPARES_MAX)
                spares[n_spares++] = map;
        else
                (void) munmap(map, MAP_SIZE);
}

static Fiber *fiber_free(Fiber *f)
{
        (void) sd_event_source_disable_unref(f->turn);
        if (f->valgrind_id)
                VALGRIND_STACK_DEREGISTER(f->valgrind_id);
        if (f->map)
                release_stack(f->map);
        free(f);
        return NULL;
}
DEFINE_CLEANUP(Fiber *, fiber_free)

/* Switches from the fiber to the event loop's stack. If the fiber has finished, this call never returns. */
static void fiber_leave(Fiber *f)
{
        __sanitizer_start_switch_fiber(f->is_over ? NULL : &f->own.kept, f->loops.bottom, f->loops.size);
        (void) swapcontext(&f->self, &f->loop);
        __sanitizer_finish_switch_fiber(f->own.kept, &f->loops.bottom, &f->loops.size);
}

static void fiber_main(void)
{
        Fiber *f = current;

        __sanitizer_finish_switch_fiber(NULL, &f->loops.bottom, &f->loops.size);
        f->run(f->userdata);
        f->is_over = true;
        fiber_leave(f);
}

static void fiber_run(Fiber *f)
{
        void (*ended)(void *userdata) = f->ended;
        void *userdata = f->userdata;

        assert(!current);
        (void) sd_event_source_set_enabled(f->turn, SD_EVENT_OFF);
        f->is_woken = false;
        current = f;
        __sanitizer_start_switch_fiber(&f->loops.kept, f->own.bottom, f->own.size);
        (void) swapcontext(&f->loop, &f->self);
        __sanitizer_finish_switch_fiber(f->loops.kept, NULL, NULL);
        current = NULL;
        if (!f->is_over)
                return;
        measure(f);
        TAILQ_REMOVE(&fibers, f, entry);
        (void) fiber_free(f);
        ended(userdata);
}

static int on_turn(sd_event_source *source, void *userdata)
{
        (void) source;
        fiber_run(userdata);
        return 0;
}

static Fiber *find_woken(void)
{
        Fiber *f = TAILQ_FIRST(&fibers);

        while (f && !f->is_woken)
                f = TAILQ_NEXT(f, entry);
        return f;
}

void fibers_run(void)
{
        for (Fiber *f = find_woken(); f; f = find_woken())
                fiber_run(f);
}

void fiber_wake(Fiber *f)
{
        int r;

        f->is_woken = true;
        if (f == current)
                return;
        r = sd_event_source_set_enabled(f->turn, SD_EVENT_ONESHOT);
        /* -ESTALE is harmless: the event loop has ended, and fibers_run() will run the fiber. */
        if (r < 0 && r != -ESTALE)
                (void) log_error_errno(r, "can't wake a job: it waits until storaged stops");
}

void fiber_wait(void)
{
        assert(current);
        if (!current->is_woken)
                fiber_leave(current);
        current->is_woken = false;
}

static int stack_new(Fiber *f)
{
        TRY(map_stack(&f->map));
        f->own = (Stack) { .bottom = f->map + GUARD_SIZE, .size = FIBER_STACK_SIZE };
#ifdef FIBER_MEASURE
        (void) memset(f->map + GUARD_SIZE, PATTERN, FIBER_STACK_SIZE);
#endif
        f->valgrind_id = VALGRIND_STACK_REGISTER(f->map + GUARD_SIZE, f->map + MAP_SIZE);
        return 0;
}

int fiber_new(Fiber **ret, sd_event *event, void (*run)(void *userdata), void (*ended)(void *userdata), void *userdata)
{
        AUTO(fiber_freep) Fiber *f = xcalloc(1, sizeof(*f));

        f->run = run;
        f->ended = ended;
        f->userdata = userdata;
        f->is_woken = true;
        TRY(stack_new(f));
        TRY(sd_event_add_defer(event, &f->turn, on_turn, f)); /* the fiber starts in the loop's next iteration */
        if (getcontext(&f->self) < 0)
                return -errno;
        f->self.uc_stack.ss_sp = f->map + GUARD_SIZE;
        f->self.uc_stack.ss_size = FIBER_STACK_SIZE;
        makecontext(&f->self, fiber_main, 0);
        TAILQ_INSERT_TAIL(&fibers, f, entry);
        *ret = TAKE(f);
        return 0;
}
