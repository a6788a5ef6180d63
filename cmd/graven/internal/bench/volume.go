package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

// VolumeOptions are those of Volume.
type VolumeOptions struct {
	// Host is required.
	Host Host
	// Media are those of the pools, measured one after the other: volatile, file or pmem.
	Media []string
	// Durability is that of pools on pmem.
	Durability string
	// Replicas are those of each log; Ack of them acknowledge.
	Replicas, Ack int
	// Size is that of the disk, and Ring that of the volume's log, in bytes.
	Size, Ring int64
	// Laps is how often sustained writes fill the ring.
	Laps int
	// Rounds is how often each subject is measured, for Duration.
	Rounds   int
	Duration time.Duration
	// Dir is the folder for the pools, the store and the plain disk, or "" for the system's.
	Dir string
	// Store is StoreFolder or StoreCluster.
	Store string
}

// The stores in which a volume can be measured.
const (
	StoreFolder  = "folder"     // one local folder
	StoreCluster = "cluster://" // two copies on the agents' store disks
)

const (
	volumeBlock     = 4 << 10 // of random requests, in bytes
	sequentialBlock = 1 << 20
	volumeName      = "bench"
	deepVolume      = 32 // requests under way in the measurements of throughput
)

// volumeBench measures volumes on one medium.
type volumeBench struct {
	*VolumeOptions
	tools   *volumeTools
	result  *VolumeResult
	media   string
	dir     string // for pools, store and the plain disk
	sockets string // its path is short, as that of a socket must be

	cluster *cluster
	gateway *process
	closers []func()

	volume, log, null, disk, store volumeSubject
}

// Volume measures a volume beside what its parts cost, and beside a plain disk.
func Volume(ctx context.Context, o VolumeOptions) (*VolumeResult, error) {
	tools, err := findVolumeTools()
	if err != nil {
		return nil, err
	}
	r := newVolumeResult(&o)
	for _, media := range o.Media {
		b := &volumeBench{VolumeOptions: &o, tools: tools, result: r, media: media}
		if err := b.run(ctx); err != nil {
			return nil, fmt.Errorf("media %s: %w", media, err)
		}
	}
	return r, nil
}

func (b *volumeBench) run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, b.close()) }()
	if b.dir, err = os.MkdirTemp(b.Dir, "graven-bench-"); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	if b.sockets, err = os.MkdirTemp("", "graven-bench-"); err != nil {
		return err
	}
	if err := b.startLogs(ctx); err != nil {
		return err
	}
	if err := b.startDisks(ctx); err != nil {
		return err
	}
	if err := b.fill(ctx); err != nil {
		return err
	}
	for _, phase := range [][]*volumeCase{b.reads(), b.sequential(), b.writes(), b.sustained()} {
		if err := b.rounds(ctx, phase); err != nil {
			return err
		}
	}
	return nil
}

func (b *volumeBench) close() error {
	for i := len(b.closers) - 1; i >= 0; i-- {
		b.closers[i]()
	}
	return errors.Join(os.RemoveAll(b.dir), os.RemoveAll(b.sockets))
}

// startLogs starts a cluster, and opens the bare log in it.
func (b *volumeBench) startLogs(ctx context.Context) (err error) {
	logs := &bench{
		Options: &Options{
			Host: b.Host, Media: []string{b.media}, Durability: b.Durability, Depths: []int{deepVolume}, Block: volumeBlock,
			Replicas: b.Replicas, Ack: b.Ack,
		},
		media: b.media, dir: b.dir, room: b.Ring,
	}
	if b.cluster, err = logs.startCluster(ctx); err != nil {
		return err
	}
	b.closers = append(b.closers, func() { stop(b.cluster.dev) })
	logs.Endpoints, logs.media = b.cluster.api, b.cluster.media
	log, err := logs.startLog(ctx)
	if err != nil {
		return err
	}
	b.closers = append(b.closers, log.Close)
	log.pids = append(b.cluster.agents[:len(b.cluster.agents):len(b.cluster.agents)], os.Getpid())
	b.log = &logSubject{log}
	return logs.warm(ctx, log)
}

// startDisks creates and serves the volume, and starts what it is compared with.
func (b *volumeBench) startDisks(ctx context.Context) error {
	for _, dir := range []string{"store", "puts"} {
		if err := os.Mkdir(filepath.Join(b.dir, dir), 0o700); err != nil {
			return err
		}
	}
	place, _ := b.place()
	_, err := subprocess.Output(ctx, b.Host.Program("volume", "create", volumeName, "--api", b.cluster.api,
		"--size", strconv.FormatInt(b.Size, 10), "--capacity", strconv.FormatInt(b.Ring, 10), "--store", place,
		"--replicas", strconv.Itoa(b.Replicas), "--ack", strconv.Itoa(b.Ack), "--media", b.cluster.media))
	if err != nil {
		return err
	}
	b.closers = append(b.closers, func() { b.endGateway(syscall.SIGKILL) }) // its data are not needed
	if err := b.startGateway(ctx); err != nil {
		return err
	}
	if b.null, err = b.startNBDKit(ctx, subjectNull, "", "null", strconv.FormatInt(b.Size, 10)); err != nil {
		return err
	}
	file := filepath.Join(b.dir, "disk")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(file, b.Size); err != nil {
		return err
	}
	if b.disk, err = b.startNBDKit(ctx, subjectDisk, file, "--filter=fua", "file", file, "fuamode=force"); err != nil {
		return err
	}
	b.store, err = openPuts(filepath.Join(b.dir, "puts"))
	return err
}

// place returns the volume's store, and the folders that may have its objects.
func (b *volumeBench) place() (store string, folders []string) {
	if b.Store != StoreCluster {
		store = filepath.Join(b.dir, "store")
		return store, []string{store}
	}
	for i := range b.Replicas { // as `graven dev` names them
		folders = append(folders, filepath.Join(b.dir, "cluster", fmt.Sprint("d", i+1), "store"))
	}
	return StoreCluster, folders
}

// startGateway serves the volume.
func (b *volumeBench) startGateway(ctx context.Context) error {
	socket := filepath.Join(b.sockets, "volume")
	p, err := b.Host.start(ctx, "volume", "serve", volumeName, "--api", b.cluster.api, "--socket", socket, "--replace-after", "0")
	if err != nil {
		return err
	}
	b.gateway = p
	if _, err := p.await(ctx, `is ready at`); err != nil {
		return err
	}
	_, folders := b.place()
	pids := append([]int{p.PID()}, b.cluster.agents...)
	b.volume = &nbdSubject{subject: subjectVolume, tools: b.tools, uri: nbdURI(socket), size: b.Size, pids: pids, files: folders}
	return nil
}

// endGateway sends the gateway a signal, and waits for its end. After a SIGTERM it stores everything first.
func (b *volumeBench) endGateway(s syscall.Signal) {
	if b.gateway != nil {
		_ = b.gateway.Signal(s) // fails if it has ended
		<-b.gateway.Done()
	}
}

// fill writes both disks, and has the gateway move everything to the store, so that reads find it there.
func (b *volumeBench) fill(ctx context.Context) error {
	for _, s := range []volumeSubject{b.volume, b.disk} {
		if _, err := s.measure(ctx, volumeWork{op: opFill, depth: 4, bytes: b.Size}); err != nil {
			return fmt.Errorf("fill %s: %w", s.name(), err)
		}
	}
	b.endGateway(syscall.SIGTERM)
	return b.startGateway(ctx)
}

// volumeCase is one kind of work, done by several subjects in turn.
type volumeCase struct {
	work     volumeWork
	subjects []func() volumeSubject // a gateway that was started anew is another subject
	item     *VolumeItem
	after    func(ctx context.Context) error // what follows on the volume's turn
}

func (b *volumeBench) newCase(what string, w volumeWork, ratio VolumeRatio, subjects ...*volumeSubject) *volumeCase {
	c := &volumeCase{work: w, item: b.result.item(b.media, what, &w, ratio)}
	for _, s := range subjects {
		c.subjects = append(c.subjects, func() volumeSubject { return *s })
	}
	return c
}

func (b *volumeBench) reads() (cases []*volumeCase) {
	for _, depth := range []int{1, 16} {
		cases = append(cases, b.newCase("read", volumeWork{op: opRead, depth: depth, cache: intoCache}, ratioToDisk, &b.volume, &b.disk))
	}
	for _, depth := range []int{1, 16} {
		cases = append(cases, b.newCase("uncached read", volumeWork{op: opRead, depth: depth, cache: outOfCache}, ratioToDisk, &b.volume, &b.disk))
	}
	return append(cases, b.newCase("sequential read", volumeWork{op: opScan, depth: 4, cache: outOfCache}, ratioToDisk, &b.volume, &b.disk))
}

// sequential writes the whole disk once more.
func (b *volumeBench) sequential() []*volumeCase {
	ratio := ratioToDisk
	ratio.Aim = 1 / float64(b.Replicas+1) // each byte goes to that many files on this disk
	return []*volumeCase{b.newCase("sequential write", volumeWork{op: opFill, depth: 4, bytes: b.Size}, ratio, &b.volume, &b.disk)}
}

func (b *volumeBench) writes() (cases []*volumeCase) {
	for _, client := range []string{ClientFio, ClientQEMU} {
		one, deep := volumeWork{op: opWrite, depth: 1, client: client}, volumeWork{op: opWrite, depth: deepVolume, client: client}
		cases = append(cases,
			b.newCase("write", one, ratioToLogAndNull, &b.volume, &b.log, &b.null, &b.disk),
			b.newCase("write", deep, ratioToLog, &b.volume, &b.log, &b.disk))
	}
	return cases
}

// sustained writes fill the ring several times. Then the gateway is killed, and opens the volume again.
func (b *volumeBench) sustained() []*volumeCase {
	c := b.newCase("sustained write", volumeWork{op: opWrite, depth: deepVolume, bytes: int64(b.Laps) * b.Ring}, ratioToSlower, &b.volume, &b.log, &b.store)
	c.after = func(ctx context.Context) error {
		if _, err := b.volume.measure(ctx, volumeWork{op: opMixed, depth: deepVolume, duration: b.Duration}); err != nil {
			return err
		}
		memory, err := peakMemory(b.gateway.PID())
		if err != nil {
			return err
		}
		b.endGateway(syscall.SIGKILL)
		killed := time.Now()
		if err := b.startGateway(ctx); err != nil {
			return err
		}
		b.result.addGateway(b.media, memory, time.Since(killed))
		return nil
	}
	return []*volumeCase{c}
}

func (b *volumeBench) rounds(ctx context.Context, cases []*volumeCase) error {
	for round := range b.Rounds {
		for _, c := range cases {
			if err := b.round(ctx, c, round); err != nil {
				return fmt.Errorf("%s at depth %d: %w", c.item.What, c.item.Depth, err)
			}
		}
		for _, c := range cases {
			c.item.compare()
		}
		b.Host.Note("media %s: %s, round %d of %d done", b.media, cases[0].item.What, round+1, b.Rounds)
	}
	return nil
}

// round measures each subject once.
func (b *volumeBench) round(ctx context.Context, c *volumeCase, round int) error {
	for i := range c.subjects {
		s := c.subjects[(i+round)%len(c.subjects)]() // the first one may be slowed by what ran before
		w := c.work
		if w.bytes == 0 {
			w.duration = b.Duration
			w.bytes = volumeBlock * int64(math.Ceil(b.result.lastRate(b.media, &w, s.name())*w.duration.Seconds()))
		}
		f, err := s.measure(ctx, w)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil && s.name() == subjectVolume && c.after != nil {
			err = c.after(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name(), err)
		}
		c.item.add(s.name(), f)
	}
	return nil
}
