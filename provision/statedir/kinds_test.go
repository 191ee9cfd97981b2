package statedir_test

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"redhen/provision/statedir"
)

func TestKinds_NoPatternShadowsAnother(t *testing.T) {
	names := map[string]bool{}
	for _, want := range statedir.FileKinds() {
		file := strings.NewReplacer("*.new", "members.new", "*", "17", "[0-9a-f]", "c").Replace(want.PathPattern)
		if got, _ := statedir.KindOf(file); got != want || names[want.Name] {
			t.Errorf("%s is a %q; want it to be of the only kind called %q", file, got.Name, want.Name)
		}
		names[want.Name] = true
	}
}

func TestScope_NoDirectoryInBothScopes(t *testing.T) {
	for _, top := range statedir.ScopeCircle.TopLevelPatterns() {
		if slices.Contains(statedir.ScopeMachine.TopLevelPatterns(), top) {
			t.Errorf("%s goes when the box begins anew, and has files of the computer", top)
		}
	}
}

func TestUnknownFiles_ListsUnmatchedPaths(t *testing.T) {
	want := []string{"chunks/xy/1", "notes", "notes.new", "shards/1-2.db.bak"}
	dir := fstest.MapFS{}
	for _, file := range append([]string{"box.key", "seed.toml.new", "chunks/0a/3.new", "raftlog.damaged-5/1.seg", "shards/1-2.db.lost"}, want...) {
		dir[file] = &fstest.MapFile{}
	}
	if got := statedir.UnknownFiles(dir); !slices.Equal(got, want) {
		t.Errorf("strays: %q; want %q", got, want)
	}
}

func TestKindOf_InstalledProgramsSurviveResetAndImportsDoNot(t *testing.T) {
	for file, want := range map[string]statedir.ResetScope{
		"programs/redhen-1790000000":   statedir.ScopeMachine,
		"programs/redhen-1795000000+2": statedir.ScopeMachine,
		"programs/new":                 statedir.ScopeMachine,
		"import-123456":                statedir.ScopeCircle,
	} {
		if k, known := statedir.KindOf(file); !known || k.ResetScope != want {
			t.Errorf("KindOf(%q) = %+v, %v; want a kind with scope %d", file, k, known, want)
		}
	}
}

func TestUnknownFiles_ListsFilesOnTheWrongSideOfEncryption(t *testing.T) {
	want := []string{"box.key", "chunks/1.journal", "encrypted/key-slots", "encrypted/members.new", "encrypted/notes", "encrypted/seed.toml", "tickets.new"}
	dir := fstest.MapFS{}
	for _, file := range append([]string{"encrypted/box.key", "encrypted/tickets.new", "encrypted/former-1/members", "members.new", "clear-key", "chunks/0a/3", "wipe/1"}, want...) {
		dir[file] = &fstest.MapFile{}
	}
	if got := statedir.UnknownFiles(dir); !slices.Equal(got, want) {
		t.Errorf("UnknownFiles = %q; want %q", got, want)
	}
}
