package main

import (
	"testing"
	"time"

	"redhen/appliance/feature/backups/backupapi"
)

// TestPrintBackupFetch_SaysWhatArrivedBesideAFailure checks that the user learns where a partial copy is.
func TestPrintBackupFetch_SaysWhatArrivedBesideAFailure(t *testing.T) {
	const (
		failure = "The file list in this backup is damaged."
		copied  = "Copied 2 files from the backup of 2026-12-28 14:30 to /Copy."
		missing = "Damaged or missing in this backup (1):\n  /a.jpg"
	)
	for name, c := range map[string]struct {
		files   int
		missing []string
		failure string
		want    string
	}{
		"nothing arrived":     {0, nil, failure, failure},
		"files arrived":       {2, nil, failure, copied + "\n" + failure},
		"one file is missing": {2, []string{"/a.jpg"}, "", copied + "\n" + missing},
		"both":                {2, []string{"/a.jpg"}, failure, copied + "\n" + failure + "\n" + missing},
	} {
		err := new(app).printBackupFetch(backupapi.BackupFetch{
			BackupTime: time.Date(2026, 12, 28, 14, 30, 0, 0, time.Local), Folder: "/Copy",
			Files: c.files, MissingCount: len(c.missing), Missing: c.missing, Failure: c.failure,
		})
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
