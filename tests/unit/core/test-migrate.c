/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the migration of a guest's disks and its recovery. The handover of each volume is faked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "core/volume/migrate.h"
#include "core/volume/records.h"
#include "core/volume/volume.h"
#include "tests/unit/core/storages.h"

#define DISK(n) "all:100/vm-100-disk-" n ".raw"
#define PREPARE(n) "prepare " DISK(n) " to n2\n"
#define ABORT(n) "abort " DISK(n) " to n2\n"

static MigrateCall call;
static const char *renewed;    /* the volume that already had a migration ticket */
static const char *tickets[4]; /* the volumes whose migration tickets the recovery finds */
/* the volume whose migration ticket needs no action from this node */
static const char *waits;
static enum { LOOK_WELL, LOOK_FAILS, LOOK_NEWS } how; /* What happens when the recovery reads the migration tickets. */

/* --- fakes for the functions that a migration calls */

void __wrap_volume_call(Core *c, const VolumeCall *v, reply_fn fn, void *userdata);
void __wrap_volume_call(Core *c, const VolumeCall *v, reply_fn fn, void *userdata)
{
        const char *step = json_get_string(v->args, "step"), *target = json_get_string(v->args, "target");
        AUTO(freep) char *volid = NULL, *json = NULL;

        if (v->op != VOLUME_HANDOVER || str_printf(&volid, "%s:%s", v->storage, v->volname) < 0 ||
            str_printf(&json, "{\"volume\":\"%s\",\"state\":\"%s\",\"renewed\":%d}", volid,
                       str_eq(step, "prepare") ? "prepared" : "done", str_eq(volid, renewed)) < 0)
                abort();
        if (how == LOOK_NEWS)
                recovery_background_task.on_event(c, &(BackgroundEvent) { WAKE_ON_MEMBERS });
        how = LOOK_WELL;
        play_reply(fn, userdata, json, "%s %s to %s", step, volid, target ? target : "-");
}

int __wrap_ticket_list(const Paths *p, StrList *ret);
int __wrap_ticket_list(const Paths *p, StrList *ret)
{
        (void) p;
        if (how == LOOK_FAILS) {
                how = LOOK_WELL;
                return -EIO;
        }
        for (const char **t = tickets; *t; t++)
                if (strlist_adds(ret, *t) < 0)
                        abort();
        return 0;
}

static int read_nothing(Core *c, void *data, struct storaged_error *err)
{
        (void) c, (void) data, (void) err;
        return 0;
}

/*
 * Fakes reading a volume's lease. If the volume has a migration ticket but no lease, any node has to drop that ticket.
 */
int __wrap_job_read_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
int __wrap_job_read_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        (void) job_in_io_thread(j, read_nothing, NULL, err);
        if (str_eq(volid, "unreadable"))
                return error_set(err, -EBADMSG, "can't be read");
        *ret = calloc(1, sizeof(**ret));
        if (!*ret)
                abort();
        (void) snprintf((*ret)->volid, sizeof((*ret)->volid), "%s", volid);
        (*ret)->ticket.state = str_eq(volid, waits) ? TICKET_NONE : TICKET_PREPARED;
        return 0;
}

int __wrap_job_recall_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
int __wrap_job_recall_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        return __wrap_job_read_lease(j, volid, ret, err);
}

/* --- tests of preparing and committing a migration */

static void prepare(Core *c)
{
        static const char conf[] =
                "scsi0: " DISK("0") ",size=1G\nscsi1: s1:100/vm-100-disk-9.raw\nscsi2: " DISK("1") "\n";
        AUTO(freep) char *dir = NULL, *path = NULL;

        prepare_storages(c);
        if (str_printf(&dir, "%s/nodes/n1/qemu-server", c->paths.cluster) < 0 ||
            str_printf(&path, "%s/100.conf", dir) < 0)
                abort();
        if (fs_mkdir_p(dir, 0755) < 0 || fs_write_atomic(path, conf, strlen(conf), 0644) < 0)
                abort();
}

static int setup(void **state)
{
        (void) play_setup(state);
        prepare(&play->core);
        call = (MigrateCall) { .vmid = 100, .target = "n2" };
        renewed = waits = NULL;
        tickets[0] = tickets[1] = NULL;
        how = LOOK_WELL;
        return 0;
}

static void begin(Core *c)
{
        migrate_call(c, &call, play_on_end, NULL);
}

static void run(const char *calls, const char *text)
{
        play_run(begin);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
        if (!strstr(play->text, text))
                fail_msg("'%s' is not in '%s'", text, play->text);
}

static void disks_of_a_guest(void **state)
{
        static const char *const states[] = { "prepared", "local", "prepared" };

        (void) state;
        run(PREPARE("0") PREPARE("1"), "");
        assert_int_equal(play->code, 0);
        assert_int_equal(json_object_array_length(play->result), 3);
        for (size_t i = 0; i < 3; i++)
                assert_string_equal(json_get_string(json_object_array_get_idx(play->result, i), "state"), states[i]);
}

static void one_volume(void **state)
{
        (void) state;
        call = (MigrateCall) { .op = MIGRATE_COMMIT, .volume = "s1:100/vm-100-disk-9.raw" };
        /* A volume that the request names explicitly is handed over even if its storage is not shared. */
        run("commit s1:100/vm-100-disk-9.raw to -\n", "");
        assert_int_equal(json_object_array_length(play->result), 1);
}

static void unknown_guest(void **state)
{
        (void) state;
        call.vmid = 101;
        run("", "guest 101 has no configuration");
        assert_int_equal(play->code, -ENOENT);
}

static void failed_prepare_is_taken_back(void **state)
{
        (void) state;
        play->fails[0] = "prepare " DISK("1");
        run(PREPARE("0") PREPARE("1") ABORT("0"), "played");
}

static void renewed_ticket_is_kept(void **state)
{
        (void) state;
        renewed = DISK("0");
        play->fails[0] = "prepare " DISK("1");
        run(PREPARE("0") PREPARE("1"), "played");
}

static void failed_commit(void **state)
{
        (void) state;
        call.op = MIGRATE_COMMIT;
        play->fails[0] = "commit " DISK("0");
        run("commit " DISK("0") " to n2\n", "played");
}

/*
 * Checks that a shutdown of storaged does not abort the migration of a prepared volume. No abort is needed, because the
 * volume's migration ticket says how to continue.
 */
static void check_end(Core *c)
{
        (void) c;
        assert_null(strstr(play->calls.data ? play->calls.data : "", "abort"));
        assert_int_equal(play->code, play->cut_at == 7 ? 0 : -ECANCELED);
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        call = (MigrateCall) { .vmid = 100, .target = "n2" };
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_end), 7);
}

/* --- tests of the recovery of leftover migration tickets */

/*
 * Runs the recovery of migration tickets until it waits for its timer, and checks that it has made the expected
 * `calls`.
 */
static void recover(const char *calls)
{
        Core *c = &play->core;

        strbuf_deinit(&play->calls);
        if (!c->recovery)
                assert_int_equal(recovery_new(&c->recovery, c), 0);
        recovery_background_task.on_event(c, &(BackgroundEvent) { WAKE_ON_MEMBERS });
        while (sd_event_run(c->event, 0) > 0)
                ;
        if (c->is_stopping)
                jobs_end(c);
        assert_int_equal(c->n_jobs, 0);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
}

static int teardown(void **state)
{
        while (sd_event_run(play->core.event, 0) > 0) /* delivers late answers */
                ;
        play->core.recovery = recovery_free(play->core.recovery);
        return play_teardown(state);
}

#define RECOVER(n) "recover " DISK(n) " to -\n"

static void only_what_is_asked_of_this_node(void **state)
{
        (void) state;
        tickets[0] = DISK("0");
        tickets[1] = "unreadable";
        tickets[2] = DISK("1");
        waits = DISK("0");
        recover(RECOVER("1"));
        tickets[0] = NULL;
        recover("");
}

static void one_failure_keeps_nobody_waiting(void **state)
{
        (void) state;
        tickets[0] = DISK("0");
        tickets[1] = DISK("1");
        tickets[2] = NULL;
        play->fails[0] = "recover " DISK("0");
        recover(RECOVER("0") RECOVER("1"));
}

/* If a migration ticket changes while the recovery runs, the recovery runs again at once and sees the change. */
static void news_while_it_runs(void **state)
{
        (void) state;
        tickets[0] = DISK("0");
        how = LOOK_NEWS;
        recover(RECOVER("0") RECOVER("0"));
}

static void looks_again_later(void **state)
{
        const uint64_t end = now_usec() + 30 * USEC_PER_SEC;

        (void) state;
        tickets[0] = DISK("0");
        how = LOOK_FAILS;
        recover("");
        while (!play->calls.data && now_usec() < end)
                assert_true(sd_event_run(play->core.event, USEC_PER_SEC) >= 0);
        assert_string_equal(play->calls.data, RECOVER("0"));
}

/* Interrupts the recovery while it reads the migration tickets, and before and after the first answer. */
static void recovery_cut_off(void **state)
{
        for (unsigned at = 1; at <= 5; at++) {
                (void) setup(state);
                tickets[0] = DISK("0");
                tickets[1] = DISK("1");
                play->cut = PLAY_END;
                play->cut_at = at;
                recover(at <= 3 ? "" : RECOVER("0"));
                assert_true(play->core.is_stopping);
                (void) teardown(state);
        }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(disks_of_a_guest),
                TEST(one_volume),
                TEST(unknown_guest),
                TEST(failed_prepare_is_taken_back),
                TEST(renewed_ticket_is_kept),
                TEST(failed_commit),
                cmocka_unit_test(cut_off_at_every_wait),
                TEST(only_what_is_asked_of_this_node),
                TEST(one_failure_keeps_nobody_waiting),
                TEST(news_while_it_runs),
                TEST(looks_again_later),
                cmocka_unit_test(recovery_cut_off),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
