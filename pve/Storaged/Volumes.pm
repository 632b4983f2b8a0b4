# SPDX-License-Identifier: GPL-2.0-or-later
#
# The methods of a managed storage that create, remove, rename and resize volumes.
package Storaged::Volumes;

use strict;
use warnings;

use POSIX qw(ceil);

use Storaged::Chain qw(chain_step);
use Storaged::Client qw(change data_of is_refused must_change route volname_of);
use Storaged::Leases;
use Storaged::Locking;
use Storaged::NewSpace;
use Storaged::Node qw(succeeds);
use Storaged::ThinRoom;
use Storaged::VolumeName qw(format_of is_chain is_disk is_qcow2_on_lvm);

# The storages onto which volume_import() is running.
my %is_importing;

# Returns the name with the extension of its format. From storage API 16 on, the built-in class adds or refuses one.
sub name_for_format {
    my ($builtin, $scfg, $name, $format) = @_;

    return $name if !$name || !$format;

    # Clones, restores and backups leave the extension out.
    $name =~ s/-(?:cloudinit|fleece-\d+)\K\z/.qcow2/ if $scfg->{vgname} && $format eq 'qcow2';
    return $builtin->can('volname_for_format') ? $builtin->volname_for_format($name, $format, 0) : $name;
}

# Proxmox VE replaces a missing format by the storage's default. On LVM, a name without the extension means raw.
sub format_for_name {
    my ($scfg, $name, $format) = @_;

    return $format if !$scfg->{vgname} || !$name || $name =~ /\.qcow2\z/;
    my $request = Storaged::Internals::arguments_of('allocation') // return $format;

    return $request->{format} ? $format : 'raw';
}

sub alloc_image {
    my ($builtin, $storeid, $scfg, $vmid, $format, $name, $kib) = @_;

    $format = format_for_name($scfg, $name, $format);
    my $bytes  = 512 * ceil(int($kib * 1024) / 512); # as qemu-img rounds; a mirror needs its source's exact size
    my %params = (vmid => $vmid, format => $format, size => ceil($bytes / 1024));

    $params{filename} = name_for_format($builtin, $scfg, $name, $format) // '';
    $params{bytes}    = $bytes if $bytes % 1024;
    if ($scfg->{thin}) {
        Storaged::ThinRoom::check_internals($storeid) if ($format // '') ne 'raw';
        Storaged::ThinRoom::check_room_for_copy($storeid);
    }
    my $volid   = data_of(Storaged::NewSpace::allocate($storeid, %params));
    my $volname = volname_of($volid);

    Storaged::ThinRoom::note_allocation($volid) if $scfg->{thin} && is_qcow2_on_lvm($scfg, $volname);
    return $volname                             if !$scfg->{vgname};

    # The built-in type activates a new volume, too. Without a device, a script's copy to its path would go into a file in /dev.
    my $is_active = succeeds(sub { must_change(POST => 'activate', $storeid, $volname); 1 });

    return $volname if $is_active || !$is_importing{$storeid};
    free_volume($builtin, $storeid, $scfg, $volname);
    die "can't import '$volid': it could not be activated\n";
}

sub free_volume {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    Storaged::Leases::unmap_for_change($builtin, $storeid, $scfg, $volname);
    my $reply = change(change => DELETE => route($storeid, 'content', $volname), reclaim => 1, sync => 1);

    return data_of($reply) if !is_refused($reply, 'VOLUME_NOT_FOUND');
    warn "$reply->{error}\n"; # only a warning, or a guest that has lost a disk could not be destroyed
    return undef;
}

sub free_image {
    my ($builtin, $storeid, $scfg, $volname, @more) = @_;

    # For storaged, a link to an ISO image is no volume. Removing the link destroys no data.
    if (!is_disk($builtin, $volname) && -l $builtin->filesystem_path($scfg, $volname)) {
        return $builtin->cluster_lock_storage($storeid, $scfg->{shared}, undef,
            sub { $builtin->free_image($storeid, $scfg, $volname, @more) });
    }
    return Storaged::Leases::only_warn_for_saved_memory($storeid, $volname, sub { free_volume($builtin, $storeid, $scfg, $volname) });
}

sub create_base {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    Storaged::Leases::unmap_for_change($builtin, $storeid, $scfg, $volname);
    return volname_of(must_change(POST => 'template', $storeid, $volname, 'update-guest' => 0));
}

sub clone_image {
    my (undef, undef, $storeid, $volname, $vmid, $snapname) = @_;
    return volname_of(must_change(POST => 'clone', $storeid, $volname, vmid => $vmid, snapname => $snapname || undef));
}

sub rename_volume {
    my ($builtin, $scfg, $storeid, $volname, $vmid, $name) = @_;
    my $new_name = name_for_format($builtin, $scfg, $name, format_of($builtin, $volname));

    Storaged::Leases::unmap_for_change($builtin, $storeid, $scfg, $volname);
    return must_change(POST => 'rename', $storeid, $volname, vmid => $vmid, name => $new_name || undef, 'update-guest' => 0);
}

sub volume_resize {
    my ($builtin, $scfg, $storeid, $volname, $bytes, $running, $snapname) = @_;

    return chain_step($storeid, $volname, resize => $snapname || 'current', bytes => $bytes)
        if ($running || $snapname) && is_chain($builtin, $scfg, $volname);
    die "can't resize snapshot '$snapname' of '$storeid:$volname': it is no image of a chain\n" if $snapname;

    # A running QEMU resizes all but block devices itself, and the built-in method only checks the format.
    return $builtin->volume_resize($scfg, $storeid, $volname, $bytes, 1)
        if $running && !$scfg->{vgname} && !$scfg->{krbd};
    my $reply = Storaged::NewSpace::enlarge($storeid, $volname, $bytes);

    # pct never says that its container runs. A raw file can grow under its loop device, if this node holds the lease.
    if (is_refused($reply, 'VOLUME_IN_USE') && $scfg->{path} && format_of($builtin, $volname) eq 'raw') {
        Storaged::Leases::activate_volume($builtin, $storeid, $scfg, $volname);
        return $builtin->volume_resize($scfg, $storeid, $volname, $bytes, 0);
    }
    data_of($reply);
    return 1;
}

# On LVM, the built-in method is called with the plugin's class, so that storaged creates the volume and removes it after a
# failure. Proxmox VE's own lvcreate could collide with a thin disk that grows on another node.
sub volume_import {
    my ($builtin, $scfg, $storeid, @more) = @_;

    return $builtin->volume_import($scfg, $storeid, @more) if !$scfg->{vgname};
    my ($import, $class) = ($builtin->can('volume_import'), PVE::Storage::Plugin->lookup('lvm'));

    local $is_importing{$storeid} = 1;
    my $volid = Storaged::Locking::leave_lock_to_storaged($storeid, sub { $class->$import($scfg, $storeid, @more) });

    Storaged::Leases::deactivate_volume($builtin, $storeid, $scfg, volname_of($volid));
    return $volid;
}

1;
