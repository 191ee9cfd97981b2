package audit

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident/identtest"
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
