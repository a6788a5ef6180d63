package release

// This file lists what exists only so that 0.12.0, the predecessor, runs beside this source. The release that raises
// [Oldest] can delete each item.

const (
	// PredecessorLevel is the level that its API servers announce. They withhold features while a server announces
	// less, or nothing.
	PredecessorLevel = 7
	// downgradingLevel is what they announce with --allow-downgrade. They read the cluster's record nevertheless.
	downgradingLevel = 2
)

// ClientLevel is the client_level that its servers need from agents, gateways and commands. They also read it from the
// records of logs and disks. Programs before [Oldest] send a lower level, by which the servers recognize them.
const ClientLevel = 3
