# SPDX-License-Identifier: GPL-2.0-or-later
#
# Facts about this node and this process.
package Storaged::Node;

use strict;
use warnings;

use Exporter qw(import);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(is_daemon now read_text root succeeds task_object task_type warn_in_task_log);

sub now { return clock_gettime(CLOCK_MONOTONIC) }

# Returns the directory that stands for /, as in storaged(8).
sub root {
    my $root = $ENV{STORAGED_ROOT} // '';

    return '' if $root eq '' || $< != $>;
    my ($untainted) = $root =~ m{\A(/.*)\z} or die "invalid STORAGED_ROOT '$root': use an absolute path\n";
    return $untainted;
}

# Returns the text of a file, or an empty text if the file can't be read.
sub read_text {
    my ($path) = @_;

    open(my $file, '<', $path) or return '';
    local $/ = undef;
    my $text = <$file>;
    close $file;
    return $text // '';
}

# Tells whether this process is a daemon of Proxmox VE. Tasks and commands end when their work is done; daemons don't.
sub is_daemon { return scalar $0 =~ /\Apve(?:daemon|statd|scheduler)\b/ }

# Returns the type of the task that this process runs, such as "vzdump", or an empty text.
# Proxmox VE names such a process after the task's id, whose sixth field is the type.
sub task_type {
    my ($type) = $0 =~ /\Atask UPID:(?:[^:]*:){4}([^:]+):/;
    return $type // '';
}

# Returns what that task is about, such as the id of a guest, or an empty text.
sub task_object {
    my ($object) = $0 =~ /\Atask UPID:(?:[^:]*:){5}([^:]+):/;
    return $object // '';
}

# Prints a warning that Proxmox VE also counts, so that the task list shows the task as ended with warnings.
sub warn_in_task_log {
    my ($text) = @_;
    my $log_warn = PVE::RESTEnvironment->can('log_warn');

    return $log_warn->($text) if $log_warn && task_type();
    warn "$text\n";
    return;
}

# Runs the code and returns its result. An error only becomes a warning, and the result is then undef.
sub succeeds {
    my ($code) = @_;
    local $@ = undef;
    my $result = eval { $code->() };

    warn $@ if $@; ## no critic (RequireCarping)
    return $result;
}

1;
