# SPDX-License-Identifier: GPL-2.0-or-later
#
# Has storaged create and enlarge volumes, and waits while it zeroes their new space. That may take hours, so storaged
# answers with a task, whose progress goes to the log of Proxmox VE's own task.
package Storaged::NewSpace;

use strict;
use warnings;

use POSIX qw(ceil);

use Storaged::Client qw(change escape route);
use Storaged::Node qw(now);

my $SECONDS_BETWEEN_LINES = 10;
my $SECONDS_PER_QUESTION  = 10;

# Returns the task's last status.
sub await_task {
    my ($path, $subject) = @_;
    my ($seen, $told_at) = (0, now());

    while (1) {
        my $reply = Storaged::Client::ask(Storaged::Client::seconds_for('change'), GET => "$path/status", wait => $SECONDS_PER_QUESTION, seen => $seen);
        my $status = $reply->{data} // die "$reply->{error}\n";

        return $status if $status->{status} ne 'running';
        $seen = $status->{seq};
        next if now() - $told_at < $SECONDS_BETWEEN_LINES || !$status->{progress};
        printf STDERR "zeroing new space %s: %d of %d MiB\n", $subject, map { $_ >> 20 } $status->{progress}->@{qw(done total)};
        $told_at = now();
    }
    return;
}

# If the reply names a task, waits for it and returns its outcome as a reply.
sub follow {
    my ($reply, $subject) = @_;

    return $reply if $reply->{error} || ($reply->{data} // '') !~ /\AUPID:\S+:\S+:/;
    my $path = '/nodes/localhost/tasks/' . escape($reply->{data});
    local $@ = undef;
    my $status = eval { await_task($path, $subject) };

    # Proxmox VE stops its tasks by a signal, whose handler dies. Nobody would know of a volume that appears afterwards.
    if (!$status) {
        my $error = $@;

        Storaged::Client::ask(Storaged::Client::seconds_for('list'), DELETE => $path);
        die $error; ## no critic (RequireCarping)
    }
    return { status => 200, data => $status->{result} } if $status->{exitstatus} eq 'OK';
    return { status => 500, error => $status->{exitstatus}, code => $status->{exitstatus_msg}{code} // '' };
}

# Returns a reply with the id of the new volume.
sub allocate {
    my ($storeid, %params) = @_;
    my @request = (change => POST => route($storeid, 'content'), %params);
    my $reply   = change(@request, delay => 1);

    # During an upgrade, storaged 0.6.0 runs until its tasks have ended. It refuses the parameter.
    $reply = change(@request) if $reply->{status} == 400;
    return follow($reply, "on '$storeid'");
}

sub enlarge {
    my ($storeid, $volname, $bytes) = @_;
    my %params = (volume => "$storeid:$volname", size => ceil($bytes / 1024), reclaim => 1);

    return follow(change(change => PUT => route($storeid, 'resize'), %params), "of '$storeid:$volname'");
}

1;
