package release

// This file lists what exists only so that 0.12.0, the predecessor, runs beside this source. The release that raises
// [Oldest] can delete each item. A reader of stored data is no such item: it stays.
//
// For its API servers:
//
//   - The constants below, and client_level in requests and records. The gate in server/gate.go can then read a
//     client's release from its User-Agent, which is graven/VERSION from this release on.
//   - Clients send clone and keeps_clones with an open, and the store records WriterRecord.KeepsClones.
//   - apicall.AsStep adds the header Prefer: graven-step.
//   - apiclient.Volumes.Download sends checked=true, because its default differs.
//   - The calls of apiclient.Optional, for copy_of, as_is, keep_series and ends_until.
//   - All servers must compute the same hashes: VolumeHosts.digest in the store omits fields, and Server.recordVolume
//     fills in the log's capacity.
//   - Agents announce audits and describes with their disks, and name jobkind.Undo, jobkind.Guest and
//     imported.CleanupKind among their kinds of jobs.
//
// For its agents, gateways and commands:
//
//   - server.isStepOf12 takes Prefer: graven-step for a step.
//   - The routes for single settings of a volume, such as its limits and its policy of copies, beside the PATCH.
//   - Reports carry damage as the texts of package damagetext, which it parses.
//   - Servers answer a disk's report with several_disks, and accept upgrades in an open.
//   - A volume's record and its description have initial_format, which store.raiseFormat raises. Its gateways stage
//     writes only then.
//   - Its gateways leave a volume in format 1. So the store refuses to compress such a volume, and package manage has a
//     hint for its snapshots.
//   - manage.Manager.Upgrade asks for at least format 2, because its agents refuse format 3 for a bucket.
//   - A disk above volume.largeDisk begins with a checkpoint, whose encoding its gateways continue.
//   - Servers accept importing in a report, and update each standby on its own while no agent names jobkind.Guest.
//   - For a second site of 0.12.0, a change of roles also leaves the markers .taken and .discarded, and manifests have
//     promoted_at.
//   - A description has some options at its top level instead of in its spec, where its adoption reads them.

// PredecessorLevel is the level that its API servers announce. They withhold features while a server announces less, or
// nothing.
const PredecessorLevel = 7

// DowngradingLevel is what its API servers announce with --allow-downgrade, and so do older ones.
const DowngradingLevel = 2

// ClientLevel is the client_level that its servers need from agents, gateways and commands. They also read it from the
// records of logs and disks. Programs before [Oldest] send a lower level, by which the servers recognize them.
const ClientLevel = 3
