package servicecmd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent/publisher"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

const (
	nbdPort                      = "10809"
	defaultGateways, maxGateways = 64, 1024
)

// nbdFlags say how an agent serves published volumes.
type nbdFlags struct {
	listen, advertise, gatewayListen string
	nvme, via                        string
	gateways                         int32
	noDeferral, noStaging            bool
	memory                           ui.Size
}

func (fl *nbdFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.listen, "nbd-listen", "", "`HOST` or HOST:PORT at which to serve published volumes over NBD; the usual port is "+nbdPort+" (default none)")
	f.StringVar(&fl.advertise, "nbd-advertise", "", "`HOST` or HOST:PORT at which NBD clients connect (default that of --nbd-listen, or else the host of --advertise)")
	f.Int32Var(&fl.gateways, "gateways", defaultGateways, "with --nbd-listen: how many gateways of published volumes to run at most, `N`; 0 to be only a proxy")
	f.StringVar(&fl.gatewayListen, "gateway-listen", ":10810-11833", "`PORTS` at which other agents reach these gateways, as [ADDRESS]:PORT[-PORT]; without an address, the one by which this host reaches the daemons")
	f.StringVar(&fl.nvme, nvmeSetting, "", nvmeHelp)
	ui.ViaFlag(f, &fl.via, verbs.Auto, "from the gateways of published volumes")
	ui.NoDeferralFlag(f, &fl.noDeferral)
	ui.NoStagingFlag(f, &fl.noStaging)
	ui.MemoryBudgetFlag(f, &fl.memory)
}

// splitAddress reads HOST or HOST:PORT.
func splitAddress(text, usualPort string) (host, port string) {
	text = strings.TrimSpace(text)
	if host, port, err := net.SplitHostPort(text); err == nil {
		return host, port
	}
	return strings.Trim(text, "[]"), usualPort
}

// nbdHost returns the host at which clients connect, or "".
func (fl *AgentFlags) nbdHost() string {
	for _, address := range []string{fl.nbd.advertise, fl.nbd.listen, fl.Advertise, fl.Listen} {
		if host, _ := splitAddress(address, ""); host != "" && !net.ParseIP(host).IsUnspecified() {
			return host
		}
	}
	return ""
}

func (fl *AgentFlags) checkNBD(a *ui.App) error {
	for flag, address := range map[string]string{"--nbd-listen": fl.nbd.listen, "--nbd-advertise": fl.nbd.advertise} {
		host, port := splitAddress(address, nbdPort)
		_, notPort := strconv.ParseUint(port, 10, 16)
		if _, notNumber := strconv.Atoi(host); notPort != nil || notNumber == nil || strings.ContainsAny(host, "/ ") {
			return fault.Invalidf("%s is %q: must be HOST or HOST:PORT, such as 10.0.0.1:%s", flag, address, nbdPort)
		}
	}
	if err := new(ports.Range).Set(fl.nbd.gatewayListen); err != nil {
		return fault.Invalidf("--gateway-listen is %q: %s", fl.nbd.gatewayListen, err)
	}
	if err := ui.OneOf("via", fl.nbd.via, verbs.Modes()...); err != nil {
		return err
	}
	if err := limits.CheckMemoryBudget(int64(fl.nbd.memory)); err != nil {
		return err
	}
	switch {
	case fl.nbd.gateways < 0 || fl.nbd.gateways > maxGateways:
		return fault.Invalidf("--gateways is %d: must be 0 to %d", fl.nbd.gateways, maxGateways)
	case fl.nbdHost() == "":
		return fault.Invalidf("--nbd-advertise is missing: name the address at which NBD clients reach this host")
	case a.Files.Cert != "" && a.Files.CA == "":
		return fault.Invalidf("--tls-ca is missing: --nbd-listen needs it to verify the certificates of clients")
	}
	return checkExposed("--nbd-listen", net.JoinHostPort(splitAddress(fl.nbd.listen, nbdPort)), a.Files.Cert != "", fl.insecure)
}

// publisher returns the function with which an agent serves published volumes, or nil if it serves none.
func (fl *AgentFlags) publisher(
	a *ui.App, log *slog.Logger, metrics *NVMeMetrics,
) (func(context.Context, string) error, error) {
	if _, err := fl.parseNVMe(fl.nbd.nvme, a.Files.Cert != ""); err != nil || fl.nbd.listen == "" {
		return nil, err
	}
	return func(ctx context.Context, daemonID string) (err error) {
		o := publisher.Options{DaemonID: daemonID, NVMe: fl.followNVMe(a), NVMeCounts: &metrics.counts, Logger: log}
		if o.API, err = a.Client(); err != nil {
			return err
		}
		if a.Files.Cert != "" {
			o.TLS = a.Loaded
		}
		if o.Listener, err = net.Listen("tcp", net.JoinHostPort(splitAddress(fl.nbd.listen, nbdPort))); err != nil {
			return fmt.Errorf("--nbd-listen is %q: %w; choose another address", fl.nbd.listen, err)
		}
		_, port := splitAddress(o.Listener.Addr().String(), "")
		_, port = splitAddress(fl.nbd.advertise, port)
		agent := manage.AgentOptions{DaemonID: daemonID, Stores: fl.jobs.stores, TransferListen: fl.jobs.listen}
		o.Announce = openapi.ProxyAnnouncement{
			Proxy: openapi.Proxy{Address: net.JoinHostPort(fl.nbdHost(), port), TLS: o.TLS != nil}, Gateways: fl.nbd.gateways, Stores: agent.StoreURLs(),
		}
		o.Gateway = func(ctx context.Context, as publisher.Assignment) error {
			order := hostedOrder{Level: fl.level, Via: fl.nbd.via, Spin: fl.spin, NoDeferral: fl.nbd.noDeferral}
			order.Options = manage.HostOptions{
				Agent: agent, VolumeID: as.VolumeID, EntryID: as.EntryID, Socket: as.Socket, Listen: fl.nbd.gatewayListen, TLS: o.TLS != nil,
				PageCache: fl.Store.pageCache, NoStaging: fl.nbd.noStaging, MemoryBudget: int64(fl.nbd.memory),
				Watermark: as.Watermark,
			}
			return runHosted(ctx, a, order)
		}
		log.Info("serving published volumes over NBD", "addr", o.Announce.Proxy.Address)
		return publisher.Run(ctx, o)
	}, fl.checkNBD(a)
}
