package roster

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
)

// testMember is a box with its keeper. All of its keys, IDs and names are derived from a small
// number.
type testMember struct {
	boxKey, keeperKey ident.Key
	n                 byte
}

func newTestMember(n byte) testMember {
	return testMember{boxKey: testKey(n), keeperKey: testKey(n + 100), n: n}
}

var testKey = identtest.Key[byte]

func (m testMember) boxID() ident.BoxID     { return m.boxKey.BoxID() }
func (m testMember) houseID() ident.HouseID { return ident.HouseID(fmt.Sprintf("%016x", m.n)) }
func (m testMember) accountID() ident.AccountID {
	return ident.AccountID(fmt.Sprintf("%016x", 0xa000+int(m.n)))
}
func (m testMember) boxName() string          { return fmt.Sprintf("box %d", m.n) }
func (m testMember) houseName() string        { return fmt.Sprintf("%d Mill Lane", m.n) }
func (m testMember) boxIn(s *State) (box Box) { box, _ = s.Box(m.boxID()); return box }

func (m testMember) createCircleBody() CreateCircleBody {
	return CreateCircleBody{
		CircleName: "Hens", Box: m.boxID(), BoxName: m.boxName(), HouseID: m.houseID(), HouseName: m.houseName(),
		KeeperID: m.accountID(), KeeperKey: m.keeperKey.Public(), Time: 1_000, Nonce: [16]byte{1, 2, 3},
	}
}

func (m testMember) admitBody(s *State, inviter testMember) AdmitBody {
	return AdmitBody{
		Circle: s.Circle(), InviterBox: inviter.boxID(), JoiningBox: m.boxID(), BoxRevision: m.boxIn(s).StatusRevision, BoxName: m.boxName(),
		House: m.houseID(), HouseName: m.houseName(), KeeperID: m.accountID(), KeeperKey: m.keeperKey.Public(), Time: 2_000,
	}
}

func (m testMember) renameBoxBody(s *State, name string) RenameBody {
	return RenameBody{Circle: s.Circle(), Box: m.boxID(), NameRevision: m.boxIn(s).NameRev, NewName: name, Time: 3_000}
}

func (m testMember) renameHouseBody(s *State, name string) RenameBody {
	h, _ := s.House(m.houseID())
	return RenameBody{Circle: s.Circle(), House: m.houseID(), NameRevision: h.NameRev, NewName: name, Time: 3_000}
}

func (m testMember) retireBody(s *State) RetireBody {
	return RetireBody{CircleID: s.Circle(), Box: m.boxID(), BoxRevision: m.boxIn(s).StatusRevision, Time: 4_000}
}

func (m testMember) removeBody(s *State) RemoveBody {
	return RemoveBody{CircleID: s.Circle(), RemovedBox: m.boxID(), BoxRevision: m.boxIn(s).StatusRevision, Time: 5_000}
}

// newTestCircle returns a circle of the test members 1 to n, all invited by member 1.
func newTestCircle(t testing.TB, n byte) *State {
	t.Helper()
	s := mustApply(t, nil, NewCreateCircleChange(newTestMember(1).createCircleBody(), newTestMember(1).boxKey))
	for i := byte(2); i <= n; i++ {
		s = mustApply(t, s, newSignedAdmit(s, newTestMember(i), newTestMember(1)))
	}
	return s
}

func newSignedAdmit(s *State, joiner, inviter testMember) Change {
	return NewAdmitChange(joiner.admitBody(s, inviter), inviter.boxKey, joiner.boxKey)
}

func mustApply(t testing.TB, s *State, changes ...Change) *State {
	t.Helper()
	for _, c := range changes {
		next, err := s.Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		s = next
	}
	return s
}

// assertRejected checks that applying c to s fails with the error want and leaves s unchanged.
func assertRejected(t *testing.T, s *State, c Change, want error) {
	t.Helper()
	head := s.HeadHash()
	next, err := s.Apply(c)
	if !errors.Is(err, want) || next != nil {
		t.Errorf("got %v, want %v", err, want)
	}
	if s.HeadHash() != head {
		t.Error("a refused change left a trace")
	}
}

func TestState_TracksCircleLifecycle(t *testing.T) {
	a, b, c := newTestMember(1), newTestMember(2), newTestMember(3)
	s := newTestCircle(t, 3)
	s = mustApply(t, s, NewRenameChange(b.renameBoxBody(s, "attic"), b.boxKey))
	s = mustApply(t, s, NewRenameChange(b.renameHouseBody(s, "Oak Street"), b.boxKey))
	removal := c.removeBody(s)
	removal.ReplacementBox = b.boxID()
	s = mustApply(t, s, NewDeclareLostChange(removal, a.keeperKey, b.keeperKey))

	if s.Name() != "Hens" || s.ChangeCount() != 6 || s.Circle() == "" {
		t.Errorf("got circle %q %q of %d changes", s.Circle(), s.Name(), s.ChangeCount())
	}
	want := Box{
		ID: c.boxID(), Name: "box 3", House: c.houseID(), KeeperID: c.accountID(), KeeperKey: c.keeperKey.Public(), InviterBox: a.boxID(),
		AdmittedAt: 2_000, Status: StatusLost, LeftAt: 5_000, ReplacedBy: b.boxID(), StatusRevision: 6, NameRev: 3,
	}
	if d := cmp.Diff(want, c.boxIn(s)); d != "" {
		t.Error(d)
	}
	houses := []House{
		{ID: a.houseID(), Name: "1 Mill Lane", NameRev: 1, ActiveBoxIDs: []ident.BoxID{a.boxID()}},
		{ID: b.houseID(), Name: "Oak Street", NameRev: 5, ActiveBoxIDs: []ident.BoxID{b.boxID()}, FormerNames: []string{"2 Mill Lane"}},
	}
	if d := cmp.Diff(houses, s.ActiveHouses()); d != "" {
		t.Error(d)
	}
	if h, ok := s.House(c.houseID()); !ok || h.Name != "3 Mill Lane" || h.ActiveBoxIDs != nil {
		t.Errorf("the house that is gone: got %+v", h)
	}
	if !s.IsActive(a.boxID()) || s.IsActive(c.boxID()) || s.IsActive("") || len(s.ActiveBoxes()) != 2 || len(s.AllBoxes()) != 3 {
		t.Errorf("got members %v", s.ActiveBoxes())
	}
	if key, ok := s.KeeperKey(b.accountID()); !ok || !key.Equal(b.keeperKey.Public()) {
		t.Error("keeper's key is not known")
	}
	if _, ok := s.KeeperKey(c.accountID()); ok {
		t.Error("keeper without a box is still a keeper")
	}
}

func TestState_NilIsEmptyChain(t *testing.T) {
	var s *State
	_, box := s.Box("x")
	_, house := s.House("x")
	_, key := s.KeeperKey("x")
	if s.Circle() != "" || s.Name() != "" || s.ChangeCount() != 0 || s.HeadHash() != [32]byte{} || s.AllBoxes() != nil || s.ActiveBoxes() != nil ||
		s.ActiveHouses() != nil || s.IsActive("x") || box || house || key || s.SignaturesNeededForRemoval(RemoveBody{}) != 1 || s.CanSignRemoval(nil, "x") {
		t.Error("an empty chain knows something")
	}
	if s, err := Replay(nil); s != nil || err != nil {
		t.Errorf("replay of nothing: got %v, %v", s, err)
	}
	assertRejected(t, nil, newSignedAdmit(newTestCircle(t, 1), newTestMember(2), newTestMember(1)), ErrWrongCircle)
}

// levelOneChain returns a chain of membership changes that contains the kinds of change that the
// first version of the data formats (format level 1) supports.
func levelOneChain(t testing.TB) []Change {
	t.Helper()
	a, b, c := newTestMember(1), newTestMember(2), newTestMember(3)
	var s *State
	var chain []Change
	for _, next := range []func() Change{
		func() Change { return NewCreateCircleChange(a.createCircleBody(), a.boxKey) },
		func() Change { return newSignedAdmit(s, b, a) },
		func() Change { return NewRenameChange(b.renameBoxBody(s, "Küche"), b.boxKey) },
		func() Change { return NewRenameChange(a.renameHouseBody(s, "Oak Street"), a.boxKey) },
		func() Change { return NewRetireChange(b.retireBody(s), b.boxKey) },
		func() Change { return newSignedAdmit(s, b, a) },
		func() Change { return NewDeclareLostChange(b.removeBody(s), a.keeperKey) },
		func() Change { return NewDeclareStolenChange(b.removeBody(s), a.keeperKey) },
		func() Change { return newSignedAdmit(s, c, a) },
		func() Change { return NewTakeoverChange(a.takeoverBody(s, c), a.boxKey, a.keeperKey) },
	} {
		chain = append(chain, next())
		s = mustApply(t, s, chain[len(chain)-1])
	}
	return chain
}

// TestChain_GoldenHashes pins the circle ID and the hashes of the membership chain that every later
// version must compute from the same keys. These values are stored, and are compared between boxes
// that run different versions.
func TestChain_GoldenHashes(t *testing.T) {
	var s *State
	var got []string
	for _, c := range levelOneChain(t) {
		s = mustApply(t, s, c)
		head := s.HeadHash()
		got = append(got, fmt.Sprintf("%s %d %x", c.ChangeKind, len(Encode(c)), head[:8]))
	}
	got = append(got, string(s.Circle()))
	if d := cmp.Diff(strings.Split(strings.TrimSpace(goldenChain), "\n"), got); d != "" {
		t.Error(d)
	}
	body := NewRetireChange(RetireBody{CircleID: s.Circle(), Box: newTestMember(2).boxID(), BoxRevision: 7, Time: 1}).Body
	if d := cmp.Diff(goldenRetireBody, hex.EncodeToString(body)); d != "" {
		t.Error(d)
	}
}

const goldenChain = `
found 286 a60c03dad57d4aa7
admit 455 f37883b7c72f04c0
rename 216 ef65e9e9542b9fd5
rename 183 be5c01821ea960ff
retire 208 60faa1de18a94f2f
admit 457 e1ad2707d73a7564
gone 208 941441af167510ac
stolen 208 f28c100f41f9b32b
admit 455 77d2cd364de942d9
takeover 404 ef4df55b3b0ebb9e
27d74ad7a545ce2ff8724164af0b0ddc
`

// goldenRetireBody is a CBOR map of the circle ID (text), the box ID (text), revision 7 and time 1,
// under the keys 1, 2, 3 and 5.
const goldenRetireBody = "a4" +
	"01" + "7820" + "3237643734616437613534356365326666383732343136346166306230646463" +
	"02" + "7834" + "313244334b6f6f574a576f61715a6844616f454673684637526831627059396f68696846687a6357366436394c72324e41537571" +
	"03" + "07" + "05" + "01"
