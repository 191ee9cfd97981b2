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

// EntriesByShard maps each shard to its Raft entries in index order.
type EntriesByShard map[ident.ShardID][]*raftpb.Entry

// Salvage reads the entries that are still readable from a log that Open reports as damaged. For
// each shard it returns the last written entry of each index, in index order, with gaps where data
// is unreadable.
//
// It is unknown whether a returned entry was committed, or whether an unreadable entry replaced it.
// The result is mainly useful to a replica that was the only voter, because such a replica commits
// its entries without any other box.
//
// Salvage does not modify the files. If the directory does not exist, it returns no entries and no
// error.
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
			continue // the file is unreadable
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

// salvagedEntries collects the recovered entries by shard and index.
type salvagedEntries map[ident.ShardID]map[uint64]*raftpb.Entry

// applyRecord applies one record to the collected entries. Records must be applied in log order.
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
