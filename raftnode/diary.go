package raftnode

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
)

// maxLossRows is how many rows of the diary name what a state has lost.
const maxLossRows = 20

// heedLoss counts the note of a replica that begins to run among Damaged, and has the diary tell of it, once.
func (n *Node) heedLoss(rep *replica) {
	if !disk.Exists(n.folder.ShardPath(rep.Shard, statedir.DotLoss)) {
		return
	}
	when, lost := n.folder.Loss(rep.Shard)
	d := DamagedJournal{Space: rep.Shard, File: filepath.Base(n.folder.ShardPath(rep.Shard, statedir.DotLoss)), Lost: lost, branch: true}
	n.mu.Lock()
	n.damaged = append(slices.DeleteFunc(n.damaged, func(old DamagedJournal) bool { return old.File == d.File }), d)
	n.mu.Unlock()
	n.untilTold(func(ctx context.Context) error { return n.tellLoss(ctx, rep.Shard, when, lost) })
}

// untilTold has the diary told something once the Node runs, in as many tries as that takes.
func (n *Node) untilTold(tell func(context.Context) error) {
	n.spawn(func(ctx context.Context) {
		select {
		case <-n.started:
		case <-ctx.Done():
		}
		for ctx.Err() == nil && tell(ctx) != nil {
			pause(ctx, retryMax)
		}
	})
}

// whose returns the owner of a space; for the circle's records, the keeper. Empty: nobody.
func (n *Node) whose(ctx context.Context, shard ident.ShardID) (who ident.AccountID, err error) {
	ctx, end := context.WithTimeout(ctx, offerFor) // the replica for which Recall waits may be replaced
	defer end()
	if err := n.Recall(ctx); err != nil {
		return "", err
	}
	err = n.Directory(func(v directory.View) error {
		space, _ := v.Space(shard)
		if who = space.Owner; shard == ident.CircleShard && v.Roster() != nil {
			box, _ := v.Roster().Box(n.cfg.Box)
			who = box.Keeper
		}
		return nil
	})
	return who, err
}

func (n *Node) tellLoss(ctx context.Context, shard ident.ShardID, when string, lost []string) (err error) {
	row := directory.Loss{Space: shard}
	row.Whose, err = n.whose(ctx, shard)
	for i := 0; err == nil && row.Whose != "" && i < maxLossRows && (i == 0 || len(lost) > 0); i++ {
		some := min(len(lost), directory.MaxLoss)
		if row.Paths, lost = lost[:some], lost[some:]; i == maxLossRows-1 {
			row.More = len(lost)
		}
		_, err = n.Command(ctx, directory.Command{ID: catalog.Digest{}.And(fmt.Append(nil, shard, when, i)), Diary: row.Entry()})
	}
	return err
}
