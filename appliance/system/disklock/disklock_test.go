package disklock

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/papercode"
	"redhen/board/disk/fscrypt"
	"redhen/provision/ident"
	"redhen/provision/p2p/unlock"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
)

var must = testkit.Must

func filled(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

func testKey(n byte) ident.Key {
	key, _ := ident.KeyFromSeed(filled(n))
	return key
}

func boxID(n byte) ident.BoxID { return testKey(n).BoxID() }

const homeTag = 200

// testView returns a circle with boxes 1 and 2 in one house and box 3 in another. The disk key of
// box n is filled(n).
func testView(t *testing.T) circleView {
	const id1, id2 = "0000000000000001", "0000000000000002"
	keeper := testKey(100).Public()
	r, err := roster.Replay([]roster.Change{roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: boxID(1), BoxName: "1", HouseID: id1, HouseName: id1, KeeperID: id1, KeeperKey: keeper, Time: 1,
	}, testKey(1))})
	must(t, err)
	records := map[ident.BoxID]boxRecord{}
	for n, house := range map[byte]ident.HouseID{2: id1, 3: id2} {
		r, err = r.Apply(roster.NewAdmitChange(roster.AdmitBody{
			Circle: r.Circle(), InviterBox: boxID(1), JoiningBox: boxID(n), BoxName: fmt.Sprint(n), House: house, HouseName: string(house), KeeperID: id1, KeeperKey: keeper, Time: 2,
		}, testKey(1), testKey(n)))
		must(t, err)
	}
	for n := byte(1); n <= 3; n++ {
		records[boxID(n)] = boxRecord{Escrow: escrow{UnlockID: boxID(10 + n), Key: filled(n), TagHashes: [][32]byte{sha256.Sum256(filled(homeTag))}}}
	}
	return circleView{roster: r, records: records}
}

// mirrored opens the peer keys of box 1, as a start does, and updates them from v.
func mirrored(dir string, v circleView) *peerKeys {
	k := openPeerKeys(dir, slog.New(slog.DiscardHandler))
	k.mirror(func() circleView { return v }, boxID(1))
	return k
}

func TestPeerKeys_Mirror(t *testing.T) {
	dir, v := t.TempDir(), testView(t)
	for _, v := range []circleView{v, {roster: v.roster}, {}} { // complete, after a merge, unreadable
		mirrored(dir, v)
		file, err := os.ReadFile(filepath.Join(dir, statedir.PeerKeysFile))
		must(t, err)
		for n := byte(1); n <= 3; n++ {
			if got := bytes.Contains(file, filled(n)); got != (n == 3) {
				t.Errorf("file contains the key of box %d: %v", n, got)
			}
		}
	}
}

func TestPeerKeys_DecisionTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, v := t.TempDir(), testView(t)
		k := mirrored(dir, v)
		granted, refused, pending := unlock.Response{Key: filled(3)}, unlock.Response{}, unlock.Response{NeedsApproval: true}
		locked := func(tag byte) unlock.Request {
			return unlock.Request{Box: boxID(3), IsLocked: true, RouterTag: filled(tag)}
		}
		check := unlock.Request{Box: boxID(3), RouterTag: filled(homeTag)}
		expect := func(what string, r unlock.Request, want unlock.Response) {
			t.Helper()
			if got := k.answer(r); !bytes.Equal(got.Key, want.Key) || got.NeedsApproval != want.NeedsApproval {
				t.Errorf("%s: got %+v, want %+v", what, got, want)
			}
		}
		expect("known router", locked(homeTag), granted)
		expect("copy of a running box", unlock.Request{Box: boxID(3), IsLocked: true, IsBoxConnected: true, RouterTag: filled(homeTag)}, refused)
		expect("same house", unlock.Request{Box: boxID(2), IsLocked: true, RouterTag: filled(homeTag)}, refused)
		expect("no router", unlock.Request{Box: boxID(3), IsLocked: true}, pending)
		expect("check behind another router", unlock.Request{Box: boxID(3), RouterTag: filled(1)}, refused)

		for i := range byte(8) {
			expect("another router", locked(i/2), pending)
		}
		expect("known router after four others", locked(homeTag), granted)
		expect("fifth router", locked(4), pending)
		k = mirrored(dir, v)
		expect("known router after five others and a restart", locked(homeTag), pending)

		must(t, k.approve(boxID(3)))
		expect("approved", locked(9), granted)
		expect("approval is used up", locked(9), pending)
		must(t, k.approve(boxID(3)))
		time.Sleep(approvalLifetime)
		expect("approval has expired", locked(9), pending)
		expect("check", check, granted)
		expect("known router after the box was open", locked(homeTag), granted)

		must(t, os.Remove(filepath.Join(dir, statedir.PeerKeysFile)))
		expect("check while the key is only in memory", check, refused)
		v.reported = []ident.BoxID{boxID(3)}
		mirrored(dir, v)
		k = mirrored(dir, circleView{})
		expect("reported by one keeper", locked(homeTag), pending)
		expect("check by a reported box", check, refused)
	})
}

func TestClearKeyRule(t *testing.T) {
	for i, test := range []struct {
		want   State
		change func(*conditions)
	}{
		{StateLocked, func(*conditions) {}},
		{StateOff, func(c *conditions) { c.Enabled, c.Mode = false, ModeAlways }},
		{StateNever, func(c *conditions) { c.Mode = ModeNever }},
		{StateAlone, func(c *conditions) { c.isAlone = true }},
		{StateLocked, func(c *conditions) { c.Mode, c.isAlone, c.isHelped, c.IsTested = ModeAlways, true, false, false }},
		{StateFailed, func(c *conditions) { c.Mode, c.err = ModeAlways, os.ErrPermission }},
		{StateWaiting, func(c *conditions) { c.Mode, c.holdsClearKey = ModeAlways, true }},
		{StateWaiting, func(c *conditions) { c.stage = datadir.Unencrypted }},
		{StateNoSpace, func(c *conditions) { c.err = datadir.ErrNoSpace }},
		{StateMigrating, func(c *conditions) { c.stage = datadir.Moving }},
		{StateWiping, func(c *conditions) { c.stage = datadir.WipePending }},
		{StateOldRelay, func(c *conditions) { c.hasOldRelay = true }},
		{StateUntested, func(c *conditions) { c.IsTested = false }},
		{StateNoHelp, func(c *conditions) { c.isHelped = false }},
		{StateLocked, func(c *conditions) { c.isHelped, c.hasClearKey, c.unhelpedFor = false, false, time.Hour-1 }},
		{StateNoHelp, func(c *conditions) { c.isHelped, c.hasClearKey, c.unhelpedFor = false, false, time.Hour }},
	} {
		c := conditions{settings: settings{Enabled: true, IsTested: true}, stage: datadir.Done, isHelped: true, hasClearKey: true}
		test.change(&c)
		if got, _ := c.state(); got != test.want {
			t.Errorf("case %d: got %s, want %s", i, got, test.want)
		}
	}
}

const (
	testPassword = "zwölf Hühner"
	testCode     = "0123456789abcdefghjkmnpqrsab9w"
)

func fastHasher() *account.Hasher {
	return account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 8})
}

func testDiskKey() fscrypt.Key { return fscrypt.Key(filled(7)) }

func testSlots(t testing.TB) (k keySlots, passwordRecord []byte) {
	record, err := fastHasher().HashPassword(t.Context(), testPassword)
	must(t, err)
	must(t, k.setPasswords(t.Context(), fastHasher(), testDiskKey(), [][]byte{record}))
	k.setCodes(testDiskKey(), "hens", policy{Code: testCode, Confirmations: 1})
	return k, record
}

func expectOpens(t *testing.T, k keySlots, want bool, secrets ...string) {
	t.Helper()
	for _, secret := range secrets {
		key, err := k.open(t.Context(), fastHasher(), throttle.New(throttle.Config{}), secret)
		if (key == testDiskKey()) != want || errors.Is(err, ErrWrongSecret) == want {
			t.Errorf("%q: got error %v, want success %v", secret, err, want)
		}
	}
}

func TestKeySlots_AcceptTypingVariants(t *testing.T) {
	k, record := testSlots(t)
	code := papercode.InGroups(testCode, papercode.GroupLen)
	expectOpens(t, k, true, testPassword, " zwo\u0308lf Hu\u0308hner ", code, strings.NewReplacer("0", "O", "1", "l", "-", " – ").Replace(code))
	expectOpens(t, k, false, "", "zwölf hühner", code[1:], papercode.DiskRecovery.New())
	if file := wire.MustMarshal(k); bytes.Contains(file, filled(7)) || bytes.Contains(file, record[len(record)-32:]) {
		t.Error("key slots contain the disk key or the password hash")
	}
}

func TestWrongSecretError_TellsCodesFromPasswords(t *testing.T) {
	code := papercode.InGroups(testCode, papercode.GroupLen)
	for typed, want := range map[string]error{
		code: errOtherCode, code[1:]: errMistypedCode, "x" + code[1:]: errMistypedCode, code + "7": errMistypedCode,
		"oliver polishes all little violins": ErrWrongSecret, "summer2024": ErrWrongSecret, "": ErrWrongSecret,
	} {
		if got := wrongSecretError(typed); got != want {
			t.Errorf("%q: got %v, want %v", typed, got, want)
		}
	}
}

func TestKeySlots_RewriteOnlyCorruptSlots(t *testing.T) {
	k, record := testSlots(t)
	before := wire.MustMarshal(k)
	must(t, k.setPasswords(t.Context(), fastHasher(), testDiskKey(), [][]byte{record}))
	k.setCodes(testDiskKey(), "hens", policy{Code: testCode, Confirmations: 1})
	if !bytes.Equal(before, wire.MustMarshal(k)) {
		t.Error("intact slots have changed")
	}
	k.Passwords[0].Wrapped[0]++
	expectOpens(t, k, false, testPassword)
	must(t, k.setPasswords(t.Context(), fastHasher(), testDiskKey(), [][]byte{record}))
	expectOpens(t, k, true, testPassword)
}

func TestKeySlots_KeepOldCodesUntilConfirmation(t *testing.T) {
	k, _ := testSlots(t)
	old, merged, next := testCode, papercode.DiskRecovery.New(), papercode.DiskRecovery.New()
	k.setCodes(testDiskKey(), "ducks", policy{Code: merged, PendingCode: next, Confirmations: 5})
	expectOpens(t, k, true, old, merged, next)
	k.setCodes(testDiskKey(), "ducks", policy{Code: next, Confirmations: 6})
	expectOpens(t, k, false, old, merged)
	expectOpens(t, k, true, next)
}

func TestKeySlots_ThrottlePasswordsButNotTheCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := testSlots(t)
		throttler := throttle.New(throttle.Config{})
		for range 10 {
			k.open(t.Context(), fastHasher(), throttler, "wrong")
		}
		_, err := k.open(t.Context(), fastHasher(), throttler, testPassword)
		if _, ok := errors.AsType[*ThrottledError](err); !ok {
			t.Errorf("got %v, want a ThrottledError", err)
		}
		_, err = k.open(t.Context(), fastHasher(), throttler, testCode)
		must(t, err)
	})
}

func FuzzTypedSecret(f *testing.F) {
	f.Add(papercode.InGroups(testCode, papercode.GroupLen))
	f.Add(strings.Repeat("0f", 32))
	f.Add("\xff－")
	f.Fuzz(func(t *testing.T, typed string) {
		_, isCode := papercode.DiskRecovery.Parse(typed)
		if _, isKey := parseKey(typed); isCode && isKey || papercode.Confirms(typed, "") {
			t.Errorf("%q is accepted wrongly", typed)
		}
	})
}

func FuzzStoredRecords(f *testing.F) {
	k, _ := testSlots(f)
	f.Add(wire.MustMarshal(k))
	f.Add(wire.MustMarshal(peerFile{map[ident.BoxID]peer{boxID(1): {Escrow: escrow{TagHashes: [][32]byte{sha256.Sum256(nil)}}}}}))
	f.Add(wire.MustMarshal(policy{Code: testCode[:26], Confirmations: 1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		k := decode[keySlots](b)
		k.identity()
		k.setCodes(testDiskKey(), "hens", decode[policy](b))
		for _, s := range append(k.Passwords, k.Codes...) {
			if _, ok := s.open(filled(1)); ok {
				t.Error("a slot opens with the wrong key")
			}
		}
		for _, p := range decode[peerFile](b).Boxes {
			if p.approvalCause(nil) == "" {
				t.Error("a request without a router tag needs no approval")
			}
		}
	})
}
