// Package staleroster repairs a box whose roster, the chain of signed membership changes, is older
// than all of its current peers.
//
// This happens when the box's disk is a copy from before those peers joined. The box treats them as
// unknown boxes, and accepts their connections only while it has an open ticket (an invitation for
// a box). The peers then send it the circle's roster chain. The box sends no response. If the chain
// extends its own, the box connects to the peers again and recovers in the same way as from any
// outdated disk. A box that gets a response from any member ignores these chains.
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

	pollInterval         = 5 * time.Second
	requestTimeout       = 10 * time.Second
	rosterChangesPerPage = 50        // roster changes per page
	maxRosterPageBytes   = 256 << 10 // bytes
)

// rosterChainPage is one message of the transfer of a roster chain, the circle's history of signed
// membership changes. Pages are sent in order, starting at the first change.
type rosterChainPage struct {
	Changes  [][]byte `cbor:"1,keyasint"` // encoded [roster.Change] values
	HeadHash [32]byte `cbor:"2,keyasint"` // hash of the membership history up to the end of Changes
}

// Config holds the dependencies of a [Syncer].
type Config struct {
	Host             *p2p.Host
	RaftNode         *raftnode.Node
	SetPendingRoster func(*roster.State) // makes the box use a newer, verified roster until its replicated state catches up; nil undoes that
	Logger           *slog.Logger
}

// Syncer sends the roster to peers that have a stale one, and receives a newer roster if this box's
// own is stale.
type Syncer struct {
	cfg Config

	mu             sync.Mutex
	receivedRoster *roster.State // the longest membership history that a peer has sent; nil once the local one has caught up
}

// New returns a Syncer. It receives rosters immediately, but it sends them only while [Syncer.Run]
// is running.
func New(cfg Config) *Syncer {
	r := &Syncer{cfg: cfg}
	cfg.Host.Handle(rosterSyncProtocol, p2p.AllowPairing, r.receiveRoster)
	return r
}

// Run sends this box's membership history to the members that accept its connections but do not
// answer its heartbeats. Such a member may have an outdated roster that does not include this box.
// Run returns when ctx is done.
func (syncer *Syncer) Run(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		syncer.dropReceivedRosterIfObsolete()
		for _, l := range syncer.cfg.Host.LinkStatuses() {
			if l.State == p2p.LinkDown || l.UnansweredFor < pollInterval {
				continue
			}
			if err := syncer.sendRoster(ctx, l.Box); err != nil {
				syncer.cfg.Logger.Debug("cannot send roster to a box", "box", l.Box.Short(), "err", err)
			}
		}
	}
}

func (syncer *Syncer) sendRoster(ctx context.Context, box ident.BoxID) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var mine *roster.State
	var chain []roster.Change
	err := syncer.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		if mine = v.Roster(); mine != nil {
			chain = v.RosterChanges(0, mine.ChangeCount())
		}
		return nil
	})
	if err != nil {
		return err
	}
	s, err := syncer.cfg.Host.Open(ctx, box, rosterSyncProtocol)
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := errors.Join(writeChain(s, mine, chain), s.CloseWrite()); err != nil {
		return err
	}
	_, _ = s.Read(make([]byte, 1)) // the peer closes the stream when it has read the chain
	return nil
}

func writeChain(w io.Writer, state *roster.State, chain []roster.Change) error {
	sent := 0
	for changes := range slices.Chunk(chain, rosterChangesPerPage) {
		var p rosterChainPage
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		sent += len(changes)
		p.HeadHash, _ = state.HeadHashAt(sent)
		if err := wire.Write(w, p); err != nil {
			return err
		}
	}
	return nil
}

func (syncer *Syncer) receiveRoster(_ context.Context, from ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	mine := syncer.localRoster()
	if mine == nil || syncer.isAnyMemberOnline(mine) || s.SetDeadline(time.Now().Add(requestTimeout)) != nil {
		return
	}
	theirs, err := readChain(s, mine)
	if err != nil || !theirs.IsActive(from) || !theirs.IsActive(syncer.cfg.Host.Self()) {
		return
	}
	syncer.mu.Lock()
	defer syncer.mu.Unlock()
	known := cmp.Or(syncer.receivedRoster, mine)
	if _, isKnown := known.Box(from); !isKnown && isExtensionOf(theirs, known) && !theirs.HasHeirSince(known) { // only unknown senders count: a known member needs no repair, and a former one is not trusted
		syncer.cfg.Logger.Warn("received a newer roster from a box that the local roster does not list", "box", from.Short())
		syncer.setReceivedRosterLocked(theirs)
	}
}

// isAnyMemberOnline reports whether any member answers heartbeats. If one does, all roster changes
// arrive through normal replication.
func (syncer *Syncer) isAnyMemberOnline(mine *roster.State) bool {
	return slices.ContainsFunc(syncer.cfg.Host.LinkStatuses(), func(l p2p.LinkStatus) bool { return l.SmoothedRTT > 0 && mine.IsActive(l.Box) })
}

// dropReceivedRosterIfObsolete discards the received roster once the local roster has caught up with it
// or has diverged from it.
func (syncer *Syncer) dropReceivedRosterIfObsolete() {
	syncer.mu.Lock()
	defer syncer.mu.Unlock()
	if syncer.receivedRoster == nil {
		return
	}
	if mine := syncer.localRoster(); mine != nil && !isExtensionOf(syncer.receivedRoster, mine) {
		syncer.setReceivedRosterLocked(nil)
	}
}

// setReceivedRosterLocked stores a roster received from a peer and makes this box connect to its members.
// Passing nil discards the stored roster and undoes that. The caller must hold mu.
func (syncer *Syncer) setReceivedRosterLocked(received *roster.State) {
	syncer.receivedRoster = received
	syncer.cfg.SetPendingRoster(received)
	syncer.cfg.RaftNode.AllowPeersFromNewerRoster(received)
}

func isExtensionOf(longer, known *roster.State) bool {
	return longer.ChangeCount() > known.ChangeCount() && roster.CommonPrefixLen(longer, known) == known.ChangeCount()
}

func (syncer *Syncer) localRoster() *roster.State {
	return circlestate.ReadRoster(syncer.cfg.RaftNode)
}

// readChain reads the circle's history of signed membership changes from r. It verifies the changes
// that the roster known does not have yet, and returns that roster extended by them.
func readChain(r io.Reader, known *roster.State) (*roster.State, error) {
	for skip := known.ChangeCount(); ; {
		var p rosterChainPage
		if err := wire.Read(r, maxRosterPageBytes, &p); errors.Is(err, io.EOF) {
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
		if known, err = known.Extend(changes, p.HeadHash); err != nil {
			return nil, err
		}
	}
}
