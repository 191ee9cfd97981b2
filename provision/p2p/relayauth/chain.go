package relayauth

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ErrNotAllowed indicates that the relay's operator has not allowed the circle.
var ErrNotAllowed = errors.New("circle is not allowed here")

// VerifyRosterChain verifies raw, the encoded log of a circle's signed membership changes, and
// returns the resulting roster. It does not check whether any relay serves the circle.
func VerifyRosterChain(raw [][]byte) (*roster.State, error) {
	return verifyChain(raw, func(ident.CircleID) bool { return true })
}

// verifyChain is like [VerifyRosterChain], but calls isAllowed before the costly verification of
// the signatures.
func verifyChain(raw [][]byte, isAllowed func(ident.CircleID) bool) (*roster.State, error) {
	if len(raw) == 0 || len(raw) > roster.MaxChainLength {
		return nil, ErrNotAllowed
	}
	var changes []roster.Change
	var circle ident.CircleID // boxes that broke away have a new ID, which needs its own permission
	for _, b := range raw {
		c, err := roster.Decode(b)
		if err != nil {
			return nil, fmt.Errorf("roster chain: %w", err)
		}
		changes, circle = append(changes, c), cmp.Or(c.CreatedCircleID(), circle)
	}
	if !isAllowed(circle) {
		return nil, ErrNotAllowed
	}
	s, err := roster.Replay(changes)
	if err != nil {
		return nil, fmt.Errorf("roster chain: %w", err)
	}
	return s, nil
}

// AddRosterChain verifies the roster chain of an allowed circle. If the chain supersedes the one
// that the relay knows, it decides from then on which boxes are members.
func (r *Registry) AddRosterChain(raw [][]byte) error {
	s, err := verifyChain(raw, r.isAllowed)
	if err != nil {
		return err
	}
	return r.updateRoster(s, raw)
}

// Authenticate is like [Registry.AddRosterChain] for a chain that box has presented. It returns
// [ErrNotAllowed] unless the box is a member according to the best known chain. Several rosters may
// list a box, even without its consent, so the box counts as a member of the circle whose chain it
// presented last.
func (r *Registry) Authenticate(box ident.BoxID, raw [][]byte) error {
	return r.admitMember(box, raw, func(t *tenantState) { r.tenantByBox[box] = t })
}

// admitMember adds the chain raw. If box is a member of that circle, it calls admit with r.mu held.
func (r *Registry) admitMember(box ident.BoxID, raw [][]byte, admit func(*tenantState)) error {
	s, err := verifyChain(raw, r.isAllowed)
	if err != nil {
		return err
	}
	if err := r.updateRoster(s, raw); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tenants[s.Circle()]
	if t == nil || !t.roster.IsActive(box) {
		return ErrNotAllowed
	}
	admit(t)
	return nil
}

// updateRoster stores s, the roster that results from the chain raw, if it supersedes the known
// one.
func (r *Registry) updateRoster(s *roster.State, raw [][]byte) error {
	r.rosterUpdateMu.Lock()
	defer r.rosterUpdateMu.Unlock()
	if !r.isAllowed(s.Circle()) { // the circle was removed during the verification
		return ErrNotAllowed
	}
	if !supersedes(s, r.Roster(s.Circle())) {
		return nil
	}
	if r.SaveRosterChain != nil {
		if err := r.SaveRosterChain(s.Circle(), raw); err != nil {
			return fmt.Errorf("save roster chain: %w", err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tenants[s.Circle()] == nil {
		r.tenants[s.Circle()] = &tenantState{}
	}
	r.tenants[s.Circle()].roster = s
	r.indexBoxes()
	return nil
}

// supersedes reports whether the chain of next replaces that of known, which may be nil. The longer
// chain wins, unless the chains have forked and a branch has locked a box out. A stolen box can
// lengthen its own branch, so length must not undo a lockout.
func supersedes(next, known *roster.State) bool {
	if known == nil {
		return true
	}
	shared := uint64(roster.CommonPrefixLen(next, known))
	if known.LastLockoutRev() > shared {
		return false
	}
	if roster.CompareChains(known, next) == roster.ChainForked && next.LastLockoutRev() > shared {
		return true
	}
	return next.ChangeCount() > known.ChangeCount()
}

// Roster returns the roster of a circle, or nil if the relay does not know it.
func (r *Registry) Roster(circle ident.CircleID) *roster.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.tenants[circle]; t != nil {
		return t.roster
	}
	return nil
}

func (r *Registry) isAllowed(circle ident.CircleID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.dailyByteLimits[circle]
	return ok
}

// indexBoxes brings tenantByBox up to date with the rosters. A box stays with its circle for as
// long as it is a member there. The caller must hold r.mu.
func (r *Registry) indexBoxes() {
	index := map[ident.BoxID]*tenantState{}
	for _, t := range r.tenants {
		for _, b := range t.roster.ActiveBoxes() {
			if index[b.ID] == nil || r.tenantByBox[b.ID] == t {
				index[b.ID] = t
			}
		}
	}
	r.tenantByBox = index
	r.indexBackupHosts()
	maps.DeleteFunc(r.unlockIdentities, func(_ ident.BoxID, u unlockIdentity) bool {
		return r.tenants[u.tenant.roster.Circle()] != u.tenant || !u.tenant.roster.IsActive(u.box)
	})
}
