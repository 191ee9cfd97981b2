package circlestate

import (
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Moving: the circle is joining another one, and its records take no change meanwhile.
const Moving Code = "moving"

const maxTicket = 2 << 10 // bytes

// Engagement says that this circle is about to join another one, or was. There is one at most.
type Engagement struct {
	// Ticket is the invite, as text. It tells one engagement from the next.
	Ticket  string          `cbor:"1,keyasint"`
	Outlook Outlook         `cbor:"2,keyasint"`
	Who     ident.AccountID `cbor:"3,keyasint"` // began it

	// The rest is set by Apply. Times are in Unix milliseconds.

	// By is the box that talks with the inviter.
	By    ident.BoxID `cbor:"4,keyasint,omitempty"`
	Since int64       `cbor:"5,keyasint,omitempty"`
	// Signed are the admissions that keepers have signed, one for a box.
	Signed []roster.Change `cbor:"6,keyasint,omitempty"`
	// Accepted: a keeper of the other circle has said yes.
	Accepted bool `cbor:"7,keyasint,omitempty"`
	// Closed is since when the records take no change; zero while they do.
	Closed int64 `cbor:"8,keyasint,omitempty"`
	// Off is when it was called off, and Why a short code; zero while it holds.
	Off int64  `cbor:"9,keyasint,omitempty"`
	Why string `cbor:"10,keyasint,omitempty"`
}

// Step is what an Engage does. The numbers are stored.
type Step uint8

// The steps of an engagement. Agreeing and Accepting come in any order.
const (
	Beginning  Step = 1 // takes Outlook, Who and Signed
	Agreeing   Step = 2 // takes Signed
	Accepting  Step = 3 // takes Outlook
	Closing    Step = 4 // when all have said yes
	CallingOff Step = 5 // takes Why, and Who unless nobody here wanted that
)

// Engage takes a step of the engagement with a Ticket.
type Engage struct {
	Step    Step            `cbor:"1,keyasint"`
	Ticket  string          `cbor:"2,keyasint"`
	Outlook *Outlook        `cbor:"3,keyasint,omitempty"`
	Who     ident.AccountID `cbor:"4,keyasint,omitempty"`
	Signed  []roster.Change `cbor:"5,keyasint,omitempty"`
	Why     string          `cbor:"6,keyasint,omitempty"`
	// Closed says that whoever calls it off knows the records to be closed, and that the other circle
	// has not taken them. Else the outcome is Changed when they are.
	Closed bool `cbor:"7,keyasint,omitempty"`
}

func engagementKey() []byte { return []byte{tableEngagement} }

// Engagement returns the last one, also if it was called off.
func (v View) Engagement() (e Engagement, ok bool) {
	ok = v.get(engagementKey(), &e)
	return e, ok
}

// Holds reports whether there is an engagement that was not called off.
func (e Engagement) Holds() bool { return e.Ticket != "" && e.Off == 0 }

// Undecided returns the boxes whose keepers have not agreed yet.
func (e Engagement) Undecided(r *roster.State) []roster.Box {
	return slices.DeleteFunc(r.Members(), func(b roster.Box) bool { return e.signed(b) >= 0 })
}

// signed returns the place of the admission that the present keeper of a box has signed, -1 when there is none.
func (e Engagement) signed(b roster.Box) int {
	return slices.IndexFunc(e.Signed, func(c roster.Change) bool {
		body, _ := c.MarryBody()
		return body.Box == b.ID && body.Keeper == b.Keeper && body.Gift == b.Gift && body.KeeperKey.Equal(b.KeeperKey)
	})
}

// Consent returns the admissions of all boxes that a key keeps, signed with it.
func (o Outlook) Consent(r *roster.State, keeper ident.Key, at int64) (signed []roster.Change) {
	for _, b := range r.Members() {
		if !b.KeeperKey.Equal(keeper.Public()) {
			continue
		}
		body := admissionOf(r, b)
		body.Circle, body.Inviter, body.Rev, body.Time = o.Circle, o.Inviter, o.Box(b.ID).Rev, at
		signed = append(signed, roster.NewMarry(body, keeper))
	}
	return signed
}

// admissionOf is what a box is in its own circle.
func admissionOf(r *roster.State, b roster.Box) roster.MarryBody {
	h, _ := r.House(b.House)
	return roster.MarryBody{Box: b.ID, BoxName: b.Name, House: b.House, HouseName: h.Name, Keeper: b.Keeper, KeeperKey: b.KeeperKey, Gift: b.Gift}
}

// closedTo reports whether the records are being handed over, and must not change by an action. A takeover
// changes nothing that goes along, and without it the engagement could not be called off.
func (t *txn) closedTo(act action) bool {
	switch act.(type) {
	case *Engage, *Takeover:
		return false
	}
	e, _ := t.Engagement()
	return e.Holds() && e.Closed != 0
}

func (g *Engage) check() error {
	needsOutlook := g.Step == Beginning || g.Step == Accepting
	if g.Step < Beginning || g.Step > CallingOff || needsOutlook != (g.Outlook != nil) {
		return fmt.Errorf("step %d of an engagement", g.Step)
	}
	if g.Ticket == "" || len(g.Ticket) > maxTicket || len(g.Signed) > roster.MaxBoxes {
		return errSize
	}
	var err error
	if g.Step == CallingOff {
		err = CheckName(g.Why)
	}
	if g.Who != "" || g.Step == Beginning {
		err = errors.Join(err, checkHexID(string(g.Who)))
	}
	if needsOutlook {
		err = errors.Join(err, g.Outlook.Check())
	}
	return err
}

func (g *Engage) apply(t *txn) Code {
	e, _ := t.Engagement()
	switch {
	case g.Step == Beginning && e.Holds():
		return Exists
	case g.Step == Beginning:
		e = Engagement{Ticket: g.Ticket, Outlook: *g.Outlook, Who: g.Who, By: t.cmd.By, Since: t.cmd.Time}
	case !e.Holds() || e.Ticket != g.Ticket:
		return Missing
	case e.Closed != 0 && !(g.Step == CallingOff && g.Closed):
		return Changed
	}
	code := g.take(t, &e)
	t.put(engagementKey(), e)
	return code
}

func (g *Engage) take(t *txn, e *Engagement) Code {
	switch g.Step {
	case Beginning, Agreeing:
		return e.agree(t.roster, g.Signed)
	case Accepting:
		if g.Outlook.Circle != e.Outlook.Circle || g.Outlook.Inviter != e.Outlook.Inviter {
			return Invalid
		}
		e.Accepted, e.Outlook = true, *g.Outlook
	case Closing:
		if !e.Accepted || len(e.Undecided(t.roster)) > 0 {
			return NotYours // Invariant: no box goes anywhere without its keeper's word.
		}
		e.Closed = max(t.cmd.Time, 1)
	case CallingOff:
		e.Off, e.Why, e.Who, e.Signed = max(t.cmd.Time, 1), g.Why, g.Who, nil
	}
	return Done
}

// agree takes admissions that the keepers of their boxes have signed, and keeps those that still count.
func (e *Engagement) agree(r *roster.State, signed []roster.Change) Code {
	if len(signed) == 0 {
		return NotYours
	}
	for _, c := range signed {
		body, err := c.MarryBody()
		box, _ := r.Box(body.Box)
		if err != nil || roster.Check(c) != nil || body.Circle != e.Outlook.Circle || body.Inviter != e.Outlook.Inviter ||
			!r.Active(box.ID) || len(c.Sigs) != 1 || !c.SignedBy(box.KeeperKey) {
			return Refused
		}
	}
	all := Engagement{Signed: slices.Concat(signed, e.Signed)}
	e.Signed = nil
	for _, b := range r.Members() {
		if i := all.signed(b); i >= 0 {
			e.Signed = append(e.Signed, all.Signed[i])
		}
	}
	return Done
}
