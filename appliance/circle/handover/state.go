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

// State is who keeps what, and what waits, as far as this box knows.
type State struct {
	// OutdatedBoxes are the boxes that must be updated before anything here works.
	OutdatedBoxes []Box             `json:"behind,omitempty"`
	Keepers       []Keeper          `json:"keepers"`
	Transfers     []PendingTransfer `json:"matters,omitempty"`

	Users          []User               `json:"-"` // all, by name
	RecentOutcomes []InheritanceOutcome `json:"-"` // the latest for each keeper who was taken for dead
}

// User is somebody with an account; zero is nobody.
type User struct {
	ID    ident.AccountID `json:"id"`
	Login string          `json:"login"`
	Name  string          `json:"name"`
}

// Box is a box of the circle.
type Box struct {
	ID     ident.BoxID `json:"id"`
	Name   string      `json:"name"`
	House  string      `json:"house"`
	Keeper User        `json:"keeper"`
	// UnclaimedGift waits for its keeper, and is its giver's until then.
	UnclaimedGift bool `json:"gift,omitempty"`
}

// Keeper is somebody who keeps boxes.
type Keeper struct {
	User
	Boxes     []Box     `json:"boxes"`
	KeyStatus KeyStatus `json:"word"`
}

// TransferKind is a way in which a box gets another keeper. The texts are shown by --json and never change.
type TransferKind string

// The ways.
const (
	KindHandover    TransferKind = "hand"
	KindRekey       TransferKind = "regain"
	KindInheritance TransferKind = "inherit"
)

// PendingTransfer is a change of keeper that waits, for people or for its day.
type PendingTransfer struct {
	ID     string       `json:"id"`
	Kind   TransferKind `json:"kind"`
	Boxes  []Box        `json:"boxes"`
	From   User         `json:"from"`
	To     User         `json:"to"`
	Helper User         `json:"helper,omitzero"` // may know the new password
	Signed []User       `json:"signed,omitempty"`
	// PendingSigners are those whose signature would count; Needs of them must sign.
	PendingSigners   []User `json:"asked,omitempty"`
	SignaturesNeeded int    `json:"needs"`
	// Due is the earliest day of an inheritance; zero until all have signed.
	Due time.Time `json:"due,omitzero"`

	petitionID [32]byte
	body       roster.KeeperChangeBody
}

// InheritanceOutcome is how an inheritance ended.
type InheritanceOutcome struct {
	Box, House string
	From, To   User
	By         User // who ended it; nobody: it came to pass
	At         time.Time
}

const (
	recentPeriod     = 7 * 24 * time.Hour
	maxEventsScanned = 200 // of the diary
)

// State returns how things stand.
func (t *Manager) State() (s State, err error) {
	err = t.readState(func(v circlestate.View) error {
		s = newStateReader(v).buildState(t.cfg.Now())
		return nil
	})
	return s, err
}

// FindKeeper finds one.
func (s State) FindKeeper(id ident.AccountID) (Keeper, bool) {
	return findFirst(s.Keepers, func(k Keeper) bool { return k.ID == id })
}

// FindTransfer finds one that waits.
func (s State) FindTransfer(id string) (PendingTransfer, bool) {
	return findFirst(s.Transfers, func(m PendingTransfer) bool { return m.ID == id })
}

// FindBox finds a box that can get another keeper.
func (s State) FindBox(id ident.BoxID) (Box, bool) {
	for _, k := range s.Keepers {
		if b, ok := findFirst(k.Boxes, func(b Box) bool { return b.ID == id && !b.UnclaimedGift }); ok {
			return b, true
		}
	}
	return Box{}, false
}

// NeedsSignatureFrom reports whether a person's signature is wanted.
func (m PendingTransfer) NeedsSignatureFrom(id ident.AccountID) bool {
	return containsUser(m.PendingSigners, id)
}

// IsInvolved reports whether a person has a part in a matter, and so may end it. A death concerns all keepers.
func (s State) IsInvolved(m PendingTransfer, id ident.AccountID) bool {
	_, isKeeper := s.FindKeeper(id)
	return m.From.ID == id || m.To.ID == id || m.NeedsSignatureFrom(id) || m.Kind == KindInheritance && isKeeper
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

// stateReader is one look at the directory.
type stateReader struct {
	circlestate.View
	users   []User
	keepers []Keeper // without their Word
}

func newStateReader(v circlestate.View) *stateReader {
	r := &stateReader{View: v}
	accounts := slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool { return a.Removed })
	names := account.DisplayNames(accounts)
	for _, a := range accounts {
		r.users = append(r.users, User{a.ID, a.Name, names[a.ID]})
	}
	slices.SortFunc(r.users, func(a, b User) int { return collation.Compare(a.Name, b.Name) })
	boxesByKeeper := map[ident.AccountID][]Box{}
	for _, b := range v.Roster().Members() {
		boxesByKeeper[b.Keeper] = append(boxesByKeeper[b.Keeper], r.describeBox(b))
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

func (r *stateReader) describeBox(b roster.Box) Box {
	house, _ := r.Roster().House(b.House)
	return Box{ID: b.ID, Name: b.Name, House: house.Name, Keeper: r.userByID(b.Keeper), UnclaimedGift: b.Gift}
}

func (r *stateReader) buildState(now time.Time) State {
	s := State{Users: r.users}
	for _, b := range r.BoxesBelowLevel(MinFormatLevel) {
		s.OutdatedBoxes = append(s.OutdatedBoxes, r.describeBox(b))
	}
	for _, p := range r.Petitions() {
		if m, ok := r.transferFromPetition(p); ok {
			s.Transfers = append(s.Transfers, m)
		}
	}
	for _, k := range r.keepers {
		k.KeyStatus = r.keyStatus(k.ID, s.Transfers)
		s.Keepers = append(s.Keepers, k)
	}
	s.RecentOutcomes = r.recentOutcomes(now, s.Transfers)
	return s
}

// transferFromPetition reads a petition; false for one of another kind, or that nobody can complete.
func (r *stateReader) transferFromPetition(p circlestate.Petition) (m PendingTransfer, ok bool) {
	body, err := p.Change.KeeperChangeBody()
	if err != nil {
		return m, false
	}
	change, needs, err := r.Roster().MergeSignatures(p.Change)
	if err != nil || change.Kind == roster.KindRekey && !change.IsSignedBy(body.Box.PublicKey()) {
		return m, false
	}
	box, _ := r.Roster().Box(body.Box)
	id := p.ID()
	m = PendingTransfer{
		ID: hex.EncodeToString(id[:8]), Kind: map[roster.Kind]TransferKind{roster.KindHandover: KindHandover, roster.KindRekey: KindRekey, roster.KindInherit: KindInheritance}[change.Kind],
		Boxes: []Box{r.describeBox(box)}, From: r.userByID(box.Keeper), To: r.userByID(body.Keeper), Helper: r.userByID(body.ResetHelper),
		SignaturesNeeded: needs, petitionID: id, body: body,
	}
	if old, ok := findFirst(r.keepers, func(k Keeper) bool { return k.ID == box.Keeper }); ok && m.Kind != KindHandover {
		m.Boxes = old.Boxes
	}
	if p.DueAt != 0 && needs == 0 {
		m.Due = time.UnixMilli(p.DueAt)
	}
	r.classifySigners(&m, change)
	return m, true
}

// classifySigners sorts those who have a say by whether they have signed.
func (r *stateReader) classifySigners(m *PendingTransfer, change roster.Change) {
	remaining := m.SignaturesNeeded
	if change.IsSignedBy(m.body.KeeperKey) {
		m.Signed = append(m.Signed, m.To)
	} else {
		m.PendingSigners, remaining = append(m.PendingSigners, m.To), remaining-1
	}
	for _, k := range r.keepers {
		switch key, _ := r.Roster().KeeperKey(k.ID); {
		case !r.isEntitledToSign(*m, k.ID):
		case change.IsSignedBy(key):
			m.Signed = append(m.Signed, k.User)
		case remaining > 0:
			m.PendingSigners = append(m.PendingSigners, k.User)
		}
	}
}

// isEntitledToSign reports whether a keeper signs a matter beside the one who gets the box.
func (r *stateReader) isEntitledToSign(m PendingTransfer, id ident.AccountID) bool {
	switch m.Kind {
	case KindHandover:
		return id == m.From.ID
	case KindRekey:
		return id != m.To.ID && id != m.body.ResetHelper && r.canConfirmRekey(id)
	}
	return id != m.From.ID && id != m.To.ID
}

// recentOutcomes finds in the diary how inheritances ended, unless another was asked for since.
func (r *stateReader) recentOutcomes(now time.Time, pending []PendingTransfer) (list []InheritanceOutcome) {
	byLogin := func(login string) User {
		p, _ := findFirst(r.users, func(p User) bool { return p.Login == login })
		return p
	}
	for _, e := range r.Events(maxEventsScanned) {
		at, a := time.UnixMilli(e.Time), e.Attrs
		if e.Type != "heir-dropped" && e.Type != "box-inherited" || now.Sub(at).Abs() > recentPeriod {
			continue
		}
		o := InheritanceOutcome{Box: a["box"], House: a["house"], From: byLogin(a["name"]), To: byLogin(a["keeper"]), By: byLogin(a["by"]), At: at}
		later := slices.ContainsFunc(list, func(l InheritanceOutcome) bool { return l.From == o.From }) ||
			slices.ContainsFunc(pending, func(m PendingTransfer) bool { return m.Kind == KindInheritance && m.From == o.From })
		if !later && o.From.ID != "" && o.To.ID != "" && (o.By.ID != "") == (e.Type == "heir-dropped") {
			list = append(list, o)
		}
	}
	return list
}
