# SPDX-License-Identifier: GPL-2.0-or-later
#
# Gives a head start to the jobs of Proxmox VE that fill a new thin disk.
#
# Copies, mirrors and restores fail at the end of a volume instead of waiting. storaged finds such a writer by itself,
# but only once it has begun, and not inside a guest's QEMU. So the plugin announces the job. Each job activates its
# target in the process that has allocated it. An empty disk is activated there only by a hot plug.
package Storaged::ThinRoom;

use strict;
use warnings;

use List::Util qw(min);
use POSIX qw(ceil);

use Storaged::Client qw(change data_of query route);
use Storaged::Internals;
use Storaged::Node qw(is_daemon task_type);

# By volume: the process that has allocated it, and the one that has borrowed room for it.
my (%allocator, %borrower);

sub note_allocation {
    my ($volid) = @_;

    $allocator{$volid} = $$;
    return;
}

sub is_new {
    my ($volid) = @_;
    return defined $allocator{$volid};
}

# Refuses a copy onto a new thin disk if the plugin could not tell from which drive it comes.
sub check_internals {
    my ($storeid) = @_;
    my $is_copy = task_type() =~ /\Aqm(?:move|clone)\z/ || Storaged::Internals::is_running('disk_copy');

    Storaged::Internals::require_match("copy onto a thin disk of '$storeid'", 'disk_copy') if $is_copy;
    return;
}

# Refuses a move or full clone whose data does not fit. The amount of data is known only if the source is sparse.
sub check_room_for_copy {
    my ($storeid) = @_;
    my $source = (Storaged::Internals::arguments_of('disk_copy') // return)->{source};

    return if $source->{snapname};
    my ($from, $volname) = ($source->{drive}{file} // '') =~ /\A([\w.-]+):(.+)\z/ or return;
    local $@ = undef;
    my $row = eval { query(list => route($from, 'content', $volname)) } // return; # storaged may not know its type
    my $data = min($row->{used} // 0, $row->{space}{used} // ());
    my $status = query(list => route($storeid, 'status'), fresh => 1) // return;

    return if $data >= ($row->{size} // 0) || !$status->{active} || $data <= $status->{avail};
    my ($needed, $free) = (ceil($data / 2**20), $status->{avail} >> 20);
    die "'$from:$volname' has $needed MiB of data, but storage '$storeid' has only $free MiB free: "
        . "free volumes, or extend the group\n";
}

sub is_about_to_be_filled {
    my ($volid) = @_;

    return 0 if (delete $allocator{$volid} // 0) != $$ || Storaged::Internals::is_running('hot_plug');
    return 1 if !is_daemon();

    # In a daemon, an earlier request may have allocated the volume.
    return Storaged::Internals::is_running('disk_copy') || Storaged::Internals::is_running('disk_import');
}

sub borrow_room {
    my ($storeid, $volname) = @_;
    my $volid = "$storeid:$volname";

    return if !is_about_to_be_filled($volid);
    my $loan = data_of(change(change => POST => route($storeid, 'room'), volume => $volid));

    $borrower{$volid} = $$ if !is_daemon(); # a daemon may deactivate the volume long after a guest has used it
    warn "$loan->{warning}\n" if $loan->{warning};
    return;
}

# Returns what this process has borrowed. Otherwise storaged takes the room back when the process has ended.
sub return_room {
    my ($storeid, $volname) = @_;
    my $volid = "$storeid:$volname";

    change(change => DELETE => route($storeid, 'room'), volume => $volid) if (delete $borrower{$volid} // 0) == $$;
    return;
}

1;
