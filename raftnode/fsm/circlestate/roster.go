package circlestate

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/placement"
)

// rosterCache caches a few rosters (chains of signed membership changes) whose signatures have been
// verified. A few are enough, because the applied state, the uncommitted write batch and older
// views usually have the same chain, or chains that differ by one change.
type rosterCache struct {
	mu              sync.Mutex
	verifiedRosters []*roster.State // guarded by mu; most recently used first
}

const rosterCacheSize = 4

// load returns the roster of v, whose chain consists of length changes. It starts from the longest
// cached roster that v's chain extends and verifies only the remaining changes.
func (c *rosterCache) load(v View, length uint64) (*roster.State, error) {
	if length == 0 {
		return nil, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.longestCachedPrefix(v, length)
	for n := uint64(s.ChangeCount()); n < length; n = uint64(s.ChangeCount()) {
		suffix := v.RosterChanges(n, int(min(length-n, roster.MaxChangesPerExtend)))
		var last rosterRow
		if len(suffix) == 0 || !v.get(rosterKey(n+uint64(len(suffix))-1), &last) {
			return nil, fmt.Errorf("roster of %d changes ends at %d", length, n)
		}
		next, err := s.Extend(suffix, last.HeadHash)
		if err != nil {
			return nil, err
		}
		s = next
	}
	c.verifiedRosters = slices.DeleteFunc(c.verifiedRosters, func(o *roster.State) bool { return o == s })
	c.verifiedRosters = slices.Insert(c.verifiedRosters, 0, s)
	c.verifiedRosters = c.verifiedRosters[:min(rosterCacheSize, len(c.verifiedRosters))]
	return s, nil
}

func (c *rosterCache) longestCachedPrefix(v View, length uint64) (best *roster.State) {
	for _, s := range c.verifiedRosters {
		n := uint64(s.ChangeCount())
		if n > length || int(n) <= best.ChangeCount() {
			continue
		}
		head := s.HeadHash()
		if bytes.HasSuffix(v.r.Get(rosterKey(n-1)), head[:]) { // an encoded rosterRow ends with its hash
			best = s
		}
	}
	return best
}

// appendToRoster appends a change to the roster chain if the roster's rules allow it.
func (t *txn) appendToRoster(c roster.Change) ResultCode {
	next, err := t.roster.Apply(c)
	switch {
	case err == nil:
	case errors.Is(err, roster.ErrNameTaken):
		return NameTaken
	case errors.Is(err, roster.ErrCircleFull):
		return LimitReached
	case errors.Is(err, roster.ErrStaleRevision):
		return VersionConflict
	default:
		return RejectedByRoster
	}
	t.put(rosterKey(t.meta.RosterLen), rosterRow{Change: c, HeadHash: next.HeadHash()})
	t.meta.RosterLen++
	t.logRosterEvents(c.ChangeKind, t.roster, next)
	t.roster = next
	return Done
}

// logRosterEvents logs events for the effects of a roster change.
func (t *txn) logRosterEvents(k roster.ChangeKind, old, next *roster.State) {
	if k == roster.KindCreateCircle {
		t.logEvent(Event{Type: "circle-founded", Attrs: map[string]string{"name": next.Name()}})
		return
	}
	if k == roster.KindBreakaway {
		t.logEvent(Event{Type: "circle-refounded", Attrs: map[string]string{"name": next.Name(), "was": old.Name()}})
		return
	}
	if k == roster.KindClaimGift {
		t.logGiftClaimed(old, next)
		return
	}
	for _, b := range next.AllBoxes() {
		switch was, _ := old.Box(b.ID); {
		case b.IsRestoreKey(): // joins and retires outside the Raft log, so no other release applies that
		case was.Status != b.Status || was.Name != b.Name:
			t.logEvent(boxEvent(k, old, next, b))
		case was.KeeperChangeRev != b.KeeperChangeRev && next.IsActive(b.ID):
			t.logEvent(t.keeperChangeEvent(keeperEventType(k), old, b.ID, b.KeeperID))
		}
	}
	for _, h := range next.ActiveHouses() {
		if was, ok := old.House(h.ID); ok && was.Name != h.Name {
			attrs := map[string]string{"house": h.Name, "was": was.Name}
			t.logEvent(Event{Type: "house-renamed", Attrs: attrs})
		}
	}
}

// logGiftClaimed logs an event when a box that was set up as a gift for a friend passes to that
// friend as its keeper. It finds such boxes by comparing the circle's membership lists before (old)
// and after (next) a change.
func (t *txn) logGiftClaimed(old, next *roster.State) {
	for _, b := range next.ActiveBoxes() {
		if was, _ := old.Box(b.ID); was.KeeperID != b.KeeperID || was.IsUnclaimedGift != b.IsUnclaimedGift {
			house, _ := next.House(b.House)
			keeper, _ := t.Account(b.KeeperID)
			t.logEvent(Event{Type: "box-kept", Attrs: map[string]string{"box": b.Name, "house": house.Name, "keeper": keeper.LoginName}})
		}
	}
}

func boxEvent(k roster.ChangeKind, old, next *roster.State, b roster.Box) Event {
	house, _ := next.House(b.House)
	attrs := map[string]string{"box": b.Name, "house": house.Name}
	if was, ok := old.Box(b.ID); ok && was.Name != b.Name {
		attrs["was"] = was.Name
	}
	if r, ok := next.Box(b.ReplacedBy); ok {
		attrs["replacement"] = r.Name
	}
	return Event{Type: rosterEventType(k), Attrs: attrs}
}

func rosterEventType(k roster.ChangeKind) string {
	return map[roster.ChangeKind]string{
		roster.KindAdmit: "box-admitted", roster.KindMergeAdmit: "box-admitted", roster.KindRename: "box-renamed", roster.KindRetire: "box-retired",
		roster.KindDeclareLost: "box-gone", roster.KindDeclareStolen: "box-stolen", roster.KindTakeover: "box-taken-over",
		roster.KindHandover: "box-handed-on", roster.KindRekey: "box-rekeyed", roster.KindInherit: "box-inherited", roster.KindSplit: "box-parted",
	}[k]
}

func (c *CreateCircle) apply(t *txn) ResultCode {
	if t.roster != nil {
		return AlreadyExists
	}
	body, err := c.RosterChange.CreateCircleBody()
	if err != nil || body.Box != t.cmd.ProposerBox {
		return RejectedByRoster
	}
	if c.Account.ID != body.KeeperID || !bytes.Equal(c.Account.KeeperKey, body.KeeperKey) {
		return RejectedByRoster
	}
	if code := t.appendToRoster(c.RosterChange); code != Done {
		return code
	}
	first := []placement.Replica{{ID: 1, Box: body.Box, Role: placement.Voter}}
	t.putPlacement(ident.CircleShard, Placement{Replicas: first, NextReplicaID: 2})
	t.admittedReplicaID = 1
	var space *SpaceSpec
	if c.Space != nil {
		space = &SpaceSpec{Space: *c.Space, Replicas: first}
	}
	return t.createAccount(c.Account, space)
}

func (a *AdmitBox) apply(t *txn) ResultCode {
	body, err := a.RosterChange.AdmitBody()
	if err != nil || body.InviterBox != t.cmd.ProposerBox && (t.FormatLevel() < 2 || a.Account != nil) { // when a diverged copy of the state is merged back, the proposer need not be the inviter
		return RejectedByRoster
	}
	if code := t.checkAndRecordJoinerLevel(body.JoiningBox, a.SupportedLevel); code != Done {
		return code
	}
	if code := t.admitKeeperAccount(a, body); code != Done {
		return code
	}
	if code := t.appendToRoster(a.RosterChange); code != Done {
		return code
	}
	if a.Account != nil {
		inviter, _ := t.roster.Box(body.InviterBox)
		account := *a.Account
		account.InvitedBy = inviter.KeeperID
		if code := t.createAccount(account, a.Space); code != Done {
			return code
		}
	}
	return t.addCircleShardLearner(body.JoiningBox)
}

// admitKeeperAccount checks that the account of a joining box's keeper, whether new or existing,
// has the ID and the key that are in the signed admission body.
func (t *txn) admitKeeperAccount(a *AdmitBox, body roster.AdmitBody) ResultCode {
	keeper := a.Account
	if keeper == nil {
		known, ok := t.activeAccount(body.KeeperID)
		if !ok {
			return NotFound
		}
		if next := t.WithEffectiveKey(known); !known.KeeperKey.Equal(body.KeeperKey) && next.KeeperKey.Equal(body.KeeperKey) {
			known = next
			t.adoptPendingKey(known)
		}
		keeper = &known
	}
	if keeper.ID != body.KeeperID || !bytes.Equal(keeper.KeeperKey, body.KeeperKey) {
		return RejectedByRoster
	}
	return Done
}

// addCircleShardLearner gives a box a learner replica of the circle shard with an unused ID. It does so even
// if the box is returning and its old replica is still in the placement.
func (t *txn) addCircleShardLearner(box ident.BoxID) ResultCode {
	p, ok := t.Placement(ident.CircleShard)
	if !ok {
		return NotFound
	}
	p.Replicas = slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return r.Box == box })
	p.Replicas = append(p.Replicas, placement.Replica{ID: p.NextReplicaID, Box: box, Role: placement.Learner})
	t.admittedReplicaID = p.NextReplicaID
	p.NextReplicaID++
	if placement.ValidateReplicas(p.Replicas, p.NextReplicaID) != nil {
		return LimitReached
	}
	t.putPlacement(ident.CircleShard, p)
	return Done
}

func (r *RosterChange) apply(t *txn) ResultCode {
	if k := r.Change.ChangeKind; k == roster.KindCreateCircle || k == roster.KindAdmit || k == roster.KindTakeover || k == roster.KindBreakaway || k == roster.KindMergeAdmit {
		return Invalid // these membership changes must use their own commands, which also create an account or a replica
	}
	if r.Change.ChangeKind == roster.KindInherit {
		return Invalid // passing a dead keeper's box to an heir has a waiting period, which only SignPetition enforces
	}
	return t.applyRosterChange(r.Change)
}

// applyRosterChange applies a roster change that has all its signatures.
func (t *txn) applyRosterChange(c roster.Change) ResultCode {
	before := t.roster
	if code := t.appendToRoster(c); code != Done {
		return code
	}
	if c.ChangeKind == roster.KindSplit {
		if !t.quorumRemains() {
			return WouldLoseQuorum
		}
		t.recordSplit(before)
	}
	if body, err := c.RemoveBody(); err == nil && c.ChangeKind == roster.KindDeclareStolen {
		stolen, _ := t.roster.Box(body.RemovedBox)
		// mutant: do not revoke credentials when a box is stolen
		t.revokeAfterTheft(stolen)
	}
	t.dropObsoletePetitions()
	return t.applyKeeperChange(c)
}

// quorumRemains reports whether a majority of the circle shard's voters are active boxes other than
// the given leaving boxes.
func (t *txn) quorumRemains(leaving ...ident.BoxID) bool {
	p, _ := t.Placement(ident.CircleShard)
	margin := 0
	for _, r := range p.Replicas {
		switch {
		case r.Role != placement.Voter:
		case t.isActiveBox(r.Box) && !slices.Contains(leaving, r.Box):
			margin++
		default:
			margin--
		}
	}
	return margin > 0
}

// levelTooLowCode returns the result code for a command that needs a higher format level than the
// circle has. Software that supports only level 1 can still decode a roster change of any kind, and
// rejects unknown kinds with other codes than CircleLevelTooLow. The same codes are returned here,
// so that all boxes record the same outcome.
func levelTooLowCode(act commandPayload) ResultCode {
	switch act.(type) {
	case *RosterChange:
		return RejectedByRoster
	case *SignPetition:
		return Invalid
	}
	return CircleLevelTooLow
}
