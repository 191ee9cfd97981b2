package raftnode

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/vfs"
)

// openAll opens the replicas and the journals found on disk.
func (n *Node) openAll() error {
	dir := n.folder.Dir
	if err := errors.Join(vfs.OS{}.MkdirAll(dir), n.openJournals()); err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	if err := n.resumeWay(); err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	// What an earlier run did to the names is on the disk before anything builds on it.
	if err := errors.Join(n.dropUnfounded(), n.noteNumberless(), n.dropGivenUp(), onefile.SyncNames(dir)); err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	files, err := os.ReadDir(dir)
	if err == nil {
		err = n.openMissingCircle()
	}
	if err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	for _, f := range files {
		if strings.Contains(f.Name(), statedir.DotDB+statedir.DotSnapshot) {
			os.Remove(filepath.Join(dir, f.Name()))
		}
		if shard, id, ok := disk.ParseName(f.Name()); ok {
			if err := n.openOne(shard, id); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(n.openMissingSpaces(), n.dropOldSeconds()); err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	if err := n.openBranches(); err != nil {
		return err
	}
	return n.openTails()
}

func (n *Node) openOne(shard ident.ShardID, id ident.ReplicaID) error {
	if n.replicas[shard] != nil {
		return fmt.Errorf("open node: two replicas of shard %s", shard)
	}
	id, err := n.resumeEra(shard, id)
	if err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	rep, err := n.openFound(shard, id)
	if err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	n.replicas[shard] = rep
	return n.folder.Use(shard, id)
}

// openMissingCircle opens the replica of the circle's shard whose state file is gone, where other files tell its number.
func (n *Node) openMissingCircle() error {
	states, err := n.folder.Find(statedir.DotDB)
	if err != nil || slices.ContainsFunc(states, func(f *disk.Replica) bool { return f.Shard == ident.CircleShard }) {
		return err
	}
	id := n.folder.Used(ident.CircleShard)
	seconds, _ := n.folder.Find(statedir.DotDB + statedir.DotSecond) // it was read a moment ago
	for _, f := range seconds {
		if f.Shard == ident.CircleShard {
			id = max(id, f.ID)
		}
	}
	if term, _ := n.cfg.Log.Shard(ident.CircleShard).Term(1); id == 0 && term == 1 { // only the founder has the first entry
		id = 1
	}
	// mutant: a missing state was never there
	if id == 0 {
		return nil
	}
	return n.openMissing(ident.CircleShard, id)
}

// openMissingSpaces does so for the spaces that are placed here, and of which the log has something. Those of
// which it has nothing are left to createAgain: they may have been given up.
func (n *Node) openMissingSpaces() error {
	for _, shard := range n.cfg.Log.Shards() {
		var p directory.Placement
		_ = n.Directory(func(v directory.View) error { // without a circle there is none
			p, _ = v.Placement(shard)
			return nil
		})
		id := numberOf(p, n.cfg.Box)
		last, _ := n.cfg.Log.Shard(shard).LastIndex()
		used := n.folder.Used(shard)
		if n.replicas[shard] != nil || id == 0 || last == 0 || used != 0 && used != id || disk.Exists(n.folder.Replica(shard, id).BranchPath()) {
			continue
		}
		if err := n.openMissing(shard, id); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) openMissing(shard ident.ShardID, id ident.ReplicaID) error {
	if err := errors.Join(onefile.Drop(n.folder.ShardPath(shard, statedir.DotEra)), n.folder.Use(shard, id)); err != nil { // without a state no era begins
		return err
	}
	return n.openOne(shard, id)
}
