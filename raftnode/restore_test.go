package raftnode_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

// corruptStateAndBackup overwrites the first n bytes of every occurrence of text, both in the
// space's state file and in its backup copy.
func (f *corruptionFixture) corruptStateAndBackup(text []byte, n int) {
	f.Helper()
	f.corruptText(f.statePath(f.space), text, n)
	f.corruptText(f.statePath(f.space)+statedir.SuffixStateBackup, text, n)
}

// blockFileCreation prevents the file at path from being created, as a full disk would, until the
// returned function is called.
func (f *corruptionFixture) blockFileCreation(path string) (unblock func()) {
	f.must(os.MkdirAll(filepath.Join(path+statedir.SuffixNew, "in the way"), 0o700))
	return func() { f.must(os.RemoveAll(path + statedir.SuffixNew)) }
}

func TestRestore_DirectoryNameWithGlobCharacters(t *testing.T) {
	cfg := shortLogConfig
	cfg.Dir = filepath.Join(t.TempDir(), "disk [2]")
	withCorruptionFixture(t, cfg, 1, func(r *corruptionFixture) {
		r.compactLogOnDisk()
		want := r.stateHashes()
		r.box.Stop()
		r.corruptText(r.statePath(r.space), noteContent(3), 1)
		r.must(errors.Join(os.Remove(r.statePath(r.space)+statedir.SuffixStateBackup), r.box.Start()))
		r.checkFullyRepaired(want)
	})
}

// TestRestore_ResumesFromQuarantinedState simulates a power cut just after a corrupt state was
// quarantined. Only the quarantined file shows how many entries the log is missing.
func TestRestore_ResumesFromQuarantinedState(t *testing.T) {
	withCorruptionFixture(t, shortLogConfig, 1, func(r *corruptionFixture) {
		r.box.Stop()
		restoreDisk, err := r.box.SnapshotDisk()
		r.must(errors.Join(err, r.box.Start()))
		r.changeBothStates(2)
		r.box.Stop()
		path := r.statePath(r.space)
		r.corruptText(path, noteContent(3), 1)
		newest := r.readFile(path)
		r.must(errors.Join(restoreDisk(), os.Remove(path), os.WriteFile(statedir.QuarantinePath(path, time.Now()), newest, 0o600), r.box.Start()))
		r.checkServesAllFiles()
	})
}

func TestRestore_ResumesWhenDiskIsWritable(t *testing.T) {
	testtier.LongOnly(t)
	for _, blocked := range []string{"", statedir.SuffixLogReset} {
		t.Run("state"+blocked, func(t *testing.T) {
			withCorruptionFixture(t, shortLogConfig, 2, func(r *corruptionFixture) {
				r.compactLogOnDisk()
				unblock := r.blockFileCreation(r.statePath(r.space) + blocked)
				r.corruptStateAndBackup(noteContent(3), 5)
				r.runScrub()
				time.Sleep(10 * time.Second)
				unblock()
				r.reconnectAndCheck()
				r.checkFullyRepaired(r.stateHashes())
			})
		})
	}
}

func TestRestore_DoesNotBlockOtherShards(t *testing.T) {
	cfg := shortLogConfig
	cfg.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.String() == "state file damaged" {
			time.Sleep(time.Minute) // simulates a large state on a slow SD card
		}
		return a
	}}))
	withCorruptionFixture(t, cfg, 1, func(r *corruptionFixture) {
		r.corruptText(r.statePath(r.space), noteContent(3), 5)
		go r.box.ReadFile(r.ctx, r.space, "n3")
		time.Sleep(time.Second)
		soon, end := context.WithTimeout(r.ctx, 5*time.Second)
		defer end()
		_, err := r.box.Node.ProposeCommand(soon, circlestate.Command{LogEvent: &circlestate.Event{Type: "worked"}})
		time.Sleep(time.Minute)
		r.must(err)
		r.checkFullyRepaired(r.stateHashes())
	})
}

func TestRestore_CombinesSalvagedStatesOfAllHouses(t *testing.T) {
	testtier.LongOnly(t)
	for name, tc := range map[string]struct {
		atB  func(b *corruptionFixture)
		lost []string
	}{
		"another record": {atB: func(b *corruptionFixture) { b.corruptStateAndBackup(noteContent(4), 5) }},
		"the same record": {func(b *corruptionFixture) {
			b.corruptStateAndBackup(noteContent(3), 5)
			b.corruptStateAndBackup(noteContent(4), 5)
		}, []string{"n3"}},
		"the log": {atB: func(b *corruptionFixture) { b.must(b.box.DeleteRaftLog()) }},
	} {
		t.Run(name, func(t *testing.T) {
			withCorruptionFixture(t, shortLogConfig, 2, func(r *corruptionFixture) {
				r.must(r.circle.RaiseFormatLevel(r.ctx, 2))
				r.compactLogOnDisk()
				b := *r
				b.box = r.circle.Box("b")
				r.box.Stop()
				b.box.Stop()
				r.corruptStateAndBackup(noteContent(3), 5)
				tc.atB(&b)
				r.must(errors.Join(r.box.Start(), b.box.Start()))
				r.putNextNote()
				for _, name := range tc.lost {
					delete(r.wantFiles, name)
				}
				r.reconnectAndCheck()
				r.checkServesAllFiles()
				var named []string
				for _, d := range append(r.box.Node.QuarantinedJournals(), b.box.Node.QuarantinedJournals()...) {
					named = append(named, d.LostFileNames...)
				}
				if !slices.Equal(named, tc.lost) {
					r.Errorf("named as lost: %q, want %q", named, tc.lost)
				}
			})
		})
	}
}
