package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Errors of [Manager.ChooseSide].
var (
	// ErrNotForked means that this box knows of no other group of boxes that has continued the
	// circle separately.
	ErrNotForked = i18n.Conflict("not-parted", "refusal.not-parted")
	// ErrHouseOnNeitherSide means that the named house belongs to neither of the two groups that
	// have continued the circle separately.
	ErrHouseOnNeitherSide = i18n.Conflict("no-side", "refusal.no-side")
	// ErrNotKeeperBeforeFork means that the key does not belong to a user who was a keeper before
	// the circle forked into two groups.
	ErrNotKeeperBeforeFork = i18n.Conflict("not-keeper", "refusal.not-keeper-before")
	// ErrTakeOverFirst means that the chosen side has not continued the circle yet.
	ErrTakeOverFirst = i18n.Conflict("take-over-first", "refusal.take-over-first")
)

// Fork means that two groups of boxes (sides) have each done a takeover, that is, declared the
// other boxes lost and continued the circle without them. A keeper has to choose the side that
// continues for both.
type Fork struct {
	Since               time.Time // when the later of the two sides began to continue alone, by its own clock
	ThisSideHouseNames  []string  // the houses of this side
	OtherSideHouseNames []string  // the houses of the other side
	ChosenSideHouseName string    // a house of the chosen side; empty if no side has been chosen

	commonRoster, localRoster, remoteRoster *roster.State
}

// forkSideChoice is a keeper's decision which of two groups of boxes that continued the circle
// separately (the sides of a [Fork]) continues for both. It identifies each side by the first
// change with which that side's membership history departed from the common one.
type forkSideChoice struct {
	CommonHead [32]byte `cbor:"1,keyasint"` // hash of the membership history that both sides share
	WinnerHead [32]byte `cbor:"2,keyasint"` // hash of the chosen side's membership history after its first own change
	LoserHead  [32]byte `cbor:"3,keyasint"` // hash of the losing side's membership history after its first own change
	ChosenAt   int64    `cbor:"4,keyasint"`
}

// signedForkSideChoice is an encoded [forkSideChoice] with its signature.
type signedForkSideChoice struct {
	EncodedChoice   []byte `cbor:"1,keyasint"`
	SignerPublicKey []byte `cbor:"2,keyasint"` // public key of the signer, who must have been a keeper before the fork
	Sig             []byte `cbor:"3,keyasint"`
}

const (
	choiceSignaturePurpose = "redhen pick"
	maxChoiceFileSize      = 1 << 10 // bytes
)

// firstDivergentHead returns the hash of the membership history of side just after its first change
// beyond base, the history that both sides of a fork share. That hash identifies the side.
func firstDivergentHead(side, base *roster.State) [32]byte {
	h, _ := side.HeadHashAt(base.ChangeCount() + 1)
	return h
}

// verify verifies and decodes a keeper's signed choice between the two sides of the fork f. The
// error is [ErrNotKeeperBeforeFork] unless the choice refers to f and its signer may make it.
func (s signedForkSideChoice) verify(f *Fork) (p forkSideChoice, err error) {
	if err := wire.Unmarshal(s.EncodedChoice, &p); err != nil {
		return p, err
	}
	if !f.mayChoose(s.SignerPublicKey, p) || p.CommonHead != f.commonRoster.HeadHash() || !ident.Verify(s.SignerPublicKey, choiceSignaturePurpose, s.EncodedChoice, s.Sig) {
		return p, ErrNotKeeperBeforeFork
	}
	return p, nil
}

func (m *Manager) forkSideChoicePath() string {
	return filepath.Join(m.cfg.Dir, statedir.CircleBranchChoiceFile)
}

// loadForkSideChoice reads from disk the last choice of a keeper between the two sides of a [Fork], whether
// it was made on this box or received from another. It returns nil if there is none.
func (m *Manager) loadForkSideChoice() *signedForkSideChoice {
	b, err := atomicfile.ReadWithBackup(m.forkSideChoicePath(), maxChoiceFileSize)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			m.log.Warn("cannot load fork choice", "err", err)
		}
		return nil
	}
	var s signedForkSideChoice
	if err := wire.Unmarshal(b, &s); err != nil {
		m.log.Warn("cannot load fork choice", "err", err)
		return nil
	}
	return &s
}

// Fork describes the two groups of boxes that have each continued the circle without the other. It
// returns nil if this box knows of no such fork.
func (m *Manager) Fork() *Fork {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.fork
}

// ChooseSide resolves a [Fork], in which two groups of boxes have continued the circle separately.
// It records that the group with the named house continues for both, and signs that choice with
// key, a keeper's key. The other group then merges into it with all its data.
func (m *Manager) ChooseSide(house string, key ident.Key) error {
	p := m.Fork()
	if p == nil {
		return ErrNotForked
	}
	winner, loser := firstDivergentHead(p.localRoster, p.commonRoster), firstDivergentHead(p.remoteRoster, p.commonRoster)
	switch here, there := slices.Contains(p.ThisSideHouseNames, house), slices.Contains(p.OtherSideHouseNames, house); {
	case !here && !there:
		return fmt.Errorf("%w: %q", ErrHouseOnNeitherSide, house)
	case !here:
		winner, loser = loser, winner
	case p.localRoster == p.commonRoster:
		return ErrTakeOverFirst
	}
	body := wire.MustMarshal(forkSideChoice{p.commonRoster.HeadHash(), winner, loser, m.cfg.Now().UnixMilli()})
	s := signedForkSideChoice{body, key.Public(), key.Sign(choiceSignaturePurpose, body)}
	if _, err := s.verify(p); err != nil {
		return err
	}
	m.log.Info("chose a side of the fork", "house", house)
	return atomicfile.WriteWithBackup(m.forkSideChoicePath(), wire.MustMarshal(s))
}

// pollLostBoxes contacts the boxes that were declared lost, if this circle has had a takeover
// (surviving boxes continued it without a quorum). Those boxes may still be running and may have
// done a takeover of their own, so that the circle has forked.
func (m *Manager) pollLostBoxes(ctx context.Context) error {
	mine := m.roster()
	awaited := func(b roster.Box) bool {
		here, _ := mine.Box(b.ID)
		return !mine.IsActive(b.ID) && !here.Status.IsLockedOut()
	}
	if p := m.Fork(); p != nil && !slices.ContainsFunc(p.remoteRoster.ActiveBoxes(), awaited) {
		m.setFork(nil) // the fork is over: each box of the other group has rejoined or is locked out
	}
	if mine.Era() == 0 {
		return nil
	}
	last := error(nil)
	for _, b := range mine.AllBoxes() {
		if b.Status != roster.StatusLost || !m.canReach(ctx, b.ID) {
			continue
		}
		if err := m.tryRejoinVia(ctx, b.ID, mine); err != nil && !errors.Is(err, errNoRelevantChanges) {
			last = fmt.Errorf("%s: %w", b.ID.Short(), err)
		}
	}
	return last
}

// canReach reports whether this box can connect to a former member.
func (m *Manager) canReach(ctx context.Context, box ident.BoxID) bool {
	ctx, cancel := context.WithTimeout(ctx, rejoinAttemptTimeout)
	defer cancel()
	return m.cfg.Host.ConnectDeparted(ctx, box) == nil
}

// fetchDivergedRoster is used when the membership history of box has diverged from mine. It finds the
// point of divergence by binary search, and then fetches and verifies the other history. It returns
// the roster at that point (base), the other box's roster (theirs) and the last response.
func (m *Manager) fetchDivergedRoster(ctx context.Context, box ident.BoxID, mine *roster.State) (base, theirs *roster.State, r syncResponse, err error) {
	low, high := 0, mine.ChangeCount()
	for low < high { // Invariant: both chains have the first low changes in common
		n := (low + high + 1) / 2
		head, _ := mine.HeadHashAt(n)
		probe, err := m.sendRequest(ctx, box, syncRequest{CircleID: mine.Circle(), RosterChainLen: n, RosterHead: head, OnlyCheckDivergence: true})
		if err != nil {
			return nil, nil, r, err
		}
		if probe.IsForked {
			high = n - 1
		} else {
			low = n
		}
	}
	if base, err = m.rosterPrefix(low); err != nil || base == nil {
		return nil, nil, r, errors.Join(errForked, err)
	}
	theirs = base
	for range maxRequestsPerAttempt {
		r, err = m.sendRequest(ctx, box, syncRequest{CircleID: mine.Circle(), RosterChainLen: theirs.ChangeCount(), RosterHead: theirs.HeadHash(), ForkSideChoice: m.loadForkSideChoice()})
		if err != nil || r.IsForked {
			return nil, nil, r, cmp.Or(err, errForked)
		}
		if len(r.RosterChanges) == 0 {
			return base, theirs, r, nil
		}
		if theirs, err = extendRoster(theirs, r); err != nil {
			return nil, nil, r, err
		}
	}
	return nil, nil, r, errChainTooLong
}

// rosterPrefix returns the roster after the first n changes of the local chain.
func (m *Manager) rosterPrefix(n int) (s *roster.State, err error) {
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) (err error) {
		s, err = roster.Replay(v.RosterChanges(0, n))
		return err
	})
	return s, err
}

// resolveFork decides what to do when the membership history of box has diverged from mine, that
// is, when two groups of boxes have continued the circle separately. It returns the other group's
// roster if this box has to abandon its own group and join that one, and an error otherwise.
func (m *Manager) resolveFork(ctx context.Context, box ident.BoxID, mine *roster.State) (*roster.State, error) {
	base, theirs, r, err := m.fetchDivergedRoster(ctx, box, mine)
	if err != nil {
		return nil, err
	}
	weTookOver, theyTookOver := mine.Era() > base.Era(), theirs.Era() > base.Era()
	switch self, _ := theirs.Box(m.cfg.BoxKey.BoxID()); {
	case m.follows(box):
		return theirs, nil
	case self.Status == roster.StatusSplitOff: // a deliberate split leaves two circles, so no side has to be chosen
		m.setFork(nil)
		return nil, errLeftCircle
	case weTookOver && !theyTookOver && r.ResponderHasMajority: // only this side broke away, and the other has the original majority, so it wins
		m.setFork(nil)
		return theirs, nil
	case !weTookOver || !theyTookOver:
		m.setFork(nil)
		return nil, errForked
	}
	if m.recordFork(base, mine, theirs, r.ForkSideChoice).isRemoteChosen {
		return theirs, nil
	}
	return nil, errForked
}

// recordFork reports the fork between the rosters mine and theirs, and returns the side that a
// keeper has chosen. The argument received is the choice that the other side has sent.
func (m *Manager) recordFork(base, mine, theirs *roster.State, received *signedForkSideChoice) chosenSide {
	p := &Fork{commonRoster: base, localRoster: mine, remoteRoster: theirs, ThisSideHouseNames: houseNames(mine), OtherSideHouseNames: houseNames(theirs), Since: lastTakeoverTime(base, mine, theirs)}
	if mine == base { // this side has not declared the other lost, so its roster lists both
		p.ThisSideHouseNames = slices.DeleteFunc(p.ThisSideHouseNames, func(name string) bool { return slices.Contains(p.OtherSideHouseNames, name) })
	}
	chosen := m.resolveForkSideChoice(p, received)
	p.ChosenSideHouseName = chosen.houseName(p)
	m.setFork(p)
	return chosen
}

// chosenSide says which side of a fork was chosen. Both fields are false if none was.
type chosenSide struct{ isLocalChosen, isRemoteChosen bool }

func (c chosenSide) houseName(p *Fork) string {
	switch {
	case c.isLocalChosen && len(p.ThisSideHouseNames) > 0:
		return p.ThisSideHouseNames[0]
	case c.isRemoteChosen && len(p.OtherSideHouseNames) > 0:
		return p.OtherSideHouseNames[0]
	}
	return ""
}

// resolveForkSideChoice determines which side of the fork p a keeper has chosen to continue the circle. A
// choice that is stored on this box takes precedence over received, the choice that a peer has
// sent. If received is used, it is stored, so that it stays in effect while that peer is offline.
func (m *Manager) resolveForkSideChoice(p *Fork, received *signedForkSideChoice) chosenSide {
	for _, s := range []*signedForkSideChoice{m.loadForkSideChoice(), received} {
		if s == nil {
			continue
		}
		decoded, err := s.verify(p)
		if err != nil {
			continue // the choice belongs to another fork
		}
		c := chosenSide{isLocalChosen: decoded.WinnerHead == firstDivergentHead(p.localRoster, p.commonRoster), isRemoteChosen: decoded.WinnerHead == firstDivergentHead(p.remoteRoster, p.commonRoster)}
		if !c.isLocalChosen && !c.isRemoteChosen {
			continue
		}
		if s == received {
			if err := atomicfile.WriteWithBackup(m.forkSideChoicePath(), wire.MustMarshal(*s)); err != nil {
				m.log.Warn("cannot save fork choice", "err", err)
			}
		}
		return c
	}
	return chosenSide{}
}

// receiveForkSideChoice records a keeper's choice between the sides of a fork, as another box has reported
// it.
func (m *Manager) receiveForkSideChoice(received *signedForkSideChoice) {
	if p := m.Fork(); p != nil && received != nil {
		next := *p
		next.ChosenSideHouseName = m.resolveForkSideChoice(p, received).houseName(p)
		m.setFork(&next)
	}
}

// isThisSideChosen reports whether the circle has forked into two groups of boxes and a keeper has
// chosen this box's group to continue. A box of the other group can then rejoin without further
// approval.
func (m *Manager) isThisSideChosen() bool {
	p := m.Fork()
	return p != nil && m.resolveForkSideChoice(p, nil).isLocalChosen
}

func (m *Manager) setFork(p *Fork) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fork = p
}

func houseNames(r *roster.State) (names []string) {
	for _, h := range r.ActiveHouses() {
		names = append(names, h.Name)
	}
	return names
}

// lastTakeoverTime returns when the later of the two sides of a fork declared boxes lost and
// continued without them. The rosters mine and theirs belong to the two sides, and base is the
// roster from before the fork.
func lastTakeoverTime(base, mine, theirs *roster.State) time.Time {
	at := int64(0)
	for _, side := range []*roster.State{mine, theirs} {
		for _, b := range side.AllBoxes() {
			if was, _ := base.Box(b.ID); was.Status == roster.StatusActive && b.Status == roster.StatusLost {
				at = max(at, b.LeftAt)
			}
		}
	}
	return time.UnixMilli(at)
}
