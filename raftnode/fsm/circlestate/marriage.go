package circlestate

import (
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Why a circle cannot be taken in, beside TooOld (one of its boxes), TooNew (a box here), Exists (a box or the
// circle is here already) and Refused.
const (
	TooManyPeople Code = "too-many-people"
	TooManyBoxes  Code = "too-many-boxes"
	TooManySpaces Code = "too-many-spaces"
	// Barred: one of its boxes was called stolen here.
	Barred Code = "barred"
)

// Marry takes another circle in, all at once: its boxes, people and spaces. Its Dowry was put down in parts
// before; see Dowry.Commands.
type Marry struct {
	From   ident.CircleID `cbor:"1,keyasint"`
	Parts  int            `cbor:"2,keyasint"`
	Sum    [32]byte       `cbor:"3,keyasint"` // SHA-256 of the parts
	People int            `cbor:"4,keyasint"` // the most accounts that there may be afterwards
}

// Marriage says that a circle came into this one, or into one that did.
type Marriage struct {
	From  ident.CircleID `cbor:"1,keyasint"`
	Name  string         `cbor:"2,keyasint"`
	Time  int64          `cbor:"3,keyasint"` // Unix milliseconds
	Boxes []ident.BoxID  `cbor:"4,keyasint"`
	// Twins are the spaces that both had. They go on as they were here, and what those boxes hold of them are branches.
	Twins  []ident.ShardID `cbor:"5,keyasint,omitempty"`
	Logins []Login         `cbor:"6,keyasint,omitempty"`
	// Called has the names of before, of boxes that got another one or whose house did.
	Called []Foreseen `cbor:"7,keyasint,omitempty"`
	// Below is, for a twin, above the numbers of all replicas that those boxes had before.
	Below map[ident.ShardID]ident.ReplicaID `cbor:"8,keyasint,omitempty"`
}

// Login is a login name that became another one, because it was taken.
type Login struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	Was     string          `cbor:"2,keyasint"`
	Now     string          `cbor:"3,keyasint"`
}

// Outlook is what a circle says to another that it would take in. Its names are for people.
type Outlook struct {
	Circle  ident.CircleID `cbor:"1,keyasint"`
	Name    string         `cbor:"2,keyasint"`
	Inviter ident.BoxID    `cbor:"3,keyasint"`
	// Houses, Keepers and People are those that it has now.
	Houses  []string `cbor:"4,keyasint,omitempty"`
	Keepers []string `cbor:"5,keyasint,omitempty"`
	People  int      `cbor:"6,keyasint,omitempty"`

	Boxes  []Foreseen `cbor:"7,keyasint,omitempty"`
	Logins []Login    `cbor:"8,keyasint,omitempty"`
	Twins  int        `cbor:"9,keyasint,omitempty"`
}

// Foreseen is a box with its names, and the Rev that its admission has to name.
type Foreseen struct {
	Box   ident.BoxID `cbor:"1,keyasint"`
	Rev   uint64      `cbor:"2,keyasint,omitempty"`
	Name  string      `cbor:"3,keyasint"`
	House string      `cbor:"4,keyasint"`
}

// Box returns what is foreseen for a box, zero for one that came later.
func (o Outlook) Box(id ident.BoxID) Foreseen {
	if i := slices.IndexFunc(o.Boxes, func(f Foreseen) bool { return f.Box == id }); i >= 0 {
		return o.Boxes[i]
	}
	return Foreseen{}
}

// Check refuses an outlook that no circle can have.
func (o *Outlook) Check() error {
	if max(len(o.Houses), len(o.Keepers)) > roster.MaxBoxes || o.Inviter.PublicKey() == nil {
		return errSize
	}
	errs := []error{checkCircle(o.Circle), roster.CheckName(o.Name), checkLogins(o.Logins)}
	for _, name := range slices.Concat(o.Houses, o.Keepers) {
		errs = append(errs, checkText(name))
	}
	return errors.Join(append(errs, checkForeseen(o.Boxes))...)
}

func checkForeseen(list []Foreseen) error {
	if len(list) > roster.MaxBoxes {
		return errSize
	}
	var errs []error
	for _, b := range list {
		if b.Box.PublicKey() == nil {
			return ident.ErrBadBoxID
		}
		errs = append(errs, roster.CheckName(b.Name), roster.CheckName(b.House))
	}
	return errors.Join(errs...)
}

func (m *Marriage) check() error {
	if len(m.Boxes) > roster.MaxBoxes || slices.ContainsFunc(m.Boxes, func(b ident.BoxID) bool { return b.PublicKey() == nil }) {
		return errSize
	}
	return errors.Join(checkCircle(m.From), roster.CheckName(m.Name), checkLogins(m.Logins), checkForeseen(m.Called))
}

func checkLogins(list []Login) error {
	if len(list) > MaxAccounts {
		return errSize
	}
	var errs []error
	for _, l := range list {
		errs = append(errs, checkHexID(string(l.Account)), CheckName(l.Was), CheckName(l.Now))
	}
	return errors.Join(errs...)
}

// Marriages returns all, in the order in which they became known here.
func (v View) Marriages() []Marriage { return all[Marriage](v, tableMarriages) }

// MarriageOf returns the last marriage with which a box came from a circle.
func (v View) MarriageOf(from ident.CircleID, box ident.BoxID) (Marriage, bool) {
	for _, m := range slices.Backward(v.Marriages()) {
		if m.From == from && slices.Contains(m.Boxes, box) {
			return m, true
		}
	}
	return Marriage{}, false
}

// Before returns the number below which the replicas of a space at a box are gone, because the box came back by a
// marriage and made them branches; zero where it did not. The space may still count them since the parting.
func (v View) Before(space ident.ShardID, box ident.BoxID) (below ident.ReplicaID) {
	for _, m := range v.Marriages() {
		if slices.Contains(m.Boxes, box) {
			below = max(below, m.Below[space])
		}
	}
	return below
}

// Meant returns whom a login name may stand for at a box: who has it, and those who had it before their circle came.
// The first is whom it always stood for at that box.
func (v View) Meant(login string, at ident.BoxID) (list []Account) {
	if a, ok := v.AccountByName(login); ok {
		list = append(list, a)
	}
	for _, m := range slices.Backward(v.Marriages()) {
		for _, l := range m.Logins {
			if l.Was != login || slices.ContainsFunc(list, func(a Account) bool { return a.ID == l.Account }) {
				continue
			}
			switch a, ok := v.Account(l.Account); {
			case !ok || a.Removed:
			case slices.Contains(m.Boxes, at):
				list = slices.Insert(list, 0, a)
			default:
				list = append(list, a)
			}
		}
	}
	return list
}

// WasCalled reports whether an account had a login name before its circle came.
func (v View) WasCalled(id ident.AccountID, login string) bool {
	return slices.ContainsFunc(v.Marriages(), func(m Marriage) bool {
		return slices.ContainsFunc(m.Logins, func(l Login) bool { return l.Account == id && l.Was == login })
	})
}

// Foresee tells what a Marry by an inviter would do with a dowry or its sketch. It changes nothing.
func (v View) Foresee(d Dowry, inviter ident.BoxID, people int) (Outlook, Code) {
	r := v.Roster()
	o := Outlook{Circle: r.Circle(), Name: r.Name(), Inviter: inviter, People: int(v.readMeta().Accounts)}
	for _, h := range r.Houses() {
		o.Houses = append(o.Houses, h.Name)
	}
	for _, a := range v.Accounts() {
		if _, keeps := r.KeeperKey(a.ID); keeps {
			o.Keepers = append(o.Keepers, called(a))
		}
	}
	w := newWedding(&txn{View: v, cmd: Command{By: inviter}, meta: v.readMeta(), roster: r}, d)
	w.supposed = true
	if code := w.hold(people); code != Done {
		return o, code
	}
	for _, id := range w.marriage.Boxes {
		was, _ := r.Box(id)
		b, _ := w.roster.Box(id)
		h, _ := w.roster.House(b.House)
		o.Boxes = append(o.Boxes, Foreseen{id, was.Rev, b.Name, h.Name})
	}
	o.Logins, o.Twins = w.marriage.Logins, len(w.marriage.Twins)
	return o, Done
}

func called(a Account) string {
	if a.FullName != "" {
		return a.FullName
	}
	return a.Name
}

func (m *Marry) check() error {
	if m.Parts < 1 || m.Parts > MaxSealed || m.People < 0 {
		return errSize
	}
	return checkCircle(m.From)
}

func (m *Marry) apply(t *txn) Code {
	var whole []byte
	for n := range m.Parts {
		part, _ := t.Sealed(dowryPart(m.From, n))
		whole = append(whole, part.Value...)
	}
	if sha256.Sum256(whole) != m.Sum {
		return Missing
	}
	d, err := DecodeDowry(whole)
	if err != nil || d.Circle != m.From {
		return Invalid
	}
	w := newWedding(t, d)
	code := w.hold(m.People)
	t.writes, t.meta = append(t.writes, w.done...), w.meta
	return code
}

// inLaws is Branch for the records of a circle that came by a marriage. All came with its dowry, unless the
// circle went on for a while, in the belief that it had not been taken: then its new people and spaces follow.
func (b *branch) inLaws() []Command {
	for _, a := range b.mine.Accounts() {
		if _, known := b.theirs.Account(a.ID); !known && !a.Removed {
			b.newAccount(a)
		}
	}
	for _, s := range b.mine.Spaces() {
		b.space(s, b.box)
	}
	return b.commands
}
