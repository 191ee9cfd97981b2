package restore

import (
	"context"
	"log/slog"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
	"redhen/raftnode/storage/kv"
)

// healthyNode is a node that reports no damage.
type healthyNode struct{ *circlestatetest.Node }

func (healthyNode) Status(context.Context) (raftnode.Status, error) { return raftnode.Status{}, nil }

func TestDetector_KeepsSignsOfRestoreUntilCircleStateIsReadable(t *testing.T) {
	node := circlestatetest.New(ident.Key{})
	d := Open(Config{StateDir: t.TempDir(), RaftNode: healthyNode{node}, Logger: slog.New(slog.DiscardHandler)})
	d.stateDirCopied = true

	node.ViewErr = kv.ErrClosed
	d.detectRestore(t.Context())
	if !d.stateDirCopied {
		t.Error("the detector forgot the copy although it could not read the circle state")
	}

	node.ViewErr = circlestate.ErrNoCircle
	d.detectRestore(t.Context())
	if d.stateDirCopied {
		t.Error("a box in no circle still counts as copied")
	}
}
