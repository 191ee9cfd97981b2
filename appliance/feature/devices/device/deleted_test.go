package device

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// rewoundSpace has deletedPhoto in its trash, where a rewind or the user has put it.
type rewoundSpace struct {
	slowSpace
	item catalog.TrashEntry
}

func (s *rewoundSpace) ListTrash(context.Context, string, int) ([]catalog.TrashEntry, error) {
	return []catalog.TrashEntry{s.item}, nil
}

func (s *rewoundSpace) RewoundFiles(context.Context) ([]catalog.RewoundFile, error) {
	return []catalog.RewoundFile{{Path: "/a.jpg", Content: deletedPhoto.Fingerprint(), IsRemoved: true}}, nil
}

func TestWasDeleted_IgnoresWhatARewindRemoved(t *testing.T) {
	sp := &rewoundSpace{item: catalog.TrashEntry{Entry: catalog.Entry{Name: "a.jpg"}, RemovedAt: 1, IsRewound: true}}
	tracker := New(Config{Vault: emptyVault{}, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		OpenSpace: func(ident.ShardID) Space { return sp }})
	if tracker.wasDeleted(t.Context(), "ada", 1, deletedPhoto) || len(tracker.deletedHashes("ada")) > 0 {
		t.Error("the photo counts as deleted")
	}
	tracker.add("ada", accountRecord{}, hashOf(deletedPhoto.Fingerprint())) // as a box with older software does
	if tracker.wasDeleted(t.Context(), "ada", 1, deletedPhoto) {
		t.Error("the photo counts as deleted because of an older box")
	}
	sp.item.RemovedAt, sp.item.IsRewound = 2, false
	if !tracker.wasDeleted(t.Context(), "ada", 1, deletedPhoto) {
		t.Error("the user's own deletion does not count")
	}
}
