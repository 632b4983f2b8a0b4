# SPDX-License-Identifier: GPL-2.0-or-later
#
# Builds the subclass that stands in for one of Proxmox VE's types.
#
# For a managed storage, the subclass calls a function of the plugin, which gets the built-in class as its first argument.
# For any other storage, the subclass calls the built-in class.
package Storaged::Subclass;

use strict;
use warnings;

use Symbol qw(qualify_to_ref);

use Storaged::Definitions;
use Storaged::Internals;
use Storaged::Leases;
use Storaged::Locking;
use Storaged::MergeEnd;
use Storaged::MergeStart;
use Storaged::Node qw(root);
use Storaged::Properties;
use Storaged::Snapshots;
use Storaged::Status;
use Storaged::Switch qw(is_managed);
use Storaged::Templates;
use Storaged::Volumes;
use Storaged::WholeLuns;

# The documented methods that the plugin takes over. Each has the module with its function, the position of the storage's
# id among its arguments, and whether storaged may need the storage's lock for it.
my %METHODS = (
    check_connection            => [ 'Storaged::Status',      0 ],
    activate_storage            => [ 'Storaged::Status',      0 ],
    status                      => [ 'Storaged::Status',      0 ],
    list_images                 => [ 'Storaged::Status',      0 ],
    volume_size_info            => [ 'Storaged::Status',      1 ],
    on_update_hook              => [ 'Storaged::Definitions', 0 ],
    on_delete_hook              => [ 'Storaged::Definitions', 0 ],
    volume_qemu_snapshot_method => [ 'Storaged::MergeStart',  0 ],
    volume_snapshot_info        => [ 'Storaged::MergeStart',  1 ],
    activate_volume             => [ 'Storaged::Leases',      0, 'locks' ],
    deactivate_volume           => [ 'Storaged::Leases',      0, 'locks' ],
    alloc_image                 => [ 'Storaged::Volumes',     0, 'locks' ],
    free_image                  => [ 'Storaged::Volumes',     0, 'locks' ],
    create_base                 => [ 'Storaged::Volumes',     0, 'locks' ],
    clone_image                 => [ 'Storaged::Volumes',     1, 'locks' ],
    rename_volume               => [ 'Storaged::Volumes',     1, 'locks' ],
    volume_resize               => [ 'Storaged::Volumes',     1, 'locks' ],
    volume_import               => [ 'Storaged::Volumes',     1, 'locks' ],
    volume_snapshot             => [ 'Storaged::Snapshots',   1, 'locks' ],
    volume_snapshot_delete      => [ 'Storaged::Snapshots',   1, 'locks' ],
    volume_snapshot_rollback    => [ 'Storaged::Snapshots',   1, 'locks' ],
    volume_rollback_is_possible => [ 'Storaged::Snapshots',   1, 'locks' ],
    rename_snapshot             => [ 'Storaged::MergeEnd',    1, 'locks' ],
);

sub method_names {
    my @names = sort keys %METHODS;
    return @names;
}

sub dispatch {
    my ($builtin, $name, @arguments) = @_;
    my ($module, $id_at, $needs_lock) = $METHODS{$name}->@*;

    # The id is the first argument that is no reference. If it has moved, a managed storage must not pass for another one.
    my ($found_at) = grep { !ref $arguments[$_] } 0 .. $#arguments;
    my $storeid = $arguments[ $found_at // $id_at ];

    Storaged::Status::await_unfence($arguments[2] // {}) if $name eq 'activate_storage' && ref $arguments[1] && $arguments[1]{shared};
    return $builtin->$name(@arguments) if !is_managed($storeid);
    die "can't use managed storage '$storeid' with this version of Proxmox VE: the method $name has other arguments; "
        . "upgrade the package storaged-pve\n"
        if $found_at != $id_at;
    Storaged::Locking::check_unlocked($storeid, $name) if $needs_lock;
    return $module->can($name)->($builtin, @arguments);
}

sub volume_methods {
    my ($builtin) = @_;
    my %methods;

    for my $name (keys %METHODS) {
        $methods{$name} = sub { shift; return dispatch($builtin, $name, @_) };
    }
    $methods{cluster_lock_storage} = sub { shift; return Storaged::Locking::lock_storage($builtin, (caller 1)[3] // '', @_) };
    return %methods;
}

# Proxmox VE 9 tells QEMU of the keyring in a file that storagectl does not write. Proxmox VE adds a missing file itself,
# but too late for the guest that is starting.
sub rbd_methods {
    my ($builtin) = @_;

    return if !$builtin->can('qemu_blockdev_options');
    return qemu_blockdev_options => sub {
        my (undef, $scfg, $storeid, @more) = @_;
        my $lacks_file = $scfg->{monhost} && !-e root() . "/etc/pve/priv/ceph/$storeid.conf";

        Storaged::Internals::call(ceph_configuration => 'rbd', $storeid)
            if $lacks_file && !Storaged::Internals::mismatch('ceph_configuration');
        return $builtin->qemu_blockdev_options($scfg, $storeid, @more);
    };
}

# Adds the methods that declare storaged's properties, and those that notice when the administrator removes one.
sub dir_methods {
    my ($builtin) = @_;

    return on_add_hook => sub {
        my (undef, $storeid, $scfg, @more) = @_;

        Storaged::Definitions::complete_directory($storeid, $scfg);
        return $builtin->on_add_hook($storeid, $scfg, @more);
    };
}

sub add_property_methods {
    my ($methods, $type, $builtin) = @_;
    my $delete = $methods->{on_delete_hook} // $builtin->can('on_delete_hook');
    my $update = $builtin->can('on_update_hook_full');

    $methods->{properties}     = sub { return Storaged::Properties::properties_of($type) };
    $methods->{options}        = sub { return Storaged::Properties::options_of($type) };
    $methods->{on_delete_hook} = sub {
        my ($class, $storeid, @more) = @_;
        my $result = $class->$delete($storeid, @more);

        Storaged::Definitions::forget_saved_settings($storeid);
        return $result;
    };
    return if !$update;
    $methods->{on_update_hook_full} = sub {
        my ($class, @arguments) = @_;
        my ($storeid, undef, undef, $deleted) = @arguments;
        my $result = $class->$update(@arguments);

        Storaged::Definitions::forget_saved_settings($storeid)
            if ref $deleted eq 'ARRAY' && grep { Storaged::Properties::is_added($type, $_) } @$deleted;
        return $result;
    };
    return;
}

# Defines $class as a subclass of $builtin, and returns it. Unless storaged serves the type, it only adds properties.
sub build {
    my ($class, $type, $builtin, $is_served) = @_;
    my %methods = $is_served ? volume_methods($builtin) : ();

    %methods = (%methods, rbd_methods($builtin)) if $type eq 'rbd';
    %methods = (%methods, dir_methods($builtin)) if $type eq 'dir' && $is_served;
    %methods = (%methods, Storaged::WholeLuns::methods($builtin)) if $type eq 'iscsi';
    %methods = (%methods, Storaged::Templates::methods($builtin));
    add_property_methods(\%methods, $type, $builtin);
    *{ qualify_to_ref($_, $class) } = $methods{$_} for keys %methods;
    @{ *{ qualify_to_ref('ISA', $class) } } = ($builtin);
    return $class;
}

1;
