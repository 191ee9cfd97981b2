package circlestate

import (
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// cachedView returns a view that shares its records with all others of the same state.
func (c *testCircle) cachedView() View {
	type version struct {
		state *kv.Layer
		index uint64
	}
	return c.machine.CachedView(c.state, version{c.state, c.index})
}

// readCachedKinds returns the answers to all queries that use the cache. The keys come from fresh.
func readCachedKinds(v, fresh View) []any {
	all := []any{
		v.FormatLevel(), v.Accounts(), v.Spaces(), v.AllFolderShares(), v.Libraries(),
		maps.Collect(v.Placements()), v.Events(10),
		v.EventsWhere(func(e Event) bool { return len(e.Attrs) > 0 }),
		v.SpacesWhere(v.IsAlbum),
	}
	add := func(record any, exists bool) { all = append(all, record, exists) }
	for _, a := range fresh.Accounts() {
		add(v.Account(a.ID))
		all = append(all, v.isActiveAccount(a.ID), v.IsRemovedAccount(a.ID), v.SpacesOf(a.ID), v.FolderShares(a.ID), v.MountedSpaces(a.ID))
	}
	for _, sp := range fresh.Spaces() {
		add(v.Space(sp.ID))
		add(v.Placement(sp.ID))
		all = append(all, v.IsPersonalSpace(sp), v.ShareLinks(sp.ID), v.StoredShares(sp.ID))
	}
	for folder := range byte(randomShareFolders) {
		add(v.FolderShare(Share{Space: personalSpaceID, Folder: [16]byte{folder}}.ID()))
	}
	for _, box := range fresh.Roster().AllBoxes() {
		all = append(all, v.BoxSettings(box.ID))
	}
	return all
}

// erase zeroes everything that can be reached from v, as the worst caller would.
func erase(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		erase(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			erase(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			erase(v.Field(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			erase(entry.Value())
		}
		v.Clear()
	}
	if v.CanSet() {
		v.SetZero()
	}
}

// checkCachedView compares the cached view with a fresh decoding. It does so again after a caller
// has overwritten the first answers.
func (s side) checkCachedView(seed uint64) {
	s.t.Helper()
	want := readCachedKinds(s.view(), s.view())
	for range 2 {
		got := readCachedKinds(s.cachedView(), s.view())
		if !reflect.DeepEqual(want, got) {
			s.t.Fatalf("seed %d, index %d (-fresh +cached):\n%s", seed, s.index, cmp.Diff(want, got))
		}
		erase(reflect.ValueOf(got))
	}
}

// randomShareFolders is the number of shares that randomShareCommand changes. The first is the library.
const randomShareFolders = 4

// randomShareCommand grants, changes or withdraws a right, or suspends a share.
func randomShareCommand(rng *rand.Rand) Command {
	folder := [16]byte{byte(rng.IntN(randomShareFolders))}
	if rng.IntN(5) == 0 {
		id := Share{Space: personalSpaceID, Folder: folder}.ID()
		return Command{UpdateShare: &UpdateShare{ID: id, Title: "Renamed", IsSuspended: rng.IntN(2) == 0}}
	}
	member := ShareMember{Account: accountIDOf(string(rune('b' + rng.IntN(4)))), Permission: Permission(rng.IntN(2))}
	set := &SetShareMembers{Space: personalSpaceID, Folder: folder, Members: []ShareMember{member}}
	switch folder[0] {
	case 0:
		set.Members[0].Folders = &LibraryFolders{Names: []string{"Photos"}}
	case 1:
		set.File = &SharedFile{Node: folder}
	}
	return Command{SetShareMembers: set}
}

func TestCachedView_MatchesFreshDecodingAfterRandomChanges(t *testing.T) {
	base := newFullCircle(t, 5)
	for seed := range uint64(len(mergeKinds)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		kind := mergeKinds[seed]
		rows := commandRows()
		rng.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
		target, source := kind.diverge(t, base)
		for _, row := range rows {
			s := []side{target, source}[rng.IntN(2)]
			for _, c := range []Command{row.command(s), randomShareCommand(rng)} {
				if reflect.ValueOf(c).IsZero() {
					continue
				}
				c.ID = [16]byte{3, s.by.house[15], byte(s.index >> 8), byte(s.index)}
				s.apply(s.by, c) // a refusal is a change of the state too
				s.checkCachedView(seed)
			}
		}
		source.checkCachedView(seed)
		target.checkCachedView(seed)
		kind.merge(target, source)
		target.checkCachedView(seed)
		base.checkCachedView(seed) // a return to an earlier state
	}
}

func TestDerive_ComputesOncePerState(t *testing.T) {
	type key struct{}
	s := newFullCircle(t, 5)
	calls := 0
	countShares := func() int {
		return Derive(s.cachedView(), key{}, func(v View) int {
			calls++
			return len(v.AllFolderShares())
		})
	}
	got := []int{countShares(), countShares()}
	s.do(shareFolder("b", PermissionView, false))
	got = append(got, countShares(), countShares(), calls)
	if d := cmp.Diff([]int{0, 0, 1, 1, 2}, got); d != "" {
		t.Errorf("four counts and the number of calls (-want +got):\n%s", d)
	}
}

func TestCachedView_ReportsCorruptionToEveryReader(t *testing.T) {
	type key struct{}
	s := newFullCircle(t, 5)
	s.state.Put(spaceKey(albumID), []byte("corrupt"))
	for name, read := range map[string]func(View){
		"record":        func(v View) { v.Space(albumID) },
		"table":         func(v View) { v.Spaces() },
		"derived value": func(v View) { Derive(v, key{}, View.Spaces) },
	} {
		for range 2 {
			v := s.cachedView()
			read(v)
			if !errors.Is(v.Err(), ErrCorruptRecord) {
				t.Errorf("%s: got %v", name, v.Err())
			}
		}
	}
}

func TestCachedView_KeepsNothingForMissingRecords(t *testing.T) {
	v := newFullCircle(t, 5).cachedView()
	const missing ident.ShardID = 12345
	v.Space(missing)
	v.ShareLinks(missing)
	v.FolderShare(missing)
	for key := range v.cache.values.Range {
		if key != (linkedSpacesKey{}) { // one index serves all spaces
			t.Errorf("the cache holds %q", key)
		}
	}
}
