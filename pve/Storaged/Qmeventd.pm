# SPDX-License-Identifier: GPL-2.0-or-later
#
# Keeps the end of a backup from stopping a guest that waits for its storage.
#
# When a backup or a live restore closes its connection to qmeventd, that daemon ends a guest which is paused for an I/O
# error, as when its thin disk has to grow. So another process keeps the connection until the guest runs again.
package Storaged::Qmeventd;

use strict;
use warnings;

use POSIX ();

use Storaged::Internals;
use Storaged::Node qw(task_type);

my @INTERNALS = qw(qmeventd_connection guest_process monitor_command);
my $is_wrapped;

# Also true in the states that such a guest passes through when it is migrated or saved.
sub is_waiting {
    my ($vmid) = @_;
    my $status = eval { Storaged::Internals::call(monitor_command => $vmid, 'query-status')->{status} };

    return !$status || $status =~ /\A(?:io-error|finish-migrate|postmigrate|save-vm)\z/x;
}

# Returns when $pipe is closed and the guest does not wait. Runs in a process of its own, which first closes all other
# files, so that it has none of the task's locks.
sub keep_connection {
    my ($vmid, $connection, $pipe) = @_;
    my $get_pid = sub { Storaged::Internals::call(guest_process => $vmid) // 0 };

    local $0 = "storaged-pve: guarding guest $vmid";
    local @SIG{qw(INT TERM QUIT HUP PIPE)} = (('DEFAULT') x 4, 'IGNORE');
    my $null = POSIX::open('/dev/null', POSIX::O_RDWR());

    POSIX::dup2($null, $_) for grep { $_ != fileno $connection && $_ != fileno $pipe } map { /(\d+)\z/ } glob '/proc/self/fd/*';
    readline $pipe;
    my $pid = $get_pid->();

    sleep 2 while $pid && $pid == $get_pid->() && is_waiting($vmid);
    return;
}

# Gives the connection to a new process. Returns the handle that the task closes instead.
sub hand_over {
    my ($vmid, $connection) = @_;

    pipe(my $reader, my $writer) or return $connection;
    my $child = fork // return $connection;

    if (!$child) {
        POSIX::setsid(); # the task may be stopped
        POSIX::_exit(0) if fork // POSIX::_exit(1);
        POSIX::_exit(eval { keep_connection($vmid, $connection, $reader); 0 } // 1);
    }
    local $? = 0;
    waitpid $child, 0;
    return $? > 0 ? $connection : $writer;
}

# Refuses the backup of a volume whose guest could be stopped at the end of the backup.
sub check_backup {
    my ($volid) = @_;

    Storaged::Internals::require_match("back up '$volid'", @INTERNALS) if task_type() eq 'vzdump';
    return;
}

# From now on, this process hands over each connection to qmeventd that it opens.
sub protect_guests {
    return if $is_wrapped;
    my $glob = Storaged::Internals::glob_of('qmeventd_connection') // return;

    return if grep { Storaged::Internals::mismatch($_) } @INTERNALS;
    my $connect = *{$glob}{CODE};

    no warnings qw(redefine); ## no critic (ProhibitNoWarnings)
    *$glob      = sub { return hand_over($_[0], scalar $connect->(@_)) };
    $is_wrapped = 1;
    return;
}

1;
