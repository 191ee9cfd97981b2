package jobs

import (
	"context"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
)

type fakeDisk struct{ fstest.MapFS }

func (fakeDisk) IsPluggedIn() bool { return true }
func (fakeDisk) Close() error      { return nil }

func diskWithPhotos(names ...string) *fakeDisk {
	s := fakeDisk{fstest.MapFS{}}
	for i, name := range names {
		s.MapFS[name] = &fstest.MapFile{Data: importertest.FakeJPEG(i, 100, importertest.ZipModTime())}
	}
	return &s
}

// testEnv wraps a Manager so that a test can restart it.
type testEnv struct {
	*Manager
	t           *testing.T
	pluggedDisk atomic.Pointer[fakeDisk]
	freeBytes   atomic.Int64
	shutdown    func()
}

// newTestEnv returns an environment in which a disk with two photos has been scanned.
func newTestEnv(t *testing.T) *testEnv {
	b := &testEnv{t: t}
	b.freeBytes.Store(1 << 30)
	b.pluggedDisk.Store(diskWithPhotos("a.jpg", "b.jpg"))
	files := space.New(space.Config{Store: spacetest.New(t), Account: "anna", MeasureUsage: func(context.Context) (space.Usage, error) {
		return space.Usage{AvailableBytes: b.freeBytes.Load(), IsMeasured: true}, nil
	}})
	b.startManager(Config{
		StateFile: filepath.Join(t.TempDir(), "imports"),
		OpenSpace: func(context.Context, ident.AccountID, string) (*space.FS, error) { return files, nil },
		OpenDisk: func(string) (RemovableDisk, error) {
			if s := b.pluggedDisk.Load(); s != nil {
				return s, nil
			}
			return nil, fs.ErrNotExist
		},
	})
	t.Cleanup(func() { b.shutdown() })
	b.StartScan(Request{Account: "anna", DiskID: "stick", SourceTitle: "stick"})
	b.expectStage(StageAwaitingConfirmation, 0)
	return b
}

func (e *testEnv) startManager(cfg Config) {
	ctx, cancel := context.WithCancel(context.Background())
	p := Open(cfg)
	e.Manager, e.shutdown = p, func() { cancel(); synctest.Wait() }
	go p.Run(ctx)
}

// expectStage waits for a minute and then checks the job's stage and its number of imported files.
func (e *testEnv) expectStage(want Stage, imported int) Job {
	e.t.Helper()
	time.Sleep(time.Minute)
	j, _ := e.JobForUser("anna")
	if j.Stage != want || j.Stats.ImportedCount != imported {
		e.t.Fatalf("got %+v, want %s with %d", j, want, imported)
	}
	return j
}

func (e *testEnv) confirmJob() bool {
	j, _ := e.JobForUser("anna")
	return e.StartOrResumeCopy("anna", j.Stats.ImportID)
}

func TestManager_ResumesAfterRestartReplugAndFreedSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestEnv(t)
		s := b.pluggedDisk.Swap(nil)
		if b.StartOrResumeCopy("anna", "another") || !b.confirmJob() {
			t.Fatal("a yes is not for what was looked at")
		}
		b.expectStage(StageDiskUnplugged, 0)
		if b.StartScan(Request{Account: "anna"}) {
			t.Error("another took the place of one that is under way")
		}
		b.shutdown()
		b.freeBytes.Store(0)
		b.pluggedDisk.Store(s)
		b.startManager(b.cfg)
		b.expectStage(StageOutOfDiskSpace, 0)
		b.StopJob("anna")
		b.freeBytes.Store(1 << 30)
		b.expectStage(StageStopped, 0)
		b.confirmJob()
		j := b.expectStage(StageDone, 2)
		b.StartUndo(j.Request, j.Stats.ImportID)
		if undone := b.expectStage(StageUndone, 0); undone.UndoResult.RemovedFileCount != 2 || j.ReportPath != "/Photos/Imported from stick.txt" {
			t.Errorf("got %+v after %+v", undone, j)
		}
	})
}

func TestManager_ChangedDiskNeedsNewConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestEnv(t)
		b.pluggedDisk.Store(nil)
		b.confirmJob()
		b.expectStage(StageDiskUnplugged, 0)
		b.pluggedDisk.Store(diskWithPhotos("a.jpg", "b.jpg", "private.jpg"))
		b.expectStage(StageAwaitingConfirmation, 0)
		b.confirmJob()
		b.expectStage(StageDone, 3)
	})
}
