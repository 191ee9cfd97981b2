package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// Remains says how much of a circle is on the disk of a box.
type Remains int

// What can be there.
const (
	OfNothing  Remains = iota
	OfFounding         // the founder's replica, in which no circle was begun
	OfJoining          // a replica that never got its first state
	OfCircle           // anything more
)

// RemainsIn looks at a state directory on which no Node is open. It changes nothing.
func RemainsIn(dir string, log *raftlog.Log, chunks *chunk.Store) (Remains, error) {
	// mutant: take a box with chunks for new
	for range chunks.All() {
		return OfCircle, nil
	}
	journals, err := filesOfShards(filepath.Join(dir, statedir.Journals))
	if err != nil || len(journals) > 0 || hasLogged(log) {
		return OfCircle, err
	}
	dir = filepath.Join(dir, statedir.Shards)
	names, err := filesOfShards(dir)
	switch {
	case err != nil || slices.ContainsFunc(names, comesLater):
		return OfCircle, err
	case len(names) == 0:
		return OfNothing, nil
	}
	for _, name := range names {
		if _, id, ok := replicadir.ParseName(name); ok {
			return remainsOf(filepath.Join(dir, name), id), nil
		}
	}
	return OfCircle, nil
}

// filesOfShards lists the whole files in a folder that bear the name of a shard.
func filesOfShards(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("look for a circle: %w", err)
	}
	for _, f := range files {
		name := f.Name()
		_, err := ident.ParseShardID(name[:max(0, strings.IndexAny(name, "-."))])
		if err == nil && !strings.HasSuffix(name, statedir.DotNew) {
			names = append(names, name)
		}
	}
	return names, nil
}

// comesLater reports whether a file of a shard is none of those that founding and joining begin with.
func comesLater(name string) bool {
	return !strings.HasPrefix(name, ident.CircleShard.String()) ||
		slices.ContainsFunc([]string{statedir.DotDamaged, statedir.DotLost, statedir.DotBranch}, func(dot string) bool { return strings.Contains(name, dot) })
}

// hasLogged reports whether a log has, or had, more than the elections of a box that is about to found a circle.
func hasLogged(log *raftlog.Log) bool {
	return slices.ContainsFunc(log.Shards(), func(shard ident.ShardID) bool {
		s := log.Shard(shard)
		first, err := s.FirstIndex()
		last, err2 := s.LastIndex()
		if shard != ident.CircleShard || errors.Join(err, err2) != nil || first > 2 {
			return true
		}
		if last < first {
			return false
		}
		entries, err := s.Entries(first, last+1, math.MaxUint64)
		return err != nil || slices.ContainsFunc(entries, func(e *pb.Entry) bool { return len(e.GetData()) > 0 })
	})
}

// remainsOf judges the state of the circle's shard where nothing else is there.
func remainsOf(path string, id ident.ReplicaID) Remains {
	founded := false
	err := peek(path, func(r kv.Reader) error {
		v := new(circlestate.Machine).View(r)
		founded = v.Roster() != nil
		return v.Err()
	})
	switch {
	case err != nil || founded:
		return OfCircle
	case id == Founder:
		return OfFounding
	}
	return OfJoining
}

// peek reads a state file that nobody has open.
func peek(path string, fn func(kv.Reader) error) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(state.View(fn), state.Close())
}

// Owners yields, for each state in a state directory that can tell, the box whose replica it is; the
// circle's first. No Node may be open on the directory.
func Owners(dir string) iter.Seq[ident.BoxID] {
	dir = filepath.Join(dir, statedir.Shards)
	return func(yield func(ident.BoxID) bool) {
		names, _ := filesOfShards(dir) // what cannot be read tells nothing
		for _, name := range names {
			_, id, ok := replicadir.ParseName(name)
			if !ok {
				continue
			}
			var m confstate.Set
			err := peek(filepath.Join(dir, name), func(r kv.Reader) (err error) {
				m, err = confstate.Read(r)
				return err
			})
			if err == nil && m.Boxes[id] != "" && !yield(m.Boxes[id]) {
				return
			}
		}
	}
}

// Founder is the number of the replica that a circle begins with.
const Founder ident.ReplicaID = 1
