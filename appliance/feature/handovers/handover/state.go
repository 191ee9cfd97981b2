package handover

import (
	"encoding/hex"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// State lists the keepers, their boxes and the pending changes of keeper or keeper key, as far as
// this box knows them.
type State struct {
	// OutdatedBoxes lists the boxes whose software must be updated before any box can get a new
	// keeper or keeper key.
	OutdatedBoxes    []Box             `json:"behind,omitempty"`
	Keepers          []Keeper          `json:"keepers"`
	PendingTransfers []PendingTransfer `json:"matters,omitempty"`

	Users                     []User               `json:"-"` // all users, sorted by name
	RecentInheritanceOutcomes []InheritanceOutcome `json:"-"` // the latest outcome for each keeper who was reported dead
}

// User is a user with an account. The zero value means nobody.
type User struct {
	ID        ident.AccountID `json:"id"`
	LoginName string          `json:"login"`
	Name      string          `json:"name"`
}

// Box is a box of the circle.
type Box struct {
	ID        ident.BoxID `json:"id"`
	Name      string      `json:"name"`
	HouseName string      `json:"house"`
	Keeper    User        `json:"keeper"`
	// IsUnclaimedGift means that the box was prepared for somebody else, who has not taken
	// ownership of it yet. Until then, the user who prepared it is its keeper.
	IsUnclaimedGift bool `json:"gift,omitempty"`
}

// Keeper is a user who keeps at least one box.
type Keeper struct {
	User
	Boxes     []Box     `json:"boxes"`
	KeyStatus KeyStatus `json:"word"`
}

// TransferKind says how a box gets another keeper or keeper key. The values appear in --json output
// and must not change.
type TransferKind string

// The kinds of transfers: a keeper gives a box to another user, a keeper replaces a key that was
// lost in a password reset, or an heir inherits the boxes of a keeper who has died.
const (
	KindHandover    TransferKind = "hand"
	KindRekey       TransferKind = "regain"
	KindInheritance TransferKind = "inherit"
)

// PendingTransfer is a change of keeper that is waiting for signatures or for its due date.
type PendingTransfer struct {
	ID                  string       `json:"id"`
	Kind                TransferKind `json:"kind"`
	Boxes               []Box        `json:"boxes"`
	OldKeeper           User         `json:"from"`
	NewKeeper           User         `json:"to"`
	PasswordResetHelper User         `json:"helper,omitzero"` // the keeper who helped with the password reset and may know the new password
	SignedBy            []User       `json:"signed,omitempty"`
	// PendingSigners lists the users whose signature would count. SignaturesNeeded of them must
	// sign.
	PendingSigners   []User `json:"asked,omitempty"`
	SignaturesNeeded int    `json:"needs"`
	// InheritanceDueAt is the earliest time at which an heir takes over the boxes of a dead keeper.
	// It is zero until all required signatures are present.
	InheritanceDueAt time.Time `json:"due,omitzero"`

	petitionID       [32]byte
	keeperChangeBody roster.KeeperChangeBody
}

// InheritanceOutcome says how a claim to inherit the boxes of a keeper who was reported dead ended.
type InheritanceOutcome struct {
	Box, House string
	From, To   User
	By         User // the user who cancelled the claim; zero if the inheritance took effect
	At         time.Time
}

const (
	inheritanceOutcomeReportPeriod = 7 * 24 * time.Hour
	maxEventsScanned               = 200 // how many entries of the event log are searched
)

// State returns the current keepers and pending transfers.
func (manager *Manager) State() (s State, err error) {
	err = manager.readState(func(v circlestate.View) error {
		s = newStateReader(v).buildState(manager.cfg.Now())
		return nil
	})
	return s, err
}

// FindKeeper finds a keeper by account ID.
func (s State) FindKeeper(id ident.AccountID) (Keeper, bool) {
	return findFirst(s.Keepers, func(k Keeper) bool { return k.ID == id })
}

// FindTransfer finds a pending transfer by its ID.
func (s State) FindTransfer(id string) (PendingTransfer, bool) {
	return findFirst(s.PendingTransfers, func(m PendingTransfer) bool { return m.ID == id })
}

// FindBox finds a box that can be transferred to another keeper. It skips boxes that were prepared
// as a gift and whose recipient has not taken ownership yet.
func (s State) FindBox(id ident.BoxID) (Box, bool) {
	for _, k := range s.Keepers {
		if b, ok := findFirst(k.Boxes, func(b Box) bool { return b.ID == id && !b.IsUnclaimedGift }); ok {
			return b, true
		}
	}
	return Box{}, false
}

// NeedsSignatureFrom reports whether a user's signature is wanted.
func (t PendingTransfer) NeedsSignatureFrom(id ident.AccountID) bool {
	return containsUser(t.PendingSigners, id)
}

// IsInvolved reports whether the user id is involved in the pending change of keeper m and may
// therefore cancel it. If m is a claim to inherit a dead keeper's boxes, all keepers are involved.
func (s State) IsInvolved(m PendingTransfer, id ident.AccountID) bool {
	_, isKeeper := s.FindKeeper(id)
	return m.OldKeeper.ID == id || m.NewKeeper.ID == id || m.NeedsSignatureFrom(id) || m.Kind == KindInheritance && isKeeper
}

func containsUser(users []User, id ident.AccountID) bool {
	return slices.ContainsFunc(users, func(p User) bool { return p.ID == id })
}

func findFirst[T any](list []T, match func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i], true
	}
	return found, false
}

// stateReader derives a [State] from one view of the circle state.
type stateReader struct {
	circlestate.View
	users   []User
	keepers []Keeper // KeyStatus is not filled in
}

func newStateReader(v circlestate.View) *stateReader {
	r := &stateReader{View: v}
	accounts := slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool { return a.IsRemoved })
	names := account.DisplayNames(accounts)
	for _, a := range accounts {
		r.users = append(r.users, User{a.ID, a.LoginName, names[a.ID]})
	}
	slices.SortFunc(r.users, func(a, b User) int { return collation.Compare(a.Name, b.Name) })
	boxesByKeeper := map[ident.AccountID][]Box{}
	for _, b := range v.Roster().ActiveBoxes() {
		boxesByKeeper[b.KeeperID] = append(boxesByKeeper[b.KeeperID], r.boxFromRoster(b))
	}
	for _, p := range r.users {
		if boxes := boxesByKeeper[p.ID]; boxes != nil {
			slices.SortFunc(boxes, func(a, b Box) int { return collation.Compare(a.Name, b.Name) })
			r.keepers = append(r.keepers, Keeper{User: p, Boxes: boxes})
		}
	}
	return r
}

func (r *stateReader) userByID(id ident.AccountID) User {
	p, _ := findFirst(r.users, func(p User) bool { return p.ID == id })
	return p
}

func (r *stateReader) boxFromRoster(b roster.Box) Box {
	house, _ := r.Roster().House(b.House)
	return Box{ID: b.ID, Name: b.Name, HouseName: house.Name, Keeper: r.userByID(b.KeeperID), IsUnclaimedGift: b.IsUnclaimedGift}
}

func (r *stateReader) buildState(now time.Time) State {
	s := State{Users: r.users}
	for _, b := range r.BoxesBelowLevel(MinFormatLevel) {
		s.OutdatedBoxes = append(s.OutdatedBoxes, r.boxFromRoster(b))
	}
	for _, p := range r.Petitions() {
		if m, ok := r.transferFromPetition(p); ok {
			s.PendingTransfers = append(s.PendingTransfers, m)
		}
	}
	for _, k := range r.keepers {
		k.KeyStatus = r.keyStatus(k.ID, s.PendingTransfers)
		s.Keepers = append(s.Keepers, k)
	}
	s.RecentInheritanceOutcomes = r.recentInheritanceOutcomes(now, s.PendingTransfers)
	return s
}

// transferFromPetition converts a petition (a membership change that is collecting signatures) into
// a [PendingTransfer]. It returns false if the petition does not change a box's keeper or keeper
// key, or if nobody can complete it.
func (r *stateReader) transferFromPetition(p circlestate.Petition) (m PendingTransfer, ok bool) {
	body, err := p.RosterChange.KeeperChangeBody()
	if err != nil {
		return m, false
	}
	change, needs, err := r.Roster().MergeSignatures(p.RosterChange)
	if err != nil || change.ChangeKind == roster.KindRekey && !change.IsSignedBy(body.Box.PublicKey()) {
		return m, false
	}
	box, _ := r.Roster().Box(body.Box)
	id := p.ID()
	m = PendingTransfer{
		ID: hex.EncodeToString(id[:8]), Kind: map[roster.ChangeKind]TransferKind{roster.KindHandover: KindHandover, roster.KindRekey: KindRekey, roster.KindInherit: KindInheritance}[change.ChangeKind],
		Boxes: []Box{r.boxFromRoster(box)}, OldKeeper: r.userByID(box.KeeperID), NewKeeper: r.userByID(body.NewKeeperID), PasswordResetHelper: r.userByID(body.PasswordResetHelper),
		SignaturesNeeded: needs, petitionID: id, keeperChangeBody: body,
	}
	if old, ok := findFirst(r.keepers, func(k Keeper) bool { return k.ID == box.KeeperID }); ok && m.Kind != KindHandover {
		m.Boxes = old.Boxes
	}
	if p.InheritanceDueAt != 0 && needs == 0 {
		m.InheritanceDueAt = time.UnixMilli(p.InheritanceDueAt)
	}
	r.classifySigners(&m, change)
	return m, true
}

// classifySigners divides the users who are entitled to sign into those who have signed and those
// who are still asked to.
func (r *stateReader) classifySigners(m *PendingTransfer, change roster.Change) {
	remaining := m.SignaturesNeeded
	if change.IsSignedBy(m.keeperChangeBody.NewKeeperKey) {
		m.SignedBy = append(m.SignedBy, m.NewKeeper)
	} else {
		m.PendingSigners, remaining = append(m.PendingSigners, m.NewKeeper), remaining-1
	}
	for _, k := range r.keepers {
		switch key, _ := r.Roster().KeeperKey(k.ID); {
		case !r.isEntitledToSign(*m, k.ID):
		case change.IsSignedBy(key):
			m.SignedBy = append(m.SignedBy, k.User)
		case remaining > 0:
			m.PendingSigners = append(m.PendingSigners, k.User)
		}
	}
}

// isEntitledToSign reports whether the keeper id is entitled to sign the change of keeper m. The
// user who receives the box always signs and is not covered here.
func (r *stateReader) isEntitledToSign(m PendingTransfer, id ident.AccountID) bool {
	switch m.Kind {
	case KindHandover:
		return id == m.OldKeeper.ID
	case KindRekey:
		return id != m.NewKeeper.ID && id != m.keeperChangeBody.PasswordResetHelper && r.canConfirmRekey(id)
	}
	return id != m.OldKeeper.ID && id != m.NewKeeper.ID
}

// recentInheritanceOutcomes searches the event log for the outcomes of recent claims to inherit a dead
// keeper's boxes. It omits an outcome if there has been a later claim to the boxes of the same
// keeper.
func (r *stateReader) recentInheritanceOutcomes(now time.Time, pending []PendingTransfer) (list []InheritanceOutcome) {
	byLogin := func(login string) User {
		p, _ := findFirst(r.users, func(p User) bool { return p.LoginName == login })
		return p
	}
	for _, e := range r.Events(maxEventsScanned) {
		at, a := time.UnixMilli(e.Time), e.Attrs
		if e.Type != "heir-dropped" && e.Type != "box-inherited" || now.Sub(at).Abs() > inheritanceOutcomeReportPeriod {
			continue
		}
		o := InheritanceOutcome{Box: a["box"], House: a["house"], From: byLogin(a["name"]), To: byLogin(a["keeper"]), By: byLogin(a["by"]), At: at}
		later := slices.ContainsFunc(list, func(l InheritanceOutcome) bool { return l.From == o.From }) ||
			slices.ContainsFunc(pending, func(m PendingTransfer) bool { return m.Kind == KindInheritance && m.OldKeeper == o.From })
		if !later && o.From.ID != "" && o.To.ID != "" && (o.By.ID != "") == (e.Type == "heir-dropped") {
			list = append(list, o)
		}
	}
	return list
}
