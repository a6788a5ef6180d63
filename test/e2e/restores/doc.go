// Package restores tests a cluster whose etcd is restored or lost, and the adoption of its volumes.
package restores
