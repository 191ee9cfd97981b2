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
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/vfs"
)

var must = testkit.Must

// openTestOutbox opens an outbox in the state directory dir. Its space predicts that writes with
// the name "taken" will be refused.
func openTestOutbox(t *testing.T, dir string) *Outbox {
	key, err := ident.KeyFromSeed(make([]byte, 32))
	must(t, errors.Join(err, os.MkdirAll(filepath.Join(dir, statedir.ChunksDir), 0o700), os.MkdirAll(filepath.Join(dir, statedir.ShardsDir), 0o700)))
	cfg := Config{key.BoxID(), dir, vfs.OS{}, slog.New(slog.DiscardHandler), time.Now}
	o := New(cfg, SpaceInfo{7, func() uint64 { return catalog.LatestFormatLevel }, func(ws []catalog.Write) (predicted []catalog.Status) {
		for _, w := range ws {
			predicted = append(predicted, map[string]catalog.Status{"taken": catalog.PreconditionFailed}[w.Op.Name])
		}
		return predicted
	}, func(...*PendingWrite) {}})
	_, err = LoadJournals(cfg, func(ident.ShardID) *Outbox { return o })
	must(t, err)
	t.Cleanup(func() { o.Close() })
	return o
}

func acceptMkdir(t *testing.T, o *Outbox, in catalog.NodeID, name string) *PendingWrite {
	p, err := o.EnqueueNewWrite(catalog.Write{Op: catalog.Op{Kind: catalog.Mkdir, Dir: in, Name: name}}, catalog.LatestFormatLevel, 0, false)
	must(t, err)
	return p
}

func TestPersist_IncludesEarlierWrites(t *testing.T) {
	o := openTestOutbox(t, t.TempDir())
	outer := acceptMkdir(t, o, catalog.RootNodeID, "outer")
	inner := acceptMkdir(t, o, catalog.NodeIDFor(outer.ID), "inner")
	acceptMkdir(t, o, catalog.RootNodeID, "later")
	if got := o.VisibleWrites(); len(got) > 0 {
		t.Errorf("readers see what is kept nowhere: %v", got)
	}
	must(t, inner.Persist())
	got := o.journal.UnresolvedWrites()
	if len(got) != 2 || !slices.Equal(got[1].DependsOn, []catalog.WriteID{got[0].ID}) || len(o.VisibleWrites()) != 2 {
		t.Errorf("the journal has %v, readers see %v", got, o.VisibleWrites())
	}
}

func TestOutbox_JournalAcksOnlyWritesPredictedToSucceed(t *testing.T) {
	dir := t.TempDir()
	o := openTestOutbox(t, dir)
	free, taken := acceptMkdir(t, o, catalog.RootNodeID, "free"), acceptMkdir(t, o, catalog.RootNodeID, "taken")
	must(t, o.Close())
	if free.PredictedRefusal() != 0 || taken.PredictedRefusal() != catalog.PreconditionFailed {
		t.Errorf("to be answered: %v and %v", free.PredictedRefusal(), taken.PredictedRefusal())
	}
	if _, err := o.EnqueueNewWrite(free.Write, catalog.LatestFormatLevel, 0, false); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	if again := openTestOutbox(t, dir).PendingWrites(); len(again) != 2 || again[0].RecordOutcomeIfFinal(catalog.PreconditionFailed) || !again[1].RecordOutcomeIfFinal(catalog.PreconditionFailed) {
		t.Errorf("after a restart a refusal is not the last word on the second alone: %v", again)
	}
}

func TestOutbox_DropsWriteResolvedDuringPersist(t *testing.T) {
	o := openTestOutbox(t, t.TempDir())
	var all errgroup.Group
	for i := range 100 {
		p := acceptMkdir(t, o, catalog.RootNodeID, fmt.Sprint(i))
		all.Go(p.Persist)
		all.Go(func() error {
			p.Resolve(entry.Result{}, false)
			return nil
		})
	}
	must(t, all.Wait())
	if got := o.Status(); !reflect.DeepEqual(got, Status{}) || o.journal != nil && o.journal.Len() != 0 {
		t.Errorf("%+v, and the journal is not empty", got)
	}
}
