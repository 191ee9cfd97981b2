package circlestate

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/storage/kv"
)

const (
	bucketID     ident.ShardID = 703
	serviceID    ident.ShardID = 704
	oldAlbumID   ident.ShardID = 705
	otherAlbumID ident.ShardID = 706
)

// side is one of two diverged copies of a circle, with the member whose box runs it.
type side struct {
	*testCircle
	by      testMember
	members []testMember // all members that the tests know
}

// do applies commands with IDs that the other side does not use.
func (s side) do(commands ...Command) {
	s.t.Helper()
	for _, c := range commands {
		c.ID[0], c.ID[1] = 2, s.by.house[15]
		binary.BigEndian.PutUint64(c.ID[8:], s.index)
		if out := s.apply(s.by, c); out.Code != Done {
			payload, _ := c.payload()
			s.t.Fatalf("%T %+v: %s", payload, payload, out.Code)
		}
	}
}

// step returns the command for one step of a sharing scenario.
func (s side) step(text string) Command {
	id, words := cutSpacePrefix(text)
	return s.stepCommand(s.by, id, strings.Fields(words))
}

func (s side) run(scenario string) {
	s.t.Helper()
	for text := range strings.SplitSeq(scenario, ", ") {
		s.do(s.step(text))
	}
}

func (s side) space(id ident.ShardID) Space {
	sp, _ := s.view().Space(id)
	return sp
}

func (s side) nextReplicaID() ident.ReplicaID {
	p, _ := s.view().Placement(ident.CircleShard)
	return p.NextReplicaID
}

func (s side) createSpace(sp Space) Command {
	return Command{CreateSpace: &SpaceSpec{sp, s.by.spaceSpec().Replicas}}
}

func (s side) editSpace(id ident.ShardID, edit func(*Space)) Command {
	sp := s.space(id)
	edit(&sp)
	return Command{UpdateSpace: &UpdateSpace{sp, sp.ModifiedAtIndex}}
}

func (s side) editSite(id ident.ShardID, edit func(*Site)) Command {
	sp := s.space(id)
	edit(sp.Site)
	return Command{SetSite: &SetSite{Space: id, IfVersion: sp.ModifiedAtIndex, Site: *sp.Site}}
}

func (s side) editUser(id ident.AccountID, edit func(*Account)) Command {
	a := s.account(id)
	edit(&a)
	return Command{PutAccount: &PutAccount{Account: a, IfVersion: a.ModifiedAtIndex}}
}

func (s side) setPassword(id ident.AccountID, password string) Command {
	return s.editUser(id, func(a *Account) { a.PasswordRecord, a.SessionEpoch = []byte(password), a.SessionEpoch+1 })
}

func (s side) upgrade(level uint64) {
	for _, m := range s.members {
		if settings := s.view().BoxSettings(m.boxID()); s.view().Roster().IsActive(m.boxID()) {
			settings.SupportedLevel = level
			side{s.testCircle, m, nil}.do(Command{SetBoxSettings: &SetBoxSettings{settings}})
		}
	}
}

func testPasskey(n byte) Passkey {
	return Passkey{ID: slices.Repeat([]byte{n}, 16), PublicKey: []byte{n}}
}

func userValue(name string) string { return AccountSealedPrefix(accountIDOf("a")) + "/" + name }

func putValue(name, value string) Command {
	return Command{PutSealedValue: &PutSealedValue{Name: name, Value: []byte(value)}}
}

func invite(n byte, expiresAt int64) Command {
	return Command{Invite: &Invite{SecretHash: [32]byte{n}, InvitedBy: accountIDOf("a"), ExpiresAt: expiresAt}}
}

// newFullCircle returns a circle of two boxes that has records of every kind. A third box created a
// passkey and was then stolen.
func newFullCircle(t *testing.T, level uint64) side {
	c, m, _ := newCircleWithKeepers(t, 3)
	s, a := side{c, m[0], append(m, newTestMember(t, 4))}, accountIDOf("a")
	s.upgrade(level)
	s.run(baseSharingScenario + ", person e, link 3 a look, @site for 3 eggs.example")
	s.do(
		s.createSpace(Space{ID: bucketID, Name: "laptop", OwnerID: a, Bucket: &Bucket{}}),
		s.createSpace(Space{ID: serviceID, Name: "toots", OwnerID: a, Bucket: &Bucket{}, Site: new(testServiceSite())}),
		s.createSpace(Space{ID: oldAlbumID, Name: "old", OwnerID: a}), Command{SoftDeleteSpace: &SoftDeleteSpace{Space: oldAlbumID}},
		s.createSpace(Space{ID: otherAlbumID, Name: "other", OwnerID: a}),
		s.setPassword(a, "first"), s.setPassword(accountIDOf("b"), "first"),
		Command{AddAppPassword: &AddAppPassword{a, AppPassword{ID: "phone"}}}, Command{AddPasskey: &AddPasskey{a, testPasskey(1)}},
		invite(1, 1<<60), invite(2, 1<<60),
		putValue("ring/secret/1", "ring"), putValue(userValue("address"), "first"), putValue(userValue("figures"), "key"), putValue("value/mail/server", "first"),
	)
	side{c, m[2], nil}.do(Command{AddPasskey: &AddPasskey{a, testPasskey(2)}})
	body, _ := c.lostBoxChange(m[2]).RemoveBody()
	s.do(rosterCommand(roster.NewDeclareStolenChange(body, m[0].keeper, m[1].keeper)))
	return s
}

// fork returns two copies of s for the test t, the second of which runs at the second box.
func (s side) fork(t *testing.T) (first, second side) {
	copyOf := func() *testCircle {
		return &testCircle{t: t, machine: s.machine, state: kv.NewLayer(s.state), index: s.index, now: s.now}
	}
	return side{copyOf(), s.members[0], s.members}, side{copyOf(), s.members[1], s.members}
}

// split returns the two circles that result when the second box leaves.
func (s side) split(t *testing.T) (stayed, left side) {
	both, _ := s.fork(t)
	body, _ := both.splitChange(s.members[1], true, s.members[1].keeper).SplitBody()
	body.Time = both.now + 1
	both.do(rosterCommand(roster.NewSplitChange(body, s.members[1].keeper)))
	stayed, left = both.fork(t)
	r, m := left.view().Roster(), left.by
	change := roster.NewBreakawayChange(roster.BreakawayBody{FormerCircle: r.Circle(), InitiatingBox: m.boxID(), RosterHeadHash: r.HeadHash(), NewCircleName: "Ours", Time: left.now}, m.box, m.keeper)
	left.index++
	if err := left.machine.RefoundAsSeparateCircle(left.state, left.index, change, max(99, s.nextReplicaID())); err != nil {
		t.Fatal(err)
	}
	return stayed, left
}

// admit merges the circle joining into s with one MergeCircle command, and returns the bundle.
func (s side) admit(joining side) MergeBundle {
	s.t.Helper()
	s.now = max(s.now, joining.now)
	preview, code := s.view().PreviewMerge(joining.view().MergeBundle().Redacted(), s.by.boxID(), 100)
	if code != Done {
		s.t.Fatalf("preview: %s", code)
	}
	begin := UpdatePendingMerge{Step: MergeStepBegin, Ticket: "ticket", Preview: &preview, Account: joining.by.account}
	for _, m := range s.members {
		begin.SignedAdmissions = append(begin.SignedAdmissions, preview.SignAdmissions(joining.view().Roster(), m.keeper, 1)...)
	}
	joining.do(Command{UpdatePendingMerge: &begin})
	bundle := joining.view().MergeBundle()
	parts, merge, _ := bundle.Commands(s.by.box, "ticket", 100)
	s.do(append(parts, merge)...)
	return bundle
}

// In a circle of format level 3, a reunion must give the same bytes as at a box of the release that
// closed that level. The hash comes from that release's rules.
func TestReunion_Level3MatchesReleasedRules(t *testing.T) {
	stayed, left := newFullCircle(t, 3).split(t)
	stayed.run("may d 2, @site for 1, leave e, end")
	left.run("may c 0, @site for 0, title, link 2 a look, person f")
	for i, s := range []side{stayed, left} {
		s.do(s.setPassword(accountIDOf("a"), s.by.name), s.createSpace(Space{ID: ident.ShardID(800 + i), Name: "clash", OwnerID: accountIDOf("a"), Bucket: &Bucket{}}))
	}
	stayed.admit(left)
	if got, want := fmt.Sprintf("%x", kv.HashState(stayed.state)), "0084dea93824c75e72f4d5bfcbb3624e681069af1a5b1ffeddb472e9d6f0822f"; got != want {
		t.Errorf("the state has the hash %s, want %s", got, want)
	}
}
