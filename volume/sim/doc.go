// Package sim runs the code of a volume's gateway against models of its log and its store, in random worlds with
// crashes.
//
// # What it promises
//
// A world has clients that read and write a small disk at once, and gateways that are killed or fenced at any
// moment. A fenced gateway goes on for a while; a killed one's requests to the store arrive late, or never. Clients are killed, too:
// what they have left behind has happened or never will when the next one begins. Each read is
// checked: it returns what the newest acknowledged write has left, or one that runs at the time. After each open the
// store alone is compared with the log's history up to the LSN that the newest head names. One of the two copies of a checkpoint is
// damaged at times. Before each open, a copy of the store is recovered as if the log was lost: it has to be the disk of some moment, and to keep
// what clones need. Clones of snapshots are made, written and deleted; nothing but their own writes may change them. In the end the disk rests, and the
// store has what it needs and nothing else.
//
// In some worlds, the store is a package volume/copies/mirror with copies of each volume on the disks of agents, which
// run the code of package volume/copies.
// Agents stop, lose their disks or what is on them, are drained, and have objects that rot or vanish without a word. Requests and answers get lost, and requests arrive
// late, also at the control plane, which has the copies on record, is away at times, and is restored to earlier states. After each such
// event, a copy that is registered as complete has all that the newest head needs, except for what has vanished there. An incomplete
// one still has what it had when it was
// complete, each object that is needed is intact in some copy, and none of these is called absent. In the end, what has vanished is
// repaired. A restored etcd may take a fenced gateway for the present one.
//
// Volumes of format 3 stage their larger writes, in both kinds of store. A stage is needed while a record that no head covers names it.
// Stages rot and vanish like other objects, but no scrub finds their damage, which passes to their segments.
//
// Two of five disks are encrypted, and so are some clones of the others. Their master keys are rotated and destroyed
// while gateways come and go, and each gateway gets the wrapped keys from before all rotations.
//
// Most worlds have segments of a few blocks, so that checkpoints, takeovers and full logs are frequent. Others have segments of the size
// that users have.
//
// # What it assumes
//
// The log keeps its promises: replog/sim checks these. A disk fails only while another complete copy of all that it has works, and
// not in the moment in which a gateway has another copy called incomplete. When etcd is restored, each object is intact in some complete copy.
//
// # Concurrency
//
// A world runs in a bubble of testing/synctest, so waits take no time. The order of goroutines is not part of the
// seed: the same seed gives the same faults, in slightly different moments.
package sim
