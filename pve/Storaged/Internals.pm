# SPDX-License-Identifier: GPL-2.0-or-later
#
# Lists everything that the plugin uses of Proxmox VE beyond the documented methods of a storage plugin.
#
# Proxmox VE may change any of these in an ordinary update. So other modules reach them only through the table below,
# and each entry is compared with the installed code before it is trusted. pve-check reports the entries that differ.
package Storaged::Internals;

use strict;
use warnings;

use File::Glob qw(bsd_glob);
use Symbol qw(qualify_to_ref);

use Storaged::Node qw(read_text);

# The members of an entry:
#   library    the main module of the Proxmox VE package. If that is not installed, the entry does not apply
#   function   the function's name. "declared_as" is the variable that holds it, if the function has no name
#   packages   where the function must be, if the plugin calls or wraps it. Otherwise it may be anywhere in the library
#   arguments  those that the plugin reads: the position, a pattern for Proxmox VE's name of it, and the kind of value
#   text       instead of a function: a text that the library's source must contain
#   since_api  the storage API from which on the entry applies
#   purpose    what the plugin needs it for
#   otherwise  what users notice if the entry does not match
#   is_vital   guests can't start or migrate if the entry does not match
my $QEMU_SERVER = 'PVE::QemuServer';
my $STORAGE     = 'PVE::Storage';
my $GUEST_ID    = { named => qr/vmid/, is => 'number' };

my %TABLE = (

    # --- starts
    migration_source => {
        library   => $QEMU_SERVER,
        text      => 'PVE_MIGRATED_FROM',
        purpose   => 'this variable of the environment names the node from which a starting guest arrives',
        otherwise => 'live migrations are refused',
        is_vital  => 1,
    },
    guest_start => {
        library   => $QEMU_SERVER,
        function  => 'vm_start_nolock',
        arguments => { vmid => { at => 1, %$GUEST_ID }, config => { at => 2, named => qr/conf/, is => 'hash' } },
        purpose   => 'tells which guest an activation starts, and with which drives',
        otherwise => 'every task is refused a thin disk with werror=report, and a guest that reboots is not refused the disk of '
            . 'another guest on its node',
    },
    hot_plug => {
        library   => $QEMU_SERVER,
        function  => 'vmconfig_update_disk',
        arguments => { vmid => { at => 3, %$GUEST_ID }, drive => { at => 5, named => qr/value/, is => 'text' } },
        purpose   => 'tells which drive an activation adds to a running guest',
        otherwise => 'every task is refused a thin disk with werror=report, and a hot plug is not refused the disk of another '
            . 'guest on its node',
    },
    container_hot_plug => {
        library   => 'PVE::LXC',
        function  => 'mountpoint_hotplug',
        arguments => { vmid => { at => 0, %$GUEST_ID } },
        purpose   => 'tells to which running container an activation adds a mount point',
        otherwise => 'a hot plug into a container is not refused the disk of another guest on its node',
    },
    ceph_configuration => {
        library   => $STORAGE,
        function  => 'ceph_create_configuration',
        packages  => ['PVE::CephConfig'],
        since_api => 12,
        purpose   => 'writes the file that tells QEMU of the keyring of an external Ceph cluster',
        otherwise => 'the first start on a new RBD storage may have to be repeated',
    },

    # --- snapshots of running guests
    snapshot_creation => {
        library   => $QEMU_SERVER,
        function  => 'blockdev_external_snapshot',
        since_api => 12,
        purpose   => 'tells that the guest of a new snapshot is running',
        otherwise => "each snapshot of a running guest leaves a failed attempt in storaged's list of tasks",
    },
    snapshot_deletion => {
        library   => $QEMU_SERVER,
        function  => 'qemu_volume_snapshot_delete',
        arguments => { snapshot => { at => 3, named => qr/snap/, is => 'name' } },
        since_api => 12,
        purpose   => "names the snapshot that QEMU will merge, if the guest's configuration does not",
        otherwise => 'deleting a snapshot of a running guest on LVM is refused while an earlier deletion is unfinished',
    },
    image_reopening => {
        library   => $QEMU_SERVER,
        function  => 'blockdev_replace',
        packages  => [qw(PVE::QemuServer::VolumeChain PVE::QemuServer::Blockdev)],
        arguments => { peer => { at => 1, named => qr/peer|vmid/ } },
        since_api => 12,
        purpose   => 'is wrapped to pause the guest while QEMU has its top image open twice',
        otherwise => 'taking and deleting snapshots of a volume chain is refused while the guest runs',
    },
    monitor_command => {
        library   => $QEMU_SERVER,
        function  => 'mon_cmd',
        packages  => ['PVE::QemuServer::Monitor'],
        arguments => { vmid => { at => 0, %$GUEST_ID }, command => { at => 1, named => qr/execute|cmd|command/ } },
        purpose   => "is called to read a guest's state, and to pause the guest",
        otherwise => 'snapshots of a running guest on a volume chain, and backups of thin disks, are refused',
    },
    monitor_client => {
        library   => $QEMU_SERVER,
        function  => 'cmd',
        packages  => ['PVE::QMPClient'],
        arguments => { peer => { at => 1, named => qr/peer|vmid/ }, command => { at => 2, named => qr/cmd|command/ } },
        purpose   => "is wrapped to record a guest's switch to the result of a move or a merge before the guest continues",
        otherwise => "a guest does not fail over while storaged moves its disk, or while its only snapshot is being deleted",
    },

    # --- backups
    qmeventd_connection => {
        library   => $QEMU_SERVER,
        function  => 'register_qmeventd_handle',
        packages  => [$QEMU_SERVER],
        arguments => { vmid => { at => 0, %$GUEST_ID } },
        purpose   => 'is wrapped so that the end of a backup does not stop a guest that waits for its storage',
        otherwise => 'backups of thin disks are refused',
    },
    guest_process => {
        library   => $QEMU_SERVER,
        function  => 'vm_running_locally',
        packages  => ['PVE::QemuServer::Helpers'],
        arguments => { vmid => { at => 0, %$GUEST_ID } },
        purpose   => "is called for the process id of a guest's QEMU",
        otherwise => 'backups of thin disks are refused',
    },

    # --- copies and restores onto thin disks
    disk_copy => {
        library   => $QEMU_SERVER,
        function  => 'clone_disk',
        arguments => {
            source => { at => 1, named => qr/source|src/,      is => 'hash' },
            target => { at => 2, named => qr/dest|dst|target/, is => 'hash' },
        },
        purpose   => 'tells that a new thin disk will be filled by a move or a full clone, and from which drive',
        otherwise => 'moves and full clones onto thin disks are refused',
    },
    disk_import => {
        library   => $QEMU_SERVER,
        function  => 'do_import',
        purpose   => 'tells that pvedaemon itself will fill a new thin disk',
        otherwise => 'such a disk gets its room only once the import has opened it',
    },
    allocation => {
        library   => $STORAGE,
        packages  => [$STORAGE],
        function  => 'vdisk_alloc',
        arguments => { format => { at => 3, named => qr/fmt|format/ } },
        purpose   => 'tells whether the caller has named the format of a new volume',
        otherwise => 'on a storage with thin disks, a name without .qcow2 is refused unless the format raw is given',
    },
    template_creation => {
        library   => $QEMU_SERVER,
        function  => 'template_create',
        arguments => {
            vmid   => { at => 0, %$GUEST_ID },
            config => { at => 1, named => qr/conf/, is => 'hash' },
            drive  => { at => 2, named => qr/disk/ },
        },
        purpose   => 'tells which disks are about to become templates',
        otherwise => 'the disk of a linked clone on LVM is left as it is when its guest becomes a template',
    },
    running_machine => {
        library   => $QEMU_SERVER,
        function  => 'get_current_qemu_machine',
        packages  => ['PVE::QemuServer::Machine'],
        arguments => { vmid => { at => 0, %$GUEST_ID } },
        purpose   => 'is called to find out whether a running guest is new enough for a thin disk',
        otherwise => 'a raw disk of a running guest stays raw when it is moved, unless qcow2 is asked for',
    },
    format_choice => {
        library   => $STORAGE,
        function  => 'resolve_format_hint',
        packages  => [$STORAGE],
        since_api => 12,
        purpose   => 'tells that Proxmox VE is choosing the format of a copied or restored disk',
        otherwise => 'raw disks stay raw when they are copied or restored onto a thin storage',
    },
    restore_entry(restore_of_file          => 'restore_vma_archive',            3),
    restore_entry(restore_of_backup_server => 'restore_proxmox_backup_archive', 3),
    restore_entry(restore_of_provider      => 'restore_external_archive',       4),
    restore_allocation => {
        library     => $QEMU_SERVER,
        function    => '__ANON__',
        declared_as => 'restore_allocate_devices',
        arguments   => { drives => { at => 1, named => qr/virtdev/, is => 'hash' } },
        purpose     => 'tells which drive a restore allocates next',
        otherwise   => 'raw disks stay raw when they are restored onto a thin storage',
    },
    restore_folder => {
        library   => $QEMU_SERVER,
        text      => 'vzdumptmp$$',
        purpose   => "a restore unpacks the guest's configuration into a folder of this name",
        otherwise => 'raw disks stay raw when they are restored onto a thin storage',
    },

    # --- the storage library
    status_pass => {
        library   => $STORAGE,
        function  => 'storage_info',
        packages  => [$STORAGE],
        purpose   => 'tells that a storage is activated only for its status, where the hint status_only is missing',
        otherwise => 'pvestatd may wait for an inactive storage',
    },
    rollback => {
        library   => $STORAGE,
        function  => 'volume_snapshot_rollback',
        packages  => [$STORAGE],
        purpose   => 'tells that a rollback has been prepared already',
        otherwise => 'a rollback is prepared twice',
    },
    (map { locking_entry($_) } qw(vdisk_alloc vdisk_clone vdisk_create_base rename_volume)),
    locking_entry(rename_snapshot => since_api => 12),
    locking_entry(vdisk_free      => arguments => { volume => { at => 1, named => qr/volid/, is => 'text' } }),
    registry => {
        library   => $STORAGE,
        function  => 'private',
        packages  => ['PVE::Storage::Plugin'],
        purpose   => 'returns the registry of types and properties, in which the plugin replaces the built-in classes',
        otherwise => 'no guest takes a lease',
        is_vital  => 1,
    },

    # --- messages to the administrator
    task_warning => {
        library   => 'PVE::RESTEnvironment',
        function  => 'log_warn',
        packages  => ['PVE::RESTEnvironment'],
        purpose   => 'is called to mark a task as ended with warnings',
        otherwise => "warnings are only in the task's log",
    },
    cluster_update => {
        library   => 'PVE::Cluster',
        function  => 'cfs_update',
        packages  => ['PVE::Cluster'],
        purpose   => 'is called so that the current notifications.cfg is read',
        otherwise => "alarms don't reach Proxmox VE's notification targets",
    },
    notification => {
        library   => 'PVE::Notify',
        function  => 'notify',
        packages  => ['PVE::Notify'],
        arguments => {
            severity => { at => 0, named => qr/severity/ },
            template => { at => 1, named => qr/template/ },
            data     => { at => 2, named => qr/data/ },
            fields   => { at => 3, named => qr/fields/ },
        },
        purpose   => "is called to send storaged's alarms",
        otherwise => "alarms don't reach Proxmox VE's notification targets",
    },
);

sub restore_entry {
    my ($key, $function, $options_at) = @_;

    return $key => {
        library   => $QEMU_SERVER,
        function  => $function,
        arguments => { options => { at => $options_at, named => qr/opt/ } },
        since_api => 12,
        purpose   => 'tells that a restore is running, and what it overrides in the configuration',
        otherwise => 'raw disks stay raw when they are restored onto a thin storage',
    };
}

# These functions hold the storage's lock around one call to a plugin. Their keys are their names.
sub locking_entry {
    my ($function, %more) = @_;

    return $function => {
        library    => $STORAGE,
        function   => $function,
        packages   => [$STORAGE],
        takes_lock => 1,
        purpose    => "takes the storage's lock around one call, for which storaged takes the same lock",
        otherwise  => 'that change of a volume is refused',
        %more,
    };
}

my %IS_OF_KIND = (
    number => sub { defined $_[0] && $_[0] =~ /\A\d+\z/ },
    name   => sub { defined $_[0] && !ref $_[0] && $_[0] =~ /\A[a-z_]/i },
    text   => sub { defined $_[0] && !ref $_[0] },
    hash   => sub { ref $_[0] eq 'HASH' },
);

sub entry {
    my ($key) = @_;
    return $TABLE{$key} // die "internal error: '$key' is not in the table of Proxmox VE's internals\n";
}

sub all_keys {
    my @keys = sort keys %TABLE;
    return @keys;
}

# --- the installed code

# Returns the files of the modules whose names match the pattern. As with require, the first folder of @INC wins.
sub module_files {
    my ($pattern) = @_;
    my %files;

    for my $folder (grep { !ref } @INC) {
        for my $file (grep { -f } bsd_glob("$folder/" . ($pattern =~ s{::}{/}gr) . '.pm')) {
            $files{ substr $file, length $folder } //= $file;
        }
    }
    return @files{ sort keys %files };
}

sub applies {
    my ($entry) = @_;

    return 0 if $entry->{since_api} && PVE::Storage::APIVER() < $entry->{since_api};
    return scalar(my @files = module_files($entry->{library}));
}

sub source_of {
    my ($entry) = @_;
    my @modules = $entry->{packages} ? $entry->{packages}->@* : ($entry->{library}, "$entry->{library}::*");

    return join "\n", map { read_text($_) } map { module_files($_) } @modules;
}

# Returns the names of a function's arguments, from its signature or its first statement. Returns undef if the source
# does not have the function.
sub declared_arguments {
    my ($source, $entry) = @_;
    my $head = $entry->{declared_as} ? qr/my \s+ \$\Q$entry->{declared_as}\E \s* = \s* sub/x
        : qr/(?:my \s+)? sub \s+ \Q$entry->{function}\E/x;
    my ($rest) = $source =~ /^$head\b(.{0,2000})/ms or return undef;

    $rest =~ s/(?<!\$)#.*//g;
    $rest =~ s/\A\s*:\s*prototype\([^)]*\)//;
    my ($list) = $rest =~ /\A \s* (?| \( ([^)]*) \) \s* \{ | \{ \s* my \s* \( ([^)]*) \) \s* = \s* \@_ )/x;

    return [ map { /(\w+)/ ? $1 : '' } split /,/, $list // '' ];
}

# Returns the glob of the entry's function, if this process has loaded the function.
sub glob_of {
    my ($key) = @_;
    my $entry = entry($key);

    for my $package (@{ $entry->{packages} // [] }) {
        return qualify_to_ref($entry->{function}, $package) if $package->can($entry->{function});
    }
    return undef;
}

sub compare_with_source {
    my ($key) = @_;
    my $entry = entry($key);
    my $name  = $entry->{declared_as} // $entry->{function};

    return '' if !applies($entry);
    my $source = source_of($entry);

    if ($entry->{text}) {
        return index($source, $entry->{text}) < 0 ? "$entry->{library} does not use $entry->{text}" : '';
    }
    my $declared = declared_arguments($source, $entry);

    if (!$declared) {
        return glob_of($key) ? '' : "$entry->{library} has no function $name";
    }
    for my $wanted (sort { $a->{at} <=> $b->{at} } values %{ $entry->{arguments} // {} }) {
        next if ($declared->[ $wanted->{at} ] // '') =~ $wanted->{named};
        return "the function $name of $entry->{library} has other arguments (" . join(', ', @$declared) . ')';
    }
    return '';
}

# By key: how the installed code differs from the entry, or an empty text.
my %differences;

sub source_mismatch {
    my ($key) = @_;
    return $differences{$key} //= compare_with_source($key);
}

# Tells whether the installed code is known to have what the entry describes.
sub is_confirmed {
    my ($key) = @_;
    return applies(entry($key)) && !source_mismatch($key);
}

# --- the functions that are running

# Returns all arguments of the nearest running function of the entry's name, or undef.
sub call_of {
    my ($key) = @_;
    my $function = entry($key)->{function} // return undef;

    package DB; ## no critic (ProhibitMultiplePackages)
    for (my $depth = 1; my @frame = caller $depth; $depth++) {
        next if $frame[3] =~ /\AStoraged::/;
        return [@DB::args] if $frame[3] =~ /::\Q$function\E\z/; ## no critic (ProhibitPackageVars)
    }
    return undef;
}

sub is_running {
    my ($key) = @_;
    return defined call_of($key);
}

# Tells whether the function of this full name holds the storage's lock around one call to a plugin.
sub is_known_lock_holder {
    my ($name) = @_;
    return scalar grep { $_->{takes_lock} && $name eq "$_->{library}::$_->{function}" } values %TABLE;
}

# Returns how the installed code, or the running call, differs from the entry. Returns an empty text if both match.
sub mismatch {
    my ($key) = @_;
    my $entry = entry($key);

    return source_mismatch($key) if source_mismatch($key);
    my $call = call_of($key) // return '';

    for my $name (sort keys %{ $entry->{arguments} // {} }) {
        my ($at, $kind) = $entry->{arguments}{$name}->@{qw(at is)};

        next if !$kind || $IS_OF_KIND{$kind}->($call->[$at]);
        return "the function $entry->{function} of $entry->{library} has no $name as argument " . ($at + 1);
    }
    return '';
}

# Returns by name the arguments that the entry lists. Returns undef if its function is not running, or does not match.
sub arguments_of {
    my ($key) = @_;
    my $call   = call_of($key) // return undef;
    my $wanted = entry($key)->{arguments} // {};

    return undef if mismatch($key);
    return { map { $_ => $call->[ $wanted->{$_}{at} ] } keys %$wanted };
}

# Refuses the operation unless all these entries match. Call this before the operation changes anything.
sub require_match {
    my ($operation, @keys) = @_;

    for my $key (@keys) {
        my $difference = mismatch($key) or next;
        die "can't $operation with this version of Proxmox VE: $difference; upgrade the package storaged-pve\n";
    }
    return;
}

# Calls the entry's function.
sub call {
    my ($key, @arguments) = @_;
    my $function = entry($key)->{function};

    require_match("call $function", $key);
    my $glob = glob_of($key) // die "can't call $function: Proxmox VE has not loaded it\n";

    return *{$glob}{CODE}->(@arguments);
}

1;
