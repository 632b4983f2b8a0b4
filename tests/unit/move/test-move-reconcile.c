/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: upgrades */
/* Tests finishing or undoing a move, from each state that a crash can leave, and with a failure at each call. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "modules/guest/agent.h"
#include "modules/move/parts.h"
#include "modules/move/record-kinds.h"
#include "tests/unit/core/play.h"

#define FROM "aa:vm-100-disk-0"
#define TO "bb:vm-100-disk-0"

/* The simulated state outside storaged: the guest's configuration, both volumes and the journal. */
typedef struct World {
        enum guest_names config;
        const char *from_mark, *to_mark;
        bool is_from_active, is_to_active, has_target, has_journal;
} World;

static World world;
static Move *move;

static bool is_source(const char *volid)
{
        MOVE_EACH_DISK (d, move)
                if (str_eq(volid, d->from))
                        return true;
        return false;
}

static const char **mark_of(const char *volid)
{
        return is_source(volid) ? &world.from_mark : &world.to_mark;
}

int __wrap_move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err);
int __wrap_move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err)
{
        (void) j, (void) m;
        if (++play->n_calls == play->fail_at)
                return error_set(err, -EIO, "played");
        return *mark_of(volid) && !str_eq(*mark_of(volid), "moved");
}

int __wrap_move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                           struct storaged_error *err);
int __wrap_move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                           struct storaged_error *err)
{
        const char *phase = state == MOVE_PHASE_MOVED ? "moved" : "other";
        const char *name = state == MOVE_PHASE_NONE ? NULL : phase;
        int r = play_step(err, "mark %s %s", side == SIDE_TO ? "to" : "from", name ?: "none");

        (void) j, (void) m;
        if (r >= 0)
                *mark_of(move_disk_get_volid(d, side)) = name;
        return r;
}

int __wrap_move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err);
int __wrap_move_do(Job *j, enum volume_op op, const char *volid, struct storaged_error *err)
{
        const char *other_verb = op == VOLUME_DEACTIVATE ? "deactivate" : "other";
        int r = play_step(err, "%s %s", op == VOLUME_ACTIVATE ? "activate" : other_verb,
                          is_source(volid) ? "from" : "to");

        (void) j;
        if (r >= 0)
                *(is_source(volid) ? &world.is_from_active : &world.is_to_active) = op == VOLUME_ACTIVATE;
        return r;
}

int __wrap_job_guest_which(Job *j, const Guest *use, const char *from, const char *to, enum guest_names *ret,
                           struct storaged_error *err);
int __wrap_job_guest_which(Job *j, const Guest *use, const char *from, const char *to, enum guest_names *ret,
                           struct storaged_error *err)
{
        (void) j, (void) use, (void) from, (void) to;
        *ret = world.config;
        return play_step(err, "read config");
}

int __wrap_job_guest_switch(Job *j, const Guest *use, const GuestSwitch *pairs, size_t n, struct storaged_error *err);
int __wrap_job_guest_switch(Job *j, const Guest *use, const GuestSwitch *pairs, size_t n, struct storaged_error *err)
{
        int r = play_step(err, "switch config");

        (void) j, (void) use, (void) n;
        if (r >= 0)
                world.config = is_source(pairs->to) ? GUEST_NAMES_FROM : GUEST_NAMES_TO;
        return r;
}

int __wrap_target_remove(Job *j, Move *m, MoveDisk *disk, struct storaged_error *err);
int __wrap_target_remove(Job *j, Move *m, MoveDisk *disk, struct storaged_error *err)
{
        int r = play_step(err, "remove target");

        (void) j, (void) m, (void) disk;
        if (r >= 0) {
                world.has_target = world.is_to_active = false;
                world.to_mark = NULL;
        }
        return r;
}

int __wrap_move_save(Job *j, Move *m, struct storaged_error *err);
int __wrap_move_save(Job *j, Move *m, struct storaged_error *err)
{
        (void) j;
        return play_step(err, "save %s", m->state == MOVE_RECONCILED ? "settled" : "unsettled");
}

int __wrap_move_remove_journal(Job *j, Move *m, struct storaged_error *err);
int __wrap_move_remove_journal(Job *j, Move *m, struct storaged_error *err)
{
        int r = play_step(err, "remove journal");

        (void) j, (void) m;
        world.has_journal = r < 0;
        return r;
}

/* Fakes a call to a guest that is gone, because its node has crashed. */
int __wrap_job_guest_agent(Job *j, const Guest *guest, QmpHold *hold, const char *op, json_object *args,
                           json_object **ret, struct storaged_error *err);
int __wrap_job_guest_agent(Job *j, const Guest *guest, QmpHold *hold, const char *op, json_object *args,
                           json_object **ret, struct storaged_error *err)
{
        (void) j, (void) hold, (void) guest, (void) op, (void) ret;
        json_object_put(args);
        return error_set(err, -ESRCH, "played");
}

int __wrap_job_qmp(Job *j, QmpHold *hold, const Guest *guest, const char *command, json_object *args, json_object **ret,
                   struct storaged_error *err);
int __wrap_job_qmp(Job *j, QmpHold *hold, const Guest *guest, const char *command, json_object *args, json_object **ret,
                   struct storaged_error *err)
{
        (void) j, (void) hold, (void) guest, (void) command, (void) args, (void) ret;
        return error_set(err, -ESRCH, "played");
}

int __wrap_move_find_use(Job *j, const char *volid, GuestUse *ret, struct storaged_error *err);
int __wrap_move_find_use(Job *j, const char *volid, GuestUse *ret, struct storaged_error *err)
{
        (void) j, (void) volid, (void) ret, (void) err;
        return 0;
}

static int settle(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return move_reconcile(j, move, err);
}

/*
 * Returns a move of a stopped volume that a crash has interrupted in `state`. `more` has additional JSON members for
 * its disk.
 */
static Move *crash(const char *state, enum guest_names config, const char *more)
{
        AUTO_JSON *journal = play_json("{'id':'1','method':'copy','state':'%s',%s'disks':[{'id':'100','storage':'bb',"
                                       "'from':'" FROM "','to':'" TO "',%s"
                                       "'use':{'id':'100','vmid':100},'source':{'name':{'vtype':'images'}}}]}",
                                       state, str_eq(state, "copying") ? "" : "'was_announced':1,", more);

        world = (World) { config, "source", "target", true, true, true, true };
        assert_int_equal(move_from_json(journal, &move), 0);
        return move;
}

static void before_the_switch_the_source_is_released_first(void **state)
{
        AUTO(move_freep) Move *m = crash("copying", GUEST_NAMES_FROM, "");

        (void) state;
        assert_string_equal(play_job(settle),
                            "save settled\ndeactivate from\nmark from none\nremove target\nremove journal\n");
}

static void after_the_switch_the_source_is_kept_and_marked(void **state)
{
        AUTO(move_freep) Move *m = crash("switching", GUEST_NAMES_TO, "");

        (void) state;
        assert_string_equal(play_job(settle),
                            "read config\nsave settled\ndeactivate to\nmark to none\ndeactivate from\n"
                            "mark from moved\nremove journal\n");
}

static void nothing_changes_if_the_guest_names_neither_volume(void **state)
{
        AUTO(move_freep) Move *m = crash("switching", GUEST_NAMES_NEITHER, "");

        (void) state;
        assert_string_equal(play_job(settle), "read config\n");
        assert_int_equal(play->code, -ESTALE);
}

static void late_write_of_the_configuration_is_undone_before_the_target_goes(void **state)
{
        AUTO(move_freep) Move *m = crash("settled", GUEST_NAMES_TO, "'side':'from',");

        (void) state;
        assert_non_null(strstr(play_job(settle), "switch config\nremove target\n"));
        assert_int_equal(world.config, GUEST_NAMES_FROM);
}

static void volumes_that_were_unmarked_are_left_alone(void **state)
{
        AUTO(move_freep) Move *m = crash("settled", GUEST_NAMES_TO, "'side':'to',");

        (void) state;
        world.from_mark = world.to_mark = NULL;
        assert_string_equal(play_job(settle), "save settled\nremove journal\n");
}

/* Fails call number `at` of the recovery, and checks a second attempt. Returns false if there is no such call. */
static bool fail_and_repeat(bool has_switched, bool was_active, unsigned at)
{
        AUTO(move_freep)
        Move *m = crash("switching", has_switched ? GUEST_NAMES_TO : GUEST_NAMES_FROM,
                        was_active ? "'was_active':true," : "");

        play->fail_at = at;
        (void) play_job(settle);
        if (play->n_calls < at)
                return false;
        assert_int_equal(play->code, -EIO);
        assert_true(world.has_journal);
        play->fail_at = 0;
        (void) play_job(settle);
        assert_int_equal(play->code, 0);
        assert_false(world.has_journal);
        assert_int_equal(world.config, has_switched ? GUEST_NAMES_TO : GUEST_NAMES_FROM);
        assert_int_equal(world.has_target, has_switched);
        assert_string_equal(world.from_mark ?: "none", has_switched ? "moved" : "none");
        assert_null(world.to_mark);
        assert_int_equal(world.is_from_active, was_active && !has_switched);
        assert_int_equal(world.is_to_active, was_active && has_switched);
        return true;
}

static void repeating_it_after_any_failure_leaves_one_live_copy(void **state)
{
        (void) state;
        for (unsigned kind = 0; kind < 4; kind++) {
                unsigned at = 1;

                while (fail_and_repeat(kind & 1, kind & 2, at))
                        at++;
                assert_true(at > 8);
        }
}

/* --- the journals that 0.2.0 left when it was killed at each step: {"step", "moved": the outcome, "journal"} */

static json_object *read_stored(void)
{
        AUTO(freep) char *text = NULL;
        json_object *rows = NULL;
        size_t len = 0;

        assert_int_equal(fs_read_file("tests/data/moves-0.2.0.json", RECORD_SIZE_MAX, &text, &len), 0);
        assert_int_equal(json_parse(text, len, &rows), 0);
        assert_true(json_count_rows(rows) > 30);
        return rows;
}

static void stored_journals_keep_their_members(void **state)
{
        AUTO_JSON *rows = read_stored();

        (void) state;
        JSON_EACH (row, rows) {
                AUTO(move_freep) Move *m = NULL;
                AUTO_JSON *written = NULL;

                assert_int_equal(move_from_json(json_get(row, "journal"), &m), 0);
                written = move_to_json(m);
                assert_int_equal(json_add_int(written, "version", move_record_kind.version), 0);
                if (!json_object_equal(written, json_get(row, "journal")))
                        fail_msg("%s: %s", json_get_string(row, "step"), json_text(written));
        }
}

static void stored_journals_settle_as_they_did(void **state)
{
        AUTO_JSON *rows = read_stored();

        (void) state;
        JSON_EACH (row, rows) {
                bool has_moved = json_get_bool(row, "moved", false);
                AUTO(move_freep) Move *m = NULL;

                assert_int_equal(move_from_json(json_get(row, "journal"), &m), 0);
                if (m->disks[0]->source.use.guest.owner != GUEST_QEMU) /* test-move-outcome covers other owners */
                        continue;
                move = m;
                world = (World) {
                        has_moved ? GUEST_NAMES_TO : GUEST_NAMES_FROM, "source", "target", true, true, true, true
                };
                if (!guest_has_config(&m->disks[0]->source.use.guest))
                        world.config = GUEST_NAMES_NEITHER;
                (void) play_job(settle);
                assert_string_equal(play->text, "");
                MOVE_EACH_DISK (d, m)
                        if (d->live != (has_moved ? SIDE_TO : SIDE_FROM))
                                fail_msg("%s: the wrong side of %s", json_get_string(row, "step"), d->from);
                assert_string_equal(world.from_mark ?: "none", has_moved ? "moved" : "none");
                assert_int_equal(world.has_target, has_moved);
                assert_false(world.has_journal);
        }
}

static void journal_never_goes_back_or_settles_without_a_live_copy(void **state)
{
        AUTO(move_freep) Move *m = crash("switching", GUEST_NAMES_FROM, "");

        (void) state;
        assert_null(move_find_broken_invariant(m));
        m->state = MOVE_COPYING;
        assert_string_equal(move_find_broken_invariant(m), "a move goes back to an earlier state");
        m->state = MOVE_RECONCILED;
        assert_non_null(move_find_broken_invariant(m));
        m->disks[0]->live = SIDE_TO;
        assert_null(move_find_broken_invariant(m));
        str_assign(&m->disks[0]->to, NULL);
        assert_non_null(move_find_broken_invariant(m));
}

static void journal_that_does_not_say_enough_is_refused(void **state)
{
#define DISK "{'id':'100','storage':'bb','from':'" FROM "'}"
        static const char *const journals[] = {
                /* Invalid: the journal does not say whether the source or the target has the current data. */
                "'method':'copy','state':'settled','disks':[" DISK "]",
                "'method':'copy','state':'merging','disks':[" DISK "]",
                "'method':'teleport','state':'copying','disks':[" DISK "]",
                "'method':'copy','state':'copying','disks':[" DISK "," DISK "]",
                "'method':'mirror','state':'copying','disks':[]",
                "'method':'mirror','state':'copying','disks':[" DISK ",{}]",
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(journals); i++) {
                AUTO_JSON *journal = play_json("{'id':'1',%s}", journals[i]);
                Move *m = NULL;

                assert_int_equal(move_from_json(journal, &m), -EBADMSG);
                assert_null(move_find(FROM));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(stored_journals_keep_their_members, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(stored_journals_settle_as_they_did, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(journal_never_goes_back_or_settles_without_a_live_copy, play_setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(journal_that_does_not_say_enough_is_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(before_the_switch_the_source_is_released_first, play_setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(after_the_switch_the_source_is_kept_and_marked, play_setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(nothing_changes_if_the_guest_names_neither_volume, play_setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(late_write_of_the_configuration_is_undone_before_the_target_goes,
                                                play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(volumes_that_were_unmarked_are_left_alone, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(repeating_it_after_any_failure_leaves_one_live_copy, play_setup,
                                                play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
