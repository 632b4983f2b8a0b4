#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A route that waits has `.job` in its row, and starts no job by itself (docs/dev/develop.md, "Jobs")."""
import re
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main

SOURCES = Path(REPO, "storaged")
# The files that may call job_begin(), once each, and why.
EXCUSED = {
    "api/request-job.c": "starts the job of a row",
    "api/details.c": "adds details to a listing that has arrived, so that a storage that hangs occupies no job",
    "api/routes/login-api.c": "delays a refusal after its job has ended, so that wrong passwords occupy no jobs",
    "api/routes/transfer-api.c": "passes a download on to the hook call_volume, which answers the request later",
    "modules/snapshot/snapshot-api.c": "takes over a request of the core's routes if a guest runs on the volume",
}


def count_calls(text):
    return len(re.findall(r"\bjob_begin\s*\(", re.sub(r"/\*.*?\*/", "", text, flags=re.S)))


class RouteJobs(unittest.TestCase):
    def test_only_excused_files_start_a_job(self):
        paths = {*SOURCES.glob("api/**/*.c"), *SOURCES.glob("**/*-api.c")}
        calls = {str(path.relative_to(SOURCES)): count_calls(path.read_text()) for path in paths}
        self.assertEqual({name: n for name, n in calls.items() if n > 0}, dict.fromkeys(EXCUSED, 1),
                         "set `.job` in the route's row instead of calling job_begin(), and remove an excuse that is no longer needed")

    def test_comments_and_other_functions_do_not_count(self):
        self.assertEqual(count_calls("/* see\n * job_begin() */ job_begin(c); lun_job_begin(c); /* a */ job_begin(c);"), 2)


if __name__ == "__main__":
    main()
