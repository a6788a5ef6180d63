// Package datakeys describes the keys that encrypt a volume's blocks. API servers make them, and volumes use them.
// A volume's data keys are concatenated, the oldest first.
package datakeys
