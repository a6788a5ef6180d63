// Package copies tests the copies of volumes on store disks: repair, drain, balance, full disks, and
// volumes in several parts.
package copies
