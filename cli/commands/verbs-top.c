/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `pvesm top`: prints the cluster's I/O figures once, or refreshes them on a terminal. */
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "cli/commands/show-top.h"
#include "cli/verbs.h"

#define REFRESH_MSEC 2000
#define DEFAULT_HEIGHT 24
#define CLEAR_SCREEN "\033[H\033[J"
#define WRAP_OFF "\033[?7l"
#define WRAP_ON "\033[?7h"

/* Waits until the next refresh is due, or for a key or a signal. Returns false if the user has pressed q. */
static bool wait_for_refresh(void)
{
        struct termios usual, single_keys;
        sigset_t signals, old_signals;
        char key = 0;

        if (tcgetattr(STDIN_FILENO, &usual) < 0) {
                (void) poll(NULL, 0, REFRESH_MSEC);
                return true;
        }
        /* A signal such as Ctrl-C ends the wait, but takes effect only after the terminal has been restored. */
        (void) sigfillset(&signals);
        (void) sigdelset(&signals, SIGTTOU); /* a background job must not change the terminal */
        (void) sigprocmask(SIG_BLOCK, &signals, &old_signals);
        AUTO(closep) int signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
        struct pollfd inputs[] = { { STDIN_FILENO, POLLIN }, { signal_fd, POLLIN } };

        single_keys = usual;
        single_keys.c_lflag &= ~(tcflag_t) (ICANON | ECHO);
        (void) tcsetattr(STDIN_FILENO, TCSANOW, &single_keys);
        const bool has_input = poll(inputs, 2, REFRESH_MSEC) > 0 && inputs[0].revents;
        const bool is_closed = has_input && read(STDIN_FILENO, &key, 1) <= 0;

        (void) tcsetattr(STDIN_FILENO, TCSANOW, &usual);
        (void) sigprocmask(SIG_SETMASK, &old_signals, NULL);
        return !is_closed && key != 'q';
}

static void draw_screen(Cli *c, json_object *data)
{
        struct winsize size = { 0 };

        (void) ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
        output_set_style(
                (OutputStyle) { .terminal_width = output_get_terminal_width(stdout), .is_human = output_is_human() });
        (void) printf(CLEAR_SCREEN WRAP_OFF "Sorted by %s. Press q to quit.\n",
                      args_get(&c->args, "sort") ?: "latency");
        /* The heading and the cursor each take a line. */
        show_top_within(c, data, (size.ws_row > 2 ? size.ws_row : DEFAULT_HEIGHT) - 2u);
        (void) fputs(WRAP_ON, stdout);
}

static int run_top(Cli *c)
{
        const char *table = args_get(&c->args, "table");
        bool has_screen = isatty(STDOUT_FILENO) && !str_eq(getenv("TERM"), "dumb");
        bool refreshes = has_screen && c->format == OUTPUT_TEXT && !args_get_bool(&c->args, "once");

        if (table && !top_has_table(table))
                return cli_param_error(c, "table", "unknown table '%s': use disks, luns or paths", table);
        do {
                AUTO(answer_deinit) Answer answer = ANSWER_INIT;
                int r = cli_call_verb(c, &answer);

                if (r != 0)
                        return r;
                if (!refreshes)
                        return cli_show(c, answer.data);
                draw_screen(c, answer.data);
        } while (fflush(stdout) == 0 && wait_for_refresh());
        return CLI_OK;
}

static const Param top_params[] = {
        { .name = "table",
          .flags = PARAM_LOCAL,
          .complete = "disks luns paths",
          .text = "Print only this table: disks, luns or paths. JSON and YAML always have all three." },
        P_HUMAN,
        { .name = "once",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Print all rows once, also on a terminal." },
        P_END,
};

static const Verb top_verbs[] = {
        { .name = "top",
          .text = "Show IOPS, throughput and latency of disks, LUNs and paths. The figures are those of all nodes. "
                  "On a terminal, they are refreshed every two seconds until you press q.",
          .arguments = "[table]",
          .params = top_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/io",
          .show = show_top,
          .run = run_top,
          .subject = SUBJECT_MONITORING },
        { 0 },
};

const CommandTable top_commands[] = { { PROGRAM_PVESM, top_verbs }, { 0 } };
