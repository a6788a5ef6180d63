// Package testcluster runs a whole cluster within a test's process: etcd, an API server, and three
// agents with volatile pools and store disks. It starts no other process.
package testcluster
