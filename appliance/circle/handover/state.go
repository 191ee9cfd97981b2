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
	// Behind are the boxes that must be updated before anything here works.
	Behind  []Box    `json:"behind,omitempty"`
	Keepers []Keeper `json:"keepers"`
	Matters []Matter `json:"matters,omitempty"`

	People []Person  `json:"-"` // all, by name
	Lately []Outcome `json:"-"` // the latest for each keeper who was taken for dead
}

// Person is somebody with an account; zero is nobody.
type Person struct {
	ID    ident.AccountID `json:"id"`
	Login string          `json:"login"`
	Name  string          `json:"name"`
}

// Box is a box of the circle.
type Box struct {
	ID     ident.BoxID `json:"id"`
	Name   string      `json:"name"`
	House  string      `json:"house"`
	Keeper Person      `json:"keeper"`
	// Gift waits for its keeper, and is its giver's until then.
	Gift bool `json:"gift,omitempty"`
}

// Keeper is somebody who keeps boxes.
type Keeper struct {
	Person
	Boxes []Box `json:"boxes"`
	Word  Word  `json:"word"`
}

// Kind is a way in which a box gets another keeper. The texts are shown by --json and never change.
type Kind string

// The ways.
const (
	Hand    Kind = "hand"
	Regain  Kind = "regain"
	Inherit Kind = "inherit"
)

// Matter is a change of keeper that waits, for people or for its day.
type Matter struct {
	ID     string   `json:"id"`
	Kind   Kind     `json:"kind"`
	Boxes  []Box    `json:"boxes"`
	From   Person   `json:"from"`
	To     Person   `json:"to"`
	Helper Person   `json:"helper,omitzero"` // may know the new password
	Signed []Person `json:"signed,omitempty"`
	// Asked are those whose signature would count; Needs of them must sign.
	Asked []Person `json:"asked,omitempty"`
	Needs int      `json:"needs"`
	// Due is the earliest day of an inheritance; zero until all have signed.
	Due time.Time `json:"due,omitzero"`

	petition [32]byte
	body     roster.KeeperBody
}

// Outcome is how an inheritance ended.
type Outcome struct {
	Box, House string
	From, To   Person
	By         Person // who ended it; nobody: it came to pass
	At         time.Time
}

const (
	latelyFor  = 7 * 24 * time.Hour
	latelyRows = 200 // of the diary
)

// Look returns how things stand.
func (t *Torch) Look() (s State, err error) {
	err = t.look(func(v circlestate.View) error {
		s = read(v).state(t.cfg.Date())
		return nil
	})
	return s, err
}

// Keeper finds one.
func (s State) Keeper(id ident.AccountID) (Keeper, bool) {
	return first(s.Keepers, func(k Keeper) bool { return k.ID == id })
}

// Matter finds one that waits.
func (s State) Matter(id string) (Matter, bool) {
	return first(s.Matters, func(m Matter) bool { return m.ID == id })
}

// Box finds a box that can get another keeper.
func (s State) Box(id ident.BoxID) (Box, bool) {
	for _, k := range s.Keepers {
		if b, ok := first(k.Boxes, func(b Box) bool { return b.ID == id && !b.Gift }); ok {
			return b, true
		}
	}
	return Box{}, false
}

// Asks reports whether a person's signature is wanted.
func (m Matter) Asks(id ident.AccountID) bool { return among(m.Asked, id) }

// Concerns reports whether a person has a part in a matter, and so may end it. A death concerns all keepers.
func (s State) Concerns(m Matter, id ident.AccountID) bool {
	_, keeps := s.Keeper(id)
	return m.From.ID == id || m.To.ID == id || m.Asks(id) || m.Kind == Inherit && keeps
}

func among(people []Person, id ident.AccountID) bool {
	return slices.ContainsFunc(people, func(p Person) bool { return p.ID == id })
}

func first[T any](list []T, is func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i], true
	}
	return found, false
}

// reading is one look at the directory.
type reading struct {
	circlestate.View
	people  []Person
	keepers []Keeper // without their Word
}

func read(v circlestate.View) *reading {
	r := &reading{View: v}
	accounts := slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool { return a.Removed })
	names := account.Called(accounts)
	for _, a := range accounts {
		r.people = append(r.people, Person{a.ID, a.Name, names[a.ID]})
	}
	slices.SortFunc(r.people, func(a, b Person) int { return collation.Compare(a.Name, b.Name) })
	kept := map[ident.AccountID][]Box{}
	for _, b := range v.Roster().Members() {
		kept[b.Keeper] = append(kept[b.Keeper], r.box(b))
	}
	for _, p := range r.people {
		if boxes := kept[p.ID]; boxes != nil {
			slices.SortFunc(boxes, func(a, b Box) int { return collation.Compare(a.Name, b.Name) })
			r.keepers = append(r.keepers, Keeper{Person: p, Boxes: boxes})
		}
	}
	return r
}

func (r *reading) person(id ident.AccountID) Person {
	p, _ := first(r.people, func(p Person) bool { return p.ID == id })
	return p
}

func (r *reading) box(b roster.Box) Box {
	house, _ := r.Roster().House(b.House)
	return Box{ID: b.ID, Name: b.Name, House: house.Name, Keeper: r.person(b.Keeper), Gift: b.Gift}
}

func (r *reading) state(now time.Time) State {
	s := State{People: r.people}
	for _, b := range r.Behind(Level) {
		s.Behind = append(s.Behind, r.box(b))
	}
	for _, p := range r.Petitions() {
		if m, ok := r.matter(p); ok {
			s.Matters = append(s.Matters, m)
		}
	}
	for _, k := range r.keepers {
		k.Word = r.word(k.ID, s.Matters)
		s.Keepers = append(s.Keepers, k)
	}
	s.Lately = r.lately(now, s.Matters)
	return s
}

// matter reads a petition; false for one of another kind, or that nobody can complete.
func (r *reading) matter(p circlestate.Petition) (m Matter, ok bool) {
	body, err := p.Change.KeeperBody()
	if err != nil {
		return m, false
	}
	said, needs, err := r.Roster().Gather(p.Change)
	if err != nil || said.Kind == roster.Rekey && !said.SignedBy(body.Box.PublicKey()) {
		return m, false
	}
	box, _ := r.Roster().Box(body.Box)
	id := p.ID()
	m = Matter{
		ID: hex.EncodeToString(id[:8]), Kind: map[roster.Kind]Kind{roster.Hand: Hand, roster.Rekey: Regain, roster.Inherit: Inherit}[said.Kind],
		Boxes: []Box{r.box(box)}, From: r.person(box.Keeper), To: r.person(body.Keeper), Helper: r.person(body.Helper),
		Needs: needs, petition: id, body: body,
	}
	if old, ok := first(r.keepers, func(k Keeper) bool { return k.ID == box.Keeper }); ok && m.Kind != Hand {
		m.Boxes = old.Boxes
	}
	if p.Due != 0 && needs == 0 {
		m.Due = time.UnixMilli(p.Due)
	}
	r.ask(&m, said)
	return m, true
}

// ask sorts those who have a say by whether they have signed.
func (r *reading) ask(m *Matter, said roster.Change) {
	more := m.Needs
	if said.SignedBy(m.body.KeeperKey) {
		m.Signed = append(m.Signed, m.To)
	} else {
		m.Asked, more = append(m.Asked, m.To), more-1
	}
	for _, k := range r.keepers {
		switch key, _ := r.Roster().KeeperKey(k.ID); {
		case !r.hasSay(*m, k.ID):
		case said.SignedBy(key):
			m.Signed = append(m.Signed, k.Person)
		case more > 0:
			m.Asked = append(m.Asked, k.Person)
		}
	}
}

// hasSay reports whether a keeper signs a matter beside the one who gets the box.
func (r *reading) hasSay(m Matter, id ident.AccountID) bool {
	switch m.Kind {
	case Hand:
		return id == m.From.ID
	case Regain:
		return id != m.To.ID && id != m.body.Helper && r.mayConfirm(id)
	}
	return id != m.From.ID && id != m.To.ID
}

// lately finds in the diary how inheritances ended, unless another was asked for since.
func (r *reading) lately(now time.Time, open []Matter) (list []Outcome) {
	named := func(login string) Person {
		p, _ := first(r.people, func(p Person) bool { return p.Login == login })
		return p
	}
	for _, e := range r.Diary(latelyRows) {
		at, a := time.UnixMilli(e.Time), e.About
		if e.What != "heir-dropped" && e.What != "box-inherited" || now.Sub(at).Abs() > latelyFor {
			continue
		}
		o := Outcome{Box: a["box"], House: a["house"], From: named(a["name"]), To: named(a["keeper"]), By: named(a["by"]), At: at}
		later := slices.ContainsFunc(list, func(l Outcome) bool { return l.From == o.From }) ||
			slices.ContainsFunc(open, func(m Matter) bool { return m.Kind == Inherit && m.From == o.From })
		if !later && o.From.ID != "" && o.To.ID != "" && (o.By.ID != "") == (e.What == "heir-dropped") {
			list = append(list, o)
		}
	}
	return list
}
