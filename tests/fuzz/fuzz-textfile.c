/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the text file reader. The result must be UTF-8, read back unchanged, and have lines that cover the file. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "base/str.h"
#include "base/textfile.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_lines(const TextFile *t, const uint8_t *file, size_t size)
{
        size_t at = 0, end = 0;

        for (size_t i = 0; i < t->n_lines; i++) {
                const TextLine *l = &t->lines[i];

                assert(l->s == t->text + at && l->s[l->len] == '\n');
                for (size_t k = 0, n; k < l->len; k += n)
                        assert((n = str_utf8_sequence(l->s + k, l->len - k)) > 0);
                at += l->len + 1;
                for (; end < l->offset; end += 3) /* only byte-order marks may lie between two lines */
                        assert(memcmp(file + end, "\xef\xbb\xbf", 3) == 0);
                assert(end == l->offset);
                end = l->offset + l->size;
        }
        assert(at == t->len && t->text[at] == '\0');
        assert(end == (strcmp(t->encoding, "UTF-8") == 0 ? size : t->len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        TextFile once, twice;

        if (size == 0)
                return 0;
        assert(textfile_read(data + 1, size - 1, data[0] & TEXTFILE_TRIM, &once) == 0);
        check_lines(&once, data + 1, size - 1);
        if (once.nul_line == 0) {
                assert(textfile_read(once.text, once.len, data[0] & TEXTFILE_TRIM, &twice) == 0);
                assert(once.n_lines == twice.n_lines && strcmp(once.text, twice.text) == 0);
                for (size_t i = 0; i < twice.n_lines; i++)
                        assert(!twice.lines[i].is_legacy);
                textfile_deinit(&twice);
        }
        textfile_deinit(&once);
        return 0;
}
