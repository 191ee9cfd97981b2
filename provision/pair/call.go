package pair

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// A ticket also opens other talks than that of one fresh box, such as that of a whole circle. They begin
// alike, with hello, challenge and question; then the stream is the callers' own.

// Call opens a stream of a protocol to the inviter, who answers with Hear, and has both prove that they know the
// ticket's secret. Of the Joiner it needs Host and Ticket. The words are those that the inviter shows. A
// ticket that is good no more is a *Refusal. The way to the inviter stays open until HangUp.
func Call(ctx context.Context, j Joiner, protocol string) (p2p.Stream, []Word, error) {
	if err := Dial(ctx, j); err != nil {
		return nil, nil, err
	}
	s, err := j.Host.Open(ctx, j.Ticket.Inviter, protocol)
	if err != nil {
		return nil, nil, err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(patience))
	key := proofKey(j.Ticket.Secret)
	c, said, err := j.hello(s)
	if err == nil {
		_, err = j.ask(s, c, said, key)
	}
	if err != nil {
		s.Reset()
		return nil, nil, err
	}
	return s, wordsFor(key, j.Ticket.Inviter, j.Host.Self()), nil
}

// Dial connects to the inviter by the ways of the ticket, until HangUp.
func Dial(ctx context.Context, j Joiner) error {
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	return j.Host.Connect(ctx, j.targets()[0])
}

// HangUp ends what Call or Dial began.
func HangUp(j Joiner) { j.Host.Leave(j.targets()[0]) }

// Caller is a box that has proved to know the secret of a ticket.
type Caller struct {
	Box      ident.BoxID
	Ticket   string // its ID
	Words    []Word // the caller shows the same
	Promised bool   // a person has said yes to this box; see Promise
}

// Hear answers a Call. The caller is told of a *Refusal, unless it talks nonsense.
func (d *Desk) Hear(from ident.BoxID, s p2p.Stream) (Caller, error) {
	s.SetDeadline(time.Now().Add(patience))
	c, err := d.hear(from, s)
	if r := refused(err); r != nil && r.Code != Garbage && wire.Write(s, reply{Refused: r.Code}) == nil {
		s.CloseWrite()
		s.Read(make([]byte, 1)) // until the caller has taken it
	}
	return c, err
}

func (d *Desk) hear(from ident.BoxID, s p2p.Stream) (Caller, error) {
	var h hello
	if err := wire.Read(s, maxHello, &h); err != nil || h.Version != version {
		return Caller{}, &Refusal{Garbage}
	}
	state := d.cfg.Circle()
	if state == nil {
		return Caller{}, &Refusal{WrongCircle}
	}
	d.mu.Lock()
	t, refusal := d.book.find(h.Ticket, from, state.Circle(), d.now())
	d.mu.Unlock()
	switch {
	case refusal != nil:
		return Caller{}, refusal
	case t.State == UsedUp && !state.Active(from):
		return Caller{}, &Refusal{Used}
	}
	self := d.cfg.Host.Self()
	c := challenge{Circle: state.Circle(), Name: state.Name()}
	rand.Read(c.Nonce[:]) // never fails
	said := transcript{Role: "inviter", Inviter: self, Joiner: from, Hello: h.Nonce, Answer: c.Nonce, Body: c.said()}
	c.Proof = said.mac(t.Key)
	if err := wire.Write(s, reply{Challenge: &c}); err != nil {
		return Caller{}, err
	}
	var q question
	if err := wire.Read(s, maxQuestion, &q); err != nil {
		return Caller{}, err
	}
	said.Role, said.Body = "asker", append(c.said(), q.said()...)
	if !hmac.Equal(said.mac(t.Key), q.Proof) {
		return Caller{}, d.wrong(t.ID)
	}
	return Caller{from, t.ID, wordsFor(t.Key, self, from), t.Promised}, wire.Write(s, reply{Guide: &Guide{}})
}

// Promise keeps an open ticket for the caller alone, for GiftTTL from now on: a person has said yes, and
// the caller's friends may take days to. It can still be taken back. Only for a circle of level 2.
func (d *Desk) Promise(c Caller) error {
	return d.mark(c, func(s *stored, now time.Time) { s.Promised, s.Expires = true, now.Add(GiftTTL).UnixMilli() })
}

// Spend notes that the caller has used its ticket up.
func (d *Desk) Spend(c Caller) error {
	return d.mark(c, func(s *stored, now time.Time) { s.State, s.Ended = UsedUp, now.UnixMilli() })
}

func (d *Desk) mark(c Caller, change func(*stored, time.Time)) error {
	defer d.change()
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	s, refusal := d.book.find(c.Ticket, c.Box, d.book.tickets[c.Ticket].Circle, now)
	if refusal != nil {
		return refusal
	}
	s.Box = c.Box
	change(&s, now)
	if err := d.book.put(s, now); err != nil {
		return err
	}
	d.dismiss(c.Ticket, "", Used)
	d.openDoor(now)
	return nil
}
