package reset

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/statedir"
)

func TestFinishPendingArchive_IgnoresRegularFile(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, ArchiveStagingDir), nil, 0o600), os.Mkdir(filepath.Join(dir, statedir.ChunksDir), 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := finishPendingArchivingReset(dir, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
}

func TestFinishPendingReset_DoesNotGlobDirectoryName(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "box[1]")
	own, other := filepath.Join(dir, statedir.ChunksDir), filepath.Join(top, "box1", statedir.ChunksDir)
	if err := errors.Join(os.MkdirAll(own, 0o700), os.MkdirAll(other, 0o700), os.WriteFile(filepath.Join(dir, statedir.PendingResetFile), []byte(resetMarkerText), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := finishPendingReset(dir, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(top + "/*/" + statedir.ChunksDir); len(left) != 1 || left[0] != other {
		t.Errorf("left: %q, want %s", left, other)
	}
}
