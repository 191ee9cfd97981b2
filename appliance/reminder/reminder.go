// Package reminder tells a box of friends that it has forgotten. Its card is a copy from before they met, so it takes
// them for strangers and lets them in only while an invitation of its own is out. Then they show it the circle's chain
// of signed changes. It answers nothing; if the chain goes on from its own, it meets them again, and the rest heals
// as with any old card.
package reminder

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/directory"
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
	Ahead  func(*roster.State) // told of a verified roster that the directory here will have
	Logger *slog.Logger
}

// Reminder is one box's part in it, on either side.
type Reminder struct{ cfg Config }

// New returns a Reminder that listens at once, and reminds others while Run runs.
func New(cfg Config) *Reminder {
	r := &Reminder{cfg}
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
	err := r.cfg.Node.Directory(func(v directory.View) error {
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
	var mine *roster.State
	_ = r.cfg.Node.Directory(func(v directory.View) error { // without a circle there is none
		mine = v.Roster()
		return nil
	})
	if mine == nil || s.SetDeadline(time.Now().Add(callFor)) != nil {
		return
	}
	if _, known := mine.Box(from); known {
		return // a member needs no reminder, and one that is out has no say
	}
	if theirs, err := readChain(s, mine); err == nil && theirs.Active(from) && theirs.Active(r.cfg.Host.Self()) {
		r.cfg.Logger.Warn("reminded of a friend that the card does not know", "box", from.Short())
		r.cfg.Ahead(theirs)
		r.cfg.Node.Meet(theirs)
	}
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
