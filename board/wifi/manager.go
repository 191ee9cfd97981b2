package wifi

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Timing of a Keeper.
const (
	joinTimeout           = 20 * time.Second
	joinPollInterval      = 500 * time.Millisecond
	linkCheckInterval     = 5 * time.Second  // at a link that stands
	scanInterval          = 15 * time.Second // without one
	minRetryDelay         = 30 * time.Second // before a network that refused is tried again
	maxRetryDelay         = 5 * time.Minute
	hotspotOpenDelay      = time.Minute     // without a link, before the box opens a network of its own
	hotspotCloseDelay     = 5 * time.Second // that the page which people sent still answers them
	hotspotRescanInterval = 5 * time.Minute // after which it looks for the known ones again, while nobody is on it
	maxScanAge            = time.Minute     // of what is in reach, while nothing is to be joined
)

// Config says what a Keeper works with. Radio and Networks are needed.
type Config struct {
	Radio           Radio
	Networks        func() []Network       // best first; asked before each look around
	NetworksChanged func() <-chan struct{} // closed when Networks may have changed; nil: it is looked at now and then
	Country         func() string          // where the radio is, when a network does not say; nil: not known
	// RunDHCP gets an address in the network that was joined, and keeps it until ctx ends;
	// nil: somebody else does.
	RunDHCP         func(ctx context.Context) error
	Hotspot         Hotspot      // nil: there is none
	HasEthernetLink func() bool  // whether a cable leads to a network; nil: never
	Logger          *slog.Logger // nil: none
}

// Manager keeps a radio on a known network. State may be called by anybody.
type Manager struct {
	cfg               Config
	country           string                  // set last
	backoffs          map[string]retryBackoff // of networks that refused; Run alone
	lease             dhcpLease               // Run alone
	lastConnectedAt   time.Time               // when a link stood last, or Run began; Run alone
	changedViaHotspot bool                    // somebody changed the networks while Setup was open; Run alone
	lastScanAt        time.Time               // Run alone

	mu    sync.Mutex // guards state
	state State
}

// retryBackoff is until when a network is left alone, and how long the next time.
type retryBackoff struct {
	network Network // as it was tried
	retryAt time.Time
	delay   time.Duration
	reason  JoinFailure
}

// dhcpLease is an address that is being kept in a network.
type dhcpLease struct {
	ssid    string
	release func() // nil: there is none; it returns when the address is given up
}

// New returns a Keeper.
func New(cfg Config) *Manager {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Country == nil {
		cfg.Country = func() string { return "" }
	}
	if cfg.NetworksChanged == nil {
		cfg.NetworksChanged = func() <-chan struct{} { return nil }
	}
	if cfg.HasEthernetLink == nil {
		cfg.HasEthernetLink = func() bool { return false }
	}
	return &Manager{cfg: cfg, backoffs: map[string]retryBackoff{}}
}

// State returns how it stands.
func (m *Manager) State() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

// setState notes a state, and logs a change.
func (m *Manager) setState(s State) {
	m.mu.Lock()
	previous := m.state
	if s.VisibleNetworks == nil {
		s.VisibleNetworks = previous.VisibleNetworks
	}
	m.state = s
	m.mu.Unlock()
	if previous.Link.SSID != s.Link.SSID || previous.Failure != s.Failure || previous.Network != s.Network || previous.HotspotSSID != s.HotspotSSID {
		m.cfg.Logger.Info("wifi", "joined", s.Link.SSID, "network", s.Network, "trouble", string(s.Failure), "setup", s.HotspotSSID)
	}
}

// Run keeps the radio on a network until ctx ends; it returns nil. It leaves the link
// as it is then: the box may only be restarting its program.
func (m *Manager) Run(ctx context.Context) error {
	defer m.releaseLease()
	m.lastConnectedAt = time.Now()
	for {
		changed := m.cfg.NetworksChanged()
		wait := m.checkAndConnect(ctx)
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			t.Stop()
			return nil
		case <-changed:
		case <-t.C:
		}
		t.Stop()
	}
}

// checkAndConnect looks at the link, and joins a network without one. It returns when to look again.
func (m *Manager) checkAndConnect(ctx context.Context) time.Duration {
	networks := m.cfg.Networks()
	link, err := m.cfg.Radio.Link()
	if errors.Is(err, ErrNoFirmware) {
		m.setState(State{Failure: FailureNoFirmware})
		return maxRetryDelay
	}
	if err != nil {
		m.cfg.Logger.Warn("wifi link", "err", err)
		return scanInterval
	}
	if link.SSID != "" && isKnownNetwork(networks, link.SSID) {
		m.handleConnected(ctx, link)
		return linkCheckInterval
	}
	m.releaseLease()
	m.setCountry(networks)
	if len(networks) == 0 && time.Since(m.lastScanAt) < maxScanAge {
		return m.handleDisconnected(ctx, networks, State{})
	}
	visible, err := m.scan(ctx)
	if err != nil {
		m.cfg.Logger.Warn("wifi scan", "err", err) // hidden networks are tried all the same
	}
	failed := State{}
	if len(networks) > 0 {
		failed = State{Failure: FailureNotInRange, Network: networks[0].SSID}
	}
	for _, c := range listCandidates(networks, visible) {
		if ctx.Err() != nil {
			return scanInterval
		}
		if w := m.backoffs[c.SSID]; w.network == c.Network && time.Now().Before(w.retryAt) {
			failed = State{Failure: w.reason, Network: c.SSID}
			continue
		}
		failure := m.tryJoin(ctx, c)
		if failure == NoFailure {
			return linkCheckInterval
		}
		failed = State{Failure: failure, Network: c.SSID}
	}
	return m.handleDisconnected(ctx, networks, failed)
}

// scan scans, and notes what is in reach for people.
func (m *Manager) scan(ctx context.Context) ([]ScanResult, error) {
	visible, err := m.cfg.Radio.Scan(ctx)
	if err != nil {
		return nil, err
	}
	m.lastScanAt = time.Now()
	list := slices.Clone(visible)
	slices.SortStableFunc(list, func(a, b ScanResult) int { return b.Signal - a.Signal })
	listed := map[string]bool{}
	list = slices.DeleteFunc(list, func(s ScanResult) bool {
		duplicate := listed[s.SSID]
		listed[s.SSID] = true
		return duplicate
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.VisibleNetworks = list
	return visible, nil
}

// handleConnected notes a link, and has an address got in a network that is new.
func (m *Manager) handleConnected(ctx context.Context, link Link) {
	m.lastConnectedAt, m.changedViaHotspot = time.Now(), false
	m.setState(State{Link: link, Network: link.SSID})
	if m.lease.ssid == link.SSID || m.cfg.RunDHCP == nil {
		return
	}
	m.releaseLease()
	leaseCtx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { // ends with lease.end
		defer close(done)
		if err := m.cfg.RunDHCP(leaseCtx); err != nil {
			m.cfg.Logger.Warn("wifi address", "err", err)
		}
	}()
	m.lease = dhcpLease{ssid: link.SSID, release: func() { cancel(); <-done }}
}

// releaseLease gives up the address of a network that is gone.
func (m *Manager) releaseLease() {
	if m.lease.release != nil {
		m.lease.release()
	}
	m.lease = dhcpLease{}
}

// handleDisconnected is what happens while no network is joined.
func (m *Manager) handleDisconnected(ctx context.Context, networks []Network, s State) time.Duration {
	m.setState(s)
	hotspotDue := len(networks) == 0 || m.changedViaHotspot || time.Since(m.lastConnectedAt) >= hotspotOpenDelay
	if m.cfg.Hotspot == nil || !hotspotDue || m.cfg.HasEthernetLink() {
		return scanInterval
	}
	return m.runHotspot(ctx, networks, s)
}

// runHotspot has the box's own network open until somebody names another network, a cable
// comes, or it is time to look for the known ones.
func (m *Manager) runHotspot(ctx context.Context, networks []Network, s State) time.Duration {
	hotspotCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- m.cfg.Hotspot.Run(hotspotCtx) }()
	s.HotspotSSID = m.cfg.Hotspot.Name()
	m.setState(s)
	begin := time.Now()
	tick := time.NewTicker(linkCheckInterval)
	defer tick.Stop()
	for {
		changed := m.cfg.NetworksChanged()
		if !slices.Equal(networks, m.cfg.Networks()) {
			m.changedViaHotspot = true
			m.sleep(ctx, hotspotCloseDelay)
			break
		}
		if m.cfg.HasEthernetLink() || len(networks) > 0 && time.Since(begin) >= hotspotRescanInterval && m.cfg.Hotspot.NumClients() == 0 {
			break
		}
		select {
		case err := <-done: // it ended by itself, or with ctx
			if ctx.Err() == nil {
				m.cfg.Logger.Warn("wifi setup", "err", err)
			}
			s.HotspotSSID = ""
			m.setState(s)
			return scanInterval
		case <-changed:
		case <-tick.C:
		}
	}
	cancel()
	if err := <-done; err != nil {
		m.cfg.Logger.Warn("wifi setup", "err", err)
	}
	s.HotspotSSID = ""
	m.setState(s)
	return 0
}

// sleep waits, at most until ctx ends.
func (m *Manager) sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// setCountry tells the radio where it is, before it looks at channels that are not
// allowed everywhere.
func (m *Manager) setCountry(networks []Network) {
	country := m.cfg.Country()
	for _, n := range networks {
		if country == "" {
			country = n.Country
		}
	}
	if country == "" || country == m.country {
		return
	}
	if err := m.cfg.Radio.SetCountry(country); err != nil {
		m.cfg.Logger.Warn("wifi country", "country", country, "err", err)
		return
	}
	m.country = country
}

func isKnownNetwork(networks []Network, ssid string) bool {
	return slices.ContainsFunc(networks, func(n Network) bool { return n.SSID == ssid })
}

// joinCandidate is a known network that may be tried.
type joinCandidate struct {
	Network
	security Security
	inRange  bool
}

// listCandidates are the known networks that are in reach, in the order of the list, then
// the hidden ones, which may be. Of several access points of a network the least locked
// counts, since the radio may choose any.
func listCandidates(networks []Network, visible []ScanResult) (list []joinCandidate) {
	var hidden []joinCandidate
	for _, n := range networks {
		c := joinCandidate{Network: n, security: SecurityEnterprise}
		for _, s := range visible {
			if s.SSID == n.SSID {
				c.inRange, c.security = true, min(c.security, s.Security)
			}
		}
		switch {
		case c.inRange:
			list = append(list, c)
		case n.Hidden:
			c.security = SecurityWPA2
			if n.IsOpen() {
				c.security = SecurityOpen
			}
			hidden = append(hidden, c)
		}
	}
	return append(list, hidden...)
}

// tryJoin tries one network to the end.
func (m *Manager) tryJoin(ctx context.Context, c joinCandidate) JoinFailure {
	switch {
	case c.security == SecurityEnterprise:
		return FailureEnterpriseNetwork
	case c.security == SecurityWPA3 && c.Passphrase == "" && c.PMK != "":
		return FailureWPA3NeedsPassphrase
	case c.security != SecurityOpen && c.IsOpen():
		return m.recordJoinFailure(c) // it has a password that we do not know
	case c.security == SecurityOpen && !c.IsOpen():
		return m.recordJoinFailure(c) // somebody else calls theirs so: never without the key
	}
	switch err := m.cfg.Radio.Join(c.Network, c.security); {
	case errors.Is(err, ErrUnsupportedHandshake) && c.security == SecurityWPA3:
		return FailureWPA3Unsupported
	case errors.Is(err, ErrUnsupportedHandshake):
		return FailureHandshakeUnsupported
	case err != nil:
		m.cfg.Logger.Warn("wifi join", "err", err)
		return m.recordJoinFailure(c)
	}
	if m.waitForLink(ctx, c.SSID) {
		delete(m.backoffs, c.SSID)
		return NoFailure
	}
	if err := m.cfg.Radio.Leave(); err != nil {
		m.cfg.Logger.Debug("wifi leave", "err", err) // there was nothing to leave
	}
	if ctx.Err() != nil {
		return FailureNotInRange
	}
	return m.recordJoinFailure(c)
}

// waitForLink waits until the link stands, twice in a row: a wrong key gives one that falls
// at once.
func (m *Manager) waitForLink(ctx context.Context, ssid string) bool {
	consecutiveUp := 0
	for deadline := time.Now().Add(joinTimeout); time.Now().Before(deadline); {
		t := time.NewTimer(joinPollInterval)
		select {
		case <-ctx.Done():
			t.Stop()
			return false
		case <-t.C:
		}
		link, err := m.cfg.Radio.Link()
		switch {
		case err == nil && link.AuthFailed:
			return false
		case err != nil || link.SSID != ssid:
			consecutiveUp = 0
			continue
		}
		if consecutiveUp++; consecutiveUp == 3 {
			m.handleConnected(ctx, link)
			return true
		}
	}
	return false
}

// recordJoinFailure has a network wait longer each time.
func (m *Manager) recordJoinFailure(c joinCandidate) JoinFailure {
	w := m.backoffs[c.SSID]
	if w.network != c.Network {
		w = retryBackoff{network: c.Network} // another password: it is tried at once
	}
	w.delay = min(max(2*w.delay, minRetryDelay), maxRetryDelay)
	w.retryAt = time.Now().Add(w.delay)
	switch {
	case !c.inRange:
		w.reason = FailureNotInRange // hidden: it cannot be told from one that is away
	case c.security == SecurityWPA3 && !c.IsOpen():
		w.reason = FailureWPA3Rejected
	default:
		w.reason = FailureRejected
	}
	m.backoffs[c.SSID] = w
	return w.reason
}
