package appliancetest

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing/synctest"

	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// StateSnapshot records the state of a box at one moment, so that a test can compare it with the
// state at another.
type StateSnapshot struct {
	CircleStateLines []string          // the committed circle state on this box, as lines of text
	FileChecksums    map[string]string // length and checksum, by path in the state directory
}

// TakeSnapshot returns the current state of the box. It omits the backup copies of state files and
// the file that stores the addresses of other boxes.
func (b *Box) TakeSnapshot() StateSnapshot {
	b.env.T.Helper()
	synctest.Wait() // ensures that no file is half-written
	s := StateSnapshot{FileChecksums: map[string]string{}}
	circlestate.Inspect(b.RaftNode(), func(v circlestate.View) {
		s.CircleStateLines = describeCircleState(v)
	})
	err := filepath.WalkDir(b.StateDir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || d.Name() == statedir.PeerAddressesFile || strings.HasSuffix(path, statedir.SuffixNew) {
			return err
		}
		s.FileChecksums[strings.TrimPrefix(path, b.StateDir+"/")], err = fileChecksum(path)
		return err
	})
	if err != nil {
		b.env.T.Fatal(err)
	}
	return s
}

func fileChecksum(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli)) // a CRC is enough without an attacker, and fast for large logs
	n, err := io.Copy(sum, f)
	return fmt.Sprintf("%d %x", n, sum.Sum32()), err
}

func describeCircleState(v circlestate.View) (lines []string) {
	add := func(label string, value any) { lines = append(lines, fmt.Sprintf("%s %+v", label, value)) }
	add("roster", v.Roster().HeadHash())
	for _, a := range v.Accounts() {
		add("account", a)
	}
	for _, s := range v.Spaces() {
		add("space", s)
	}
	placements := maps.Collect(v.Placements())
	for _, shard := range slices.Sorted(maps.Keys(placements)) {
		add("placement", placements[shard])
	}
	for _, p := range v.Petitions() {
		add("petition", p)
	}
	for _, i := range v.Invites() {
		add("invite", i)
	}
	for _, e := range v.Events(1000) {
		add("diary", e)
	}
	return lines
}

// ChangesSince returns one line for each part of the state that differs between s and before.
func (s StateSnapshot) ChangesSince(before StateSnapshot) (lines []string) {
	if !slices.Equal(s.CircleStateLines, before.CircleStateLines) {
		lines = append(lines, "the directory")
	}
	names := maps.Clone(before.FileChecksums)
	maps.Copy(names, s.FileChecksums)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if s.FileChecksums[name] != before.FileChecksums[name] {
			lines = append(lines, name)
		}
	}
	return lines
}
