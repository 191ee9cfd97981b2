package raftnode

import (
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const (
	minEntriesToCacheFind = 1000   // a smaller space is scanned quickly enough
	maxRowsPerFindCache   = 4000   // four pages of results
	maxCachedFindRows     = 50_000 // total over all queries of a box, including directories
)

// findKey identifies the queries that one [catalog.FindCache] answers.
type findKey struct {
	shard  ident.ShardID
	dir    catalog.NodeID
	filter string
}

// ChangedNames is [catalog.ChangeLog.ChangedNames] for the writes that this box has applied. It returns
// false without a local replica, because each name would then have to be looked up on another box.
func (s *Space) ChangedNames(dir catalog.NodeID, from, to catalog.Digest) (map[string]bool, bool) {
	if s.localReplica() == nil {
		return nil, false
	}
	return s.core.changeLog.ChangedNames(dir, from, to)
}

// findInCache answers a request of readKindFind. It returns false if the caller must scan the directory,
// or report that the path is no directory.
func (s *Space) findInCache(v catalog.View, q readRequest) (readReply, bool) {
	stats := v.Stats()
	if stats.FileCount+stats.DirCount < minEntriesToCacheFind || !v.FormatState().IsFullyUpgraded() {
		return readReply{}, false
	}
	dir, err := v.Stat(q.Path)
	if err != nil || !dir.IsDir {
		return readReply{}, false
	}
	key := findKey{s.id, dir.Node, fmt.Sprintf("%#v", q.Query.WithoutBounds())}
	cache, ok := s.core.findCaches.Get(key)
	if !ok {
		cache = catalog.NewFindCache(&s.core.changeLog, dir.Node, q.Query, maxRowsPerFindCache)
	}
	found, ok := cache.FindFiles(v, q.Query, clampRowLimit(q.Limit))
	s.core.findCaches.Put(key, cache, cache.Len()+len(key.filter))
	return readReply{SearchResults: found}, ok
}
