package raftnode

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/directory"
)

// A space that was ended is removed for good after Config.EndedFor, and then every box gives up what it has of it.
// Its chunks are garbage from then on, unless another space names them.

const endedEvery = time.Minute

// endedNote says since when this box has known of the end of a space, in its own running time: no wrong clock
// shortens the days in which people can undo it.
type endedNote struct {
	Version uint64 `cbor:"1,keyasint"` // of the space
	Running int64  `cbor:"2,keyasint"` // milliseconds
}

const maxEndedNote = 64 // bytes

// watchEnded counts the days of ended spaces at every box, since any may lead when they are over.
func (n *Node) watchEnded(ctx context.Context) {
	tick := time.NewTicker(endedEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var ended []directory.Space
		_ = n.Directory(func(v directory.View) error { // without a circle there are none
			ended = slices.DeleteFunc(v.Spaces(), func(s directory.Space) bool { return s.Ended == 0 })
			return nil
		})
		for _, s := range ended {
			if err := n.removeIfDue(ctx, s); err != nil && ctx.Err() == nil {
				n.log.Warn("ended space", "shard", s.ID, "err", err)
			}
		}
	}
}

func (n *Node) removeIfDue(ctx context.Context, s directory.Space) error {
	path, now := n.folder.ShardPath(s.ID, statedir.DotEnded), n.care.clock.Now()
	var note endedNote
	if b, ok := onefile.Checked(path, maxEndedNote); !ok || wire.Unmarshal(b, &note) != nil || note.Version != s.Version || note.Running > now {
		return onefile.Keep(path, wire.MustMarshal(endedNote{s.Version, now}))
	}
	if rep := n.replica(ident.CircleShard); rep == nil || !rep.leads() || now-note.Running < n.cfg.EndedFor.Milliseconds() {
		return nil
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	_, err := n.Command(ctx, directory.Command{RemoveSpace: &directory.RemoveSpace{Space: s.ID, If: s.Version}})
	return err // it is refused where somebody undid the end just now
}

// removed reports whether the circle has removed a space for good.
func (n *Node) removed(shard ident.ShardID) (removed bool) {
	_ = n.Directory(func(v directory.View) error { // without a circle none was
		removed = v.Removed(shard)
		return nil
	})
	return removed
}

// dropRemoved takes a step for each space that was removed for good. It returns those of which nothing is left here,
// and is given them the next time. Its caller is bringBranches, so that no branch fills a journal meanwhile.
func (n *Node) dropRemoved(ctx context.Context, dropped map[ident.ShardID]bool) map[ident.ShardID]bool {
	var removed []ident.ShardID
	_ = n.Directory(func(v directory.View) error { // without a circle there are none
		removed = v.RemovedSpaces()
		return nil
	})
	next := map[ident.ShardID]bool{}
	for _, shard := range removed {
		next[shard] = dropped[shard] && n.replica(shard) == nil || n.dropSpace(ctx, shard)
	}
	return next
}

func (n *Node) dropSpace(ctx context.Context, shard ident.ShardID) (done bool) {
	held, err := ask(ctx, n.mail, func() (bool, error) { return n.dropReplica(shard), nil })
	if err != nil || held || len(n.Space(shard).out.IDs()) > 0 { // each write ends at its next offer
		return false
	}
	err = errors.Join(n.Space(shard).dropJournal(), n.dropFiles(shard))
	n.trouble(shard, err)
	return err == nil
}

// dropReplica ends the replica of a removed space, and reports whether there was one; on the loop. One that is between
// two numbers or eras is left for the next time.
func (n *Node) dropReplica(shard ident.ShardID) (held bool) {
	delete(n.unbegun, shard)
	rep := n.replica(shard)
	if rep != nil {
		n.endReplica(rep, exit{fate: removed})
	}
	return rep != nil
}

// dropJournal removes a journal in which nothing waits.
func (s *Space) dropJournal() error {
	s.mu.Lock()
	s.recent, s.seen = nil, 0
	s.mu.Unlock()
	return s.out.Remove()
}

// dropFiles removes the notes of a shard and all that was kept aside of it. The note of its used numbers stays: after
// a power cut the circle's records here may show the space again for a moment.
func (n *Node) dropFiles(shard ident.ShardID) error {
	for _, d := range n.Damaged() {
		if d.Space != shard {
			continue
		}
		if err := n.removeDamaged(d); err != nil {
			return err
		}
	}
	n.mu.Lock()
	n.damaged = slices.DeleteFunc(n.damaged, func(d DamagedJournal) bool { return d.Space == shard })
	n.mu.Unlock()
	files, err := statedir.Glob(n.folder.Path(shard.String() + `[.\-]*`))
	for _, f := range files {
		if f != n.folder.ShardPath(shard, statedir.DotUsed) {
			err = errors.Join(err, onefile.Remove(f))
		}
	}
	return err
}
