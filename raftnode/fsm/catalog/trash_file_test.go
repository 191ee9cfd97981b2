//go:build !race || long

package catalog

import (
	"math"
	"testing"
)

func purgeFilesOp(files ...TrashFile) Op {
	op := Op{Kind: Purge}
	for _, p := range files {
		op.PurgeRefs = append(op.PurgeRefs, p.Ref)
	}
	return op
}

func TestPurge_DeletesTrashFilesIndividually(t *testing.T) {
	s := newLevel2Space(t)
	s.runScript("d/ d/a/ d/a/f=0 d/a/f=1 d/g=2 d/h=3")
	d, a := s.stat("/d").SubtreeDigest, s.stat("/d/a").SubtreeDigest
	s.runScript("-d")
	files := s.view().TrashFiles(math.MaxInt64, 9)
	if len(files) != 3 || files[0].Name != "d/a/f" || len(s.view().TrashFiles(math.MaxInt64, 2)) != 2 {
		t.Fatalf("pieces: %+v", files)
	}
	s.mustApply(ann, purgeFilesOp(files[0], files[0]))
	checkInvariants(t, s.view())
	if r := s.view().ListTrash("", 1)[0]; r.PurgedFileCount != 1 {
		t.Errorf("it lacks %d", r.PurgedFileCount)
	}
	back := s.fork()
	back.mustApply(bob, buildRestore("/d")(back))
	back.wantTree("/d", "dir", "/d/a", "dir", "/d/g", "2", "/d/h", "3")
	if back.stat("/d").SubtreeDigest == d || back.stat("/d/a").SubtreeDigest == a {
		t.Error("a digest stands for two lists")
	}
	s.mustApply(ann, purgeFilesOp(files[1:]...))
	s.wantTrash("")
	checkInvariants(t, s.view())
	if st := s.view().Stats(); st != (Stats{}) {
		t.Errorf("left: %+v", st)
	}
}

func TestPurge_SkipsRestoredTrashFiles(t *testing.T) {
	for _, then := range []string{"", "-d", "-d/f", "-d/f -d"} {
		s := newLevel2Space(t)
		s.runScript("d/ d/f=0 -d")
		op := purgeFilesOp(s.view().TrashFiles(math.MaxInt64, 9)...)
		s.mustApply(bob, buildRestore("/d")(s))
		s.runScript(then)
		want := s.view().Stats()
		if s.mustApply(ann, op); s.view().Stats() != want {
			t.Errorf("after %q the file went", then)
		}
	}
}

func TestPurge_SkipsUnseenTrashFiles(t *testing.T) {
	s := newLevel2Space(t)
	s.runScript("d/ d/edited=0 d/junk=1")
	partitioned := s.fork()
	remove := partitioned.newWrite(bob, partitioned.removeOp("/d"))
	partitioned.apply(remove)
	purge := partitioned.newWrite(bob, purgeFilesOp(partitioned.view().TrashFiles(math.MaxInt64, 9)...))
	s.runScript("d/edited=2 d/new=3")
	s.apply(remove)
	s.apply(purge)
	s.mustApply(ann, buildRestore("/d")(s))
	s.wantTree("/d", "dir", "/d/edited", "2", "/d/new", "3")
}

// The reference to a removed directory changes once one of its files is purged, so the two purges
// must be committed in order.
func TestFootprint_FilePurgePrecedesDirectoryPurge(t *testing.T) {
	s := newLevel2Space(t)
	s.runScript("d/ d/f=0 d/g=1 -d")
	first := s.newWrite(ann, purgeFilesOp(s.view().TrashFiles(math.MaxInt64, 1)...))
	if s.apply(first); !first.Op.Footprint(first.ID).MustPrecede(new(s.emptyTrashOp()).Footprint(WriteID{})) {
		t.Error("the later may overtake it")
	}
}
