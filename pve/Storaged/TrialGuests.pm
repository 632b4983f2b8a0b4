# SPDX-License-Identifier: GPL-2.0-or-later
#
# Creates the guests of storaged-pve-trial, finds them again, and removes them with their volumes and backups.
#
# A guest belongs to a trial if its description has a marker that lists the guest's own id. A clone of such a guest has
# another id, so it is left alone. The marker also names the storages, which had nothing with those ids when the trial
# began. Each guest is created before its volumes and backups, and is removed after them. So the markers are all
# the state that there is: after a crash, or after the death of the node, `--clean` finds everything through them.
# The restored guest gets its marker only at the end of the restore. Until then, it is found through the first guest's marker.
package Storaged::TrialGuests;

use strict;
use warnings;

use Storaged::GuestConfig;
use Storaged::Node qw(read_text root);
use Storaged::TrialCommands qw(must try_command volumes_of);

# Far from the ids that sites use, and from those that Proxmox VE suggests.
my ($FIRST_ID, $LAST_ID) = (999_999_900, 999_999_999);

sub marker {
    my ($trial) = @_;
    my $ids = join ',', $trial->@{qw(guest rival copy)};

    return "storaged-pve-trial guests=$ids storage=$trial->{storage} backup=$trial->{backup_storage}";
}

# Returns { vmid, copy, storage, backup_storage } if the configuration is that of a trial's guest with this id.
sub read_marker {
    my ($vmid, $text) = @_;
    my ($current) = Storaged::GuestConfig::split_sections($text);
    my ($marker)  = $current =~ /^#storaged-pve-trial (.*)/m or return;
    my ($ids, $storage, $backup_storage) = $marker =~ /\Aguests=(\S+) storage=(\S+) backup=(\S+)\z/;
    my @ids = split /,/, $ids // '';

    return if !grep { $_ eq $vmid } @ids;
    return { vmid => $vmid, copy => $ids[-1], storage => $storage, backup_storage => $backup_storage };
}

# Tells whether the configuration has nothing but what Proxmox VE writes at the beginning of a restore.
# That is a lock, and then a placeholder for the memory. qemu-server 9.2.6 drops the lock when it writes the placeholder.
sub is_being_restored {
    my ($text)    = @_;
    my ($current) = Storaged::GuestConfig::split_sections($text);

    return $current =~ /^(?:lock: create|memory: 128)$/m && !grep { /\S/ && !/\A(?:lock|memory|meta):/ } split /\n/, $current;
}

# Returns the guests of all trials in the cluster. Each also has the member "node".
sub find_all {
    my (@guests, %node_of_restore);

    for my $path (Storaged::GuestConfig::files_of('*')) {
        my ($node, $vmid) = $path =~ m{/([^/]+)/qemu-server/(\d+)\.conf\z} or next;
        my $text = read_text($path);

        $node_of_restore{$vmid} = $node if is_being_restored($text);
        my $guest = read_marker($vmid, $text) or next;

        push @guests, { %$guest, node => $node };
    }
    my @copies;

    for my $guest (@guests) {
        my $node = delete $node_of_restore{ $guest->{copy} } or next;

        push @copies, { %$guest, vmid => $guest->{copy}, node => $node };
    }
    return (@guests, @copies);
}

# Tells whether a guest has had the id before, and the datacenter's option `next-id` forbids using it again.
sub is_retired {
    my ($vmid) = @_;

    return 0 if read_text(root() . '/etc/pve/datacenter.cfg') !~ /^next-id:.*\benforce=(?:1|on|yes|true)\b/mi;
    for my $line (split /\n/, read_text(root() . '/etc/pve/virtual-guest/used-guest-ids')) {
        my ($first, $end) = $line =~ /\A(\d+)(?:-(\d+))?\z/a or next;

        return 1 if $first <= $vmid && $vmid <= ($end // $first);
    }
    return 0;
}

# Returns ids that no guest has, and with which the storages have neither a volume nor a backup.
sub find_unused_ids {
    my ($count, $storage, $backup_storage) = @_;
    my @ids;

    for my $vmid ($FIRST_ID .. $LAST_ID) {
        next if Storaged::GuestConfig::files_of($vmid) || is_retired($vmid);
        next if volumes_of(undef, $storage, $vmid, 'images');
        next if volumes_of(undef, $backup_storage, $vmid, 'backup');
        push @ids, $vmid;
        return @ids if @ids == $count;
    }
    die "fewer than $count guest ids from $FIRST_ID to $LAST_ID are unused: "
        . "remove guests, volumes or backups with those ids, or let `next-id` in datacenter.cfg allow used ids\n";
}

# The guest boots only from its empty CD drive, because a new raw volume can contain a former guest's system.
sub create {
    my ($trial, $node, $vmid) = @_;
    my @hardware = (qw(--memory 128 --scsihw virtio-scsi-single --ide2), 'none,media=cdrom', qw(--boot order=ide2));

    push @hardware, qw(--kvm 0) if !-e '/dev/kvm';
    must($node, qw(qm create), $vmid, qw(--name storaged-trial), @hardware, '--description', marker($trial));
    return;
}

# Returns the volume that the guest has as its disk, or undef.
sub disk_of {
    my ($vmid)    = @_;
    my ($current) = Storaged::GuestConfig::split_sections(Storaged::GuestConfig::text_of($vmid));
    my ($volume)  = $current =~ /^scsi0:\s*([^,\s]+)/m;

    return $volume;
}

# Returns the backups that could not be removed. A Proxmox Backup Server often lets a node add backups, but not remove them.
sub remove_backups {
    my ($node, $guest) = @_;

    for my $backup (volumes_of($node, $guest->@{qw(backup_storage vmid)}, 'backup')) {
        next if !read_marker($guest->{vmid}, must($node, qw(pvesm extractconfig), $backup));
        try_command($node, qw(pvesm free), $backup);
    }
    return volumes_of($node, $guest->@{qw(backup_storage vmid)}, 'backup');
}

# Frees the volumes that an interrupted command has allocated, but has not yet entered into the configuration.
sub remove_stray_volumes {
    my ($node, $guest) = @_;
    my $text = Storaged::GuestConfig::text_of($guest->{vmid});

    for my $volume (volumes_of($node, $guest->@{qw(storage vmid)}, 'images')) {
        next if Storaged::GuestConfig::lines_with_volume($text, split /:/, $volume, 2);
        must($node, qw(pvesm free), $volume);
    }
    return;
}

# Removes a guest, given as by find_all(). `qm destroy` frees only volumes that have the guest's id.
# Returns the backups that remain.
sub remove {
    my ($guest, $here) = @_;
    my ($vmid,  $node) = ($guest->{vmid}, $guest->{node} eq $here ? undef : $guest->{node});

    try_command($node, qw(qm unlock), $vmid) if Storaged::GuestConfig::text_of($vmid) =~ /^lock:/m;
    must($node, qw(qm stop), $vmid);
    my @backups = remove_backups($node, $guest);

    remove_stray_volumes($node, $guest);
    must($node, qw(qm destroy), $vmid);

    # `qm destroy` only warns if it can't free a volume.
    my @remaining = volumes_of($node, $guest->{storage}, $vmid, 'images');

    die "guest $vmid is destroyed, but not its volumes: run `pvesm free` for @remaining\n" if @remaining;
    return @backups;
}

1;
