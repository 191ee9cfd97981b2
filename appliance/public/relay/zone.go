package relay

import (
	"net/netip"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/public/relay/dnszone"
	"redhen/appliance/public/relay/relayapi"
)

const (
	challengeLifetime     = time.Hour
	maxChallengesPerLabel = 16 // a further challenge replaces the oldest
)

// labelRecords holds the DNS records that a circle has published at and below its label.
type labelRecords struct {
	Hosts      []relayapi.HostRecord `json:"hosts,omitempty"`
	CAA        []relayapi.CAA        `json:"caa,omitempty"`
	Challenges []storedChallenge     `json:"challenges,omitempty"` // oldest first
}

type storedChallenge struct {
	relayapi.Challenge
	Expires time.Time `json:"expires"`
}

// with returns the records after the request q. It does not modify the receiver's slices.
func (l labelRecords) with(q relayapi.Request, now time.Time) labelRecords {
	switch q.Op {
	case relayapi.OpSetAddresses:
		l.Hosts = q.Hosts
	case relayapi.OpSetCAA:
		l.CAA = q.CAA
	case relayapi.OpAddChallenge, relayapi.OpRemoveChallenge:
		l.Challenges = slices.DeleteFunc(slices.Clone(l.Challenges), func(c storedChallenge) bool { return c.Challenge == q.Challenge })
		if q.Op == relayapi.OpAddChallenge {
			l.Challenges = append(l.Challenges, storedChallenge{q.Challenge, now.Add(challengeLifetime)})
			l.Challenges = l.Challenges[max(0, len(l.Challenges)-maxChallengesPerLabel):]
		}
	}
	return l
}

func (s *state) setRecords(label string, records labelRecords) {
	l := s.Labels[label]
	l.Records = records
	s.Labels[label] = l
}

// changeRecords serves the requests that change DNS records.
func (r *Relay) changeRecords(q request) error {
	circle, err := r.authenticate(q)
	if err != nil {
		return err
	}
	if err := q.ValidateRecords(); err != nil {
		return err
	}
	label := q.Grant.Label
	if old := r.current.Load().Labels[label].Records; reflect.DeepEqual(old, old.with(q.Request, q.now)) {
		return nil // boxes repeat their records periodically
	}
	if !r.limits.changes.allow(circle, q.now) {
		return relayapi.ErrBusy
	}
	return r.update(func(s *state) error {
		s.setRecords(label, s.Labels[label].Records.with(q.Request, q.now))
		_, err := s.checkGrant(q.Grant) // the operator may have removed the circle in the meantime
		return err
	})
}

// expireChallenges deletes the challenges that a box has failed to remove.
func (r *Relay) expireChallenges(now time.Time) error {
	isExpired := func(c storedChallenge) bool { return !now.Before(c.Expires) }
	if r.current.Load().countLabels(func(l labelState) bool { return slices.ContainsFunc(l.Records.Challenges, isExpired) }) == 0 {
		return nil
	}
	return r.update(func(s *state) error {
		for label, l := range s.Labels {
			l.Records.Challenges = slices.DeleteFunc(l.Records.Challenges, isExpired)
			s.Labels[label] = l
		}
		return nil
	})
}

// buildDNSRecords returns the records of each label in the form that the name server needs.
func (s *state) buildDNSRecords() map[string]map[string]dnszone.Records {
	byLabel := map[string]map[string]dnszone.Records{}
	for label, l := range s.Labels {
		byLabel[label] = l.Records.byName(label+"."+s.Zone, s.Self.Addrs)
	}
	return byLabel
}

// byName groups the records by their full names, and fills in the addresses of this relay.
func (l labelRecords) byName(domain string, relayAddrs []netip.Addr) map[string]dnszone.Records {
	names := map[string]dnszone.Records{}
	for _, h := range l.Hosts {
		addrs := slices.Clone(h.Addrs)
		for _, a := range relayAddrs {
			if a.Is4() && h.RelayIPv4 || a.Is6() && h.RelayIPv6 {
				addrs = append(addrs, a)
			}
		}
		slices.SortFunc(addrs, netip.Addr.Compare)
		names[h.Name] = dnszone.Records{Addrs: slices.Compact(addrs)}
	}
	for _, c := range l.CAA {
		records := names[domain]
		records.CAA = append(records.CAA, dnszone.CAA{Tag: c.Tag, Value: c.Value})
		names[domain] = records
	}
	for _, c := range l.Challenges {
		records := names[c.Name]
		records.TXT = append(records.TXT, c.Value)
		names[c.Name] = records
	}
	return names
}

// Zone returns the DNS zone in which the relay serves names, or "" if there is none.
func (r *Relay) Zone() string { return r.current.Load().Zone }

// DNSAddrs returns the addresses on which the relay answers DNS queries.
func (r *Relay) DNSAddrs() []netip.AddrPort {
	if r.nameServer == nil {
		return nil
	}
	return r.nameServer.Addrs()
}

func (r *Relay) openNameServer() (err error) {
	if r.Zone() == "" || r.cfg.DNSAddr == "" {
		return nil
	}
	r.nameServer, err = dnszone.Listen(dnszone.Config{
		Zone: r.Zone(), NameServers: r.nameServerHosts, Lookup: r.lookupLabel, Addr: r.cfg.DNSAddr, Logger: r.cfg.Logger,
	})
	return err
}

func (r *Relay) nameServerHosts() (hosts []string) {
	for _, relay := range r.current.Load().RelayList.Relays {
		if relay.Host != "" {
			hosts = append(hosts, relay.Host)
		}
	}
	return hosts
}

// lookupLabel implements [dnszone.Config.Lookup]. A secondary relay cannot know that a label is
// free, so it reports a valid but unknown label as granted without data. Resolvers then ask the
// primary relay.
func (r *Relay) lookupLabel(label string) (names map[string]dnszone.Records, granted bool) {
	s := r.current.Load()
	if l, ok := s.Labels[label]; ok {
		return s.dnsRecords[label], !s.Circles[l.Circle].isRemoved()
	}
	_, err := relayapi.ParseLabel(label)
	return nil, s.isSecondary() && err == nil
}
