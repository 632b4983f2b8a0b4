# SPDX-License-Identifier: GPL-2.0-or-later
#
# Makes Proxmox VE ask storaged (docs/proxmox.md).
#
# Storages keep their type and id: this module puts a subclass in the place of each built-in type that storaged serves.
# The subclass behaves like the original unless the storage is managed. It only translates calls; storaged decides who
# may have a volume.
package PVE::Storage::Custom::Storaged::Client;

use strict;
use warnings;

use Errno qw(EAGAIN EINTR);
use IO::Select;
use IO::Socket::UNIX;
use JSON ();
use Socket qw(MSG_NOSIGNAL);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

# Seconds to wait for an answer.
our %SECONDS = (
    status => 2,      # pvestatd has 10 s for all storages
    list   => 10,
    alive  => 30,     # storaged may be restarting
    change => 330,    # more than storaged's own deadlines
    merged => 3600,   # for all attempts at a step that must not be left out
    task   => 86_400, # merging or zeroing a snapshot has no deadline
);

# After a timeout, requests of that kind fail at once for this many seconds, so that timeouts don't add up.
my %PAUSE = (read => 30, change => 5);
my %paused_until;

sub now { return clock_gettime(CLOCK_MONOTONIC) }

sub escape {
    my ($text) = @_;
    return $text =~ s/([^\w.~-])/sprintf('%%%02X', ord $1)/ager;
}

# The directory that stands for /, as in storaged(8).
sub root {
    my $root = $ENV{STORAGED_ROOT} // '';

    return '' if $root eq '' || $< != $>;
    my ($untainted) = $root =~ m{\A(/.*)\z} or die "invalid STORAGED_ROOT '$root': use an absolute path\n";
    return $untainted;
}

# One connection for each request, as Proxmox VE forks. No alarm(): Proxmox VE uses that for its locks.
# Returns the answer, or undef and the reason.
sub exchange {
    my ($request, $seconds) = @_;
    my ($end, $answer) = (now() + $seconds, '');
    my $socket = IO::Socket::UNIX->new(Peer => root() . '/run/storaged/api.sock', Timeout => $seconds);

    return (undef, "$!") if !$socket || !defined send($socket, $request, MSG_NOSIGNAL);
    while ((my $remaining = $end - now()) > 0) {
        next if !IO::Select->new($socket)->can_read($remaining);
        my $count = sysread($socket, $answer, 1 << 16, length $answer);
        return $answer       if defined $count  && $count == 0;
        return (undef, "$!") if !defined $count && $! != EINTR && $! != EAGAIN;
    }
    return (undef, "no answer within $seconds s");
}

sub unanswered {
    my ($why) = @_;
    return { status => 0, code => '', error => "storaged can't be asked: $why; see systemctl status storaged" };
}

# Returns { status, data } or { status, error, code }. The status is 0 if storaged did not answer.
sub ask {
    my ($seconds, $method, $path, %params) = @_;
    my $form = join '&', map { "$_=" . escape($params{$_}) } grep { defined $params{$_} } sort keys %params;
    my ($query, $body) = $method =~ /^(?:GET|DELETE)$/ && $form ? ("?$form", '') : ('', $form);
    my $head = join "\r\n", "$method /api2/json$path$query HTTP/1.0", 'Content-Type: application/x-www-form-urlencoded',
        'Content-Length: ' . length $body;
    local $@ = undef;
    my ($text, $why) = exchange("$head\r\n\r\n$body", $seconds);

    # The match also untaints: pvedaemon, pct and vzdump run with -T, and pass names and sizes on to programs.
    my ($status, $json) = ($text // '') =~ m{\AHTTP/\S+ (\d+).*?\r\n\r\n(.*)\z}s;
    my $reply = $status && eval { JSON->new->decode($json) };

    return unanswered($why // 'the answer is incomplete') if ref $reply ne 'HASH';
    return { status => 200, data => $reply->{data} }      if $status == 200;
    my $error = join('; ', sort values %{ $reply->{errors} // {} }) || $reply->{message} || "status $status";
    return { status => $status, error => $error =~ s/\n+\z//r, code => $reply->{msg}{code} // '' };
}

sub end_pause { return delete $paused_until{read} }

sub get_unless_paused {
    my ($kind, $seconds, @request) = @_;
    my $begin = now();

    return { %{ unanswered('it did not answer a moment ago') }, paused => 1 } if $begin < ($paused_until{$kind} // 0);
    my $reply = ask($seconds, GET => @request);
    $paused_until{$kind} = now() + $PAUSE{$kind} if !$reply->{status} && now() - $begin >= $seconds;
    return $reply;
}

# For what Proxmox VE's own code can also find out. Returns undef if storaged does not answer.
sub query {
    my ($kind, @request) = @_;
    my $reply = get_unless_paused(read => $SECONDS{$kind}, @request);

    return data_of($reply)   if $reply->{status};
    warn "$reply->{error}\n" if !$reply->{paused};
    return undef;
}

# A storaged that hangs gets no request: it would carry it out when it resumes, long after the caller has given up.
sub change {
    my ($kind, @request) = @_;
    my $alive = get_unless_paused(change => $SECONDS{alive}, '/version');

    return $alive->{status} ? ask($SECONDS{$kind}, @request) : { %$alive, unsent => 1 };
}

sub data_of {
    my ($reply) = @_;

    die "$reply->{error}\n" if $reply->{error};
    return $reply->{data};
}

# The methods of a managed storage. Each gets the built-in class in the place of its own.
package PVE::Storage::Custom::Storaged::Managed;

use File::Temp qw(tempfile);
use List::Util qw(min);
use POSIX qw(ceil);

my $STALL_SECONDS = 60;
my $PAUSE_SECONDS = 600; # a pause flushes all disks
my $OVERLAY_BYTES = 512 * 1024; # of an empty one

BEGIN {
    *change  = \&PVE::Storage::Custom::Storaged::Client::change;
    *data_of = \&PVE::Storage::Custom::Storaged::Client::data_of;
    *escape  = \&PVE::Storage::Custom::Storaged::Client::escape;
    *now     = \&PVE::Storage::Custom::Storaged::Client::now;
    *query   = \&PVE::Storage::Custom::Storaged::Client::query;
}

sub route {
    my ($storeid, @words) = @_;
    return join '/', '/nodes/localhost/storage', map { escape($_) } $storeid, @words;
}

sub volname_of {
    my ($volid) = @_;
    return $volid =~ s/^[^:]+://r;
}

sub format_of {
    my ($builtin, $volname) = @_;
    return ($builtin->parse_volname($volname))[6] // '';
}

# Returns the reply to a change of one volume.
sub try_change {
    my ($method, $verb, $storeid, $volname, %params) = @_;
    my $kind = $verb =~ /^(?:snapshot|rollback|chain|prepare-merge)$/ ? 'task' : 'change';

    # Proxmox VE often leaves a volume active on another node.
    $params{reclaim} = 1 if $verb !~ /^(?:deactivate|chain|prepare-merge)$/;
    $params{sync}    = 1 if $verb ne 'chain';
    return change($kind, $method, route($storeid, $verb), volume => "$storeid:$volname", %params);
}

sub is_refused {
    my ($reply, $code) = @_;
    return $reply->{error} && $reply->{code} eq $code;
}

sub must_change {
    my @request = @_;
    return data_of(try_change(@request));
}

sub switch_path {
    my ($storeid) = @_;
    return PVE::Storage::Custom::Storaged::Client::root() . "/etc/pve/priv/storaged/managed/$storeid";
}

# A later storage of this id must not be managed unchecked. No call to storaged: storage.cfg is locked.
sub on_delete_hook {
    my ($builtin, $storeid, @more) = @_;
    my ($switch) = switch_path($storeid) =~ m{\A(.*/[\w.-]+)\z} or die "invalid storage id '$storeid'\n";
    my $result   = $builtin->on_delete_hook($storeid, @more);

    unlink $switch or warn "can't remove '$switch': $!\n";
    return $result;
}

# Proxmox VE takes more spellings than storaged, for which the storage would become inactive.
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

# For a new storage of any volume group. Proxmox VE writes $scfg afterwards.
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

# --- status and lists

# One request for all storages of a round. There is no row if storaged does not answer, or has not looked yet.
sub status_row {
    my ($storeid, $cache) = @_;

    $cache->{storaged} //= {
        map  { $_->{storage} => $_ }
        grep { $_->{state} ne 'unknown' } @{ query(status => '/nodes/localhost/storage') // [] }
    };
    return $cache->{storaged}{$storeid};
}

# The row may be old, and storaged repeats a mount that has failed only after minutes. A list makes it try now.
sub try_again {
    my ($storeid) = @_;

    change(change => GET => route($storeid, 'content'));
    return query(list => route($storeid, 'status'), fresh => 1);
}

sub check_connection { return 1 } # activate_storage() follows, and can tell the reason

sub activate_storage {
    my ($builtin, $storeid, $scfg, $cache) = @_;
    my $free = arguments_of('vdisk_free');

    return 1 if $free && is_state($free->[1]); # free_image() follows, and only warns
    my $row = status_row($storeid, $cache);

    if (!$row) {
        die "storage '$storeid' is not online\n" if !$builtin->check_connection($storeid, $scfg);
        return $builtin->activate_storage($storeid, $scfg, $cache);
    }
    $row = $cache->{storaged}{$storeid} = try_again($storeid) // $row
        if $row->{state} eq 'inactive' && !arguments_of('storage_info');

    # The start or change that follows waits through a short stall. Later, Proxmox VE's own code would hang on it.
    return 1 if $row->{state} eq 'unresponsive' && time() - ($row->{since} // 0) < $STALL_SECONDS;
    die join(': ', "storage '$storeid' is $row->{state}", $row->{reason} // ()) . "\n" if !$row->{active};
    return 1;
}

sub status {
    my ($builtin, $storeid, $scfg, $cache) = @_;
    my $row = status_row($storeid, $cache);

    return $row ? $row->@{qw(total avail used active)} : $builtin->status($storeid, $scfg, $cache);
}

# Returns undef if storaged does not answer.
sub images {
    my ($storeid, $vmid, $vollist) = @_;
    my %wanted = map { $_ => 1 } @{ $vollist // [] };
    my %filter = (content => 'images,rootdir', vmid => $vollist ? undef : $vmid);
    my $rows   = query(list => route($storeid, 'content'), %filter);

    return $rows && $vollist ? [ grep { $wanted{ $_->{volid} } } @$rows ] : $rows;
}

sub list_images {
    my ($builtin, $storeid, $scfg, $vmid, $vollist, @more) = @_;
    return images($storeid, $vmid, $vollist) // $builtin->list_images($storeid, $scfg, $vmid, $vollist, @more);
}

sub volume_size_info {
    my ($builtin, $scfg, $storeid, $volname, @more) = @_;

    return_room($storeid, $volname) if is_daemon() && is_end_of_copy(); # its process does not end

    # Proxmox VE also asks about files that it does not trust, and has its own checks for those.
    my $row = $scfg->{path} ? undef : query(list => route($storeid, 'content', $volname));
    return $builtin->volume_size_info($scfg, $storeid, $volname, @more) if !$row || !defined $row->{size};
    return wantarray ? ($row->{size}, $row->{format}, $row->{used} // 0, $row->{parent}) : $row->{size};
}

# --- thin disks

# By volume: the process that has allocated it, and the one that has borrowed room for it.
my (%allocator, %borrower);

# The arguments of the nearest running function of this name; undef if there is none.
sub arguments_of {
    my ($function) = @_;

    package DB; ## no critic (ProhibitMultiplePackages)
    for (my $depth = 1; my @frame = caller $depth; $depth++) {
        return [@DB::args] if $frame[3] =~ /::\Q$function\E\z/; ## no critic (ProhibitPackageVars)
    }
    return undef;
}

sub is_hot_plug { return defined arguments_of('vmconfig_update_disk') }

# The lines of the configuration that QEMU is about to get. Proxmox VE tells a plugin nothing about the guest.
sub starting_drives {
    my ($volid) = @_;
    my ($plug, $start, $copy) = map { scalar arguments_of($_) } qw(vmconfig_update_disk vm_start_nolock clone_disk);

    return "$volid,werror=" . ($copy->[1]{drive}{werror} // '') if $copy && ref $copy->[1] && $allocator{$volid};
    return $plug->[5] // () if $plug;
    my $conf = $start && ref $start->[2] eq 'HASH' ? $start->[2] : {};
    return $conf->@{ grep { /\A(?:ide|sata|scsi|virtio)\d+\z/ } keys %$conf };
}

# A guest must be able to wait for a thin disk that grows too late.
sub check_error_policy {
    my ($storeid, $volname) = @_;
    my $name = $volname =~ s{.*/}{}r;
    my @drives = starting_drives("$storeid:$volname");

    for my $drive (grep { m{(?:\A|,|file=|volume=)\Q$storeid\E:(?:[^,]*/)?\Q$name\E(?:,|\z)}x } @drives) {
        my ($option) = $drive =~ /(?:\A|,)(werror=(?:report|ignore))(?:,|\z)/ or next;
        my $row = query(list => route($storeid, 'content', $volname))
            // die "can't tell whether '$storeid:$volname' is a thin disk: storaged does not answer\n";

        next if !$row->{space} || $drive =~ /(?:\A|,)ro=1(?:,|\z)/;
        die "thin disk '$storeid:$volname' has $option, so writes would fail if it grew too late: "
            . "remove that option, or move the disk to a raw volume\n";
    }
    return;
}

# A move or full clone can't wait for room. How much it will write is known only of a source that is sparse.
sub check_room_for_copy {
    my ($storeid) = @_;
    my (undef, $source) = @{ arguments_of('clone_disk') // return };

    return if ref $source ne 'HASH' || $source->{snapname};
    my ($from, $volname) = ($source->{drive}{file} // '') =~ /\A([\w.-]+):(.+)\z/ or return;
    local $@ = undef;
    my $row = eval { query(list => route($from, 'content', $volname)) } // return; # storaged may not know its type
    my $data = min($row->{used} // 0, $row->{space}{used} // ());
    my $status = query(list => route($storeid, 'status'), fresh => 1) // return;

    return if $data >= ($row->{size} // 0) || !$status->{active} || $data <= $status->{avail};
    my ($needed, $free) = (ceil($data / 2**20), $status->{avail} >> 20);
    die "'$from:$volname' has $needed MiB of data, but storage '$storeid' has only $free MiB free: "
        . "free volumes, or extend the group\n";
}

# Proxmox VE's copies, mirrors and restores fail at the end of a volume, and don't say how much they will write. Each
# activates its target in the process that has allocated it. An empty disk is activated there only by a hot plug.
sub borrow_room {
    my ($storeid, $volname) = @_;
    my $volid = "$storeid:$volname";

    return if (delete $allocator{$volid} // 0) != $$ || is_hot_plug();
    return if is_daemon() && !arguments_of('clone_disk') && !arguments_of('do_import'); # an earlier request allocated it
    my $loan = data_of(change(change => POST => route($storeid, 'room'), volume => $volid));

    $borrower{$volid} = $$;
    warn "$loan->{warning}\n" if $loan->{warning};
    return;
}

# clone_disk() does not deactivate its target, but asks for its size at last.
sub is_end_of_copy {
    my @functions = grep { defined && $_ ne '(eval)' } map { (caller $_)[3] } 1 .. 12;
    return "@functions " =~ /PVE::Storage::volume_size_info \S+::clone_disk /;
}

# Otherwise storaged takes it back when this process has ended.
sub return_room {
    my ($storeid, $volname) = @_;
    my $volid = "$storeid:$volname";

    change(change => DELETE => route($storeid, 'room'), volume => $volid) if (delete $borrower{$volid} // 0) == $$;
    return;
}

# By function: where it has unpacked the guest's configuration.
my %RESTORES = (
    restore_vma_archive            => '/var/tmp',
    restore_proxmox_backup_archive => '/var/tmp',
    restore_external_archive       => '/run/qemu-server',
);

# Empty if there is none.
sub read_text {
    my ($path) = @_;

    open(my $file, '<', $path) or return '';
    local $/ = undef;
    my $text = <$file>;
    close $file;
    return $text // '';
}

# The drive that a restore is about to allocate, and the guest's configuration. Empty if that is not certain.
sub restored_drive {
    my ($function) = grep { arguments_of($_) } sort keys %RESTORES or return;
    my $drives = (arguments_of('__ANON__') // [])->[1];
    my %overrides = map { ref eq 'HASH' ? %{ $_->{override_conf} // {} } : () } arguments_of($function)->@*;

    return if ref $drives ne 'HASH' || $overrides{machine} || $overrides{ostype};
    my ($name) = grep { ref $drives->{$_} eq 'HASH' && !$drives->{$_}{volid} } sort keys %$drives or return;
    return ($name, read_text(PVE::Storage::Custom::Storaged::Client::root() . "$RESTORES{$function}/vzdumptmp$$/qemu-server.conf"));
}

# The same for a full clone or a move that was given no format.
sub copied_drive {
    my (undef, $source, $target) = @{ arguments_of('clone_disk') // return };

    return if $target->{format} || !$source->{vmid} || $source->{snapname};
    my ($path) = glob PVE::Storage::Custom::Storaged::Client::root() . "/etc/pve/nodes/*/qemu-server/$source->{vmid}.conf" or return;
    my $conf = read_text($path);

    return ($source->{drivename}, $conf) if !$source->{running};
    my $machine = succeeds(sub { PVE::QemuServer::Machine::get_current_qemu_machine($source->{vmid}) }) or return;
    return ($source->{drivename}, "runningmachine: $machine\n$conf");
}

# As in wire/config/guestconf.c: Proxmox VE starts no version before 10.0 on a thin disk, and pins Windows to its first.
sub has_old_machine {
    my ($section) = @_;
    my %major     = $section =~ /^(machine|runningmachine):.*?(\d+)\.\d/mg;
    my ($created) = $section =~ /^meta:.*creation-qemu=(\d+)/m;

    $major{machine} //= $created // 0 if $section =~ /^ostype:\s*w/m;
    return scalar grep { $_ < 10 } values %major;
}

# Whether the raw disk that Proxmox VE is choosing a format for can be thin. It would keep it raw, and so at full size.
sub can_become_thin {
    my ($name, $conf) = arguments_of('clone_disk') ? copied_drive() : restored_drive();

    return 0 if ($name // '') !~ /\A(?:ide|sata|scsi|virtio)\d+\z/;
    my ($drive) = $conf =~ /^$name:\s*(\S+)/m or return 0;
    return 0 if grep { /\A(?:werror=(?:report|ignore)|shared=(?!0)|media=cdrom)/x } split /,/, $drive;
    return !grep { has_old_machine($_) } split /^\[/m, $conf;
}

# --- guests that wait for their storage

# Also the states that such a guest passes through when it is migrated or saved.
sub is_waiting {
    my ($vmid) = @_;
    my $status = eval { PVE::QemuServer::Monitor::mon_cmd($vmid, 'query-status')->{status} };

    return !$status || $status =~ /\A(?:io-error|finish-migrate|postmigrate|save-vm)\z/x;
}

# In a process of its own, which has none of the task's locks. Returns when $pipe is closed and the guest does not wait.
sub outlast_wait {
    my ($vmid, $handle, $pipe) = @_;
    my $get_pid = sub { PVE::QemuServer::Helpers::vm_running_locally($vmid) // 0 };

    local $0 = "storaged-pve: guarding guest $vmid";
    local @SIG{qw(INT TERM QUIT HUP PIPE)} = (('DEFAULT') x 4, 'IGNORE');
    my $null = POSIX::open('/dev/null', POSIX::O_RDWR());

    POSIX::dup2($null, $_) for grep { $_ != fileno $handle && $_ != fileno $pipe } map { /(\d+)\z/ } glob '/proc/self/fd/*';
    readline $pipe;
    my $pid = $get_pid->();

    sleep 2 while $pid && $pid == $get_pid->() && is_waiting($vmid);
    return;
}

# When a backup or a live restore closes its connection to qmeventd, that ends a guest which is paused for an I/O error,
# as when its thin disk has to grow. So another process keeps the connection. Returns what the task closes instead.
sub hand_over {
    my ($vmid, $handle) = @_;

    pipe(my $reader, my $writer) or return $handle;
    my $child = fork // return $handle;

    if (!$child) {
        POSIX::setsid(); # the task may be stopped
        POSIX::_exit(0) if fork // POSIX::_exit(1);
        POSIX::_exit(eval { outlast_wait($vmid, $handle, $reader); 0 } // 1);
    }
    local $? = 0;
    waitpid $child, 0;
    return $? > 0 ? $handle : $writer;
}

my $register_handle;

sub guard_against_qmeventd {
    return if $register_handle;
    $register_handle = PVE::QemuServer->can('register_qmeventd_handle') or return;

    no warnings qw(once redefine); ## no critic (ProhibitNoWarnings)
    *PVE::QemuServer::register_qmeventd_handle = sub { return hand_over($_[0], scalar $register_handle->(@_)) };
    return;
}

# --- leases

# A volume is a guest's disk unless it is known to be something else. Proxmox VE renames the types of disks now and then.
sub is_disk {
    my ($builtin, $volname) = @_;
    my ($type) = $builtin->parse_volname($volname);

    return $type !~ /\A(?:iso|vztmpl|backup|snippets|import)\z/x;
}

# A lease is not reclaimed while the process that has activated it lives. Tasks and commands end; these don't.
sub is_daemon { return $0 =~ /\Apve(?:daemon|statd|scheduler)\b/ }

sub activate_volume {
    my ($builtin, $storeid, $scfg, $volname, $snapname, @more) = @_;

    return $builtin->activate_volume($storeid, $scfg, $volname, $snapname, @more) if !is_disk($builtin, $volname);
    die "'$storeid:$volname' is a qcow2 image, which this Proxmox VE would open as raw: upgrade it to version 9\n"
        if $scfg->{vgname} && $volname =~ /\.qcow2\z/ && format_of($builtin, $volname) ne 'qcow2';
    check_error_policy($storeid, $volname) if $scfg->{vgname} && $volname =~ /\.qcow2\z/;
    my $reply = try_change(
        POST => 'activate', $storeid, $volname,
        snapname        => $snapname || undef,
        pid             => is_daemon() ? undef : $$,
        'migrated-from' => $ENV{PVE_MIGRATED_FROM} || undef,
    );
    $reply->{error} .= '; under `pmxcfs -l`, and only if the other nodes are off, remove ' . switch_path($storeid) . ' to start guests without leases'
        if ($reply->{error} // '') =~ /Corosync does not answer/ && !$scfg->{thin};
    data_of($reply);
    guard_against_qmeventd();
    borrow_room($storeid, $volname);
    return 1;
}

# For a container, Proxmox VE maps an RBD image itself, also where storaged maps none.
sub unmap_for_container {
    my ($builtin, $storeid, $scfg, $volname, $snapname) = @_;

    $builtin->unmap_volume($storeid, $scfg, $volname, $snapname) if $scfg->{type} eq 'rbd' && !$scfg->{krbd};
    return;
}

sub is_state {
    my ($volume) = @_;
    return $volume =~ m{(?:\A|[:/])vm-\d+-state-[^/]+\z};
}

# Proxmox VE forgets the saved memory of a resumed guest only after it has deactivated and freed that volume. After an
# error, the next start would load the old memory over newer disks.
sub only_warn_for_state {
    my ($storeid, $volname, $code) = @_;

    return $code->() if !is_state($volname);
    local $@ = undef;
    eval { $code->(); 1 } or warn "$@'$storeid:$volname' is left behind: free it later, unless a guest still names it\n";
    return undef;
}

sub deactivate_volume {
    my ($builtin, $storeid, $scfg, $volname, $snapname, @more) = @_;

    return $builtin->deactivate_volume($storeid, $scfg, $volname, $snapname, @more) if !is_disk($builtin, $volname);
    my $deactivate = sub {
        unmap_for_container($builtin, $storeid, $scfg, $volname, $snapname);
        return_room($storeid, $volname);
        must_change(POST => 'deactivate', $storeid, $volname, snapname => $snapname || undef, settle => 1);
    };

    # storaged refuses a disabled storage, and an error would make Proxmox VE skip its cleanup. The lease can be reclaimed later.
    $scfg->{disable} ? succeeds($deactivate) : only_warn_for_state($storeid, $volname, $deactivate);
    return 1;
}

# A mapping keeps an RBD image open, which forbids some changes, and Proxmox VE often leaves one behind.
# If a guest uses it, it stays, and the change itself is refused with the reason.
sub unmap_for_change {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    unmap_for_container($builtin, $storeid, $scfg, $volname);
    try_change(POST => 'deactivate', $storeid, $volname) if $scfg->{krbd};
    return;
}

# --- changes for which storaged takes the storage's lock

sub alloc_image {
    my ($builtin, $storeid, $scfg, $vmid, $format, $name, $kib) = @_;
    my $bytes  = 512 * ceil(int($kib * 1024) / 512); # as qemu-img rounds; a mirror needs its source's exact size
    my %params = (vmid => $vmid, format => $format, filename => $name // '', size => ceil($bytes / 1024));

    $params{bytes} = $bytes if $bytes % 1024;
    check_room_for_copy($storeid) if $scfg->{thin};

    # Clones, restores and backups leave the extension out.
    $params{filename} =~ s/-(?:cloudinit|fleece-\d+)\K\z/.qcow2/ if $scfg->{vgname} && ($format // '') eq 'qcow2';
    my $volid = data_of(change(change => POST => route($storeid, 'content'), %params));

    $allocator{$volid} = $$ if $scfg->{thin} && $volid =~ /\.qcow2\z/;

    # As with the built-in type. Without a device, a script's copy to its path would go into a file in /dev.
    my $volname = volname_of($volid);

    return $volname if !$scfg->{vgname} || succeeds(sub { must_change(POST => 'activate', $storeid, $volname); 1 });
    return $volname if !is_import();
    free_volume($builtin, $storeid, $scfg, $volname);
    die "can't import '$volid': it could not be activated\n";
}

sub free_image {
    my ($builtin, $storeid, $scfg, $volname, @more) = @_;

    # For storaged, a link to an ISO image is no volume. Removing it destroys no data.
    if (!is_disk($builtin, $volname) && -l $builtin->filesystem_path($scfg, $volname)) {
        return $builtin->cluster_lock_storage($storeid, $scfg->{shared}, undef,
            sub { $builtin->free_image($storeid, $scfg, $volname, @more) });
    }
    return only_warn_for_state($storeid, $volname, sub { free_volume($builtin, $storeid, $scfg, $volname) });
}

sub free_volume {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    unmap_for_change($builtin, $storeid, $scfg, $volname);
    my $reply = change(change => DELETE => route($storeid, 'content', $volname), reclaim => 1, sync => 1);

    return data_of($reply) if !is_refused($reply, 'VOLUME_NOT_FOUND');
    warn "$reply->{error}\n"; # only a warning, or a guest that has lost a disk could not be destroyed
    return undef;
}

sub create_base {
    my ($builtin, $storeid, $scfg, $volname) = @_;

    unmap_for_change($builtin, $storeid, $scfg, $volname);
    return volname_of(must_change(POST => 'template', $storeid, $volname, 'update-guest' => 0));
}

sub clone_image {
    my (undef, undef, $storeid, $volname, $vmid, $snapname) = @_;
    return volname_of(must_change(POST => 'clone', $storeid, $volname, vmid => $vmid, snapname => $snapname || undef));
}

sub rename_volume {
    my ($builtin, $scfg, $storeid, $volname, $vmid, $name) = @_;
    my %params = (vmid => $vmid, name => $name || undef, 'update-guest' => 0);

    unmap_for_change($builtin, $storeid, $scfg, $volname);
    return must_change(POST => 'rename', $storeid, $volname, %params);
}

# --- snapshots and sizes

sub is_chain {
    my ($builtin, $scfg, $volname) = @_;
    return ($scfg->{'snapshot-as-volume-chain'} || $scfg->{vgname}) && format_of($builtin, $volname) eq 'qcow2';
}

# A running QEMU merges and reopens the images of a chain itself. storaged takes the steps in between.
sub chain_step {
    my ($storeid, $volname, $step, $snapname, %params) = @_;

    must_change(POST => 'chain', $storeid, $volname, step => $step, snapname => $snapname, %params);
    return undef;
}

sub succeeds {
    my ($code) = @_;
    local $@ = undef;
    my $result = eval { $code->() };

    warn $@ if $@; ## no critic (RequireCarping)
    return $result;
}

# A step after QEMU has merged two images. It must happen, or the next start opens a stale image. So it is repeated
# while storaged, the lock or quorum is missing, and once after any other refusal. %$step has:
#   params   of the request
#   insists  it is also repeated while something else is in the way, such as a lost node's unfinished change
#   unsent   Proxmox VE's own step; only safe while storaged has got no request
#   on_files the step without a lock; safe even if storaged takes it at the same time. Returns true if it is done
#   danger   what the user must know while it is not done
sub step_after_merge {
    my ($builtin, $scfg, $storeid, $volname, $step) = @_;
    my $end = now() + $PVE::Storage::Custom::Storaged::Client::SECONDS{merged};
    my ($reply, $is_sent, $tries, $refusals);

    while (1) {
        $reply = try_change(POST => 'chain', $storeid, $volname, $step->{params}->%*);
        $is_sent ||= !$reply->{unsent};
        return 1 if !$reply->{error};
        return 1 if !$is_sent     && succeeds(sub { $step->{unsent}->(); 1 });
        return 1 if $scfg->{path} && succeeds($step->{on_files});

        my $is_refusal = $reply->{status} !~ /^(?:0|503|504)$/;
        last if now() >= $end || ($is_refusal && $refusals++ && !($step->{insists} && $reply->{status} == 409));
        warn "$reply->{error}\n$step->{danger}\nTrying again\n" if !$tries++;
        succeeds(sub { activate_volume($builtin, $storeid, $scfg, $volname) }) if $is_refusal && $refusals == 1; # the lease may be missing
        sleep 1;
    }
    die "$reply->{error}\n$step->{danger}\n";
}

sub inode_of {
    my ($path) = @_;
    return (stat $path)[1] // 0;
}

# Unlike an unlink, this rename can't hit the guest's data if storaged is faster: its source is then gone.
sub drop_overlay_file {
    my ($builtin, $scfg, $storeid, $volname, $inode) = @_;
    my $path    = $builtin->filesystem_path($scfg, $volname, 'current');
    my $is_done = sub { return $inode && inode_of($path) && inode_of($path) != $inode };

    return 1 if $is_done->();
    return 0 if $scfg->{type} eq 'cifs'; # the rename would fail, and delete an overlay that is open
    my $info = volume_snapshot_info($builtin, $scfg, $storeid, $volname);
    my $base = $info->{ $info->{current}{parent} // '' };

    # Proxmox VE only commits into the oldest snapshot.
    return 1 if $base && !$base->{parent} && inode_of($path) == $inode && rename $base->{file}, $path;
    return $is_done->();
}

sub drop_snapshot_file {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;
    my $path = $builtin->filesystem_path($scfg, $volname, $snapname);
    my $info = volume_snapshot_info($builtin, $scfg, $storeid, $volname);

    return $info->{current} && !$info->{$snapname} && (unlink $path or $!{ENOENT});
}

sub drop_merged {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = my @image = @_;
    my $path = $builtin->filesystem_path($scfg, $volname, $snapname);
    my %step = (
        params   => { step => 'drop', snapname => $snapname },
        unsent   => sub { $builtin->volume_snapshot_delete($scfg, $storeid, $volname, $snapname, 1) },
        on_files => sub { drop_snapshot_file(@image) },
        danger   => "QEMU has merged snapshot '$snapname' of '$storeid:$volname', but its image '$path' is left. The"
            . ' disk is intact. Do not roll back to this snapshot, or to the one that was being deleted',
    );

    if ($snapname eq 'current') {
        my $inode = inode_of($path);

        $step{insists}  = $scfg->{vgname};
        $step{on_files} = sub { drop_overlay_file($builtin, $scfg, $storeid, $volname, $inode) };
        $step{danger}   = "DANGER: the guest now writes to the snapshot of '$storeid:$volname', and its next start or"
            . " migration may get OLD DATA from '$path'. Before that, if the snapshot's image still exists, remove"
            . " '$path' and give that image its name (mv, or lvremove and lvrename). Do not delete the snapshot again";
    }
    return step_after_merge($builtin, $scfg, $storeid, $volname, \%step);
}

# A failure would leave the guest locked. Unlike this list, the question about one volume waits through a stall.
sub list_snapshots {
    my ($storeid, $volname) = @_;
    my @request = (route($storeid, 'snapshot'), volume => "$storeid:$volname");
    local $@ = undef;
    my $rows = eval { query(list => @request) };

    return $rows if $rows;
    for (1 .. 2) { # the first may be queued behind the call that hangs, and fail with it
        return undef if !change(change => GET => route($storeid, 'content', $volname))->{status};
    }
    PVE::Storage::Custom::Storaged::Client::end_pause(); # the chain must come from storaged, too
    return data_of(change(change => GET => @request));
}

# The snapshots of a thin volume, on all branches, by name. Empty for any other volume.
sub thin_snapshots {
    my ($scfg, $storeid, $volname) = @_;

    return {} if !$scfg->{vgname};
    my $rows = list_snapshots($storeid, $volname)
        // die "can't list the snapshots of '$storeid:$volname': storaged does not answer\n";
    return { map { $_->{name} => $_ } grep { $_->{space} } @$rows };
}

# Before a running QEMU merges a snapshot, Proxmox VE only asks for the chain. The name is in its caller's arguments.
sub snapshot_to_merge {

    package DB; ## no critic (ProhibitMultiplePackages)
    for (my $depth = 1; my @frame = caller $depth; $depth++) {
        next if $frame[3] ne 'PVE::Storage::volume_snapshot_info';
        @frame = caller $depth + 1;
        last if ($frame[3] // '') !~ /::qemu_volume_snapshot_delete\z/;
        return $DB::args[3]; ## no critic (ProhibitPackageVars)
    }
    return undef;
}

sub volume_snapshot_info {
    my ($builtin, $scfg, $storeid, $volname) = my @volume = @_;
    my $merged = snapshot_to_merge();

    return chain_info(@volume) if !defined $merged || !$scfg->{vgname};
    if (thin_snapshots($scfg, $storeid, $volname)->{$merged}) {
        must_change(POST => 'prepare-merge', $storeid, $volname, snapname => $merged);
        return chain_info(@volume);
    }

    # A step that changes nothing: what would refuse the step after the merge must do so now.
    activate_volume($builtin, $storeid, $scfg, $volname);
    my $info = chain_info(@volume);

    chain_step($storeid, $volname, resize => 'current', bytes => $info->{current}{'virtual-size'});
    return $info;
}

# By volume and snapshot: those that are being deleted from another branch than the running guest's.
my %on_other_branch;

# QEMU does not have such a snapshot open, so the storage deletes it alone.
sub volume_qemu_snapshot_method {
    my ($builtin, $storeid, $scfg, $volname) = @_;
    my $deletion = arguments_of('do_snapshots_type') && arguments_of('qemu_volume_snapshot_delete');
    my $snapname = $deletion && is_chain($builtin, $scfg, $volname) ? $deletion->[3] : undef;

    return $builtin->volume_qemu_snapshot_method($storeid, $scfg, $volname)
        if !defined $snapname
        || !thin_snapshots($scfg, $storeid, $volname)->{$snapname}
        || chain_info($builtin, $scfg, $storeid, $volname)->{$snapname};
    $on_other_branch{"$storeid:$volname\@$snapname"} = 1;
    return 'storage';
}

sub chain_info {
    my ($builtin, $scfg, $storeid, $volname) = @_;
    my $chain = is_chain($builtin, $scfg, $volname)
        && query(list => route($storeid, 'chain'), volume => "$storeid:$volname");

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

    # An unprepared commit would damage the other branches. With a child that QEMU does not have, it fails at once.
    $info{ $chain->[-1]{name} }{child} = 'several branches' if ($chain->[-1]{children} // 0) > 1;
    return \%info;
}

# A snapshot or rollback puts a new LV on top of the chain. As with the built-in type, it is active if the old one was.
sub replace_top {
    my ($verb, $builtin, $scfg, $storeid, $volname, $snapname) = @_;
    my $was_active = $scfg->{vgname} && -b $builtin->filesystem_path($scfg, $volname);
    my $reply      = try_change(POST => $verb, $storeid, $volname, snapname => $snapname);

    succeeds(sub { must_change(POST => 'activate', $storeid, $volname) }) if $was_active && !$reply->{error};
    return $reply;
}

# Returns what continues it. savevm-start also keeps storaged from resuming it; during a snapshot it is in effect already.
sub pause_guest {
    my ($vmid) = @_;
    my $ask    = sub { return PVE::QemuServer::Monitor::mon_cmd($vmid, $_[0], timeout => $PAUSE_SECONDS) };
    my $status = $ask->('query-status')->{status};

    return undef if $status ne 'running' && $status ne 'io-error';
    if (eval { $ask->('savevm-start'); 1 }) {
        return sub { $ask->('savevm-end') };
    }
    return undef if $status ne 'running';
    succeeds(sub { $ask->('stop') });
    return sub { $ask->('cont') if $ask->('query-status')->{status} eq 'paused' };
}

# Once the top image has another name, Proxmox VE opens it a second time, and then closes the first. What the guest
# allocates in between is lost. The guest runs then if its memory was saved, or if its only snapshot was deleted.
sub pause_for_next_reopening {
    no warnings qw(once redefine); ## no critic (ProhibitNoWarnings)
    my ($glob) = grep { *{$_}{CODE} } \*PVE::QemuServer::VolumeChain::blockdev_replace, \*PVE::QemuServer::Blockdev::blockdev_replace;
    my $replace = *{ $glob // return }{CODE};

    *$glob = sub {
        my (undef, $peer) = my @arguments = @_;
        my $vmid = ref $peer ? $peer->{type} eq 'qmp' && $peer->{id} : $peer;

        *$glob = $replace;
        my $continue = $vmid && succeeds(sub { pause_guest($vmid) });
        my $error    = eval { $replace->(@arguments); 1 } ? undef : $@;

        succeeds($continue) if $continue;
        die $error          if $error; ## no critic (RequireCarping)
        return;
    };
    return;
}

sub volume_snapshot {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;

    # Its guest runs, so the usual way would only leave a failed task.
    if (arguments_of('blockdev_external_snapshot')) {
        chain_step($storeid, $volname, add => $snapname);
        pause_for_next_reopening();
        return undef;
    }
    my $reply = replace_top(snapshot => $builtin, $scfg, $storeid, $volname, $snapname);

    return chain_step($storeid, $volname, add => $snapname)
        if is_refused($reply, 'VOLUME_IN_USE') && is_chain($builtin, $scfg, $volname);
    return data_of($reply);
}

sub volume_snapshot_delete {
    my ($builtin, $scfg, $storeid, $volname, $snapname, $running) = @_;

    if (delete $on_other_branch{"$storeid:$volname\@$snapname"}) {
        must_change(POST => 'prepare-merge', $storeid, $volname, snapname => $snapname);
        my $reply = try_change(POST => 'chain', $storeid, $volname, step => 'drop', snapname => $snapname);

        # That step needs a running guest, but it may have stopped meanwhile.
        data_of($reply) if $reply->{error} && try_change(DELETE => 'snapshot', $storeid, $volname, snapname => $snapname)->{error};
        return undef;
    }
    return drop_merged($builtin, $scfg, $storeid, $volname, $snapname)
        if $running && is_chain($builtin, $scfg, $volname);
    return 1 if $running && $scfg->{path}; # QEMU has deleted it
    unmap_for_container($builtin, $storeid, $scfg, $volname, $snapname);

    # With the lease, storaged needs no lock while it merges. What keeps it from the lease, the deletion reports.
    my $is_leased = is_chain($builtin, $scfg, $volname)
        && !try_change(POST => 'activate', $storeid, $volname, pid => is_daemon() ? undef : $$)->{error};
    my $reply = try_change(DELETE => 'snapshot', $storeid, $volname, snapname => $snapname);

    succeeds(sub { deactivate_volume($builtin, $storeid, $scfg, $volname) })
        if $is_leased && !is_refused($reply, 'VOLUME_IN_USE');
    return data_of($reply);
}

sub rename_snapshot {
    my ($builtin, $scfg, $storeid, $volname, $from, $to) = @_;
    my ($old, $new) = map { scalar $builtin->filesystem_path($scfg, $volname, $_) } $from, $to;
    my $is_done = sub { return !-e $old && -e $new }; # storaged renames to 'current' together with the drop
    my $rename  = sub { $builtin->rename_snapshot($scfg, $storeid, $volname, $from, $to) };
    my %step    = (
        params   => { step => 'rename', snapname => $from, target => $to },
        unsent   => sub { $is_done->() || $builtin->cluster_lock_storage($storeid, $scfg->{shared}, undef, $rename) },
        on_files => sub { $is_done->() || $rename->(); $is_done->() },
        danger   => "'$storeid:$volname' lacks its image '$to'. If '$old' still exists, rename it to '$new'"
            . ($to eq 'current' ? '' : ", and run 'qemu-img rebase -u' on the image above once the guest is stopped"),
    );

    pause_for_next_reopening() if $to eq 'current';
    return 1 if $scfg->{path} && $is_done->();
    return step_after_merge($builtin, $scfg, $storeid, $volname, \%step);
}

sub volume_snapshot_rollback {
    my ($builtin, $scfg, $storeid, $volname, $snapname) = @_;

    unmap_for_change($builtin, $storeid, $scfg, $volname);
    return data_of(replace_top(rollback => $builtin, $scfg, $storeid, $volname, $snapname));
}

# Only a write can tell: the status leaves out root's reserve, and knows no quota.
sub lacks_room_for_overlay {
    my ($image) = @_;
    my ($dir)   = $image =~ m{\A(.*)/}s;
    local $@ = undef;
    my $file       = eval { tempfile(DIR => $dir) } // return 0; # has no name
    my $is_written = print {$file} 'x' x $OVERLAY_BYTES;

    return !(close($file) && $is_written) && ($!{ENOSPC} || $!{EDQUOT});
}

# Next, Proxmox VE stops and locks the guest. During an upgrade, storaged may not have the route yet.
sub prepare_rollback {
    my ($storeid, $volname) = @_;
    my $reply = change(change => POST => route($storeid, 'prepare-rollback'), volume => "$storeid:$volname");

    data_of($reply) if $reply->{status} != 404;
    return;
}

# Proxmox VE's own code would activate a chain behind storaged's back to read it.
sub volume_rollback_is_possible {
    my ($builtin, $scfg, $storeid, $volname, $snapname, $blockers) = @_;

    prepare_rollback($storeid, $volname) if !arguments_of('volume_snapshot_rollback');
    return $builtin->volume_rollback_is_possible($scfg, $storeid, $volname, $snapname, $blockers)
        if !is_chain($builtin, $scfg, $volname);
    if (my $snapshot = thin_snapshots($scfg, $storeid, $volname)->{$snapname}) {
        die "can't roll back '$storeid:$volname' to '$snapname': its deletion has begun\n" if $snapshot->{deleting};
        return 1;
    }
    my $info = volume_snapshot_info($builtin, $scfg, $storeid, $volname);
    my @newer;

    die "volume '$storeid:$volname' has no snapshot '$snapname'\n" if !$info->{$snapname};
    for (my $name = $info->{$snapname}{child}; $name && $name ne 'current'; $name = $info->{$name}{child}) {
        push @newer, $name;
    }
    push @$blockers, @newer if $blockers;
    die "can't roll back '$storeid:$volname' to '$snapname': delete the newer snapshots first (@newer)\n" if @newer;

    # storaged makes the new overlay before it drops the old one. By then the guest is stopped, and would stay locked.
    die "can't roll back '$storeid:$volname' to '$snapname': the storage is full; free 1 MiB first\n"
        if $scfg->{path} && lacks_room_for_overlay($info->{current}{file});
    return 1;
}

sub volume_resize {
    my ($builtin, $scfg, $storeid, $volname, $bytes, $running, $snapname) = @_;

    return chain_step($storeid, $volname, resize => $snapname || 'current', bytes => $bytes)
        if ($running || $snapname) && is_chain($builtin, $scfg, $volname);
    die "can't resize snapshot '$snapname' of '$storeid:$volname': it is no image of a chain\n" if $snapname;

    # A running QEMU resizes all but block devices itself, and the built-in method only checks the format.
    return $builtin->volume_resize($scfg, $storeid, $volname, $bytes, 1)
        if $running && !$scfg->{vgname} && !$scfg->{krbd};
    my $reply = try_change(PUT => 'resize', $storeid, $volname, size => ceil($bytes / 1024));

    # pct never says that its container runs. A raw file can grow under its loop device, if this node holds it.
    if (is_refused($reply, 'VOLUME_IN_USE') && $scfg->{path} && format_of($builtin, $volname) eq 'raw') {
        activate_volume($builtin, $storeid, $scfg, $volname);
        return $builtin->volume_resize($scfg, $storeid, $volname, $bytes, 0);
    }
    data_of($reply);
    return 1;
}

sub is_import { return defined arguments_of('Managed::volume_import') }

# On LVM, the built-in method gets our class, so that storaged creates the volume and removes it after a failure. Its
# own lvcreate could collide with a thin disk that grows on another node.
sub volume_import {
    my ($builtin, $scfg, $storeid, @more) = @_;

    return $builtin->volume_import($scfg, $storeid, @more) if !$scfg->{vgname};
    my $volid = $builtin->can('volume_import')->($builtin->private()->{plugins}{lvm}, $scfg, $storeid, @more);

    deactivate_volume($builtin, $storeid, $scfg, volname_of($volid));
    return $volid;
}

# The built-in type lvm, with the names of templates and linked clones.
package PVE::Storage::Custom::Storaged::LvmTemplates;

sub derive_from {
    our @ISA = @_; ## no critic (ProhibitExplicitISA RequireArgUnpacking)
    return __PACKAGE__;
}

# While the storage's lock is busy, thin disks grow under this second one (core/thin/extend.c).
sub cluster_lock_storage {
    my ($class, $storeid, $shared, $timeout, @work) = @_;
    my $bypass  = sub { $class->SUPER::cluster_lock_storage("$storeid:bypass", $shared, $timeout, @work) };
    my $is_ours = $shared && -e PVE::Storage::Custom::Storaged::Managed::switch_path($storeid);

    return $class->SUPER::cluster_lock_storage($storeid, $shared, $timeout, $is_ours ? $bypass : @work);
}

sub parse_volname {
    my ($class, $volname) = @_;
    my $rest = qr/(\d+)-[\w.-]+\.qcow2/a;
    my ($base, $basevmid, $name, $vmid) = $volname =~ m{\A(base-$rest)(?:/(vm-$rest))?\z};

    return $class->SUPER::parse_volname($volname) if !$base || PVE::Storage::APIVER() < 12;
    return ('images', $name ? ($name, $vmid, $base, $basevmid, undef) : ($base, $basevmid, undef, undef, 1), 'qcow2');
}

# Proxmox VE takes the default in place of a format that is not valid.
sub get_formats {
    my ($class, $scfg, $storeid) = @_;
    my $formats = $class->SUPER::get_formats($scfg, $storeid);

    return $formats
        if !$scfg->{thin}
        || !PVE::Storage::Custom::Storaged::Managed::arguments_of('resolve_format_hint')
        || !PVE::Storage::Custom::Storaged::Type::is_managed($storeid)
        || !PVE::Storage::Custom::Storaged::Managed::can_become_thin();
    return { %$formats, valid => { $formats->{default} => 1 } };
}

# The built-in method would send the top layer of a qcow2 image as the disk's raw data.
sub volume_export {
    my ($class, @args) = @_;
    my (undef, $storeid, undef, $volname) = @args;

    die "can't export '$storeid:$volname': Proxmox VE would send this qcow2 image as raw data; use storagectl export\n"
        if $volname =~ /\.qcow2\z/ && PVE::Storage::Custom::Storaged::Type::is_managed($storeid);
    return $class->SUPER::volume_export(@args);
}

sub volume_has_feature {
    my ($class, @args) = @_;
    my ($scfg, $feature, $storeid, $volname, $snapname) = @args;
    my $is_wanted = $feature eq 'clone' ? $volname =~ m{\Abase-[^/]+\z}
        : $feature =~ /\A(?:template|sparseinit)\z/ && $scfg->{thin} && $volname =~ /\Avm-.*\.qcow2\z/;

    return 1 if $is_wanted && !$snapname && PVE::Storage::Custom::Storaged::Type::is_managed($storeid);
    return $class->SUPER::volume_has_feature(@args);
}

# The type that Proxmox VE 9 has dropped: a directory on a volume that storaged mounts.
package PVE::Storage::Custom::Storaged::Glusterfs;

sub derive_from {
    my ($dir) = @_;

    parent->import(-norequire => $dir);
    return __PACKAGE__;
}

sub type       { return 'glusterfs' }
sub properties { return {} } # see %EXTRA_PROPERTIES

sub options {
    my @optional = qw(bwlimit content create-base-path create-subdirs disable format max-protected-backups mkdir nodes
        preallocation prune-backups server);

    return { path => { fixed => 1 }, volume => { fixed => 1 }, map { $_ => { optional => 1 } } @optional };
}

sub plugindata {
    return {
        content                => [ +{ map { $_ => 1 } qw(backup images import iso snippets vztmpl) }, { images => 1 } ],
        format                 => [ +{ map { $_ => 1 } qw(raw qcow2 vmdk) }, 'raw' ],
        'sensitive-properties' => {},
    };
}

sub check_config {
    my ($class, $storeid, $config, $is_new, @more) = @_;

    $config->{path} //= "/mnt/pve/$storeid" if $is_new;
    return $class->SUPER::check_config($storeid, $config, $is_new, @more);
}

# Without the mount, disks would be created on the node's root file system.
sub activate_storage {
    my ($class, $storeid, $scfg, @more) = @_;

    open(my $table, '<', '/proc/self/mounts') or die "can't read the mount table: $!\n";
    my @mounts = grep { m{\A \S+ :/? \Q$scfg->{volume}\E (?:\.\w+)? \s \Q$scfg->{path}\E \s fuse\.glusterfs \s}x } <$table>;
    close $table;
    die "storage '$storeid' is not mounted: install storaged-glusterfs, and see 'storagectl status'\n" if !@mounts;
    return $class->SUPER::activate_storage($storeid, $scfg, @more);
}

# Puts the subclasses in place.
package PVE::Storage::Custom::Storaged::Type;

use Errno qw(EACCES ECONNABORTED ENOENT ENOTCONN);
use Symbol qw(qualify_to_ref);
use Sys::Hostname qw(hostname);

# Where the storage's id is among a method's arguments.
my %STOREID_AT = (
    (map { $_ => 0 } qw(check_connection activate_storage status list_images activate_volume deactivate_volume)),
    (map { $_ => 0 } qw(alloc_image free_image create_base on_update_hook on_delete_hook volume_qemu_snapshot_method)),
    (map { $_ => 1 } qw(volume_size_info clone_image rename_volume volume_resize volume_import)),
    (map { $_ => 1 } qw(volume_snapshot_info rename_snapshot)),
    (map { $_ => 1 } qw(volume_snapshot volume_snapshot_delete volume_snapshot_rollback volume_rollback_is_possible)),
);

# These functions of PVE::Storage hold the storage's lock around one call to storaged, which takes the same lock.
sub locking_callers {
    my @since_chains = PVE::Storage::APIVER() >= 12 ? 'rename_snapshot' : ();
    return (qw(vdisk_alloc vdisk_free vdisk_clone vdisk_create_base rename_volume), @since_chains);
}

# Proxmox VE deletes from storage.cfg what no plugin defines.
my %EXTRA_PROPERTIES = (
    lvm => { thin          => 'boolean', 'thin-overcommit' => 'integer', 'thin-step' => 'integer' },
    rbd => { 'auto-repair' => 'boolean' },

    iscsi => { map { $_ => 'string' } qw(portals username mutual-username discovery-username discovery-mutual-username) },

    zfs => { portals => undef }, # iscsi defines it

    glusterfs => { map { $_ => 'string' } qw(volume server2 transport) },
);

my %RANGES = ('thin-overcommit' => { minimum => 100, maximum => 100_000 }, 'thin-step' => { minimum => 8, maximum => 65_536 });

# By type: the class that we have replaced.
my %builtins;

# By storage, in a locked section: whether its calls go to storaged. `storagectl manage` must not change that midway.
my %delegates;

# While pmxcfs restarts, as at each of its upgrades, /etc/pve is an empty directory.
sub is_unmounted {
    my $top = PVE::Storage::Custom::Storaged::Client::root() . '/etc/pve';

    return 0 if -l "$top/local";
    my $is_open = opendir(my $dir, $top);

    return $! != ENOENT && $! != EACCES if !$is_open;
    return !grep { $_ ne '.' && $_ ne '..' } readdir $dir;
}

sub is_managed {
    my ($storeid) = @_;

    return $delegates{$storeid} if defined $delegates{$storeid};
    for my $try (0 .. 30) {
        sleep 1 if $try > 0;
        next if is_unmounted();
        return 1 if -e PVE::Storage::Custom::Storaged::Managed::switch_path($storeid);
        return 0 if $! == EACCES; # pveproxy is not root, and changes nothing
        next if $! == ENOTCONN || $! == ECONNABORTED;
        die "can't tell whether storaged manages storage '$storeid': $!\n" if $! != ENOENT;
        return 0 if !is_unmounted();
    }
    die "can't tell whether storaged manages storage '$storeid': /etc/pve is not mounted; see `systemctl status pve-cluster`\n";
}

my $unfence_seconds = 90; # what this process may still wait

sub read_text {
    my ($path) = @_;

    open my $file, '<', $path or return '';
    my $text = do { local $/ = undef; <$file> };
    close $file;
    return $text // '';
}

sub is_about_to_be_unfenced {
    my $text = read_text(PVE::Storage::Custom::Storaged::Client::root() . '/etc/pve/priv/storaged/fencing/state.json');
    local $@ = undef;
    my $fence = $text && eval { JSON::decode_json($text)->{nodes}{ hostname() =~ s/[.].*//r } };

    return $fence && $fence->{automatic} && $fence->{boot} && "$fence->{boot}\n" ne read_text('/proc/sys/kernel/random/boot_id');
}

# Each guest is tried once at boot, as soon as there is quorum. A fence also cuts off storages that are not managed.
sub await_unfence {
    return if PVE::Storage::Custom::Storaged::Managed::arguments_of('storage_info');
    sleep 1 while is_about_to_be_unfenced() && $unfence_seconds-- > 0;
    return;
}

sub dispatcher {
    my ($builtin, $name) = @_;
    my $managed = PVE::Storage::Custom::Storaged::Managed->can($name);

    return sub {
        my (undef, @args) = @_;
        await_unfence() if $name eq 'activate_storage' && $args[1]{shared};
        return is_managed($args[ $STOREID_AT{$name} ]) ? $managed->($builtin, @args) : $builtin->$name(@args);
    };
}

# Any other caller gets the real lock, and nothing goes to storaged meanwhile: it would wait for that lock in vain.
sub locker {
    my ($builtin) = @_;

    return sub {
        my (undef, $storeid, $shared, $timeout, $code, @args) = @_;
        my $caller     = (caller 1)[3] // '';
        my $is_skipped = PVE::Storage::Custom::Storaged::Managed::is_import()
            || ((grep { $caller eq "PVE::Storage::$_" } locking_callers()) && is_managed($storeid));

        local $delegates{$storeid} = $is_skipped ? 1 : 0;
        return $is_skipped ? $code->(@args) : $builtin->cluster_lock_storage($storeid, $shared, $timeout, $code, @args);
    };
}

# The properties that a plugin defines for all others. It may keep some to itself, if the library can do that.
sub shared_properties {
    my ($class) = @_;
    my ($data, @names) = ($class->plugindata(), keys %{ $class->properties() // {} });
    my $exposed = $data->{'expose-properties'};

    return @names if !$data->{'isolate-properties'} || !$class->private()->{isolatedPropertyList};
    return grep { ref $exposed ? $exposed->{$_} : $exposed } @names;
}

sub property_methods {
    my ($plugins, $type)  = @_;
    my ($builtin, $extra) = ($plugins->{$type}, $EXTRA_PROPERTIES{$type} // return);

    return (
        # A property that two plugins define stops every program of Proxmox VE.
        properties => sub {
            my %taken = map { $_ => 1 } map { shared_properties($builtins{$_} // $plugins->{$_}) } keys %$plugins;
            my %added = map { $_ => { type => $extra->{$_}, description => "See storaged-$type(7).", %{ $RANGES{$_} // {} } } }
                grep { $extra->{$_} && !$taken{$_} } keys %$extra;

            return { %added, $builtin->properties()->%* };
        },
        options => sub {
            return { (map { $_ => { optional => 1 } } keys %$extra), $builtin->options()->%* };
        },
    );
}

sub thin_methods {
    my ($builtin) = @_;
    my $activate = dispatcher($builtin, 'activate_volume');

    return (
        # Proxmox VE looks at this property in many places, also to choose the format of a new disk.
        check_config => sub {
            my (undef, @args) = @_;
            my ($storeid, undef, $is_whole) = @args;
            my $scfg = $builtin->check_config(@args);

            die "storage '$storeid' can only be thin if it is managed: run storagectl manage $storeid\n"
                if $scfg->{thin} && !$is_whole && !is_managed($storeid);
            $scfg->{'snapshot-as-volume-chain'} = 1 if $scfg->{thin} && PVE::Storage::APIVER() >= 12;
            return $scfg;
        },

        on_add_hook => sub {
            my (undef, $storeid, $scfg, @more) = @_;
            my $result = $builtin->on_add_hook($storeid, $scfg, @more);

            PVE::Storage::Custom::Storaged::Managed::announce($storeid, $scfg);
            return $result;
        },

        # For Proxmox VE's own code, LVM skips a thin disk without a word.
        activate_volume => sub {
            my (undef, $storeid, $scfg, $volname) = my @args = @_;
            my $result = $activate->(@args);

            return $result if $volname !~ /\.qcow2\z/ || is_managed($storeid) || -e "/dev/$scfg->{vgname}/$volname";
            die "'$storeid:$volname' is missing, or a thin disk, which needs: storagectl manage $storeid\n";
        },
    );
}

# Proxmox VE 9 tells QEMU of the keyring in a file that storagectl does not write. It adds a missing one itself, but too
# late for the guest that is starting.
sub rbd_methods {
    my ($builtin) = @_;
    my $configure = PVE::CephConfig->can('ceph_create_configuration') // return;

    return qemu_blockdev_options => sub {
        my (undef, $scfg, $storeid, @more) = @_;
        my $path = PVE::Storage::Custom::Storaged::Client::root() . "/etc/pve/priv/ceph/$storeid.conf";

        $configure->('rbd', $storeid) if $scfg->{monhost} && !-e $path;
        return $builtin->qemu_blockdev_options($scfg, $storeid, @more);
    };
}

sub replace {
    my ($plugins, $type)  = @_;
    my ($builtin, $class) = ($plugins->{$type}, __PACKAGE__ . "::$type");
    my %methods = (
        (map { $_ => dispatcher($builtin, $_) } keys %STOREID_AT),
        cluster_lock_storage => locker($builtin),
        property_methods($plugins, $type),
        $type eq 'lvm' ? thin_methods($builtin) : (),
        $type eq 'rbd' ? rbd_methods($builtin)  : (),
    );

    %methods = property_methods($plugins, $type) if $type eq 'zfs'; # its guests never wait for storaged
    $builtins{$type} = $builtin;
    *{ qualify_to_ref($_, $class) } = $methods{$_} for keys %methods;
    @{ *{ qualify_to_ref('ISA', $class) } } = ($builtin);
    $plugins->{$type} = $class;
    return;
}

# What Proxmox VE loads. It is also the type `multipath`: LUNs as they are, mostly as the base of a volume group.
package PVE::Storage::Custom::StoragedPlugin;

use parent 'PVE::Storage::Plugin';

our $VERSION = '0.5.0';

my $NEWEST_API = 17;

# A version above the node's is refused, and one below it prints a warning with each command.
sub api {
    my $theirs = PVE::Storage::APIVER();
    return $theirs < $NEWEST_API ? $theirs : $NEWEST_API;
}

sub register {
    my ($class) = @_;
    my $plugins = $class->private()->{plugins};
    my @types   = grep { $plugins->{$_} } qw(dir nfs cifs iscsi lvm rbd zfs);

    # If another plugin fails, the loader removes our own type, and calls this method again.
    if (($plugins->{lvm} // '') =~ /Storaged/) {
        $class->SUPER::register();
        $plugins->{multipath} = 'PVE::Storage::Custom::Storaged::Type::multipath';
        return;
    }
    if (!$plugins->{multipath}) { # another plugin's type of that name is left alone
        $class->SUPER::register();
        push @PVE::Storage::Plugin::SHARED_STORAGE, 'multipath';
        push @types,                                'multipath';
    }
    if (!$plugins->{glusterfs}) {
        PVE::Storage::Custom::Storaged::Glusterfs::derive_from($plugins->{dir})->register();
        push @PVE::Storage::Plugin::SHARED_STORAGE, 'glusterfs';
    }
    push @types, 'glusterfs';
    $plugins->{lvm} = PVE::Storage::Custom::Storaged::LvmTemplates::derive_from($plugins->{lvm}) if $plugins->{lvm};
    PVE::Storage::Custom::Storaged::Type::replace($plugins, $_) for @types;
    return;
}

sub type       { return 'multipath' }
sub properties { return {} }

sub options {
    return { map { $_ => { optional => 1 } } qw(content disable nodes shared) };
}

sub plugindata {
    return {
        content                => [ { images => 1, none => 1 }, { none => 1 } ],
        select_existing        => 1,
        'sensitive-properties' => {},
    };
}

sub parse_volname {
    my (undef, $volname) = @_;
    my ($wwid) = $volname =~ /\A(\w[\w.:-]*)\z/a or die "invalid volume name '$volname': use the LUN's WWID\n";

    return ('images', $wwid, undef, undef, undef, undef, 'raw');
}

sub filesystem_path {
    my ($class, undef, $volname) = @_;
    my $path = '/dev/disk/by-id/dm-uuid-mpath-' . ($class->parse_volname($volname))[1];

    return wantarray ? ($path, undef, 'images') : $path;
}

sub activate_storage { return 1 }
sub alloc_image      { die "LUNs are created on the array\n" }
sub free_image       { die "remove a LUN with 'storagectl lun remove'\n" }

sub volume_has_feature {
    my (undef, undef, $feature, undef, undef, $snapname) = @_;
    return $feature eq 'copy' && !$snapname ? 1 : undef;
}

sub status {
    my (undef, $storeid, undef, $cache) = @_;
    my $row = PVE::Storage::Custom::Storaged::Managed::status_row($storeid, $cache) // {};

    return map { $row->{$_} // 0 } qw(total avail used active);
}

sub list_images {
    my (undef, $storeid, undef, $vmid, $vollist) = @_;

    return [] if $vmid && !$vollist; # LUNs belong to no guest
    return PVE::Storage::Custom::Storaged::Managed::images($storeid, undef, $vollist)
        // die "storage '$storeid': its LUNs can't be listed without storaged\n";
}

# The inherited method looks up the guest of each volume.
sub list_volumes {
    my ($class, $storeid, $scfg, $vmid, $contents) = @_;
    return (grep { $_ eq 'images' } @$contents) ? $class->list_images($storeid, $scfg, $vmid) : [];
}

sub volume_size_info {
    my ($class, undef, undef, $volname) = @_;
    my $path = $class->filesystem_path(undef, $volname);

    open(my $device, '<', $path) or die "can't open '$path': $!\n";
    my ($size) = (sysseek($device, 0, 2) // die "can't get the size of '$path': $!\n") =~ /^(\d+)/;
    close $device;
    return wantarray ? ($size, 'raw', 0, undef) : $size;
}

1;
