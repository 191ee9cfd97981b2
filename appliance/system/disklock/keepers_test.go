package disklock

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
	"redhen/raftnode/fsm/circlestate"
)

func keeperID(n byte) ident.AccountID { return ident.AccountID(fmt.Sprintf("%016x", n)) }

// rosterOf returns a circle in which keeper n keeps box n, counting from 1, in house houses[n-1].
func rosterOf(t *testing.T, houses ...byte) (r *roster.State) {
	for i, h := range houses {
		n, house := byte(i+1), fmt.Sprintf("%016x", h)
		change := roster.NewCreateCircleChange(roster.CreateCircleBody{
			CircleName: "Hens", Box: boxID(n), BoxName: "1", HouseID: ident.HouseID(house), HouseName: house, KeeperID: keeperID(n), KeeperKey: testKey(100 + n).Public(), Time: 1,
		}, testKey(n))
		if n > 1 {
			change = roster.NewAdmitChange(roster.AdmitBody{
				Circle: r.Circle(), InviterBox: boxID(1), JoiningBox: boxID(n), BoxName: fmt.Sprint(n), House: ident.HouseID(house), HouseName: house,
				KeeperID: keeperID(n), KeeperKey: testKey(100 + n).Public(), Time: 2,
			}, testKey(1), testKey(n))
		}
		r = applied(t, r, change)
	}
	return r
}

func applied(t *testing.T, r *roster.State, c roster.Change) *roster.State {
	t.Helper()
	r, err := r.Apply(c)
	must(t, err)
	return r
}

func TestChooseKeepers(t *testing.T) {
	four, twelve := rosterOf(t, 1, 2, 3, 4), rosterOf(t, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
	crowded := rosterOf(t, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2)
	removal := roster.RemoveBody{CircleID: four.Circle(), RemovedBox: boxID(4), BoxRevision: 4, Time: 3}
	lost := applied(t, four, roster.NewDeclareLostChange(removal, testKey(101), testKey(102)))
	stolen := applied(t, four, roster.NewDeclareStolenChange(removal, testKey(101), testKey(102)))
	leaving := []roster.BoxRevision{{Box: boxID(3), Rev: 3}, {Box: boxID(4), Rev: 4}}
	slices.SortFunc(leaving, func(a, b roster.BoxRevision) int { return strings.Compare(string(a.Box), string(b.Box)) })
	split := applied(t, four, roster.NewSplitChange(roster.SplitBody{CircleID: four.Circle(), LeavingBoxes: leaving, IsVoluntary: true, Time: 3}, testKey(103), testKey(104)))
	for name, c := range map[string]struct {
		roster                          *roster.State
		box, enabledBy, withoutPassword byte
		count                           int
		first                           []byte
	}{
		"all keepers":             {four, 3, 3, 0, 4, []byte{3, 4, 1, 2}},
		"who turned it on":        {twelve, 4, 3, 0, 10, []byte{4, 3, 5, 6, 7, 8, 9, 10, 11, 12}},
		"the next houses":         {twelve, 11, 11, 0, 10, []byte{11, 12, 1, 2, 3, 4, 5, 6, 7, 8}},
		"no password":             {twelve, 1, 1, 2, 10, []byte{1, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		"a house full of keepers": {crowded, 1, 2, 0, 10, []byte{1, 2, 12}},
		"after a loss":            {lost, 1, 4, 0, 3, []byte{1, 2, 3}},
		"lost, and back again":    {lost, 4, 4, 0, 4, []byte{4, 1, 2, 3}},
		"after a theft":           {stolen, 1, 4, 0, 3, []byte{1, 2, 3}},
		"stolen":                  {stolen, 4, 1, 0, 1, []byte{4}},
		"stayed in a split":       {split, 1, 4, 0, 2, []byte{1, 2}},
		"left in a split":         {split, 4, 1, 0, 2, []byte{4, 3}},
	} {
		me, _ := c.roster.Box(boxID(c.box))
		got := chooseKeepers(c.roster, me, keeperID(c.enabledBy), func(id ident.AccountID) bool { return id != keeperID(c.withoutPassword) })
		if len(got) != c.count || !slices.EqualFunc(got[:len(c.first)], c.first, func(id ident.AccountID, n byte) bool { return id == keeperID(n) }) {
			t.Errorf("%s: got %v, want %d keepers that start with %v", name, got, c.count, c.first)
		}
	}
}

// testKeepers returns accounts whose passwords are their names.
func testKeepers(t testing.TB, h *account.Hasher, names ...string) (keepers []circlestate.Account) {
	for _, name := range names {
		record, err := h.HashPassword(t.Context(), name)
		must(t, err)
		keepers = append(keepers, circlestate.Account{LoginName: name, PasswordRecord: record})
	}
	return keepers
}

func TestKeeperNames_DescribeTheStoredSlots(t *testing.T) {
	dir, keepers := t.TempDir(), testKeepers(t, fastHasher(), "anna", "ben", "clara", "dan")
	keepers[1].PasswordRecord, keepers[2].FullName = []byte("unreadable"), "Clara Hill"
	var k keySlots
	names, err := k.setKeepers(t.Context(), fastHasher(), testDiskKey(), keepers)
	must(t, errors.Join(err, store(dir, statedir.KeySlotNamesFile, names), store(dir, statedir.KeySlotsFile, k)))
	expectOpens(t, k, true, "anna", "clara", "dan")
	if got := KeeperNames(dir); !slices.Equal(got, []string{"anna", "Clara Hill", "dan"}) {
		t.Errorf("got %q", got)
	}
	k.Passwords[0].Params = nil
	expectOpens(t, k, true, "clara") // a corrupt slot does not hide the others

	_, err = k.setKeepers(t.Context(), fastHasher(), testDiskKey(), keepers[3:])
	must(t, errors.Join(err, store(dir, statedir.KeySlotsFile, k))) // an older release leaves the names alone
	expectOpens(t, k, false, "anna", "clara")
	if got := KeeperNames(dir); got != nil {
		t.Errorf("other slots have the names %q", got)
	}
}

func TestUnlocker_KeepsBoxUnlockedInAutomaticMode(t *testing.T) {
	for mode, want := range map[Mode]bool{"": true, ModeFriends: true, ModeAlways: false} {
		dir, driver := t.TempDir(), fscrypttest.Fake{}
		encrypted := filepath.Join(dir, statedir.EncryptedDir)
		k, _ := testSlots(t)
		must(t, errors.Join(os.Mkdir(encrypted, 0o700), driver.Encrypt(encrypted, testDiskKey()), driver.Lock(encrypted),
			store(dir, statedir.KeySlotsFile, k), store(dir, statedir.LockStateFile, settings{Enabled: true, Mode: mode})))
		u := NewUnlocker(Machine{StateDir: dir, DataDir: datadir.New(datadir.Config{StateDir: dir, Driver: driver}), Hasher: fastHasher(), Logger: slog.New(slog.DiscardHandler)})
		if err := u.Unlock(t.Context(), strings.Repeat("01", 32)); !errors.Is(err, ErrWrongSecret) || clearkey.Exists(dir) {
			t.Errorf("mode %q: a wrong key gives %v, or a clear key", mode, err)
		}
		must(t, u.Unlock(t.Context(), testPassword))
		if key, _ := clearkey.Read(dir); (key == testDiskKey()) != want {
			t.Errorf("mode %q: the clear key exists: %v", mode, !want)
		}
		must(t, errors.Join(clearkey.Erase(dir), u.Unlock(t.Context(), testPassword)))
		if clearkey.Exists(dir) {
			t.Errorf("mode %q: a late request has written the clear key of a running box", mode)
		}
	}
}

func TestBoxStatus_SaysWhatTheBoxWaitsFor(t *testing.T) {
	for want, c := range map[string]conditions{
		"other-house":  {helpDetail: DetailNoHouseOnline, turnDetail: DetailTurnTaken},
		"router":       {helpDetail: DetailNoRouter},
		"confirmation": {helpDetail: DetailKeyUnconfirmed, stage: datadir.Done, hasClearKey: true},
		"turn":         {helpDetail: DetailNoRouter, turnDetail: DetailTurnTaken, isHelped: true},
		"majority":     {turnDetail: DetailNoQuorum, stage: datadir.WipePending},
		"restart":      {holdsClearKey: true},
	} {
		c.settings = settings{Enabled: true, IsTested: true}
		var b BoxStatus
		b.State, b.Detail = c.state()
		tr, key := i18n.English(), "lock.waits."+want
		if text := b.Describe(tr); !tr.HasMessage(key) || !strings.HasSuffix(text, tr.Translate(key)) || b.NeedsKeeper() != (want == "router") {
			t.Errorf("%s: got %q, needs a keeper: %v", want, text, b.NeedsKeeper())
		}
	}
}

// BenchmarkKeySlots_WrongPassword measures the longest wait at the locked page, at the real cost.
func BenchmarkKeySlots_WrongPassword(b *testing.B) {
	h, k := account.NewHasher(account.HashCost{}), keySlots{}
	_, err := k.setKeepers(b.Context(), h, testDiskKey(), testKeepers(b, h, "anna"))
	must(b, err)
	k.Passwords = slices.Repeat(k.Passwords, maxPasswordSlots)
	for b.Loop() {
		if _, err := k.open(b.Context(), h, throttle.New(throttle.Config{}), "wrong"); !errors.Is(err, ErrWrongSecret) {
			b.Fatal(err)
		}
	}
}
