package spacetest

import (
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/nameindex"
)

func (s *Store) view() catalog.View { return catalog.View{Reader: s.catalogState} }

func TestNameIndex_EqualsScanAfterRandomChanges(t *testing.T) {
	for seed := range uint64(3) {
		r, path := newRandomChanges(t, seed), filepath.Join(t.TempDir(), "index")
		for step := range 300 {
			r.Next()
			v := r.Store.view()
			if step%40 == 10 {
				testkit.Value(nameindex.Rebuild(t.Context(), path, v))
			}
			text := pick(r.Rand, []string{"jpg", "1", "strasse", "b"})
			got, _ := nameindex.Search(path, &r.Store.changeLog, v, text, 100)
			if want := v.Search(text, 100); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, step %d: %q finds\n%+v, want\n%+v", seed, step, text, got, want)
			}
		}
	}
}

// changeShares shares one more entry, or withdraws a share.
func (r *RandomChanges) changeShares(targets []catalog.ShareTarget) []catalog.ShareTarget {
	if len(targets) > 4 {
		return targets[1:]
	}
	existing := r.Store.view().FindFiles(catalog.RootNodeID, catalog.FileQuery{IncludeDirs: true}, 100)
	if len(existing) == 0 {
		return targets
	}
	e := pick(r.Rand, existing).Entry
	if e.IsDir {
		return append(targets, catalog.ShareTarget{Folder: e.Node})
	}
	return append(targets, catalog.ShareTarget{Folder: e.Node, File: e.Node})
}

// scanOutline returns the newest time and the properties of an entry and of all entries below it.
func scanOutline(v catalog.View, top catalog.NodeID) (newest int64, propNames []string) {
	e, _ := v.EntryByNodeID(top)
	props := map[string][]byte{}
	for _, found := range append(v.FindFiles(top, catalog.FileQuery{IncludeDirs: true}, 1000), catalog.SearchResult{Entry: e}) {
		newest = max(newest, found.Entry.ModTime)
		maps.Copy(props, found.Entry.DeadProps)
	}
	return newest, slices.Sorted(maps.Keys(props))
}

// A box keeps the locations of shares from state to state, and their outlines by digest.
func TestShareLocationsAndOutlines_EqualScansAfterRandomChanges(t *testing.T) {
	reused := 0
	for seed := range uint64(4) {
		r := newRandomChanges(t, seed)
		var targets []catalog.ShareTarget
		var locations catalog.ShareLocations
		outlines := map[catalog.Digest]catalog.Outline{}
		for step := range 300 {
			r.Next()
			if step%5 == 0 {
				targets = r.changeShares(targets)
			}
			v := r.Store.view()
			locations = v.LocateShares(targets, locations)
			fresh := v.LocateShares(targets, catalog.ShareLocations{})
			for _, target := range targets {
				share := locations.Of(target.Folder)
				if want := fresh.Of(target.Folder); share != want {
					t.Fatalf("seed %d, step %d: the share is %+v, want %+v", seed, step, share, want)
				}
				if share.Path == "" {
					continue
				}
				if _, isKnown := outlines[share.Digest]; isKnown {
					reused++
				} else {
					outlines[share.Digest], _, _ = v.OutlineOf(share.Node, share.Digest, 1000)
				}
				newest, propNames := scanOutline(v, share.Node)
				if got := outlines[share.Digest]; got.NewestModTime != newest || !slices.Equal(got.PropNames, propNames) {
					t.Fatalf("seed %d, step %d: %s has the outline %+v, want %d and %q", seed, step, share.Path, got, newest, propNames)
				}
				if _, _, isCurrent := v.OutlineOf(share.Node, share.Digest.Extend(nil), 1000); isCurrent {
					t.Fatalf("seed %d, step %d: %s has an outline for another digest", seed, step, share.Path)
				}
			}
		}
	}
	if reused < 1000 {
		t.Errorf("only %d outlines were reused", reused)
	}
}
