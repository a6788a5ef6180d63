package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

// canOpen returns an error if this host can't use the volume's stores, or reaches too few replicas of its log. A guest that migrates here would wait
// forever with its first write.
func (s *Server) canOpen(ctx context.Context) error {
	v, err := s.c.Find(ctx, s.record.VolumeID)
	if err == nil {
		err = s.noteBlockSize(&v)
	}
	if err != nil {
		return err
	}
	if err := s.c.fetchKeys(ctx, &v, false); err != nil {
		return err
	}
	for i := range v.Stores {
		if err := canUse(ctx, &v, &v.Stores[i]); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	set := apicall.Members(&v.Log)
	answers := make(chan error, len(set))
	for _, r := range set {
		go func() { answers <- canReach(ctx, s.c.API, r.DaemonID) }()
	}
	reached := 0
	for range set {
		failed := <-answers
		if err = cmp.Or(err, failed); failed != nil {
			continue
		}
		if reached++; reached == int(v.Log.AckQuorum) {
			return nil
		}
	}
	return fmt.Errorf("it reaches %d of the log's replicas, and needs %d: %w", reached, v.Log.AckQuorum, err)
}

func canUse(ctx context.Context, v *openapi.Volume, at *openapi.VolumeStore) error {
	if at.URL == apicall.ClusterStore { // a copy that this host can't reach is replaced
		return nil
	}
	store, err := OpenStoreAt(ctx, v, at)
	if err != nil {
		return err
	}
	if where, _ := objects.ParseLocation(at.URL); where.Dir != "" { // the store was opened by this URL
		if err := unix.Access(where.Dir, unix.W_OK); err != nil {
			_ = store.Close() // it was not used
			return fmt.Errorf("its gateway can't write to %s: %w", where.Dir, err)
		}
	}
	return store.Close()
}

func canReach(ctx context.Context, api *openapi.ClientWithResponses, daemon string) error {
	d, err := apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, daemon))
	if err != nil {
		return err
	}
	if d.TCPAddr == "" {
		return fmt.Errorf("daemon %s is down", daemon)
	}
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(d.TCPAddr, strconv.Itoa(int(d.TCPPort))))
	if err != nil {
		return fmt.Errorf("daemon %s: %w", daemon, err)
	}
	return c.Close()
}
