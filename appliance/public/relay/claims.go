package relay

import (
	"context"
	"errors"
	"iter"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/publicsuffix"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
)

// A box announces the host names for which it wants visitors. These rules decide whose they are:
//
//   - A name in the zone belongs to the circle that has a grant for its label.
//   - Any other name belongs to the circle that first claimed it or the nearest name above it.
//     Nobody can claim a public suffix such as "dedyn.io", or the host name of a relay.
//   - The TXT record of [relayapi.OwnerRecord] overrides another circle's claim.
const (
	maxClaimsPerCircle = 1024
	ownerLookupTimeout = 5 * time.Second // for all TXT records of one announcement
)

// selfAndParents yields name and then each domain above it.
func selfAndParents(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name != "" && yield(name) {
			_, name, _ = strings.Cut(name, ".")
		}
	}
}

// ownerOf returns the circle that a host name belongs to, or "".
func (s *state) ownerOf(name string) ident.CircleID {
	if s.isRelayHost(name) {
		return ""
	}
	if relayapi.IsWithin(name, s.Zone) {
		below := strings.TrimSuffix(strings.TrimSuffix(name, s.Zone), ".")
		return s.Labels[below[strings.LastIndex(below, ".")+1:]].Circle
	}
	for domain := range selfAndParents(name) {
		if circle, ok := s.Claims[domain]; ok {
			return circle
		}
	}
	return ""
}

func (s *state) isClaimable(name string) bool {
	suffix, _ := publicsuffix.PublicSuffix(name)
	return name != suffix && !relayapi.IsWithin(name, s.Zone) && !s.isRelayHost(name)
}

// isRelayHost reports whether name is the host name of a relay. That name points to the relay, so a
// circle that received its visitors could obtain a certificate for it.
func (s *state) isRelayHost(name string) bool {
	return slices.ContainsFunc(s.RelayList.Relays, func(r relayapi.Relay) bool { return r.Host == name })
}

// claim gives a circle the names that are free, and the names for which it has proved ownership.
func (s *state) claim(circle ident.CircleID, names, proved []string) {
	count := 0
	for _, owner := range s.Claims {
		if owner == circle {
			count++
		}
	}
	// Short names come first, because a claim covers the names below it.
	for _, name := range slices.SortedFunc(slices.Values(names), func(a, b string) int { return len(a) - len(b) }) {
		owner := s.ownerOf(name)
		if s.isClaimable(name) && count < maxClaimsPerCircle && (owner == "" || owner != circle && slices.Contains(proved, name)) {
			s.Claims[name] = circle
			count++
		}
	}
}

// claimHostnames stores the claims that follow from a box's announcement, and returns the names
// that belong to the box's circle.
func (r *Relay) claimHostnames(circle ident.CircleID, box ident.BoxID, names []string) ([]string, error) {
	s := r.current.Load()
	proved := r.proveOwnership(s.state, circle, names)
	if len(proved) > 0 || slices.ContainsFunc(names, func(n string) bool { return s.ownerOf(n) == "" && s.isClaimable(n) }) {
		if !r.limits.changes.allow(circle, time.Now()) {
			return nil, relayapi.ErrBusy
		}
		if err := r.update(func(s *state) error { s.claim(circle, names, proved); return nil }); err != nil {
			return nil, err
		}
		s = r.current.Load()
	}
	accepted := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return s.ownerOf(n) != circle })
	r.announcementsMu.Lock()
	defer r.announcementsMu.Unlock()
	if len(accepted) < len(names) && !slices.Equal(names, r.announcements[box]) {
		r.cfg.Logger.Warn("refused host names that do not belong to the circle", "circle", circle, "names", s.foreignNames(circle, names))
	}
	r.announcements[box] = names
	return accepted, nil
}

// foreignNames returns the names that do not belong to the circle.
func (s *state) foreignNames(circle ident.CircleID, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return s.ownerOf(n) == circle })
}

// retryRefusedNames registers a box's names again if some were refused, because a grant or a TXT
// record may have appeared since. It does the same if the relay has dropped the names, because the
// circle was removed for a moment. It returns the names that are still refused.
func (r *Relay) retryRefusedNames(circle ident.CircleID, box ident.BoxID, now time.Time) []string {
	r.announcementsMu.Lock()
	names := r.announcements[box]
	r.announcementsMu.Unlock()
	isDropped := func(name string) bool {
		house, others := r.tenants.BoxesForHostname(name, now)
		return !slices.Contains(house, box) && !slices.Contains(others, box)
	}
	if slices.ContainsFunc(names, isDropped) {
		if err := r.tenants.RegisterHostnames(box, names, now); err != nil {
			r.cfg.Logger.Info("cannot register host names", "box", box.Short(), "err", err)
		}
	}
	return r.current.Load().foreignNames(circle, names)
}

// proveOwnership returns the names that another circle has claimed but a TXT record assigns to this
// circle. The nearest record at or above a name decides. Only announced names are looked up.
func (r *Relay) proveOwnership(s *state, circle ident.CircleID, names []string) (proved []string) {
	contested := slices.DeleteFunc(s.foreignNames(circle, names), func(n string) bool { return s.ownerOf(n) == "" || !s.isClaimable(n) })
	if len(contested) == 0 || !r.limits.ownerChecks.allow(circle, time.Now()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), ownerLookupTimeout)
	defer cancel()
	slices.SortFunc(contested, func(a, b string) int { return len(a) - len(b) })
	return slices.DeleteFunc(contested, func(name string) bool { return !r.hasOwnerRecord(ctx, circle, name, names) })
}

func (r *Relay) hasOwnerRecord(ctx context.Context, circle ident.CircleID, name string, announced []string) bool {
	for domain := range selfAndParents(name) {
		if !slices.Contains(announced, domain) {
			continue
		}
		txtName, want := relayapi.OwnerRecord(domain, circle)
		values, err := r.cfg.Resolver.LookupTXT(ctx, txtName+".")
		if dnsErr, ok := errors.AsType[*net.DNSError](err); !ok || !dnsErr.IsNotFound {
			return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(strings.TrimSpace(v), want) })
		}
	}
	return false
}
