# SPDX-License-Identifier: GPL-2.0-or-later
#
# Reads and changes the chain of images that a volume with snapshots consists of.
package Storaged::Chain;

use strict;
use warnings;

use Exporter qw(import);

use Storaged::Client qw(change data_of must_change query route);
use Storaged::Emergency;
use Storaged::VolumeName qw(is_chain);

our @EXPORT_OK = qw(chain_info chain_step thin_snapshots);

# A running QEMU merges and reopens the images of a chain itself. This has storaged take one of the steps in between.
sub chain_step {
    my ($storeid, $volname, $step, $snapname, %params) = @_;

    must_change(POST => 'chain', $storeid, $volname, step => $step, snapname => $snapname, %params);
    return undef;
}

# Returns the snapshots of a volume, or undef if storaged does not answer. A failure would leave the guest locked, so this
# waits through a stall of the storage. The list itself does not wait, but a question about one volume does.
sub list_snapshots {
    my ($storeid, $volname) = @_;
    my @request = (route($storeid, 'snapshot'), volume => "$storeid:$volname");
    local $@ = undef;
    my $rows = eval { query(list => @request) };

    return $rows if $rows;
    for (1 .. 2) { # the first may be queued behind the call that hangs, and fail with it
        return undef if !change(change => GET => route($storeid, 'content', $volname))->{status};
    }
    Storaged::Client::end_pause(); # the chain must come from storaged, too
    return data_of(change(change => GET => @request));
}

# Returns by name the snapshots of a thin disk, on all branches. Other volumes have none.
sub thin_snapshots {
    my ($scfg, $storeid, $volname) = @_;

    return {} if !$scfg->{vgname};
    my $rows = list_snapshots($storeid, $volname)
        // die "can't list the snapshots of '$storeid:$volname': storaged does not answer\n";
    return { map { $_->{name} => $_ } grep { $_->{space} } @$rows };
}

# Returns the images of the chain that the guest uses, as the method volume_snapshot_info describes them.
sub chain_info {
    my ($builtin, $scfg, $storeid, $volname) = @_;
    my $asks_storaged = is_chain($builtin, $scfg, $volname) && !Storaged::Emergency::covers_volume($storeid, $volname);
    my $chain         = $asks_storaged && query(list => route($storeid, 'chain'), volume => "$storeid:$volname");

    return $builtin->volume_snapshot_info($scfg, $storeid, $volname) if !$chain;
    my $folder = $scfg->{path} ? ($builtin->parse_volname($volname))[2] . '/' : '';
    my %info;

    while (my ($order, $image) = each @$chain) {
        my $name = $folder . $image->{path} =~ s{.*/}{}r;

        $info{ $image->{name} }->@{qw(order file virtual-size volname volid)} =
            ($order, $image->{path}, $image->{size}, $name, "$storeid:$name");
        next if !defined $image->{parent};
        $info{ $image->{name} }{parent}  = $image->{parent};
        $info{ $image->{parent} }{child} = $image->{name};
    }

    # An unprepared commit would damage the other branches. With a child that QEMU does not have, the commit fails at once.
    $info{ $chain->[-1]{name} }{child} = 'several branches' if ($chain->[-1]{children} // 0) > 1;
    return \%info;
}

1;
