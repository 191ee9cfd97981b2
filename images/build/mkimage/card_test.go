package main

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/images/build/debian"
	"redhen/images/layout"
	"redhen/provision/testtier/testkit"
)

// newCardOptions returns the options of make card for a new user, whose source code has no history.
func newCardOptions(t *testing.T) options {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Setenv("SUDO_USER", "")
	o := testkit.Value(parseFlags(t.Context(), []string{"-card", "-boards", ""}, io.Discard))
	o.ModuleDir = t.TempDir()
	return o
}

func TestNewCard_SecondRunUpdatesBoxesOfTheFirst(t *testing.T) {
	o := newCardOptions(t)
	keyPath := filepath.Join(testkit.Value(configDir()), ownKeyFileName)
	begin := uint64(time.Now().Unix())
	first, note, err := o.newCard(t.Context())
	testkit.Must(t, err)
	if first.Board != layout.ARM64 || first.WithUpdateFile || first.ReleaseNumber < begin || !strings.Contains(note, "Created your signing key, "+keyPath) {
		t.Errorf("first run: %s, number %d, update file: %t, note %q", first.Board, first.ReleaseNumber, first.WithUpdateFile, note)
	}
	if mode := testkit.Value(os.Stat(keyPath)).Mode(); mode != 0o600 {
		t.Errorf("the key has the mode %v", mode)
	}
	second, _, err := o.newCard(t.Context())
	testkit.Must(t, err)
	if !second.SigningKey.Equal(first.SigningKey) || !second.WithUpdateFile || second.ReleaseNumber <= first.ReleaseNumber {
		t.Errorf("second run: number %d after %d, update file: %t", second.ReleaseNumber, first.ReleaseNumber, second.WithUpdateFile)
	}
}

func TestLoadOrCreateKey_NeverOverwrites(t *testing.T) {
	dir := t.TempDir()
	damaged := filepath.Join(dir, "damaged")
	link := filepath.Join(dir, "link")
	testkit.Must(t, os.WriteFile(damaged, []byte("-----BEGIN PRIV"), 0o600))
	testkit.Must(t, os.Symlink(filepath.Join(dir, "unplugged"), link))
	for _, path := range []string{damaged, link} {
		if _, _, err := loadOrCreateKey(path); err == nil || !strings.Contains(err.Error(), "Restore "+path) {
			t.Errorf("%s: got %v", path, err)
		}
	}
	if got := testkit.Value(os.ReadFile(damaged)); string(got) != "-----BEGIN PRIV" || len(testkit.Value(os.ReadDir(dir))) != 2 {
		t.Error("a key was written")
	}
}

func TestCardBuild_NextNumberIsAcceptedByEarlierBoxes(t *testing.T) {
	now := time.Unix(900, 0)
	for _, c := range []struct {
		name             string
		last, build      cardBuild
		commitTime, want uint64
	}{
		{"first build", cardBuild{}, cardBuild{Commit: "a"}, 100, 100},
		{"after git pull", cardBuild{Number: 100, Commit: "a"}, cardBuild{Commit: "b"}, 200, 200},
		{"same commit", cardBuild{Number: 500, Commit: "a"}, cardBuild{Commit: "a"}, 100, 500},
		{"same commit with a spare key", cardBuild{Number: 100, Commit: "a"}, cardBuild{Commit: "a", Trust: "k"}, 100, 900},
		{"pulled commit is older than the last build", cardBuild{Number: 500}, cardBuild{Commit: "b"}, 200, 900},
		{"no git", cardBuild{Number: 500}, cardBuild{}, 0, 900},
		{"clock was set back", cardBuild{Number: 950}, cardBuild{}, 0, 951},
	} {
		if got := c.last.next(c.build, c.commitTime, now); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestRun_RefusesCardMistakesBeforeBuilding(t *testing.T) {
	newCardOptions(t)
	for want, args := range map[string][]string{
		"only one":                   {"-boards", "box-arm64 vm-amd64"},
		"/dev/nocard does not exist": {"-device", "/dev/nocard"},
		"no such file":               {"-key", "/no/such/key"},
	} {
		err := run(t.Context(), append(args, "-card", "-out", t.TempDir()), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
}

// The texts are those of the go command and of gok, as runCommand passes them on.
func TestExplain_GivesOneSentenceForEverydayCauses(t *testing.T) {
	dir := t.TempDir()
	full := &fs.PathError{Op: "write", Path: dir + "/removed/root", Err: syscall.ENOSPC}
	for _, c := range []struct {
		err  error
		want string
	}{
		{errors.Join(full, errors.New("close failed")), "the disk with " + dir + " is full; "},
		{errors.New("gok: go: exit status 1: compile: writing output: write $WORK/b1/_pkg_.a: no space left on device"), "the disk is full; "},
		{errors.New(`gok: go: exit status 1: a@v1: Get "https://proxy.example/a/@v/v1.zip": dial tcp: no such host`), "some Go modules cannot be"},
		{errors.New("gok: go: exit status 1: SECURITY ERROR / This download does NOT match"), "a downloaded Go module does not match"},
		{errors.New("something else"), "something else"},
	} {
		if got := explain(t.Context(), c.err).Error(); !strings.HasPrefix(got, c.want) || strings.Contains(got, "\n") {
			t.Errorf("%v: got %q, want %q", c.err, got, c.want)
		}
	}
}

// outdatedByBoard is a pinChecker with fixed results. It never answers for other boards.
type outdatedByBoard map[layout.Board][]debian.OutdatedPin

func (o outdatedByBoard) OutdatedPins(ctx context.Context, b layout.Board) ([]debian.OutdatedPin, error) {
	if pins, ok := o[b]; ok {
		return pins, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOutdatedPin_WarnsForCardAndStopsOnlyItsRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pins := outdatedByBoard{
			layout.ARM64: nil,
			layout.AMD64: {{Pin: debian.Pin{Name: "linux-image-amd64"}}, {Pin: debian.Pin{Name: "libc6"}}},
		}
		testkit.Must(t, checkPinsUpToDate(t.Context(), pins, []layout.Board{layout.ARM64}))
		err := checkPinsUpToDate(t.Context(), pins, []layout.Board{layout.ARM64, layout.AMD64})
		if err == nil || !strings.Contains(err.Error(), "linux-image-amd64") {
			t.Errorf("a release with an outdated kernel: %v", err)
		}
		for board, want := range map[layout.Board]string{layout.AMD64: "for linux-image-amd64, libc6.", layout.UEFIARM64: "not checked"} {
			if got := pinWarning(t.Context(), pins, board); !strings.Contains(got, want) || strings.Count(got, "\n") != 1 {
				t.Errorf("%s: got %q, want one line with %q", board, got, want)
			}
		}
		if got := pinWarning(t.Context(), pins, layout.ARM64); got != "" {
			t.Errorf("current pins give %q", got)
		}
	})
}
