package schema

import (
	"encoding/json"
	"fmt"
)

// Version is the schema version of all values, except for those that have a constant of their own.
const Version = 1

// KeyRingVersion is the schema version of the grant keys. Version 1 had a single key; the first
// change converts the record.
const KeyRingVersion = 2

// ClusterVersion is the lowest schema version of the cluster's record once a server of this release has started.
// Every server reads that record with each request to etcd, so a server that does not know its version stops. Stored
// records may also have the versions 1 to 4, which have the same members. The version never falls.
const ClusterVersion = 5

// RaisedClusterVersion is the schema version of the cluster's record once any record has had a member that the previous
// release would drop or ignore; see view.View.UseRelease.
const RaisedClusterVersion = 6

// Header begins every record. V is the record's schema version.
type Header struct {
	V int `json:"v"`
}

func (v Header) schemaVersion() int { return v.V }

// newestSchema is the highest schema version in which this program reads a record.
func (Header) newestSchema() int { return Version }

// NewHeader returns the header of a new record.
func NewHeader() Header { return Header{V: Version} }

// Record is a value in etcd.
type Record interface {
	schemaVersion() int
	newestSchema() int
}

// Decode decodes a value. It refuses other schema versions, because a server must not misread the record of a later
// release.
func Decode[T Record](key string, value []byte) (T, error) {
	var rec T
	if err := json.Unmarshal(value, &rec); err != nil {
		return rec, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if v := rec.schemaVersion(); v < Version || v > rec.newestSchema() {
		return rec, fmt.Errorf("store: value of %s has schema version %d, this program knows %d: "+
			"use one version of the servers", key, v, rec.newestSchema())
	}
	return rec, nil
}

// Encode returns the JSON of a record. It cannot fail, because records consist of plain types.
func Encode(rec any) string {
	b, err := json.Marshal(rec)
	if err != nil {
		panic(fmt.Sprintf("store: encode %T: %v", rec, err))
	}
	return string(b)
}
