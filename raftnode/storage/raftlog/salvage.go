package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
)

// EntriesByShard are entries of shards, of each in the order of their indexes.
type EntriesByShard map[ident.ShardID][]*raftpb.Entry

// Salvage reads what can be read of a log that Open calls damaged: of each shard the entries that
// stand in it as the last ones of their index, in order, with gaps where something cannot be read.
// Whether an entry was committed, or dropped again by one that cannot be read, is not known: they are
// of use to a replica that decided alone. Nothing is changed. A directory that is not there has nothing.
func Salvage(cfg Config) (EntriesByShard, error) {
	if err := cfg.applyDefaultsAndValidate(); err != nil {
		return nil, err
	}
	l := &Log{cfg: cfg}
	defer l.closeFiles()
	if err := l.openSegmentFiles(); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		return nil, fmt.Errorf("salvage raft log %s: %w", cfg.Dir, err)
	}
	var scans []*segmentScan
	for _, s := range l.spareSegments {
		if err := s.readSeqAndID(); err != nil {
			continue // nothing of it can be read
		}
		if sc, err := l.scanSegment(s); err == nil {
			scans = append(scans, sc)
		}
	}
	slices.SortFunc(scans, func(a, b *segmentScan) int { return cmp.Compare(a.seq, b.seq) })
	found := salvagedEntries{}
	for _, sc := range scans {
		for _, b := range sc.batches {
			for _, r := range b.records {
				found.applyRecord(&r.record)
			}
		}
	}
	return found.sortedByIndex(), nil
}

// salvagedEntries are the entries of each shard by index.
type salvagedEntries map[ident.ShardID]map[uint64]*raftpb.Entry

func (s salvagedEntries) applyRecord(r *record) {
	switch r.Kind {
	case kindEntry, kindCarriedEntry:
		if s[r.Shard] == nil {
			s[r.Shard] = map[uint64]*raftpb.Entry{}
		}
		if r.Kind == kindEntry {
			maps.DeleteFunc(s[r.Shard], func(i uint64, _ *raftpb.Entry) bool { return i > r.Index })
		}
		e := r.toRaftEntry()
		e.Data = slices.Clone(e.Data)
		s[r.Shard][r.Index] = e
	case kindSnapshot, kindDeleteShard:
		delete(s, r.Shard)
	}
}

func (s salvagedEntries) sortedByIndex() EntriesByShard {
	all := EntriesByShard{}
	for shard, entries := range s {
		for _, index := range slices.Sorted(maps.Keys(entries)) {
			all[shard] = append(all[shard], entries[index])
		}
	}
	return all
}
