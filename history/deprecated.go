// Package history keeps a released import path working until the next major version.
//
// Deprecated: Import github.com/gravenio/graven/store/history instead.
package history

import (
	"time"

	"github.com/gravenio/graven/store/history"
)

// Activity is [history.Activity].
type Activity = history.Activity

// Point is [history.Point].
type Point = history.Point

// Table is [history.Table].
type Table = history.Table

// The constants of store/history.
const (
	Steps   = history.Steps
	MaxLogs = history.MaxLogs
)

// NewTable calls [history.NewTable].
func NewTable(step time.Duration, begun time.Time) *Table {
	return history.NewTable(step, begun)
}
