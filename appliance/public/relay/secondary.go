package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// secondaries returns a copy of the relay list without the primary relay.
func (s *state) secondaries() []relayapi.Relay {
	return slices.Clone(s.RelayList.Relays[min(1, len(s.RelayList.Relays)):])
}

// signRelayList makes this relay and the secondaries the new relay list, unless nothing has
// changed.
func (s *state) signRelayList(key ident.Key, secondaries []relayapi.Relay, now time.Time) {
	relays := append([]relayapi.Relay{s.Self}, secondaries...)
	if !slices.EqualFunc(relays, s.RelayList.Relays, relayapi.Relay.Equal) {
		s.RelayList = relayapi.RelayList{Relays: relays, Serial: nextSerial(s.RelayList.Serial, now)}.Sign(key)
	}
}

// checkJoin returns a refusal unless the requesting relay is in the list or may be added to it.
func (s *state) checkJoin(q request) (isListed bool, err error) {
	if s.isSecondary() || q.Relay.ID != q.from || !q.Relay.IsValid() || (Identity{Zone: s.Zone, Host: q.Relay.Host}).validate() != nil {
		return false, relayapi.ErrBadRequest
	}
	if slices.ContainsFunc(s.secondaries(), func(r relayapi.Relay) bool { return r.ID == q.from }) {
		return true, nil
	}
	switch inv, err := s.findInvitation(q.Secret, q.now); {
	case err != nil:
		return false, err
	case !inv.ForRelay:
		return false, relayapi.ErrWrongInvitationKind
	case inv.UsesLeft <= 0:
		return false, relayapi.ErrInvitationUsed
	case len(s.RelayList.Relays) >= relayapi.MaxRelays:
		return false, relayapi.ErrTooManyRelays
	}
	return false, nil
}

// admitSecondary runs on the primary relay. It adds a relay to the list or updates its entry.
func (r *Relay) admitSecondary(q request) (resp relayapi.Response, err error) {
	if _, err := r.current.Load().checkJoin(q); err != nil {
		return resp, err // unknown peers must not make the relay lock and read its state file
	}
	err = r.update(func(s *state) error {
		isListed, err := s.checkJoin(q)
		if err != nil {
			return err
		}
		if hash := hashSecret(q.Secret); !isListed {
			inv := s.Invitations[hash]
			inv.UsesLeft--
			s.Invitations[hash] = inv
		}
		others := slices.DeleteFunc(s.secondaries(), func(r relayapi.Relay) bool { return r.ID == q.from })
		s.signRelayList(r.key, append(others, q.Relay), q.now)
		resp.Zone, resp.RelayList = s.Zone, s.RelayList
		return nil
	})
	return resp, err
}

// contactPrimary runs on a secondary relay. It reports the relay's addresses and fetches the list.
func (r *Relay) contactPrimary(ctx context.Context) error {
	s := r.current.Load()
	client := relayapi.Client{Transport: r.host, LookupHost: r.lookupHost}
	zone, list, err := client.Join(ctx, relayapi.Invitation{Relay: s.primary()}, s.Self)
	if err != nil {
		return err
	}
	if zone != s.Zone {
		r.cfg.Logger.Warn("the primary relay has a new zone, restart this relay to serve it", "zone", zone)
	}
	return r.update(func(s *state) error { return s.followPrimary(zone, list) })
}

func (s *state) followPrimary(zone string, list relayapi.RelayList) error {
	if zone != s.Zone && len(s.Labels) > 0 {
		return fmt.Errorf("%w: %s", ErrZoneChanged, s.Zone)
	}
	s.Zone, s.RelayList = zone, list
	return nil
}

// Join makes the relay a secondary of the relay that issued the invitation. It must be called after
// [Admin.Init] and before [Open]. If the relay has already joined with this invitation, Join does
// nothing, so the relay can restart while the primary is down.
func (a Admin) Join(ctx context.Context, inv relayapi.Invitation) error {
	s, err := a.read()
	switch {
	case err != nil || s.JoinedWith == hashSecret(inv.Secret[:]):
		return err
	case !inv.ForRelay:
		return relayapi.ErrWrongInvitationKind
	case inv.Relay.ID == s.Self.ID:
		return errors.New("the invitation is from this relay itself: use it on the other server")
	case len(s.Circles) > 0 && inv.Relay.ID != s.primary().ID:
		return errors.New("this relay already serves invited circles: use an empty state directory")
	case s.Self.Host != "" && s.Self.Host == inv.Relay.Host:
		return fmt.Errorf("%s is the host name of the first relay: this relay needs its own", s.Self.Host)
	}
	zone, list, err := a.requestJoin(ctx, inv, s.Self)
	if err != nil {
		return err
	}
	return a.update(func(s *state) error {
		s.JoinedWith = hashSecret(inv.Secret[:])
		clear(s.Invitations) // only the primary relay issues grants
		return s.followPrimary(zone, list)
	})
}

func (a Admin) requestJoin(ctx context.Context, inv relayapi.Invitation, self relayapi.Relay) (zone string, list relayapi.RelayList, err error) {
	key, err := loadKey(a.StateDir)
	if err != nil {
		return "", list, err
	}
	host, err := p2p.New(p2p.Config{Key: key})
	if err != nil {
		return "", list, err
	}
	defer host.Close()
	self.Port = cmp.Or(self.Port, uint16(host.Port())) // the running relay reports the port it picked
	if !self.IsValid() {
		return "", list, ErrNoAddress
	}
	client := relayapi.Client{Transport: host}
	offer, err := client.Describe(ctx, inv)
	if err == nil {
		err = Identity{Zone: offer.Zone, Host: self.Host}.validate()
	}
	if err != nil {
		return "", list, err
	}
	return client.Join(ctx, inv, self)
}
