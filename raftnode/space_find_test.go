package raftnode_test

import (
	"fmt"
	"testing"

	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
)

// The box that is cut off shows its own write provisionally. After it returns, that write has another
// effect, because it becomes a conflict copy.
func TestSpace_FindAndSizeFollowProvisionalWrites(t *testing.T) {
	testtier.LongOnly(t)
	withSpaceFixture(t, "a b c", 3, func(f spaceFixture) {
		f.upgradeToLevel2()
		f.writeOp("a", mkdirOp("dir"))
		const fillers = 1000 // a smaller space has no cache
		for i := range fillers {
			f.put("a", fmt.Sprintf("dir/%d.jpg", i), "x")
		}
		check := func(box string, wantNotes int, wantBytes int64) {
			f.Helper()
			notes, _, err := f.spaceAt(box).Find(f.ctx, "", catalog.FileQuery{Extensions: []string{".txt"}}, 10)
			f.must(err)
			size, err := f.spaceAt(box).Size(f.ctx, "")
			f.must(err)
			if len(notes) != wantNotes || size != fillers+wantBytes {
				f.Errorf("%s has %d notes and %d bytes, want %d and %d", box, len(notes), size, wantNotes, fillers+wantBytes)
			}
		}
		f.put("a", "dir/note.txt", "1")
		f.healAndSync()
		check("a", 1, 1)
		check("b", 1, 1)
		f.isolate("a")
		f.put("a", "dir/note.txt", "four")
		f.put("b", "dir/note.txt", "ten bytes.")
		check("a", 1, 4)
		check("b", 1, 10)
		f.healAndSync()
		check("a", 2, 14)
		check("b", 2, 14)
	})
}
