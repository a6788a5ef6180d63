// Package backups tests exports, imports and their jobs, also when they are interrupted.
package backups
