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
	rosterSyncProtocol = "/redhen/remind/1"

	pollInterval   = 5 * time.Second
	requestTimeout = 10 * time.Second
	changesPerPage = 50        // changes
	maxPageSize    = 256 << 10 // bytes
)

// chainPage is a part of a chain. They come in order, from its beginning.
type chainPage struct {
	Changes [][]byte `cbor:"1,keyasint"` // roster.Change
	Head    [32]byte `cbor:"2,keyasint"` // behind them
}

// Config is what a Reminder stands on.
type Config struct {
	Host             *p2p.Host
	Node             *raftnode.Node
	SetPendingRoster func(*roster.State) // told of a verified roster that the directory here will have; nil: of none
	Logger           *slog.Logger
}

// Syncer is one box's part in it, on either side.
type Syncer struct {
	cfg Config

	mu             sync.Mutex
	receivedRoster *roster.State // the longest chain that it was shown; nil once its own has caught up
}

// New returns a Reminder that listens at once, and reminds others while Run runs.
func New(cfg Config) *Syncer {
	r := &Syncer{cfg: cfg}
	cfg.Host.Handle(rosterSyncProtocol, p2p.AllowPairing, r.receiveRoster)
	return r
}

// Run reminds the members that let this box connect and do not answer it, until ctx ends.
func (r *Syncer) Run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		r.dropReceivedIfObsolete()
		for _, l := range r.cfg.Host.Links() {
			if l.State == p2p.LinkDown || l.UnansweredFor < pollInterval {
				continue
			}
			if err := r.sendRoster(ctx, l.Box); err != nil {
				r.cfg.Logger.Debug("remind", "box", l.Box.Short(), "err", err)
			}
		}
	}
}

func (r *Syncer) sendRoster(ctx context.Context, box ident.BoxID) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var mine *roster.State
	var chain []roster.Change
	err := r.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if mine = v.Roster(); mine != nil {
			chain = v.RosterChanges(0, mine.Len())
		}
		return nil
	})
	if err != nil {
		return err
	}
	s, err := r.cfg.Host.Open(ctx, box, rosterSyncProtocol)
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

func writeChain(w io.Writer, state *roster.State, chain []roster.Change) error {
	sent := 0
	for changes := range slices.Chunk(chain, changesPerPage) {
		var p chainPage
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		sent += len(changes)
		p.Head, _ = state.HeadAt(sent)
		if err := wire.Write(w, p); err != nil {
			return err
		}
	}
	return nil
}

func (r *Syncer) receiveRoster(_ context.Context, from ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	mine := r.roster()
	if mine == nil || r.isAnyMemberOnline(mine) || s.SetDeadline(time.Now().Add(requestTimeout)) != nil {
		return
	}
	theirs, err := readChain(s, mine)
	if err != nil || !theirs.IsActive(from) || !theirs.IsActive(r.cfg.Host.Self()) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known := cmp.Or(r.receivedRoster, mine)
	if _, isKnown := known.Box(from); !isKnown && isExtensionOf(theirs, known) { // a member needs no reminder, and one that is known to be out has no say
		r.cfg.Logger.Warn("reminded of a friend that the card does not know", "box", from.Short())
		r.setReceivedLocked(theirs)
	}
}

// isAnyMemberOnline reports whether a member answers. Then all news come through the circle.
func (r *Syncer) isAnyMemberOnline(mine *roster.State) bool {
	return slices.ContainsFunc(r.cfg.Host.Links(), func(l p2p.Link) bool { return l.RTT > 0 && mine.IsActive(l.Box) })
}

// dropReceivedIfObsolete forgets what was shown once the directory has as much, or has gone another way.
func (r *Syncer) dropReceivedIfObsolete() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.receivedRoster == nil {
		return
	}
	if mine := r.roster(); mine != nil && !isExtensionOf(r.receivedRoster, mine) {
		r.setReceivedLocked(nil)
	}
}

// setReceivedLocked is called with mu held.
func (r *Syncer) setReceivedLocked(received *roster.State) {
	r.receivedRoster = received
	r.cfg.SetPendingRoster(received)
	r.cfg.Node.AllowPeersFrom(received)
}

func isExtensionOf(longer, known *roster.State) bool {
	return longer.Len() > known.Len() && roster.CommonPrefixLen(longer, known) == known.Len()
}

func (r *Syncer) roster() (mine *roster.State) {
	_ = r.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
		mine = v.Roster()
		return nil
	})
	return mine
}

// readChain verifies what a chain has behind the known one.
func readChain(r io.Reader, known *roster.State) (*roster.State, error) {
	for skip := known.Len(); ; {
		var p chainPage
		if err := wire.Read(r, maxPageSize, &p); errors.Is(err, io.EOF) {
			return known, nil
		} else if err != nil {
			return nil, err
		}
		old := min(skip, len(p.Changes))
		if skip -= old; old == len(p.Changes) {
			continue
		}
		changes := make([]roster.Change, len(p.Changes)-old)
		var err error
		for i := range changes {
			if changes[i], err = roster.Decode(p.Changes[old+i]); err != nil {
				return nil, err
			}
		}
		if known, err = known.Extend(changes, p.Head); err != nil {
			return nil, err
		}
	}
}
