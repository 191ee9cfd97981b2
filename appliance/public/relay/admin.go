package relay

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
)

const (
	// MaxInvitationUses is the number of circles that one invitation can admit.
	MaxInvitationUses = 100

	invitationLifetime  = 2 * week
	invitationRetention = 12 * week // how long the relay can still say that an invitation has expired
	invitationIDLength  = 8         // leading hex digits of the secret's hash
)

// Errors of [Admin].
var (
	ErrNotInitialized = errors.New("there is no relay in this state directory")
	ErrNoAddress      = errors.New("the relay has neither a public address nor a host name")
	ErrSecondary      = errors.New("only the first relay gives out invitations")
	ErrNotFound       = errors.New("no such circle, invitation or relay")
	ErrAllowedByFlag  = errors.New("the circle is allowed by the relay's settings")
)

// Admin carries out the operator's commands. It works on the files in the state directory, whether
// or not the relay is running. A running relay applies a change within a second. When root uses
// Admin, new files belong to the owner of the directory.
type Admin struct{ StateDir string }

// Init creates the state directory and the key if they are missing, and stores the identity. That
// makes invitations possible before the first start. [Open] does the same with its configuration.
func (a Admin) Init(id Identity, p2pPort uint16) error {
	if err := os.MkdirAll(a.StateDir, 0o700); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	return updateState(a.StateDir, func(s *state) error {
		key, err := loadOrCreateKey(a.StateDir)
		if err != nil {
			return err
		}
		return s.setIdentity(key, id, p2pPort, time.Now())
	})
}

func (a Admin) read() (*state, error) {
	s, _, err := readState(a.StateDir)
	if err == nil && s.Self.ID == "" {
		return nil, ErrNotInitialized
	}
	return s, err
}

func (a Admin) update(change func(*state) error) error {
	if _, err := a.read(); err != nil {
		return err
	}
	return updateState(a.StateDir, change)
}

// InviteOptions configures an invitation. The zero value invites one circle.
type InviteOptions struct {
	Uses     int  // the number of circles that can redeem the invitation; 0 means 1
	ForRelay bool // invites one secondary relay instead
}

// InvitationInfo describes an invitation without revealing its secret.
type InvitationInfo struct {
	ID       string    `json:"id"`
	Expires  time.Time `json:"expires"`
	UsesLeft int       `json:"usesLeft"`
	ForRelay bool      `json:"forRelay"`
}

func (inv invitationState) info(hash string) InvitationInfo {
	return InvitationInfo{hash[:min(len(hash), invitationIDLength)], inv.Expires, inv.UsesLeft, inv.ForRelay}
}

// Invite creates an invitation that is valid for 14 days. The relay stores only a hash of its
// secret. If the relay list is full, inviting a relay fails with [relayapi.ErrTooManyRelays].
func (a Admin) Invite(opt InviteOptions) (relayapi.Invitation, InvitationInfo, error) {
	inv, now := relayapi.Invitation{ForRelay: opt.ForRelay}, time.Now()
	rand.Read(inv.Secret[:]) // never fails
	hash := hashSecret(inv.Secret[:])
	stored := invitationState{Created: now, Expires: now.Add(invitationLifetime).Truncate(time.Second), UsesLeft: cmp.Or(opt.Uses, 1), ForRelay: opt.ForRelay}
	err := a.update(func(s *state) error {
		if err := s.checkInvite(opt); err != nil {
			return err
		}
		maps.DeleteFunc(s.Invitations, func(_ string, old invitationState) bool { return now.Sub(old.Expires) > invitationRetention })
		inv.Relay, s.Invitations[hash] = s.Self, stored
		return nil
	})
	if err != nil {
		return relayapi.Invitation{}, InvitationInfo{}, err
	}
	return inv, stored.info(hash), nil
}

func (s *state) checkInvite(opt InviteOptions) error {
	switch {
	case opt.Uses < 0 || opt.Uses > MaxInvitationUses || opt.ForRelay && opt.Uses > 1:
		return fmt.Errorf("an invitation is for 1 to %d circles or for one relay", MaxInvitationUses)
	case s.isSecondary():
		return ErrSecondary
	case !s.Self.IsValid():
		return ErrNoAddress
	case opt.ForRelay && len(s.RelayList.Relays) >= relayapi.MaxRelays:
		return relayapi.ErrTooManyRelays
	}
	return nil
}

// Listing is the operator's view of a relay. Its slices are never nil.
type Listing struct {
	Zone        string           `json:"zone"`
	Self        ident.BoxID      `json:"self"`
	Relays      []relayapi.Relay `json:"relays"` // the primary relay comes first
	Circles     []CircleInfo     `json:"circles"`
	Invitations []InvitationInfo `json:"invitations"` // those that can still be used
}

// CircleInfo describes a circle that uses or has used the relay.
type CircleInfo struct {
	ID       ident.CircleID `json:"id"`
	Name     string         `json:"name"`    // chosen by the circle; empty unless it was invited
	Domains  []string       `json:"domains"` // the circle's names inside and outside the zone
	Admitted time.Time      `json:"admitted,omitzero"`
	Allowed  bool           `json:"allowed"` // the circle is in Config.AllowedCircles
	Removed  bool           `json:"removed"`
}

// List returns the relays, the circles and the open invitations.
func (a Admin) List() (Listing, error) {
	s, err := a.read()
	if err != nil {
		return Listing{}, err
	}
	l := Listing{s.Zone, s.Self.ID, append([]relayapi.Relay{}, s.RelayList.Relays...), s.listCircles(), []InvitationInfo{}}
	for hash, inv := range s.Invitations {
		if inv.UsesLeft > 0 && time.Now().Before(inv.Expires) {
			l.Invitations = append(l.Invitations, inv.info(hash))
		}
	}
	slices.SortFunc(l.Invitations, func(a, b InvitationInfo) int { return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.ID, b.ID)) })
	return l, nil
}

func (s *state) listCircles() []CircleInfo {
	domains := map[ident.CircleID][]string{}
	for _, label := range slices.Sorted(maps.Keys(s.Labels)) {
		id := s.Labels[label].Circle
		domains[id] = append(domains[id], label+"."+s.Zone)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Claims)) {
		domains[s.Claims[name]] = append(domains[s.Claims[name]], name)
	}
	ids := append(slices.Collect(maps.Keys(s.Circles)), s.Allowed...)
	slices.Sort(ids)
	list := []CircleInfo{}
	for _, id := range slices.Compact(ids) {
		c, allowed := s.Circles[id], slices.Contains(s.Allowed, id)
		list = append(list, CircleInfo{id, c.Name, append([]string{}, domains[id]...), c.Admitted, allowed, c.isRemoved() && !allowed})
	}
	return list
}

// Removal says what [Admin.Remove] has removed.
type Removal struct {
	Kind string `json:"kind"` // "circle", "invitation" or "relay"
	ID   string `json:"id"`
}

// Remove withdraws an invitation by its ID, takes a secondary relay off the list by its ID or host
// name, or ends the access of a circle by its ID, label or domain. The names of a removed circle
// stay reserved, and it gets them back if it redeems a newer invitation.
func (a Admin) Remove(what string) (removal Removal, err error) {
	what = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(what)), ".")
	if what == "" {
		return removal, ErrNotFound
	}
	err = a.update(func(s *state) (err error) {
		for _, remove := range []func(*state, string) (Removal, error){a.removeInvitation, a.removeSecondary, a.removeCircle} {
			if removal, err = remove(s, what); !errors.Is(err, ErrNotFound) {
				break
			}
		}
		return err
	})
	if err == nil && removal.Kind == "circle" {
		err = atomicfile.Remove(filepath.Join(a.StateDir, rosterFile(ident.CircleID(removal.ID))))
	}
	return removal, err
}

func (Admin) removeInvitation(s *state, id string) (Removal, error) {
	for hash, inv := range s.Invitations {
		if inv.info(hash).ID == id {
			delete(s.Invitations, hash)
			return Removal{"invitation", id}, nil
		}
	}
	return Removal{}, ErrNotFound
}

func (a Admin) removeSecondary(s *state, what string) (Removal, error) {
	relays := s.secondaries()
	i := slices.IndexFunc(relays, func(r relayapi.Relay) bool { return r.Host == what || strings.EqualFold(string(r.ID), what) })
	if i < 0 || s.isSecondary() {
		return Removal{}, ErrNotFound
	}
	key, err := loadKey(a.StateDir)
	if err != nil {
		return Removal{}, err
	}
	removal := Removal{"relay", string(relays[i].ID)}
	s.signRelayList(key, slices.Delete(relays, i, i+1), time.Now())
	return removal, nil
}

func (Admin) removeCircle(s *state, what string) (Removal, error) {
	id := cmp.Or(s.Labels[strings.TrimSuffix(what, "."+s.Zone)].Circle, s.Claims[what], ident.CircleID(what))
	if slices.Contains(s.Allowed, id) {
		return Removal{}, ErrAllowedByFlag
	}
	if _, ok := s.Circles[id]; !ok || strings.Contains(string(id), "/") { // the ID becomes part of a path
		return Removal{}, ErrNotFound
	}
	s.removeCircle(id, time.Now())
	return Removal{"circle", string(id)}, nil
}
