package circlestate

import (
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// FrozenForMerge: the circle is joining another one, and its records take no change meanwhile.
const FrozenForMerge ResultCode = "moving"

const maxTicketSize = 2 << 10 // bytes

// PendingMerge says that this circle is about to join another one, or was. There is one at most.
type PendingMerge struct {
	// Ticket is the invite, as text. It tells one engagement from the next.
	Ticket  string          `cbor:"1,keyasint"`
	Preview MergePreview    `cbor:"2,keyasint"`
	Account ident.AccountID `cbor:"3,keyasint"` // began it

	// The rest is set by Apply. Times are in Unix milliseconds.

	// ContactBox is the box that talks with the inviter.
	ContactBox ident.BoxID `cbor:"4,keyasint,omitempty"`
	StartedAt  int64       `cbor:"5,keyasint,omitempty"`
	// SignedAdmissions are the admissions that keepers have signed, one for a box.
	SignedAdmissions []roster.Change `cbor:"6,keyasint,omitempty"`
	// Accepted: a keeper of the other circle has said yes.
	Accepted bool `cbor:"7,keyasint,omitempty"`
	// FrozenAt is since when the records take no change; zero while they do.
	FrozenAt int64 `cbor:"8,keyasint,omitempty"`
	// CancelledAt is when it was called off, and Why a short code; zero while it holds.
	CancelledAt  int64  `cbor:"9,keyasint,omitempty"`
	CancelReason string `cbor:"10,keyasint,omitempty"`
}

// MergeStep is what an Engage does. The numbers are stored.
type MergeStep uint8

// The steps of an engagement. Agreeing and Accepting come in any order.
const (
	MergeStepBegin   MergeStep = 1 // takes Outlook, Who and Signed
	MergeStepConsent MergeStep = 2 // takes Signed
	MergeStepAccept  MergeStep = 3 // takes Outlook
	MergeStepFreeze  MergeStep = 4 // when all have said yes
	MergeStepCancel  MergeStep = 5 // takes Why, and Who unless nobody here wanted that
)

// UpdatePendingMerge takes a step of the engagement with a Ticket.
type UpdatePendingMerge struct {
	Step             MergeStep       `cbor:"1,keyasint"`
	Ticket           string          `cbor:"2,keyasint"`
	Preview          *MergePreview   `cbor:"3,keyasint,omitempty"`
	Account          ident.AccountID `cbor:"4,keyasint,omitempty"`
	SignedAdmissions []roster.Change `cbor:"5,keyasint,omitempty"`
	CancelReason     string          `cbor:"6,keyasint,omitempty"`
	// ConfirmUnfreeze says that whoever calls it off knows the records to be closed, and that the other circle
	// has not taken them. Else the outcome is Changed when they are.
	ConfirmUnfreeze bool `cbor:"7,keyasint,omitempty"`
}

func pendingMergeKey() []byte { return []byte{tablePendingMerge} }

// PendingMerge returns the last one, also if it was called off.
func (v View) PendingMerge() (e PendingMerge, ok bool) {
	ok = v.get(pendingMergeKey(), &e)
	return e, ok
}

// IsActive reports whether there is an engagement that was not called off.
func (e PendingMerge) IsActive() bool { return e.Ticket != "" && e.CancelledAt == 0 }

// BoxesWithoutConsent returns the boxes whose keepers have not agreed yet.
func (e PendingMerge) BoxesWithoutConsent(r *roster.State) []roster.Box {
	return slices.DeleteFunc(r.Members(), func(b roster.Box) bool { return e.admissionIndex(b) >= 0 })
}

// admissionIndex returns the place of the admission that the present keeper of a box has signed, -1 when there is none.
func (e PendingMerge) admissionIndex(b roster.Box) int {
	return slices.IndexFunc(e.SignedAdmissions, func(c roster.Change) bool {
		body, _ := c.MergeAdmitBody()
		return body.Box == b.ID && body.Keeper == b.Keeper && body.Gift == b.Gift && body.KeeperKey.Equal(b.KeeperKey)
	})
}

// SignAdmissions returns the admissions of all boxes that a key keeps, signed with it.
func (o MergePreview) SignAdmissions(r *roster.State, keeper ident.Key, at int64) (signed []roster.Change) {
	for _, b := range r.Members() {
		if !b.KeeperKey.Equal(keeper.Public()) {
			continue
		}
		body := admissionBody(r, b)
		body.Circle, body.Inviter, body.Rev, body.Time = o.Circle, o.Inviter, o.Box(b.ID).Rev, at
		signed = append(signed, roster.NewMergeAdmit(body, keeper))
	}
	return signed
}

// admissionBody is what a box is in its own circle.
func admissionBody(r *roster.State, b roster.Box) roster.MergeAdmitBody {
	h, _ := r.House(b.House)
	return roster.MergeAdmitBody{Box: b.ID, BoxName: b.Name, House: b.House, HouseName: h.Name, Keeper: b.Keeper, KeeperKey: b.KeeperKey, Gift: b.Gift}
}

// isFrozenFor reports whether the records are being handed over, and must not change by an action. A takeover
// changes nothing that goes along, and without it the engagement could not be called off.
func (t *txn) isFrozenFor(act commandPayload) bool {
	switch act.(type) {
	case *UpdatePendingMerge, *Takeover:
		return false
	}
	e, _ := t.PendingMerge()
	return e.IsActive() && e.FrozenAt != 0
}

func (g *UpdatePendingMerge) check() error {
	needsPreview := g.Step == MergeStepBegin || g.Step == MergeStepAccept
	if g.Step < MergeStepBegin || g.Step > MergeStepCancel || needsPreview != (g.Preview != nil) {
		return fmt.Errorf("step %d of an engagement", g.Step)
	}
	if g.Ticket == "" || len(g.Ticket) > maxTicketSize || len(g.SignedAdmissions) > roster.MaxBoxes {
		return errOutOfBounds
	}
	var err error
	if g.Step == MergeStepCancel {
		err = CheckName(g.CancelReason)
	}
	if g.Account != "" || g.Step == MergeStepBegin {
		err = errors.Join(err, checkHexID(string(g.Account)))
	}
	if needsPreview {
		err = errors.Join(err, g.Preview.Check())
	}
	return err
}

func (g *UpdatePendingMerge) apply(t *txn) ResultCode {
	e, _ := t.PendingMerge()
	switch {
	case g.Step == MergeStepBegin && e.IsActive():
		return AlreadyExists
	case g.Step == MergeStepBegin:
		e = PendingMerge{Ticket: g.Ticket, Preview: *g.Preview, Account: g.Account, ContactBox: t.cmd.Proposer, StartedAt: t.cmd.Time}
	case !e.IsActive() || e.Ticket != g.Ticket:
		return NotFound
	case e.FrozenAt != 0 && !(g.Step == MergeStepCancel && g.ConfirmUnfreeze):
		return VersionConflict
	}
	code := g.applyStep(t, &e)
	t.put(pendingMergeKey(), e)
	return code
}

func (g *UpdatePendingMerge) applyStep(t *txn, e *PendingMerge) ResultCode {
	switch g.Step {
	case MergeStepBegin, MergeStepConsent:
		return e.addAdmissions(t.roster, g.SignedAdmissions)
	case MergeStepAccept:
		if g.Preview.Circle != e.Preview.Circle || g.Preview.Inviter != e.Preview.Inviter {
			return Invalid
		}
		e.Accepted, e.Preview = true, *g.Preview
	case MergeStepFreeze:
		if !e.Accepted || len(e.BoxesWithoutConsent(t.roster)) > 0 {
			return NotAuthorized // Invariant: no box goes anywhere without its keeper's word.
		}
		e.FrozenAt = max(t.cmd.Time, 1)
	case MergeStepCancel:
		e.CancelledAt, e.CancelReason, e.Account, e.SignedAdmissions = max(t.cmd.Time, 1), g.CancelReason, g.Account, nil
	}
	return Done
}

// addAdmissions takes admissions that the keepers of their boxes have signed, and keeps those that still count.
func (e *PendingMerge) addAdmissions(r *roster.State, signed []roster.Change) ResultCode {
	if len(signed) == 0 {
		return NotAuthorized
	}
	for _, c := range signed {
		body, err := c.MergeAdmitBody()
		box, _ := r.Box(body.Box)
		if err != nil || roster.Validate(c) != nil || body.Circle != e.Preview.Circle || body.Inviter != e.Preview.Inviter ||
			!r.IsActive(box.ID) || len(c.Sigs) != 1 || !c.IsSignedBy(box.KeeperKey) {
			return Rejected
		}
	}
	all := PendingMerge{SignedAdmissions: slices.Concat(signed, e.SignedAdmissions)}
	e.SignedAdmissions = nil
	for _, b := range r.Members() {
		if i := all.admissionIndex(b); i >= 0 {
			e.SignedAdmissions = append(e.SignedAdmissions, all.SignedAdmissions[i])
		}
	}
	return Done
}
