/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Echo is disabled while a secret is typed, and enabled again even after ^C: a signal interrupts the reading, not the
 * process.
 */
#include "cli/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/fs.h"
#include "base/textfile.h"
#include "wire/json.h"

#define SECRET_MAX 4096
#define FILE_MAX (1u << 20)

static int read_line(int fd, char *buf, size_t size)
{
        size_t n = 0;

        while (n + 1 < size) {
                ssize_t k = read(fd, buf + n, 1);

                if (k < 0 && errno == EINTR)
                        return -EINTR;
                if (k < 0)
                        return -errno;
                if (k == 0 && n == 0)
                        return -ENODATA;
                if (k == 0 || buf[n] == '\n')
                        break;
                n++;
        }
        if (n + 1 == size)
                return -E2BIG;
        buf[n] = '\0';
        return n > 0 ? 0 : -ENODATA;
}

/* One character of `unit` bytes, which a pipe may split. 0: the end of the input. */
static int read_unit(char *ret, size_t unit)
{
        for (size_t n = 0; n < unit; n++) {
                ssize_t k = read(STDIN_FILENO, ret + n, 1);

                if (k <= 0)
                        return k < 0 ? -errno : 0;
        }
        return 1;
}

/* Reads no further than the line, because others may follow. In UTF-16, each line gets the file's byte-order mark. */
static int read_piped_bytes(char *buf, size_t size, size_t *ret_len)
{
        static char mark[2];
        size_t n = mark[0] ? sizeof(mark) : 0;

        memcpy(buf, mark, n);
        for (;;) {
                size_t unit = mark[0] ? 2 : 1;
                int r = n + unit < size ? read_unit(buf + n, unit) : -E2BIG;

                if (r <= 0 || memcmp(buf + n, mark[0] == '\xfe' ? "\0\n" : "\n", unit) == 0) {
                        *ret_len = n;
                        return r;
                }
                n += unit;
                if (n == 2 && (memcmp(buf, "\xff\xfe", 2) == 0 || memcmp(buf, "\xfe\xff", 2) == 0))
                        memcpy(mark, buf, 2);
        }
}

/* As UTF-8, without a byte-order mark and the line's end. Blanks belong to the secret. */
static int read_piped_line(char *buf, size_t size)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        const char *line = buf;
        size_t len = 0;
        int r = read_piped_bytes(buf, size, &len);

        if (r < 0)
                return r;
        buf[len] = '\0';
        if (json_is_utf8(buf, len)) { /* textfile_read() would replace its no-break spaces */
                line = str_skip(buf, "\xef\xbb\xbf") ?: buf;
                len = strlen(line) - str_ends_with(line, "\r");
        } else {
                r = textfile_read(buf, len, 0, &t);
                if (r < 0 || t.nul_line > 0 || t.n_lines > 1 || (buf[0] == '\0' || buf[1] == '\0'))
                        return r < 0 ? r : -EILSEQ; /* without its mark, UTF-16 can't be split into lines */
                line = t.n_lines > 0 ? t.lines[0].s : "";
                len = t.n_lines > 0 ? t.lines[0].len : 0;
        }
        if (len == 0 || len >= size)
                return len == 0 ? -ENODATA : -E2BIG;
        memmove(buf, line, len);
        buf[len] = '\0';
        if (t.text)
                explicit_bzero(t.text, t.len);
        return 0;
}

static void on_signal(int signo)
{
        (void) signo;
}

static int read_without_echo(int tty, const char *prompt, char *buf, size_t size)
{
        struct sigaction quiet = { .sa_handler = on_signal }, old_int, old_term;
        struct termios old, now;
        int r;

        if (tcgetattr(tty, &old) < 0)
                return -errno;
        now = old;
        now.c_lflag &= ~(tcflag_t) ECHO;
        (void) sigaction(SIGINT, &quiet, &old_int);
        (void) sigaction(SIGTERM, &quiet, &old_term);
        (void) tcsetattr(tty, TCSAFLUSH, &now);
        (void) dprintf(tty, "%s", prompt);
        r = read_line(tty, buf, size);
        (void) dprintf(tty, "\n");
        (void) tcsetattr(tty, TCSAFLUSH, &old);
        (void) sigaction(SIGINT, &old_int, NULL);
        (void) sigaction(SIGTERM, &old_term, NULL);
        return r;
}

int secret_ask(const char *prompt, char **ret)
{
        AUTO(closep) int tty = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
        char buf[SECRET_MAX];
        char *copy;
        int r;

        r = tty >= 0 ? read_without_echo(tty, prompt, buf, sizeof(buf)) : read_piped_line(buf, sizeof(buf));
        if (r < 0)
                return r;
        copy = strdup(buf);
        explicit_bzero(buf, sizeof(buf));
        if (!copy)
                return -ENOMEM;

        *ret = copy;
        return 0;
}

int secret_read_file(const char *path, char **ret)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r = fs_read_file(path, FILE_MAX, &bytes, &len);

        if (r >= 0)
                r = textfile_read(bytes, len, TEXTFILE_TRIM, &t);
        if (bytes)
                explicit_bzero(bytes, len);
        if (r < 0)
                return r;
        if (t.nul_line)
                return -EBADMSG;
        *ret = TAKE(t.text);
        return 0;
}
