//go:build long

package backup

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/provision/testtier/testkit"
)

// The tests in this file repeat what TestRandomBackups has found only with rare seeds.

// diskSeed selects a disk, and no more files than the story writes.
const diskSeed = 2

// partnerSeed is like diskSeed for a partner.
const partnerSeed = 1

func TestRun_RepairsABadSectorThatTheSampleFinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, diskSeed)
		s.writeMany(sampleSize)
		testkit.Must(t, s.backUp(t.Context()))
		for i := range 40 { // the sample omits fewer objects than that
			s.disk.failReads(s.objectFiles(fmt.Sprint("many ", i))[0], -1)
		}
		if b := s.mustRun(s.target); !saysRepaired(b) {
			t.Errorf("the status is: %s", b.Description)
		}
	})
}

func TestCheck_RepairsDamageThatDamagedListsHide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, diskSeed)
		s.mustRun(s.target)
		_, objects := s.disk.files()
		for _, file := range objects {
			s.damage("spoil", file, spoilObject)
		}
		testkit.Must(t, s.Check(t.Context(), s.target.ID))
	})
}

// fullAtCommit takes objects, but no header.
type fullAtCommit struct{ format.Store }

func (fullAtCommit) Commit(context.Context, []byte, *format.NameSet) error { return format.ErrFull }

func TestCheck_DoesNotUseAKeyThatNoHeaderHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, diskSeed)
		s.mustRun(s.target)
		testkit.Must(t, s.disk.Remove(s.objectFiles("photo")[0]))
		testkit.Value(s.ReplaceCode(t.Context(), anna))
		testkit.Must(t, s.withSession(t.Context(), s.target, new(History), func(r *session) error {
			r.target = fullAtCommit{r.target}
			if _, err := r.commit(t.Context()); err == nil {
				t.Fatal("the run has succeeded")
			}
			if err := r.walkNewest(t.Context(), func() bool { return false }); err != nil {
				return err
			}
			if r.h.Check.Walk.LostFiles != 1 {
				t.Errorf("the check has found %+v", r.h.Check.Walk)
			}
			return nil
		}))
	})
}

// backUpLater makes a backup an hour from now, which the story can then restore.
func (s *story) backUpLater() {
	time.Sleep(time.Hour)
	s.filesAt[time.Now().UnixNano()] = s.fileSet()
	testkit.Must(s.t, s.backUp(s.t.Context()))
}

// withDir calls fn with the store of the target, which has not been given any keys.
func (s *story) withDir(fn func(*store.Dir)) {
	dir := testkit.Value(store.Open(store.Config{Dir: simulatedDir, FS: s.disk}))
	fn(dir)
	testkit.Must(s.t, dir.Close())
}

// sendWithoutCommit sends the content of a file with the current key, as a failed run does.
func (s *story) sendWithoutCommit(name string) {
	s.withDir(func(dir *store.Dir) {
		w := testkit.Value(format.NewWriter(s.t.Context(), dir, testkit.Value(s.keys()).Keys))
		h := s.files[name].Chunks[0]
		testkit.Must(s.t, w.PutChunk(h, s.chunks[h]))
	})
}

func TestPrune_KeepsAnUploadThatReplacesAPieceOfAnOlderKey(t *testing.T) {
	lose := func(s *story, file string) { testkit.Must(s.t, s.disk.Remove(file)) }
	spoil := func(s *story, file string) { s.damage("spoil", file, spoilObject) }
	keepNewest := func(s *story) { _ = s.Prune(s.t.Context(), s.target.ID, true, anna) } // it may refuse
	confirm := func(s *story) {
		s.withDir(func(dir *store.Dir) { testkit.Must(s.t, dir.RemoveUnfinished(s.t.Context())) })
	}
	for name, c := range map[string]struct {
		seed      uint64
		damage    func(*story, string)
		prune     func(*story)
		leftovers int
	}{
		"lost on a disk":          {diskSeed, lose, keepNewest, 0},
		"undecryptable on a disk": {diskSeed, spoil, keepNewest, 0},
		"lost at a partner":       {partnerSeed, lose, confirm, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStory(t, c.seed)
				s.backUpLater()
				testkit.Value(s.ReplaceCode(t.Context(), anna))
				s.backUpLater()
				c.damage(s, s.objectFiles("photo")[0])
				s.sendWithoutCommit("photo")
				s.write("other", "other") // it has the size of the photo
				s.sendWithoutCommit("other")
				if !s.restorable()["any code"] {
					t.Fatal("no backup restores before pruning")
				}
				c.prune(s)
				if !s.restorable()["any code"] {
					t.Error("no backup restores after pruning")
				}
				if got := len(s.objectFiles("other")); got != c.leftovers {
					t.Errorf("%d other uploads remain, want %d", got, c.leftovers)
				}
			})
		})
	}
}

func TestCheck_ReplacesADamagedObjectAlthoughAnOlderKeyHasAnIntactOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, diskSeed)
		s.backUpLater()
		testkit.Value(s.ReplaceCode(t.Context(), anna))
		s.sendWithoutCommit("photo")
		s.write("letter", "l") // the lists get the new key, so the check tries that first
		s.backUpLater()
		file := s.objectFiles("photo")[0] // a new reader tries the newest key first
		s.damage("spoil", file, spoilObject)
		testkit.Must(t, s.Check(t.Context(), s.target.ID))
		reader := format.NewReader(s.source(), testkit.Value(s.keys()).Keys)
		_, bad, err := reader.Inspect(t.Context(), s.files["photo"].Chunks[0], false)
		if err != nil || len(bad) > 0 {
			t.Errorf("after the check, the damaged objects are %v: %v", bad, err)
		}
	})
}

// A reader begins with the key of the last object that it has read. It must still find the replacement of
// a damaged object, or else every check would report that damage again, and pruning would stay on hold.
func TestCheck_AcceptsAReplacementWithANewerKey(t *testing.T) {
	for name, addIntactVersion := range map[string]func(*story){
		"an older key has an intact object": func(s *story) {
			testkit.Value(s.ReplaceCode(s.t.Context(), anna))
			s.sendWithoutCommit("photo")
		},
		"an intact object is set aside": func(s *story) {
			s.disk.failReads(s.objectFiles("photo")[0], 6) // the errors end after the check has replaced it
			testkit.Must(s.t, s.Check(s.t.Context(), s.target.ID))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStory(t, diskSeed)
				s.backUpLater()
				addIntactVersion(s)
				s.write("letter", "l") // it gets the key of the object that is damaged below
				s.backUpLater()
				s.damage("spoil", s.objectFiles("photo")[0], spoilObject)
				testkit.Value(s.ReplaceCode(t.Context(), anna))
				testkit.Must(t, s.Check(t.Context(), s.target.ID))

				reader := format.NewReader(s.source(), testkit.Value(s.keys()).Keys)
				testkit.Value(reader.Chunk(t.Context(), s.files["letter"].Chunks[0]))
				_, bad, err := reader.Inspect(t.Context(), s.files["photo"].Chunks[0], false)
				if err != nil || len(bad) > 0 {
					t.Errorf("after the check, the damaged objects are %v: %v", bad, err)
				}
			})
		})
	}
}
