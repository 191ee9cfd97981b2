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

// DiskState describes how much of a circle exists on the disk of a box.
type DiskState int

// The values of [DiskState].
const (
	DiskEmpty            DiskState = iota
	DiskPartialBootstrap           // creating a circle was interrupted; only its first, empty replica exists
	DiskPartialJoin                // joining was interrupted before the replica received the circle state
	DiskHasCircle                  // the disk holds more than an interrupted attempt to create or join a circle leaves behind
)

// InspectStateDir determines the [DiskState] of a state directory, without changing anything. No
// Node may be open on the directory.
func InspectStateDir(dir string, log *raftlog.Log, chunks *chunk.Store) (DiskState, error) {
	// mutant: treat a box that has chunks as new
	for range chunks.All() {
		return DiskHasCircle, nil
	}
	journals, err := listShardFiles(filepath.Join(dir, statedir.JournalsDir))
	if err != nil || len(journals) > 0 || hasLogHistory(log) {
		return DiskHasCircle, err
	}
	dir = filepath.Join(dir, statedir.ShardsDir)
	names, err := listShardFiles(dir)
	switch {
	case err != nil || slices.ContainsFunc(names, isPostBootstrapFile):
		return DiskHasCircle, err
	case len(names) == 0:
		return DiskEmpty, nil
	}
	for _, name := range names {
		if _, id, ok := replicadir.ParseStateFileName(name); ok {
			return inspectCircleState(filepath.Join(dir, name), id), nil
		}
	}
	return DiskHasCircle, nil
}

// listShardFiles lists the files in dir whose names start with a shard ID. It skips temporary
// files.
func listShardFiles(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("look for a circle: %w", err)
	}
	for _, f := range files {
		name := f.Name()
		_, err := ident.ParseShardID(name[:max(0, strings.IndexAny(name, "-."))])
		if err == nil && !strings.HasSuffix(name, statedir.SuffixNew) {
			names = append(names, name)
		}
	}
	return names, nil
}

// isPostBootstrapFile reports whether a shard file is of a kind that does not exist while a box is
// first creating or joining a circle.
func isPostBootstrapFile(name string) bool {
	return !strings.HasPrefix(name, ident.CircleShard.String()) ||
		slices.ContainsFunc([]string{statedir.SuffixQuarantined, statedir.SuffixLogLost, statedir.SuffixBranch}, func(suffix string) bool { return strings.Contains(name, suffix) })
}

// hasLogHistory reports whether the raft log contains, or once contained, real data. Entries
// without data in the circle's own raft group do not count, because leader elections append them
// even while the creation of a circle is unfinished.
func hasLogHistory(log *raftlog.Log) bool {
	return slices.ContainsFunc(log.Shards(), func(shard ident.ShardID) bool {
		s := log.ShardStorage(shard)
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

// inspectCircleState determines the [DiskState] from the state file of the circle shard, when the
// disk holds no other data.
func inspectCircleState(path string, id ident.ReplicaID) DiskState {
	founded := false
	err := viewStateFile(path, func(r kv.Reader) error {
		v := new(circlestate.StateMachine).View(r)
		founded = v.Roster() != nil
		return v.Err()
	})
	switch {
	case err != nil || founded:
		return DiskHasCircle
	case id == FirstReplicaID:
		return DiskPartialBootstrap
	}
	return DiskPartialJoin
}

// viewStateFile opens a state file that is not otherwise open, calls fn with a reader for it, and
// closes it.
func viewStateFile(path string, fn func(kv.Reader) error) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(state.View(fn), state.Close())
}

// StateFileOwnerBoxes yields the ID of the box that owns each state file in a state directory, starting
// with the circle shard. It skips files that do not reveal their owner. No Node may be open on the
// directory.
func StateFileOwnerBoxes(dir string) iter.Seq[ident.BoxID] {
	dir = filepath.Join(dir, statedir.ShardsDir)
	return func(yield func(ident.BoxID) bool) {
		names, _ := listShardFiles(dir) // an unreadable directory yields nothing
		for _, name := range names {
			_, id, ok := replicadir.ParseStateFileName(name)
			if !ok {
				continue
			}
			var m confstate.Membership
			err := viewStateFile(filepath.Join(dir, name), func(r kv.Reader) (err error) {
				m, err = confstate.ReadMembership(r)
				return err
			})
			if err == nil && m.BoxByReplica[id] != "" && !yield(m.BoxByReplica[id]) {
				return
			}
		}
	}
}

// FirstReplicaID is the ID of the first replica of a new circle.
const FirstReplicaID ident.ReplicaID = 1
