package update

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"redhen/images/update/bundle"
	"redhen/images/update/releaseindex"
	"redhen/images/update/releasenotes"
	"redhen/provision/testtier/testkit"
)

func withNotes(h *bundle.Header) { h.Notes = "Back up first." }

func newStagingBox(t *testing.T) *testBox {
	return newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() })
}

func TestPreview_ReturnsNotesAndWholeFile(t *testing.T) {
	b, file := newTestBox(t), buildUpdate(t, testKey("us"), withNotes)
	preview, whole, err := b.Preview(iotest.OneByteReader(bytes.NewReader(file)))
	testkit.Must(t, err)
	if preview.Notes != "Back up first." || preview.ReleaseName != "0.2" || !bytes.Equal(testkit.Value(io.ReadAll(whole)), file) {
		t.Errorf("got %+v, or another file", preview)
	}
}

func TestPreview_ShowsNoNotesOfRefusedFile(t *testing.T) {
	for want, file := range map[error][]byte{
		bundle.ErrBadSignature: buildUpdate(t, testKey("them"), withNotes),
		ErrOlderRelease:        buildUpdate(t, testKey("us"), withNotes, func(h *bundle.Header) { h.ReleaseNumber = 9 }),
	} {
		if preview, _, err := newTestBox(t).Preview(bytes.NewReader(file)); !errors.Is(err, want) || preview.Notes != "" {
			t.Errorf("got %+v, %v; want %v", preview, err, want)
		}
	}
}

func TestInstallStaged_InstallsOnlyShownReleaseAndOffersIt(t *testing.T) {
	b, file := newStagingBox(t), buildUpdate(t, testKey("us"), withNotes)
	testkit.Must(t, b.Stage(t.Context(), bytes.NewReader(file)))
	if _, err := b.InstallStaged(t.Context(), 12); !errors.Is(err, ErrUnexpectedRelease) || b.isRestartPending.Load() {
		t.Fatalf("another release: %v", err)
	}
	if _, err := b.InstallStaged(t.Context(), 11); err != nil || !b.isRestartPending.Load() || !strings.HasPrefix(b.readFile("root.b"), "new root") {
		t.Fatalf("the shown release: %v", err)
	}
	b.cfg.RunningRelease.ReleaseNumber = 11 // simulates the restart
	if offer, ok := b.CurrentReleaseOffer(); !ok || offer.UpdateFileSize != int64(len(file)) {
		t.Errorf("the box offers %+v", offer)
	}
}

func TestStage_KeepsNothingOfBrokenUpload(t *testing.T) {
	b := newStagingBox(t)
	err := b.Stage(t.Context(), io.MultiReader(strings.NewReader("a part"), iotest.ErrReader(io.ErrUnexpectedEOF)))
	left := testkit.Value(os.ReadDir(b.cfg.UpdateFileDir))
	if err == nil || errors.Is(err, ErrNotStaged) || len(left) > 0 {
		t.Errorf("got %v and the files %v", err, left)
	}
}

func TestStage_AbandonedFileIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStagingBox(t)
		testkit.Must(t, b.Stage(t.Context(), strings.NewReader("an update")))
		path := filepath.Join(b.cfg.UpdateFileDir, stagedFileName)
		testkit.Must(t, os.Chtimes(path, time.Now(), time.Now())) // the simulated time
		b.runFor(55*time.Minute, AutoUpdateConfig{})
		testkit.Value(os.Stat(path))
		b.runFor(20*time.Minute, AutoUpdateConfig{})
		if _, err := b.InstallStaged(t.Context(), 11); !errors.Is(err, ErrNotStaged) {
			t.Errorf("got %v", err)
		}
	})
}

func TestStage_PollForAbandonedFileRefusesNoUpdate(t *testing.T) {
	b := newStagingBox(t)
	var poller sync.WaitGroup
	t.Cleanup(poller.Wait)
	poller.Go(func() {
		for t.Context().Err() == nil {
			b.removeAbandonedUpload()
		}
	})
	for range 20_000 {
		if _, err := b.InstallStaged(t.Context(), 11); !errors.Is(err, ErrNotStaged) {
			t.Fatalf("got %v", err)
		}
	}
}

func TestCheck_KeepsLongestNotesUntilNextRelease(t *testing.T) {
	b, server := newBoxWithIndex(t)
	for i, notes := range []string{strings.Repeat("<", releasenotes.MaxSize), ""} {
		server.publish(t, "us", func(x *releaseindex.Index) { x.ReleaseNumber, x.Notes = uint64(11+i), notes })
		testkit.Must(t, b.Check(t.Context()))
		if got := b.CheckState().LatestNotes; got != notes {
			t.Errorf("got %d bytes, want %d", len(got), len(notes))
		}
	}
}
