package nvmetarget

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

const (
	// Bits of the controller's configuration and status.
	enabled, shutdown       = 1, 3 << 14
	ready, shutdownComplete = 1, 2 << 2

	revision = 0x00010300 // NVMe 1.3

	// capabilities: the size of queues, which are contiguous; 15 s to become ready; the NVM command set.
	capabilities = queueSize - 1 | 1<<16 | 30<<24 | 1<<37

	// keepAliveSlack is added to the host's timeout, which a host should notice first.
	keepAliveSlack = 2 * time.Second
	// maxSilence is the timeout of a host that asks for none, or for a longer one.
	maxSilence = 5 * time.Minute
	// maxSlowCommands is how many commands of an admin queue may wait for the gateway.
	maxSlowCommands = 32
)

// adminQueue is the state that only the goroutine of a controller's admin queue uses.
type adminQueue struct {
	*controller
	keepAlive uint32 // the timeout in milliseconds, or 0
	events    uint32 // the value of FeatureEvents
	slow      chan struct{}
}

// serveAdmin returns why the controller has ended.
func (c *controller) serveAdmin() error {
	a := &adminQueue{controller: c, keepAlive: c.admin.connect.KeepAlive, slow: make(chan struct{}, maxSlowCommands)}
	c.running.Go(c.sendEvents)
	if c.mapping != nil {
		c.running.Go(c.keepPath)
		c.running.Go(c.followSize)
		c.running.Go(c.awaitUnmapping)
	}
	for {
		c.admin.allow(a.timeout())
		command, _, err := c.admin.next(nil)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("the host has sent no keep-alive for %v", a.timeout())
		}
		if err != nil {
			return err
		}
		if answer, isDone := a.do(&command); isDone {
			c.admin.complete(command.ID(), answer, true)
		}
	}
}

func (a *adminQueue) timeout() time.Duration {
	if a.keepAlive == 0 {
		return maxSilence
	}
	return min(maxSilence, time.Duration(a.keepAlive)*time.Millisecond+keepAliveSlack)
}

// do returns false if the command is completed later.
func (a *adminQueue) do(c *nvmewire.Command) (_ answer, isDone bool) {
	switch c.Opcode() {
	case nvmewire.OpFabrics:
		return a.property(c), true
	case nvmewire.OpKeepAlive:
		return answer{}, true
	case nvmewire.OpAbort:
		return answer{result: 1}, true // nothing was aborted
	case nvmewire.OpSetFeatures, nvmewire.OpGetFeatures:
		return a.feature(c), true
	case nvmewire.OpGetLog:
		return a.logPage(c), true
	case nvmewire.OpIdentify:
		return a.identify(c)
	case nvmewire.OpAsyncEvent:
		return failure(nvmewire.TooManyEvents), !a.hold(c.ID())
	}
	return failure(nvmewire.InvalidOpcode), true
}

// hold takes an Asynchronous Event Request, which may be the echo.
func (c *controller) hold(id uint16) (isHeld bool) {
	c.change(func(p *path) {
		if isHeld = p.hold(); isHeld {
			c.eventID = id
		}
	})
	c.echoed.Notify()
	return isHeld
}

func (a *adminQueue) property(c *nvmewire.Command) answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	offset := c.Dword(11)
	if c.FabricsType() == nvmewire.FabricsSetProperty && offset == nvmewire.PropertyConfiguration {
		a.configuration = c.Dword(12)
		return answer{}
	}
	if c.FabricsType() != nvmewire.FabricsGetProperty {
		return failure(nvmewire.InvalidField)
	}

	switch offset {
	case nvmewire.PropertyCapabilities:
		return answer{result: capabilities}
	case nvmewire.PropertyRevision:
		return answer{result: revision}
	case nvmewire.PropertyConfiguration:
		return answer{result: uint64(a.configuration)}
	case nvmewire.PropertyStatus:
		status := uint64(a.configuration & ready)
		if a.configuration&shutdown != 0 { // each completed write is durable
			status |= shutdownComplete
		}
		return answer{result: status}
	}
	return failure(nvmewire.InvalidField)
}

func (a *adminQueue) feature(c *nvmewire.Command) answer {
	var value *uint32
	switch byte(c.Dword(10)) {
	case nvmewire.FeatureQueues:
		return answer{} // one of each kind
	case nvmewire.FeatureEvents:
		value = &a.events
	case nvmewire.FeatureKeepAlive:
		value = &a.keepAlive
	default:
		return failure(nvmewire.InvalidField)
	}
	if c.Opcode() == nvmewire.OpSetFeatures {
		*value = c.Dword(11)
	}
	return answer{result: uint64(*value)}
}

func (a *adminQueue) logPage(c *nvmewire.Command) answer {
	const onlyGroups = 1 << 8
	var content []byte
	switch id := byte(c.Dword(10)); {
	case (id == nvmewire.LogDiscovery) != (a.mapping == nil):
		return failure(nvmewire.InvalidLog)
	case id == nvmewire.LogDiscovery && c.Length() > maxAdminData: // its hosts are strangers
		return failure(nvmewire.InvalidLength)
	case id == nvmewire.LogDiscovery:
		all, _ := a.admin.Mappings.OfHost(a.admin.connect.Host)
		return page(c, discoveryLog(all, c.Qword(12), uint64(c.Length())), 0)
	case id == nvmewire.LogANA:
		a.mu.Lock()
		a.readsANA = a.readsANA || a.io == nil // a later reader may be a program on a host without multipath
		content = anaLog(&a.path, c.Dword(10)&onlyGroups != 0)
		a.mu.Unlock()
	case id == nvmewire.LogNamespaces:
		content = le.AppendUint32(nil, namespaceID)
	case id == nvmewire.LogEffects:
		content = effectsLog()
	case id != nvmewire.LogErrors && id != nvmewire.LogHealth && id != nvmewire.LogFirmware: // these are zeroes
		return failure(nvmewire.InvalidLog)
	}
	return page(c, content, c.Qword(12))
}

func (a *adminQueue) identify(c *nvmewire.Command) (_ answer, isDone bool) {
	var content []byte
	switch what := byte(c.Dword(10)); {
	case c.Length() != nvmewire.IdentifySize:
		return failure(nvmewire.InvalidLength), true
	case what == nvmewire.IdentifyController:
		content = identifyController(a.id, a.mapping)
	case a.mapping == nil:
		return failure(nvmewire.InvalidField), true
	case what == nvmewire.IdentifyNamespaces && c.Namespace() < namespaceID:
		content = le.AppendUint32(nil, namespaceID)
	case what == nvmewire.IdentifyNamespaces: // no further namespace
	case what == nvmewire.IdentifyCommandSet:
		content = commandLimits(a.mapping)
	case what != nvmewire.IdentifyNamespace && what != nvmewire.IdentifyDescriptors:
		return failure(nvmewire.InvalidField), true
	case c.Namespace() != namespaceID:
		return failure(nvmewire.InvalidNamespace), true
	case what == nvmewire.IdentifyDescriptors:
		content = namespaceDescriptors(a.mapping)
	default:
		return failure(nvmewire.SequenceError), !a.beginIdentify(*c)
	}
	return page(c, content, 0), true
}

// beginIdentify describes the namespace in the background, since keep-alives must not wait for the gateway.
func (a *adminQueue) beginIdentify(c nvmewire.Command) (hasBegun bool) {
	select {
	case a.slow <- struct{}{}:
	default:
		return false
	}
	a.running.Go(func() {
		defer func() { <-a.slow }()
		size, err := a.askSize()
		if err == nil {
			a.admin.complete(c.ID(), page(&c, identifyNamespace(a.mapping, size), 0), true)
			return
		}
		a.admin.complete(c.ID(), failure(nvmewire.Inaccessible), true) // with DoNotRetry, Linux would remove the disk
		if !errors.Is(err, nbdproxy.ErrUnmapped) {
			a.change(func(p *path) { p.hasResized = true }) // so that the host asks again
		}
	})
	return true
}
