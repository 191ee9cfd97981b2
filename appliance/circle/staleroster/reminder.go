// Package staleroster tells a box of friends that it has forgotten. Its card is a copy from before they met, so it takes
// them for strangers and lets them in only while an invitation of its own is out. Then they show it the circle's chain
// of signed changes. It answers nothing; if the chain goes on from its own, it meets them again, and the rest heals
// as with any old card. A box that hears any friend does not listen.
package staleroster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

const (
	protocol = "/redhen/remind/1"

	every    = 5 * time.Second
	callFor  = 10 * time.Second
	pageSize = 50        // changes
	maxPage  = 256 << 10 // bytes
)

// page is a part of a chain. They come in order, from its beginning.
type page struct {
	Changes [][]byte `cbor:"1,keyasint"` // roster.Change
	Head    [32]byte `cbor:"2,keyasint"` // behind them
}

// Config is what a Reminder stands on.
type Config struct {
	Host   *p2p.Host
	Node   *raftnode.Node
	Ahead  func(*roster.State) // told of a verified roster that the directory here will have; nil: of none
	Logger *slog.Logger
}

// Reminder is one box's part in it, on either side.
type Reminder struct {
	cfg Config

	mu    sync.Mutex
	shown *roster.State // the longest chain that it was shown; nil once its own has caught up
}

// New returns a Reminder that listens at once, and reminds others while Run runs.
func New(cfg Config) *Reminder {
	r := &Reminder{cfg: cfg}
	cfg.Host.Handle(protocol, p2p.Anyone, r.listen)
	return r
}

// Run reminds the members that let this box connect and do not answer it, until ctx ends.
func (r *Reminder) Run(ctx context.Context) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		r.catchUp()
		for _, l := range r.cfg.Host.Links() {
			if l.State == p2p.None || l.Ignored < every {
				continue
			}
			if err := r.remind(ctx, l.Box); err != nil {
				r.cfg.Logger.Debug("remind", "box", l.Box.Short(), "err", err)
			}
		}
	}
}

func (r *Reminder) remind(ctx context.Context, box ident.BoxID) error {
	ctx, end := context.WithTimeout(ctx, callFor)
	defer end()
	var mine *roster.State
	var chain []roster.Change
	err := r.cfg.Node.Directory(func(v circlestate.View) error {
		if mine = v.Roster(); mine != nil {
			chain = v.Changes(0, mine.Len())
		}
		return nil
	})
	if err != nil {
		return err
	}
	s, err := r.cfg.Host.Open(ctx, box, protocol)
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := errors.Join(writeChain(s, mine, chain), s.CloseWrite()); err != nil {
		return err
	}
	_, _ = s.Read(make([]byte, 1)) // it hangs up when it has read
	return nil
}

func writeChain(w io.Writer, whole *roster.State, chain []roster.Change) error {
	sent := 0
	for changes := range slices.Chunk(chain, pageSize) {
		var p page
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		sent += len(changes)
		p.Head, _ = whole.HeadAt(sent)
		if err := wire.Write(w, p); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reminder) listen(_ context.Context, from ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	mine := r.roster()
	if mine == nil || r.hearsAnyOf(mine) || s.SetDeadline(time.Now().Add(callFor)) != nil {
		return
	}
	theirs, err := readChain(s, mine)
	if err != nil || !theirs.Active(from) || !theirs.Active(r.cfg.Host.Self()) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known := cmp.Or(r.shown, mine)
	if _, was := known.Box(from); !was && extends(theirs, known) { // a member needs no reminder, and one that is known to be out has no say
		r.cfg.Logger.Warn("reminded of a friend that the card does not know", "box", from.Short())
		r.believe(theirs)
	}
}

// hearsAnyOf reports whether a member answers. Then all news come through the circle.
func (r *Reminder) hearsAnyOf(mine *roster.State) bool {
	return slices.ContainsFunc(r.cfg.Host.Links(), func(l p2p.Link) bool { return l.RTT > 0 && mine.Active(l.Box) })
}

// catchUp forgets what was shown once the directory has as much, or has gone another way.
func (r *Reminder) catchUp() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.shown == nil {
		return
	}
	if mine := r.roster(); mine != nil && !extends(r.shown, mine) {
		r.believe(nil)
	}
}

// believe is called with mu held.
func (r *Reminder) believe(shown *roster.State) {
	r.shown = shown
	r.cfg.Ahead(shown)
	r.cfg.Node.Meet(shown)
}

func extends(longer, known *roster.State) bool {
	return longer.Len() > known.Len() && roster.Common(longer, known) == known.Len()
}

func (r *Reminder) roster() (mine *roster.State) {
	_ = r.cfg.Node.Directory(func(v circlestate.View) error { // without a circle there is none
		mine = v.Roster()
		return nil
	})
	return mine
}

// readChain verifies what a chain has behind the known one.
func readChain(r io.Reader, known *roster.State) (*roster.State, error) {
	for skip := known.Len(); ; {
		var p page
		if err := wire.Read(r, maxPage, &p); errors.Is(err, io.EOF) {
			return known, nil
		} else if err != nil {
			return nil, err
		}
		old := min(skip, len(p.Changes))
		if skip -= old; old == len(p.Changes) {
			continue
		}
		news := make([]roster.Change, len(p.Changes)-old)
		var err error
		for i := range news {
			if news[i], err = roster.Decode(p.Changes[old+i]); err != nil {
				return nil, err
			}
		}
		if known, err = known.Extend(news, p.Head); err != nil {
			return nil, err
		}
	}
}
