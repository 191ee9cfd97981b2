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

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// state is what a box has of a shard on its disk.
type state struct {
	path         string
	index, level uint64
	hash         [32]byte
	marked       bool // it has the file that was written last
}

// stateFiles returns the paths of a box's states, by shard.
func stateFiles(b *boxproc.Box) map[string]string {
	all := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(b.Dir, "shards", "*-*.db")) // the pattern is good
	for _, path := range paths {
		shard, _, _ := strings.Cut(filepath.Base(path), "-")
		all[shard] = path
	}
	return all
}

// readState reads a copy of a state that is in use: the first release tells nobody its hash.
func (c *circle) readState(shard, path, mark string) (state, error) {
	s, copied := state{path: path}, filepath.Join(c.dir, "copy.db")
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
	err = store.ViewAt(func(r kv.Reader, applied uint64) error {
		s.index, s.hash = applied, kv.Hash(r)
		if shard == ident.CircleShard.String() {
			s.level = new(circlestate.Machine).View(r).Level()
			return nil
		}
		v := catalog.View{Reader: r}
		_, s.marked = v.Lookup(catalog.Root, mark)
		s.level = v.Level()
		return nil
	})
	return s, err
}

// alike holds the load until all states of each shard are at one index, behind all that was
// written, and have a level. Those that are at one index must have the same bytes.
func (l *load) alike(level uint64, boxes ...*boxproc.Box) {
	c, mark := l.c, rand.Text()
	c.t.Helper()
	l.playing.Lock()
	defer l.playing.Unlock()
	for whose := range l.ends {
		c.writes(c.door(0, whose), mark)
	}
	c.soon(func() error {
		seen, marked, pairs := map[string]state{}, map[string]bool{}, 0
		for _, b := range boxes {
			if _, err := b.Scrub(c.t.Context(), func(api.Scrubbing) {}); err != nil { // else a state may rest for minutes
				return err
			}
			for shard, path := range stateFiles(b) {
				s, err := c.readState(shard, path, mark)
				other, second := seen[shard]
				level := level
				if shard != ident.CircleShard.String() {
					level = min(level, catalog.Level) // not every level changes the format of spaces
				}
				switch {
				case err != nil:
					return err
				case second && s.index == other.index && s.hash != other.hash:
					c.t.Fatalf("replicas have parted, at index %d: %s and %s", s.index, s.path, other.path)
				case s.level != level || second && s.index != other.index:
					return fmt.Errorf("%s: level %d at index %d; want %d, and %d as %s", path, s.level, s.index, level, other.index, other.path)
				case second:
					pairs++
				}
				if seen[shard] = s; s.marked {
					marked[shard] = true
				}
			}
		}
		if len(marked) != len(l.ends) || pairs < 2 {
			return fmt.Errorf("%d spaces have the last write, and %d pairs were compared", len(marked), pairs)
		}
		c.t.Logf("level %d: %d pairs of states have the same bytes", level, pairs)
		return nil
	})
}
