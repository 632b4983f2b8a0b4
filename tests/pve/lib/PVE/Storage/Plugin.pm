# SPDX-License-Identifier: GPL-2.0-or-later
#
# Stands in for the registry of types, and for each built-in type. Such a type does nothing but record its calls.
package PVE::Storage::Plugin;

use strict;
use warnings;

use Symbol qw(qualify_to_ref);

our @SHARED_STORAGE = qw(nfs cifs rbd);

my $registry = { plugins => { map { $_ => __PACKAGE__ } qw(dir nfs cifs lvm rbd) } };
my @calls;

my %ANSWERS = (
    alloc_image          => 'builtin',
    list_images          => [],
    volume_snapshot_info => {},
    volume_has_feature   => undef,

    volume_qemu_snapshot_method => 'mixed',
    map { $_ => 1 } qw(check_connection activate_storage activate_volume deactivate_volume unmap_volume free_image),
    qw(volume_resize volume_size_info volume_snapshot volume_rollback_is_possible on_delete_hook),
    qw(volume_snapshot_delete rename_snapshot on_add_hook on_update_hook volume_export qemu_blockdev_options),
    qw(on_update_hook_full),
);
for my $name (keys %ANSWERS) {
    *{ qualify_to_ref($name) } = sub { push @calls, $name; return $ANSWERS{$name} };
}

sub PVE::CephConfig::ceph_create_configuration { return push @calls, 'ceph_create_configuration' }

sub take_calls { return splice @calls }
sub private    { return $registry }

sub lookup {
    my (undef, $type) = @_;
    return $registry->{plugins}{$type};
}

sub register {
    my ($class) = @_;

    die "type '" . $class->type() . "' is registered twice\n" if $registry->{plugins}{ $class->type() };
    return $registry->{plugins}{ $class->type() } = $class;
}

sub parse_config {
    my (undef, undef, $text) = @_;
    my %storages;

    for my $section (split /\n\n+/, $text) {
        my ($type, $id) = $section =~ /^(\w+): (\S+)/m or next;
        $storages{$id} = { type => $type, $section =~ /^\t(\S+) ?(.*)$/mg };
        $storages{$id}{disable} = 1 if $section =~ /^\tdisable$/m;
    }
    return { ids => \%storages };
}

# From API 17 on, there are three types of guests' volumes. PVE_DISK_TYPE is a type that a later release may invent.
sub type_of_guest_volume {
    my ($class, $name) = @_;
    my $api = $class->can('api') ? $class->api() : $ENV{PVE_APIVER} // 15;

    return $ENV{PVE_DISK_TYPE} if $ENV{PVE_DISK_TYPE};
    return 'images'            if $api < 17;
    return 'ct-vol'            if $name =~ /\Asubvol-/;
    return $name =~ /\Avm-\d+-state-/ ? 'vm-state' : 'vm-vol';
}

sub parse_volname {
    my ($class, $volname) = @_;
    my ($folder) = $volname =~ m{^(iso|backup)/};
    my ($name, $prefix, $vmid) = $volname =~ m{((vm|base|subvol)-(\d+)-[^/]+)\z};

    return $folder if $folder;
    my $format = $name =~ /\.qcow2\z/ ? 'qcow2' : 'raw';

    return (type_of_guest_volume($class, $name), $name, $vmid, undef, undef, $prefix eq 'base', $format);
}

sub filesystem_path {
    my (undef, $section, $volname, $snapname) = @_;
    return "/dev/$section->{vgname}/$volname"   if $section->{vgname};
    return "$section->{path}/template/$volname" if $volname =~ m{^iso/};
    return "$section->{path}/images/" . ($snapname eq 'current' ? $volname : $volname =~ s{/}{/snap-$snapname-}r);
}

sub get_formats { return { default => 'qcow2', valid => { raw => 1, qcow2 => 1 } } }

sub status {
    push @calls, 'status';
    return (3, 2, 1, 1);
}

# The type lvm allocates through the class that it is called on. The size in KiB stands for the stream.
sub volume_import {
    my ($class, $section, $storeid, $kib, $volname) = @_;
    my $alloc = sub { $class->alloc_image($storeid, $section, $volname =~ /(\d+)/, 'raw', undef, $kib) };

    push @calls, 'volume_import';
    return "$storeid:" . $class->cluster_lock_storage($storeid, 1, undef, $alloc);
}

# The real lock of a shared storage, so that storaged waits for it.
sub cluster_lock_storage {
    my (undef, $storeid, undef, undef, $code) = @_;
    my ($lock) = (($ENV{STORAGED_ROOT} // '') . "/etc/pve/priv/lock/storage-$storeid") =~ /(.*)/;

    push @calls, 'lock';
    mkdir $lock or die "$lock: $!\n";
    my $result;
    my $is_done = eval { $result = $code->(); 1 };
    rmdir $lock;
    return $is_done ? $result : die $@; ## no critic (RequireCarping)
}

1;
