# A stand-in for the module of Proxmox VE: the functions that qemu-server and pve-container call, each with the plugin's method and its order of arguments.
package PVE::Storage;

use strict;
use warnings;

use PVE::Cluster;
use PVE::Storage::Plugin;

sub APIVER { return PVE::Cluster::view()->{api} }

require(__FILE__ =~ s{test/PVE/Storage\.pm\z}{GravenPlugin.pm}r);
my $plugin = PVE::Storage::Plugin->lookup('graven');
warn "the plugin has API version " . $plugin->api . "\n" if $plugin->api != APIVER();
warn "the storage is not shared\n" if !grep { $_ eq $plugin->type } @PVE::Storage::Plugin::SHARED_STORAGE;

sub config { return { ids => PVE::Cluster::view()->{storages} } }

# find returns the storage's settings, its ID, and the disk's name.
sub find {
    my ($config, $volid) = @_;
    my ($id, $name) = split /:/, $volid, 2;
    return ($config->{ids}->{$id}, $id, $name);
}

# The same with the ID first.
sub find_by_id { return (find(@_))[1, 0, 2] }

for my $method (qw(
    volume_size_info volume_resize volume_snapshot volume_snapshot_delete volume_snapshot_rollback volume_rollback_is_possible
    qemu_blockdev_options
)) {
    no strict 'refs';
    *$method = sub { my ($config, $volid, @rest) = @_; return $plugin->$method(find($config, $volid), @rest) };
}

for my $method (qw(volume_export volume_import)) {
    no strict 'refs';
    *$method = sub {
        my ($config, $stream, $volid, @rest) = @_;
        my ($scfg, $id, $name) = find($config, $volid);
        return $plugin->$method($scfg, $id, $stream, $name, @rest);
    };
}

sub activate_volumes {
    my ($config, $volids, $snap) = @_;
    for my $volid (@$volids) {
        $plugin->activate_storage((find_by_id($config, $volid))[0, 1], {});
        $plugin->activate_volume(find_by_id($config, $volid), $snap, {});
    }
    return;
}

sub deactivate_volumes {
    my ($config, $volids, $snap) = @_;
    $plugin->deactivate_volume(find_by_id($config, $_), $snap, {}) for @$volids;
    return;
}

sub path {
    my ($config, $volid, $snap) = @_;
    return $plugin->path((find($config, $volid))[0, 2, 1], $snap);
}

sub volume_has_feature {
    my ($config, $feature, $volid, $snap) = @_;
    my ($scfg, $id, $name) = find($config, $volid);
    return $plugin->volume_has_feature($scfg, $feature, $id, $name, $snap);
}

sub locked {
    my ($id, $code) = @_;
    return $plugin->cluster_lock_storage($id, 1, undef, $code);
}

sub rename_volume {
    my ($config, $volid, @rest) = @_;
    my ($scfg, $id, $name) = find($config, $volid);
    return locked($id, sub { $plugin->rename_volume($scfg, $id, $name, @rest) });
}

sub vdisk_alloc {
    my ($config, $id, @rest) = @_;
    return locked($id, sub { "$id:" . $plugin->alloc_image($id, $config->{ids}->{$id}, @rest) });
}

sub vdisk_list {
    my ($config, $id, $vmid) = @_;
    return { $id => $plugin->list_images($id, $config->{ids}->{$id}, $vmid, undef, {}) };
}

sub vdisk_create_base {
    my ($id, @rest) = find_by_id(@_);
    return locked($id, sub { "$id:" . $plugin->create_base($id, @rest) });
}

sub vdisk_clone {
    my ($config, $volid, $vmid, $snap) = @_;
    my ($scfg, $id, $name) = find($config, $volid);
    return locked($id, sub { "$id:" . $plugin->clone_image($scfg, $id, $name, $vmid, $snap) });
}

sub vdisk_free {
    my ($id, $scfg, $name) = find_by_id(@_);
    my @bases = map { ($plugin->parse_volname($_->{volid} =~ s/.*://r))[3] // () } @{ $plugin->list_images($id, $scfg) };
    die "$name is in use by linked clones\n" if grep { $_ eq ($plugin->parse_volname($name))[1] } @bases;
    my $worker = locked($id, sub { $plugin->free_image($id, $scfg, $name) });
    $worker->('UPID') if $worker;
    return;
}

for my $method (qw(map_volume unmap_volume)) {
    no strict 'refs';
    *$method = sub { my ($config, $volid, $snap) = @_; return $plugin->$method(find_by_id($config, $volid), $snap) };
}

1;
