package raftnode

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
)

// diary tells people, by rows in the circle's diary, what has happened to their files at this box.
type diary struct {
	*base
	settler *settler

	untold untold
}

// maxLossRows is how many rows of the diary name what a state has lost.
const maxLossRows = 20

// heedLoss counts the note of a replica that begins to run among Damaged, and has the diary tell of it, once.
func (dy *diary) heedLoss(rep *replica) {
	if !replicadir.Exists(dy.folder.ShardPath(rep.Shard, statedir.DotLoss)) {
		return
	}
	when, lost := dy.folder.Loss(rep.Shard)
	d := DamagedJournal{Space: rep.Shard, File: filepath.Base(dy.folder.ShardPath(rep.Shard, statedir.DotLoss)), Lost: lost, branch: true}
	dy.health.keptAside(d)
	dy.untilTold(func(ctx context.Context) error { return dy.tellLoss(ctx, rep.Shard, when, lost) })
}

// untilTold has the diary told something once the Node runs, in as many tries as that takes.
func (dy *diary) untilTold(tell func(context.Context) error) {
	dy.spawn(func(ctx context.Context) {
		select {
		case <-dy.started:
		case <-ctx.Done():
		}
		for ctx.Err() == nil && tell(ctx) != nil {
			pause(ctx, retryMax)
		}
	})
}

func (dy *diary) tellLoss(ctx context.Context, shard ident.ShardID, when string, lost []string) (err error) {
	row := circlestate.Loss{Space: shard}
	row.Whose, err = dy.circle.whose(ctx, shard)
	for i := 0; err == nil && row.Whose != "" && i < maxLossRows && (i == 0 || len(lost) > 0); i++ {
		some := min(len(lost), circlestate.MaxLoss)
		if row.Paths, lost = lost[:some], lost[some:]; i == maxLossRows-1 {
			row.More = len(lost)
		}
		_, err = dy.settler.Command(ctx, circlestate.Command{ID: catalog.Digest{}.And(fmt.Append(nil, shard, when, i)), Diary: row.Entry()})
	}
	return err
}

// tellNotSent has the diary name to the owner what a damaged journal has lost: its keeper is told the number alone.
// The diary needs the friends, who may be away for many starts: each says it under the same ID.
func (dy *diary) tellNotSent(ctx context.Context, d DamagedJournal) error {
	row := circlestate.Named{Fate: circlestate.NotSent, Names: slices.Compact(slices.Sorted(slices.Values(d.Lost)))}
	if row.Names = slices.DeleteFunc(row.Names, func(name string) bool { return name == "" }); len(row.Names) == 0 {
		return nil
	}
	var err error
	if row.Whose, err = dy.circle.whose(ctx, d.Space); err == nil && row.Whose != "" {
		_, err = dy.settler.Command(ctx, circlestate.Command{ID: catalog.Digest{}.And(fmt.Append(nil, dy.cfg.Box, d.File)), Diary: row.Entry()})
	}
	return err
}

// switched is told that a space has converted all its names, and has the diary tell its owner which got a
// number. Every replica says so, under one ID.
func (dy *diary) switched(shard ident.ShardID, v catalog.View) {
	dy.log.Info("space has switched", "shard", shard)
	var row circlestate.Numbered
	if row.Paths, row.More = v.Numbered(circlestate.MaxNumbered); len(row.Paths) == 0 {
		return
	}
	id := catalog.Digest{}.And(fmt.Append(nil, shard, row.Paths))
	dy.untilTold(func(ctx context.Context) error { return dy.tellNumbered(ctx, shard, id, row) })
}

func (dy *diary) tellNumbered(ctx context.Context, shard ident.ShardID, id [16]byte, row circlestate.Numbered) (err error) {
	row.Whose, err = dy.circle.whose(ctx, shard)
	if err == nil && row.Whose != "" {
		_, err = dy.settler.Command(ctx, circlestate.Command{ID: id, Diary: row.Entry()})
	}
	return err
}
