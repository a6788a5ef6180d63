// Package csi is Graven's driver for Kubernetes, by the Container Storage Interface.
//
// # What it promises
//
// Each call can be repeated after a crash at any step: the driver keeps no state. A call goes on when its caller gives up, and another one for the same
// volume gets ABORTED meanwhile.
//
// A volume is published to a node when a command has pinned it to that host. Unpublishing fences that host, if enough replicas answer. Publishing takes
// the volume from any host to which it is not published, and the gateway that opens it fences the old one in any case. A raw disk for several nodes is on two
// during a live migration; the first write on the second fences the first. With the parameter shared, an agent runs its gateway instead, and
// all its nodes write. Publishing then admits a node, and unpublishing evicts a node that has not disconnected.
//
// A file system for several nodes is a share: a pod exports it by NFS, and has the volume under a second ID.
// Publishing a share starts that pod, and unpublishing it from the last node stops the pod.
//
// Snapshots outlast their volume: that gets another name, and is deleted with the last one.
//
// Gateways and agents do the work on volumes, as jobs. The controller does it if a job has no other owner, or if the cluster has no jobs.
// Likewise, the controller reads changed blocks from the store only if the API can't list them.
//
// The snapshots of a group snapshot are crash-consistent together. A call deletes the part of a group that an earlier call has left.
//
// A [Node] formats a disk only if it begins with zeroes, or if its own mkfs was interrupted. It mounts only in
// folders that kubelet has made.
//
// # What it assumes
//
// Gateways and disks are services of the nodes or of a pod, and gateways know their host by the name in the node's ID.
//
// # Concurrency
//
// One [Controller] gets calls at a time, as the sidecars' elections see to. Its methods, and those of a Node, run concurrently.
//
// # On the wire
//
// gRPC on a unix socket. A volume's ID is its name; a snapshot's is the volume's UUID, "@" and its name; a group snapshot's is the name of its snapshots; a node's is "host/" and its host's name.
package csi
