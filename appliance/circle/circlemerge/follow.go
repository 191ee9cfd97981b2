package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Every box follows by itself: it asks the inviter, or a friend that has gone ahead, whether its circle has
// been taken in. It believes no box for that, but the signature of its own keeper in their chain.

const followProtocol = "/redhen/married/1"

const (
	pageSize  = 200 // changes in one frame
	maxPage   = 1 << 20
	followFor = 5 * time.Minute // with the states that are fetched
	// askAgain is the pause before a box that knows of nothing asks a friend again over the same connection.
	askAgain = 10 * time.Minute
)

// question asks whether a circle has come, with the box that asks.
type question struct {
	From ident.CircleID `cbor:"1,keyasint"`
}

// page is a part of the answer. One without changes ends it, and has the rest.
type page struct {
	Changes [][]byte        `cbor:"1,keyasint,omitempty"` // roster.Change
	Replica ident.ReplicaID `cbor:"2,keyasint,omitempty"` // the asker's in the circle's shard; zero: it was given up
	Records [][]byte        `cbor:"3,keyasint,omitempty"` // where the boxes are
}

// came returns the roster and its chain, with a box's number, if that came here from a circle and has not left on purpose since.
func (r *Registry) came(from ident.CircleID, box ident.BoxID) (members *roster.State, chain []roster.Change, id ident.ReplicaID) {
	_ = r.look(func(v circlestate.View) error { // without a circle nobody came
		b, _ := v.Roster().Box(box)
		if _, ok := v.MarriageOf(from, box); ok && (b.Status == roster.StatusActive || b.Status == roster.StatusGone) {
			members, chain = v.Roster(), v.Changes(0, roster.MaxChanges)
		}
		if p, _ := v.Placement(ident.CircleShard); members.Active(box) {
			id = p.NumberAt(box)
		}
		return nil
	})
	return members, chain, id
}

func (r *Registry) serveFollow(_ context.Context, from ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(askFor))
	var q question
	if err := wire.Read(s, 1<<10, &q); err != nil {
		s.Reset()
		return
	}
	_, chain, id := r.came(q.From, from)
	var last page
	for changes := range slices.Chunk(chain, pageSize) {
		var p page
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		if wire.Write(s, p) != nil {
			return
		}
	}
	if id != 0 {
		last = page{Replica: id, Records: r.cfg.Host.Records()}
	}
	if wire.Write(s, last) == nil {
		s.Read(make([]byte, 1)) // until the asker has taken it
	}
}

// follower is the part of Run that asks.
type follower struct {
	*Registry
	asked map[ident.BoxID]time.Time
	eager bool // the circle is known to have gone
	moved bool
}

// look asks whom it is time to ask, and follows where the circle has gone.
func (f *follower) look(ctx context.Context, s *suit) (err error) {
	e, mine := f.engagement()
	if f.moved || !mine.Active(f.self) {
		return nil
	}
	closed := e.Holds() && e.Closed != 0
	f.watchApplicant(e.By, closed)
	for _, box := range f.whom(closed) {
		if err = errors.Join(err, f.ask(ctx, box, mine)); f.moved {
			return nil
		}
	}
	// The box that hands over waits for the inviter's word, which comes when it has taken all.
	if closed && s.about == matchOf(e) && (e.By != f.self || s.handed || f.stuck(e) || f.refusedCall(e)) {
		if dial := pair.Dial(ctx, s.joiner); dial != nil {
			return errors.Join(err, dial)
		}
		failed := f.ask(ctx, e.Outlook.Inviter, mine)
		err = errors.Join(err, failed)
		notTaken := !f.eager && (failed == nil || p2p.WasReset(failed)) // until it has the records, the inviter turns this box away
		if notTaken && f.applicantLost() {
			f.log.Info("merge is called off: the applicant is offline", "box", e.By.Short())
			return f.engage(ctx, circlestate.Engage{Step: circlestate.CallingOff, Ticket: e.Ticket, Why: ApplicantLost, Closed: true})
		}
	}
	return err
}

// applicantTimeout is how long closed records wait for the box that hands them over.
const applicantTimeout = time.Minute

// watchApplicant notes since when the box that hands closed records over has been offline.
func (r *Registry) watchApplicant(box ident.BoxID, closed bool) {
	online := box == r.self || slices.ContainsFunc(r.cfg.Host.Links(), func(l p2p.Link) bool { return l.Box == box && l.State != p2p.None })
	r.mu.Lock()
	defer r.mu.Unlock()
	if online || !closed {
		r.applicantOffline = time.Time{}
	} else if r.applicantOffline.IsZero() {
		r.applicantOffline = time.Now()
	}
}

func (r *Registry) applicantLost() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.applicantOffline.IsZero() && time.Since(r.applicantOffline) >= applicantTimeout
}

// refusedCall reports whether the inviter takes the invite no more.
func (f *follower) refusedCall(e circlestate.Engagement) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.talk.about == matchOf(e) && f.talk.hitch != nil
}

// whom returns the friends to ask now. A box that was switched off knows of nothing: it asks each once for every
// connection. Boxes of level 1 are asked only by one that is apart, and may not have heard of the level.
func (f *follower) whom(closed bool) (boxes []ident.BoxID) {
	apart := f.cfg.Node.Apart()
	if !apart && f.cfg.Node.Level() < 2 {
		return nil
	}
	for _, l := range f.cfg.Host.Links() {
		last := f.asked[l.Box]
		due := closed || f.eager || last.Before(l.Since) || time.Since(last) > askAgain || apart && time.Since(last) > 5*every
		// A friend that has given this box up answers no beat, and may be asked all the same.
		if due && (l.State != p2p.None || apart || f.eager) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// ask asks one box, and follows if it shows the way.
func (f *follower) ask(ctx context.Context, box ident.BoxID, mine *roster.State) error {
	ctx, end := context.WithTimeout(ctx, followFor)
	defer end()
	chain, last, err := f.hear(ctx, box, mine.Circle())
	if f.asked[box] = time.Now(); err != nil || len(chain) == 0 {
		return err
	}
	theirs, err := agreedTo(chain, mine, f.self)
	if err != nil {
		return err
	}
	f.eager = true
	if !theirs.Active(f.self) {
		return f.knock(ctx, box, theirs)
	}
	return f.move(ctx, theirs, last)
}

func (f *follower) hear(ctx context.Context, box ident.BoxID, from ident.CircleID) (chain []roster.Change, last page, _ error) {
	s, err := f.cfg.Host.Open(ctx, box, followProtocol)
	if err != nil {
		return nil, last, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := wire.Write(s, question{from}); err != nil {
		return nil, last, err
	}
	for len(chain) <= roster.MaxChanges {
		var p page
		s.SetDeadline(time.Now().Add(3 * decideFor))
		if err := wire.Read(s, maxPage, &p); err != nil || len(p.Changes) == 0 {
			return chain, p, err
		}
		for _, raw := range p.Changes {
			c, err := roster.Decode(raw)
			if err != nil {
				return nil, last, err
			}
			chain = append(chain, c)
		}
	}
	return nil, last, errors.New("the chain does not end")
}

// errNoWord says that a chain has no admission that the keeper of this box has signed for its present circle.
var errNoWord = errors.New("the keeper of this box has not agreed to that circle")

// agreedTo verifies the chain of another circle, and that the keeper of a box has agreed that it goes there.
func agreedTo(chain []roster.Change, mine *roster.State, self ident.BoxID) (*roster.State, error) {
	theirs, err := roster.Replay(chain)
	if err != nil {
		return nil, fmt.Errorf("chain of the other circle: %w", err)
	}
	me, _ := mine.Box(self)
	own := roster.Common(mine, theirs) // what was signed before two sides parted is used up
	signed := slices.ContainsFunc(chain[own:], func(c roster.Change) bool {
		body, err := c.MarryBody()
		return err == nil && body.Box == self && c.SignedBy(me.KeeperKey)
	})
	if !signed || theirs.Circle() == mine.Circle() {
		return nil, errNoWord
	}
	return theirs, nil
}

// move has this box meet the others, take their records and start anew.
func (f *follower) move(ctx context.Context, theirs *roster.State, at page) error {
	var boxes []ident.BoxID
	var members []p2p.Member
	for _, b := range theirs.Members() {
		boxes, members = append(boxes, b.ID), append(members, p2p.Member{Box: b.ID, Name: b.Name})
	}
	f.setBehind(nil)
	f.cfg.Circle.Ahead(theirs)
	if err := errors.Join(f.cfg.Host.SetMembers(members), f.cfg.Host.KeepRecords(at.Records, theirs.Active)); err != nil {
		return err
	}
	if err := f.cfg.Node.MoveTo(ctx, at.Replica, boxes); err != nil {
		return err
	}
	f.moved = true
	f.log.Info("box follows its circle", "replica", at.Replica)
	return nil
}

// knock asks to be let in where this box was given up before it came.
func (f *follower) knock(ctx context.Context, box ident.BoxID, theirs *roster.State) error {
	out, err := f.cfg.Home.Knock(ctx, box, theirs)
	if out != nil {
		f.setBehind(&Behind{Circle: theirs.Name(), Box: out.Box, House: out.House})
	}
	return err
}

func (r *Registry) setBehind(b *Behind) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.behind = b
}
