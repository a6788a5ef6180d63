package etcd

import (
	"log/slog"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The outcome of a write whose response was lost is known from its unique key, even if another
// client has overwritten its other keys since.
func TestOutcomeOfLostWrite(t *testing.T) {
	t.Parallel()
	e, err := StartEmbedded(t.Context(), t.TempDir(), EmbeddedOptions{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	txn := func(ops ...clientv3.Op) *clientv3.TxnResponse {
		t.Helper()
		resp, err := e.Client.Txn(t.Context()).Then(ops...).Commit()
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	ops := []clientv3.Op{clientv3.OpPut("space", "7"), clientv3.OpPut("journal/1", "reserved")}
	check := func(when, uniquePrefix string, want int64, wantCertain bool) {
		t.Helper()
		got, certain := writeOutcome(ops, txn(clientv3.OpGet("space"), clientv3.OpGet("journal/1")), uniquePrefix)
		if got != want || certain != wantCertain {
			t.Errorf("%s: revision %d, certain %t; want %d, %t", when, got, certain, want, wantCertain)
		}
	}
	check("before the write", "journal/", 0, true)
	rev := txn(ops...).Header.Revision
	check("after the write, without a unique key", "", rev, true)
	txn(clientv3.OpPut("space", "8"))
	check("after another write", "journal/", rev, true)
	check("after another write, without a unique key", "", 0, false)
}
