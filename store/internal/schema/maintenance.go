package schema

import "time"

// The table of MaintenanceRecord, and the prefix to which a daemon's ID is appended.
const (
	TableMaintenance  = "maintenance"
	PrefixMaintenance = Prefix + TableMaintenance + "/"
)

// MaintenanceRecord says that a daemon is in maintenance.
type MaintenanceRecord struct {
	Header
	Until time.Time `json:"until"`
}
