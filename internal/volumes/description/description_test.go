package description

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

const id = "65301523-2bd1-489b-8f9c-ce50d83878e2"

// What is stored must stay readable: this is the text of a volume without further options.
const stored = `{"volume_id":"` + id + `","name":"db","size_bytes":4096,"block_size_bytes":512,` +
	`"cloned_from":{"volume_id":"a","snapshot_id":"b","volume":"base","snapshot":"s"},"owner":"alice","groups":["vms"],` +
	`"initial_format":2,"replicas":1,"ack_quorum":1,"log_capacity_bytes":67108864}` + "\n"

func TestText(t *testing.T) {
	t.Parallel()
	v := openapi.Volume{
		VolumeID: id, Name: "db", SizeBytes: 4096, BlockSizeBytes: 512, InitialFormat: 2,
		ClonedFrom: &openapi.ClonedFrom{VolumeID: "a", SnapshotID: "b", Volume: "base", Snapshot: "s"},
		Log: openapi.Log{
			Owner: "alice", Groups: []string{"vms"}, AckQuorum: 1, CapacityBytes: 64 << 20,
			Replicas: []openapi.Replica{{State: openapi.ReplicaPresent}, {State: openapi.ReplicaLearner}},
		},
	}
	if got := string(Of(&v).Encode()); got != stored {
		t.Errorf("got  %swant %s", got, stored)
	}
	twice := stored[:len(stored)-2] + `,"spec":{"ack_quorum":1,"block_size_bytes":512,"groups":["vms"],` +
		`"log_capacity_bytes":67108864,"owner":"alice","replicas":1}}` // as 0.12.0 has stored it
	for _, text := range []string{stored, twice} {
		d, err := Decode([]byte(text), id)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := d.Specification(), spec.OfVolume(&v); !reflect.DeepEqual(got, want) {
			t.Errorf("%s has the options %+v, want %+v", text, got, want)
		}
	}
	if _, err := Decode([]byte(stored), "another"); err == nil {
		t.Error("the description of another volume is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(stored))
	f.Add([]byte(`{"volume_id":"` + id + `","deleted":true,"later":1}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := Decode(b, id)
		if err != nil {
			return
		}
		if again, err := Decode(d.Encode(), id); err != nil || !bytes.Equal(again.Encode(), d.Encode()) {
			t.Errorf("%q is not read as it is written: %v", d.Encode(), err)
		}
	})
}

func TestOlderVolumeWithoutGroupsHasNoParty(t *testing.T) {
	t.Parallel()
	var d Description
	d.Spec.Together = "vm"
	if got := d.KnownParties(); got == nil || len(*got) > 0 {
		t.Errorf("without groups of clients, the parties are %v, want none", got)
	}
	d.Groups = []string{"gateways"}
	if got := d.KnownParties(); got != nil {
		t.Errorf("with a group of clients, the parties are %v, want them unknown", *got)
	}
}
