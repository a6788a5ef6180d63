// Package seats decides which hosts are members of etcd. It does no I/O.
//
//  1. A cluster has one member until it has three hosts, because two members tolerate no more
//     failures than one. It has five only on request. It keeps an even number that a removal has left.
//  2. Members are in as many zones as possible, and then in as many racks. A seat moves for that
//     reason only while all members work.
//  3. A new member is a learner first, and gets its vote when all learners are ready or stuck.
//  4. A member that works gives up its seat only when all members that stay are ready voters.
//  5. A member that is down keeps its seat until an operator removes its host.
//  6. A stuck learner keeps its seat only while no other host can take it. A stuck host gets no new seat.
package seats
