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

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Errors of [Manager.ChooseSide].
var (
	// ErrNotForked means that this box does not know of another side that continued on its own.
	ErrNotForked = errors.New("no other house went on alone")
	// ErrHouseOnNeitherSide means that the house belongs to neither side of the fork.
	ErrHouseOnNeitherSide = errors.New("that house is on neither side")
	// ErrNotKeeperBeforeFork means that the key does not belong to a keeper from before the fork.
	ErrNotKeeperBeforeFork = errors.New("not a keeper of the circle as it was")
)

// Explanation explains to a user why an operation failed. It has a stable code and an English text.
type Explanation struct{ Code, English string }

// Explain returns the explanation for an error of [Manager.ChooseSide]. It returns false for any
// other error.
func Explain(err error) (Explanation, bool) {
	switch {
	case errors.Is(err, ErrNotForked):
		return Explanation{"not-parted", "No other side of the circle went on alone, as far as this box knows. Nothing was changed. If a house has just come back, wait a minute until the boxes have met."}, true
	case errors.Is(err, ErrHouseOnNeitherSide):
		return Explanation{"no-side", "That house is on neither side. Nothing was changed. Name a house of one side, as redhen status shows them."}, true
	case errors.Is(err, ErrNotKeeperBeforeFork):
		return Explanation{"not-keeper", "That account kept no box before the two sides parted, so it has no say in this. Nothing was changed. Ask a keeper who did."}, true
	}
	return Explanation{}, false
}

// Fork means that two sides of the circle each continued on their own after a takeover. A keeper
// has to choose the side that continues for both.
type Fork struct {
	Since           time.Time // time of the later takeover, by that side's clock
	ThisSideHouses  []string  // the houses of this side
	OtherSideHouses []string  // the houses of the other side
	ChosenHouse     string    // a house of the chosen side; empty if no side has been chosen

	commonRoster, localRoster, remoteRoster *roster.State
}

// sideChoice is a keeper's decision that one side of a fork continues for both. It identifies each
// side by the first change with which that side departed from the common roster chain.
type sideChoice struct {
	CommonHead [32]byte `cbor:"1,keyasint"` // head of the common chain
	WinnerHead [32]byte `cbor:"2,keyasint"` // head after the first change of the side that continues
	LoserHead  [32]byte `cbor:"3,keyasint"` // head after the first change of the side that merges back
	Time       int64    `cbor:"4,keyasint"`
}

// signedChoice is an encoded [sideChoice] with its signature.
type signedChoice struct {
	Choice []byte `cbor:"1,keyasint"`
	Key    []byte `cbor:"2,keyasint"` // public key of a keeper in the common chain
	Sig    []byte `cbor:"3,keyasint"`
}

const (
	choiceSignaturePurpose = "redhen pick"
	maxChoiceFileSize      = 1 << 10 // bytes
)

// firstDivergentHead returns the head of a side's chain after its first change beyond the common
// chain.
func firstDivergentHead(side, base *roster.State) [32]byte {
	h, _ := side.HeadAt(base.Len() + 1)
	return h
}

// verify verifies and decodes the choice. It returns [ErrNotKeeperBeforeFork] unless a keeper in
// the common chain has signed it for that chain.
func (s signedChoice) verify(base *roster.State) (p sideChoice, err error) {
	if err := wire.Unmarshal(s.Choice, &p); err != nil {
		return p, err
	}
	isKeeper := false
	for _, b := range base.Members() {
		isKeeper = isKeeper || string(b.KeeperKey) == string(s.Key)
	}
	if !isKeeper || p.CommonHead != base.Head() || !ident.Verify(s.Key, choiceSignaturePurpose, s.Choice, s.Sig) {
		return p, ErrNotKeeperBeforeFork
	}
	return p, nil
}

func (h *Manager) choicePath() string { return filepath.Join(h.cfg.Dir, statedir.BranchChoiceFile) }

// loadChoice returns the last choice that was made on this box or received from another box, or nil
// if there is none.
func (h *Manager) loadChoice() *signedChoice {
	b, err := atomicfile.ReadWithBackup(h.choicePath(), maxChoiceFileSize)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			h.log.Warn("pick", "err", err)
		}
		return nil
	}
	var s signedChoice
	if err := wire.Unmarshal(b, &s); err != nil {
		h.log.Warn("pick", "err", err)
		return nil
	}
	return &s
}

// Fork returns the current fork of the circle, or nil if there is none.
func (h *Manager) Fork() *Fork {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.fork
}

// ChooseSide records a keeper's choice of the side that continues for both. The side is identified
// by the name of one of its houses. The other side merges back with all its data.
func (h *Manager) ChooseSide(house string, key ident.Key) error {
	p := h.Fork()
	if p == nil {
		return ErrNotForked
	}
	winner, loser := firstDivergentHead(p.localRoster, p.commonRoster), firstDivergentHead(p.remoteRoster, p.commonRoster)
	switch here, there := slices.Contains(p.ThisSideHouses, house), slices.Contains(p.OtherSideHouses, house); {
	case !here && !there:
		return fmt.Errorf("%w: %q", ErrHouseOnNeitherSide, house)
	case !here:
		winner, loser = loser, winner
	}
	body := wire.MustMarshal(sideChoice{p.commonRoster.Head(), winner, loser, h.cfg.Now().UnixMilli()})
	s := signedChoice{body, key.Public(), key.Sign(choiceSignaturePurpose, body)}
	if _, err := s.verify(p.commonRoster); err != nil {
		return err
	}
	h.log.Info("picked", "house", house)
	return atomicfile.WriteWithBackup(h.choicePath(), wire.MustMarshal(s))
}

// pollLostBoxes contacts the boxes that this side declared lost in a takeover, because they may
// have done a takeover too.
func (h *Manager) pollLostBoxes(ctx context.Context) error {
	mine := h.roster()
	awaited := func(b roster.Box) bool {
		here, _ := mine.Box(b.ID)
		return !mine.IsActive(b.ID) && !here.Status.IsLockedOut()
	}
	if p := h.Fork(); p != nil && !slices.ContainsFunc(p.remoteRoster.Members(), awaited) {
		h.setFork(nil) // all boxes of the other side have rejoined or never will
	}
	if mine.Era() == 0 {
		return nil
	}
	last := error(nil)
	for _, b := range mine.Boxes() {
		if b.Status != roster.StatusLost || !h.canReach(ctx, b.ID) {
			continue
		}
		if err := h.tryRejoinVia(ctx, b.ID, mine); err != nil && !errors.Is(err, errNoRelevantChanges) {
			last = fmt.Errorf("%s: %w", b.ID.Short(), err)
		}
	}
	return last
}

// canReach reports whether this box can connect to a former member.
func (h *Manager) canReach(ctx context.Context, box ident.BoxID) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return h.cfg.Host.ConnectDeparted(ctx, box) == nil
}

// fetchOtherSide finds the point at which the two roster chains diverged, and then fetches and
// verifies the other chain.
func (h *Manager) fetchOtherSide(ctx context.Context, box ident.BoxID, mine *roster.State) (base, theirs *roster.State, r syncResponse, err error) {
	low, high := 0, mine.Len()
	for low < high { // Invariant: both chains have the first low changes in common
		n := (low + high + 1) / 2
		head, _ := mine.HeadAt(n)
		probe, err := h.sendRequest(ctx, box, syncRequest{Circle: mine.Circle(), ChainLen: n, RosterHead: head, OnlyCheckDivergence: true})
		if err != nil {
			return nil, nil, r, err
		}
		if probe.Forked {
			high = n - 1
		} else {
			low = n
		}
	}
	if base, err = h.rosterPrefix(low); err != nil || base == nil {
		return nil, nil, r, errors.Join(errForked, err)
	}
	theirs = base
	for range maxRequestsPerAttempt {
		r, err = h.sendRequest(ctx, box, syncRequest{Circle: mine.Circle(), ChainLen: theirs.Len(), RosterHead: theirs.Head(), ForkSideChoice: h.loadChoice()})
		if err != nil || r.Forked {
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
func (h *Manager) rosterPrefix(n int) (s *roster.State, err error) {
	err = h.cfg.RaftNode.ViewCircleState(func(v circlestate.View) (err error) {
		s, err = roster.Replay(v.RosterChanges(0, n))
		return err
	})
	return s, err
}

// resolveFork decides what to do about another side of the circle. It returns that side's roster if
// this box has to abandon its own side.
func (h *Manager) resolveFork(ctx context.Context, box ident.BoxID, mine *roster.State) (*roster.State, error) {
	base, theirs, r, err := h.fetchOtherSide(ctx, box, mine)
	if err != nil {
		return nil, err
	}
	weTookOver, theyTookOver := mine.Era() > base.Era(), theirs.Era() > base.Era()
	switch self, _ := theirs.Box(h.cfg.Key.BoxID()); {
	case self.Status == roster.StatusSplitOff: // after a circle split both sides remain, so there is nothing to choose
		h.setFork(nil)
		return nil, errLeftCircle
	case weTookOver && !theyTookOver && r.HasMajority: // the majority of the original circle continued without a takeover
		h.setFork(nil)
		return theirs, nil
	case !weTookOver || !theyTookOver:
		h.setFork(nil)
		return nil, errForked
	}
	p := &Fork{commonRoster: base, localRoster: mine, remoteRoster: theirs, ThisSideHouses: houseNames(mine), OtherSideHouses: houseNames(theirs), Since: lastTakeoverTime(base, mine, theirs)}
	chosen := h.resolveChoice(p, r.ForkSideChoice)
	p.ChosenHouse = chosen.houseName(p)
	h.setFork(p)
	if chosen.remote {
		return theirs, nil
	}
	return nil, errForked
}

// chosenSide says which side of a fork was chosen. Both fields are false if none was.
type chosenSide struct{ local, remote bool }

func (c chosenSide) houseName(p *Fork) string {
	switch {
	case c.local && len(p.ThisSideHouses) > 0:
		return p.ThisSideHouses[0]
	case c.remote && len(p.OtherSideHouses) > 0:
		return p.OtherSideHouses[0]
	}
	return ""
}

// resolveChoice determines which side of a fork a keeper chose. A choice that is stored on this box
// takes precedence over a received one. A received choice is stored, so that it stays in effect
// while the sender is offline.
func (h *Manager) resolveChoice(p *Fork, received *signedChoice) chosenSide {
	for _, s := range []*signedChoice{h.loadChoice(), received} {
		if s == nil {
			continue
		}
		decoded, err := s.verify(p.commonRoster)
		if err != nil {
			continue // the choice belongs to another fork
		}
		c := chosenSide{local: decoded.WinnerHead == firstDivergentHead(p.localRoster, p.commonRoster), remote: decoded.WinnerHead == firstDivergentHead(p.remoteRoster, p.commonRoster)}
		if !c.local && !c.remote {
			continue
		}
		if s == received {
			if err := atomicfile.WriteWithBackup(h.choicePath(), wire.MustMarshal(*s)); err != nil {
				h.log.Warn("keep pick", "err", err)
			}
		}
		return c
	}
	return chosenSide{}
}

// receiveChoice records a keeper's choice between the sides of a fork, as another box has reported
// it.
func (h *Manager) receiveChoice(received *signedChoice) {
	if p := h.Fork(); p != nil && received != nil {
		next := *p
		next.ChosenHouse = h.resolveChoice(p, received).houseName(p)
		h.setFork(&next)
	}
}

// isThisSideChosen reports whether a keeper has chosen this side. A box of the other side can then
// rejoin without further approval.
func (h *Manager) isThisSideChosen() bool {
	p := h.Fork()
	return p != nil && h.resolveChoice(p, nil).local
}

func (h *Manager) setFork(p *Fork) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fork = p
}

func houseNames(r *roster.State) (names []string) {
	for _, h := range r.Houses() {
		names = append(names, h.Name)
	}
	return names
}

// lastTakeoverTime returns the time of the later takeover of the two sides.
func lastTakeoverTime(base, mine, theirs *roster.State) time.Time {
	at := int64(0)
	for _, side := range []*roster.State{mine, theirs} {
		for _, b := range side.Boxes() {
			if was, _ := base.Box(b.ID); was.Status == roster.StatusActive && b.Status == roster.StatusLost {
				at = max(at, b.Until)
			}
		}
	}
	return time.UnixMilli(at)
}
