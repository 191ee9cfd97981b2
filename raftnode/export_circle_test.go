package raftnode

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/directory"
	"redhen/raftnode/vfs"
)

// CommandAtAnyLevel proposes as a box does that took the level from a branch.
func (n *Node) CommandAtAnyLevel(ctx context.Context, c directory.Command) error {
	_, err := n.settle(ctx, ident.CircleShard, commandKey(c.ID), entry{Kind: entryCommand, Body: wire.MustMarshal(c)})
	return err
}

// FilesOf returns the names of a shard's states, notes and journals.
func (n *Node) FilesOf(shard ident.ShardID) []string {
	states, _ := vfs.OS{}.ReadDir(filepath.Join(n.cfg.Dir, "shards"))
	for _, b := range n.unmerged() { // open, whether it has a name or not
		states = append(states, filepath.Base(b.path))
	}
	journals, _ := n.cfg.FS.ReadDir(n.journalDir())
	return slices.DeleteFunc(append(states, journals...), func(name string) bool { return !strings.HasPrefix(name, shard.String()) })
}
