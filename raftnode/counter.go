package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/storage/kv"
)

// counter keeps the sizes and counts of package tally up to date, and looks after replicas that are behind theirs.
type counter struct {
	*base
	copies *copies
}

// run does what the loop must not wait for: it reads the states.
func (ct *counter) run(ctx context.Context) {
	ct.measure()
	ct.stir.keepLooking(ctx, beatEvery, ct.measure)
}

// keepSaving saves the counts from time to time, and at the end.
func (ct *counter) keepSaving(ctx context.Context) {
	ct.stir.keepLooking(ctx, countsEvery, func() bool {
		ct.save()
		return true
	})
	ct.save()
}

// measure brings this box's own rows up to date, and reports whether one is left out.
func (ct *counter) measure() (again bool) {
	if ct.circle.Level() < 2 {
		ct.tallies.Note(nil, false)
		return false
	}
	rows, again := ct.changedRows(ct.tallies.Own())
	ct.tallies.Note(rows, true)
	return again
}

func (ct *counter) changedRows(since map[ident.ShardID]watermark.Count) (rows []watermark.Row, leftOut bool) {
	replicas := ct.replicas.all()
	for shard, rep := range replicas {
		c, ok := rep.count()
		if ok && c != since[shard] {
			size, err := rep.size()
			if ok = err == nil; ok { // else it is being mended, or given up
				rows = append(rows, watermark.Row{Count: c, Bytes: size})
			}
		}
		leftOut = leftOut || !ok
	}
	for shard, c := range since {
		if replicas[shard] == nil && c.Replica != 0 {
			rows = append(rows, watermark.Row{Count: watermark.Count{Shard: shard}})
		}
	}
	return rows, leftOut
}

func (r *replica) size() (size int64, err error) {
	if r.Shard == ident.CircleShard {
		return 0, nil
	}
	err = r.State.View(func(rd kv.Reader) error {
		stats := catalog.View{Reader: rd}.Stats()
		size = stats.Bytes + stats.Kept
		return nil
	})
	return size, err
}

// count returns the last entry applied, if the log has it on disk.
// Invariant: it is committed, so this replica's log never again ends before it. The end of
// the log would not do: a leader may take that back.
func (r *replica) count() (watermark.Count, bool) {
	index, term := r.State.Applied()
	logged, err := r.Log.Term(index)
	c := watermark.Count{Shard: r.Shard, Replica: r.ID, At: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// open notes where the logs end, and reads what is remembered of the others.
func (ct *counter) open() {
	var found []watermark.Count
	for shard, rep := range ct.replicas.all() {
		found = append(found, watermark.Count{Shard: shard, Replica: rep.ID, At: rep.LogEnd()})
	}
	ct.tallies.Begin(found, ct.circle.Level() >= 2, ct.circle.everybody())
	ct.tallies.Load(ct.folder.Path(statedir.Counts))
}

func (ct *counter) save() {
	if err := ct.tallies.Save(ct.folder.Path(statedir.Counts), ct.peers.Others()); err != nil {
		ct.log.Warn("save counts", "err", err) // tried again when one changes
	}
}

// watchBehind ends the wait for a count that no box of the circle reaches any more.
func (ct *counter) watchBehind(ctx context.Context) {
	ct.stir.keepLooking(ctx, retrySlow, func() (again bool) {
		for _, rep := range ct.replicas.all() {
			had, behind := rep.missed()
			if !behind {
				continue
			}
			again = true
			if mayLead, kept := ct.whoReaches(ctx, rep, had); !mayLead {
				ct.log.Warn("nobody who could lead has what the disk forgot", "shard", rep.Shard, "index", had.Index, "lost", !kept)
				ct.tallies.GiveUp(rep.Shard, rep.ID, !kept)
			}
		}
		return again
	})
}

// whoReaches asks the other holders. mayLead: the log of one reaches a count, or one does not say. kept: a branch
// has as much, or a replica that waits to be healed, perhaps for a leader.
func (ct *counter) whoReaches(ctx context.Context, rep *replica, had entry.Position) (mayLead, kept bool) {
	holders, m := ct.circle.whomToAsk(rep.Shard), rep.Members()
	for _, box := range ct.peers.Others() {
		if m.ReplicaOf(box) == 0 && !slices.Contains(holders, box) {
			continue
		}
		r, err := ct.copies.askLog(ctx, box, rep.Shard)
		reaches := r.End.Reaches(had)
		if err != nil || reaches && r.Have {
			return true, true
		}
		kept = kept || reaches || r.Branch.Reaches(had)
	}
	return false, kept
}
