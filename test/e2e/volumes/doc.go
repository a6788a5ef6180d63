// Package volumes tests a volume's gateway and life cycle: crashes, hosts, clones, flattens and moves.
package volumes
