# A stand-in for the module of Proxmox VE. The test writes what a node sees of its cluster to a file.
package PVE::Cluster;

use strict;
use warnings;

use JSON::PP;

my $seen = {};

sub view {
    open my $file, '<', "$main::ROOT/cluster.json" or die "cluster.json: $!\n";
    return decode_json(join '', <$file>);
}

sub cfs_update { return $seen = view() }
sub get_vmlist { return { ids => { map { $_ => { node => $seen->{vms}->{$_}, type => 'qemu' } } keys %{ $seen->{vms} } } } }
sub check_cfs_quorum { return view()->{quorate} ? 1 : $_[0] ? 0 : die "no quorum\n" }

1;
