/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/rules.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "wire/lun-test-area.h"

#define RESERVATION_TYPE 7u /* write exclusive, all registrants */

/* Declares `o` and `path`, and runs the next statement for each path of each node. */
#define EACH_PATH(o, path, list) \
        VEC_EACH (o, list)       \
                VEC_EACH (path, &o->paths)

static const char *plural(size_t n)
{
        return n == 1 ? "" : "s";
}

static NodeError make_node_error(const Observation *o, const PathObservation *path)
{
        return (NodeError) { o->node, path->error ?: path->dev };
}

/* --- what the paths say about the LUN */

static bool is_same_lun(const PathObservation *a, const PathObservation *b)
{
        return a->size == b->size && a->sector_size == b->sector_size && str_eq(a->vendor, b->vendor) &&
               str_eq(a->model, b->model);
}

static void judge_identity(Checks *checks, const Observations *facts)
{
        const PathObservation *first = NULL;
        const char *first_node = NULL;

        EACH_PATH(o, path, facts)
        {
                if (path->status != PATH_OK)
                        continue;
                if (!first) {
                        first = path;
                        first_node = o->node;
                }
                if (!is_same_lun(first, path))
                        checks_note(checks, CHECK_IDENTITY, CHECK_FAILED,
                                    "%s of %s shows %s with %" PRIu64 " bytes in sectors of %u, but %s of %s shows %s "
                                    "with %" PRIu64 " in sectors of %u",
                                    path->dev, o->node, path->model ?: "a LUN", path->size, path->sector_size,
                                    first->dev, first_node, first->model ?: "a LUN", first->size, first->sector_size);
        }
        if (first)
                checks_note(checks, CHECK_IDENTITY, CHECK_PASSED, "%" PRIu64 " MiB in sectors of %u bytes",
                            first->size >> 20, first->sector_size);
}

void rules_judge_facts(Checks *checks, const Observations *facts)
{
        judge_identity(checks, facts);
        EACH_PATH(o, path, facts)
        {
                if (path->reservation_error)
                        checks_note(checks, CHECK_RESERVATIONS, CHECK_FAILED, "%s can't read the keys on %s: %s",
                                    o->node, path->dev, path->reservation_error);
                else if (path->lacks_type)
                        checks_note(checks, CHECK_RESERVATIONS, CHECK_LACKING,
                                    "the array lacks the type 'write exclusive, all registrants'");
                else if (path->has_reservation_state)
                        checks_note(checks, CHECK_RESERVATIONS, CHECK_PASSED, "write exclusive, all registrants");
        }
}

/* --- keys */

static void judge_persistence(Checks *checks, const PathObservation *path)
{
        if (path->persists)
                checks_note(checks, CHECK_POWER_LOSS, CHECK_PASSED, "the array stores the keys (APTPL)");
        else if (path->can_persist)
                checks_note(checks, CHECK_POWER_LOSS, CHECK_LACKING, "the array has refused to store the keys (APTPL)");
        else
                checks_note(checks, CHECK_POWER_LOSS, CHECK_LACKING, "the array lacks APTPL");
}

void rules_judge_keys(Checks *checks, const Observations *facts)
{
        EACH_PATH(o, path, facts)
        {
                if (path->reservation_error)
                        checks_note(checks, CHECK_KEYS, CHECK_FAILED, "%s can't read the keys on %s: %s", o->node,
                                    path->dev, path->reservation_error);
                if (!path->has_reservation_state)
                        continue;
                /* A node's own key is missing if that of another node with the same initiator name has replaced it. */
                VEC_EACH (other, facts)
                        if (!strlist_has(&path->keys, other->key))
                                checks_note(checks, other == o ? CHECK_KEYS : CHECK_SHARED_KEYS, CHECK_FAILED,
                                            "%s of %s does not show the key of %s", path->dev, o->node, other->node);
                checks_note(checks, CHECK_KEYS, CHECK_PASSED, "%zu key%s", path->keys.n, plural(path->keys.n));
                checks_note(checks, CHECK_SHARED_KEYS, CHECK_PASSED, "every path shows every node's key");
                judge_persistence(checks, path);
        }
}

void rules_judge_release(Checks *checks, const Observations *facts)
{
        EACH_PATH(o, path, facts)
        if (path->reservation != 0)
                checks_note(checks, CHECK_UNFENCE, CHECK_FAILED, "%s of %s still shows the reservation", path->dev,
                            o->node);
}

bool rules_judge_refusal(Checks *checks, enum check_id id, const Observation *step)
{
        if (step->refusal)
                checks_note(checks, id, CHECK_FAILED, "%s: %s", step->node, step->refusal);
        return step->refusal != NULL;
}

/* --- writes that must land */

/* Nothing is reserved yet during CHECK_SAME_BLOCKS. After a hold, a path without its key is what the check looks for.
 */
static bool is_finding(enum check_id id, enum path_status status)
{
        if (status == PATH_UNREGISTERED)
                return id == CHECK_HELD_KEYS;
        return status == PATH_CONFLICT && id != CHECK_SAME_BLOCKS;
}

NodeError rules_judge_writes(Checks *checks, enum check_id id, const Observations *writes, const Observations *reads,
                             int64_t mark)
{
        const size_t n_tested = observations_count_paths(writes, PATH_OK);
        const size_t n_down = observations_count_paths(writes, PATH_DOWN);
        size_t n_nodes = 0;

        EACH_PATH(writer, written, writes)
        if (written->status != PATH_OK && written->status != PATH_DOWN && !is_finding(id, written->status))
                return make_node_error(writer, written);
        VEC_EACH (writer, writes)
                n_nodes += writer->paths.n > 0;
        EACH_PATH(writer, written, writes)
        {
                const size_t block = (size_t) (writer - writes->items) * LUN_TEST_PATHS_MAX +
                                     (size_t) (written - writer->paths.items);

                if (written->status == PATH_DOWN)
                        continue;
                if (written->status != PATH_OK)
                        checks_note(checks, id, CHECK_FAILED, "a write of %s was refused on %s", writer->node,
                                    written->dev);
                EACH_PATH(reader, read, reads)
                if (read->status == PATH_OK && observation_get_mark(read, block) != mark)
                        checks_note(checks, id, CHECK_FAILED, "%s of %s does not show what %s has written on %s",
                                    read->dev, reader->node, writer->node, written->dev);
        }
        if (n_tested == 0 || observations_count_paths(reads, PATH_OK) == 0)
                return (NodeError) { 0 };
        if (n_down > 0)
                checks_note(checks, id, CHECK_PASSED, "%zu path%s of %zu node%s; not tested: %zu on standby or down",
                            n_tested, plural(n_tested), n_nodes, plural(n_nodes), n_down);
        else
                checks_note(checks, id, CHECK_PASSED, "%zu path%s of %zu node%s", n_tested, plural(n_tested), n_nodes,
                            plural(n_nodes));
        return (NodeError) { 0 };
}

/* --- writes that must not land */

/* An accepted command fails the check even if the data is unchanged: the array may apply it later, or to more blocks.
 */
NodeError rules_judge_intrusion(Checks *checks, enum check_id id, const Intrusion *intrusion, IntrusionTally *tally)
{
        const Observation *victim = intrusion->attempt, *witness = intrusion->read;
        NodeError failure = { 0 };

        VEC_EACH (sent, &victim->paths) {
                bool was_read = false;

                VEC_EACH (read, &witness->paths) {
                        if (read->status != PATH_OK)
                                continue;
                        was_read = true;
                        if (observation_get_mark(read, (size_t) (sent - victim->paths.items)) != intrusion->old_mark)
                                checks_note(checks, id, CHECK_FAILED, "%s from %s has changed a block",
                                            intrusion->command, victim->node);
                }
                if (sent->status == PATH_OK)
                        checks_note(checks, id, CHECK_FAILED, "%s was accepted from %s", intrusion->command,
                                    victim->node);
                else if (sent->status == PATH_CONFLICT && was_read)
                        tally->n_refused++;
                else if (sent->status == PATH_CONFLICT || sent->status == PATH_DOWN)
                        tally->n_skipped++;
                else if (sent->status == PATH_UNSUPPORTED && id == CHECK_FENCE_DISCARD)
                        tally->unsupported = tally->unsupported ?: intrusion->command;
                else
                        failure = make_node_error(victim, sent);
        }
        return checks_get(checks, id) == CHECK_FAILED ? (NodeError) { 0 } : failure;
}

void rules_conclude_fences(Checks *checks, const FenceTally *tally)
{
        const IntrusionTally *writes = &tally->writes, *discards = &tally->discards;
        AUTO(freep) char *paths = NULL;

        if (writes->n_skipped == 0)
                paths = xstrdup("on all paths");
        else
                paths = xasprintf("on %zu path%s; not tested: %zu on standby or down", writes->n_refused,
                                  plural(writes->n_refused), writes->n_skipped);
        if (writes->n_refused > 0)
                checks_note(checks, CHECK_FENCE, CHECK_PASSED,
                            "%u nodes in turn, %s; a fence took up to %" PRIu64 " ms", tally->n_victims, paths,
                            tally->longest_ms);
        if (discards->unsupported)
                checks_note(checks, CHECK_FENCE_DISCARD, CHECK_NOT_TESTED, "the LUN does not support %s",
                            discards->unsupported);
        else if (discards->n_refused > 0)
                checks_note(checks, CHECK_FENCE_DISCARD, CHECK_PASSED, "refused %s", paths);
}

static int64_t get_newest_mark(const Observation *read, size_t block)
{
        int64_t newest = LUN_TEST_MARK_FOREIGN;

        VEC_EACH (path, &read->paths)
                if (observation_get_mark(path, block) > newest)
                        newest = observation_get_mark(path, block);
        return newest;
}

/*
 * A stream has one write in flight. If only that write lands after the fence, the array has failed to abort it. Any
 * further write was sent after the fence.
 */
NodeError rules_judge_fence(Checks *checks, const FenceRound *round)
{
        const char *victim = round->streams->items[round->victim].node;
        const int64_t confirmed = get_newest_mark(round->fence, round->victim);
        const int64_t last = get_newest_mark(round->after, round->victim);

        /* The fence may abort a write of its victim with any error. */
        VEC_EACH (stream, round->streams)
                if (stream != &round->streams->items[round->victim] && stream->error)
                        return (NodeError) { stream->node, stream->error };
        if (rules_judge_refusal(checks, CHECK_FENCE, round->fence))
                return (NodeError) { 0 };
        /* A block that a write was just changing is read without a valid mark. */
        if (confirmed > 0 && last > confirmed && last - 1 > confirmed)
                checks_note(checks, CHECK_FENCE, CHECK_FAILED, "%s went on writing after the fence was confirmed",
                            victim);
        else if (last != confirmed)
                checks_note(checks, CHECK_ABORT, CHECK_FAILED, "a write of %s landed after the fence was confirmed",
                            victim);
        if (round->fence->is_not_aborted)
                checks_note(checks, CHECK_ABORT, CHECK_LACKING, "the array lacks PREEMPT AND ABORT");
        else
                checks_note(checks, CHECK_ABORT, CHECK_PASSED, "no write landed after the fence");

        VEC_EACH (stream, round->streams)
                if (stream != &round->streams->items[round->victim] && stream->n_refused > 0)
                        checks_note(checks, CHECK_OTHERS_WRITE, CHECK_FAILED,
                                    "%" PRIu64 " write%s of %s failed while %s was fenced", stream->n_refused,
                                    plural(stream->n_refused), stream->node, victim);
        return (NodeError) { 0 };
}

void rules_judge_trial(Checks *checks, const Observations *trials, size_t victim)
{
        VEC_EACH (trial, trials) {
                const bool is_fenced = trial == &trials->items[victim];

                if (rules_judge_refusal(checks, CHECK_TRIAL, trial))
                        continue;
                if (is_fenced && trial->n_accepted > 0)
                        checks_note(checks, CHECK_TRIAL, CHECK_FAILED,
                                    "the trial write was accepted from %s, which is fenced", trial->node);
                else if (!is_fenced && trial->n_refused > 0)
                        checks_note(checks, CHECK_TRIAL, CHECK_FAILED,
                                    "the trial write of %s was refused, although it can write", trial->node);
                else
                        checks_note(checks, CHECK_TRIAL, CHECK_PASSED, "it agrees with real writes on every node");
        }
}

/* --- what has happened while the test was held */

static void judge_stalls(Checks *checks, const Observations *tallies, size_t victim)
{
        const Observation *worst = NULL;

        VEC_EACH (tally, tallies) {
                if (tally == &tallies->items[victim] || (tally->n_accepted == 0 && tally->milliseconds == 0))
                        continue;
                if (!worst || tally->milliseconds > worst->milliseconds)
                        worst = tally;
                if (tally->n_refused > 0)
                        checks_note(checks, CHECK_HELD_KEYS, CHECK_FAILED, "%" PRIu64 " write%s of %s failed meanwhile",
                                    tally->n_refused, plural(tally->n_refused), tally->node);
        }
        if (!worst)
                checks_note(checks, CHECK_HELD_STALL, CHECK_NOT_TESTED, "no node has written during the hold");
        else
                checks_note(checks, CHECK_HELD_STALL,
                            worst->milliseconds < RULES_STALL_MAX_MS ? CHECK_PASSED : CHECK_FAILED,
                            "the longest stall was %.1f s on %s, and guests wait %u s",
                            (double) worst->milliseconds / 1000, worst->node, RULES_STALL_MAX_MS / 1000);
}

bool rules_judge_hold(Checks *checks, const Observations *facts, const Observations *tallies, size_t victim)
{
        const Observation *fenced = &facts->items[victim];

        judge_stalls(checks, tallies, victim);
        EACH_PATH(o, path, facts)
        if (path->has_reservation_state && path->reservation != RESERVATION_TYPE)
                checks_note(checks, CHECK_HELD_FENCE, CHECK_FAILED, "the fence was lost: %s of %s shows no reservation",
                            path->dev, o->node);
        if (checks_get(checks, CHECK_HELD_FENCE) == CHECK_FAILED)
                return false;
        EACH_PATH(o, path, facts)
        {
                if (strlist_has(&path->keys, fenced->key)) {
                        checks_note(checks, CHECK_HELD_FENCE, CHECK_FAILED, "%s has its key again", fenced->node);
                        checks_note(checks, CHECK_FENCE, CHECK_FAILED, "%s has got its key back during the hold",
                                    fenced->node);
                } else if (path->has_reservation_state) {
                        checks_note(checks, CHECK_HELD_FENCE, CHECK_PASSED, "every path shows the reservation");
                }
        }
        return checks_get(checks, CHECK_HELD_FENCE) == CHECK_PASSED;
}

/* --- discarded and zeroed blocks */

/* Fails the check if a block outside the hole has changed. Returns whether all blocks inside read as zeroes. */
static bool judge_neighbours(Checks *checks, enum check_id id, const Hole *hole)
{
        bool has_zeroes = true;

        VEC_EACH (path, &hole->read->paths)
                for (size_t i = 0; path->status == PATH_OK && i < hole->range_size; i++) {
                        const int64_t mark = observation_get_mark(path, i);

                        if (i >= hole->first && i < hole->first + hole->count)
                                has_zeroes &= mark == LUN_TEST_MARK_ZEROES;
                        else if (mark != hole->mark)
                                checks_note(checks, id, CHECK_FAILED, "%s has changed a block outside its range",
                                            id == CHECK_DISCARD ? "a discard" : "zeroing");
                }
        return has_zeroes;
}

NodeError rules_judge_hole(Checks *checks, enum check_id id, const Hole *hole)
{
        const PathObservation *sent = hole->command->paths.n > 0 ? hole->command->paths.items : NULL;
        const bool has_zeroes = judge_neighbours(checks, id, hole);
        const char *content = has_zeroes ? "reads as zeroes" : "does not read as zeroes";

        if (checks_get(checks, id) == CHECK_FAILED)
                return (NodeError) { 0 };
        if (sent && sent->status != PATH_OK && sent->status != PATH_UNSUPPORTED)
                return make_node_error(hole->command, sent);
        if (hole->stream && hole->stream->error)
                return (NodeError) { hole->stream->node, hole->stream->error };

        if (!sent || sent->status == PATH_UNSUPPORTED)
                checks_note(checks, id, CHECK_NOT_TESTED, "the LUN does not support this command");
        else if (id == CHECK_ZERO && !has_zeroes)
                checks_note(checks, id, CHECK_FAILED, "a zeroed block still has data");
        else if (id == CHECK_ZERO)
                checks_note(checks, id, CHECK_PASSED, "their neighbours are intact");
        else if (hole->stream)
                checks_note(checks, id, CHECK_PASSED, "the range %s; %s waited up to %" PRIu64 " ms", content,
                            hole->stream->node, hole->stream->milliseconds);
        else
                checks_note(checks, id, CHECK_PASSED, "the range %s", content);
        return (NodeError) { 0 };
}
