/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/checks.h"

#include <stdarg.h>

#include "base/alloc.h"

static const struct {
        const char *id, *title;
        enum verdict consequence; /* of a check that has failed, or whose feature the array lacks */
        bool is_of_hold;
        bool is_needed; /* an array counts as tested only if this check has passed */
} table[CHECK_COUNT] = {
        [CHECK_IDENTITY] = { "identity", "all paths report the same LUN", VERDICT_UNSAFE, .is_needed = true },
        [CHECK_SAME_BLOCKS] = { "same-blocks", "all nodes see the same blocks", VERDICT_UNSAFE, .is_needed = true },
        [CHECK_RESERVATIONS] = { "reservations", "the array offers reservations", VERDICT_CANNOT_FENCE,
                                 .is_needed = true },
        [CHECK_KEYS] = { "keys", "every path takes a key", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_SHARED_KEYS] = { "shared-keys", "all paths share their keys", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_RESERVE] = { "reserve", "a registered node can write", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_FENCE] = { "fence", "a fenced node can't write", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_OTHERS_WRITE] = { "others-write", "the other nodes keep writing", VERDICT_CANNOT_FENCE,
                                 .is_needed = true },
        [CHECK_FENCE_DISCARD] = { "fence-discard", "a fenced node can't discard or zero", VERDICT_WEAK },
        [CHECK_ABORT] = { "abort", "the fence aborts pending writes", VERDICT_WEAK },
        [CHECK_POWER_LOSS] = { "power-loss", "the fence can survive a power loss", VERDICT_WEAK },
        [CHECK_TRIAL] = { "trial", "storaged's trial write is right", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_HELD_FENCE] = { "held-fence", "the fence has survived the hold", VERDICT_WEAK, .is_of_hold = true },
        [CHECK_HELD_KEYS] = { "held-keys", "returning paths get their keys", VERDICT_WEAK, .is_of_hold = true },
        [CHECK_HELD_STALL] = { "held-stall", "guests would outlast the stalls", VERDICT_WEAK, .is_of_hold = true },
        [CHECK_UNFENCE] = { "unfence", "an unfenced node can write again", VERDICT_CANNOT_FENCE, .is_needed = true },
        [CHECK_DISCARD] = { "discard", "a discard spares its neighbours", VERDICT_UNSAFE },
        [CHECK_ZERO] = { "zero", "zeroed blocks read as zeroes", VERDICT_UNSAFE },
};

static const char *const result_names[] = {
        [CHECK_NOT_TESTED] = "not-tested",
        [CHECK_PASSED] = "passed",
        [CHECK_LACKING] = "lacking",
        [CHECK_FAILED] = "failed",
};

const char *const verdict_names[VERDICT_COUNT] = {
        [VERDICT_UNTESTED] = "untested",         [VERDICT_SOUND] = "sound",   [VERDICT_WEAK] = "weak",
        [VERDICT_CANNOT_FENCE] = "cannot-fence", [VERDICT_UNSAFE] = "unsafe",
};

const JsonField check_fields[] = {
        JSON_STRING(Check, id, "id", JSON_REQUIRED),
        JSON_STRING(Check, title, "title", JSON_REQUIRED),
        JSON_ENUM(Check, result, "result", result_names, JSON_REQUIRED),
        JSON_STRING(Check, detail, "detail"),
        { 0 },
};

void checks_init(Checks *checks, bool is_held)
{
        for (size_t i = 0; i < CHECK_COUNT; i++)
                if (is_held || !table[i].is_of_hold)
                        VEC_APPEND(checks, ((Check) { xstrdup(table[i].id), xstrdup(table[i].title) }));
}

void checks_deinit(Checks *checks)
{
        VEC_EACH (check, checks)
                json_struct_deinit(check_fields, check);
        VEC_DEINIT(checks);
}

static Check *find(const Checks *checks, enum check_id id)
{
        VEC_EACH (check, checks)
                if (str_eq(check->id, table[id].id))
                        return check;
        return NULL;
}

void checks_note(Checks *checks, enum check_id id, enum check_result result, const char *fmt, ...)
{
        Check *check = find(checks, id);
        va_list ap;

        if (!check || result < check->result)
                return;
        if (result == check->result && result > CHECK_PASSED)
                return;
        check->result = result;
        free(TAKE(check->detail));
        va_start(ap, fmt);
        alloc_check(str_vprintf(&check->detail, fmt, ap) >= 0);
        va_end(ap);
}

enum check_result checks_get(const Checks *checks, enum check_id id)
{
        const Check *check = find(checks, id);

        return check ? check->result : CHECK_NOT_TESTED;
}

enum verdict checks_find_worst(const Checks *checks)
{
        enum verdict worst = VERDICT_SOUND;

        for (enum check_id id = 0; id < CHECK_COUNT; id++)
                if (checks_get(checks, id) > CHECK_PASSED && table[id].consequence > worst)
                        worst = table[id].consequence;
        return worst;
}

enum verdict checks_judge(const Checks *checks, size_t n_nodes)
{
        const enum verdict worst = checks_find_worst(checks);

        if (worst == VERDICT_UNSAFE)
                return worst;
        if (n_nodes < 2)
                return VERDICT_UNTESTED;
        if (worst == VERDICT_CANNOT_FENCE)
                return worst;
        for (enum check_id id = 0; id < CHECK_COUNT; id++)
                if (table[id].is_needed && checks_get(checks, id) != CHECK_PASSED)
                        return VERDICT_UNTESTED;
        return worst;
}

/* This goes by the stored ids, so that a check of a newer release counts, too. */
static bool is_repeated(const Check *finding, const Checks *later)
{
        VEC_EACH (check, later)
                if (str_eq(check->id, finding->id))
                        return check->result == CHECK_PASSED || check->result >= finding->result;
        return false;
}

const Check *checks_find_unrepeated(const Checks *earlier, const Checks *later)
{
        VEC_EACH (check, earlier)
                if (check->result > CHECK_PASSED && !is_repeated(check, later))
                        return check;
        return NULL;
}

size_t checks_explain(const Checks *checks, enum verdict verdict, StrBuf *ret)
{
        size_t n = 0;

        strbuf_adds(ret, "");
        for (enum check_id id = 0; id < CHECK_COUNT; id++) {
                const Check *check = find(checks, id);

                if (check && check->result > CHECK_PASSED && table[id].consequence == verdict)
                        strbuf_addf(ret, "%s%s", n++ > 0 ? "; " : "", check->detail ?: check->title);
        }
        alloc_check(strbuf_error(ret) == 0);
        return n;
}
