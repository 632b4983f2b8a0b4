# SPDX-License-Identifier: GPL-2.0-or-later
#
# Refuses `qm template` before it converts the first disk, if a thin disk of the guest can't become a template.
#
# Proxmox VE converts one disk after the other, and skips in silence those whose storage lacks the feature.
package Storaged::Templates;

use strict;
use warnings;

use Storaged::Client qw(query route);
use Storaged::GuestConfig;
use Storaged::Internals;
use Storaged::Switch qw(is_managed);

# Returns why a volume can't become a template, or undef.
sub find_obstacle {
    my ($storeid, $volname) = @_;
    my $scfg = PVE::Storage::config()->{ids}{$storeid};

    return undef if !$scfg || $scfg->{type} ne 'lvm' || !is_managed($storeid);
    return 'it is a linked clone; make the template from a full clone of this guest' if $volname =~ m{\Abase-[^/]+/};
    return undef if !$scfg->{thin} || $volname !~ /\Avm-.*\.qcow2\z/;
    my $snapshots = query(list => route($storeid, 'snapshot'), volume => "$storeid:$volname") // [];
    my $template  = $volname =~ s/\Avm-/base-/r;
    my $volumes   = query(list => route($storeid, 'content')) // [];

    return 'it has snapshots; delete them first' if grep { $_->{name} ne 'current' } @$snapshots;
    return "'$storeid:$template' exists already; rename or free that template" if grep { $_->{volid} eq "$storeid:$template" } @$volumes;
    return undef;
}

# Proxmox VE has marked the guest as a template already. With a single drive, it may have been one before.
sub unmark_guest {
    my ($request) = @_;

    return if $request->{drive};
    delete $request->{config}{template};
    PVE::QemuConfig->write_config($request->{vmid}, $request->{config});
    return;
}

sub check_guest {
    my $request = Storaged::Internals::arguments_of('template_creation') // return;
    my $config  = $request->{config};
    my @keys    = $request->{drive} // grep { Storaged::GuestConfig::is_drive_key($_) || /\A(?:efidisk|tpmstate)0\z/ } sort keys %$config;

    for my $drive (grep { !/\bmedia=cdrom\b/ } $config->@{@keys}) {
        my ($storeid, $volname) = $drive =~ /(?:\A|,)(?:file=|volume=)?([\w.-]+):([^,]+)/ or next;
        my $obstacle = find_obstacle($storeid, $volname) // next;

        unmark_guest($request);
        die "'$storeid:$volname' can't become a template, so no disk was converted: $obstacle\n";
    }
    return;
}

# The first question about the feature comes before any conversion, whichever type of storage it goes to.
sub methods {
    my ($builtin) = @_;

    return volume_has_feature => sub {
        my ($class, $scfg, $feature, @more) = @_;

        check_guest() if $feature eq 'template';
        return $builtin->can('volume_has_feature')->($class, $scfg, $feature, @more);
    };
}

1;
