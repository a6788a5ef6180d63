package hostcmd

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/words"
)

// minPool is the smallest pool that has room for the log of a volume.
const minPool = 512 << 20

// setupFlags are the flags of init and join.
type setupFlags struct {
	address, pool, media string
	labels, storeDirs    []string
	poolSize             ui.Size
	thin, noStore        bool
}

func (fl *setupFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.address, "address", "", "IP `ADDRESS` at which the other hosts reach this host (default its only address)")
	f.StringArrayVar(&fl.storeDirs, "store-dir", nil, "empty `FOLDER` at which a disk for volumes is mounted; repeat it for each disk (default a folder in "+machine.AgentDir+")")
	f.BoolVar(&fl.noStore, "no-store", false, "keep no copies of volumes on this host, only log replicas")
	f.StringArrayVar(&fl.labels, ui.LabelName, nil, "label of the host, `KEY=VALUE`; repeatable; rack and zone are failure domains")
	f.Var(&fl.poolSize, "pool-size", "size of the pool for log replicas (default a quarter of the free space, at most 64GiB)")
	f.StringVar(&fl.pool, "pool", "", "`PATH` of a pool that graven pool format has made, such as a device (default a file in "+machine.AgentDir+")")
	f.StringVar(&fl.media, "media", "", "`MEDIUM` of --pool: file or pmem (default file)")
	f.BoolVar(&fl.thin, "thin", false, "make the pool thin, permanently: only open logs take their space")
}

func (fl *setupFlags) setup(ctx context.Context, a *ui.App) (s manager.Setup, err error) {
	s.ChooseAddress = func() (netip.Addr, error) {
		all, err := machine.Addresses()
		if err != nil {
			return netip.Addr{}, err
		}
		return chooseAddress(ctx, a, all, ui.IsTerminal(a.In))
	}
	if fl.address != "" {
		if s.Address, err = parseAddress(fl.address); err != nil {
			return s, err
		}
	}
	switch {
	case fl.noStore && len(fl.storeDirs) > 0:
		return s, fault.Invalidf("--no-store and --store-dir exclude each other")
	case fl.media != "" && fl.media != "file" && fl.media != "pmem":
		return s, fault.Invalidf("--media is %q: must be file or pmem", fl.media)
	case fl.media == "pmem" && fl.pool == "":
		return s, fault.Invalidf("--pool is missing: name the pool in persistent memory")
	case fl.poolSize != 0 && fl.poolSize < minPool:
		return s, fault.Invalidf("--pool-size is %s: must be at least %s", words.Size(int64(fl.poolSize)), words.Size(minPool))
	}
	s.Agent = machine.Agent{NoStore: fl.noStore, Media: fl.media, PoolBytes: int64(fl.poolSize), Thin: fl.thin}
	if fl.pool != "" {
		if s.Agent.Pool, err = filepath.Abs(fl.pool); err != nil {
			return s, err
		}
	}
	for dir := range strings.SplitSeq(strings.Join(fl.storeDirs, ","), ",") {
		if dir = textfile.Word(dir); dir != "" {
			if dir, err = filepath.Abs(dir); err != nil {
				return s, err
			}
			s.Agent.StoreDirs = append(s.Agent.StoreDirs, dir)
		}
	}
	s.Agent.Labels, err = labels.Parse(fl.labels)
	return s, err
}

// parseAddress also takes an address as `ip address` prints it.
func parseAddress(text string) (netip.Addr, error) {
	bare, _, _ := strings.Cut(textfile.Word(text), "/")
	address, err := netip.ParseAddr(strings.Trim(bare, "[]"))
	if err != nil || address.IsUnspecified() || address.Zone() != "" {
		return netip.Addr{}, fault.Invalidf("--address is %q: must be one IP address of this host, without a port, such as 10.0.0.1", text)
	}
	return address.Unmap(), nil
}

// chooseAddress returns the host's only address, or else asks.
func chooseAddress(ctx context.Context, a *ui.App, all []machine.Address, mayAsk bool) (netip.Addr, error) {
	var texts []string
	for _, one := range all {
		texts = append(texts, fmt.Sprintf("%s (%s)", one.Addr, one.Interface))
	}
	switch {
	case len(all) == 0:
		return netip.Addr{}, fault.WithHint(fault.Invalidf("this host has no address at which other hosts could reach it"), "configure the network, or name an address with --address")
	case len(all) == 1:
		return all[0].Addr, nil
	case !mayAsk:
		return netip.Addr{}, fault.WithHint(fault.Invalidf("this host has several addresses: %s", words.List(texts)), "name the one for the cluster's traffic with --address")
	}
	ui.Note(a.Err, "This host has several addresses:")
	for i, text := range texts {
		ui.Note(a.Err, "  %d  %s", i+1, text)
	}
	answer, ok := (&ui.Question{In: a.In, Out: a.Err}).Ask(ctx, "Type the number of the address for the cluster's traffic: ")
	if !ok {
		return netip.Addr{}, context.Cause(ctx)
	}
	for i, one := range all {
		if typed := strings.TrimSpace(answer); typed == strconv.Itoa(i+1) || typed == one.String() {
			return one.Addr, nil
		}
	}
	return netip.Addr{}, fault.WithHint(fmt.Errorf("the answer is not a number from 1 to %d: nothing was changed", len(all)), "repeat the command, or name the address with --address")
}

// policyFlags are the flags of init and set.
type policyFlags struct {
	members          int
	validity, backup time.Duration
}

func (fl *policyFlags) register(f *pflag.FlagSet) {
	usual := manager.DefaultPolicy()
	f.IntVar(&fl.members, "members", usual.Members, "`N` hosts run etcd and an API server, 3 or 5, as soon as the cluster has that many")
	ui.DurationVar(f, &fl.validity, "certificate-validity", usual.Validity(), "how long the hosts' certificates are valid; they are renewed after half of that")
	ui.DurationVar(f, &fl.backup, "backup-every", usual.BackupEvery(), "how often each member saves etcd; it keeps 7 backups")
}

// policy returns the fields whose flags are set.
func (fl *policyFlags) policy(f *pflag.FlagSet) (manager.Policy, error) {
	p := manager.Policy{Members: fl.members, ValiditySeconds: int64(fl.validity.Seconds()), BackupSeconds: int64(fl.backup.Seconds())}
	err := p.Check()
	if !f.Changed("members") {
		p.Members = 0
	}
	if !f.Changed("certificate-validity") {
		p.ValiditySeconds = 0
	}
	if !f.Changed("backup-every") {
		p.BackupSeconds = 0
	}
	return p, err
}
