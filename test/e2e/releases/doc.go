// Package releases tests this source with earlier releases: their data, their command lines, rolling
// upgrades and downgrades.
package releases
