package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/system/reset"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/testtier"
	"redhen/raftnode/storage/chunk"
)

func TestMain(m *testing.M) { os.Exit(testtier.RunSimulations(m)) }

func TestMigration_ResumesAfterEveryOperation(t *testing.T) {
	testtier.LongOnly(t)
	for n, interrupted := 1, true; interrupted && !t.Failed(); n++ {
		interrupted = false
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			b := newFakeBox(t)
			interrupted = b.interruptAt(n, func() {})
			b.checkResumes()
		})
	}
}

func TestMigration_OverwritesOriginalsButNotHardLinks(t *testing.T) {
	b := newFakeBox(t)
	link := filepath.Join(t.TempDir(), "backup")
	must(t, os.Link(b.outside(chunkName(b.chunks[2])), link))
	defer b.checkFile(link, b.chunks[2])
	var originals []*os.File
	for _, name := range append([]string{chunkName(b.chunks[0]), chunkName(b.chunks[1]), "chunks/00/1.new"}, circleFiles...) {
		f, err := os.Open(b.outside(name))
		must(t, err)
		defer f.Close()
		originals = append(originals, f)
	}
	must(t, inOrder(b.encrypt, b.use, b.finish))
	for _, f := range originals {
		if content, _ := io.ReadAll(f); len(content) == 0 || strings.Trim(string(content), "\x00") != "" {
			t.Errorf("the blocks of %s hold %q", f.Name(), content)
		}
	}
}

// The chunk store is used before each operation of the mover in turn.
func TestChunkFS_WorksAtEveryPointOfTheMove(t *testing.T) {
	for n, remaining := 1, 0; remaining <= 0; n++ {
		b := newFakeBox(t)
		must(t, b.encrypt())
		remaining = n
		removed := chunk.Sum([]byte(b.chunks[0]))
		b.hook = func(_, path string) error {
			if strings.Contains(path, "/chunks/") && b.renameMu.TryLock() {
				b.renameMu.Unlock()
				if remaining--; remaining == 0 {
					must(t, b.use())
					b.checkData()
				}
			}
			return nil
		}
		must(t, b.finish())
		wasUsed := remaining <= 0
		if b.checkDone(); wasUsed && b.store.Has(removed) {
			t.Errorf("a chunk that was removed before operation %d is back", n)
		}
	}
}

func TestChunkFS_ReadersSeeNoCorruptionDuringTheMove(t *testing.T) {
	b := newFakeBox(t)
	b.addPlaintextChunks(30, 1000)
	must(t, b.encrypt())
	done := make(chan error, 1)
	go func() { done <- b.finish() }()
	for len(done) == 0 {
		b.checkChunks()
	}
	must(t, <-done)
	b.checkDone()
}

func TestChunkFS_QuarantinesCorruptOriginal(t *testing.T) {
	b := newFakeBox(t)
	h := chunk.Sum([]byte(b.chunks[0]))
	writeFile(t, b.outside(chunkName(b.chunks[0])), "corrupt")
	must(t, b.encrypt())
	if _, err := b.store.Get(h); !errors.Is(err, chunk.ErrDamaged) || b.store.Has(h) {
		t.Fatalf("Get = %v, Has = %v", err, b.store.Has(h))
	}
	must(t, errors.Join(b.store.PutWithHash(h, []byte(b.chunks[0])), b.finish()))
	b.checkDone()
	b.checkFile(b.inside("chunks/damaged/"+h.String()), "corrupt")
}

// corruptCopies makes the disk return other data than was written to the files with a suffix.
func (b *testBox) corruptCopies(suffix string) {
	b.hook = func(op, path string) error {
		if op == "sync" && strings.HasSuffix(path, suffix) {
			writeFile(b.t, path, strings.Repeat("x", int(fileSize(path))))
		}
		return nil
	}
}

func TestEncrypt_LeavesDataInPlaceAfterAnError(t *testing.T) {
	for want, prepare := range map[string]func(*testBox){
		"differs from the original":   func(b *testBox) { b.corruptCopies(".db") },
		ErrNoSpace.Error():            func(b *testBox) { b.realFreeSpace = func(string) (int64, error) { return minFreeBytes, nil } },
		ErrSpansDisks.Error():         func(b *testBox) { must(t, os.Symlink(t.TempDir(), b.outside("prints"))) },
		fscrypt.ErrFeatureOff.Error(): func(b *testBox) { b.cfg.Driver = fscrypttest.Fake{Unsupported: fscrypt.ErrFeatureOff} },
	} {
		b := newFakeBox(t)
		prepare(b)
		if err := b.encrypt(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Encrypt = %v; want %q", err, want)
		}
		b.checkStage(Unencrypted)
		must(t, b.open())
		b.checkData()
	}
}

func TestRun_KeepsOriginalsOfBadCopiesAndRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		must(t, b.encrypt())
		b.corruptCopies(moveTempName)
		corrupt, start := b.hook, time.Now()
		b.hook = func(op, path string) error {
			if time.Since(start) > 0 {
				return nil
			}
			return corrupt(op, path)
		}
		done := make(chan error)
		go func() { done <- b.Run(t.Context()) }()
		synctest.Wait()
		if _, err := b.Progress(); err == nil {
			t.Error("Progress reports no error")
		}
		b.checkStage(Moving)
		must(t, <-done)
		b.checkDone()
	})
}

func TestOpen_ArchivesFilesThatAppearOutside(t *testing.T) {
	b := newFakeBox(t)
	must(t, inOrder(b.encrypt, b.finish))
	writeFile(t, b.outside("shards/1-1.db"), "from a backup")
	b.checkStage(Moving)
	b.checkResumes()
	archived, _ := filepath.Glob(b.inside("former-2*/shards/1-1.db"))
	b.checkFile(strings.Join(archived, ""), "from a backup")
}

func TestRun_LeavesEncryptedArchiveAndResetRequest(t *testing.T) {
	b := newFakeBox(t)
	old := b.outside("former-1999/encrypted")
	must(t, errors.Join(os.Mkdir(old, 0o700), b.cfg.Driver.Encrypt(old, fscrypt.Key{1}), reset.RequestArchive(b.cfg.StateDir)))
	b.checkResumes()
	if err := b.cfg.Driver.Unlock(old, fscrypt.Key{1}); err != nil || !reset.IsArchivePending(b.cfg.StateDir) {
		t.Errorf("the archive (%v) or the request is gone", err)
	}
}

// dropPolicy makes the encrypted directory an ordinary one, as copying its files does.
func (b *testBox) dropPolicy() { must(b.t, os.Remove(b.inside(".fscrypt-policy"))) }

func TestOpen_UnpacksBackupDespiteInterruptions(t *testing.T) {
	for n, remaining := 1, 0; remaining <= 0; n++ {
		b := newFakeBox(t)
		must(t, inOrder(b.encrypt, b.use)) // chunks are now on both sides
		b.dropPolicy()
		b.checkStage(Unencrypted)
		remaining = n
		b.hook = func(op, _ string) error {
			if op != "sync" {
				remaining--
			}
			if remaining <= 0 {
				return errPowerCut
			}
			return nil
		}
		b.Open()
		b.checkResumes()
	}
}

func TestOpen_RefusesUnreadableDirectory(t *testing.T) {
	b := newFakeBox(t)
	must(t, inOrder(b.encrypt, b.Lock))
	if err := b.encrypt(); !errors.Is(err, ErrLocked) {
		t.Errorf("with a locked directory, Encrypt = %v", err)
	}
	b.dropPolicy()
	if _, err := b.Open(); err == nil || !b.hasEncryptedDir() {
		t.Errorf("with a copy of a locked directory, Open = %v", err)
	}
}

func FuzzStepFile_LosesNothing(f *testing.F) {
	for _, step := range []string{"", "\xff", stepEraseOriginals, stepReserve, stepWipe, stepDone} {
		f.Add(step)
	}
	f.Fuzz(func(t *testing.T, step string) {
		b := newFakeBox(t)
		must(t, errors.Join(b.encrypt(), b.writeStep(step)))
		b.checkResumes()
	})
}
