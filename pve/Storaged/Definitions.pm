# SPDX-License-Identifier: GPL-2.0-or-later
#
# The hooks that Proxmox VE calls when it adds, changes or removes a storage. storage.cfg is locked meanwhile.
package Storaged::Definitions;

use strict;
use warnings;

use Storaged::Client qw(change data_of escape);
use Storaged::Node qw(root);
use Storaged::Switch qw(switch_path);

sub remove_file {
    my ($path) = @_;
    my ($untainted) = $path =~ m{\A(.*/[\w.-]+)\z} or die "invalid storage id in '$path'\n";

    unlink $untainted or $!{ENOENT} or warn "can't remove '$path': $!\n";
    return;
}

# Removes storaged's copy of the storage's settings, so that a deliberate removal is not reported as a loss.
# storaged writes the copy again from what storage.cfg has afterwards.
sub forget_saved_settings {
    my ($storeid) = @_;
    return remove_file(root() . "/etc/pve/priv/storaged/settings/$storeid");
}

# Removes the switch, because a later storage of this id must not be managed unchecked.
sub on_delete_hook {
    my ($builtin, $storeid, @more) = @_;
    my $result = $builtin->on_delete_hook($storeid, @more);

    remove_file(switch_path($storeid));
    remove_file(root() . "/etc/pve/priv/storaged/activation-skip/$storeid");
    return $result;
}

# Refuses the spellings that Proxmox VE takes, but for which storaged would make the storage inactive.
sub on_update_hook {
    my ($builtin, $storeid, $changes, @more) = @_;
    my ($dir) = grep { m{\A/ | // | (?:\A|/) \.{1,2} (?:/|\z)}x } sort values %{ $changes->{'content-dirs'} // {} };

    die "content-dirs: invalid directory '$dir' for managed storage '$storeid': use a plain relative path, such as my/isos\n"
        if defined $dir;
    for (split /,/, $changes->{options} // '') {
        my ($version) = $builtin->type() eq 'nfs' ? /\A (?: (?:nfs)?vers= | v(?=\d) ) (.*)/x : ();
        my ($port)    = /\A(?:mount)?port=(.*)/;

        die "options: invalid NFS version '$version': use 3, 4, 4.0, 4.1 or 4.2\n" if ($version // 3) !~ /\A(?:3|4|4\.[012])\z/;
        die "options: invalid port '$port': use a number from 0 to 65535\n" if defined $port && ($port !~ /\A\d+\z/a || $port > 65_535);
    }
    return $builtin->on_update_hook($storeid, $changes, @more);
}

# Tells storaged of a new storage on a volume group. storaged decides whether the storage is shared and managed.
# Proxmox VE writes $scfg into storage.cfg afterwards.
sub announce {
    my ($storeid, $scfg) = @_;
    my %params = $scfg->%{qw(vgname base disable thin)};

    $params{nodes}  = join ',', sort keys $scfg->{nodes}->%* if $scfg->{nodes} && $scfg->{nodes}->%*;
    $params{shared} = 1 if $scfg->{shared}; # the dialog sends 0 unless its box was ticked
    my $reply = change(change => POST => '/storage/' . escape($storeid) . '/announce', type => 'lvm', %params);

    # A plain group must not depend on storaged, nor on its plugin for LVM.
    if ($reply->{error} && !$scfg->{thin} && grep { $reply->{status} == $_ } 0, 400, 404) {
        warn "storage '$storeid' is not managed: $reply->{error}\n";
        return;
    }
    $reply->{error} =~ s/--force/storagectl add --force/ if $reply->{error};
    my $answer = data_of($reply) // return;
    $scfg->{shared} = 1 if $answer->{shared};
    warn "$_\n" for @{ $answer->{warnings} // [] };
    return;
}

# Asks storaged whether a new directory is on a mount of its own, and whether the nodes share it. A directory must not
# depend on storaged, so a failure is only a warning.
sub complete_directory {
    my ($storeid, $scfg) = @_;
    my %params = map { $_ => $scfg->{$_} } grep { defined $scfg->{$_} } qw(path is_mountpoint);

    $params{nodes}  = join ',', sort keys $scfg->{nodes}->%* if $scfg->{nodes} && $scfg->{nodes}->%*;
    $params{shared} = 1 if $scfg->{shared}; # the dialog sends 0 unless its box was ticked
    my $reply = change(change => POST => '/storage/' . escape($storeid) . '/announce', type => 'dir', %params);

    if ($reply->{error}) {
        warn "can't tell whether storage '$storeid' needs 'shared' or 'is_mountpoint': $reply->{error}\n";
        return;
    }
    my $answer = data_of($reply) // return;
    warn "storage '$storeid' is added as shared, because other nodes can reach its files\n" if $answer->{shared} && !$scfg->{shared};
    $scfg->{shared} = 1 if $answer->{shared};
    $scfg->{is_mountpoint} //= $answer->{is_mountpoint};
    return;
}

1;
