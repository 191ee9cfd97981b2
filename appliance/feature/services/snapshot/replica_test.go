package snapshot

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/objects/objectstest"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// post changes one page and saves it.
func (b *box) post(text string) Result {
	b.t.Helper()
	b.write("data/db", 0, []byte(text))
	return b.save()
}

func TestSave_StoresOnlyChanges(t *testing.T) {
	t.Parallel()
	store := newStore()
	holder := newBox(t, store).start()
	holder.write("data/db", 0, randomBytes(1<<20))
	holder.save()
	if result := holder.save(); result.Saved || holder.freezes != 1 || len(store.objects) != 1 {
		t.Errorf("an idle program: %+v, %d freezes, %d objects", result, holder.freezes, len(store.objects))
	}
	for _, c := range []struct {
		name   string
		change func()
	}{
		{"one post", func() { holder.write("data/db", 500_000, []byte("Hello")) }},
		{"a rename", func() { testkit.Must(t, os.Rename(holder.path("data"), holder.path("moved"))) }},
		{"a replacement", func() {
			holder.write("new", 0, testkit.Value(os.ReadFile(holder.path("moved/db"))))
			testkit.Must(t, os.Rename(holder.path("new"), holder.path("moved/db")))
		}},
		{"a label", func() { holder.label.Settings = []byte("version 2") }},
		{"a new holder", func() { holder = newBox(t, store).start(); holder.write("moved/db", 0, []byte("x")) }},
	} {
		c.change()
		if result := holder.save(); !result.Saved || result.Bytes > 5000 {
			t.Errorf("%s: %+v, want a delta of at most one page", c.name, result)
		}
	}
	holder.wantRestorable()
}

func TestSave_OfNewHolderReadsOnlyChangedFiles(t *testing.T) {
	t.Parallel()
	store := newStore()
	old := newBox(t, store).start()
	old.write("large", 1<<32, []byte("x")) // reading it takes a second round
	old.post("a")
	holder := newBox(t, store).start()
	modTime := testkit.Value(os.Stat(holder.path("data/db"))).ModTime()
	holder.write("data/db", 0, []byte("b"))
	testkit.Must(t, os.Chtimes(holder.path("data/db"), modTime, modTime))
	if result := holder.save(); !result.Saved || holder.freezes != 1 || old.freezes != 2 {
		t.Errorf("%+v after %d rounds, and %d for the first holder", result, holder.freezes, old.freezes)
	}
	holder.wantRestorable()
}

func TestReplica_KeepsUnusualFiles(t *testing.T) {
	t.Parallel()
	holder := newBox(t, newStore()).start()
	for _, name := range []string{"line\nbreak", " ", "...", `back\slash`, strings.Repeat("n", 255), "not UTF-8 \xff"} {
		if err := writeAt(holder.path(name), 0, []byte(name)); !errors.Is(err, syscall.EILSEQ) { // macOS refuses the last
			testkit.Must(t, err)
		}
	}
	testkit.Must(t, errors.Join(syscall.Mkfifo(holder.path("fifo"), 0o600), os.Symlink("/missing", holder.path("link"))))
	holder.wantTar(holder.save().Seq)
	holder.write("sparse", 1<<40, []byte("end"))
	holder.save()
	standby := newBox(t, holder.objects).catchUp()
	standby.wantContent(holder.describe())
	if blocks := testkit.Value(os.Stat(standby.path("sparse"))).Sys().(*syscall.Stat_t).Blocks; blocks > 10_000 {
		t.Errorf("the sparse file has %d blocks", blocks)
	}
}

func TestSave_AlwaysThaws(t *testing.T) {
	t.Parallel()
	failure := errors.New("failure")
	for _, fault := range []string{"cancel", "freeze", "sync"} {
		holder := newBox(t, newStore()).start()
		holder.write("data/db", 0, []byte(fault))
		ctx, cancel := context.WithCancel(t.Context())
		pauser := holder.pauser()
		pauser.Freeze = func(context.Context) error {
			switch fault {
			case "freeze":
				return failure
			case "sync":
				holder.dir.Sync = func() error { return failure }
			default:
				cancel()
			}
			return nil
		}
		if _, err := holder.Save(ctx, holder.objects, pauser, Label{}); err == nil || holder.thaws != 1 || len(holder.objects.objects) != 0 {
			t.Errorf("%s: %v, %d thaws, %d objects", fault, err, holder.thaws, len(holder.objects.objects))
		}
		cancel()
		holder.dir.Sync = func() error { return nil }
		holder.save()
		holder.wantRestorable()
	}
}

func TestSave_DoesNotPauseWhileStoreFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		holder := newBox(t, newStore()).start()
		holder.write("too large", 0, randomBytes(100_000))
		holder.objects.onWrite = func(string) (bool, error) { return false, objects.ErrFull }
		for range 3 {
			_, err := holder.trySave()
			wantError(t, "Save", err, objects.ErrFull)
			time.Sleep(3 * time.Minute)
		}
		holder.objects.onWrite = nil
		testkit.Must(t, os.Remove(holder.path("too large")))
		if result := holder.save(); holder.freezes != 2 || result.Bytes > 1000 {
			t.Errorf("%+v after %d freezes; want the refused delta to be dropped", result, holder.freezes)
		}
	})
}

func TestSave_KeepsOneHistory(t *testing.T) {
	t.Parallel()
	ctx, store := t.Context(), objectstest.New()
	a, b := newBox(t, nil), newBox(t, nil)
	a.store, b.store = store, store
	save := func(x *box, lease, text string) error {
		x.write("db", 0, []byte(text))
		_, err := x.Save(ctx, store.Fenced(lease), x.pauser(), Label{Architecture: lease})
		return err
	}
	store.SetLease("a")
	testkit.Must(t, save(a.start(), "a", "1"))
	store.SetLease("b")
	wantError(t, "the former holder", save(a, "a", "2"), objects.ErrFenced)
	testkit.Must(t, save(b.start(), "b", "3"))
	wantError(t, "the former holder with a new lease", save(a, "b", "4"), ErrConflict)
	unsaved := a.describe()
	a.catchUp().wantContent(b.describe())

	history := testkit.Value(History(ctx, store))
	if len(history) != 3 || history[0].Seq != 2 || !history[2].IsSetAside || history[2].Label.Architecture != "a" {
		t.Fatalf("history: %+v", history)
	}
	testkit.Must(t, a.GoBack(ctx, store.Fenced("b"), history[2].Seq, Label{}))
	b.catchUp().wantContent(unsaved)
	if history = testkit.Value(History(ctx, store)); len(history) != 4 {
		t.Errorf("a box without unsaved changes has set something aside: %+v", history)
	}
}

func TestCatchUp_KeepsUnsavedChangesUntilTheyFit(t *testing.T) {
	t.Parallel()
	former := newBox(t, newStore()).start()
	former.post("saved")
	next := newBox(t, former.objects).start()
	next.post("continued")
	former.write("db", 0, []byte("unsaved"))
	unsaved := former.describe()
	former.objects.onWrite = func(name string) (bool, error) {
		if strings.HasPrefix(name, asidePrefix) {
			return false, objects.ErrFull
		}
		return true, nil
	}
	wantError(t, "CatchUp", former.CatchUp(t.Context()), objects.ErrFull)
	former.wantContent(unsaved)
	testkit.Must(t, former.GoBack(t.Context(), former.objects, 2, Label{}))
	former.wantContent(next.describe())
}

func TestCatchUp_KeepsUnsavedChangesOfLastHolder(t *testing.T) {
	t.Parallel()
	holder := newBox(t, newStore()).start()
	for _, text := range []string{"before the first snapshot", "after it"} {
		holder.write("db", 0, []byte(text))
		want := holder.describe()
		holder.restart().start().wantContent(want)
		holder.save()
		holder.wantRestorable()
	}
}

func TestCatchUp_RestoresIfStateIsDamaged(t *testing.T) {
	t.Parallel()
	holder := newBox(t, newStore()).start()
	holder.post("a")
	standby := newBox(t, holder.objects).catchUp()
	standby.write("stray/file", 0, nil)
	testkit.Must(t, writeAt(standby.dir.statePath(), 17, []byte("torn")))
	standby.restart().catchUp().wantContent(holder.describe())
}

func TestReplica_SurvivesDamagedDelta(t *testing.T) {
	t.Parallel()
	for _, isMissing := range []bool{true, false} {
		ctx, store := t.Context(), newStore()
		holder := newBox(t, store).start()
		holder.post("a")
		first, standby := holder.describe(), newBox(t, store).catchUp()
		holder.post("b")
		holder.post("c")
		if body := store.objects[deltaName(2)].body; isMissing {
			delete(store.objects, deltaName(2))
		} else {
			body[len(body)-1]++
		}
		wantError(t, "CatchUp", standby.CatchUp(ctx), ErrDamaged)
		standby.wantContent(first)
		wantError(t, "WriteTar", WriteTar(ctx, store, 3, t.TempDir(), io.Discard), ErrDamaged)
		wantError(t, "GoBack", standby.GoBack(ctx, store, 4, Label{}), ErrNotFound)
		if isMissing { // the box that still has the data starts a new chain
			holder.restart().start().save()
		} else {
			holder = newBox(t, store)
			testkit.Must(t, holder.GoBack(ctx, store, 1, Label{}))
			holder.wantContent(first)
		}
		standby.catchUp().wantContent(holder.describe())
	}
}

func TestWriteBase_BlocksNeitherProgramNorDeltas(t *testing.T) {
	testtier.LongOnly(t)
	ctx, store := t.Context(), newStore()
	holder := newBox(t, store).start()
	holder.save()
	holder.write("data/db", 0, randomBytes(9<<20))
	holder.write("data/gone", 0, []byte("gone"))
	holder.save()
	store.onWrite = func(string) (bool, error) { return true, errors.New("no answer") }
	if holder.WriteBase(ctx, store) == nil || store.count(copyPrefix) != 1 {
		t.Fatal("want a stored copy and an error")
	}
	store.onWrite = nil
	holder.post("before the copy")
	freezes := holder.freezes
	store.onWrite = func(name string) (bool, error) {
		if strings.HasPrefix(name, copyPrefix) { // the upload is stalled, and the first 4 MiB may be read
			testkit.Must(t, os.Remove(holder.path("data/gone")))
			holder.post("during the copy")
		}
		return true, nil
	}
	testkit.Must(t, holder.WriteBase(ctx, store))
	if holder.freezes != freezes+1 {
		t.Errorf("%d pauses, want only that of the delta", holder.freezes-freezes)
	}
	seq := holder.post("after the copy").Seq
	testkit.Must(t, holder.WriteBase(ctx, store))
	if store.count(copyPrefix) != 1 || store.count(basePrefix) != 1 {
		t.Errorf("%d copies and %d bases, want one of each", store.count(copyPrefix), store.count(basePrefix))
	}
	second := store.objects[deltaName(2)]
	delete(store.objects, deltaName(2))
	holder.wantRestorable() // from the base
	store.objects[deltaName(2)] = second
	store.objects[object{prefix: basePrefix, seq: seq}.name()].body[0]++
	holder.wantRestorable() // without the base
}

func TestNextInterval(t *testing.T) {
	for pause, want := range map[time.Duration]time.Duration{0: 10 * time.Second, 2 * time.Second: 40 * time.Second, time.Minute: 5 * time.Minute} {
		if got := NextInterval(Result{Pause: pause}); got != want {
			t.Errorf("after a pause of %v: %v, want %v", pause, got, want)
		}
	}
	var a allowance
	now := time.Unix(1e9, 0)
	upload := func(bytes float64) time.Duration {
		interval := NextInterval(Result{uploadWait: a.spend(now, bytes)})
		now = now.Add(interval)
		return interval
	}
	for _, bytes := range []float64{5e6, 5e6, 4e3, 3e9, 4e3, 4e3} {
		if got := upload(bytes); got != 10*time.Second {
			t.Errorf("after %g bytes: %v", bytes, got)
		}
	}
	total := 0.0
	for end := now.Add(24 * time.Hour); now.Before(end); total += 1e6 {
		upload(1e6)
	}
	if total < 0.95e9 || total > 1.05e9 {
		t.Errorf("a busy program uploads %g bytes a day", total)
	}
	now = now.Add(-time.Hour)
	if upload(4e3); upload(4e3) != 10*time.Second {
		t.Error("a clock that was set back delays snapshots")
	}
}
