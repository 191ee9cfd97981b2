package runner

import (
	"crypto/rand"
	"errors"
	"os"
	"testing"
	"time"
)

func TestRunDirs_PrunesOnlyOldEndedRuns(t *testing.T) {
	d := runDirs(t.TempDir())
	old, recent, current := rand.Text(), rand.Text(), rand.Text()
	longAgo := time.Now().Add(-retention - time.Hour)
	create := func(id string) error { return errors.Join(d.Begin(id), os.Chtimes(d.path(id), longAgo, longAgo)) }
	if err := errors.Join(create("notes"), create(old), create(recent), d.End(recent, false), create(current), d.Prune()); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{old: false, recent: true, current: true, "notes": true} {
		if _, err := os.Stat(d.path(id)); (err == nil) != want {
			t.Errorf("%s: %v, want kept = %v", id, err, want)
		}
	}
}

func TestRunDirs_KeepsFirstAndLastFailedRun(t *testing.T) {
	d := runDirs(t.TempDir())
	var names []string
	for i := range 5 {
		id, ended := rand.Text(), time.Now().Add(time.Duration(i-5)*time.Hour)
		names = append(names, id+failedSuffix)
		if err := errors.Join(d.Begin(id), d.End(id, true), os.Chtimes(d.path(names[i]), ended, ended), d.Prune()); err != nil {
			t.Fatal(err)
		}
	}
	if kept := d.modTimes(); len(kept) != 2 || kept[names[0]].IsZero() || kept[names[4]].IsZero() {
		t.Errorf("kept %v of %v", kept, names)
	}
}
