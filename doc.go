// Package graven uses the block volumes and the replicated logs of a cluster: the cluster that
// `graven dev` runs on this machine, or the cluster that [Config] names.
//
// A volume is a disk whose writes are durable when they return:
//
//	c, err := graven.Connect(graven.Config{})
//	...
//	err = c.CreateVolume(ctx, "v1", 10<<30)
//	...
//	v, err := c.OpenVolume(ctx, "v1")
//	...
//	defer v.Close()
//	_, err = v.WriteAt(block, 4096)
//
// A log is a sequence of records. `graven log create l1` makes a log:
//
//	l, err := graven.Open(ctx, graven.Config{}, "l1")
//	...
//	defer l.Close()
//	lsn, err := l.Append(ctx, []byte("hello"))
//
// # What it promises
//
// When [Log.Append] returns nil, an ack quorum of the log's replicas has persisted the record, and every later reader finds it,
// in order and without holes, as long as fewer replicas than the ack quorum are lost. A log has one writer at a time: another one
// is refused, or, with Config.Takeover, fences the first.
//
// A [Volume] has the same promise for each WriteAt that returns nil. A program that has a volume
// open is its gateway, and is fenced like any gateway.
//
// # What it assumes
//
// The clock is used for timeouts only. The program has memory for the whole ring of each log that it opens,
// 256 MiB for a volume unless the volume was created with another capacity.
//
// # Concurrency
//
// A [Cluster], a [Log], a Volume and a [Snapshot] may be used from any number of goroutines. Writes that
// run at the same time share their syncs.
//
// # On the wire
//
// See packages openapi (the control plane) and rdmaio (the daemons). Package volume/manage
// has the operations on volumes that this package leaves out.
package graven
