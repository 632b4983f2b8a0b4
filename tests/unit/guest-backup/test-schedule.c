/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Schedules, when they make a backup due, and the jobs in jobs.cfg. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "modules/guest-backup/job-config.h"
#include "modules/guest-backup/scheduled-backup.h"
#include "wire/json-literal.h"

#define HOUR 3600

static int setup(void **state)
{
        (void) state;
        assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
        tzset();
        return 0;
}

static int64_t utc(const char *text)
{
        struct tm tm = { 0 };

        assert_non_null(strptime(text, "%F %R", &tm));
        return timegm(&tm);
}

static Calendar calendar(const char *text)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Calendar c;

        assert_int_equal(calendar_parse(text, &c, &err), 0);
        return c;
}

static int64_t next(const char *schedule, int64_t after)
{
        const Calendar c = calendar(schedule);

        return calendar_next(&c, after);
}

static void the_forms_of_proxmox_ve_are_understood(void **state)
{
        static const char *const cases[][2] = {
                { "02:00", "2027-01-05 01:00" },
                { "02:00 UTC", "2027-01-05 02:00" },
                { "*/15", "2027-01-04 09:15" },
                { "*/2:00", "2027-01-04 11:00" },
                { "2,22:30", "2027-01-04 21:30" },
                { "mon..fri 7..18:00/15", "2027-01-04 09:15" },
                { "sat", "2027-01-08 23:00" },
                { "Sunday 01:00", "2027-01-10 00:00" },
                { "sat..mon 21:00", "2027-01-04 20:00" },
                { "sat *-1..7 15:00", "2027-02-06 14:00" },
                { "02-29", "2028-02-28 23:00" },
                { "2027-07-01 12:00", "2027-07-01 10:00" },
                { "hourly", "2027-01-04 10:00" },
                { "weekly", "2027-01-10 23:00" },
                { "monthly", "2027-01-31 23:00" },
                { "yearly", "2027-12-31 23:00" },
        };
        const int64_t monday = utc("2027-01-04 09:00");

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++)
                assert_int_equal(next(cases[i][0], monday), utc(cases[i][1]));
        assert_int_equal(next("2020-01-01", monday), CALENDAR_NEVER);
}

static void other_schedules_are_refused(void **state)
{
        static const char *const texts[] = { "",      "UTC",   "24:00",     "2:60",    "*/0", "5..1",
                                             "02-30", "month", "02:00 mon", "1:2:3:4", "1,",  "1-2-3-4" };
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                assert_int_equal(calendar_parse(texts[i], &(Calendar) { 0 }, &err), -EINVAL);
}

static void a_change_of_summer_time_leaves_one_run_a_day(void **state)
{
        static const char *const eves[] = { "2027-03-27 12:00", "2027-10-30 12:00" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(eves); i++) {
                const int64_t noon = utc(eves[i]), first = next("02:30", noon);

                assert_in_range(first, noon + 12 * HOUR, noon + 14 * HOUR);
                assert_in_range(next("02:30", first + 60), noon + 36 * HOUR, noon + 38 * HOUR);
        }
}

static enum scheduled_backup_state judge(ScheduledBackup *d, const char *now)
{
        const Calendar c = calendar("02:00 UTC");

        scheduled_backup_judge(d, &c, 6 * HOUR, utc(now));
        return d->state;
}

static void a_backup_is_due_after_its_time_and_overdue_after_the_grace(void **state)
{
        ScheduledBackup d = { .is_listed = true,
                              .newest = utc("2027-01-03 02:00"),
                              .watched_since = utc("2027-01-04 07:00") };

        (void) state;
        assert_int_equal(judge(&d, "2027-01-04 01:59"), SCHEDULED_CURRENT);
        assert_int_equal(judge(&d, "2027-01-04 02:00"), SCHEDULED_DUE);
        assert_int_equal(judge(&d, "2027-01-04 08:00"), SCHEDULED_OVERDUE);
        d.newest = 0;
        assert_int_equal(judge(&d, "2027-01-04 08:00"), SCHEDULED_DUE);
        assert_int_equal(judge(&d, "2027-01-04 13:00"), SCHEDULED_OVERDUE);
        d.is_listed = false;
        assert_int_equal(judge(&d, "2027-01-04 13:00"), SCHEDULED_UNKNOWN);
        assert_int_equal(judge(&d, "2027-01-05 08:00"), SCHEDULED_OVERDUE);
}

static void only_a_failure_makes_a_backup_overdue_at_once(void **state)
{
        AUTO(scheduled_backup_deinit) ScheduledBackup d = { .is_listed = true, .newest = utc("2027-01-03 02:00") };

        (void) state;
        scheduled_backup_note_attempt(&d, -EBUSY, "busy", 0);
        assert_int_equal(judge(&d, "2027-01-04 02:01"), SCHEDULED_DUE);
        scheduled_backup_note_attempt(&d, -ENOSPC, "full", 0);
        assert_int_equal(judge(&d, "2027-01-04 02:01"), SCHEDULED_OVERDUE);
        assert_int_equal(d.not_before_usec, 300 * USEC_PER_SEC);
        for (int i = 0; i < 100; i++)
                scheduled_backup_note_attempt(&d, -ENOSPC, "full", 0);
        assert_int_equal(d.not_before_usec, HOUR * USEC_PER_SEC);
        d.newest = utc("2027-01-04 02:02");
        assert_int_equal(judge(&d, "2027-01-04 02:03"), SCHEDULED_CURRENT);
        assert_null(d.reason);
}

#define FOREIGN "realm-sync: ldap\n\tschedule daily\n\n"
#define NIGHT "vzdump: night\n\tschedule 02:00\n\tstorage nas\n\tall 1\n\texclude db, old one\n\tmode snapshot\n"

static void a_job_selects_guests_and_disks(void **state)
{
        static const char text[] = FOREIGN NIGHT "\texclude-disks web:vdb,U:vdc,db:vda\n\nvzdump: bad\n\tall 1\n";
        AUTO(backup_jobs_deinit) BackupJobs jobs = { 0 };
        AUTO(freep) char *slots = NULL;

        (void) state;
        assert_int_equal(backup_jobs_parse(text, strlen(text), &jobs, NULL), 0);
        assert_int_equal(jobs.n, 2);
        assert_true(backup_job_selects(&jobs.items[0], "web", "U", "n1"));
        assert_false(backup_job_selects(&jobs.items[0], "old one", "V", "n1"));
        slots = backup_job_list_excluded_disks(&jobs.items[0], "web", "U");
        assert_string_equal(slots, "vdb,vdc");
        assert_non_null(jobs.items[1].error);
        assert_false(backup_job_selects(&jobs.items[1], "web", "U", "n1"));
}

static int edit(enum backup_job_op op, const char *id, const char *schedule, StrBuf *to)
{
        AUTO_JSON *pairs = JSON_OBJECT(J_STRING("schedule", schedule));
        struct storaged_error err = STORAGED_ERROR_INIT;

        strbuf_deinit(to);
        *to = (StrBuf) STRBUF_INIT;
        return backup_jobs_edit(&(BackupJobEdit) { op, id, pairs }, FOREIGN NIGHT, strlen(FOREIGN NIGHT), to, &err);
}

static void an_edit_keeps_what_it_does_not_know(void **state)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        (void) state;
        assert_int_equal(edit(BACKUP_JOB_SET, "night", "03:00", &text), 0);
        assert_non_null(str_skip(text.data, FOREIGN));
        assert_non_null(strstr(text.data, "\tmode snapshot\n\tschedule 03:00\n"));
        assert_int_equal(edit(BACKUP_JOB_SET, "night", "never", &text), -EINVAL);
        assert_int_equal(edit(BACKUP_JOB_ADD, "ldap", "03:00", &text), -EEXIST);
        assert_int_equal(edit(BACKUP_JOB_REMOVE, "ldap", NULL, &text), -ENOENT);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_forms_of_proxmox_ve_are_understood),
                cmocka_unit_test(other_schedules_are_refused),
                cmocka_unit_test(a_change_of_summer_time_leaves_one_run_a_day),
                cmocka_unit_test(a_backup_is_due_after_its_time_and_overdue_after_the_grace),
                cmocka_unit_test(only_a_failure_makes_a_backup_overdue_at_once),
                cmocka_unit_test(a_job_selects_guests_and_disks),
                cmocka_unit_test(an_edit_keeps_what_it_does_not_know),
        };

        return cmocka_run_group_tests(tests, setup, NULL);
}
