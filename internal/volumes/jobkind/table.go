package jobkind

// table is read-only. The kinds that create a volume call deleteVolume if they fail. The second owner of a group's
// snapshot calls deleteSnapshot for the first owner's snapshots. A check calls createSnapshot to hear from a gateway.
var table = []Kind{
	{
		Name: "create", Needs: "size_bytes", Takes: "store",
		Does:    "creates an empty volume, in the default store or in `store`",
		Calls:   "deleteVolume",
		Creates: true, TakesSpec: true,
	},
	{
		Name: "clone", Needs: "from", Takes: "size_bytes",
		Does:    "creates a volume that shares the data of a snapshot",
		Calls:   "deleteVolume resizeVolume reserveGrowth",
		Creates: true, TakesSpec: true,
	},
	{
		Name: "snapshot", Needs: "snapshot", Takes: "deadline_seconds",
		Does:  "takes a [snapshot](../volumes/snapshots.md)",
		Calls: "createSnapshot deleteSnapshot reportProtection",
		Group: true, Served: true, ByTask: true, Opens: true,
	},
	{
		Name: "delete_snapshot", Needs: "snapshot",
		Does:   "deletes a snapshot",
		Calls:  "deleteSnapshot",
		Served: true, ByTask: true, Opens: true,
	},
	{
		Name: "rollback", Needs: "snapshot",
		Does:  "discards all writes since the snapshot",
		Group: true, Exclusive: true, OnPrimary: true, Opens: true,
	},
	{
		Name: "grow", Needs: "size_bytes", Takes: "reconnect",
		Does:      "[enlarges the disk](../volumes/resize.md)",
		Calls:     "resizeVolume reserveGrowth",
		OnPrimary: true, Served: true, ByTask: true, Opens: true,
	},
	{
		Name: "shrink", Needs: "size_bytes",
		Does:      "discards the end of the disk",
		Exclusive: true, OnPrimary: true, Opens: true,
	},
	{
		Name: "flatten", Takes: "bytes_per_second",
		Does:       "makes a clone independent of its origin",
		Calls:      "unwrapVolumeKeys",
		Background: true, Slow: true, Stoppable: true, Served: true, Opens: true,
	},
	{
		Name: "compact", Takes: "unhurried",
		Does:       "[compresses](../volumes/compression.md) or expands all data now, and collects garbage",
		Background: true, Slow: true, Stoppable: true, Served: true, Opens: true,
	},
	{
		Name: "move", Needs: "store", Takes: "bytes_per_second",
		Does:       "moves the data to [another store](../volumes/stores.md)",
		Calls:      "moveVolume",
		Background: true, Slow: true, Served: true, ByTask: true,
	},
	{
		Name: "import", Needs: "upload", Takes: "size_bytes store",
		Does:      "writes an image to the disk; only an [upload](content.md) creates this job",
		Calls:     "deleteVolume unwrapVolumeKeys reserveGrowth",
		TakesSpec: true, Exclusive: true, Slow: true, Once: true, OnPrimary: true,
	},
	{
		Name:       "check",
		Does:       "reads all objects, and lists the damaged objects in `result`",
		Calls:      "createSnapshot",
		Background: true, Slow: true, Stoppable: true, Served: true, Beside: true, Opens: true,
	},
	{
		Name: "rewrap", Needs: "master_key",
		Does:   "wraps the keys of an [encrypted volume](../volumes/encryption.md) with another master key",
		Calls:  "rewrapVolumeKeys",
		Served: true, Opens: true,
	},
	{
		Name: "reconfigure", Takes: "replicas ack_quorum log_capacity_bytes placement",
		Does:   "[changes the volume's log](../volumes/redundancy.md); `placement` replaces all rules",
		Calls:  "replaceVolumeLog",
		Served: true, Opens: true,
	},
	{
		Name: "upgrade", Takes: "format_version",
		Does:      "gives the volume format 2, or 3 with `format_version`",
		Exclusive: true, Opens: true,
	},
	{
		Name: "recover", Takes: "new_log confirms",
		Does: "reports what a recovery would lose; a second job accepts the losses with `confirms`, " +
			"and needs `new_log` if they include `log`",
		Calls:     "replaceVolumeLog",
		Exclusive: true,
	},
	{
		Name: "delete", Takes: "with_snapshots keep_objects",
		Does:      "deletes the volume; `with_snapshots` is needed if the volume has snapshots",
		Calls:     "deleteVolume retireVolume",
		Exclusive: true,
	},
	{
		Name: "backup", Needs: "target", Takes: "snapshot take_over",
		Does:       "writes a [backup](../volumes/backup.md) of a new snapshot, or of `snapshot`",
		Calls:      "unwrapVolumeKeys createSnapshot reportProtection",
		Background: true, Slow: true, Stoppable: true, OnPrimary: true, Beside: true, HasTarget: true, Apart: true,
	},
	{
		Name: "restore", Needs: "target backup", Takes: "standby keep_series ends_until without store skip_damage",
		Does:    "creates a volume from a backup",
		Calls:   "deleteVolume unwrapVolumeKeys reserveGrowth setProtection reportProtection",
		Creates: true, TakesSpec: true, Exclusive: true, Slow: true, Stoppable: true, Undoes: true, HasTarget: true,
	},
	{
		Name: "restore_in_place", Needs: "target backup", Takes: "skip_damage",
		Does:      "takes a snapshot, and then makes the disk equal a backup",
		Calls:     "unwrapVolumeKeys reserveGrowth createSnapshot reportProtection",
		Exclusive: true, Slow: true, Stoppable: true, Undoes: true, OnPrimary: true, HasTarget: true,
	},
	{
		Name: "verify", Needs: "target", Takes: "snapshot",
		Does:       "reads backups, also those of a deleted volume",
		Calls:      "reportProtection",
		Background: true, Slow: true, Stoppable: true, HasTarget: true, Apart: true, InTarget: true,
	},
	{
		Name: "delete_backup", Needs: "target", Takes: "snapshot all",
		Does:       "deletes the backup of `snapshot`, or `all` backups",
		Calls:      "reportProtection",
		Background: true, Slow: true, Stoppable: true, HasTarget: true, Apart: true, InTarget: true,
	},
	{
		Name: "follow", Needs: "target",
		Does:  "updates [standbys](../volumes/second-site.md) to their newest common moment",
		Calls: "unwrapVolumeKeys reserveGrowth reportProtection setProtection",
		Group: true, Exclusive: true, Stoppable: true, HasTarget: true,
	},
	{
		Name: "demote", Takes: "target discard",
		Does:  "makes the disks of a guest standbys",
		Calls: "unwrapVolumeKeys reserveGrowth reportProtection",
		Group: true, Exclusive: true, HasTarget: true,
	},
	{
		Name: "promote", Takes: "target force as_is max_step_back_seconds of_cluster",
		Does:  "makes the standbys of a guest primaries",
		Calls: "unwrapVolumeKeys reserveGrowth reportProtection setProtection",
		Group: true, Exclusive: true, HasTarget: true,
	},
}
