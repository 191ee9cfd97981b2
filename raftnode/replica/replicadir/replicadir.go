// Package replicadir manages the on-disk data of replicas, and the order in which that data
// changes. A replica is one box's copy of a shard, which is a raft group with its data. On disk it
// consists of a state file, small marker files next to it, and a part of the box's raft log.
//
// Every change consists of steps that can be repeated after a power cut. The package runs nothing
// in the background and does not communicate with other boxes. DESIGN.md has the rules.
//
// The membership of a shard lists its replicas and voters. An era is a period of a shard's history,
// and a branch is a state whose history has been abandoned. To salvage a damaged file is to recover
// its readable parts.
package replicadir

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/raftlog"
)

// Folder is the directory in which a box stores its replicas, with the dependencies needed to open
// them. All fields are required.
type Folder struct {
	Dir        string // shards/ in the state directory
	RaftLog    *raftlog.Log
	Box        ident.BoxID
	Applier    entry.Applier
	CircleInfo CircleInfo
	Logger     *slog.Logger
	Now        func() time.Time
}

// CircleInfo provides what the box knows about its circle. It is used to restore a damaged state.
type CircleInfo interface {
	ViewCircleState(func(circlestate.View) error) error
	// OtherMembers returns the other boxes of the circle. It works even while the circle state is
	// unreadable.
	OtherMembers() []ident.BoxID
	// IsSoleHolder reports whether it is certain that no other box holds a replica of the space,
	// given the membership in the local state.
	IsSoleHolder(ident.ShardID, confstate.Membership) bool
}

// Path returns the path of the named file in the directory. Package statedir defines the file
// names.
func (f *Folder) Path(name string) string { return filepath.Join(f.Dir, name) }

// ShardPath returns the path of a file that belongs to a shard rather than to one particular
// replica of it.
func (f *Folder) ShardPath(shard ident.ShardID, suffix string) string {
	return f.Path(shard.String() + suffix)
}

// ReplicaHandle returns a handle for a replica. The replica is not opened and need not exist.
func (f *Folder) ReplicaHandle(shard ident.ShardID, id ident.ReplicaID) *Replica {
	return &Replica{Shard: shard, ID: id, StatePath: f.ShardPath(shard, fmt.Sprint("-", uint64(id), statedir.SuffixDB)), Applier: f.Applier, folder: f}
}

// FindReplicas returns unopened handles for the replicas that have a file with the given suffix.
// Replicas of the circle shard come first.
func (f *Folder) FindReplicas(suffix string) (found []*Replica, _ error) {
	files, err := os.ReadDir(f.Dir)
	for _, file := range files {
		if base, hasSuffix := strings.CutSuffix(file.Name(), suffix); hasSuffix {
			if shard, id, ok := ParseStateFileName(base + statedir.SuffixDB); ok {
				found = append(found, f.ReplicaHandle(shard, id))
			}
		}
	}
	return found, err
}

// ParseStateFileName returns the shard and the replica ID in the name of a state file. ok is false
// for any other name.
func ParseStateFileName(name string) (shard ident.ShardID, id ident.ReplicaID, ok bool) {
	base, isDB := strings.CutSuffix(name, statedir.SuffixDB)
	s, r, cut := strings.Cut(base, "-")
	if !isDB || !cut {
		return 0, 0, false
	}
	shard, err := ident.ParseShardID(s)
	if err != nil {
		return 0, 0, false
	}
	num, err := strconv.ParseUint(r, 10, 64)
	return shard, ident.ReplicaID(num), err == nil && num > 0
}

// FileExists reports whether a file exists at path.
func FileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// RunSteps runs the steps in order and stops at the first error.
func RunSteps(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
