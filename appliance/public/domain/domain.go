// Package domain keeps the public name of a circle pointing at its houses. One box at a
// time, the leader of the circle's own records, knocks at the addresses where houses
// may be reached from outside, and writes those that answer into the name server: for
// the name itself, for one name per house, and for all others below it, which are the sites'. Any box that is left can go on, since
// the settings lie sealed with all of them.
package domain

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/roster"
)

// Config is what a Domain stands on. The functions of the first group are needed.
type Config struct {
	Self   ident.BoxID
	Vault  Vault
	Roster func() *roster.State
	// IsLeader tells whether this box leads the circle's own records; some: somebody does.
	IsLeader func(ctx context.Context) (isLeader, hasLeader bool)
	// PeerLinks is how this box reaches the others.
	PeerLinks func() []p2p.Link
	// BoxAddrs are the addresses where a box may be, from anywhere or not.
	BoxAddrs func(ident.BoxID) []netip.AddrPort
	// OpenStream opens a stream to another box, to have it knock.
	OpenStream func(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	// Probe finds out whether a box's public door answers at an address.
	Probe func(ctx context.Context, at netip.AddrPort, box ident.BoxID) error

	// SitesEnabled reports whether the circle can have sites, and Site whether one has a name, or ever had it; nil: no.
	SitesEnabled func() bool
	IsSiteName   func(name string) bool
	// IsTrafficExhausted reports whether a box has sent visitors all that it gives for now; nil: none has.
	IsTrafficExhausted func(ident.BoxID) bool
	// Relays are rented relays that bring visitors; nil: none.
	Relays func() []addrbook.RentedRelay
	// LookupIP asks for the addresses of a name; nil: the machine's resolver.
	LookupIP    func(ctx context.Context, name string) ([]netip.Addr, error)
	NewProvider func(Settings) DNSProvider // nil: NewProvider
	// SignupFile keeps a free name that this box has asked for; empty: it asks for none.
	SignupFile string
	DeSECURL   string // of desec.io; empty: its own

	HTTPSPort     uint16           // of the public doors; 0: 443
	CheckInterval time.Duration    // between two looks; 0: 20 s
	Now           func() time.Time // nil: time.Now
	Logger        *slog.Logger     // nil: none
}

// Manager keeps the name. It is safe for concurrent use.
type Manager struct {
	cfg        Config
	peerProbes probeLimiter

	mu            sync.Mutex // guards what follows
	probeFailures map[endpoint]int
	lastUpdate    dnsUpdate
	lastFailure   updateFailure

	lastSignupPoll time.Time // of Run alone
}

// endpoint is an address where a box may have its public door.
type endpoint struct {
	box ident.BoxID
	ip  netip.Addr
}

type dnsUpdate struct {
	hosts     []HostRecord
	settings  Settings
	updatedAt time.Time
}

// New returns a Domain. It looks after the name only while Run does.
func New(cfg Config) (*Manager, error) {
	if cfg.Self == "" || cfg.Vault == nil || cfg.Roster == nil || cfg.IsLeader == nil || cfg.PeerLinks == nil || cfg.BoxAddrs == nil || cfg.OpenStream == nil || cfg.Probe == nil {
		return nil, errors.New("domain: incomplete config")
	}
	if cfg.Relays == nil {
		cfg.Relays = func() []addrbook.RentedRelay { return nil }
	}
	if cfg.SitesEnabled == nil || cfg.IsSiteName == nil {
		cfg.SitesEnabled, cfg.IsSiteName = func() bool { return false }, func(string) bool { return false }
	}
	if cfg.IsTrafficExhausted == nil {
		cfg.IsTrafficExhausted = func(ident.BoxID) bool { return false }
	}
	if cfg.NewProvider == nil {
		cfg.NewProvider = NewProvider
	}
	if cfg.LookupIP == nil {
		cfg.LookupIP = func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
		}
	}
	if cfg.DeSECURL == "" {
		cfg.DeSECURL = desecAPIURL
	}
	if cfg.HTTPSPort == 0 {
		cfg.HTTPSPort = 443
	}
	if cfg.CheckInterval == 0 {
		cfg.CheckInterval = 20 * time.Second
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Manager{cfg: cfg, probeFailures: map[endpoint]int{}}, nil
}

// Name is the circle's public name, empty when it has none, or this box cannot know it yet.
func (d *Manager) Name() string {
	s, ok, err := d.Settings()
	if err != nil || !ok {
		return ""
	}
	return s.Domain
}

// HostNames are all names by which the pages may be asked for from outside: the circle's, those
// of its houses, and the other names by which the houses answer.
func (d *Manager) HostNames() []string {
	primary, aliases := d.primaryAndAliasNames()
	names := append(primary, aliases...)
	return names[:min(len(names), relayauth.MaxHostnames)]
}

// PrimaryHostNames are the names to tell people: the circle's, and one of each house.
func (d *Manager) PrimaryHostNames() []string {
	primary, _ := d.primaryAndAliasNames()
	return primary
}

func (d *Manager) primaryAndAliasNames() (primary, aliases []string) {
	name := d.Name()
	if name == "" {
		return nil, nil
	}
	for _, labels := range d.houseLabels(d.cfg.Roster()) {
		for i, label := range labels {
			if i == 0 {
				primary = append(primary, label+"."+name)
			} else {
				aliases = append(aliases, label+"."+name)
			}
		}
	}
	slices.Sort(primary)
	slices.Sort(aliases)
	return append([]string{name}, primary...), aliases
}

// BoxesForHost are the boxes that a name asks for first, none for the circle's own name;
// known: the name is one of ours.
func (d *Manager) BoxesForHost(name string) (boxes []ident.BoxID, known bool) {
	circleDomain := d.Name()
	if circleDomain == "" {
		return nil, false
	}
	if name == circleDomain {
		return nil, true
	}
	label, ok := strings.CutSuffix(name, "."+circleDomain)
	if !ok {
		return nil, false
	}
	r := d.cfg.Roster()
	for id, labels := range d.houseLabels(r) {
		if h, _ := r.House(id); slices.Contains(labels, label) {
			return h.Boxes, len(h.Boxes) > 0
		}
	}
	return nil, false
}

// Problem says what keeps the name from leading home.
type Problem string

// The troubles; they are stored and never change.
const (
	NoProblem                Problem = ""
	ProblemTokenRejected     Problem = "token"     // the provider refuses our token
	ProblemUpdateFailed      Problem = "server"    // the provider cannot be reached, or fails
	ProblemNoHouseReachable  Problem = "nobody"    // no house is reached from outside
	ProblemResolvesElsewhere Problem = "elsewhere" // the name leads somewhere else
	ProblemTokenStolen       Problem = "stolen"    // a box that was stolen knew the token
)

// StatusReport is what the box that looks after the name found last.
type StatusReport struct {
	Problem    Problem     `json:"trouble,omitempty"`
	Since      int64       `json:"since"` // Unix milliseconds
	ReportedBy ident.BoxID `json:"by"`
}

// LatestReport returns what was found last, zero when nothing was.
func (d *Manager) LatestReport() (r StatusReport) {
	raw, err := d.cfg.Vault.Get(reportVaultEntry)
	if err != nil || json.Unmarshal(raw, &r) != nil {
		return StatusReport{}
	}
	return r
}

// publishReport tells all boxes of a change.
func (d *Manager) publishReport(ctx context.Context, t Problem) {
	if previous := d.LatestReport(); previous.Since != 0 && previous.Problem == t {
		return
	}
	raw, err := json.Marshal(StatusReport{t, d.cfg.Now().UnixMilli(), d.cfg.Self})
	if err == nil {
		err = d.cfg.Vault.Put(ctx, reportVaultEntry, raw)
	}
	if err != nil && ctx.Err() == nil {
		d.cfg.Logger.Warn("trouble of the name not told", "trouble", string(t), "err", err)
	}
}
