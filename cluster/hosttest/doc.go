// Package hosttest makes machines for tests: each has a folder as its root, an address on loopback,
// and goroutines in place of systemd's services. Members of etcd are child processes.
package hosttest
