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

	"redhen/appliance/feature/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
)

type stick struct{ fstest.MapFS }

func (stick) There() bool  { return true }
func (stick) Close() error { return nil }

func stickWith(names ...string) *stick {
	s := stick{fstest.MapFS{}}
	for i, name := range names {
		s.MapFS[name] = &fstest.MapFile{Data: importertest.Photo(i, 100, importertest.Packed())}
	}
	return &s
}

// box is a Porter that can be started again.
type box struct {
	*Porter
	t       *testing.T
	plugged atomic.Pointer[stick]
	free    atomic.Int64
	off     func()
}

// newBox has looked at a stick with two photos.
func newBox(t *testing.T) *box {
	b := &box{t: t}
	b.free.Store(1 << 30)
	b.plugged.Store(stickWith("a.jpg", "b.jpg"))
	files := space.New(space.Config{Store: spacetest.New(t), Account: "anna", Usage: func(context.Context) (space.Usage, error) {
		return space.Usage{Available: b.free.Load(), Known: true}, nil
	}})
	b.start(Config{
		File:  filepath.Join(t.TempDir(), "imports"),
		Space: func(context.Context, ident.AccountID, string) (*space.FS, error) { return files, nil },
		Open: func(string) (Disk, error) {
			if s := b.plugged.Load(); s != nil {
				return s, nil
			}
			return nil, fs.ErrNotExist
		},
	})
	t.Cleanup(func() { b.off() })
	b.Look(Order{Account: "anna", Disk: "stick", Title: "stick"})
	b.is(Asking, 0)
	return b
}

func (b *box) start(cfg Config) {
	ctx, end := context.WithCancel(context.Background())
	p := Open(cfg)
	b.Porter, b.off = p, func() { end(); synctest.Wait() }
	go p.Run(ctx)
}

func (b *box) is(want Stage, came int) Job {
	b.t.Helper()
	time.Sleep(time.Minute)
	j, _ := b.Of("anna")
	if j.Stage != want || j.Tally.Came != came {
		b.t.Fatalf("got %+v, want %s with %d", j, want, came)
	}
	return j
}

func (b *box) yes() bool {
	j, _ := b.Of("anna")
	return b.Yes("anna", j.Tally.ID)
}

func TestItGoesOnAfterARestartWithTheDiskAndWithRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		s := b.plugged.Swap(nil)
		if b.Yes("anna", "another") || !b.yes() {
			t.Fatal("a yes is not for what was looked at")
		}
		b.is(Gone, 0)
		if b.Look(Order{Account: "anna"}) {
			t.Error("another took the place of one that is under way")
		}
		b.off()
		b.free.Store(0)
		b.plugged.Store(s)
		b.start(b.cfg)
		b.is(Full, 0)
		b.Stop("anna")
		b.free.Store(1 << 30)
		b.is(Stopped, 0)
		b.yes()
		j := b.is(Done, 2)
		b.Undo(j.Order, j.Tally.ID)
		if undone := b.is(Undone, 0); undone.Undone.Removed != 2 || j.Report != "/Photos/Brought in from stick.txt" {
			t.Errorf("got %+v after %+v", undone, j)
		}
	})
}

func TestADiskThatComesBackWithOtherPhotosIsAskedAboutAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.plugged.Store(nil)
		b.yes()
		b.is(Gone, 0)
		b.plugged.Store(stickWith("a.jpg", "b.jpg", "private.jpg"))
		b.is(Asking, 0)
		b.yes()
		b.is(Done, 3)
	})
}
