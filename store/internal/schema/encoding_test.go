package schema

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/golden"
)

// TestStoredBytes pins the keys and the encoding of every record, with no field set and with all
// fields set. Servers of other releases read and write the same etcd.
func TestStoredBytes(t *testing.T) {
	t.Parallel()
	golden.Text(t, "testdata/records.txt", strings.Join([]string{
		sample[ClusterRecord](t, KeyCluster),
		sample[SingleKeyRecord](t, KeyGrantKeys),
		sample[KeyRingRecord](t, KeyGrantKeys),
		sample[PeriodRecord](t, KeyPeriod),
		sample[WatermarkKeyRecord](t, KeyWatermark),
		sample[ServerRecord](t, PrefixServers),
		sample[IdempotencyRecord](t, PrefixIdem),
		sample[DaemonRecord](t, PrefixDaemons),
		sample[LiveRecord](t, PrefixLive),
		sample[SpaceRecord](t, PrefixSpace),
		sample[OwnerRecord](t, PrefixPools),
		sample[OwnerRecord](t, PrefixAddresses),
		sample[GoneRecord](t, PrefixGone),
		sample[StoppedRecord](t, PrefixStopped),
		sample[LogRecord](t, PrefixLogs),
		sample[LogNameRecord](t, PrefixLogNames),
		sample[WriterRecord](t, PrefixWriters),
		sample[CondemnedRecord](t, CondemnedKey("daemon", "replica")),
		sample[VolumeRecord](t, PrefixVolumes),
		sample[VolumeNameRecord](t, PrefixVolumeNames),
		sample[BlockSizeRecord](t, PrefixBlockSizes),
		sample[PolicyRecord](t, PrefixPolicies),
		sample[ProtectionRecord](t, PrefixProtection),
		sample[LimitsRecord](t, PrefixLimits),
		sample[GrowthRecord](t, PrefixGrowth),
		sample[QuotaRecord](t, PrefixQuotas),
		sample[RotationRecord](t, PrefixRotations),
		sample[VolumeReportRecord](t, PrefixVolumeReports),
		sample[HostsRecord](t, PrefixHosts),
		sample[GatewayRecord](t, GatewayKey("volume", "entry")),
		sample[SnapshotsRecord](t, PrefixSnapshots),
		sample[SnapshotChangesRecord](t, PrefixSnapshotChanges),
		sample[SnapshotTaskRecord](t, SnapshotTaskKey("volume", "task")),
		sample[ProxyRecord](t, PrefixProxies+"daemon"),
		sample[FormerClientsRecord](t, PrefixFormerClients+"name"),
		sample[TransferRecord](t, PrefixTransfers+"transfer"),
		sample[CloneRecord](t, CloneKey("volume", "clone")),
		sample[RetiredRecord](t, PrefixRetired),
		sample[DiskRecord](t, PrefixDisks),
		sample[DiskChangesRecord](t, PrefixDiskChanges),
		sample[CopySetRecord](t, PrefixCopies),
		sample[UnneededRecord](t, UnneededKey("daemon", "copy")),
		sample[Header](t, KeyPlaced),
		sample[TaskRecord](t, PrefixTasks),
		sample[PlannerRecord](t, KeyPlanner),
		sample[JournalRecord](t, PrefixJournal),
		sample[OutageRecord](t, PrefixOutages),
		sample[ActivityRecord](t, PrefixActivity),
		sample[CertificatesRecord](t, PrefixCertificates),
		sample[MaintenanceRecord](t, PrefixMaintenance+"daemon"),
		sample[JobRecord](t, PrefixJobs),
		sample[JobOwnerRecord](t, PrefixJobOwners),
		sample[Header](t, PrefixJobDeadlines),
		sample[JobQueueRecord](t, PrefixJobQueues),
		sample[JobAgentRecord](t, PrefixJobAgents),
		sample[Header](t, KeyRestored),
		sample[Header](t, KeyLastRestore),
		sample[Header](t, KeyLastRoster),
		sample[ReconciledRecord](t, PrefixReconciled),
	}, "\n"))
}

// sample returns the key, an empty record and a full record, a line each. It checks that the full
// record decodes to the same fields, and that a later schema version is refused.
func sample[T Record](t *testing.T, key string) string {
	t.Helper()
	var empty, full T
	fill(reflect.ValueOf(&full).Elem(), new(0))
	value := Encode(full)
	if got, err := Decode[T](key, []byte(value)); err != nil || !reflect.DeepEqual(got, full) {
		t.Errorf("%s: %s decodes to %+v: %v", key, value, got, err)
	}
	if _, err := Decode[T](key, []byte(strings.Replace(value, `{"v":1`, `{"v":9`, 1))); err == nil {
		t.Errorf("%s: schema version 9 is accepted", key)
	}
	return fmt.Sprintf("%s\n%s\n%s\n", key, Encode(empty), value)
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
