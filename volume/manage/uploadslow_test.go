package manage_test

import (
	"context"
	"testing"
	"time"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/manage"
)

// zeroingDaemons answer no writer before a time, as while they zero the replicas of a new log.
type zeroingDaemons struct {
	*graven.Daemons
	until time.Time
}

func (d zeroingDaemons) Options(o replog.Options) replog.Options {
	o = d.Daemons.Options(o)
	dial := o.Dial
	o.Dial = func(ctx context.Context, to string, h rdmaio.Hello, e rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
		if err := wait.Sleep(ctx, time.Until(d.until)); err != nil {
			return nil, rdmaio.Welcome{}, err
		}
		return dial(ctx, to, h, e)
	}
	return o
}

func TestUploadWaitsForANewLog(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("waits longer than the owners of other jobs do")
	}
	o := inFolder(t, 8192)
	d := newDisk(t, o)
	c := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(t)
	defer c.Close()
	slow := zeroingDaemons{c.Daemons, time.Now().Add(13 * time.Second)}
	m := get(manage.New(manage.Options{API: c.API(), Daemons: slow, Hostname: "h3"}))(t)
	defer wait.Background(t.Context(), func(ctx context.Context) {
		agent := manage.AgentOptions{DaemonID: "d1", Stores: []string{o.Store}, TransferListen: "127.0.0.1:0"}
		if err := m.TakeJobs(ctx, agent); err != nil {
			t.Error(err)
		}
	})()
	get(d.upload(filled(4, 8192), apiclient.UploadOptions{}))(t)
	d.want(4, 0, 8192)
}
