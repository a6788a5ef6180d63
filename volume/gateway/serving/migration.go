package serving

// # Live migration
//
// During a live migration, QEMU runs on two hosts, and both processes have the disk open. Neither
// tells its gateway when the guest switches over. A log has only one writer, so the source keeps
// the log for as long as possible, and the target takes it when the guest first writes there.
//
// Four packages take part:
//
//	internal/volumes/hostlist  decides, without I/O, how the host list changes and what a gateway does next
//	volume/gateway/control   reads and changes the list through the control plane
//	volume/gateway/serving   carries out each step (turn.go), and routes the requests (route.go)
//	volume/gateway/internal/relay     carries the target's reads to the source (pair.go starts its server)
//
// # Invariants
//
//   - Only a listed host opens the log. The list has the source first, and the target second.
//   - The log's replicas exclude a second writer; the list does not. Opening the log fences the
//     previous writer, however late that gateway learns of the new list.
//   - The target's open for a write removes the source from the list, in the same etcd transaction.
//     So the source can't take the log back once the guest has written on the target.
//   - Until that write, the source can always continue. A failed migration needs no undo.
//   - Only reads are relayed. Before the source answers a relayed read, the replicas confirm that
//     the source is not fenced, so the target never gets stale data.
//   - A request without a route waits. A request that fails because its volume has ended is
//     repeated on the next route, so the guest sees a delay instead of an error.
//   - A client that was left behind is refused for as long as its process runs, because its caches
//     hold an older disk.
//
// # Steps
//
//  1. `graven volume join` appends the target to the list.
//  2. Each gateway announces the digest of its key through the control plane. When the source sees
//     the target's announcement, it starts the relay server and announces the address. It also runs
//     Volume.Lighten, so that the target's open has little to read.
//  3. QEMU connects on the target. Gateway.probe checks that this host could open the volume, and
//     tries a relayed read. If either fails, the gateway refuses QEMU, and the migration fails
//     while the guest still runs on the source.
//  4. The target relays reads. The source serves reads and writes as before.
//  5. The guest resumes on the target, and writes. The write waits while the target opens the log
//     (hostlist.MoveHere). Reads use the relay until the source is fenced.
//  6. The source closes its volume, and leaves its clients behind. It keeps their connections, and
//     still answers FLUSH, so that QEMU can exit.
//
// If no gateway has the log in step 4, the target opens the log for its reads, but stays second in
// the list (hostlist.ServeReads). The guest may still run on the source, whose next gateway takes
// the log back.
//
// # Rejected alternatives
//
//   - Relaying writes would avoid the wait in step 5. But a relayed write that is delayed in the
//     network could arrive after a newer write to the same block, and undo it.
//   - An explicit hand-over would take the open off the guest's first write. Proxmox VE and libvirt
//     have no hook between the two QEMU processes that could request it.
//   - With only the log's lease and no list, two gateways would take the volume from each other at
//     each restart.
//
// docs/internals/design.md has these decisions, under "A volume has a list of hosts, which gateways
// obey" and "In a live migration, the target reads through the source, and its first write moves
// the volume". docs/volumes/migration.md has the operator's procedure.
