package rejoin

import (
	"errors"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// newCircleAfterTakeover returns a circle of two houses in which the box ash has declared the box
// elm lost and has continued the circle alone (a takeover).
func newCircleAfterTakeover(t *testing.T) (w *testEnv, ash, elm *testBox) {
	t.Helper()
	w = newTestEnv(t)
	ash, elm = w.newBox(1, "ash"), w.newBox(2, "elm")
	ash.createCircle()
	ash.admit(elm)
	elm.CopyStateFrom(ash.Node)
	ash.takeOver(elm)
	elm.partitioned = true
	return w, ash, elm
}

func TestRejoin_RequiresApproval(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	if err := elm.poll(); err != nil {
		t.Fatal(err)
	}
	if o := elm.OwnRemoval(); o == nil || o.ReportingBoxName != "ash" || o.ReportingHouseName != "ash house" || o.RemovedAt.UnixMilli() != 3 {
		t.Errorf("outcast: %+v", o)
	}
	if elm.rejoinedAs != 0 {
		t.Fatal("home without anybody's yes")
	}
	waiting := ash.PendingRequests()
	if len(waiting) != 1 || waiting[0].Box != elm.id() || waiting[0].BoxName != "elm" || waiting[0].HouseName != "elm house" {
		t.Fatalf("returns: %+v", waiting)
	}
	if err := ash.Approve(t.Context(), "another box"); !errors.Is(err, ErrNoSuchRequest) {
		t.Errorf("another box: %v", err)
	}
	if err := ash.Approve(t.Context(), elm.id()); err != nil {
		t.Fatal(err)
	}
	if err := elm.poll(); err != nil {
		t.Fatal(err)
	}
	if elm.rejoinedAs != 51 || len(elm.members) != 2 || elm.OwnRemoval() != nil || len(ash.PendingRequests()) != 0 {
		t.Errorf("replica %d, boxes %v, outcast %v, waiting %v", elm.rejoinedAs, elm.members, elm.OwnRemoval(), ash.PendingRequests())
	}
	if elm.pendingRoster == nil || elm.pendingRoster.Era() != 1 || !elm.pendingRoster.IsActive(elm.id()) {
		t.Error("the host is not told of the members")
	}
}

func TestRejoin_RejectedBoxMayAskAgain(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	if err := elm.poll(); err != nil {
		t.Fatal(err)
	}
	if err := ash.Reject(elm.id()); err != nil {
		t.Fatal(err)
	}
	if err := ash.Approve(t.Context(), elm.id()); !errors.Is(err, ErrNoSuchRequest) {
		t.Errorf("let in after all: %v", err)
	}
	if err := errors.Join(elm.poll(), ash.Approve(t.Context(), elm.id())); err != nil {
		t.Error(err)
	}
}

// The box ash continues the circle without a lost box (a takeover). A third box, which took no part
// in that but was not declared lost, is still a member and must rejoin without anyone's approval.
func TestRejoin_SurvivorOfTakeoverNeedsNoApproval(t *testing.T) {
	w := newTestEnv(t)
	ash, elm, oak := w.newBox(1, "ash"), w.newBox(2, "elm"), w.newBox(3, "oak")
	ash.createCircle()
	ash.admit(elm)
	ash.admit(oak)
	oak.CopyStateFrom(ash.Node)
	ash.takeOver(elm)
	oak.partitioned = true
	if err := oak.poll(); err != nil {
		t.Fatal(err)
	}
	if oak.rejoinedAs != 51 || len(oak.members) != 2 {
		t.Errorf("replica %d, boxes %v", oak.rejoinedAs, oak.members)
	}
}

func TestRejoin_IgnoresReplicationLag(t *testing.T) {
	w := newTestEnv(t)
	ash, elm, oak := w.newBox(1, "ash"), w.newBox(2, "elm"), w.newBox(3, "oak")
	ash.createCircle()
	ash.admit(elm)
	elm.CopyStateFrom(ash.Node)
	ash.admit(oak)
	if err := elm.poll(); !errors.Is(err, errNoRelevantChanges) || elm.rejoinedAs != 0 || len(ash.PendingRequests()) != 0 {
		t.Errorf("%v, replica %d, %v", err, elm.rejoinedAs, ash.PendingRequests())
	}
}

// Two boxes have each declared the other lost and continued the circle alone. Nothing changes until
// a keeper chooses which of them continues for both.
func TestFork_ChangesNothingWithoutChoice(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	elm.takeOver(ash)
	for _, b := range []*testBox{ash, elm} {
		if err := b.poll(); err == nil || b.rejoinedAs != 0 || b.OwnRemoval() != nil {
			t.Errorf("%s: %v, replica %d", b.name, err, b.rejoinedAs)
		}
	}
	if r, err := ash.handleRequest(elm.id(), syncRequest{CircleID: elm.roster().Circle(), RosterChainLen: elm.roster().ChangeCount(), RosterHead: elm.roster().HeadHash()}); err != nil || !r.IsForked {
		t.Errorf("%+v %v", r, err)
	}
}

func TestHandleRequest_RejectsUnknownAndStolenBoxes(t *testing.T) {
	w, ash, elm := newCircleAfterTakeover(t)
	stranger := w.newBox(9, "yew")
	stranger.CopyStateFrom(elm.Node)
	other := w.newBox(8, "fir")
	other.createCircle()
	ask := syncRequest{CircleID: ash.roster().Circle()}
	if _, err := ash.handleRequest(stranger.id(), ask); err == nil {
		t.Error("a stranger heard the news")
	}
	if _, err := ash.handleRequest(elm.id(), syncRequest{CircleID: other.roster().Circle()}); err == nil {
		t.Error("another circle's news")
	}
	ash.mustApply(circlestate.Command{RosterChange: &circlestate.RosterChange{Change: roster.NewDeclareStolenChange(ash.removalBody(elm), ash.keeperKey)}})
	if _, err := ash.handleRequest(elm.id(), ask); err == nil {
		t.Error("a stolen box heard the news")
	}
	if err := elm.poll(); err == nil || elm.rejoinedAs != 0 {
		t.Errorf("a stolen box came home: %v", err)
	}
}

// A box accepts roster changes from another box only if their signatures are valid.
func TestExtendRoster_RejectsForgedChanges(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	mine := elm.roster()
	r, err := ash.handleRequest(elm.id(), syncRequest{CircleID: mine.Circle(), RosterChainLen: mine.ChangeCount(), RosterHead: mine.HeadHash()})
	if err != nil || len(r.RosterChanges) != 1 {
		t.Fatalf("%+v %v", r, err)
	}
	if _, err := extendRoster(mine, r); err != nil {
		t.Fatal(err)
	}
	c, err := roster.Decode(r.RosterChanges[0])
	if err != nil {
		t.Fatal(err)
	}
	c.Sigs[0].Sig[7] ^= 1
	if _, err := extendRoster(mine, syncResponse{RosterChanges: [][]byte{roster.Encode(c)}, RosterHead: r.RosterHead}); err == nil {
		t.Error("a forged signature is believed")
	}
	if _, err := extendRoster(mine, syncResponse{RosterChanges: r.RosterChanges, RosterHead: [32]byte{1}}); err == nil {
		t.Error("another head is believed")
	}
	if _, err := extendRoster(mine, syncResponse{RosterChanges: [][]byte{{1, 2, 3}}}); err == nil {
		t.Error("garbage is believed")
	}
}

// A box cannot request admission in the name of another box, nor name an inviter other than the box
// that it asks.
func TestHandleRequest_RejectsInvalidAdmission(t *testing.T) {
	w, ash, elm := newCircleAfterTakeover(t)
	current := ash.roster()
	self, _ := current.Box(elm.id())
	good := elm.buildReadmissionRequest(current, self, ash.id())
	ask := func(from ident.BoxID, change roster.Change) error {
		r, err := ash.handleRequest(from, syncRequest{CircleID: current.Circle(), RosterChainLen: current.ChangeCount(), RosterHead: current.HeadHash(), ReadmissionRequest: roster.Encode(change)})
		if err == nil && !r.AwaitingApproval {
			t.Errorf("neither waiting nor refused: %+v", r)
		}
		return err
	}
	thief := w.newBox(7, "yew")
	forged := good
	forged.Sigs = roster.AddSignature(roster.Change{ChangeKind: good.ChangeKind, Body: good.Body}, thief.key).Sigs
	if ask(elm.id(), forged) == nil {
		t.Error("signed by another")
	}
	if ask(elm.id(), elm.buildReadmissionRequest(current, self, thief.id())) == nil {
		t.Error("through another inviter")
	}
	old := self
	old.StatusRevision--
	if ask(elm.id(), elm.buildReadmissionRequest(current, old, ash.id())) == nil {
		t.Error("of an earlier standing")
	}
	if len(ash.PendingRequests()) != 0 {
		t.Fatal("somebody waits")
	}
	if err := ask(elm.id(), good); err != nil {
		t.Error(err)
	}
}

func TestRejoin_RenamesBoxIfNameIsTaken(t *testing.T) {
	w, ash, elm := newCircleAfterTakeover(t)
	other := w.newBox(4, "oak")
	other.name = "elm" // its house has the same name as elm's house, too
	acc := other.keeperAccount()
	acc.ID, acc.LoginName = "00000000000000ff", "another"
	ash.mustApply(circlestate.Command{AdmitBox: &circlestate.AdmitBox{Account: &acc, RosterChange: roster.NewAdmitChange(roster.AdmitBody{
		Circle: ash.roster().Circle(), InviterBox: ash.id(), JoiningBox: other.id(), BoxName: "elm", House: "00000000000000ee", HouseName: "elm house",
		KeeperID: acc.ID, KeeperKey: other.keeperKey.Public(), Time: 5,
	}, ash.key, other.key)}})
	if err := elm.poll(); err != nil {
		t.Fatal(err)
	}
	if err := ash.Approve(t.Context(), elm.id()); err != nil {
		t.Fatal(err)
	}
	b, _ := ash.roster().Box(elm.id())
	if h, _ := ash.roster().House(b.House); b.Name != "elm again" || h.Name != "elm house again" {
		t.Errorf("box %q in %q", b.Name, h.Name)
	}
}

func FuzzAnswer(f *testing.F) {
	t := &testing.T{}
	w := newTestEnv(t)
	ash, elm := w.newBox(1, "ash"), w.newBox(2, "elm")
	ash.createCircle()
	ash.admit(elm)
	elm.CopyStateFrom(ash.Node)
	ash.takeOver(elm)
	current := ash.roster()
	self, _ := current.Box(elm.id())
	f.Add(wire.MustMarshal(syncRequest{CircleID: current.Circle(), RosterChainLen: current.ChangeCount(), RosterHead: current.HeadHash(), ReadmissionRequest: roster.Encode(elm.buildReadmissionRequest(current, self, ash.id()))}))
	f.Add(wire.MustMarshal(syncRequest{CircleID: current.Circle(), RosterChainLen: -1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c syncRequest
		if wire.Unmarshal(b, &c) != nil {
			return
		}
		r, err := ash.handleRequest(elm.id(), c)
		if err == nil && len(wire.MustMarshal(r)) > maxResponseSize {
			t.Fatal("over the limit")
		}
		if ash.roster().IsActive(elm.id()) {
			t.Fatal("a call alone let a box in")
		}
	})
}

// Two boxes have each declared the other lost and continued the circle alone. A keeper chooses one
// of them, on either box. The other box then merges back without a second approval.
func TestFork_OtherSideMergesIntoChosenSide(t *testing.T) {
	for _, at := range []string{"ash", "elm"} {
		t.Run(at, func(t *testing.T) {
			_, ash, elm := newCircleAfterTakeover(t)
			elm.takeOver(ash)
			elm.partitioned = false
			for _, b := range []*testBox{ash, elm} {
				if err := b.pollLostBoxes(t.Context()); !errors.Is(err, errForked) {
					t.Errorf("%s: %v", b.name, err)
				}
			}
			p := elm.Fork()
			if p == nil || !slices.Equal(p.ThisSideHouseNames, []string{"elm house"}) || !slices.Equal(p.OtherSideHouseNames, []string{"ash house"}) || p.ChosenSideHouseName != "" {
				t.Fatalf("parted: %+v", p)
			}
			by := map[string]*testBox{"ash": ash, "elm": elm}[at]
			if err := by.ChooseSide("oak house", by.keeperKey); !errors.Is(err, ErrHouseOnNeitherSide) {
				t.Errorf("a third house: %v", err)
			}
			if err := by.ChooseSide("ash house", by.key); !errors.Is(err, ErrNotKeeperBeforeFork) {
				t.Errorf("the key of a box: %v", err)
			}
			// Either keeper may choose on either box.
			if err := by.ChooseSide("ash house", elm.keeperKey); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				_, _ = elm.pollLostBoxes(t.Context()), ash.pollLostBoxes(t.Context())
			}
			if elm.mergedAs == 0 || ash.mergedAs != 0 || elm.rejoinedAs != 0 {
				t.Errorf("elm gave way to %d, ash to %d", elm.mergedAs, ash.mergedAs)
			}
			if !ash.roster().IsActive(elm.id()) || elm.pendingRoster == nil || elm.pendingRoster.HeadHash() != ash.roster().HeadHash() {
				t.Error("elm is not in the circle that goes on")
			}
			if len(ash.PendingRequests()) != 0 {
				t.Error("somebody is asked once more")
			}
			if _ = ash.pollLostBoxes(t.Context()); ash.Fork() != nil {
				t.Error("all are home, and it is still told")
			}
		})
	}
}

// A circle has forked into two groups of boxes. If each keeper chooses their own group as the one
// that continues, nothing changes until one of them chooses again.
func TestFork_ConflictingChoicesChangeNothing(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	elm.takeOver(ash)
	poll := func() {
		for range 3 {
			_, _ = elm.pollLostBoxes(t.Context()), ash.pollLostBoxes(t.Context())
		}
	}
	poll()
	if err := errors.Join(ash.ChooseSide("ash house", ash.keeperKey), elm.ChooseSide("elm house", elm.keeperKey)); err != nil {
		t.Fatal(err)
	}
	poll()
	if elm.mergedAs != 0 || ash.mergedAs != 0 {
		t.Fatal("one gave way all the same")
	}
	if err := elm.ChooseSide("ash house", elm.keeperKey); err != nil {
		t.Fatal(err)
	}
	poll()
	if elm.mergedAs == 0 || ash.mergedAs != 0 {
		t.Errorf("elm gave way to %d, ash to %d", elm.mergedAs, ash.mergedAs)
	}
}

// A box that has wrongly declared the others lost and continued the circle alone merges back into
// the majority of the original circle, even though it has started a newer period (era) of the
// circle's history. No keeper has to choose between the two groups.
func TestFork_OriginalMajorityWins(t *testing.T) {
	w := newTestEnv(t)
	ash, elm, oak := w.newBox(1, "ash"), w.newBox(2, "elm"), w.newBox(3, "oak")
	ash.createCircle()
	ash.admit(elm)
	ash.admit(oak)
	for _, b := range []*testBox{elm, oak} {
		b.CopyStateFrom(ash.Node)
	}
	elm.takeOver(ash, oak) // in fact only elm's uplink was down
	ash.partitioned, oak.partitioned = true, true
	if err := elm.pollLostBoxes(t.Context()); !errors.Is(err, errForked) || elm.mergedAs != 0 {
		t.Errorf("to one that knows nothing of most of them: %v", err)
	}
	ash.partitioned, oak.partitioned = false, false
	if err := elm.pollLostBoxes(t.Context()); err != nil || elm.mergedAs == 0 || elm.Fork() != nil {
		t.Errorf("%v, given way to %d", err, elm.mergedAs)
	}
	if err := ash.pollLostBoxes(t.Context()); err != nil || ash.mergedAs != 0 {
		t.Errorf("the majority: %v, %d", err, ash.mergedAs)
	}
}

// One of two houses declares the other lost and continues the circle alone, just as the other comes
// back online. The second house is in contact with the first, but that must not make it count as a
// majority of the original circle.
func TestFork_RequesterDoesNotCountTowardsMajority(t *testing.T) {
	w := newTestEnv(t)
	ash, elm := w.newBox(1, "ash"), w.newBox(2, "elm")
	ash.createCircle()
	ash.admit(elm)
	elm.CopyStateFrom(ash.Node)
	elm.takeOver(ash)
	ash.seesOnlyRequester = true // ash is not partitioned, because it reaches elm
	if err := elm.pollLostBoxes(t.Context()); !errors.Is(err, errForked) || elm.mergedAs != 0 {
		t.Errorf("%v, given way to %d", err, elm.mergedAs)
	}
}

// When a circle has forked, a keeper signs a choice of the group of boxes that continues. A choice
// that is forged or belongs to another fork has no effect.
func TestFork_IgnoresForgedChoice(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	elm.takeOver(ash)
	_, _ = elm.pollLostBoxes(t.Context()), ash.pollLostBoxes(t.Context())
	if err := ash.ChooseSide("ash house", ash.keeperKey); err != nil {
		t.Fatal(err)
	}
	good := ash.loadForkSideChoice()
	for name, corrupt := range map[string]func(*signedForkSideChoice){
		"signature": func(s *signedForkSideChoice) { s.Sig = append([]byte{s.Sig[0] ^ 1}, s.Sig[1:]...) },
		"key":       func(s *signedForkSideChoice) { s.SignerPublicKey = ash.key.Public() },
		"no key":    func(s *signedForkSideChoice) { s.SignerPublicKey = nil },
		"garbage":   func(s *signedForkSideChoice) { s.EncodedChoice = []byte{1, 2, 3} },
	} {
		bad := *good
		corrupt(&bad)
		if c := elm.resolveForkSideChoice(elm.Fork(), &bad); c.isRemoteChosen || c.isLocalChosen {
			t.Errorf("%s: believed", name)
		}
	}
	if c := elm.resolveForkSideChoice(elm.Fork(), good); !c.isRemoteChosen {
		t.Error("the right one is not believed")
	}
}

// A box that has retired does not ask to rejoin. If it has not learned of its retirement yet, it
// learns of it, and no user is asked to admit it.
func TestRejoin_RetiredBoxDoesNotRejoin(t *testing.T) {
	w := newTestEnv(t)
	ash, elm := w.newBox(1, "ash"), w.newBox(2, "elm")
	ash.createCircle()
	ash.admit(elm)
	elm.CopyStateFrom(ash.Node)
	elm.partitioned = true
	self, _ := ash.roster().Box(elm.id())
	body := roster.RetireBody{CircleID: ash.roster().Circle(), Box: self.ID, BoxRevision: self.StatusRevision, Time: 5}
	ash.mustApply(circlestate.Command{RosterChange: &circlestate.RosterChange{Change: roster.NewRetireChange(body, elm.key)}})
	if err := elm.poll(); !errors.Is(err, errLeftCircle) || elm.pendingRoster == nil || elm.pendingRoster.IsActive(elm.id()) {
		t.Errorf("a box that did not hear it: %v", err)
	}
	elm.CopyStateFrom(ash.Node)
	if err := elm.poll(); !errors.Is(err, errLeftCircle) {
		t.Errorf("a box that knows: %v", err)
	}
	change := elm.buildReadmissionRequest(ash.roster(), self, ash.id()) // a box of an older release sends this request
	if err := ash.recordRequest(elm.id(), roster.Encode(change), 1, false); !errors.Is(err, errLeftCircle) || len(ash.PendingRequests()) > 0 {
		t.Errorf("%v, waiting: %+v", err, ash.PendingRequests())
	}
}
