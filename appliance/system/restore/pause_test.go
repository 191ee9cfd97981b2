package restore

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// pauseRefusingNode fails to change shares while err is set.
type pauseRefusingNode struct {
	healthyNode
	err error
}

func (n *pauseRefusingNode) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if c.SetShareMembers != nil && n.err != nil {
		return circlestate.Outcome{}, n.err
	}
	return n.healthyNode.ProposeCommand(ctx, c)
}

// newCircleWithLibrary returns a circle in which Ada shares her photos with Ben.
func newCircleWithLibrary(t *testing.T) *circlestatetest.Node {
	node := circlestatetest.New(identtest.Key(1))
	ada := circlestate.Account{ID: "00000000000000a1", LoginName: "ada", KeeperKey: identtest.Key(3).Public(), PersonalSpace: 100}
	ben := circlestate.Account{ID: "00000000000000b1", LoginName: "ben", KeeperKey: identtest.Key(4).Public()}
	node.Add(t, circlestatetest.Member{Key: identtest.Key(1), BoxName: "mill", HouseName: "Mill Lane", Keeper: ada})
	node.Add(t, circlestatetest.Member{Key: identtest.Key(2), BoxName: "oak", HouseName: "Oak Street", Keeper: ben})
	settings := circlestate.BoxSettings{SupportedLevel: circlestate.LibraryFoldersMinFormatLevel}
	for i := range 2 {
		node.Peer(identtest.Key(1+i)).MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
	}
	members := []circlestate.ShareMember{{Account: ben.ID, Permission: circlestate.PermissionView}}
	node.MustApply(t, circlestate.Command{SetShareMembers: &circlestate.SetShareMembers{Space: ada.PersonalSpace, Members: members}})
	return node
}

func TestDetector_RecordsARestoreAlthoughThePauseFails(t *testing.T) {
	node := &pauseRefusingNode{healthyNode{newCircleWithLibrary(t)}, errors.New("refused")}
	d := Open(Config{StateDir: t.TempDir(), RaftNode: node, Logger: slog.New(slog.DiscardHandler)})
	if err := d.MarkRestored(t.Context()); !errors.Is(err, node.err) {
		t.Fatalf("got %v, want the error of the pause", err)
	}
	recorded := committedRecord(node.View())
	if recorded.Token == "" {
		t.Fatal("the other boxes do not learn of the restore")
	}

	node.err = nil
	testkit.Must(t, d.commitPendingToken(t.Context()))
	if folders := node.View().Libraries()[0].Member.Folders; folders == nil || !folders.IsPaused {
		t.Errorf("the pause was not repeated: %+v", folders)
	}
	if again := committedRecord(node.View()); again.Token != recorded.Token || again.RestoredAt != recorded.RestoredAt {
		t.Errorf("the restore was %+v, and is now %+v", recorded, again)
	}
}
