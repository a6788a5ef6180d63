package schema

// The tables of limits and quotas, and their prefixes.
const (
	TableLimits  = "limits"
	TableQuotas  = "quotas"
	TableGrowth  = "growth"
	PrefixLimits = Prefix + TableLimits + "/"
	PrefixQuotas = Prefix + TableQuotas + "/"
	PrefixGrowth = Prefix + TableGrowth + "/"
)

// VolumeLimits are the limits on a volume's clients. Zero is no limit, and the default burst.
type VolumeLimits struct {
	IOPS           int64   `json:"iops,omitempty"`
	BytesPerSecond int64   `json:"bytes_per_second,omitempty"`
	BurstSeconds   float64 `json:"burst_seconds,omitempty"`
	// Locked lets only admins change the limits.
	Locked bool `json:"locked,omitempty"`
}

// LimitsRecord has a volume's limits.
type LimitsRecord struct {
	Header
	VolumeLimits
}

// QuotaAmount is a number of volumes, and the sum of their sizes.
type QuotaAmount struct {
	SizeBytes int64 `json:"size_bytes,omitempty"`
	Volumes   int64 `json:"volumes,omitempty"`
	// LogBytes is the sum of the capacities of all logs, with or without a volume.
	LogBytes int64 `json:"log_bytes,omitempty"`
}

// QuotaRecord has the bounds of an owner or a group. Zero is no bound.
type QuotaRecord struct {
	Header
	QuotaAmount
}

// GrowthRecord is a size that the writer of an epoch may give its volume.
type GrowthRecord struct {
	Header
	SizeBytes int64  `json:"size_bytes"`
	Epoch     uint64 `json:"epoch"`
}
