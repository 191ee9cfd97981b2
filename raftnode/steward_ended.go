package raftnode

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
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
func (sw *steward) watchEnded(ctx context.Context) {
	tick := time.NewTicker(endedEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var ended []circlestate.Space
		_ = sw.circle.Directory(func(v circlestate.View) error { // without a circle there are none
			ended = slices.DeleteFunc(v.Spaces(), func(s circlestate.Space) bool { return s.Ended == 0 })
			return nil
		})
		for _, s := range ended {
			if err := sw.removeIfDue(ctx, s); err != nil && ctx.Err() == nil {
				sw.log.Warn("ended space", "shard", s.ID, "err", err)
			}
		}
	}
}

func (sw *steward) removeIfDue(ctx context.Context, s circlestate.Space) error {
	path, now := sw.folder.ShardPath(s.ID, statedir.DotEnded), sw.upkeep.clock.Now()
	var note endedNote
	if b, ok := atomicfile.Checked(path, maxEndedNote); !ok || wire.Unmarshal(b, &note) != nil || note.Version != s.Version || note.Running > now {
		return atomicfile.Keep(path, wire.MustMarshal(endedNote{s.Version, now}))
	}
	if rep := sw.replicas.get(ident.CircleShard); rep == nil || !rep.leads() || now-note.Running < sw.cfg.EndedFor.Milliseconds() {
		return nil
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	_, err := sw.settler.Command(ctx, circlestate.Command{RemoveSpace: &circlestate.RemoveSpace{Space: s.ID, If: s.Version}})
	return err // it is refused where somebody undid the end just now
}

// dropRemoved takes a step for each space that was removed for good. No branch may fill a journal meanwhile.
func (sw *steward) dropRemoved(ctx context.Context) (again bool) {
	var removed []ident.ShardID
	_ = sw.circle.Directory(func(v circlestate.View) error { // without a circle there are none
		removed = v.RemovedSpaces()
		return nil
	})
	next := map[ident.ShardID]bool{}
	for _, shard := range removed {
		next[shard] = sw.dropped[shard] && sw.replicas.get(shard) == nil || sw.dropSpace(ctx, shard)
		again = again || !next[shard]
	}
	sw.dropped = next
	return again
}

func (sw *steward) dropSpace(ctx context.Context, shard ident.ShardID) (done bool) {
	held, err := ask(ctx, sw.mail, func() (bool, error) { return sw.dropReplica(shard), nil })
	if err != nil || held || len(sw.spaces.Space(shard).out.IDs()) > 0 { // each write ends at its next offer
		return false
	}
	err = errors.Join(sw.spaces.Space(shard).dropJournal(), sw.dropFiles(shard))
	sw.health.trouble(shard, err)
	return err == nil
}

// dropReplica ends the replica of a removed space, and reports whether there was one; on the loop. One that is between
// two numbers or eras is left for the next time.
func (sw *steward) dropReplica(shard ident.ShardID) (held bool) {
	delete(sw.loop.unbegun, shard)
	rep := sw.replicas.get(shard)
	if rep != nil {
		sw.lifecycle.end(rep, exit{fate: removed})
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
func (sw *steward) dropFiles(shard ident.ShardID) error {
	for _, d := range sw.health.Damaged() {
		if d.Space != shard {
			continue
		}
		if err := sw.spaces.removeDamaged(d); err != nil {
			return err
		}
	}
	files, err := statedir.Glob(sw.folder.Path(shard.String() + `[.\-]*`))
	for _, f := range files {
		if f != sw.folder.ShardPath(shard, statedir.DotUsed) {
			err = errors.Join(err, atomicfile.Remove(f))
		}
	}
	return err
}
