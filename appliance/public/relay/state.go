package relay

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
)

const (
	// All circles of a zone share Let's Encrypt's 50 new certificates a week, and each needs two.
	maxNewLabelsPerWeek = 10
	maxLabelsPerCircle  = 5
	week                = 7 * 24 * time.Hour
)

// state is the content of the state file. Entries of Circles, Labels and Claims are never deleted,
// because whoever got a name next would receive the passwords of apps that still use it.
type state struct {
	Version    int                `json:"version"`
	Self       relayapi.Relay     `json:"self"`
	Zone       string             `json:"zone,omitempty"`
	RelayList  relayapi.RelayList `json:"relayList,omitzero"`
	JoinedWith string             `json:"joinedWith,omitempty"` // on a secondary relay, the hash of its invitation
	Allowed    []ident.CircleID   `json:"allowed,omitempty"`    // Config.AllowedCircles at the last start

	Invitations map[string]invitationState     `json:"invitations"` // by the hash of the secret
	Circles     map[ident.CircleID]circleState `json:"circles"`     // the circles that have a grant
	Labels      map[string]labelState          `json:"labels"`      // the names in the zone
	Claims      map[string]ident.CircleID      `json:"claims"`      // the names outside the zone
}

type invitationState struct {
	Created  time.Time        `json:"created"`
	Expires  time.Time        `json:"expires"`
	UsesLeft int              `json:"usesLeft"`
	UsedBy   []ident.CircleID `json:"usedBy,omitempty"`
	ForRelay bool             `json:"forRelay,omitempty"`
}

type circleState struct {
	Name     string    `json:"name"`
	Admitted time.Time `json:"admitted"`
	Removed  time.Time `json:"removed,omitzero"`
	Serial   int64     `json:"serial"` // of the newest grant; only a higher serial undoes a removal
}

func (c circleState) isRemoved() bool { return !c.Removed.IsZero() }

type labelState struct {
	Circle  ident.CircleID `json:"circle"`
	Granted time.Time      `json:"granted"`
	Records labelRecords   `json:"records,omitzero"`
}

func newState() *state {
	return &state{
		Version: stateVersion, Invitations: map[string]invitationState{}, Circles: map[ident.CircleID]circleState{},
		Labels: map[string]labelState{}, Claims: map[string]ident.CircleID{},
	}
}

// nextSerial returns a serial above last. It follows the clock, so that serials keep growing after
// the state has been restored from a backup.
func nextSerial(last int64, now time.Time) int64 { return max(last+1, now.UnixMicro()) }

func hashSecret(secret []byte) string {
	sum := sha256.Sum256(secret)
	return hex.EncodeToString(sum[:])
}

func (s *state) isSecondary() bool { return s.JoinedWith != "" }

// primary returns the relay whose grants this relay accepts.
func (s *state) primary() relayapi.Relay {
	if s.isSecondary() && len(s.RelayList.Relays) > 0 {
		return s.RelayList.Relays[0]
	}
	return s.Self
}

// findInvitation returns the invitation with the secret, unless it has expired.
func (s *state) findInvitation(secret []byte, now time.Time) (invitationState, error) {
	inv, ok := s.Invitations[hashSecret(secret)]
	switch {
	case !ok:
		return inv, relayapi.ErrInvitationUnknown
	case !now.Before(inv.Expires):
		return inv, relayapi.ErrInvitationExpired
	}
	return inv, nil
}

// redeem admits a circle by invitation. A circle that the operator has removed needs an invitation
// that was created after the removal.
func (s *state) redeem(secret []byte, id ident.CircleID, name string, now time.Time) error {
	inv, err := s.findInvitation(secret, now)
	circle := s.Circles[id]
	switch {
	case err != nil:
		return err
	case inv.ForRelay:
		return relayapi.ErrWrongInvitationKind
	case circle.isRemoved() && !inv.Created.After(circle.Removed):
		return relayapi.ErrRemoved
	case slices.Contains(inv.UsedBy, id):
		return nil
	case inv.UsesLeft <= 0:
		return relayapi.ErrInvitationUsed
	}
	inv.UsesLeft, inv.UsedBy = inv.UsesLeft-1, append(inv.UsedBy, id)
	s.Invitations[hashSecret(secret)] = inv
	s.Circles[id] = circleState{Name: name, Admitted: now, Serial: nextSerial(circle.Serial, now)}
	return nil
}

// grantLabel gives a name in the zone to a circle. It does nothing if label is empty.
func (s *state) grantLabel(label string, circle ident.CircleID, now time.Time) error {
	owner := s.Labels[label].Circle
	switch parsed, _ := relayapi.ParseLabel(label); {
	case label == "" || owner == circle:
		return nil
	case s.Zone == "":
		return relayapi.ErrNoZone
	case parsed != label:
		return relayapi.ErrInvalidLabel
	case owner != "" || s.isClaimedByOther(label+"."+s.Zone, circle):
		return relayapi.ErrLabelTaken
	case s.countLabels(func(l labelState) bool { return l.Circle == circle }) >= maxLabelsPerCircle:
		return relayapi.ErrTooManyLabels
	case s.countLabels(func(l labelState) bool { return now.Sub(l.Granted) < week }) >= maxNewLabelsPerWeek:
		return relayapi.ErrWeeklyNameLimit
	}
	s.Labels[label] = labelState{Circle: circle, Granted: now}
	return nil
}

// isClaimedByOther reports whether another circle claimed name before the relay had its zone.
func (s *state) isClaimedByOther(name string, circle ident.CircleID) bool {
	return s.Claims[name] != "" && s.Claims[name] != circle
}

func (s *state) countLabels(matches func(labelState) bool) (n int) {
	for _, l := range s.Labels {
		if matches(l) {
			n++
		}
	}
	return n
}

// checkGrant returns a refusal if the relay does not honor a grant. Otherwise it reports whether
// the state already reflects the grant.
func (s *state) checkGrant(g relayapi.Grant) (known bool, err error) {
	circle, admitted := s.Circles[g.Circle]
	owner := s.Labels[g.Label].Circle
	switch {
	case g.Verify(s.primary().ID) != nil || g.Label != "" && g.Zone != s.Zone:
		return false, relayapi.ErrNotAdmitted
	case circle.isRemoved() && g.Serial <= circle.Serial:
		return false, relayapi.ErrRemoved
	case owner != "" && owner != g.Circle:
		return false, relayapi.ErrLabelTaken
	}
	return admitted && g.Serial <= circle.Serial && (g.Label == "" || owner != ""), nil
}

// acceptGrant records a grant that a box has presented. In this way a secondary relay learns about
// circles and names, and so does a primary relay that was restored from an older backup.
func (s *state) acceptGrant(g relayapi.Grant, circleName string, now time.Time) error {
	if _, err := s.checkGrant(g); err != nil {
		return err
	}
	if g.Serial > s.Circles[g.Circle].Serial {
		s.Circles[g.Circle] = circleState{Name: circleName, Admitted: now, Serial: g.Serial}
	}
	if _, ok := s.Labels[g.Label]; !ok && g.Label != "" {
		s.Labels[g.Label] = labelState{Circle: g.Circle, Granted: now}
	}
	return nil
}

// removeCircle ends a circle's access and deletes its DNS records. Its names stay reserved.
func (s *state) removeCircle(id ident.CircleID, now time.Time) {
	circle := s.Circles[id]
	circle.Removed, circle.Serial = now, nextSerial(circle.Serial, now)
	s.Circles[id] = circle
	for label, l := range s.Labels {
		if l.Circle == id {
			s.setRecords(label, labelRecords{})
		}
	}
}
