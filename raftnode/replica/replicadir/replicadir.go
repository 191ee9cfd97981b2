// Package replicadir is what a replica has on disk, and in which order that changes: a state file, notes beside it, and a part
// of the box's raft log. Every change is made of steps that can be done again after a power cut. Nothing here runs
// by itself or talks to another box. DESIGN.md lists the files.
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

// Folder is where a box keeps its replicas. All fields are needed.
type Folder struct {
	Dir     string // shards/, below the state directory
	Log     *raftlog.Log
	Box     ident.BoxID
	Applier entry.Applier
	Circle  CircleInfo
	Logger  *slog.Logger
	Now     func() time.Time
}

// CircleInfo is what the box knows of its circle. A damaged state is restored with it.
type CircleInfo interface {
	ViewCircleState(func(circlestate.View) error) error
	// OtherMembers returns the other boxes, also while the directory cannot be read.
	OtherMembers() []ident.BoxID
	// IsSoleHolder reports whether it is sure that no other box holds a space that has these members here.
	IsSoleHolder(ident.ShardID, confstate.Membership) bool
}

// Path returns that of a file in the folder; package statedir has the names.
func (f *Folder) Path(name string) string { return filepath.Join(f.Dir, name) }

// ShardPath returns that of a file which belongs to a shard, whichever replica of it is here.
func (f *Folder) ShardPath(shard ident.ShardID, suffix string) string {
	return f.Path(shard.String() + suffix)
}

// Replica returns a replica that is not open, and need not exist.
func (f *Folder) Replica(shard ident.ShardID, id ident.ReplicaID) *Replica {
	return &Replica{Shard: shard, ID: id, Path: f.ShardPath(shard, fmt.Sprint("-", uint64(id), statedir.SuffixDB)), Applier: f.Applier, folder: f}
}

// FindReplicas returns the replicas that have a file with an ending, not open; the circle's come first.
func (f *Folder) FindReplicas(suffix string) (found []*Replica, _ error) {
	files, err := os.ReadDir(f.Dir)
	for _, file := range files {
		if base, hasSuffix := strings.CutSuffix(file.Name(), suffix); hasSuffix {
			if shard, id, ok := ParseStateFileName(base + statedir.SuffixDB); ok {
				found = append(found, f.Replica(shard, id))
			}
		}
	}
	return found, err
}

// ParseStateFileName returns whose state a file is.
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

// FileExists reports whether there is a file.
func FileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// RunSteps does one step after the other, up to the first that goes wrong.
func RunSteps(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
