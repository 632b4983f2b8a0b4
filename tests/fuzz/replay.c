/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stands in for libFuzzer: passes the empty input, then each file that is named, to a fuzz target. Nothing is random,
 * and any compiler can build it. */
#include <err.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void replay(const char *path)
{
        FILE *file = fopen(path, "re");
        struct stat st;

        if (!file || fstat(fileno(file), &st) < 0)
                err(EXIT_FAILURE, "%s", path);

        /* The buffer has the file's exact size, so that ASan sees a read beyond the end. */
        uint8_t *data = malloc(st.st_size);

        if (!data || fread(data, 1, st.st_size, file) != (size_t) st.st_size)
                err(EXIT_FAILURE, "%s", path);
        fclose(file);
        LLVMFuzzerTestOneInput(data, st.st_size);
        free(data);
}

int main(int argc, char **argv)
{
        if (argc < 2)
                errx(EXIT_FAILURE, "no corpus: add inputs to tests/fuzz/corpus/");
        replay("/dev/null");
        for (int i = 1; i < argc; i++) {
                fprintf(stderr, "Replaying %s\n", argv[i]);
                replay(argv[i]);
        }
        return EXIT_SUCCESS;
}
