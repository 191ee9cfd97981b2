package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/sleep"
)

const (
	addressCheckInterval = time.Minute
	primaryCheckInterval = time.Hour // how often a secondary relay fetches the relay list
)

// ErrZoneChanged means that the relay has granted names in a zone other than the configured one.
var ErrZoneChanged = errors.New("the relay has given out names in another zone")

// Identity says how boxes and resolvers find a relay. Names are in lower case and have no final
// dot.
type Identity struct {
	// Zone is the DNS zone in which the relay gives out names, or "". A secondary relay ignores it and
	// serves the zone of its primary.
	Zone string
	// Host is the relay's own host name, outside the zone. It is required with a zone, as the target
	// of the NS record. Boxes resolve it to find a relay that has moved.
	Host string
	// Addrs are the relay's public addresses. If it is empty, a running relay uses those of its
	// network interfaces, or those of Host if no interface has a public IPv4 address.
	Addrs []netip.Addr
}

// PublicAddrs returns the public addresses of this machine's network interfaces.
func PublicAddrs() (addrs []netip.Addr) {
	all, _ := net.InterfaceAddrs() // the caller reports that there is no address
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && netaddr.IsPublic(prefix.Addr()) {
			addrs = append(addrs, prefix.Addr())
		}
	}
	return relayapi.NormalizeAddrs(addrs)
}

// setIdentity stores the relay's zone and its own entry of the relay list.
func (s *state) setIdentity(key ident.Key, id Identity, port uint16, now time.Time) error {
	if s.isSecondary() {
		id.Zone = s.Zone
	}
	if id.Zone != s.Zone && len(s.Labels) > 0 {
		return fmt.Errorf("%w: %s", ErrZoneChanged, s.Zone)
	}
	if s.Self.ID != "" && s.Self.ID != key.BoxID() && len(s.Circles) > 0 {
		return fmt.Errorf("%s belongs to another key: restore the whole state directory", stateFile)
	}
	if err := id.validate(); err != nil {
		return err
	}
	s.Zone, s.Self = id.Zone, relayapi.Relay{ID: key.BoxID(), Host: id.Host, Addrs: relayapi.NormalizeAddrs(id.Addrs), Port: port}
	if !s.isSecondary() && s.Self.IsValid() {
		s.signRelayList(key, s.secondaries(), now)
	}
	return nil
}

func (id Identity) validate() error {
	for _, name := range []string{id.Zone, id.Host} {
		if name != "" && !relayauth.IsValidHostname(name) {
			return fmt.Errorf("%q is not a valid domain name", name)
		}
	}
	if id.Zone != "" && (id.Host == "" || relayapi.IsWithin(id.Host, id.Zone)) {
		return fmt.Errorf("the relay needs a host name outside the zone %s", id.Zone)
	}
	return nil
}

// localAddrs returns the relay's addresses as far as they are known without DNS. The result
// complete is false on a server behind its provider's NAT, where only the host name reveals the
// IPv4 address.
func (r *Relay) localAddrs() (addrs []netip.Addr, complete bool) {
	if len(r.cfg.Identity.Addrs) > 0 {
		return r.cfg.Identity.Addrs, true
	}
	if ip := r.cfg.ListenIP; ip.IsValid() && !ip.IsUnspecified() {
		return []netip.Addr{ip}, true
	}
	addrs = PublicAddrs()
	return addrs, r.cfg.Identity.Host == "" || slices.ContainsFunc(addrs, netip.Addr.Is4)
}

// storeConfig writes the parts of the configuration that [Admin] needs to the state file.
func (r *Relay) storeConfig(addrs []netip.Addr, complete bool) error {
	return r.update(func(s *state) error {
		id := r.cfg.Identity
		if id.Addrs = addrs; !complete && len(s.Self.Addrs) > 0 {
			id.Addrs = s.Self.Addrs // until the host name has been resolved
		}
		s.Allowed = r.cfg.AllowedCircles
		return s.setIdentity(r.key, id, uint16(r.host.Port()), time.Now())
	})
}

// maintainIdentity keeps the relay's addresses in the relay list current until ctx is done.
func (r *Relay) maintainIdentity(ctx context.Context) {
	var primaryContacted time.Time
	for {
		if err := r.refreshAddrs(ctx); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("cannot determine the relay's public address", "err", err)
		}
		s := r.current.Load()
		isListed := slices.ContainsFunc(s.RelayList.Relays, s.Self.Equal)
		if s.isSecondary() && (!isListed || time.Since(primaryContacted) >= primaryCheckInterval) {
			if err := r.contactPrimary(ctx); err == nil {
				primaryContacted = time.Now()
			} else if ctx.Err() == nil {
				r.cfg.Logger.Warn("cannot register with the primary relay", "err", err)
			}
		}
		if sleep.For(ctx, addressCheckInterval) != nil {
			return
		}
	}
}

func (r *Relay) refreshAddrs(ctx context.Context) error {
	addrs, complete := r.localAddrs()
	if !complete {
		resolved, err := r.lookupHost(ctx, r.cfg.Identity.Host)
		if err != nil {
			return err
		}
		// The hosts file often maps the machine's own name to a loopback address.
		addrs = append(addrs, slices.DeleteFunc(resolved, func(a netip.Addr) bool { return !netaddr.IsPublic(a.Unmap()) })...)
	}
	if len(addrs) == 0 || slices.Equal(relayapi.NormalizeAddrs(addrs), r.current.Load().Self.Addrs) {
		return nil
	}
	return r.storeConfig(addrs, true)
}

func (r *Relay) lookupHost(ctx context.Context, host string) ([]netip.Addr, error) {
	return r.cfg.Resolver.LookupNetIP(ctx, "ip", host)
}
