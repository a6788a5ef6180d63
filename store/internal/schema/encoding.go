package schema

import (
	"encoding/json"
	"fmt"
)

// Version is the schema version of all values, except for KeyRingVersion and GuardedVersion.
const Version = 1

// KeyRingVersion is the schema version of the grant keys. Schema 1 had one key; it is converted with
// the first change.
const KeyRingVersion = 2

// GuardedVersion is the schema version of the cluster's record while etcd has records that servers before clonesLevel would mishandle. Every server
// reads that record with each request to etcd, so one that does not know this version stops.
//
// Servers of clonesLevel handle all records well, but don't know the version either. They announce their level even while they can't read the record,
// and it has the first schema version as long as one of them runs.
const GuardedVersion = 2

type Header struct {
	V int `json:"v"`
}

func (v Header) schemaVersion() int { return v.V }

// newestSchema is the highest schema version in which this program reads a record.
func (Header) newestSchema() int { return Version }

func NewHeader() Header { return Header{V: Version} }

// Record is a value in etcd.
type Record interface {
	schemaVersion() int
	newestSchema() int
}

// Decode decodes a value. It refuses other schema versions, because an older server must not
// misread a newer record.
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

// Encode cannot fail: records are made of plain types.
func Encode(rec any) string {
	b, err := json.Marshal(rec)
	if err != nil {
		panic(fmt.Sprintf("store: encode %T: %v", rec, err))
	}
	return string(b)
}
