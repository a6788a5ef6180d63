// Package placement chooses daemons for the replicas of a log. It returns their IDs, or
// the placement rule that too few daemons meet.
//
// # What it promises
//
// No two replicas share a failure domain. Each chosen daemon is up, healthy and not
// draining, is not excluded, has the requested media, transport and labels, and has
// enough free space. If the daemons that meet these rules are in enough failure
// domains, Place always finds a placement.
//
// Place spreads the load. For each replica it draws a few candidates at random, with a
// probability that grows with their free space, and takes the least filled one. So
// concurrent requests choose different daemons, and all daemons fill up evenly. The
// order of the result depends on the seed, so that no daemon is always first.
//
// A request can name daemons that already hold replicas of the log (Beside). Their
// failure domains are then not used again.
//
// A request can also name daemons that it prefers. They are chosen unless they are more than a
// tenth of their capacity fuller than others, or much smaller, so all daemons still fill up evenly.
//
// PlaceDegraded also chooses daemons that are down, but only if there is no placement without them.
//
// A daemon that is marked as avoided is chosen only if there is no placement without such daemons.
//
// A daemon's failure domain is the value of its label "host", "rack" or "zone". In the
// failure domain "daemon", each daemon is separate. A daemon without the label "host"
// counts as a host of its own; agents set this label. A daemon without the label
// "rack" or "zone" is not eligible if that domain is requested (rule
// "failure-domain-label"), because it may be in the same rack as another one.
//
// # What it assumes
//
// The caller keeps the index up to date. A placement is only a proposal: the transaction
// that reserves the space must check it again. The same sequence of index changes,
// request and seed give the same result. The package uses no clock and no I/O.
//
// # Cost
//
// Place takes time in proportion to replicas times log(daemons). It looks at every daemon
// only if the request's rules exclude most of the free space, or if there is no
// placement.
//
// # Concurrency
//
// Index is safe for concurrent use. Place calls run concurrently; Put and Delete wait for
// them.
//
// # On the wire
//
// Nothing.
package placement
