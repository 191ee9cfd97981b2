package circle

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode"
)

func TestCircle_OperationsFailWithoutCircle(t *testing.T) {
	w := newTestEnv(t)
	ctx := t.Context()
	_, err := w.InviteBox(0)
	w.wantErrorCode("invite a box", err, "no-circle")
	_, err = w.InviteUser(ctx, ident.NewAccountID(), "mia", "")
	w.wantErrorCode("invite a person", err, "no-circle")
	_, err = w.Accounts()
	w.wantErrorCode("accounts", err, "no-circle")
	_, err = w.FindBox("hen")
	w.wantErrorCode("box", err, "no-circle")
	_, err = w.DeclareLost(ctx, "hen", "anna", "x")
	w.wantErrorCode("gone", err, "no-circle")
	if w.IsClaimed() || w.Roster() != nil {
		t.Error("in a circle, before there is one")
	}
}

func TestCreate_IsAtomicAndSucceedsOnce(t *testing.T) {
	w := newTestEnv(t)
	ctx := t.Context()
	good := BoxLocation{HouseName: "Mill Lane", BoxName: "hen"}
	for code, try := range map[string]func() error{
		"bad-name": func() error {
			return w.Create(ctx, "Hens", BoxLocation{HouseName: "Mill Lane", BoxName: " hen"}, testUser("anna"))
		},
		"bad-login":     func() error { return w.Create(ctx, "Hens", good, testUser("an na")) },
		"weak-password": func() error { return w.Create(ctx, "Hens", good, UserDetails{LoginName: "anna", Password: "1234"}) },
	} {
		w.wantErrorCode("found", try(), code)
		if w.IsClaimed() {
			t.Fatalf("%s: a circle began", code)
		}
	}
	if err := w.Create(ctx, "Hens", good, testUser(" Anna ")); err != nil {
		t.Fatal(err)
	}
	w.wantErrorCode("found again", w.Create(ctx, "Hens", good, testUser("anna")), "in-circle")
	w.wantErrorCode("join then", w.Join(ctx, "x", good, testUser("anna"), nil), "in-circle")
	if r := w.Roster(); r.Name() != "Hens" || len(r.ActiveBoxes()) != 1 {
		t.Errorf("roster of %q with %d boxes", r.Name(), len(r.ActiveBoxes()))
	}
	if b, err := w.FindBox("Mill Lane"); err != nil || b.Name != "hen" {
		t.Errorf("box by its house: %v, %v", b.Name, err)
	}
}

func TestJoin_RejectsInvalidTicketOrLogin(t *testing.T) {
	w := newTestEnv(t)
	place := BoxLocation{HouseName: "Oak Street", BoxName: "oak"}
	for text, code := range map[string]string{"": "no-ticket", "hello there": "no-ticket", "http://redhen.local/p#": "no-ticket"} {
		w.wantErrorCode("join with "+text, w.Join(t.Context(), text, place, testUser("ben"), nil), code)
	}
	f := newEnvWithCircle(t)
	ticket, err := f.InviteBox(0)
	if err != nil {
		t.Fatal(err)
	}
	text := ticket.Text()
	w.wantErrorCode("join with half", w.Join(t.Context(), text[:len(text)-3], place, testUser("ben"), nil), "incomplete-ticket")
	w.wantErrorCode("join without a name", w.Join(t.Context(), text, place, testUser(""), nil), "bad-login")
}

func TestFindBox_ByNameIDOrHouse(t *testing.T) {
	w := newEnvWithCircle(t)
	oak := w.admitBox("Oak Street", "oak", "ben")
	for _, name := range []string{"oak", string(oak), "Oak Street"} {
		if b, err := w.FindBox(name); err != nil || b.ID != oak {
			t.Errorf("box %q: %v, %v", name, b.ID.Short(), err)
		}
	}
	_, err := w.FindBox("elm")
	w.wantErrorCode("unknown box", err, "no-box")
}

func TestDeclareLost_RequiresEntitledKeepers(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	_, err := w.DeclareLost(ctx, "hen", "anna", passwordFor("anna"))
	w.wantErrorCode("the last box", err, "last-box")
	oak := w.admitBox("Oak Street", "oak", "ben")
	_, err = w.DeclareLost(ctx, "oak", "ben", passwordFor("ben"))
	w.wantErrorCode("one's own box", err, "not-keeper")
	w.admitBox("Elm Road", "elm", "eva")
	_, err = w.DeclareLost(ctx, "oak", "anna", "a wrong password")
	w.wantErrorCode("wrong password", err, "wrong-password")
	_, err = w.DeclareLost(ctx, "ash", "anna", passwordFor("anna"))
	w.wantErrorCode("unknown box", err, "no-box")
	_, err = w.ReplaceBox(ctx, "oak", "oak", "anna", passwordFor("anna"))
	w.wantErrorCode("replaced by itself", err, "bad-replacement")
	if _, err = w.ReplaceBox(ctx, "oak", "", "anna", passwordFor("anna")); !errors.Is(err, ErrBoxNotFound) {
		t.Errorf("replaced by nothing: %v", err)
	}
	remaining, err := w.ReplaceBox(ctx, "oak", "elm", "anna", passwordFor("anna"))
	if err != nil || remaining != 1 {
		t.Fatalf("first keeper: %d more, %v; want 1", remaining, err)
	}
	w.now = w.now.Add(time.Hour) // the second keeper signs the same declaration an hour later
	if remaining, err = w.ReplaceBox(ctx, "oak", "elm", "eva", passwordFor("eva")); err != nil || remaining != 0 {
		t.Fatalf("second keeper: %d more, %v; want 0", remaining, err)
	}
	b, err := w.FindBox(string(oak))
	if err != nil || b.Status != roster.StatusLost {
		t.Errorf("the box is %v, %v", b.Status, err)
	}
	_, err = w.DeclareLost(ctx, "oak", "anna", passwordFor("anna"))
	w.wantErrorCode("gone already", err, "no-box")
}

// Signatures that declare a box stolen add up, separately from those that declare it lost. A lost
// box can later be declared stolen, but the status of a stolen box never changes.
func TestDeclareStolen_CountsSignaturesSeparately(t *testing.T) {
	w := newEnvWithCircle(t)
	ctx := t.Context()
	oak := w.admitBox("Oak Street", "oak", "ben")
	elm := w.admitBox("Elm Road", "elm", "eva")
	for _, step := range []struct {
		declare   func(box, keeper string) (int, error)
		by        string
		remaining int
	}{
		{func(b, k string) (int, error) { return w.DeclareLost(ctx, b, k, passwordFor(k)) }, "anna", 1},
		{func(b, k string) (int, error) { return w.DeclareStolen(ctx, b, "", k, passwordFor(k)) }, "eva", 1},
		{func(b, k string) (int, error) { return w.DeclareStolen(ctx, b, "", k, passwordFor(k)) }, "anna", 0},
	} {
		w.now = w.now.Add(time.Hour)
		if remaining, err := step.declare("oak", step.by); err != nil || remaining != step.remaining {
			t.Fatalf("%s: %d more, %v; want %d", step.by, remaining, err, step.remaining)
		}
	}
	checkStatus := func(id ident.BoxID, want roster.BoxStatus) {
		t.Helper()
		if b, err := w.FindBox(string(id)); err != nil || b.Status != want {
			t.Errorf("the box is %v, %v; want %v", b.Status, err, want)
		}
	}
	checkStatus(oak, roster.StatusStolen)
	_, err := w.DeclareStolen(ctx, "oak", "", "anna", passwordFor("anna"))
	w.wantErrorCode("stolen twice", err, "no-box")
	if _, err := w.DeclareLost(ctx, "elm", "anna", passwordFor("anna")); err != nil {
		t.Fatal(err)
	}
	_, err = w.PreviewDeclareLost("elm", false)
	w.wantErrorCode("gone twice", err, "no-box")
	if l, err := w.PreviewDeclareLost("elm", true); err != nil || l.HouseName != "Elm Road" || l.SignaturesNeeded != 1 {
		t.Errorf("%+v, %v", l, err)
	}
	if remaining, err := w.DeclareStolen(ctx, "elm", "", "anna", passwordFor("anna")); err != nil || remaining != 0 {
		t.Errorf("it turned out to be stolen: %d more, %v", remaining, err)
	}
	checkStatus(elm, roster.StatusStolen)
}

// A signature that names a replacement and one that names none add up, in either order. The first
// signature decides whether the replacement is recorded. Different replacements do not add up.
func TestDeclareLost_AddsUpWithReplaceBox(t *testing.T) {
	for _, c := range []struct {
		first, second string
		remaining     int
	}{{"", "quay", 0}, {"quay", "", 0}, {"quay", "elm", 1}} {
		w := newEnvWithCircle(t)
		oak := w.admitBox("Oak Street", "oak", "ben")
		w.admitBox("Elm Road", "elm", "eva")
		quay := w.admitBox("Quay", "quay", "dora")
		sign := func(keeper, replacement string) int {
			w.now = w.now.Add(time.Hour)
			remaining, err := w.signBoxRemoval(t.Context(), roster.KindDeclareLost, "oak", replacement, keeper, passwordFor(keeper))
			if err != nil {
				t.Fatal(err)
			}
			return remaining
		}
		sign("anna", c.first)
		remaining := sign("eva", c.second)
		old, _ := w.Roster().Box(oak)
		if remaining != c.remaining || (old.Status == roster.StatusLost) != (remaining == 0) || (old.ReplacedBy == quay) != (remaining == 0 && c.first != "") {
			t.Errorf("%+v: %d signatures remain, and the box is %+v", c, remaining, old)
		}
	}
}

func TestIssueTicket_AppliesTerms(t *testing.T) {
	w := newEnvWithCircle(t)
	ticket, err := w.IssueTicket(pair.TicketOptions{TTL: time.Hour, AutoApprove: true})
	if err != nil {
		t.Fatal(err)
	}
	list := w.Inviter().Tickets()
	if len(list) != 1 || list[0].ID != ticket.ID() || !list[0].AutoApprove {
		t.Errorf("tickets: %+v", list)
	}
	w.wantErrorCode("unknown", w.Inviter().RevokeTicket("x"), "no-open-ticket")
	w.wantErrorCode("nobody", w.Inviter().Approve(t.Context(), "x"), "not-waiting")
}

// A box without a network has only loopback addresses, which its host does not advertise.
func TestExplain_InvitationWithoutAddress(t *testing.T) {
	w := newTestEnv(t)
	_, err := ticket.New(w.key.BoxID(), ticket.NewSecret(), nil, nil)
	w.wantErrorCode("create a ticket", err, "no-address")
}

// A stolen box may learn of its removal only from another box's roster, and never through Raft.
func TestInvitations_EndWhenInviterIsDeclaredStolen(t *testing.T) {
	w := newEnvWithCircle(t)
	w.admitBox("Oak Street", "oak", "ben")
	if w.rosterForInviter() == nil {
		t.Fatal("the inviter of a member has no roster")
	}
	ben, err := w.Account("ben")
	if err != nil {
		t.Fatal(err)
	}
	key, err := w.cfg.Authenticator.UnlockKeeperKey(t.Context(), ben.ID, passwordFor("ben"))
	if err != nil {
		t.Fatal(err)
	}
	body, err := w.boxRemovalChangeBody(roster.KindDeclareStolen, "hen", "", ben.ID)
	if err != nil {
		t.Fatal(err)
	}
	reported, err := w.Roster().Apply(roster.NewDeclareStolenChange(body, key))
	if err != nil {
		t.Fatal(err)
	}
	w.pendingRoster.Store(reported)

	if w.rosterForInviter() != nil {
		t.Error("the inviter of a stolen box still has a roster, so it would accept invitations")
	}
	_, err = w.InviteBox(time.Hour)
	w.wantErrorCode("create an invitation", err, "out")
}

func TestPropose_ReportsPartition(t *testing.T) {
	w := newEnvWithCircle(t)
	w.node.CommandErr = raftnode.ErrPartitioned
	_, err := w.AddAccount(t.Context(), "", testUser("mia"))
	w.wantErrorCode("add an account", err, "apart")
}

// A box that knows that it has no quorum proposes nothing, so the command cannot take effect later.
// An election that finishes in time causes no error.
func TestPropose_WaitsForQuorumBeforeProposing(t *testing.T) {
	w := newEnvWithCircle(t)
	synctest.Test(t, func(t *testing.T) {
		w.node.IsPartitioned.Store(true)
		begun := time.Now()
		_, err := w.AddAccount(t.Context(), "", testUser("mia"))
		w.wantErrorCode("add an account", err, "needs-house")
		if took := time.Since(begun); took > 11*time.Second {
			t.Errorf("said after %v", took)
		}
		if _, err := w.Account("mia"); !errors.Is(err, ErrAccountNotFound) {
			t.Errorf("mia: %v; want no such account", err)
		}
		go func() {
			time.Sleep(5 * time.Second)
			w.node.IsPartitioned.Store(false)
		}()
		if _, err := w.AddAccount(t.Context(), "", testUser("mia")); err != nil {
			t.Errorf("during an election: %v", err)
		}
	})
}

// A box that is already a member and asks to join again may have lost its disk, and with it the
// record of its Raft votes. It must get a new replica ID in every Raft group, because under the old
// ID it could vote twice in one term.
func TestAdmit_ReadmittedBoxGetsNewReplicaIDs(t *testing.T) {
	w := newEnvWithCircle(t)
	oak := w.admitBox("Oak Street", "oak", "ben")
	before, err := w.buildWelcome(oak)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.reassignReplicaIDs(t.Context(), oak); err != nil {
		t.Fatal(err)
	}
	after, err := w.buildWelcome(oak)
	if err != nil {
		t.Fatal(err)
	}
	if after.ReplicaID <= before.ReplicaID {
		t.Errorf("replica %d after %d, want a new number", after.ReplicaID, before.ReplicaID)
	}
}
