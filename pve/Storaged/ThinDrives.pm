# SPDX-License-Identifier: GPL-2.0-or-later
#
# Decides whether a guest's drive can be on a thin disk. The guest must be able to wait if the disk grows too late, and
# Proxmox VE needs a machine version from 10.0 on for qcow2 on LVM.
package Storaged::ThinDrives;

use strict;
use warnings;

use Storaged::Client qw(query route);
use Storaged::GuestConfig;
use Storaged::Internals;
use Storaged::Node qw(read_text root succeeds);
use Storaged::ThinRoom;

# By restore function: the folder below which it has unpacked the guest's configuration.
my %RESTORE_FOLDERS = (
    restore_of_file          => '/var/tmp',
    restore_of_backup_server => '/var/tmp',
    restore_of_provider      => '/run/qemu-server',
);

# Returns the drives with which QEMU is about to open the volume, as the guest's configuration has them.
sub starting_drives {
    my ($storeid, $volname) = @_;
    my $copy = Storaged::Internals::arguments_of('disk_copy');

    if ($copy && Storaged::ThinRoom::is_new("$storeid:$volname")) {
        return "$storeid:$volname,werror=" . ($copy->{source}{drive}{werror} // '');
    }

    # If the plugin can't recognize a start, any activation may be one.
    if (Storaged::Internals::mismatch('guest_start') || Storaged::Internals::mismatch('hot_plug')) {
        return Storaged::GuestConfig::drives_with_volume($storeid, $volname);
    }
    my $plug   = Storaged::Internals::arguments_of('hot_plug');
    my $config = (Storaged::Internals::arguments_of('guest_start') // {})->{config} // {};
    my @drives = $plug ? $plug->{drive} : $config->@{ grep { Storaged::GuestConfig::is_drive_key($_) } keys %$config };

    return Storaged::GuestConfig::lines_with_volume(join("\n", @drives), $storeid, $volname);
}

# Refuses to start a guest whose writes would fail, instead of waiting, if this thin disk grew too late.
sub check_error_policy {
    my ($storeid, $volname) = @_;

    for my $drive (starting_drives($storeid, $volname)) {
        my ($option) = $drive =~ /(?:\A|[\s,])(werror=(?:report|ignore))(?:,|\z)/ or next;
        my $row = query(list => route($storeid, 'content', $volname))
            // die "can't tell whether '$storeid:$volname' is a thin disk: storaged does not answer\n";

        next if !$row->{space} || $drive =~ /(?:\A|[\s,])ro=1(?:,|\z)/;
        die "thin disk '$storeid:$volname' has $option, so writes would fail if it grew too late: "
            . "remove that option, or move the disk to a raw volume\n";
    }
    return;
}

# Returns the drive that a restore is about to allocate, and the guest's configuration. Returns nothing if either is not certain.
sub restored_drive {
    my ($restore) = grep { Storaged::Internals::arguments_of($_) } sort keys %RESTORE_FOLDERS or return;
    my $drives    = (Storaged::Internals::arguments_of('restore_allocation') // return)->{drives};
    my $options   = Storaged::Internals::arguments_of($restore)->{options};
    my $overrides = ref $options eq 'HASH' && $options->{override_conf} || {};

    return if $overrides->{machine} || $overrides->{ostype};
    my ($name) = grep { ref $drives->{$_} eq 'HASH' && !$drives->{$_}{volid} } sort keys %$drives or return;
    return ($name, read_text(root() . "$RESTORE_FOLDERS{$restore}/vzdumptmp$$/qemu-server.conf"));
}

# Returns the same for a full clone or a move that was given no format.
sub copied_drive {
    my ($source, $target) = (Storaged::Internals::arguments_of('disk_copy') // return)->@{qw(source target)};

    return if $target->{format} || !$source->{vmid} || $source->{snapname};
    my $config = Storaged::GuestConfig::text_of($source->{vmid}) or return;

    return ($source->{drivename}, $config) if !$source->{running};
    my $machine = succeeds(sub { Storaged::Internals::call(running_machine => $source->{vmid}) }) or return;
    return ($source->{drivename}, "runningmachine: $machine\n$config");
}

# Tells whether Proxmox VE is choosing the format for the copy of a raw disk that could be thin. By itself, Proxmox VE
# would keep the copy raw, and so at its full size.
sub can_become_thin {
    return 0 if !Storaged::Internals::is_running('format_choice');
    my ($name, $config) = Storaged::Internals::is_running('disk_copy') ? copied_drive() : restored_drive();

    return 0 if !Storaged::GuestConfig::is_drive_key($name // '');
    my ($drive) = $config =~ /^$name:\s*(\S+)/m or return 0;
    return 0 if grep { /\A(?:werror=(?:report|ignore)|shared=(?!0)|media=cdrom)/x } split /,/, $drive;
    return !Storaged::GuestConfig::has_old_machine($config);
}

1;
