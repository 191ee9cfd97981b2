package raftnode

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// newClosedCircleReader returns a reader whose replica has a closed state, as during a repair. The
// function reopen replaces that replica as replicaLifecycle.replace does.
func newClosedCircleReader(t *testing.T, log *strings.Builder) (c *circleReader, reopen func()) {
	core := &nodeCore{cfg: Config{Logger: slog.New(slog.NewTextHandler(log, nil))}}
	core.replicas.byShard = map[ident.ShardID]*replica{}
	path := filepath.Join(t.TempDir(), "state")
	open := func() *replica {
		store, err := kv.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		rep := &replica{Replica: &replicadir.Replica{Shard: ident.CircleShard, StateStore: store}, core: core, changeCh: make(chan struct{})}
		core.replicas.put(rep)
		return rep
	}
	old := open()
	if err := old.StateStore.Close(); err != nil {
		t.Fatal(err)
	}
	c = &circleReader{cfg: &core.cfg, circleFSM: &core.circleFSM, replicas: &core.replicas, lifetimeCtx: t.Context()}
	return c, func() {
		open()
		old.notifyChanged()
	}
}

func TestViewCircleState_WaitsForReopenedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c, reopen := newClosedCircleReader(t, &log)
		level := make(chan uint64)
		go func() { level <- circlestate.ReadFormatLevel(circlestate.ViewerFunc(c.viewWhenOpen)) }()
		time.Sleep(time.Second)
		reopen()
		if got := <-level; got != 1 {
			t.Errorf("format level = %d, want 1", got)
		}
		if log.Len() > 0 {
			t.Errorf("a quick repair was logged: %s", &log)
		}
	})
}

func TestViewCircleState_WaitsAndWarnsOnceDuringSlowRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c, _ := newClosedCircleReader(t, &log)
		start := time.Now()
		for range 3 {
			_, err := circlestate.ReadChecked(circlestate.ViewerFunc(c.viewWhenOpen), circlestate.View.FormatLevel)
			if !errors.Is(err, kv.ErrClosed) {
				t.Errorf("error = %v, want %v", err, kv.ErrClosed)
			}
		}
		if got := time.Since(start); got != circleReopenTimeout {
			t.Errorf("three reads took %v, want %v", got, circleReopenTimeout)
		}
		if got := strings.Count(log.String(), "cannot read the circle state"); got != 1 {
			t.Errorf("logged %d warnings, want 1", got)
		}
	})
}

func TestUnconfirmedChunks_FailsWhileCircleStateIsClosed(t *testing.T) {
	c, _ := newClosedCircleReader(t, new(strings.Builder))
	roots := &gcRoots{circleReader: c}
	_, err := roots.unconfirmedChunks(t.Context(), nil)
	if !errors.Is(err, errRootsUnknown) {
		t.Errorf("error = %v, want %v, which keeps all chunks", err, errRootsUnknown)
	}
}
