package photolib

import (
	"maps"
	"math/rand/v2"
	"testing"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/testtier/testkit"
)

func TestStaleEntries_EqualFullSearchAfterRandomChanges(t *testing.T) {
	store := thumbstore.Open(thumbstore.Config{})
	r := &spacetest.RandomChanges{
		T:       t,
		Store:   spacetest.New(t),
		Rand:    rand.New(rand.NewPCG(1, 0)),
		Folders: []string{"/", "/a", "/a/b"},
		Names:   []string{"1.jpg", "2.jpg", "3.mov", "4.txt"},
		Props:   []spacetest.Prop{{Name: timeline.FavouriteProp, Value: "\n1"}},
		OnPut: func(info space.Info) {
			store.Put(thumbstore.KeyForVersion(info.VersionID), thumbstore.Entry{ContentHash: 1}, nil)
		},
	}
	fs := space.New(space.Config{Store: r.Store, Account: "ada"})
	var tree *timeline.Tree
	var followed staleEntries
	for step := range 200 {
		r.Next()
		r.Next()
		tree = testkit.Value(timeline.ReadTree(t.Context(), fs, "ada", tree))
		got, want := followed.update(tree, store), new(staleEntries).update(tree, store)
		if !maps.Equal(got, want) {
			t.Fatalf("step %d: the stale entries are %v, want %v", step, got, want)
		}
	}
	if len(followed.keys) == 0 {
		t.Error("no entry is stale")
	}
}
