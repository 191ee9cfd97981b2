//go:build e2e

package upgrade

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// stateSummary summarizes the state file that a box has on disk for a shard.
type stateSummary struct {
	path                string
	appliedIndex, level uint64
	hash                [32]byte
	hasMarker           bool // the space contains the marker file that the test wrote last, and so all earlier writes
}

// stateFilePaths returns the paths of a box's state files, keyed by shard.
func stateFilePaths(b *boxproc.Box) map[string]string {
	all := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(statedir.DataDir(b.StateDir), statedir.ShardsDir, "*-*.db")) // the pattern is valid
	for _, path := range paths {
		shard, _, _ := strings.Cut(filepath.Base(path), "-")
		all[shard] = path
	}
	return all
}

// readStateFile summarizes the state file of a shard (Raft group) by opening a copy of it, because
// the box has the original in use. The test must read the file because the first release does not
// expose the hash of its state. The parameter marker is the name of a file to look for in the
// shard's space.
func (c *testCircle) readStateFile(shard, path, marker string) (stateSummary, error) {
	s, copied := stateSummary{path: path}, filepath.Join(c.dir, "copy.db")
	b, err := os.ReadFile(path)
	if again, _ := os.ReadFile(path); err != nil || !bytes.Equal(b, again) {
		return s, errors.Join(err, errors.New(path+" is being written"))
	}
	must(c.t, os.WriteFile(copied, b, 0o600))
	store, err := kv.Open(copied)
	if err != nil {
		return s, err
	}
	defer store.Close()
	err = store.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		s.appliedIndex, s.hash = applied, kv.HashState(r)
		if shard == ident.CircleShard.String() {
			s.level = new(circlestate.StateMachine).View(r).FormatLevel()
			return nil
		}
		v := catalog.View{Reader: r}
		_, s.hasMarker = v.Lookup(catalog.RootNodeID, marker)
		s.level = v.FormatLevel()
		return nil
	})
	return s, err
}

// checkReplicasIdentical pauses the workload until all replicas of each shard are at the same
// index, contain every write, and have the given format level. Replicas at the same index must have
// identical content.
func (w *workload) checkReplicasIdentical(level uint64, boxes ...*boxproc.Box) {
	c, marker := w.circle, rand.Text()
	c.t.Helper()
	w.roundLock.Lock()
	defer w.roundLock.Unlock()
	for owner := range w.stopFuncs {
		c.writeFiles(c.newDAVClient(0, owner), marker)
	}
	c.retryUntilOK(func() error {
		seen, marked, pairs := map[string]stateSummary{}, map[string]bool{}, 0
		for _, b := range boxes {
			if _, err := maintenance.Scrub.Call(c.t.Context(), b.Client, api.None{}, func(maintenance.ScrubProgress) {}); err != nil { // a scrub flushes the state files, which might otherwise stay outdated on disk for minutes
				return err
			}
			for shard, path := range stateFilePaths(b) {
				s, err := c.readStateFile(shard, path, marker)
				other, hasOther := seen[shard]
				level := level
				if shard != ident.CircleShard.String() {
					level = catalog.LevelForCircle(level) // spaces may stay at a lower format level than the circle, since not every level changes their format
				}
				switch {
				case err != nil:
					return err
				case hasOther && s.appliedIndex == other.appliedIndex && s.hash != other.hash:
					c.t.Fatalf("replicas have parted, at index %d: %s and %s", s.appliedIndex, s.path, other.path)
				case s.level != level || hasOther && s.appliedIndex != other.appliedIndex:
					return fmt.Errorf("%s: level %d at index %d; want %d, and %d as %s", path, s.level, s.appliedIndex, level, other.appliedIndex, other.path)
				case hasOther:
					pairs++
				}
				if seen[shard] = s; s.hasMarker {
					marked[shard] = true
				}
			}
		}
		if len(marked) != len(w.stopFuncs) || pairs < 2 {
			return fmt.Errorf("%d spaces have the last write, and %d pairs were compared", len(marked), pairs)
		}
		c.t.Logf("level %d: %d pairs of states have the same bytes", level, pairs)
		return nil
	})
}
