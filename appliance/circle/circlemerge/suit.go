package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/ticket"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// askProtocol begins as every talk with a ticket does (pair.Call); one ask and its answer follow.
const askProtocol = "/redhen/marry/1"

const (
	maxAnswer = 256 << 10       // bytes
	askFor    = 2 * time.Minute // a dowry over a slow line, and the circle's decision
	// askRarely is the pause between two asks while keepers here take their time: the invite may be taken back.
	askRarely = time.Minute
)

type step uint8

const (
	looking step = 1 // with a sketch; nobody is asked anything
	asking  step = 2 // with a sketch; a keeper is
	handing step = 3 // with the dowry of closed records
)

type ask struct {
	Step  step            `cbor:"1,keyasint"`
	Dowry []byte          `cbor:"2,keyasint"`
	Who   ident.AccountID `cbor:"3,keyasint,omitempty"` // asks
	// With handing: people's sealed values, opened, by their names; and where the boxes are.
	Values  map[string][]byte `cbor:"4,keyasint,omitempty"`
	Records [][]byte          `cbor:"5,keyasint,omitempty"`
}

type answer struct {
	// Why is a Hitch. To handing it is given only when it is sure that the dowry is not taken, and never will be.
	Why     string              `cbor:"1,keyasint,omitempty"`
	Behind  []Place             `cbor:"2,keyasint,omitempty"`
	Outlook circlestate.Outlook `cbor:"3,keyasint,omitzero"`
	// Accepted: a keeper has said yes. Ready: enough houses are in reach to take the dowry.
	Accepted bool `cbor:"4,keyasint,omitempty"`
	Ready    bool `cbor:"5,keyasint,omitempty"`
}

// errUnheard says that the inviter's box was reached, and did not take the call.
var errUnheard = errors.New("the call was not taken")

// call asks the inviter once. An answer with a hitch is an error.
func (r *Registry) call(ctx context.Context, j pair.Joiner, q ask) (a answer, words []pair.Word, err error) {
	ctx, end := context.WithTimeout(ctx, askFor)
	defer end()
	if err := pair.Dial(ctx, j); err != nil {
		return a, nil, err
	}
	s, words, err := pair.Call(ctx, j, askProtocol)
	if err != nil {
		return a, nil, fmt.Errorf("%w: %w", errUnheard, err)
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(askFor))
	if err = wire.Write(s, q); err == nil {
		err = wire.Read(s, maxAnswer, &a)
	}
	switch {
	case err != nil:
	case a.Why != "" && circlestate.CheckName(a.Why) == nil:
		err = &Hitch{Why: a.Why, Boxes: slices.DeleteFunc(a.Behind, Place.impossible)}
	case q.Step != handing && (a.Outlook.Check() != nil || a.Outlook.Inviter != j.Ticket.Inviter):
		err = &pair.Refusal{Code: pair.Garbage}
	}
	return a, words, err
}

// suit is the way to the inviter, which stays open while an engagement holds. It is Run's.
type suit struct {
	about  match
	joiner pair.Joiner
	asked  time.Time
	handed bool
}

func (s *suit) end() {
	if s.about != (match{}) {
		pair.HangUp(s.joiner)
	}
	*s = suit{}
}

// court takes the next step of the engagement, at the box that talks with the inviter.
func (r *Registry) court(ctx context.Context, s *suit) error {
	e, members := r.engagement()
	if !e.Holds() || s.about != matchOf(e) {
		s.end()
	}
	if !e.Holds() {
		return nil
	}
	if s.about == (match{}) {
		t, err := ticket.Parse(e.Ticket)
		if err != nil {
			return err
		}
		s.about, s.joiner = matchOf(e), pair.Joiner{Host: r.cfg.Host, Ticket: t, Logger: r.log}
	}
	agreed := len(e.Undecided(members)) == 0
	switch {
	case e.By != r.self || s.handed:
		return nil
	case e.Closed != 0:
		return r.handOver(ctx, s, e)
	case e.Accepted && !agreed && time.Since(s.asked) < askRarely:
		return nil
	}
	return r.askOn(ctx, s, e, agreed)
}

// askOn asks for the yes, and closes the records when everybody has said it and the other circle can take them now.
func (r *Registry) askOn(ctx context.Context, s *suit, e circlestate.Engagement, agreed bool) error {
	d, err := r.dowry()
	if err != nil {
		return err
	}
	s.asked = time.Now()
	a, words, err := r.call(ctx, s.joiner, ask{Step: asking, Dowry: wire.MustMarshal(d.Sketch()), Who: e.Who})
	r.heard(e, words, err)
	switch h := final(err); {
	case h != nil:
		return r.engage(ctx, circlestate.Engage{Step: circlestate.CallingOff, Ticket: e.Ticket, Why: h.Why})
	case err != nil || !a.Accepted:
		return err
	case !e.Accepted:
		return r.engage(ctx, circlestate.Engage{Step: circlestate.Accepting, Ticket: e.Ticket, Outlook: &a.Outlook})
	case agreed && a.Ready:
		return r.engage(ctx, circlestate.Engage{Step: circlestate.Closing, Ticket: e.Ticket})
	}
	return nil
}

// handOver gives the closed records to the inviter. They are opened again only by its word that they were refused.
func (r *Registry) handOver(ctx context.Context, s *suit, e circlestate.Engagement) error {
	d, err := r.dowry()
	if err != nil {
		return err
	}
	q := ask{Step: handing, Dowry: wire.MustMarshal(d), Who: e.Who, Values: r.values(), Records: r.cfg.Host.Records()}
	_, words, err := r.call(ctx, s.joiner, q)
	r.heard(e, words, err)
	if h, refused := errors.AsType[*Hitch](err); refused {
		r.log.Info("records are refused", "why", h.Why)
		return r.engage(ctx, circlestate.Engage{Step: circlestate.CallingOff, Ticket: e.Ticket, Why: h.Why, Closed: true})
	}
	s.handed = err == nil
	return err
}

func (r *Registry) dowry() (d circlestate.Dowry, err error) {
	err = r.look(func(v circlestate.View) error {
		d = v.Dowry()
		for _, a := range d.Accounts { // the other circle does not know of this one's thefts
			for i, device := range a.Devices {
				if v.DigestExposed(a.ID, device.ID) {
					a.Devices[i] = account.WithoutDigest(device)
				}
			}
		}
		return nil
	})
	return d, err
}

// personal is the name below which the vault has people's own values.
const personal = "account"

// maxValues bounds the bytes of those that go along.
const maxValues = 512 << 10

// values opens what people have had sealed, such as where they are told of trouble.
func (r *Registry) values() map[string][]byte {
	names, _ := r.cfg.Vault.Names(personal) // without a circle there are none
	opened, size := map[string][]byte{}, 0
	for _, name := range names {
		value, err := r.cfg.Vault.Get(name)
		if size += len(name) + len(value); err != nil || size > maxValues {
			r.log.Warn("a sealed value stays behind", "name", name, "err", err)
			continue
		}
		opened[name] = value
	}
	return opened
}

// ownerOf returns whose value it is.
func ownerOf(name string) ident.AccountID {
	rest, is := strings.CutPrefix(name, personal+"/")
	if id, _, _ := strings.Cut(rest, "/"); is {
		return ident.AccountID(id)
	}
	return ""
}

func (r *Registry) heard(e circlestate.Engagement, words []pair.Word, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if words == nil && r.talk.about == matchOf(e) {
		words = r.talk.words
	}
	r.talk = talk{about: matchOf(e), words: words, away: err != nil, hitch: final(err)}
}
