package store

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/schema"
)

// Policy is a policy for snapshots and backups, with the number of its volumes.
type Policy = protection.Policy

// PolicySettings is a policy as an admin sets it.
type PolicySettings = schedule.Policy

// Protection says how a volume is protected.
type Protection = protection.Protection

// ProtectionChange sets a volume's policies and its group.
type ProtectionChange = protection.Change

// ProtectionReport is what a client has found in a backup target, or done there.
type ProtectionReport = protection.Report

// ProtectionProblem is the cause of an alarm about a volume's protection.
type ProtectionProblem = protection.Problem

// TargetState is what the cluster knows of a volume's backups in one target.
type TargetState = schema.TargetState

// SetPolicy creates or replaces a policy. Errors: ErrInvalid; ErrConflict; ErrUnavailable.
func (s *Store) SetPolicy(ctx context.Context, p PolicySettings) error {
	return s.protection.SetPolicy(ctx, p)
}

// DeletePolicy deletes a policy. Its snapshots and backups stay.
//
// Errors: ErrNotFound; ErrConflict while a volume has the policy; ErrUnavailable.
func (s *Store) DeletePolicy(ctx context.Context, name string) error {
	return s.protection.DeletePolicy(ctx, name)
}

// SetFollowError records why a policy has not made a standby, or with "" that it has made all. Errors: ErrUnavailable.
func (s *Store) SetFollowError(ctx context.Context, policy, text string) error {
	return s.protection.SetFollowError(ctx, policy, text)
}

// SetProtection changes a volume's policies and its group.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict; ErrUnavailable.
func (s *Store) SetProtection(ctx context.Context, idOrName string, c ProtectionChange) error {
	return s.protection.SetProtection(ctx, idOrName, c)
}

// ReportProtection records a volume's newest backup, or its role.
//
// Errors: those of SetProtection; ErrConflict for a role outside of a job that has locked the volume.
func (s *Store) ReportProtection(ctx context.Context, idOrName string, r ProtectionReport) error {
	return s.protection.ReportProtection(ctx, idOrName, r)
}

// Policies returns all policies, sorted by name.
func (v *View) Policies() []Policy { return v.protection.Policies() }

// Targets returns, by the name of each backup target, the IDs of the daemons whose agents have it.
func (v *View) Targets() map[string][]string { return v.jobs.Targets() }

// ProtectionProblems returns the late policies, the damaged backups and the split volumes.
func (v *View) ProtectionProblems(now time.Time) []ProtectionProblem {
	return v.protection.Problems(now)
}

// TargetError says why an agent can't use a backup target, or can only read it.
type TargetError = schema.TargetError

// StandbySource is the volume that a standby has followed last.
type StandbySource = schema.StandbySource

// FollowedPrimary is what the backup that a standby has followed last says of its volume.
type FollowedPrimary = schema.FollowedPrimary

// TargetErrors returns what all agents have reported, sorted by their IDs.
func (v *View) TargetErrors() []TargetError { return v.jobs.TargetErrors() }

// TargetProblems returns a text for each backup target whose errors deserve an alarm. Each begins with the
// word "target" or "policy", and the name.
func (v *View) TargetProblems() []string { return v.protection.TargetProblems() }

// Partners returns, by policy, the series of the volumes that are taken at one moment with a volume.
// guest has the series of all volumes that are backed up with it, by their IDs.
func (v *View) Partners(volumeID string) (byPolicy map[string][]string, guest map[string]string) {
	return v.protection.Partners(volumeID)
}

// Members returns the sorted series of the other volumes of a volume's group; an empty list without a group.
// byTarget has those with a backup in each target.
func (v *View) Members(volumeID string) (all []string, byTarget map[string][]string) {
	return v.protection.Members(volumeID)
}
