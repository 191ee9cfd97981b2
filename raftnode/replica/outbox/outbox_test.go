package outbox

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/vfs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start opens the outbox in a state directory, for a space that refuses the name "taken".
func start(t *testing.T, dir string) *Outbox {
	key, err := ident.KeyFromSeed(make([]byte, 32))
	check(t, errors.Join(err, os.MkdirAll(filepath.Join(dir, statedir.Chunks), 0o700), os.MkdirAll(filepath.Join(dir, statedir.Shards), 0o700)))
	cfg := Config{key.BoxID(), dir, vfs.OS{}, slog.New(slog.DiscardHandler), time.Now}
	o := New(cfg, Space{7, func() uint64 { return catalog.Level }, func(ws []catalog.Write) (foreseen []catalog.Status) {
		for _, w := range ws {
			foreseen = append(foreseen, map[string]catalog.Status{"taken": catalog.Precondition}[w.Op.Name])
		}
		return foreseen
	}})
	_, err = Load(cfg, func(ident.ShardID) *Outbox { return o })
	check(t, err)
	t.Cleanup(func() { o.Close() })
	return o
}

func mkdir(t *testing.T, o *Outbox, in catalog.NodeID, name string) *Write {
	p, err := o.Accept(catalog.Write{Op: catalog.Op{Kind: catalog.Mkdir, Dir: in, Name: name}}, catalog.Level, 0, false)
	check(t, err)
	return p
}

func TestAWriteTakesThoseBeforeItIntoTheJournal(t *testing.T) {
	o := start(t, t.TempDir())
	outer := mkdir(t, o, catalog.Root, "outer")
	inner := mkdir(t, o, catalog.NodeOf(outer.ID), "inner")
	mkdir(t, o, catalog.Root, "later")
	if got := o.Visible(); len(got) > 0 {
		t.Errorf("readers see what is kept nowhere: %v", got)
	}
	check(t, inner.Keep())
	got := o.journal.Pending()
	if len(got) != 2 || !slices.Equal(got[1].After, []catalog.WriteID{got[0].ID}) || len(o.Visible()) != 2 {
		t.Errorf("the journal has %v, readers see %v", got, o.Visible())
	}
}

func TestTheJournalPromisesWhatWouldGetAYes(t *testing.T) {
	dir := t.TempDir()
	o := start(t, dir)
	free, taken := mkdir(t, o, catalog.Root, "free"), mkdir(t, o, catalog.Root, "taken")
	check(t, o.Close())
	if free.Refusal() != 0 || taken.Refusal() != catalog.Precondition {
		t.Errorf("to be answered: %v and %v", free.Refusal(), taken.Refusal())
	}
	if _, err := o.Accept(free.Write, catalog.Level, 0, false); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	if again := start(t, dir).Writes(); len(again) != 2 || again[0].Decide(catalog.Precondition) || !again[1].Decide(catalog.Precondition) {
		t.Errorf("after a restart a refusal is not the last word on the second alone: %v", again)
	}
}

func TestAWriteThatSettlesOnItsWayToTheJournalDoesNotStay(t *testing.T) {
	o := start(t, t.TempDir())
	var all errgroup.Group
	for i := range 100 {
		p := mkdir(t, o, catalog.Root, fmt.Sprint(i))
		all.Go(p.Keep)
		all.Go(func() error {
			p.Settle(entry.Result{}, false)
			return nil
		})
	}
	check(t, all.Wait())
	if got := o.Status(); !reflect.DeepEqual(got, Status{}) || o.journal != nil && o.journal.Len() != 0 {
		t.Errorf("%+v, and the journal is not empty", got)
	}
}
