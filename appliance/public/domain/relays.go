package domain

import (
	"cmp"
	"context"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
)

const (
	admissionsVaultEntry    = "domain/relays"
	removedRelaysVaultEntry = "domain/removed-relays"
	maxRemovedRelays        = 16 // older entries are forgotten
	relaySyncInterval       = 30 * time.Second
	// relayIdleInterval applies while the circle has no admission. A new one ends the wait.
	relayIdleInterval = 10 * time.Minute
)

// RelayClient sends requests to rented relays. [relayapi.Client] implements it.
type RelayClient interface {
	Describe(context.Context, relayapi.Invitation) (relayapi.Offer, error)
	Redeem(ctx context.Context, inv relayapi.Invitation, label string) (relayapi.Admission, error)
	Sync(context.Context, relayapi.Admission) (relayapi.Admission, []relayapi.RelayStatus)
	SetAddresses(context.Context, relayapi.Admission, []relayapi.HostRecord) error
	SetCAA(context.Context, relayapi.Admission, []relayapi.CAA) error
	AddChallenge(ctx context.Context, a relayapi.Admission, name, value string) error
	RemoveChallenge(ctx context.Context, a relayapi.Admission, name, value string) error
	Probe(ctx context.Context, relay addrbook.RentedRelay, box ident.BoxID, target netip.AddrPort) (bool, error)
}

// admissions returns the circle's admissions to relays, newest first. It omits those that were
// granted to another circle ID before a merge or split.
func (m *Manager) admissions() []relayapi.Admission {
	list, _ := readEntry[[]relayapi.Admission](m.cfg.Vault, admissionsVaultEntry) // a new box cannot decrypt the entry yet
	return slices.DeleteFunc(list, func(a relayapi.Admission) bool { return a.Grant.Circle != m.cfg.Roster().Circle() })
}

func (m *Manager) admissionFor(domain string) (relayapi.Admission, bool) {
	for _, a := range m.admissions() {
		if domain != "" && a.Grant.Domain() == domain {
			return a, true
		}
	}
	return relayapi.Admission{}, false
}

func (m *Manager) updateAdmissions(ctx context.Context, modify func([]relayapi.Admission) []relayapi.Admission) error {
	return updateEntry(ctx, m.cfg.Vault, admissionsVaultEntry, func(list []relayapi.Admission) ([]relayapi.Admission, error) {
		return modify(list), nil
	})
}

// RemovedRelays returns the relays that a keeper has removed and that have not admitted the circle
// again. Boxes must not learn them from each other's address records.
func (m *Manager) RemovedRelays() []ident.BoxID {
	ids, _ := readEntry[[]ident.BoxID](m.cfg.Vault, removedRelaysVaultEntry) // see admissions
	invited := m.invitedRelays()
	return slices.DeleteFunc(ids, func(id ident.BoxID) bool { return containsRelay(invited, id) })
}

func (m *Manager) recordRemovedRelays(ctx context.Context, relays []relayapi.Relay) error {
	return updateEntry(ctx, m.cfg.Vault, removedRelaysVaultEntry, func(ids []ident.BoxID) ([]ident.BoxID, error) {
		for _, r := range relays {
			if !slices.Contains(ids, r.ID) {
				ids = append(ids, r.ID)
			}
		}
		return ids[max(0, len(ids)-maxRemovedRelays):], nil
	})
}

// maintainRelays keeps this box in contact with the relays of all admissions until ctx is done.
func (m *Manager) maintainRelays(ctx context.Context) {
	var announced []addrbook.RentedRelay
	var excluded []ident.BoxID
	announce := func() {
		if relays, removed := m.InvitedRelayAddrs(), m.RemovedRelays(); !slices.Equal(relays, announced) || !slices.Equal(removed, excluded) {
			announced, excluded = relays, removed
			m.cfg.OnRelaysChanged()
		}
	}
	for ctx.Err() == nil {
		admissions, interval := m.admissions(), relaySyncInterval
		if len(admissions) == 0 {
			interval = relayIdleInterval
		}
		announce()
		m.syncRelays(ctx, admissions)
		announce()
		m.waitForChange(ctx, interval, func() bool { return !reflect.DeepEqual(m.admissions(), admissions) })
	}
}

// syncRelays presents the newest admission of each issuer to its relays, and records the answers.
func (m *Manager) syncRelays(ctx context.Context, admissions []relayapi.Admission) {
	var wg sync.WaitGroup
	seen := map[ident.BoxID]bool{}
	for _, a := range admissions {
		if seen[a.Grant.Issuer] {
			continue
		}
		seen[a.Grant.Issuer] = true
		wg.Go(func() {
			newest, statuses := m.cfg.RelayClient.Sync(ctx, a)
			m.recordRelayStatuses(statuses)
			if slices.ContainsFunc(admissions, func(old relayapi.Admission) bool { return hasOlderList(old, newest) }) {
				m.storeRelayList(ctx, newest)
			}
		})
	}
	wg.Wait()
}

func hasOlderList(a, b relayapi.Admission) bool {
	return a.Grant.Issuer == b.Grant.Issuer && a.RelayList.Serial < b.RelayList.Serial
}

func (m *Manager) recordRelayStatuses(statuses []relayapi.RelayStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range statuses {
		if s.Err != nil {
			s.Addr = m.relayStatuses[s.Relay.ID].Addr // keep dialling the address that worked last
		}
		m.relayStatuses[s.Relay.ID] = s
	}
}

func (m *Manager) storeRelayList(ctx context.Context, newest relayapi.Admission) {
	ctx, cancel := context.WithTimeout(ctx, statusWriteTimeout)
	defer cancel()
	err := m.updateAdmissions(ctx, func(list []relayapi.Admission) []relayapi.Admission {
		for i, a := range list {
			if hasOlderList(a, newest) {
				list[i].RelayList = newest.RelayList
			}
		}
		return list
	})
	if err != nil {
		m.cfg.Logger.Debug("cannot store the new relay list yet", "err", err)
	}
}

// knownRelay is a rented relay that the circle uses, by invitation or by configuration.
type knownRelay struct {
	ID        ident.BoxID  `json:"id"`
	Name      string       `json:"name"`
	Addrs     []netip.Addr `json:"addrs"`
	Connected bool         `json:"connected"`          // the relay currently serves this box
	Refusing  bool         `json:"refusing,omitempty"` // see [RelayReachability.Refusing]

	dialAddr netip.AddrPort // for libp2p; invalid if only the host name is known so far
}

func (r knownRelay) forwardsVisitors() bool { return r.Connected && !r.Refusing }

// invitedRelays returns the relays of all admissions, newest first.
func (m *Manager) invitedRelays() (list []knownRelay) {
	for _, a := range m.admissions() {
		for _, r := range a.RelayList.Relays {
			if !containsRelay(list, r.ID) {
				list = append(list, m.describeRelay(r))
			}
		}
	}
	return list
}

func (m *Manager) describeRelay(r relayapi.Relay) knownRelay {
	status := m.relayStatus(r.ID)
	known := knownRelay{ID: r.ID, Addrs: r.Addrs, dialAddr: status.Addr}
	switch ip := status.Addr.Addr().Unmap(); {
	case !ip.IsValid() && len(r.Addrs) > 0:
		known.dialAddr = netip.AddrPortFrom(r.Addrs[0], r.Port)
	case ip.IsValid() && !slices.Contains(r.Addrs, ip): // the relay was found by its host name
		known.Addrs = append([]netip.Addr{ip}, r.Addrs...)
	}
	known.Name = cmp.Or(r.Host, known.dialAddr.Addr().String())
	known.Refusing = status.Usage.Exhausted() || slices.Contains(status.RefusedNames, m.PublicDomain())
	active := m.cfg.RentedRelays()
	known.Connected = slices.ContainsFunc(active, func(a addrbook.RentedRelay) bool { return a.Box == r.ID }) ||
		len(active) == addrbook.MaxRentedRelays && status.Addr.IsValid() && status.Err == nil // active may be truncated
	return known
}

func (m *Manager) relayStatus(relay ident.BoxID) relayapi.RelayStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.relayStatuses[relay]
}

// knownRelays returns the invited relays, followed by the other relays that serve this box.
func (m *Manager) knownRelays() []knownRelay {
	list := m.invitedRelays()
	for _, r := range m.cfg.RentedRelays() {
		ip := r.Addr.Addr().Unmap()
		switch i := slices.IndexFunc(list, func(k knownRelay) bool { return k.ID == r.Box }); {
		case i < 0:
			list = append(list, knownRelay{ID: r.Box, Name: ip.String(), Addrs: []netip.Addr{ip}, Connected: true, dialAddr: r.Addr})
		case !slices.Contains(list[i].Addrs, ip):
			list[i].Addrs = append(list[i].Addrs, ip)
		}
	}
	return list
}

func containsRelay(list []knownRelay, id ident.BoxID) bool {
	return slices.ContainsFunc(list, func(r knownRelay) bool { return r.ID == id })
}

// InvitedRelayAddrs returns the addresses at which this box should connect to the relays that have
// admitted the circle by invitation.
func (m *Manager) InvitedRelayAddrs() (list []addrbook.RentedRelay) {
	for _, r := range m.invitedRelays() {
		if r.dialAddr.IsValid() {
			list = append(list, addrbook.RentedRelay{Box: r.ID, Addr: r.dialAddr})
		}
	}
	return list
}

// Relays returns the status of the relays that have admitted the circle by invitation. It does not
// contact them.
func (m *Manager) Relays() (list []RelayStatus) {
	admissions := m.admissions()
	for _, r := range m.invitedRelays() {
		usage := m.relayStatus(r.ID).Usage
		status := RelayStatus{Relay: r.ID, Name: r.Name, Connected: r.Connected, UsedBytes: usage.BytesToday, DailyLimitBytes: usage.DailyByteLimit}
		for _, a := range admissions {
			if slices.ContainsFunc(a.RelayList.Relays, func(listed relayapi.Relay) bool { return listed.ID == r.ID }) {
				status.Zone, status.Domain = cmp.Or(status.Zone, a.Grant.Zone), cmp.Or(status.Domain, a.Grant.Domain())
			}
		}
		list = append(list, status)
	}
	return list
}
