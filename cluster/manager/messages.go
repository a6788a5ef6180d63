package manager

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/hostreport"
)

// The requests between managers. Receivers ignore members that they don't know.
const (
	pathClock    = "/v1/clock" // for anybody
	pathCheck    = "/v1/check" // with a token's secret
	pathJoin     = "/v1/join"  // with a token's secret
	pathHello    = "/v1/hello" // for hosts, as are all that follow
	pathPlan     = "/v1/plan"
	pathInvite   = "/v1/invite"
	pathHosts    = "/v1/hosts"
	pathPolicy   = "/v1/policy"
	pathDismiss  = "/v1/dismiss"
	pathKeep     = "/v1/keep"
	pathSnapshot = "/v1/snapshot" // of etcd, taken now
	pathBackup   = "/v1/backup"   // the host's newest
)

// maxMessage is the most bytes of a request or an answer, except a snapshot.
const maxMessage = 1 << 20

type clock struct {
	Time     time.Time `json:"time"`
	EtcdPort uint16    `json:"etcd_port,omitempty"`
}

// greeting is what the sender of a hello says about itself.
type greeting struct {
	Generation int64 `json:"generation"`
}

// hello is what a manager says about its host, without asking etcd.
type hello struct {
	Name         string       `json:"name"`
	Hostname     string       `json:"hostname,omitempty"` // what the host calls itself today
	Version      string       `json:"version"`
	Generation   int64        `json:"generation"`
	Peers        []netip.Addr `json:"peers"`
	Serving      bool         `json:"serving"`
	HasAuthority bool         `json:"has_authority"`
	Expires      time.Time    `json:"certificate_expires"`
	LastBackup   time.Time    `json:"last_backup,omitzero"`
	Problem      string       `json:"problem,omitempty"` // of the background work
	// EtcdAuthority is the hash of that certificate, if the host is a member.
	EtcdAuthority string `json:"etcd_authority,omitempty"`
	// Unshared are the host's secret files that are not the cluster's.
	Unshared []hostreport.Unshared `json:"unshared,omitempty"`
	// PodStays and Node are from [machine.PodFile].
	PodStays bool   `json:"pod_stays,omitempty"`
	Node     string `json:"node,omitempty"`
	CutOff   bool   `json:"cut_off,omitempty"` // see [machine.CutOffFile]
}

type joinRequest struct {
	Self   self         `json:"self"`
	Secret []byte       `json:"secret"`
	Key    []byte       `json:"key"` // public, in DER
	Pool   machine.Pool `json:"pool,omitzero"`
}

// checked says which hosts a new host must reach, and which of its ports the member could not reach.
type checked struct {
	Members    []listening `json:"members"`
	Closed     []uint16    `json:"closed"`
	Succession *succession `json:"succession"`
}

// listening has the ports of a host that a member reaches. A host that is down has none.
type listening struct {
	Address netip.Addr `json:"address"`
	Open    []uint16   `json:"open"`
}

type joined struct {
	Succession  succession `json:"succession"`
	Self        self       `json:"self"`
	Authority   []byte     `json:"authority"` // its certificate
	Certificate []byte     `json:"certificate"`
	Policy      Policy     `json:"policy"`
	Generation  int64      `json:"generation"`
}

type planRequest struct {
	Self          self              `json:"self"`
	Generation    int64             `json:"generation"`
	Keys          map[string][]byte `json:"keys"`        // for which the host needs certificates, by kind
	Seat          uint64            `json:"seat,string"` // the member that the host runs, unless that has lost its data
	WantAuthority bool              `json:"want_authority"`
}

// plan is what a host should be like.
type plan struct {
	Removed      bool              `json:"removed"`
	Generation   int64             `json:"generation"`
	Policy       Policy            `json:"policy"`
	Members      []member          `json:"members"`
	Peers        []netip.Addr      `json:"peers"`
	Settled      bool              `json:"settled"` // no seat is about to change
	KeepBackups  bool              `json:"keep_backups"`
	Certificates map[string][]byte `json:"certificates"`
	Authorities  *authorities      `json:"authorities,omitempty"`
}

// member is a member of etcd.
type member struct {
	ID      uint64     `json:"id,string"`
	Name    string     `json:"name"`
	Address netip.Addr `json:"address"`
	Learner bool       `json:"learner"`
	Started bool       `json:"started"`
}

func memberAt(members []member, address netip.Addr) (member, bool) {
	for _, m := range members {
		if m.Address == address {
			return m, true
		}
	}
	return member{}, false
}

func votersOf(members []member) (all []netip.Addr) {
	for _, m := range members {
		if !m.Learner {
			all = append(all, m.Address)
		}
	}
	return all
}

type nameRequest struct {
	Name    string `json:"name"`
	Lost    bool   `json:"lost,omitempty"`
	Replace bool   `json:"replace,omitempty"`
}

// refusal is a manager's answer that no other manager would change.
type refusal struct {
	Text string `json:"error"`
	Hint string `json:"hint,omitempty"`
}

func (r *refusal) Error() string { return r.Text }

func refuse(hint, layout string, args ...any) error {
	return fault.WithHint(&refusal{fmt.Sprintf(layout, args...), hint}, "%s", hint)
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[*refusal](err)
	return ok
}
