# Graven's volumes as a storage of Proxmox VE: see docs/integrate/proxmox.md.
#
# Each disk is a volume, and the unit graven-volume@VOLUME serves it on the node that uses it. QEMU connects to that gateway;
# containers and swtpm get a block device from `graven volume attach`.
#
# Proxmox runs this file with taint checks, so what a command has printed passes a pattern before it is returned or reaches another command.
package PVE::Storage::Custom::GravenPlugin;

use strict;
use warnings;

use Digest::SHA qw(sha256_hex);
use Fcntl qw(:flock);
use IO::Handle;
use List::Util qw(any max min sum0 uniq);
use POSIX ();
use Time::HiRes ();
use Time::Local qw(timegm);

use PVE::Cluster;
use PVE::INotify;
use PVE::Tools;

use base qw(PVE::Storage::Plugin);

use constant {
    NEWEST_API => 15,
    BLOCK => 4096,
    MIB => 1024 * 1024,
    SMALLEST_LOG_MIB => 64,
    COPIES => 2,    # of a volume on the daemons' disks, unless the storage or the servers name another number
    DETACH_TRIES => 10,    # each waits a second for swtpm to end, or for the kernel to complete an unmount
    # Proxmox allows no dot in a snapshot's name, so these can't be a user's.
    TEMPLATE_SNAPSHOT => 'proxmox.template',
    EXPORT_SNAPSHOT => 'proxmox.export',
    # Seconds.
    RECONNECT_TIME => 86400,
    STATUS_TIME => 5,    # pvestatd asks one storage after the other
    COMMAND_TIME => 120,
    BOOT_TIME => 120,    # for a control plane that starts at the same time as a VM
    LEAVE_TIME => 3,     # for a QEMU that was just told to close a disk
    VIEW_TIME => 20,     # for each step with which pvestatd removes a view
};

# Tests change these.
our $ROOT = '';
our $PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

# The list of a thousand volumes takes JSON::PP seconds. Proxmox has JSON::XS.
my $JSON = (eval { require JSON::XS; 'JSON::XS' } // do { require JSON::PP; 'JSON::PP' })->new;

push @PVE::Storage::Plugin::SHARED_STORAGE, 'graven';

# Names

# volume_name returns the volume for the name of a disk. Volume names have no capitals, so a bit mask after a dot says which letters are.
sub volume_name {
    my ($scfg, $name) = @_;
    my $capitals = join '', map { /[A-Z]/ ? 1 : 0 } ($name =~ s/^[a-z]+//r) =~ /[A-Za-z]/g;
    my $mask = unpack('h*', pack('b*', $capitals)) =~ s/0+\z//r;
    my $volume = join '.', grep { length } $scfg->{graven_prefix}, lc $name, $mask;
    return $1 if $volume =~ /\A([a-z0-9][a-z0-9._-]{0,62})\z/;
    die "disk $name would be volume $volume, but a volume's name has up to 63 of a-z 0-9 . _ -: choose a shorter name\n";
}

# disk_name is the inverse of volume_name, and returns undef for a volume that is no disk of this storage.
sub disk_name {
    my ($scfg, $volume) = @_;
    my $prefix = length $scfg->{graven_prefix} ? "$scfg->{graven_prefix}." : '';
    my ($kind, $rest, $mask) = $volume =~ /\A\Q$prefix\E(vm|base)(-[0-9]+-[a-z0-9_-]+)(?:\.([0-9a-f]+))?\z/ or return undef;
    my @capital = split //, unpack('b*', pack('h*', $mask // ''));
    my $name = $kind . $rest =~ s/([a-z])/shift(@capital) ? uc $1 : $1/ger;
    return volume_name($scfg, $name) eq $volume ? $name : undef;
}

sub parse_volname {
    my ($class, $volname) = @_;
    my ($base, $base_vmid, $name, $kind, $vmid) = $volname =~ m{\A(?:(base-(\d+)-[\w-]+)/)?((vm|base)-(\d+)-[\w-]+)\z}a
        or die "'$volname' is not a valid name for a Graven disk: write vm-VMID-NAME, with letters, digits, - and _\n";
    return ('images', $name, $vmid, $base, $base_vmid, $kind eq 'base', 'raw');
}

sub disk {
    my ($scfg, $volname) = @_;
    my (undef, $name, $vmid, $base, undef, $is_template) = __PACKAGE__->parse_volname($volname);
    return { name => $name, vmid => $vmid, base => $base, is_template => $is_template, volume => volume_name($scfg, $name) };
}

sub owner_of { return ($_[0] =~ /(?:\A|\.)(?:vm|base)-([0-9]+)-/)[0] }

sub volname { return join '/', grep { defined } @_ }

sub snapshot_of {
    my ($disk, $snap) = @_;
    return "$disk->{volume}\@$1" if $snap =~ /\A([A-Za-z0-9][A-Za-z0-9._:+-]{0,62})\z/;
    die "'$snap' can't be a snapshot's name: it has 1 to 63 of A-Z a-z 0-9 . _ : + - and begins with a letter or a digit\n";
}

# A template is used through its snapshot, which nothing can write to.
sub snapshot_in_use {
    my ($disk, $snap) = @_;
    return length $snap ? $snap : $disk->{is_template} ? TEMPLATE_SNAPSHOT : undef;
}

sub export_of {
    my ($disk, $snap) = @_;
    $snap = snapshot_in_use($disk, $snap);
    return defined $snap ? snapshot_of($disk, $snap) : $disk->{volume};
}

sub socket_of {
    my ($volume) = @_;
    my $socket = "$ROOT/run/graven-$volume/$volume.sock";
    return length $socket <= 107 ? $socket : "$ROOT/run/graven-$volume/volume.sock";
}

sub number {
    my ($text) = @_;
    return $1 + 0 if ($text // 0) =~ /\A([0-9]+)\z/;
    die "'$text' is not a whole number\n";
}

sub whole_blocks { return number(POSIX::ceil($_[0] / BLOCK)) * BLOCK }

# Commands

sub read_file {
    my ($path) = @_;
    open my $file, '<', $path or return $!{ENOENT} || $!{ESRCH} ? '' : die "read $path: $!\n";
    local $/;
    return <$file> // '';
}

sub write_file {
    my ($path, $text) = @_;
    open my $file, '>', $path or die "write $path: $!\n";
    print $file $text;
    close $file or die "write $path: $!\n";
    return;
}

# settings returns the variables that systemd gives to a volume's gateway, or those for all gateways.
sub settings {
    my ($volume) = @_;
    my $text = join "\n", map { read_file("$ROOT/etc/graven/$_.env") =~ s/\A\xEF\xBB\xBF//r } 'volume', $volume ? "volume-$volume" : ();
    $text =~ s/\\\r?\n//g;
    my %variables;
    while ($text =~ /^[ \t]*(\w+)[ \t]*=[ \t]*(.*?)[ \t\r]*$/mga) {
        my ($name, $value) = ($1, $2);
        $variables{$name} = $value =~ /\A(["'])(.*)\1\z/ ? $2 : $value;
    }
    return \%variables;
}

sub this_host {
    my ($volume) = @_;
    return settings($volume)->{GRAVEN_HOSTNAME} || (POSIX::uname())[1];
}

# run returns a program's exit status, its output, and the last line of its errors. The option notes collects all lines.
sub run {
    my ($command, $environment, %options) = @_;
    my ($output, $error) = ('', '');
    my $notes = delete $options{notes} // [];
    local %ENV = (%$environment, PATH => $PATH);
    my $status = PVE::Tools::run_command(
        [map { /\A(.*)\z/s } @$command],    # Perl taints even a constant that a tainted value has chosen; no shell reads these
        noerr => 1,
        timeout => COMMAND_TIME,
        outfunc => sub { $output .= "$_[0]\n" },
        errfunc => sub { push @$notes, $error = $_[0] if length $_[0] },
        %options,
    );
    return ($status, $output, $error);
}

# try_graven returns the result of a command, or undef and its problem. It runs as the gateways' user, for it may write to their store.
sub try_graven {
    my ($volume, $arguments, %options) = @_;
    my @user = delete $options{as_root} ? () : qw(setpriv --reuid graven --regid graven --init-groups --);
    my $environment = { HOME => '/var/lib/graven', GRAVEN_DIRECT_FIRST => 'yes', %{ settings($volume) } };
    my ($status, $output, $error) = eval { run([@user, qw(graven --output json), @$arguments], $environment, %options) };
    if (!defined $status) {
        die $@ if $@ !~ /got timeout/;
        return (undef, { kind => 'unavailable', text => "graven @$arguments: no answer in time\n" });
    }
    return length $output ? $JSON->decode($output) : {} if $status == 0;

    my $problem = eval { $JSON->decode($error) };
    $problem = { detail => $error || "graven @$arguments has failed" } if ref $problem ne 'HASH';
    my $kind = ($problem->{type} // '') =~ /^urn:graven:problem:(.+)/ ? $1 : '';
    $kind = 'unavailable' if !$kind && ($problem->{cause} // '') eq 'no-answer';
    my $hint = $kind eq 'unavailable' ? 'check the servers, and GRAVEN_API in /etc/graven/volume.env' : $problem->{hint};
    return (undef, { kind => $kind, text => join('; ', grep { length } $problem->{detail} // $problem->{title}, $hint) . "\n" });
}

sub graven {
    my ($result, $problem) = try_graven(@_);
    return $result // die $problem->{text};
}

# find_volume returns undef if there is no such volume.
sub find_volume {
    my ($volume, %options) = @_;
    my ($record, $problem) = try_graven($volume, ['volume', 'show', $volume], %options);
    die $problem->{text} if $problem && $problem->{kind} ne 'not-found';
    return $record;
}

sub find_snapshot {
    my ($disk, $snap) = @_;
    my ($found) = grep { $_->{name} eq $snap } @{ graven($disk->{volume}, ['volume', 'snapshot', 'ls', $disk->{volume}])->{items} };
    return $found;
}

sub take_snapshot {
    my ($disk, $snap) = @_;
    flush_device($disk->{volume});
    return graven($disk->{volume}, ['volume', 'snapshot', 'create', snapshot_of($disk, $snap)]);
}

# A template that was restored from a backup lacks its snapshot. Proxmox can't have changed the disk since.
sub complete_template {
    my ($disk) = @_;
    return if !$disk->{is_template} || find_snapshot($disk, TEMPLATE_SNAPSHOT);
    warn "disk $disk->{name} lacks its snapshot " . TEMPLATE_SNAPSHOT . ", as after a restore, and gets it again\n";
    eval { take_snapshot($disk, TEMPLATE_SNAPSHOT) } and return;
    my $error = $@;
    die $error if !find_snapshot($disk, TEMPLATE_SNAPSHOT);    # another task may have been faster
    return;
}

sub remove_snapshot {
    my ($disk, $snap) = @_;
    graven($disk->{volume}, ['volume', 'snapshot', 'rm', snapshot_of($disk, $snap)]) if find_snapshot($disk, $snap);
    return;
}

sub systemctl {
    my ($volume, @verb) = @_;
    my ($status, undef, $error) = run(['systemctl', @verb, "graven-volume\@$volume.service"], {});
    die "systemctl @verb graven-volume\@$volume: $error; `journalctl -u graven-volume\@$volume` says why\n" if $status;
    return;
}

# While a node shuts down, systemd would stop the gateway only after Proxmox's service, which waits here.
sub stop_gateway {
    my ($volume, @flags) = @_;
    return systemctl($volume, 'stop', '--job-mode=ignore-dependencies', @flags);
}

sub gateway_runs {
    my ($volume) = @_;
    my ($status) = run(['systemctl', 'is-active', "graven-volume\@$volume.service"], {});
    return $status == 0;
}

# What this node remembers: a file for each volume whose unit it has started. The file says "leaving" while a deactivation is incomplete.

sub state_folder { return "$ROOT/run/graven.proxmox" }    # with a hyphen, it could be a unit's folder
sub state_file { return state_folder() . "/$_[0].state" }

sub remember { return write_file(state_file($_[0]), $_[1]) }

sub remembered_volumes {
    my ($ending) = @_;
    opendir my $folder, state_folder() or return;
    return map { /\A([a-z0-9._-]+)\.$ending\z/ } readdir $folder;
}

# lock_volume keeps this node's other processes from the volume's unit and entry, until its result is dropped.
sub lock_volume {
    my ($volume, $flags) = @_;
    mkdir state_folder(), 0700;
    my $path = state_folder() . "/$volume.lock";
    open my $lock, '>>', $path or die "open $path: $!\n";
    until (flock $lock, LOCK_EX | ($flags // 0)) {
        return undef if $!{EWOULDBLOCK};
        die "lock $path: $!\n" if !$!{EINTR};
    }
    return $lock;
}

# Block devices

sub device_folder { return "$ROOT/run/graven/disks/$_[0]" }
sub is_attached { return -d device_folder($_[0]) }

# attach returns a volume's device, and not the link to it, which swtpm would not follow. It gives a device that exists the volume's
# size, and replaces it if another node has had the volume. With ublk, a running container's disk could not grow before Linux 6.16.
sub attach {
    my ($volume) = @_;
    my $device = graven($volume, ['volume', 'attach', $volume, '--driver=nbd'], as_root => 1)->{device};
    return $device =~ m{\A(/dev/\w+)\z}a ? $1 : die "volume $volume has no device\n";
}

# try_detach returns why the device stays, or nothing.
sub try_detach {
    my ($volume, %options) = @_;
    return if !is_attached($volume);
    my @force = delete $options{force} ? '--force' : ();
    my (undef, $problem) = try_graven($volume, ['volume', 'detach', $volume, @force], as_root => 1, %options);
    return $problem ? $problem->{text} : ();
}

# detach dies while the device is in use: the kernel may have data for it, which is lost if another node takes the volume.
sub detach {
    my ($volume) = @_;
    my $user;
    for (1 .. DETACH_TRIES) {
        my $error = try_detach($volume) // return;
        ($user) = $error =~ /(\S+ is in use: [^;\n]+)/ or die $error;
    }
    die "volume $volume is in use on this node: stop its guest, or unmount it ($user)\n";
}

# flush_device writes what the kernel has cached for a device. swtpm does not always wait for the last page of its state.
sub flush_device {
    my ($volume) = @_;
    my $link = device_folder($volume) . '/disk';
    open my $device, '<', $link or return $!{ENOENT} ? () : die "open $link: $!\n";
    $device->sync or die "write the cached data of volume $volume: $!\n";
    return;
}

# Views. A snapshot can't be attached, so a node mounts a temporary clone of it, which is its view. Proxmox rarely says when it has
# finished with a snapshot. So a file names the snapshot and the processes that have asked for the view, and may not have mounted it yet.

sub digest { return (substr(sha256_hex($_[0]), 0, $_[1]) =~ /(\w+)/)[0] }
sub view_prefix { return 'view.' . digest(this_host(), 12) . '.' }
sub view_file { return state_folder() . "/$_[0].view" }
sub lock_views { return lock_volume('view', @_) }

sub read_view {
    my ($view) = @_;
    my ($snapshot, @pids) = read_file(view_file($view)) =~ /(\S+)/g;
    return ($snapshot // '', grep { $_ != $$ && -d "/proc/$_" } @pids);
}

# Each backup has a snapshot named vzdump, so the name of a view depends on the snapshot's ID.
sub view_of {
    my ($disk, $snap) = @_;
    my $found = find_snapshot($disk, $snap) or die "disk $disk->{name} has no snapshot $snap\n";
    return view_prefix() . digest("$disk->{volume} $found->{snapshot_id}", 20);
}

# remove_view removes what exists of a view that has no device.
sub remove_view {
    my ($view, %options) = @_;
    stop_gateway($view);
    for my $command (['release', $view], ['rm', $view, '--snapshots', '--yes']) {
        my (undef, $problem) = try_graven($view, ['volume', @$command], %options);
        die $problem->{text} if $problem && $problem->{kind} ne 'not-found';
    }
    my $socket = socket_of($view);
    unlink $socket, "$socket.lock";
    rmdir $socket =~ s{/[^/]+\z}{}r;    # systemd keeps it, and no later view has this name
    unlink view_file($view);
    return;
}

sub attach_view {
    my ($scfg, $disk, $snap) = @_;
    my ($view, $snapshot) = (view_of($disk, $snap), snapshot_of($disk, $snap));
    my $lock = lock_views();
    my (undef, @pids) = read_view($view);
    remove_view($view) if !is_attached($view) && find_volume($view);    # its creation or its removal was interrupted
    write_file(view_file($view), "$snapshot @pids $$");
    if (!is_attached($view)) {
        graven($view, ['volume', 'create', $view, "--from=$snapshot", log_flags($scfg, $disk, 0)]);
        unprotect($view);
    }
    systemctl($view, 'start');
    my $device = attach($view);
    my ($status, undef, $error) = run(['blockdev', '--setro', $device], {});
    die "make $device read-only: $error\n" if $status;
    return $device;
}

# drop_view removes a view unless it is in use. The caller has the lock.
sub drop_view {
    my ($view, %options) = @_;
    my (undef, @pids) = read_view($view);
    return if @pids || try_detach($view, %options);
    eval { remove_view($view, %options); 1 } or warn "volume $view is removed later: $@";
    return;
}

# drop_views removes the unused views of a snapshot, or of all snapshots of a disk.
sub drop_views {
    my ($disk, $snap) = @_;
    my $wanted = length $snap ? qr/\A\Q$disk->{volume}\E\@\Q$snap\E\z/ : qr/\A\Q$disk->{volume}\E\@/;
    my @views = grep { (read_view($_))[0] =~ $wanted } remembered_volumes('view') or return;
    my $lock = lock_views();
    drop_view($_) for @views;
    return;
}

# tidy_views removes all unused views, also those that a restart of this node has made it forget.
sub tidy_views {
    my ($records) = @_;
    my $prefix = view_prefix();
    my @views = uniq(remembered_volumes('view'), map { $_->{name} =~ /\A(\Q$prefix\E[0-9a-f]{20})\z/ } @$records) or return;
    my $lock = lock_views(LOCK_NB) or return;
    drop_view($_, timeout => VIEW_TIME) for @views;
    return;
}

# Who uses a volume

sub has_client {
    my ($volume) = @_;
    my $socket = socket_of($volume);
    return scalar read_file('/proc/net/unix') =~ /^(?:\S+ ){5}03 +\d+ \Q$socket\E$/m;    # 03: connected
}

# An idle QEMU has no connection after a restart of the gateway, so its command line counts, too.
sub in_use {
    my ($volume) = @_;
    return 1 if is_attached($volume) || has_client($volume);
    my $vmid = owner_of($volume);
    my ($pid) = read_file("$ROOT/run/qemu-server/$vmid.pid") =~ /\A([0-9]+)/ or return 0;
    return index(read_file("/proc/$pid/cmdline"), socket_of($volume)) >= 0;
}

# ends waits a moment for a condition to end, and reports whether it has.
sub ends {
    my ($condition, $volume) = @_;
    for (1 .. LEAVE_TIME * 20) {
        return 1 if !$condition->($volume);
        Time::HiRes::sleep(0.05);
    }
    return 0;
}

# Proxmox has given a VM to the node that has its configuration. A node without quorum may see an outdated one.
sub vm_is_here {
    my ($vmid) = @_;
    PVE::Cluster::cfs_update();
    my $vm = PVE::Cluster::get_vmlist()->{ids}->{$vmid};
    return $vm && $vm->{node} eq PVE::INotify::nodename() && PVE::Cluster::check_cfs_quorum(1);
}

# qemu-server sets the variable while it starts the target of a live migration. The VM's lock would not tell the target from other nodes.
sub vm_is_arriving { return length $ENV{PVE_MIGRATED_FROM} }

# list_host puts this node into the volume's list of hosts.
sub list_host {
    my ($disk) = @_;
    my $volume = $disk->{volume};
    if (vm_is_arriving()) {
        my (undef, $problem) = try_graven($volume, ['volume', 'join', $volume]);
        return if !$problem;
        die $problem->{text} if $problem->{kind} ne 'not-served';    # such as a disk that the migration copies to this storage
    }
    graven($volume, ['volume', 'takeover', $volume, !vm_is_arriving() && vm_is_here($disk->{vmid}) ? () : '--if-free']);
    return;
}

# release_host may fail: the entry stops no start of the VM, and tidy tries again.
sub release_host {
    my ($volume, %options) = @_;
    remember($volume, 'leaving');
    my (undef, $problem) = try_graven($volume, ['volume', 'release', $volume], %options);
    return warn "volume $volume is released later: $problem->{text}" if $problem && $problem->{kind} ne 'not-found';
    unlink state_file($volume);
    return;
}

sub serve {
    my ($disk) = @_;
    my $volume = $disk->{volume};
    my $lock = lock_volume($volume);
    my $runs = gateway_runs($volume);
    # Proxmox leaves devices that nothing uses, so a device is no proof that the volume is still here.
    return remember($volume, 'active') if $runs && !is_attached($volume) && in_use($volume);

    my ($record, $problem);
    for (my $begun = time;; sleep 1) {
        ($record, $problem) = try_graven($volume, ['volume', 'show', $volume]);
        last if !$problem;
        die $problem->{text} if $problem->{kind} ne 'unavailable' || time - $begun > BOOT_TIME;
        next if !$runs;
        warn "volume $volume is served here, and is used without the control plane: $problem->{text}";
        return remember($volume, 'active');
    }
    my @hosts = @{ $record->{hosts} // [] };
    if ($runs && is_attached($volume) && any { $_->{pinned} && $_->{host} eq this_host($volume) } @hosts) {
        eval { flush_device($volume); 1 } or warn $@;    # a backup reads TPM state from the gateway
        return remember($volume, 'active');
    }
    my $is_here = @hosts == 1 && $hosts[0]->{pinned} && $hosts[0]->{host} eq this_host($volume);
    list_host($disk) if !$is_here;
    remember($volume, 'active');
    # A gateway that was left over says nothing when it has seen the new list. A new one does.
    systemctl($volume, $is_here ? 'start' : 'restart');
    return;
}

sub leave {
    my ($volume) = @_;
    return if !-e state_file($volume);
    my $lock = lock_volume($volume);
    remember($volume, 'leaving');
    detach($volume);
    return if !ends(\&in_use, $volume);    # tidy goes on when the client has gone
    stop_gateway($volume);
    release_host($volume);
    return;
}

# without_gateway runs code while no gateway serves the volume, and none can begin to. The code returns the volume's name from then on.
sub without_gateway {
    my ($disk, $code) = @_;
    my $volume = $disk->{volume};
    my $lock = lock_volume($volume);
    detach($volume);
    die "disk $disk->{name} is in use on this node: stop its VM, or detach it\n" if !ends(\&has_client, $volume);
    stop_gateway($volume);
    list_host($disk);
    remember($volume, 'leaving');
    my $name = eval {
        # A node that the VM has left may have the lease still, and may be lost. Only a gateway can fence it.
        if (graven($volume, ['volume', 'show', $volume])->{state} eq 'served') {
            systemctl($volume, 'start');
            stop_gateway($volume);
        }
        $code->();
    };
    my $error = $@;
    unlink state_file($volume);
    $name = $volume if $error;
    release_host($name);
    die $error if $error;
    return;
}

sub is_elsewhere {
    my ($volume, $record) = @_;
    return 1 if !$record;
    my ($host, @hosts) = (this_host($volume), @{ $record->{hosts} // [] });
    return @hosts && !any { $_->{host} eq $host } @hosts;
}

# tidy completes deactivations, and stops the gateways of volumes that another node has taken or deleted.
sub tidy {
    my ($records) = @_;
    my %record = map { $_->{name} => $_ } @$records;
    for my $volume (remembered_volumes('state')) {
        my $lock = lock_volume($volume, LOCK_NB) or next;
        my $record = $record{$volume};
        $record = find_volume($volume, timeout => STATUS_TIME) if is_elsewhere($volume, $record);    # the list is older than the lock
        my $is_leaving = read_file(state_file($volume)) eq 'leaving';
        my $is_elsewhere = is_elsewhere($volume, $record);
        next if !$is_leaving && !$is_elsewhere;
        # Without a gateway, the users of a device would hang. They get errors instead, but only if another node has both the volume
        # and its guest: after a restore of etcd, a record can be missing or outdated.
        my $is_lost = $record && $is_elsewhere && !vm_is_here(owner_of($volume));
        next if try_detach($volume, force => $is_lost, timeout => STATUS_TIME);
        next if $is_leaving && in_use($volume);
        stop_gateway($volume, '--no-block');
        release_host($volume, timeout => STATUS_TIME);
    }
    return;
}

# The storage

sub api { return min(PVE::Storage::APIVER(), NEWEST_API) }
sub type { return 'graven' }

sub plugindata {
    return { content => [{ images => 1, rootdir => 1 }, { images => 1 }], format => [{ raw => 1 }, 'raw'], 'sensitive-properties' => {} };
}

sub properties {
    return {
        graven_prefix => {
            description => 'Begin the names of the volumes with this and a dot, to share a Graven cluster with other storages.',
            type => 'string',
            pattern => '[a-z0-9]{1,8}',
        },
        graven_existing => {
            description => 'The disks that Graven has under this prefix belong to this Proxmox cluster.',
            type => 'boolean',
        },
        graven_store => {
            description => "Store of new disks: cluster://, an S3 URL or a shared folder. Default: that of Graven's servers.",
            type => 'string',
        },
        graven_encrypt => {
            description => "Encrypt new disks. Default: as Graven's servers say.",
            type => 'boolean',
        },
        graven_master_key => {
            description => 'Encrypt new disks under this master key.',
            type => 'string',
            pattern => '[A-Za-z0-9][A-Za-z0-9._:-]*',
        },
        graven_replicas => {
            description => "Number of replicas of a new disk's log.",
            type => 'integer',
            minimum => 1,
            maximum => 7,
            default => 3,
        },
        graven_log_size => {
            description => "Capacity of a new disk's log, in MiB.",
            type => 'integer',
            minimum => SMALLEST_LOG_MIB,
            default => 256,
        },
        graven_options => {
            description => "Further flags of 'graven volume create' for new disks, as NAME=VALUE with spaces between.",
            type => 'string',
            pattern => '[a-z][a-z-]*=[^ ]+( +[a-z][a-z-]*=[^ ]+)*',
        },
        graven_policy => {
            description => "Graven's policies for each guest's disks, with commas; none removes them.",
            type => 'string',
            pattern => '[a-z0-9][a-z0-9._,-]*',
        },
        graven_cluster => {
            description => "A name for this Proxmox cluster, if several share a Graven cluster; it keeps their groups apart.",
            type => 'string',
            pattern => '[a-z0-9]{1,16}',
        },
        graven_iops => {
            description => 'Limit on the requests of each disk in a second; 0 removes it.',
            type => 'integer',
            minimum => 0,
            maximum => 100_000_000,
        },
        graven_bandwidth => {
            description => 'Limit on the bandwidth of each disk, in MiB/s; 0 removes it.',
            type => 'integer',
            minimum => 0,
            maximum => MIB,
        },
        graven_burst => {
            description => 'Seconds for which a disk may save what it leaves unused of its limits.',
            type => 'integer',
            minimum => 0,
            maximum => 3600,
        },
    };
}

sub options {
    return {
        graven_prefix => { optional => 1, fixed => 1 },
        map { $_ => { optional => 1 } } qw(graven_store graven_replicas graven_log_size nodes disable content bwlimit),
            qw(graven_iops graven_bandwidth graven_burst graven_policy graven_encrypt graven_master_key graven_options),
            qw(graven_cluster graven_existing),
    };
}

sub on_add_hook {
    my ($class, $storeid, $scfg) = @_;
    my $storages = PVE::Storage::config()->{ids};
    for my $id (grep { $_ ne $storeid && $storages->{$_}->{type} eq 'graven' } sort keys %$storages) {
        next if ($storages->{$id}->{graven_prefix} // '') ne ($scfg->{graven_prefix} // '');
        die "storage $storeid would have the same disks as storage $id: give it another --graven_prefix\n";
    }
    graven(undef, ['status']);
    # Another Proxmox cluster's guests may have the numbers of ours, and destroying a guest could delete their disks.
    my ($found) = grep { disk_name($scfg, $_) } map { $_->{name} } @{ graven(undef, ['volume', 'ls'])->{items} };
    die "storage $storeid would have the existing disk $found, which another Proxmox cluster may use:"
        . " give it another --graven_prefix, or --graven_existing 1 if such disks are this cluster's\n"
        if $found && !$scfg->{graven_existing};
    return;
}

# The work that follows the storage lock; undef while this process does not hold that lock.
our $AFTER_LOCK;

# Proxmox allows 60 seconds under the lock, and all nodes wait for it. An error of the later work still fails Proxmox's operation.
sub cluster_lock_storage {
    my ($class, @arguments) = @_;
    my @later;
    my $result = do {
        local $AFTER_LOCK = \@later;
        $class->SUPER::cluster_lock_storage(@arguments);
    };
    $_->() for @later;
    return $result;
}

# after_lock is for work that may wait for the store, and that takes no name which Proxmox could choose for another disk meanwhile.
sub after_lock {
    my ($code) = @_;
    $AFTER_LOCK ? push(@$AFTER_LOCK, $code) : $code->();
    return;
}

# These two ask nothing of the control plane: Proxmox calls them before each activation of a disk.
sub activate_storage { return 1 }
sub deactivate_storage { return 1 }

sub get_identity { return graven(undef, ['status'])->{cluster_id} =~ /\A([0-9a-f-]+)\z/ ? $1 : die "the cluster has no ID\n" }

sub is_saved_ram { return $_[0]->{name} =~ /\Avm-[0-9]+-state-/ }

# limit_flags returns the flags that give a disk the storage's limits, if its present limits differ. Saved RAM has none.
sub limit_flags {
    my ($scfg, $disk, $present) = @_;
    return if is_saved_ram($disk);
    return if $present && $present->{locked};
    my @limits = (['iops', 'iops', 1, ''], ['bandwidth', 'bytes_per_second', MIB, 'MiB']);
    push @limits, ['burst', 'burst_seconds', 1, 's'] if $scfg->{graven_iops} || $scfg->{graven_bandwidth};
    my @flags;
    for my $limit (@limits) {
        my ($name, $member, $factor, $unit) = @$limit;
        my $wanted = number($scfg->{"graven_$name"} // next);
        next if $present && ($present->{$member} // 0) == $wanted * $factor;
        push @flags, "--$name=" . ($wanted ? "$wanted$unit" : 'none');
    }
    return @flags;
}

# Saved RAM, a backup's fleecing image and the cloud-init drive are no part of a guest's data.
sub is_temporary { return $_[0]->{name} =~ /\Avm-[0-9]+-(?:state-|fleece-[0-9]+\z|cloudinit\z)/ }

# The CSI drivers for Proxmox VE give the claims of all pods one owner, which is no guest.
sub is_claim { return $_[0]->{name} =~ /\Avm-[0-9]+-pvc-/ }

# means_none has the words that Graven's commands take for no policy.
sub means_none { return scalar($_[0] =~ /\A(?:none|off|unlimited)\z/) }

sub group_of { return (($_[0] // {})->{protection} // {})->{together} // '' }
sub is_chosen_group { return $_[0] !~ /\A(?:pve-[0-9]+(?:\.[a-z0-9]+)?)?\z/ }

# is_of_other_site is true for a standby. Beside a guest of this site with its number, a standby has that guest's group
# with a suffix, also during its first import and after its promotion.
sub is_of_other_site {
    my ($record) = @_;
    my $vmid = owner_of($record->{name});
    return ($record->{protection} // {})->{standby} || group_of($record) =~ /\Apve-$vmid(?:\.[a-z0-9]+)?-[0-9a-f]{8}\z/;
}

# chosen_group returns the group that an operator has given to all grouped disks of a disk's guest, or nothing.
sub chosen_group {
    my ($scfg, $disk, $records) = @_;
    my @others = grep { $_->{name} ne $disk->{volume} && (disk_name($scfg, $_->{name}) // '') =~ /\A[a-z]+-$disk->{vmid}-/ } @$records;
    my @own = grep { !is_of_other_site($_) } @others;
    @own = grep { !($_->{protection} // {})->{standby} } @others if !@own;    # that guest may have taken over
    my @groups = uniq grep { length } map { group_of($_) } @own;
    return @groups == 1 && is_chosen_group($groups[0]) ? $groups[0] =~ /\A(.+)\z/s : ();
}

# group_flags makes the disks of one guest a group, whichever policy they get. A group that an operator has chosen
# stays, unless the storage sets the policies. A disk without a group, or from another guest, joins it.
sub group_flags {
    my ($scfg, $disk, $record, $records) = @_;
    my $present = group_of($record);
    my $policies = $scfg->{graven_policy} // '';
    return if !length $policies && (!$record || (is_chosen_group($present) && !$disk->{is_reassigned}));
    return if is_claim($disk) && is_chosen_group($present);
    my $wanted = '';
    if (!is_temporary($disk) && !is_claim($disk) && !means_none($policies)) {
        my $may_join = !length $policies && (!length $present || $disk->{is_reassigned});
        ($wanted) = $may_join ? chosen_group($scfg, $disk, $records) : ();
        $wanted //= join '.', "pve-$disk->{vmid}", ($scfg->{graven_cluster} // '') =~ /\A([a-z0-9]+)\z/;
    }
    return $record && $present eq $wanted ? () : "--together=$wanted";
}

# policy_flags is limit_flags for the storage's policies. Only an explicit "none" keeps the default policy away.
sub policy_flags {
    my ($scfg, $disk, $record) = @_;
    my $option = is_temporary($disk) ? 'none' : $scfg->{graven_policy} // '';
    my ($policies) = $option =~ /\A([a-z0-9._,-]+)\z/ or return;
    my $wanted = join(',', sort { $a cmp $b } uniq grep { length && !means_none($_) } split /,/, $policies);
    my $present = $record && $record->{protection};
    return '--policy=' if $present && $wanted eq '' && $record->{spec} && ($record->{spec}{default_policy} // 1);
    return $present && join(',', @{ $present->{policies} // [] }) eq $wanted ? () : "--policy=$wanted";
}

# pass_settings gives a disk its group, and the storage's limits and policies. With the records of the volumes, it sets
# only what differs. A disk gets limits when it is used, and policies when its guest is: a detached disk with the former
# policy would hold that guest back. Before, it gets no more than it needs under a default policy. Each setting has a
# command of its own, so that a full group or a missing policy stops no other.
sub pass_settings {
    my ($scfg, $disk, %has) = @_;
    my $record = $has{record};
    my @policy = grep { $has{is_used} || $has{guest_is_used} || $_ eq '--policy=' } policy_flags($scfg, $disk, $record);
    my @limits = $has{is_used} ? limit_flags($scfg, $disk, $record && ($record->{limits} // {})) : ();
    my $errors = '';
    for my $flags (grep { @$_ } [group_flags($scfg, $disk, $record, $has{records})], \@policy, \@limits) {
        my $volume = $disk->{volume};
        my (undef, $problem) = try_graven($volume, ['volume', 'set', $volume, @$flags], timeout => STATUS_TIME);
        $errors .= $problem->{text} if $problem;
        last if $problem && $problem->{kind} eq 'unavailable';
    }
    die $errors if length $errors;
    return;
}

# settle is for a disk that is new, or has a new owner. The default policy comes ten seconds after a creation.
sub settle {
    my ($scfg, $disk) = @_;
    eval {
        my $records = graven($disk->{volume}, ['volume', 'ls'], timeout => STATUS_TIME)->{items};
        my ($record) = grep { $_->{name} eq $disk->{volume} } @$records;
        pass_settings($scfg, $disk, record => $record, records => $records);
        1;
    } or warn "disk $disk->{name} " . ($disk->{is_reassigned} ? "may keep its former guest's group" : 'gets its group later') . ": $@";
    return;
}

# unprotect keeps all policies from a volume that is no disk.
sub unprotect {
    my ($volume) = @_;
    my @command = ('volume', 'set', $volume, '--policy=', '--together=');
    my (undef, $problem) = try_graven($volume, \@command, timeout => STATUS_TIME);
    warn "volume $volume may get snapshots: $problem->{text}" if $problem;
    return;
}

# follow_settings passes a change of the storage's settings on to the disks of this node.
sub follow_settings {
    my ($scfg, $records) = @_;
    my ($begun, %is_used) = (time, map { $_ => 1 } remembered_volumes('state'));
    my %guest_is_used = map { $_ => 1 } grep { defined } map { owner_of($_) } keys %is_used;    # on any storage
    PVE::Cluster::cfs_update();
    my ($guests, $node) = (PVE::Cluster::get_vmlist()->{ids}, PVE::INotify::nodename());
    for my $record (@$records) {
        last if time - $begun >= STATUS_TIME;    # the next call continues
        my $disk = disk($scfg, disk_name($scfg, $record->{name}) // next);
        my $guest = $guests->{ $disk->{vmid} };
        my $is_used = $is_used{ $record->{name} };
        next if !$is_used && (!$guest || $guest->{node} ne $node || $record->{state} eq 'deleting');
        next if $record->{protection} && $record->{protection}{standby};    # even if this node has served it before
        next if !$is_used && (is_of_other_site($record) || $record->{unfinished_import});
        my %has = (record => $record, records => $records, is_used => $is_used, guest_is_used => $guest_is_used{ $disk->{vmid} });
        eval { pass_settings($scfg, $disk, %has); 1 } or warn $@;
    }
    return;
}

sub status {
    my ($class, $storeid, $scfg) = @_;
    my $volumes = graven(undef, ['volume', 'ls'], timeout => STATUS_TIME);
    eval { tidy($volumes->{items}); 1 } or warn $@;
    eval { tidy_views($volumes->{items}); 1 } or warn $@;
    follow_settings($scfg, $volumes->{items});
    # The size of a bucket or a shared folder is not known here.
    return (0, 0, 0, 1) if ($scfg->{graven_store} // $volumes->{default_store} // 'cluster://') !~ /\Acluster:/;

    my $daemons = graven(undef, ['daemon', 'ls'], timeout => STATUS_TIME)->{items};
    my @disks = map { $_->{store} // () } grep { $_->{state} ne 'down' } @$daemons;
    my @named = ($scfg->{graven_options} // '') =~ /(?<!\S)copies=([23])(?!\S)/g;
    my $copies = $named[-1] // (number($volumes->{default_copies}) || COPIES);
    my $total = int(sum0(map { number($_->{size_bytes}) } @disks) / $copies);
    my $free = int(sum0(map { number($_->{free_bytes}) } @disks) / $copies);
    return ($total, $free, $total - $free, 1);
}

# Disks

# image describes a volume as Proxmox does, or returns nothing if it is no disk of this storage.
sub image {
    my ($scfg, $storeid, $record) = @_;
    my $name = disk_name($scfg, $record->{name}) // return;
    my $from = $record->{cloned_from};
    my $base = $from && $from->{snapshot} eq TEMPLATE_SNAPSHOT ? disk_name($scfg, $from->{volume}) : undef;
    my ($year, $month, $day, $hour, $minute, $second) = $record->{created_at} =~ /([0-9]+)/g;
    return {
        volid => "$storeid:" . volname($base, $name),
        vmid => disk($scfg, $name)->{vmid},
        format => 'raw',
        size => number($record->{size_bytes}),
        used => number($record->{report}->{used_bytes}),
        parent => $base,
        ctime => timegm($second, $minute, $hour, $day, $month - 1, $year),
    };
}

sub list_images {
    my ($class, $storeid, $scfg, $vmid, $vollist) = @_;
    my @images = map { image($scfg, $storeid, $_) } @{ graven(undef, ['volume', 'ls'])->{items} };
    my %wanted = map { $_ => 1 } @{ $vollist // [] };
    return [grep { $vollist ? $wanted{ $_->{volid} } : !defined $vmid || $_->{vmid} eq $vmid } @images];
}

sub volume_size_info {
    my ($class, $scfg, $storeid, $volname, $timeout) = @_;
    my $volume = disk($scfg, $volname)->{volume};
    my $image = image($scfg, $storeid, graven($volume, ['volume', 'show', $volume], $timeout ? (timeout => $timeout) : ()));
    return wantarray ? @$image{qw(size format used parent ctime)} : $image->{size};
}

# log_flags says which log a new disk gets. A log takes its whole capacity in the pools, so small disks and saved RAM get the smallest.
sub log_flags {
    my ($scfg, $disk, $bytes) = @_;
    my $mib = number($scfg->{graven_log_size} // 256);
    $mib = SMALLEST_LOG_MIB if $bytes <= SMALLEST_LOG_MIB * MIB || is_saved_ram($disk);
    return ("--capacity=${mib}MiB", '--replicas=' . number($scfg->{graven_replicas} // 3));
}

# key_flags has no --encrypt=false for a clone of an encrypted disk. A clone has the record of its origin.
sub key_flags {
    my ($scfg, $origin) = @_;
    my ($key) = ($scfg->{graven_master_key} // '') =~ /\A(.+)\z/s;
    return "--master-key=$key" if defined $key;
    return '--encrypt' if $scfg->{graven_encrypt};
    return defined $scfg->{graven_encrypt} && !($origin && $origin->{encryption}) ? '--encrypt=false' : ();
}

# option_flags returns the flags of graven_options that apply to a new disk. A clone has the record of its origin.
sub option_flags {
    my ($scfg, $disk, $origin) = @_;
    my @flags = map { "--$_" } ($scfg->{graven_options} // '') =~ /([a-z][a-z-]*=\S+)/g;
    for my $flag (grep { /\A--(?:size|from|store|shared|no-wait|output)=/ } @flags) {
        die "graven_options has $flag, which the plugin chooses itself: remove it\n";
    }
    @flags = grep { !/\A--(?:policy|together)=/ } @flags if is_temporary($disk);
    # A file system needs the block size that it was made with. A clone of an encrypted disk is encrypted, and so can't be compressed.
    @flags = grep { !/\A--block-size=/ } @flags if $origin;
    @flags = grep { !/\A--(?:encrypt|compress)=/ } @flags if $origin && $origin->{encryption};
    return grep { !/\A--(?:iops|bandwidth|burst|lock-limits)=/ } @flags if is_saved_ram($disk);

    # A burst or a lock is refused without a rate, so the storage's limits can't wait for the disk's activation.
    my %named = map { (s/=.*//sr, 1) } @flags;
    return @flags if !$named{'--burst'} && !$named{'--lock-limits'};
    return (@flags, grep { !$named{ s/=.*//sr } } limit_flags($scfg, $disk));
}

# disk_flags leaves out the values for the log that graven_options replaces, or the command would warn of each.
sub disk_flags {
    my ($scfg, $disk, $bytes, $origin) = @_;
    my @options = option_flags($scfg, $disk, $origin);
    my %named = map { (s/=.*//sr, 1) } @options;
    return (grep({ !$named{ s/=.*//sr } } log_flags($scfg, $disk, $bytes)), key_flags($scfg, $origin), @options);
}

# create_disk puts the command's warnings into the task's log, and two notes: the risk of a folder, and how a
# doubtful bandwidth was read.
sub create_disk {
    my ($disk, @flags) = @_;
    graven($disk->{volume}, ['volume', 'create', $disk->{volume}, @flags], notes => \my @notes);
    my @risks = map { /\AThe (store is .*(?:this host is lost|a restart of this host).*?)\.?\z/ ? "the $1" : () } @notes;
    push @risks, map { /\Anote: --(bandwidth \S+ is read as .+)/ ? "the $1" : () } @notes;
    warn "disk $disk->{name}: $_\n" for map({ /\Awarning: (?:volume \S+: )?(.+)/ } @notes), @risks;
    return;
}

sub create_volume {
    my ($scfg, $disk, $bytes) = @_;
    my @store = map { "--store=$_" } ($scfg->{graven_store} // '') =~ /\A(.+)\z/;
    my $size = max(whole_blocks($bytes), BLOCK);
    create_disk($disk, "--size=$size", @store, disk_flags($scfg, $disk, $size));
    settle($scfg, $disk);
    return;
}

sub alloc_image {
    my ($class, $storeid, $scfg, $vmid, $format, $name, $kib) = @_;
    die "a Graven disk has the format raw, not $format\n" if $format ne 'raw';
    die "a disk of VM $vmid can't be named '$name': begin its name with vm-$vmid-\n" if length $name && $name !~ /\Avm-\Q$vmid\E-/;
    my $disk = disk($scfg, $name || $class->find_free_diskname($storeid, $scfg, $vmid));
    create_volume($scfg, $disk, $kib * 1024);
    return $disk->{name};
}

# A deleted disk has this name until its data is removed. It is no name of a disk, and none that a user would choose.
# Graven's plans for restores know this form.
sub deleted_name {
    my ($scfg, $record) = @_;
    my ($id) = $record->{volume_id} =~ /\A([0-9a-f-]+)\z/ or die "volume $record->{name} has no ID\n";
    return join '.', grep { length } $scfg->{graven_prefix}, 'deleted', $id;
}

sub deleted_volumes {
    my ($scfg, $disk) = @_;
    return grep { $_->{name} eq deleted_name($scfg, $_) } @{ graven($disk->{volume}, ['volume', 'ls'])->{items} };
}

# remove_volume returns why it has failed, or nothing. It takes as long as the store needs.
sub remove_volume {
    my ($disk, $record) = @_;
    my (undef, $problem) = try_graven($disk->{volume}, ['volume', 'rm', $record->{volume_id}, '--snapshots', '--yes'], timeout => 0);
    return $problem && $problem->{kind} ne 'not-found' ? "volume $record->{name}: $problem->{text}" : ();
}

# remove_deleted removes the volume of a disk, if it has one, and then those that earlier tasks have left.
sub remove_deleted {
    my ($scfg, $disk, $record) = @_;
    drop_views($disk);
    if ($record && remove_volume($disk, $record)) {
        die $_ for remove_volume($disk, $record);    # the first attempt may have met the deletion of its last clone
    }
    my @errors = map { remove_volume($disk, $_) } deleted_volumes($scfg, $disk);
    die join '', @errors if @errors && !$record;
    warn $_ for @errors;
    return;
}

# This only frees the disk's name, and returns the code for a task that removes the data.
sub free_image {
    my ($class, $storeid, $scfg, $volname) = @_;
    my $disk = disk($scfg, $volname);
    my $record = find_volume($disk->{volume});
    return undef if !$record && !deleted_volumes($scfg, $disk);
    if ($record && $record->{state} ne 'deleting') {    # else no node can use it any more
        $record->{name} = deleted_name($scfg, $record);
        my $free_name = sub {
            without_gateway($disk, sub { rename_to($disk, { volume => $record->{name} }) });
            unprotect($record->{name}) if $record->{protection};    # or it stays in its guest's group until it is gone
        };
        # Under the same lock, Proxmox has checked that a template has no linked clones.
        $disk->{is_template} ? $free_name->() : after_lock($free_name);
    }
    return sub { remove_deleted($scfg, $disk, $record) };
}

sub rename_to {
    my ($disk, $new) = @_;
    graven($disk->{volume}, ['volume', 'rename', $disk->{volume}, $new->{volume}]);
    return $new->{volume};
}

sub rename_volume {
    my ($class, $scfg, $storeid, $volname, $vmid, $name) = @_;
    my $disk = disk($scfg, $volname);
    my $new = disk($scfg, $name || $class->find_free_diskname($storeid, $scfg, $vmid));
    die "the disk of a template can't be renamed, nor a disk to a template's name\n" if $disk->{is_template} || $new->{is_template};
    without_gateway($disk, sub { rename_to($disk, $new) });
    settle($scfg, { %$new, is_reassigned => $new->{vmid} != $disk->{vmid} });
    return "$storeid:" . volname($disk->{base}, $new->{name});
}

# compress_guest runs before the first linked clone, after which the data stays as it is. A template works without it.
# A user may stop the long task, and Proxmox records a container's new names only after its last disk. So all of the
# guest's disks are compressed before the first one is renamed.
sub compress_guest {
    my ($scfg, $vmid) = @_;
    for my $record (grep { $_->{spec}{compress} } @{ graven(undef, ['volume', 'ls'])->{items} }) {
        my ($name) = (disk_name($scfg, $record->{name}) // '') =~ /\A(vm-$vmid-.+)/ or next;
        my $disk = disk($scfg, $name);
        next if is_temporary($disk);
        my (undef, $problem) = try_graven($disk->{volume}, ['volume', 'compact', $disk->{volume}], timeout => 0);
        my $template = volume_name($scfg, $name =~ s/\Avm-/base-/r);
        warn "volume $template may not be compressed; run `graven volume compact $template` before you clone it: $problem->{text}" if $problem;
    }
    return;
}

sub create_base {
    my ($class, $storeid, $scfg, $volname) = @_;
    my $disk = disk($scfg, $volname);
    die "$volname is the disk of a template already\n" if $disk->{is_template};
    my $template = disk($scfg, $disk->{name} =~ s/\Avm-/base-/r);
    after_lock(sub {    # the disk keeps its number
        without_gateway($disk, sub {
            remove_snapshot($disk, TEMPLATE_SNAPSHOT);    # of an attempt that has failed
            compress_guest($scfg, $disk->{vmid});
            take_snapshot($disk, TEMPLATE_SNAPSHOT);
            return rename_to($disk, $template);
        });
    });
    return volname($disk->{base}, $template->{name});
}

sub clone_image {
    my ($class, $scfg, $storeid, $volname, $vmid, $snap) = @_;
    my $source = disk($scfg, $volname);
    die "a linked clone of $volname needs a template or a snapshot\n" if !defined snapshot_in_use($source, $snap);
    complete_template($source);
    my $clone = disk($scfg, $class->find_free_diskname($storeid, $scfg, $vmid));
    my $origin = graven($source->{volume}, ['volume', 'show', $source->{volume}]);
    my @flags = disk_flags($scfg, $clone, number($origin->{size_bytes}), $origin);
    create_disk($clone, '--from=' . export_of($source, $snap), @flags);
    settle($scfg, $clone);
    return volname(length $snap ? undef : $source->{name}, $clone->{name});
}

sub volume_resize {
    my ($class, $scfg, $storeid, $volname, $bytes, $running, $snap) = @_;
    my $disk = disk($scfg, $volname);
    die "a snapshot or a template keeps its size: resize a clone of $volname\n" if defined snapshot_in_use($disk, $snap);
    # QEMU refuses Proxmox's block_resize until it has connected again. Only root may use its monitor.
    my @guest = $running ? "--qmp=$ROOT/run/qemu-server/$disk->{vmid}.qmp" : ();
    graven($disk->{volume}, ['volume', 'resize', $disk->{volume}, whole_blocks($bytes), @guest], as_root => $running);
    return 1;
}

my %FEATURES = (
    snapshot => { current => 1, snap => 1 },
    clone => { base => 1, snap => 1 },
    template => { current => 1 },
    copy => { base => 1, current => 1, snap => 1 },
    sparseinit => { base => 1, current => 1 },
    rename => { current => 1 },
);

sub volume_has_feature {
    my ($class, $scfg, $feature, $storeid, $volname, $snap) = @_;
    my $kind = length $snap ? 'snap' : disk($scfg, $volname)->{is_template} ? 'base' : 'current';
    return ($FEATURES{$feature} // {})->{$kind};
}

# Using a disk

sub activate_volume {
    my ($class, $storeid, $scfg, $volname) = @_;
    my $disk = disk($scfg, $volname);
    serve($disk);
    eval { complete_template($disk); 1 } or warn $@;    # a disk that is served here needs no control plane
    eval { pass_settings($scfg, $disk, is_used => 1); 1 } or warn "disk $disk->{name} gets its limits and policies later: $@";
    return 1;
}

sub deactivate_volume {
    my ($class, $storeid, $scfg, $volname, $snap) = @_;
    my $disk = disk($scfg, $volname);
    my $volume = $disk->{volume};
    drop_views($disk, $snap);
    leave($volume) if !(length $snap && in_use($volume));    # one gateway serves a disk and its snapshots
    return 1;
}

# Proxmox gives the path to qemu-img, and for machine versions before 10 to QEMU, as -drive file=PATH. There the comma begins another option,
# without which a guest gets I/O errors while its gateway restarts. All others ignore it as the URI's fragment.
sub path {
    my ($class, $scfg, $volname, $storeid, $snap) = @_;
    my $disk = disk($scfg, $volname);
    my $path = 'nbd+unix:///' . export_of($disk, $snap) . '?socket=' . socket_of($disk->{volume}) . '#,file.reconnect-delay=' . RECONNECT_TIME;
    return wantarray ? ($path, $disk->{vmid}, 'images') : $path;
}

sub qemu_blockdev_options {
    my ($class, $scfg, $storeid, $volname, $machine_version, $options) = @_;
    my $disk = disk($scfg, $volname);
    return {
        driver => 'nbd',
        server => { type => 'unix', path => socket_of($disk->{volume}) },
        export => export_of($disk, $options->{'snapshot-name'}),
        'reconnect-delay' => 0 + RECONNECT_TIME,    # a number in JSON
    };
}

# Proxmox calls this for each use of a container's disk or of TPM state. After a resize, the call makes the device grow.
sub map_volume {
    my ($class, $storeid, $scfg, $volname, $snap) = @_;
    my $disk = disk($scfg, $volname);
    my $volume = $disk->{volume};
    $snap = snapshot_in_use($disk, $snap);
    complete_template($disk);
    return attach_view($scfg, $disk, $snap) if defined $snap;
    # The target of a migration must not join twice.
    serve($disk) if read_file(state_file($volume)) ne 'active' || !gateway_runs($volume);
    my $lock = lock_volume($volume);
    return attach($volume);
}

sub unmap_volume {
    my ($class, $storeid, $scfg, $volname, $snap) = @_;
    my $disk = disk($scfg, $volname);
    if (defined snapshot_in_use($disk, $snap)) {
        drop_views($disk, $snap);
    } else {
        my $lock = lock_volume($disk->{volume});
        detach($disk->{volume});
    }
    return 1;
}

# Snapshots

sub volume_snapshot_needs_fsfreeze { return 1 }

sub volume_snapshot {
    my ($class, $scfg, $storeid, $volname, $snap) = @_;
    take_snapshot(disk($scfg, $volname), $snap);
    return undef;
}

sub volume_snapshot_delete {
    my ($class, $scfg, $storeid, $volname, $snap) = @_;
    my $disk = disk($scfg, $volname);
    drop_views($disk, $snap);    # a backup does not deactivate its snapshot
    remove_snapshot($disk, $snap);
    return undef;
}

# Proxmox asks before it stops the VM.
sub volume_rollback_is_possible {
    my ($class, $scfg, $storeid, $volname, $snap) = @_;
    return find_snapshot(disk($scfg, $volname), $snap) ? 1 : die "disk $volname has no snapshot $snap\n";
}

sub volume_snapshot_rollback {
    my ($class, $scfg, $storeid, $volname, $snap) = @_;
    my $disk = disk($scfg, $volname);
    without_gateway($disk, sub {
        graven($disk->{volume}, ['volume', 'snapshot', 'rollback', snapshot_of($disk, $snap), '--yes']);
        return $disk->{volume};
    });
    return undef;
}

# Streams: raw+size is the size as 8 bytes, little endian, and then the disk.

sub volume_import_formats {
    my ($class, $scfg, $storeid, $volname, $snap, $base_snap, $with_snapshots) = @_;
    return $with_snapshots || defined $base_snap ? () : 'raw+size';
}

sub volume_export_formats { return volume_import_formats(@_) }

sub check_stream {
    my ($format, $base_snap, $with_snapshots) = @_;
    die "a Graven disk is streamed as raw+size, not as $format\n" if $format ne 'raw+size';
    die "a Graven disk is streamed whole, and without its snapshots\n" if $with_snapshots || defined $base_snap;
    return;
}

sub volume_export {
    my ($class, $scfg, $storeid, $stream, $volname, $format, $snap, $base_snap, $with_snapshots) = @_;
    check_stream($format, $base_snap, $with_snapshots);
    my $disk = disk($scfg, $volname);
    my $volume = $disk->{volume};
    my $was_active = read_file(state_file($volume)) eq 'active';
    $snap = snapshot_in_use($disk, $snap) // EXPORT_SNAPSHOT;
    serve($disk);
    eval {
        complete_template($disk);
        if ($snap eq EXPORT_SNAPSHOT) {
            remove_snapshot($disk, $snap);    # of an export that was killed
            take_snapshot($disk, $snap);
        }
        my $found = find_snapshot($disk, $snap) or die "disk $volname has no snapshot $snap\n";
        syswrite($stream, pack('Q<', $found->{size_bytes})) or die "export $volname: $!\n";
        my @command = ('volume', 'export', snapshot_of($disk, $snap), '--format=raw', '--socket=' . socket_of($volume));
        graven($volume, \@command, output => '>&' . fileno $stream, timeout => 0);
    };
    my $error = $@;
    eval {
        remove_snapshot($disk, $snap) if $snap eq EXPORT_SNAPSHOT;
        leave($volume) if !$was_active;
        1;
    } or warn $@;
    die $error if $error;
    return;
}

sub read_size {
    my ($stream) = @_;
    my $header = '';
    while (length $header < 8) {
        sysread($stream, $header, 8 - length $header, length $header) or die "the stream has ended before its size\n";
    }
    return number(unpack 'Q<', $header);
}

sub volume_import {
    my ($class, $scfg, $storeid, $stream, $volname, $format, $snap, $base_snap, $with_snapshots, $may_rename) = @_;
    check_stream($format, $base_snap, $with_snapshots);
    my $disk = disk($scfg, $volname);
    if (find_volume($disk->{volume})) {
        die "disk $disk->{name} exists already\n" if !$may_rename;
        my $free = $class->find_free_diskname($storeid, $scfg, $disk->{vmid});
        $disk = disk($scfg, $disk->{is_template} ? $free =~ s/\Avm-/base-/r : $free);
    }
    create_volume($scfg, $disk, read_size($stream));
    eval {
        # The format is named, for a guest may have written the header of another to its disk.
        graven($disk->{volume}, ['volume', 'import', $disk->{volume}, '-', '--format=raw', '--yes'], input => '<&' . fileno $stream, timeout => 0);
        take_snapshot($disk, TEMPLATE_SNAPSHOT) if $disk->{is_template};
    };
    if (my $error = $@) {
        eval { $_->() for $class->free_image($storeid, $scfg, $disk->{name}) // (); 1 } or warn $@;
        die $error;
    }
    return "$storeid:$disk->{name}";
}

1;
