// Package admission admits the clients of a published volume to its disk.
//
// # What it promises
//
// A request that waits in a dead connection never takes effect after a newer request. No clock is involved:
//
//  1. A client has one connection to the disk. Before a handshake completes, the client's other connection is closed, its unread
//     requests are discarded, and those that have begun have taken effect or never will.
//  2. A handshake completes only after the log's replicas have said that no newer gateway exists. The same holds for each read while another client
//     may write, since that client may be using a newer gateway.
//  3. A roster is confirmed only when the clients that it refuses are drained as in rule 1. Their connections stay, and get errors: a guest can then quit.
//  4. A refused client that may reconnect completes its handshake, and gets errors, too. After a refusal in the handshake it would keep its
//     requests, and repeat them once its machine is admitted.
//  5. A disconnect in order removes a client from the roster only if no guest can be left on its machine; see [client.left].
//  6. Before a client's first write, the roster refuses the dormant clients.
//  7. A client with a mapping is admitted only with that mapping's ID, and only while the roster has that ID. It waits
//     while the mapping is unconfirmed. Its connections never change who is listed: the end of one path says nothing
//     about the host's mounts.
//
// A client that the roster lists reconnects without the control plane.
//
// # What it assumes
//
// The gateway has fenced its predecessor, and has read the first roster after that.
//
// # Concurrency
//
// All methods may be called from any goroutine.
package admission
