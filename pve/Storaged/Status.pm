# SPDX-License-Identifier: GPL-2.0-or-later
#
# The methods of a managed storage that report its state and list its disks.
# If storaged does not answer, Proxmox VE's own class, $builtin, answers instead.
package Storaged::Status;

use strict;
use warnings;

use JSON ();
use Sys::Hostname qw(hostname);

use Storaged::Client qw(change query route);
use Storaged::Emergency;
use Storaged::Internals;
use Storaged::Node qw(is_daemon read_text root warn_in_task_log);
use Storaged::VolumeName qw(is_saved_memory);

my $STALL_SECONDS = 60;

# How long this process may still wait for the end of its node's fence.
my $unfence_seconds = 90;

# The storages of whose degraded state this process has warned.
my %has_warned;

# Tells whether Proxmox VE only collects the status of its storages, so that nothing should wait.
sub is_status_pass {
    my ($cache) = @_;
    return $cache->{status_only} || Storaged::Internals::is_running('status_pass');
}

sub read_fences {
    my $text = read_text(root() . '/etc/pve/priv/storaged/fencing/state.json');
    local $@ = undef;

    my $nodes = $text && eval { JSON::decode_json($text)->{nodes} };
    return $nodes || {};
}

my %announced_fences;

# Names in the task's log the nodes that storaged has fenced for a takeover since the time $since.
sub announce_fences {
    my ($since) = @_;
    my $fences = read_fences();

    for my $node (sort keys %$fences) {
        my $fence    = $fences->{$node};
        my $storages = join ', ', grep { $fence->{storages}{$_}{fenced} } sort keys %{ $fence->{storages} // {} };

        next if ($fence->{time} // 0) < $since || !$storages || $announced_fences{"$node $storages"}++;
        warn "storaged has fenced node '$node' on $storages; its other guests there can't write until that node is back\n";
    }
    return;
}

sub is_about_to_be_unfenced {
    my $fence = read_fences()->{ hostname() =~ s/[.].*//r };

    return 0 if !$fence || !$fence->{automatic} || !$fence->{boot};
    return "$fence->{boot}\n" ne read_text('/proc/sys/kernel/random/boot_id');
}

# Waits while storaged lifts the fence of this node after a reboot. Proxmox VE tries each guest only once at boot, as soon
# as there is quorum. A fence also cuts off storages that are not managed.
sub await_unfence {
    my ($cache) = @_;

    return if is_status_pass($cache);
    sleep 1 while is_about_to_be_unfenced() && $unfence_seconds-- > 0;
    return;
}

# Returns storaged's status of a storage, or undef if storaged does not answer or has not checked the storage yet.
# One request serves all storages of a round.
sub status_row {
    my ($storeid, $cache) = @_;

    $cache->{storaged} //= {
        map  { $_->{storage} => $_ }
        grep { $_->{state} ne 'unknown' } @{ query(status => '/nodes/localhost/storage') // [] }
    };
    return $cache->{storaged}{$storeid};
}

# Makes storaged try an inactive storage now, by asking for its content. By itself, storaged repeats a failed mount only
# after minutes. Returns the new status.
sub try_again {
    my ($storeid) = @_;

    change(change => GET => route($storeid, 'content'));
    return query(list => route($storeid, 'status'), fresh => 1);
}

# activate_storage() follows, and can tell the reason of a failure.
sub check_connection { return 1 }

sub activate_without_storaged {
    my ($builtin, $storeid, $scfg, $cache) = @_;

    die "storage '$storeid' is not online\n" if !$builtin->check_connection($storeid, $scfg);
    return $builtin->activate_storage($storeid, $scfg, $cache);
}

sub describe_state {
    my ($storeid, $row) = @_;
    return join ': ', "storage '$storeid' is $row->{state}", $row->{reason} // ();
}

# Proxmox VE's status knows only active and inactive, so tasks and commands say when a storage has lost paths or is
# nearly full. Daemons don't: pvestatd would repeat the warning every ten seconds.
sub warn_if_degraded {
    my ($storeid, $row) = @_;

    return if $row->{state} ne 'degraded' || is_daemon() || $has_warned{$storeid}++;
    warn_in_task_log(describe_state($storeid, $row) . '; see storagectl doctor');
    return;
}

sub activate_storage {
    my ($builtin, $storeid, $scfg, $cache) = @_;
    my $freed = Storaged::Internals::arguments_of('vdisk_free');

    return 1 if $freed && is_saved_memory($freed->{volume}); # free_image() follows, and only warns
    my $row = status_row($storeid, $cache) // return activate_without_storaged($builtin, $storeid, $scfg, $cache);

    if (!$row->{active} && Storaged::Emergency::covers_storage($storeid)) {
        return activate_without_storaged($builtin, $storeid, $scfg, $cache);
    }
    if ($row->{state} eq 'inactive' && !is_status_pass($cache)) {
        $row = $cache->{storaged}{$storeid} = try_again($storeid) // $row;
    }

    # The start or change that follows waits through a short stall. Later, Proxmox VE's own code would hang on the storage.
    return 1 if $row->{state} eq 'unresponsive' && time() - ($row->{since} // 0) < $STALL_SECONDS;
    die describe_state($storeid, $row) . "\n" if !$row->{active};
    warn_if_degraded($storeid, $row);
    return 1;
}

sub status {
    my ($builtin, $storeid, $scfg, $cache) = @_;
    my $row = status_row($storeid, $cache) // return $builtin->status($storeid, $scfg, $cache);

    return $row->@{qw(total avail used active)};
}

# Returns the disks of a guest, or those in $vollist, or all. Returns undef if storaged does not answer.
sub images {
    my ($storeid, $vmid, $vollist) = @_;
    my %wanted = map { $_ => 1 } @{ $vollist // [] };
    my %filter = (content => 'images,rootdir', vmid => $vollist ? undef : $vmid);
    my $rows   = query(list => route($storeid, 'content'), %filter);

    return $rows if !$rows || !$vollist;
    return [ grep { $wanted{ $_->{volid} } } @$rows ];
}

sub list_images {
    my ($builtin, $storeid, $scfg, $vmid, $vollist, @more) = @_;
    return images($storeid, $vmid, $vollist) // $builtin->list_images($storeid, $scfg, $vmid, $vollist, @more);
}

sub volume_size_info {
    my ($builtin, $scfg, $storeid, $volname, @more) = @_;

    # Proxmox VE also asks about files that it does not trust, and has its own checks for those.
    my $asks_builtin = $scfg->{path} || Storaged::Emergency::covers_volume($storeid, $volname);
    my $row          = $asks_builtin ? undef : query(list => route($storeid, 'content', $volname));

    return $builtin->volume_size_info($scfg, $storeid, $volname, @more) if !$row || !defined $row->{size};
    return wantarray ? ($row->{size}, $row->{format}, $row->{used} // 0, $row->{parent}) : $row->{size};
}

1;
