// Package ports is a range of TCP ports, of which a gateway takes one for a live migration.
package ports
