package audit

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/appliance/account/vault"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// After a power cut, a box delivers its records before it has applied its log again.
func TestDeliver_KeepsRecordOfUnknownAccount(t *testing.T) {
	now := time.Now()
	l := Open(Config{
		RaftNode: circlestatetest.New(identtest.Key(1)), FilePath: filepath.Join(t.TempDir(), "outbox"),
		Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler),
	})
	r := record{User: "ben", Notice: Notice{Kind: FilesRead, Last: now}, NeedsStore: true, NeedsEvent: true, NeedsMail: true}
	l.outbox["ben/files"] = r
	if got := l.deliver(t.Context(), "ben/files", r); !got.NeedsStore || !got.NeedsEvent || !got.NeedsMail {
		t.Errorf("a new record was dropped: %+v", got)
	}
	now = now.Add(maxAge)
	if got := l.deliver(t.Context(), "ben/files", r); got.isPending() {
		t.Errorf("an old record is kept forever: %+v", got)
	}
}

// interruptedNode calls a function once, right after the next read of the circle state.
type interruptedNode struct {
	*circlestatetest.Node
	afterRead func()
}

func (n *interruptedNode) ViewCircleState(fn func(circlestate.View) error) error {
	err := n.Node.ViewCircleState(fn)
	if interrupt := n.afterRead; interrupt != nil {
		n.afterRead = nil
		interrupt()
	}
	return err
}

func TestNotices_IncludeRecordThatIsDeliveredMeanwhile(t *testing.T) {
	node := &interruptedNode{Node: circlestatetest.New(identtest.Key(1))}
	anna := circlestate.Account{ID: "0000000000000001", LoginName: "anna", KeeperKey: identtest.Key(101).Public(), PersonalSpace: 7}
	node.Add(t, circlestatetest.Member{Key: node.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: anna})
	values, err := vault.New(vault.Config{BoxKey: node.Key, RaftNode: node})
	testkit.Must(t, err)
	l := Open(Config{
		Box: node.Key.BoxID(), RaftNode: node, Vault: values, FilePath: filepath.Join(t.TempDir(), "outbox"),
		Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	deliverAll := func() {
		for key, r := range l.records() {
			r.NeedsMail = false
			if after := l.deliver(t.Context(), key, r); after.isPending() {
				t.Errorf("the record was not delivered: %+v", after)
			}
		}
	}
	l.Record(anna.ID, FilesRead, "")
	deliverAll()
	testkit.Must(t, l.Dismiss(t.Context(), anna.ID, time.Now()))

	l.Record(anna.ID, SpaceRead, "Holiday")
	node.afterRead = deliverAll
	notices, err := l.Notices(anna.ID)
	testkit.Must(t, err)
	if !slices.ContainsFunc(notices, func(n Notice) bool { return n.Kind == SpaceRead && !n.IsDismissed }) {
		t.Errorf("the new notice is missing: %+v", notices)
	}
}

func TestIsRedundant_KeepsEveryLostDeviceInAFullLog(t *testing.T) {
	event := func(kind Kind, since string) circlestate.Event {
		return circlestate.Event{Type: EventPrefix + string(kind), Attrs: map[string]string{"name": "robin", "box": "mill", "since": since}}
	}
	l := &Log{cfg: Config{Now: time.Now}}
	full := append(slices.Repeat([]circlestate.Event{event(AppPassword, "1")}, MaxEvents), event(LostDevice, "1"))
	if l.isRedundant(event(LostDevice, "2"), LostDevice, full) {
		t.Error("another lost device is not logged")
	}
	if !l.isRedundant(event(LostDevice, "1"), LostDevice, full) {
		t.Error("the same lost device is logged twice")
	}
	if !l.isRedundant(event(AppPassword, "2"), AppPassword, full) {
		t.Error("other events are not limited")
	}
}
