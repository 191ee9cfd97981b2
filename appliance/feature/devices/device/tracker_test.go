package device

import (
	"context"
	"io/fs"
	"log/slog"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

type emptyVault struct{ Vault }

func (emptyVault) Get(string) ([]byte, error) { return nil, fs.ErrNotExist }

// slowSpace has a photo and a folder in its trash. Only another box can read the folder, and too slowly.
type slowSpace struct{ Space }

var deletedPhoto = manifest.Content{Size: 3, Inline: []byte("hen")}

func (slowSpace) ListTrash(context.Context, string, int) ([]catalog.TrashEntry, error) {
	return []catalog.TrashEntry{{Entry: catalog.Entry{Name: "a.jpg"}}, {Entry: catalog.Entry{Name: "Trip", IsDir: true}}}, nil
}

func (slowSpace) TrashedContent(catalog.NodeID) (manifest.Content, bool) { return deletedPhoto, true }

func (slowSpace) TrashedFolderContents(catalog.NodeID) ([]manifest.Fingerprint, bool) {
	return nil, false
}

func (slowSpace) EstimatePurge(ctx context.Context, _ []catalog.NodeID) ([]manifest.Fingerprint, int64, error) {
	<-ctx.Done()
	return nil, 0, ctx.Err()
}

func TestWasDeleted_SlowFolderDelaysOnlyOneUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker, start := New(Config{Vault: emptyVault{}, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
			OpenSpace: func(ident.ShardID) Space { return slowSpace{} }}), time.Now()
		for range 3 {
			if !tracker.wasDeleted(t.Context(), "ada", 1, deletedPhoto) {
				t.Error("the deleted photo is not recognised")
			}
		}
		if took := time.Since(start); took != trashScanTimeout {
			t.Errorf("three uploads waited for %s", took)
		}
	})
}

// Each recorded contact is written to the disks of all boxes.
func TestRecordContact_AlternatingAddressesCauseFewWrites(t *testing.T) {
	now := time.Now()
	tracker := New(Config{Now: func() time.Time { return now }, FormatLevel: func() uint64 { return MinFormatLevel }})
	for i := range 120 {
		tracker.recordContact("ada", "laptop", httptest.NewRequest("GET", []string{"http://mill.local/", "http://192.168.1.20/"}[i%2], nil))
		now = now.Add(30 * time.Second)
	}
	if n := tracker.users["ada"].changeCount; n < 2 || n > 6 {
		t.Errorf("%d changes in an hour", n)
	}
}
