/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/commands/show-lun-test.h"

#include <inttypes.h>
#include <time.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/json-rows.h"

static const char *text_of(json_object *o, const char *key)
{
        return json_get_string(o, key) ?: "-";
}

/* Prints a line that has text from the daemon. */
static void print_line(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
static void print_line(const char *fmt, ...)
{
        AUTO(freep) char *line = NULL;
        va_list ap;

        va_start(ap, fmt);
        alloc_check(str_vprintf(&line, fmt, ap) >= 0);
        va_end(ap);
        output_text(stdout, line);
        (void) putchar('\n');
}

/* --- one result */

static const char *cell_result(json_object *check, char buf[OUTPUT_CELL_SIZE])
{
        const char *result = text_of(check, "result");

        (void) buf;
        if (str_eq(result, "failed"))
                return "FAILED";
        if (str_eq(result, "lacking"))
                return "no";
        return str_eq(result, "not-tested") ? "not tested" : result;
}

static const char *cell_detail(json_object *check, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(check, "detail");
}

static const char *cell_date(json_object *result, char buf[OUTPUT_CELL_SIZE])
{
        const time_t when = (time_t) json_get_int(result, "time", 0);
        struct tm tm;

        return localtime_r(&when, &tm) && strftime(buf, OUTPUT_CELL_SIZE, "%Y-%m-%d", &tm) > 0 ? buf : "-";
}

static const char *name_array(json_object *array, char buf[OUTPUT_CELL_SIZE])
{
        const char *vendor = json_get_string(array, "vendor");

        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%s%s%s", vendor ?: "", vendor ? " " : "", text_of(array, "model"));
        return buf;
}

static void print_setting(json_object *result)
{
        json_object *array = json_get(result, "array");
        const uint64_t n_nodes = json_get_uint(result, "node-count", json_count_rows(json_get(result, "nodes")));
        char buf[OUTPUT_CELL_SIZE];

        print_line("Array      %s, firmware %s", name_array(array, buf), text_of(array, "firmware"));
        print_line("Setup      %s, %" PRIu64 " node%s, %" PRIu64 " paths, sectors of %" PRIu64 " bytes",
                   text_of(array, "transport"), n_nodes, n_nodes == 1 ? "" : "s", json_get_uint(array, "paths", 0),
                   json_get_uint(array, "sector-size", 0));
        print_line("Tested     %s with storaged %s on Linux %s", cell_date(result, buf), text_of(result, "release"),
                   text_of(result, "kernel"));
        if (json_get(result, "wwid"))
                print_line("LUN        %s", text_of(result, "wwid"));
}

static size_t count_findings(json_object *checks)
{
        size_t n = 0;

        JSON_EACH (check, checks)
                n += str_eq(text_of(check, "result"), "failed") || str_eq(text_of(check, "result"), "lacking");
        return n;
}

static void print_verdict(json_object *result)
{
        const char *verdict = text_of(result, "verdict");
        const size_t n = count_findings(json_get(result, "checks"));

        if (str_eq(verdict, "sound"))
                print_line("This array fences.");
        else if (str_eq(verdict, "weak"))
                print_line("This array fences, with %zu weakness%s. See `pvesm help ARRAY_FENCE_WEAK`.", n,
                           n == 1 ? "" : "es");
        else if (str_eq(verdict, "cannot-fence"))
                print_line("This array CAN'T FENCE. See `pvesm help ARRAY_CANNOT_FENCE`.");
        else if (str_eq(verdict, "unsafe"))
                print_line("This array is UNSAFE. See `pvesm help ARRAY_UNSAFE`.");
        else
                print_line("No fence was tried, so there is no verdict. That needs two nodes.");
}

static void print_result(json_object *result)
{
        static const Column columns[] = {
                { .title = "Check", .key = "title", .fits_title = true, .extra = 1 },
                { .title = "Result", .cell = cell_result, .fits_title = true, .extra = 1 },
                { .title = "Detail", .cell = cell_detail },
        };
        const bool is_public = !json_get(result, "wwid");

        print_setting(result);
        (void) putchar('\n');
        output_array(columns, ELEMENTSOF(columns) - is_public, json_get(result, "checks"));
        (void) putchar('\n');
        print_verdict(result);
}

static void print_hold(const char *wwid, const char *fenced)
{
        print_line("The test is held: %s is fenced on this LUN, and the other nodes write to it.", fenced);
        print_line("Now pull cables, log in anew, restart multipathd, or restart a controller.");
        print_line("When all paths are back, run `pvesm lun test %s --continue`.", wwid);
}

static void print_remaining(json_object *earlier)
{
        const char *wwid = text_of(earlier, "wwid");

        print_line("But the earlier verdict '%s' of LUN %s stays in force, because this test has not covered %s.",
                   text_of(earlier, "verdict"), wwid, text_of(earlier, "not-covered"));
        print_line("Repeat the test with that. If it is gone for good, run `pvesm lun-test remove %s` first.", wwid);
}

void show_lun_test_outcome(Cli *c, json_object *data)
{
        (void) c;
        (void) putchar('\n');
        if (json_get(data, "result"))
                print_result(json_get(data, "result"));
        else if (json_get(data, "fenced"))
                print_hold(text_of(data, "wwid"), text_of(data, "fenced"));
        else
                print_line("The test of LUN %s has ended without a result.", text_of(data, "wwid"));
        JSON_EACH (earlier, json_get(data, "remaining"))
                print_remaining(earlier);
}

void show_lun_test(Cli *c, json_object *data)
{
        json_object *result = json_get(data, "result"), *test = json_get(data, "test");
        const char *decided_by = json_get_string(data, "decided-by");
        const bool has_own_verdict = json_get(result, "wwid") && !str_eq(text_of(result, "verdict"), "untested");

        (void) c;
        if (result)
                print_result(result);
        else
                print_line("The array of LUN %s was not tested.", text_of(data, "wwid"));
        if (result && decided_by && !str_eq(decided_by, json_get_string(result, "wwid")))
                print_line("The test of LUN %s decides for this array instead: %s.", decided_by,
                           text_of(data, "verdict"));
        else if (!decided_by && has_own_verdict)
                print_line("The LUN now uses a port that was not tested: test the array again.");
        if (json_get_bool(data, "outdated", false))
                print_line("The array has another firmware now: test it again.");
        if (json_get(test, "fenced"))
                print_hold(text_of(data, "wwid"), text_of(test, "fenced"));
        else if (test)
                print_line("A test is at the step '%s' on node %s%s%s.", text_of(test, "step"), text_of(test, "node"),
                           json_get(test, "error") ? ": " : "", json_get_string(test, "error") ?: "");
}

/* --- the list of results */

static const char *cell_array(json_object *result, char buf[OUTPUT_CELL_SIZE])
{
        return name_array(json_get(result, "array"), buf);
}

static const char *cell_firmware(json_object *result, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return text_of(json_get(result, "array"), "firmware");
}

void show_lun_tests(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "WWID", .key = "wwid", .fits_title = true },
                { .title = "Array", .cell = cell_array, .fits_title = true },
                { .title = "Firmware", .cell = cell_firmware, .fits_title = true },
                { .title = "Tested", .cell = cell_date, .fits_title = true },
                { .title = "Verdict", .key = "verdict" },
        };

        (void) c;
        output_array(columns, ELEMENTSOF(columns), data);
}

/* --- the additions to `lun show` */

/* Returns the answer's data, borrowed from *ret, or NULL. */
static json_object *try_get(Cli *c, const char *path, const StrBuf *params, Answer *ret)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (cli_try_call(c, &(Request) { .method = "GET", .path = path, .params = params }, ret, &ignored) < 0)
                return NULL;
        return ret->status == 200 ? ret->data : NULL;
}

static void print_facts(json_object *path)
{
        const uint64_t granularity = json_get_uint(path, "discard-granularity", 0);

        print_line("Firmware   %s", text_of(path, "firmware"));
        print_line("Sectors    %" PRIu64 " bytes, physical %" PRIu64, json_get_uint(path, "sector-size", 0),
                   json_get_uint(path, "physical-sector-size", 0));
        if (json_get_uint(path, "discard-max", 0) > 0)
                print_line("Discard    in units of %" PRIu64 " bytes", granularity);
        else
                print_line("Discard    not supported");
        if (json_get(path, "keys"))
                print_line("Keys       %zu, %s, %s", json_count_rows(json_get(path, "keys")),
                           json_get_uint(path, "reservation", 0) ? "reserved" : "not reserved",
                           json_get_bool(path, "can-persist", false) ? "APTPL offered" : "no APTPL");
        else
                print_line("Keys       %s", text_of(path, "reservation-error"));
}

void show_lun_array(Cli *c, json_object *lun)
{
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT, verdict_path = STRBUF_INIT;
        AUTO(answer_deinit) Answer facts = ANSWER_INIT, verdict = ANSWER_INIT;
        json_object *rows, *path, *state;

        client_add_param(&params, "wwid", text_of(lun, "wwid"));
        rows = try_get(c, CLI_NODE "/lun-facts", &params, &facts);
        path = json_find_row(json_get(json_get_row(rows, 0), "paths"), "status", "ok");
        if (path)
                print_facts(path);
        strbuf_adds(&verdict_path, "/cluster/lun-tests/");
        client_add_encoded(&verdict_path, text_of(lun, "wwid"), "");
        alloc_check(strbuf_error(&verdict_path) == 0);
        state = try_get(c, verdict_path.data, NULL, &verdict);
        if (state)
                print_line("Array test %s%s", text_of(state, "verdict"),
                           json_get(state, "outdated") ? ", with another firmware" : "");
}
