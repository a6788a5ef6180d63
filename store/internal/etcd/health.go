package etcd

import (
	"context"
	"slices"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Health is the state of the databases of etcd's members.
type Health struct {
	// NoSpace and Corrupt are etcd's own alarms. With either, etcd refuses writes until an operator
	// has fixed the cause and disarmed the alarm.
	NoSpace, Corrupt bool
	// DBBytes and QuotaBytes are those of the member that is closest to its quota; 0 if unknown.
	DBBytes, QuotaBytes int64
}

// NearlyFull reports whether a database has reached four fifths of its quota.
func (h Health) NearlyFull() bool {
	return h.QuotaBytes > 0 && h.DBBytes >= h.QuotaBytes/5*4
}

// Health asks all members for their status concurrently. It returns false if no member responds.
func (c *Client) Health(ctx context.Context) (Health, bool) {
	ctx, cancel := c.CallContext(ctx)
	defer cancel()
	endpoints := c.client.Endpoints()
	if len(endpoints) == 0 {
		endpoints = []string{""} // an embedded etcd
	}
	answers := make([]*clientv3.StatusResponse, len(endpoints))
	var wg sync.WaitGroup
	for i, e := range endpoints {
		wg.Go(func() { answers[i], _ = c.client.Status(ctx, e) }) // an unreachable member is ignored
	}
	wg.Wait()
	answers = slices.DeleteFunc(answers, func(a *clientv3.StatusResponse) bool { return a == nil })
	return healthOf(answers), len(answers) > 0
}

func healthOf(answers []*clientv3.StatusResponse) Health {
	var h Health
	for _, a := range answers {
		for _, text := range a.Errors {
			h.NoSpace = h.NoSpace || strings.Contains(text, "NOSPACE")
			h.Corrupt = h.Corrupt || strings.Contains(text, "CORRUPT")
		}
		if a.DbSizeQuota > 0 && (h.QuotaBytes == 0 || fraction(a.DbSize, a.DbSizeQuota) > fraction(h.DBBytes, h.QuotaBytes)) {
			h.DBBytes, h.QuotaBytes = a.DbSize, a.DbSizeQuota
		}
	}
	return h
}

func fraction(part, whole int64) float64 { return float64(part) / float64(whole) }
