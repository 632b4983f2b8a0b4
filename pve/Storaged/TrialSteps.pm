# SPDX-License-Identifier: GPL-2.0-or-later
#
# The steps of storaged-pve-trial. Each gets the trial, dies if it fails, and returns what it has seen, or a reason for
# which it does not apply.
#
# The trial is a hash. These members are set before the first step:
#
#   storage, backup_storage
#   here, target         the names of this node and of the other one; the target is undef if there is none
#   guest, rival, copy   the ids of the guest, of the one that must be refused its disk, and of the restored one
#   size                 of the disk, in GiB
#   thin_step            in MiB, or undef if new disks are not thin
#   is_file_storage
#
# The steps add: volume; node, on which the guest runs, undef for this one; and the expected data of the disk, of its
# snapshot and of its backup (data, snapshot_data, backup_data).
package Storaged::TrialSteps;

use strict;
use warnings;

use List::Util qw(max min);

use Storaged::Node qw(now);
use Storaged::TrialCommands qw(ask_storaged must try_command volumes_of);
use Storaged::TrialData;
use Storaged::TrialGuests;

my $SNAPSHOT      = 'trial';
my $WAIT_SECONDS  = 120;
my $GROWTH_OFFSET = 64;    # MiB; the ranges of write_more() lie before it
my $TABLES_MIB    = 16;    # more than the tables of the image take

sub passed  { return { result => 'passed',  detail => shift } }
sub skipped { return { result => 'skipped', detail => shift } }

# Calls $get_complaint until it returns nothing. Dies with the last complaint if that takes too long.
sub wait_for {
    my ($get_complaint) = @_;
    my $end = now() + $WAIT_SECONDS;

    while (my $complaint = $get_complaint->()) {
        die "$complaint after $WAIT_SECONDS s\n" if now() > $end;
        sleep 1;
    }
    return;
}

sub wait_for_lease {
    my ($volume, $node) = @_;

    return wait_for(sub {
        my @nodes = map { $_->{node} } grep { $_->{what} eq 'lease' } ask_storaged(holders => $volume)->@*;

        return if "@nodes" eq $node;
        return "the lease of volume '$volume' should be on node $node, but is on " . (join(' and ', @nodes) || 'no node');
    });
}

sub qm {
    my ($trial, $verb, @arguments) = @_;
    return must($trial->{node}, 'qm', $verb, $trial->{guest}, @arguments);
}

sub write_ranges {
    my ($trial, @ranges) = @_;
    return Storaged::TrialData::write_ranges($trial->@{qw(data node guest)}, @ranges);
}

sub compare {
    my ($trial) = @_;
    return Storaged::TrialData::compare($trial->@{qw(data node volume)});
}

# Overwrites one range and writes a new one, so that each later state differs from this one in both ways.
sub write_more {
    my ($trial) = @_;

    $trial->{writes}++;
    return write_ranges($trial, [ 1, 1 ], [ 1 + $trial->{writes}, 1 ]);
}

# The rival gets the disk before the guest starts. Later it would be refused already that, and could not try a start.
# Proxmox VE may leave a volume active after it has attached it, which would keep the next node from using it.
sub create_guests {
    my ($trial) = @_;
    my $format = $trial->{is_file_storage} ? ',format=qcow2' : '';

    Storaged::TrialGuests::create($trial, undef, $trial->{guest});
    qm($trial, set => '--scsi0', "$trial->{storage}:$trial->{size}$format");
    $trial->{volume} = Storaged::TrialGuests::disk_of($trial->{guest}) // die "guest $trial->{guest} has got no disk\n";
    must(undef, qw(storagectl deactivate), $trial->{volume});
    Storaged::TrialGuests::create($trial, $trial->{target}, $trial->{rival});
    must($trial->{target}, qw(qm set), $trial->{rival}, '--scsi0', $trial->{volume});
    must($trial->{target}, qw(storagectl deactivate), $trial->{volume});
    return;
}

sub start {
    my ($trial) = @_;

    create_guests($trial);
    qm($trial, 'start');
    wait_for_lease($trial->@{qw(volume here)});
    $trial->{data} = {};
    write_more($trial);
    return passed("guest $trial->{guest} runs on '$trial->{volume}', and $trial->{here} has the lease");
}

# The refusal must be storaged's. A start can also fail for other reasons, which would prove nothing.
sub refuse_second_writer {
    my ($trial) = @_;
    my ($rival, $volume, $node) = ($trial->@{qw(rival volume)}, $trial->{target} // $trial->{here});
    my $start = try_command($trial->{target}, qw(qm start), $rival);
    my $said  = "$start->{out}$start->{err}" =~ s/\s+\z//r;

    die "guest $rival has started on node $node, although guest $trial->{guest} uses '$volume': see `storagectl doctor --all`\n"
        if $start->{is_ok};
    die "guest $rival has not started on node $node, but not because storaged refused it:\n$said\n"
        if $said !~ /'\Q$volume\E' is .*\b$trial->{guest}\b/;
    must($trial->{target}, qw(qm destroy), $rival);
    wait_for_lease($trial->@{qw(volume here)});
    write_more($trial);
    return passed("guest $rival was refused the disk on $node");
}

sub allocated_mib {
    my ($trial) = @_;
    my ($row)   = grep { $_->{volid} eq $trial->{volume} } ask_storaged(list => $trial->{storage}, '--vmid', $trial->{guest})->@*;
    my $space   = $row->{space} // die "volume '$trial->{volume}' is not thin\n";

    return $space->{allocated} >> 20;
}

# Writes more than the logical volume had room for. A write from the monitor would fail at the volume's end, where the
# guest's own would wait, so each piece waits until it fits.
sub grow_thin_disk {
    my ($trial) = @_;

    return skipped('the storage has no thin disks') if !$trial->{thin_step};
    my $volume = $trial->{volume};
    my $before = allocated_mib($trial);
    my $piece  = min(64, $trial->{thin_step} >> 2);

    for (my $written = 0; $written <= $before; $written += $piece) { ## no critic (ProhibitCStyleForLoops)
        wait_for(sub {
            return if allocated_mib($trial) >= $written + $piece + $TABLES_MIB;
            return "thin volume '$volume' has not grown";
        });
        write_ranges($trial, [ $GROWTH_OFFSET + $written, $piece ]);
    }
    return passed("the logical volume has grown from $before to " . allocated_mib($trial) . ' MiB');
}

sub resize {
    my ($trial) = @_;
    my $size = ++$trial->{size};

    must(undef, qw(qm disk resize), $trial->{guest}, 'scsi0', "${size}G");
    write_ranges($trial, [ $size * 1024 - 1, 1 ]);
    return passed("the running guest has written to the end of its $size GiB");
}

sub take_snapshot {
    my ($trial) = @_;

    if (!eval { qm($trial, snapshot => $SNAPSHOT); 1 }) {
        return skipped('Proxmox VE has no snapshots of such a disk') if $@ =~ /snapshot feature is not available/;
        die $@; ## no critic (RequireCarping)
    }
    $trial->{snapshot_data} = { $trial->{data}->%* };
    write_more($trial);
    return passed('taken while the guest runs');
}

sub migrate_to {
    my ($trial, $node) = @_;
    my $name = $node // $trial->{here};

    return skipped('no other node has the storage') if !defined $trial->{target};
    qm($trial, migrate => $name, '--online', 1);
    $trial->{node} = $node;
    wait_for_lease($trial->{volume}, $name);
    write_more($trial);
    return passed("the guest runs on $name, which alone has the lease");
}

sub migrate_there {
    my ($trial) = @_;
    return migrate_to($trial, $trial->{target});
}

sub migrate_back {
    my ($trial) = @_;
    return migrate_to($trial, undef);
}

sub roll_back {
    my ($trial) = @_;

    return skipped('there is no snapshot') if !$trial->{snapshot_data};
    qm($trial, rollback => $SNAPSHOT);
    qm($trial, 'start');
    $trial->{data} = { $trial->{snapshot_data}->%* };
    compare($trial);
    write_more($trial);
    return passed("the guest has started with the snapshot's data");
}

sub delete_snapshot {
    my ($trial) = @_;

    return skipped('there is no snapshot') if !$trial->{snapshot_data};
    qm($trial, delsnapshot => $SNAPSHOT);
    compare($trial);
    write_more($trial);
    return passed('deleted while the guest runs');
}

# `--remove 0` keeps vzdump from pruning.
sub back_up {
    my ($trial) = @_;
    my ($guest, $storage) = $trial->@{qw(guest backup_storage)};

    must(undef, 'vzdump', $guest, '--storage', $storage, qw(--mode snapshot --compress zstd --remove 0 --protected 0));
    ($trial->{backup}) = volumes_of(undef, $storage, $guest, 'backup') or die "storage '$storage' has no backup of guest $guest\n";
    $trial->{backup_data} = { $trial->{data}->%* };
    write_more($trial);
    return passed("saved to '$storage' while the guest runs");
}

# Restores to a free id, because Proxmox VE 9.3 refuses to overwrite a guest with another guest's backup.
sub restore {
    my ($trial) = @_;
    my $copy = $trial->{copy};

    must(undef, 'qmrestore', $trial->{backup}, $copy, '--storage', $trial->{storage});
    must(undef, qw(qm start), $copy);
    my $volume = Storaged::TrialGuests::disk_of($copy) // die "the restored guest $copy has no disk\n";

    wait_for_lease($volume, $trial->{here});
    Storaged::TrialData::compare($trial->{backup_data}, undef, $volume);
    return passed("guest $copy has started with the backup's data");
}

# Fills a new disk as a backup product does: one process allocates it, and another writes to its path at full speed.
sub restore_by_other_program {
    my ($trial)  = @_;
    my $mib      = min(max(64, 3 * ($trial->{thin_step} // 0)), $trial->{size} << 10);
    my ($volume) = must(undef, qw(pvesm alloc), $trial->{storage}, $trial->{guest}, '', "$trial->{size}G") =~ /'([^']+)'/;
    my %expected;

    Storaged::TrialData::write_without_guest(\%expected, $volume, $mib);
    Storaged::TrialData::compare(\%expected, undef, $volume);
    must(undef, qw(pvesm free), $volume);
    return passed("qemu-io has written $mib MiB to a new disk");
}

# Returns the steps in their order, each as [ name, function ].
sub all {
    return (
        [ 'start'             => \&start ],
        [ 'second writer'     => \&refuse_second_writer ],
        [ 'thin growth'       => \&grow_thin_disk ],
        [ 'resize'            => \&resize ],
        [ 'snapshot'          => \&take_snapshot ],
        [ 'migration'         => \&migrate_there ],
        [ 'migration back'    => \&migrate_back ],
        [ 'rollback'          => \&roll_back ],
        [ 'snapshot deletion' => \&delete_snapshot ],
        [ 'backup'            => \&back_up ],
        [ 'restore'           => \&restore ],
        [ 'other program'     => \&restore_by_other_program ],
    );
}

# Runs a step, and then compares all the data that the guest has written so far.
sub run {
    my ($trial, $step) = @_;
    my $outcome = $step->($trial);

    compare($trial) if $outcome->{result} eq 'passed';
    return $outcome;
}

1;
