package store

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/golden"
)

// TestStoredBytes pins the keys and the encoding of every record, with no field set and with all
// fields set. Servers of other releases read and write the same etcd.
func TestStoredBytes(t *testing.T) {
	t.Parallel()
	golden.Text(t, "testdata/records.txt", strings.Join([]string{
		sample[clusterRecord](t, keyCluster),
		sample[keyRecord](t, keyGrantKey),
		sample[keyRing](t, keyGrantKey),
		sample[periodRecord](t, keyPeriod),
		sample[markKeyRecord](t, keyMarks),
		sample[serverRecord](t, prefixServers),
		sample[idemRecord](t, prefixIdem),
		sample[daemonRecord](t, prefixDaemons),
		sample[liveRecord](t, prefixLive),
		sample[spaceRecord](t, prefixSpace),
		sample[ownerRecord](t, prefixPools),
		sample[ownerRecord](t, prefixAddresses),
		sample[goneRecord](t, prefixGone),
		sample[stoppedRecord](t, prefixStopped),
		sample[logRecord](t, prefixLogs),
		sample[nameRecord](t, prefixNames),
		sample[writerRecord](t, prefixWriters),
		sample[condemnedRecord](t, condemnedKey("daemon", "replica")),
		sample[volumeRecord](t, prefixVolumes),
		sample[volumeNameRecord](t, prefixVolumeNames),
		sample[blockSizeRecord](t, prefixBlockSizes),
		sample[volumeReportRecord](t, prefixVolumeReports),
		sample[hostsRecord](t, prefixHosts),
		sample[gatewayRecord](t, gatewayKey("volume", "entry")),
		sample[snapshotsRecord](t, prefixSnapshots),
		sample[snapshotChanges](t, prefixSnapshotChanges),
		sample[snapshotTaskRecord](t, snapshotTaskKey("volume", "task")),
		sample[cloneRecord](t, cloneKey("volume", "clone")),
		sample[retiredRecord](t, prefixRetired),
		sample[diskRecord](t, prefixStores),
		sample[copySetRecord](t, prefixCopies),
		sample[unneededRecord](t, unneededKey("daemon", "copy")),
		sample[version](t, keyPlaced),
		sample[taskRecord](t, prefixTasks),
		sample[plannerRecord](t, keyPlanner),
		sample[journalRecord](t, prefixEvents),
		sample[outageRecord](t, prefixOutages),
		sample[activityRecord](t, prefixActivity),
	}, "\n"))
}

// sample returns the key, an empty record and a full record, a line each. It checks that the full
// record decodes to the same fields, and that a later schema version is refused.
func sample[T versioned](t *testing.T, key string) string {
	t.Helper()
	var empty, full T
	fill(reflect.ValueOf(&full).Elem(), new(0))
	value := encode(full)
	if got, err := decode[T](key, []byte(value)); err != nil || !reflect.DeepEqual(got, full) {
		t.Errorf("%s: %s decodes to %+v: %v", key, value, got, err)
	}
	if _, err := decode[T](key, []byte(strings.Replace(value, `{"v":1`, `{"v":9`, 1))); err == nil {
		t.Errorf("%s: schema version 9 is accepted", key)
	}
	return fmt.Sprintf("%s\n%s\n%s\n", key, encode(empty), value)
}

// fill numbers all stored fields in their order, from 1, which is also the schema version.
func fill(v reflect.Value, last *int) {
	switch t := v.Type(); {
	case t == reflect.TypeFor[time.Time]():
		*last++
		v.Set(reflect.ValueOf(time.Unix(int64(*last), 0).UTC()))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			// Packed is an encoding of another field.
			if f := t.Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" && f.Name != "Packed" {
				fill(v.Field(i), last)
			}
		}
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), last)
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		*last++
		v.SetBytes(fmt.Append(nil, *last)) // also valid JSON
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0), last)
	case t.Kind() == reflect.Array:
		fill(v.Index(0), last)
	case t.Kind() == reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		fill(key, last)
		fill(value, last)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		*last++
		v.SetString(fmt.Sprint("s", *last))
	default:
		*last++
		v.Set(reflect.ValueOf(*last).Convert(t))
	}
}
