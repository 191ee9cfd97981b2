package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// The bytes of a small file are in its raft entry, and in pages of the state file. When the file is
// deleted permanently, both stay readable on the disk until something else takes their place.

const (
	// eraseFirst is the time from the start to the first round, and eraseEvery that between two.
	eraseFirst = time.Hour
	eraseEvery = 8 * time.Hour
	// entryLife is how long an entry may stay in the log: deleted files and old versions expire after it.
	entryLife = 30 * 24 * time.Hour
)

// keepErasing overwrites what was deleted permanently, within a day.
func (u *upkeep) keepErasing(ctx context.Context) {
	due := true // a round may have been interrupted before the start
	for wait := eraseFirst; pause(ctx, wait); wait = eraseEvery {
		for shard, rep := range u.replicas.all() {
			if shard != ident.CircleShard && rep.in() == running && rep.dropDeleted(ctx) {
				due = true
			}
		}
		if !due {
			continue
		}
		err := u.cfg.Log.Erase(ctx)
		if due = err != nil; due && ctx.Err() == nil {
			u.log.Warn("raft log not erased", "err", err)
		}
	}
}

// dropDeleted cuts the log behind the last permanent deletion, and frees the unused pages of the
// state. It reports whether there was such a deletion.
func (r *replica) dropDeleted(ctx context.Context) bool {
	purged, last := r.hasPurged.Swap(false), r.lastErasable()
	if !purged && last == 0 {
		return false
	}
	if err := r.State.Trim(ctx); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		r.log.Warn("state not trimmed", "shard", r.Shard, "err", err)
	}
	cut := make(chan struct{})
	r.work.put(func() {
		defer close(cut)
		r.cutLogTo(min(last, r.State.Durable()))
	})
	select {
	case <-cut:
	case <-r.life.Done():
	}
	return true
}

// lastErasable returns the index of the last applied entry that deletes permanently or is older
// than entryLife, and zero if the log has none.
func (r *replica) lastErasable() uint64 {
	first, err := r.Log.FirstIndex()
	for i := r.Applied(); err == nil && i >= first && i > 0; i-- {
		entries, err := r.Log.Entries(i, i+1, 0)
		if err != nil || len(entries) == 0 {
			return 0 // the log was cut meanwhile
		}
		if w, ok := entry.WriteOf(entries[0]); ok && (w.Op.Kind == catalog.Purge || r.now().Sub(time.UnixMilli(w.Time)) > entryLife) {
			return i
		}
	}
	return 0
}
