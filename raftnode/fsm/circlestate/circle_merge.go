package circlestate

import (
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Why a circle cannot be taken in, beside BoxTooOld (one of its boxes), CircleLevelTooLow (a box here), Exists (a box or the
// circle is here already) and Refused.
const (
	TooManyUsers  ResultCode = "too-many-people"
	TooManyBoxes  ResultCode = "too-many-boxes"
	TooManySpaces ResultCode = "too-many-spaces"
	// StolenBoxBarred: one of its boxes was called stolen here.
	StolenBoxBarred ResultCode = "barred"
)

// MergeCircle takes another circle in, all at once: its boxes, people and spaces. Its Dowry was put down in parts
// before; see MergeBundle.Commands.
type MergeCircle struct {
	From     ident.CircleID `cbor:"1,keyasint"`
	Parts    int            `cbor:"2,keyasint"`
	Checksum [32]byte       `cbor:"3,keyasint"` // SHA-256 of the parts
	MaxUsers int            `cbor:"4,keyasint"` // the most accounts that there may be afterwards
}

// CompletedMerge says that a circle came into this one, or into one that did.
type CompletedMerge struct {
	From  ident.CircleID `cbor:"1,keyasint"`
	Name  string         `cbor:"2,keyasint"`
	Time  int64          `cbor:"3,keyasint"` // Unix milliseconds
	Boxes []ident.BoxID  `cbor:"4,keyasint"`
	// CommonSpaces are the spaces that both had. They go on as they were here, and what those boxes hold of them are branches.
	CommonSpaces  []ident.ShardID `cbor:"5,keyasint,omitempty"`
	RenamedLogins []RenamedLogin  `cbor:"6,keyasint,omitempty"`
	// OldBoxNames has the names of before, of boxes that got another one or whose house did.
	OldBoxNames []PlannedBox `cbor:"7,keyasint,omitempty"`
	// ReplicaIDFloors is, for a twin, above the numbers of all replicas that those boxes had before.
	ReplicaIDFloors map[ident.ShardID]ident.ReplicaID `cbor:"8,keyasint,omitempty"`
}

// RenamedLogin is a login name that became another one, because it was taken.
type RenamedLogin struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	OldName string          `cbor:"2,keyasint"`
	NewName string          `cbor:"3,keyasint"`
}

// MergePreview is what a circle says to another that it would take in. Its names are for people.
type MergePreview struct {
	Circle  ident.CircleID `cbor:"1,keyasint"`
	Name    string         `cbor:"2,keyasint"`
	Inviter ident.BoxID    `cbor:"3,keyasint"`
	// Houses, Keepers and People are those that it has now.
	Houses    []string `cbor:"4,keyasint,omitempty"`
	Keepers   []string `cbor:"5,keyasint,omitempty"`
	UserCount int      `cbor:"6,keyasint,omitempty"`

	Boxes            []PlannedBox   `cbor:"7,keyasint,omitempty"`
	RenamedLogins    []RenamedLogin `cbor:"8,keyasint,omitempty"`
	CommonSpaceCount int            `cbor:"9,keyasint,omitempty"`
}

// PlannedBox is a box with its names, and the Rev that its admission has to name.
type PlannedBox struct {
	Box   ident.BoxID `cbor:"1,keyasint"`
	Rev   uint64      `cbor:"2,keyasint,omitempty"`
	Name  string      `cbor:"3,keyasint"`
	House string      `cbor:"4,keyasint"`
}

// Box returns what is foreseen for a box, zero for one that came later.
func (o MergePreview) Box(id ident.BoxID) PlannedBox {
	if i := slices.IndexFunc(o.Boxes, func(f PlannedBox) bool { return f.Box == id }); i >= 0 {
		return o.Boxes[i]
	}
	return PlannedBox{}
}

// Check refuses an outlook that no circle can have.
func (o *MergePreview) Check() error {
	if max(len(o.Houses), len(o.Keepers)) > roster.MaxBoxes || o.Inviter.PublicKey() == nil {
		return errOutOfBounds
	}
	errs := []error{checkCircleID(o.Circle), roster.ValidateName(o.Name), checkRenamedLogins(o.RenamedLogins)}
	for _, name := range slices.Concat(o.Houses, o.Keepers) {
		errs = append(errs, checkText(name))
	}
	return errors.Join(append(errs, checkPlannedBoxes(o.Boxes))...)
}

func checkPlannedBoxes(list []PlannedBox) error {
	if len(list) > roster.MaxBoxes {
		return errOutOfBounds
	}
	var errs []error
	for _, b := range list {
		if b.Box.PublicKey() == nil {
			return ident.ErrInvalidBoxID
		}
		errs = append(errs, roster.ValidateName(b.Name), roster.ValidateName(b.House))
	}
	return errors.Join(errs...)
}

func (m *CompletedMerge) check() error {
	if len(m.Boxes) > roster.MaxBoxes || slices.ContainsFunc(m.Boxes, func(b ident.BoxID) bool { return b.PublicKey() == nil }) {
		return errOutOfBounds
	}
	return errors.Join(checkCircleID(m.From), roster.ValidateName(m.Name), checkRenamedLogins(m.RenamedLogins), checkPlannedBoxes(m.OldBoxNames))
}

func checkRenamedLogins(list []RenamedLogin) error {
	if len(list) > MaxAccounts {
		return errOutOfBounds
	}
	var errs []error
	for _, l := range list {
		errs = append(errs, checkHexID(string(l.Account)), CheckName(l.OldName), CheckName(l.NewName))
	}
	return errors.Join(errs...)
}

// CompletedMerges returns all, in the order in which they became known here.
func (v View) CompletedMerges() []CompletedMerge {
	return allRecords[CompletedMerge](v, tableCompletedMerges)
}

// FindCompletedMerge returns the last marriage with which a box came from a circle.
func (v View) FindCompletedMerge(from ident.CircleID, box ident.BoxID) (CompletedMerge, bool) {
	for _, m := range slices.Backward(v.CompletedMerges()) {
		if m.From == from && slices.Contains(m.Boxes, box) {
			return m, true
		}
	}
	return CompletedMerge{}, false
}

// ReplicaIDFloor returns the number below which the replicas of a space at a box are gone, because the box came back by a
// marriage and made them branches; zero where it did not. The space may still count them since the parting.
func (v View) ReplicaIDFloor(space ident.ShardID, box ident.BoxID) (below ident.ReplicaID) {
	for _, m := range v.CompletedMerges() {
		if slices.Contains(m.Boxes, box) {
			below = max(below, m.ReplicaIDFloors[space])
		}
	}
	return below
}

// AccountsForLogin returns whom a login name may stand for at a box: who has it, and those who had it before their circle came.
// The first is whom it always stood for at that box.
func (v View) AccountsForLogin(login string, at ident.BoxID) (list []Account) {
	if a, ok := v.AccountByName(login); ok {
		list = append(list, a)
	}
	for _, m := range slices.Backward(v.CompletedMerges()) {
		for _, l := range m.RenamedLogins {
			if l.OldName != login || slices.ContainsFunc(list, func(a Account) bool { return a.ID == l.Account }) {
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

// HadLoginName reports whether an account had a login name before its circle came.
func (v View) HadLoginName(id ident.AccountID, login string) bool {
	return slices.ContainsFunc(v.CompletedMerges(), func(m CompletedMerge) bool {
		return slices.ContainsFunc(m.RenamedLogins, func(l RenamedLogin) bool { return l.Account == id && l.OldName == login })
	})
}

// PreviewMerge tells what a Marry by an inviter would do with a dowry or its sketch. It changes nothing.
func (v View) PreviewMerge(d MergeBundle, inviter ident.BoxID, maxUsers int) (MergePreview, ResultCode) {
	r := v.Roster()
	o := MergePreview{Circle: r.Circle(), Name: r.Name(), Inviter: inviter, UserCount: int(v.readMeta().AccountCount)}
	for _, h := range r.Houses() {
		o.Houses = append(o.Houses, h.Name)
	}
	for _, a := range v.Accounts() {
		if _, isKeeper := r.KeeperKey(a.ID); isKeeper {
			o.Keepers = append(o.Keepers, displayName(a))
		}
	}
	w := newCircleMergeTxn(&txn{View: v, cmd: Command{Proposer: inviter}, meta: v.readMeta(), roster: r}, d)
	w.dryRun = true
	if code := w.mergeAll(maxUsers); code != Done {
		return o, code
	}
	for _, id := range w.result.Boxes {
		was, _ := r.Box(id)
		b, _ := w.roster.Box(id)
		h, _ := w.roster.House(b.House)
		o.Boxes = append(o.Boxes, PlannedBox{id, was.Rev, b.Name, h.Name})
	}
	o.RenamedLogins, o.CommonSpaceCount = w.result.RenamedLogins, len(w.result.CommonSpaces)
	return o, Done
}

func displayName(a Account) string {
	if a.FullName != "" {
		return a.FullName
	}
	return a.Name
}

func (m *MergeCircle) check() error {
	if m.Parts < 1 || m.Parts > MaxSealedValues || m.MaxUsers < 0 {
		return errOutOfBounds
	}
	return checkCircleID(m.From)
}

func (m *MergeCircle) apply(t *txn) ResultCode {
	var encoded []byte
	for n := range m.Parts {
		part, _ := t.SealedValue(mergeBundlePartName(m.From, n))
		encoded = append(encoded, part.Value...)
	}
	if sha256.Sum256(encoded) != m.Checksum {
		return NotFound
	}
	d, err := DecodeMergeBundle(encoded)
	if err != nil || d.Circle != m.From {
		return Invalid
	}
	w := newCircleMergeTxn(t, d)
	code := w.mergeAll(m.MaxUsers)
	t.writes, t.meta = append(t.writes, w.flushedWrites...), w.meta
	return code
}

// commandsAfterCircleMerge is Branch for the records of a circle that came by a marriage. All came with its dowry, unless the
// circle went on for a while, in the belief that it had not been taken: then its new people and spaces follow.
func (b *branchDiff) commandsAfterCircleMerge() []Command {
	for _, a := range b.source.Accounts() {
		if _, known := b.target.Account(a.ID); !known && !a.Removed {
			b.mergeNewAccount(a)
		}
	}
	for _, s := range b.source.Spaces() {
		b.mergeNewSpace(s, b.box)
	}
	return b.commands
}
