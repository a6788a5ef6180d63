package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

func newCSIController(a *app) *cobra.Command {
	var fl csiFlags
	var lostAfter time.Duration
	cmd := &cobra.Command{
		Use:   "controller",
		Short: "Make and publish volumes and snapshots for Kubernetes",
		Long: `Create volumes and snapshots for Kubernetes, and publish them to nodes. This
process must reach the API, the agents and the volumes' stores. It keeps no
state.

With --lost-after, it marks a node as out of service when neither Kubernetes nor
Graven can reach the node, so that its pods start elsewhere. It does not mark a
node that has volumes of other drivers.`,
		Example: `  graven csi controller --endpoint /csi/csi.sock --lost-after 1m`,
		Args:    exactly(),
	}
	fl.register(cmd.Flags())
	durationVar(cmd.Flags(), &lostAfter, "lost-after", 0, "mark a node as out of service that is unreachable for this time; 0 for never")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, err := newLogger(a.logTo(), "info")
		if err != nil {
			return err
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		c := &csi.Controller{API: api, Cluster: fl.cluster, MaxSize: format.MaxSize, Run: volumeCommands(cmd.Root().PersistentFlags())}
		c.Changes = func(ctx context.Context, id, older, newer string, from uint64, f func(off, n uint64) error) error {
			return a.changes(ctx, api, id, older, newer, from, f)
		}
		c.Fence = func(ctx context.Context, v *openapi.Volume, host, entry string) error {
			err := a.fence(ctx, api, v, host, entry)
			if lacksReplicas(err) || errors.Is(err, context.DeadlineExceeded) { // else a volume whose log is lost could never be deleted
				log.Warn("the node is not fenced until the next one opens the volume", "volume", v.Name, "err", err)
				return nil
			}
			return err
		}
		if lostAfter > 0 {
			l := &csi.LostNodes{Controller: c, After: lostAfter, Logger: log}
			if err := inPod(l); err != nil {
				return withHint(fmt.Errorf("--lost-after: %w", err), "it needs a pod with a service account")
			}
			defer runAside(cmd.Context(), l.Run)()
		}
		return a.serveCSI(cmd.Context(), fl, csi.Options{Logger: log, Controller: c})
	}
	return cmd
}

// volumeCommands returns a function that runs commands of `graven volume` in this process, with the same global flags.
func volumeCommands(global *pflag.FlagSet) func(context.Context, ...string) error {
	var flags []string
	global.VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			flags = append(flags, "--"+f.Name+"="+f.Value.String())
		}
	})
	return func(ctx context.Context, args ...string) error {
		root := newRoot(&app{streams: streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard}})
		root.SetArgs(append(append([]string{"volume"}, args...), flags...))
		err := root.ExecuteContext(ctx)
		if exitStatus(err) == exitUsage {
			return fmt.Errorf("%w: %w", csi.ErrInvalid, err)
		}
		return err
	}
}

// fenceTime is how long fence waits for replicas.
const fenceTime = 20 * time.Second

// fence opens and closes a volume's log in the name of a host's entry.
func (a *app) fence(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume, host, entry string) error {
	ctx, cancel := context.WithTimeout(ctx, fenceTime)
	defer cancel()
	daemons, err := a.reach(way{via: string(verbs.TCP)})
	if err != nil {
		return err
	}
	r := replog.OpenRequest{Log: v.Log.Name, Volume: true, Clone: v.ClonedFrom != nil, Host: host, HostEntry: entry}
	w, err := a.openLog(ctx, logOpenOf(api, daemons, "csi controller", r, replog.Options{ReplaceAfter: -1}))
	if err != nil {
		return err
	}
	settle(ctx, w)
	return w.Close()
}

// inPod finds the API of Kubernetes as it is given to each pod.
func inPod(l *csi.LostNodes) error {
	const account = "/var/run/secrets/kubernetes.io/serviceaccount/"
	authority, err := os.ReadFile(account + "ca.crt")
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	l.Kubernetes = "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	l.HTTP = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}}
	l.Token = func() (string, error) { // it is renewed
		token, err := os.ReadFile(account + "token")
		return strings.TrimSpace(string(token)), err
	}
	return nil
}

// compareTime is how long changes waits for a checkpoint that has the snapshots.
const compareTime = 2 * time.Minute

// changes compares two snapshots in the store. It goes on with the newest checkpoint when the gateway has freed pages of an older one.
func (a *app) changes(ctx context.Context, api *openapi.ClientWithResponses, id, older, newer string, from uint64, f func(off, n uint64) error) error {
	for begun := time.Now(); ; {
		err := a.compareStored(ctx, api, id, older, newer, from, func(off, n uint64) error {
			from, begun = off+n, time.Now()
			return f(off, n)
		})
		if !errors.Is(err, volume.ErrNoSnapshot) && !errors.Is(err, volume.ErrDamaged) || time.Since(begun) > compareTime {
			return err
		}
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

func (a *app) compareStored(ctx context.Context, api *openapi.ClientWithResponses, id, older, newer string, from uint64, f func(off, n uint64) error) error {
	v, err := findVolume(ctx, api, id)
	if err != nil {
		return err
	}
	store, err := a.openStore(ctx, api, &v)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }() // nothing was written
	volumeID, _ := format.ParseID(id)
	recorded := ""
	if v.Report != nil {
		recorded = v.Report.Checkpoint
	}
	c, err := volume.Compare(ctx, store, volumeID, recorded, older, newer)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Ranges(ctx, from, f)
}
