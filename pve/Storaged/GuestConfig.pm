# SPDX-License-Identifier: GPL-2.0-or-later
#
# Reads the configuration files of guests, whose format Proxmox VE documents in qm.conf(5) and pct.conf(5).
package Storaged::GuestConfig;

use strict;
use warnings;

use File::Glob qw(bsd_glob);

use Storaged::Node qw(read_text root);

# Tells whether a key of the configuration is an ordinary disk, and not the firmware's or the TPM's.
sub is_drive_key {
    my ($key) = @_;
    return scalar $key =~ /\A(?:ide|sata|scsi|virtio)\d+\z/;
}

# Returns the files of a guest, or of all guests if $vmid is '*'.
sub files_of {
    my ($vmid) = @_;
    return grep { -e } bsd_glob(root() . "/etc/pve/nodes/*/{qemu-server,lxc}/$vmid.conf");
}

# Returns the configuration of a guest on any node, or an empty text.
sub text_of {
    my ($vmid) = @_;
    my ($path) = files_of($vmid) or return '';

    return read_text($path);
}

# Returns the text before the first section, and then for each section [ its name, its text ].
sub split_sections {
    my ($text) = @_;
    my ($current, @parts) = split /^\[([^\]\n]+)\][ \t]*$/m, $text, -1;
    my @sections;

    push @sections, [ splice @parts, 0, 2 ] while @parts;
    return ($current // '', @sections);
}

# Returns the lines of the text that name the volume. A linked clone may be named with or without its template.
sub lines_with_volume {
    my ($text, $storeid, $volname) = @_;
    my $name = $volname =~ s{.*/}{}r;

    return grep { !/\A#/ && m{(?:\A|[\s,=])\Q$storeid\E:(?:[^,]*/)?\Q$name\E(?:,|\s*\z)}x } split /\n/, $text;
}

# Returns the lines that attach the volume to any guest, now or with a pending change.
sub drives_with_volume {
    my ($storeid, $volname) = @_;
    my @texts;

    for my $path (files_of('*')) {
        my ($current, @sections) = split_sections(read_text($path));

        push @texts, $current, map { $_->[1] } grep { lc $_->[0] eq 'pending' } @sections;
    }
    return lines_with_volume(join("\n", @texts), $storeid, $volname);
}

# Returns the snapshots of the volume that Proxmox VE has begun to delete, while it has locked the guest for that. It
# also deletes a snapshot under the lock "snapshot", after the creation has failed. There is more than one if an earlier
# deletion has failed.
sub snapshots_being_deleted {
    my ($vmid, $storeid, $volname) = @_;
    my ($current, @sections) = split_sections(text_of($vmid));

    return if $current !~ /^lock:\s*snapshot(?:-delete)?\s*$/m;
    my @marked = grep { $_->[1] =~ /^snapstate:\s*delete\s*$/m && lines_with_volume($_->[1], $storeid, $volname) } @sections;

    return map { $_->[0] =~ /\A([\w-]+)\z/a } @marked; # the match untaints
}

# Tells whether the guest, or one of its snapshots, has a machine version before 10.0. Proxmox VE starts no such machine
# on a thin disk. It pins Windows to the version with which the guest was created. See also wire/config/guestconf.c.
sub has_old_machine {
    my ($text) = @_;

    for my $section (split /^\[/m, $text) {
        my %major     = $section =~ /^(machine|runningmachine):.*?(\d+)\.\d/mg;
        my ($created) = $section =~ /^meta:.*creation-qemu=(\d+)/m;

        $major{machine} //= $created // 0 if $section =~ /^ostype:\s*w/m;
        return 1 if grep { $_ < 10 } values %major;
    }
    return 0;
}

1;
