package raftnode

import (
	"context"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/nameindex"
	"redhen/raftnode/storage/kv"
)

const (
	nameIndexMinFreeBytes           = 64 << 20 // free disk space required to write a name index
	maxNameIndexWriteBytesPerSecond = 1000     // limits the average rate at which one space's index is rewritten, to 86 MB per day
)

// queryOrSearch is like [queryCatalog], but also answers searches, using the name index. A search
// that had to scan many names requests a new index.
func (s *Space) queryOrSearch(v catalog.View, q readRequest, now catalog.Clock) (readReply, error) {
	if q.Scope != nil && q.Kind == readKindChanges {
		return readReply{Changes: v.ListChanges(*q.Scope)}, nil
	}
	if q.Scope != nil && q.Kind == readKindOwnTrashed {
		return queryOwnTrashedFiles(v, q), nil
	}
	if q.Scope != nil {
		return queryFolder(v, q, now)
	}
	if q.Kind == readKindFind {
		if r, ok := s.findInCache(v, q); ok {
			return r, nil
		}
	}
	if q.Kind != readKindSearch {
		return queryCatalog(v, q, now)
	}
	found, scanned := nameindex.Search(s.core.replicaDir.ShardPath(s.id, statedir.SuffixNameIndex), &s.core.changeLog, v, q.Path, q.Limit)
	if scanned >= s.core.cfg.NameIndexThreshold {
		s.core.hooks.onSlowSearch(s.id)
	}
	return readReply{SearchResults: found}, nil
}

// requestNameIndex requests a new name index. It never blocks. If the request is dropped, the next
// search repeats it.
func (ss *spaceRegistry) requestNameIndex(shard ident.ShardID) {
	select {
	case ss.nameIndexRequests <- shard:
	default:
	}
}

// nameIndexSchedule is what runNameIndexer remembers about one space.
type nameIndexSchedule struct {
	notBefore    time.Time // earliest time for the next rewrite
	polledNames  int64     // number of names at the last poll
	indexedNames int64     // number of names when the index was last known to be recent enough
}

// hasGrown records the current number of names. It reports whether the space has gained threshold
// names since it was indexed, and is no longer growing fast. An index that is written during an
// import would be outdated at once, and would delay the next rewrite.
func (s *nameIndexSchedule) hasGrown(names, threshold int64) bool {
	settled := s.polledNames == 0 || names-s.polledNames <= threshold/100
	s.polledNames, s.indexedNames = names, min(s.indexedNames, names)
	return settled && names-s.indexedNames >= threshold
}

// runNameIndexer writes name indexes, one at a time: those that slow searches request, and those of
// spaces that have grown, so that their first search is fast, too.
func (ss *spaceRegistry) runNameIndexer(ctx context.Context) {
	schedules := map[ident.ShardID]nameIndexSchedule{}
	for {
		select {
		case <-ctx.Done():
			return
		case shard := <-ss.nameIndexRequests:
			schedules[shard] = ss.refreshNameIndex(shard, schedules[shard], 0) // the search may have met a corrupt page
		case <-time.After(maxIdlePollInterval):
			for shard, rep := range ss.core.replicas.all() {
				s := schedules[shard]
				if s.hasGrown(rep.indexableNameCount(), ss.core.cfg.NameIndexThreshold) {
					s = ss.refreshNameIndex(shard, s, ss.core.cfg.NameIndexThreshold)
				}
				schedules[shard] = s
			}
		}
	}
}

// refreshNameIndex rewrites the index of a space if the schedule permits and a search would have to
// scan at least minScanCost names. It returns the new schedule.
func (ss *spaceRegistry) refreshNameIndex(shard ident.ShardID, s nameIndexSchedule, minScanCost int64) nameIndexSchedule {
	rep, path := ss.Space(shard).localReplica(), ss.core.replicaDir.ShardPath(shard, statedir.SuffixNameIndex)
	if rep == nil || time.Now().Before(s.notBefore) || ss.core.cfg.ChunkStore.SpaceDeficit(nameIndexMinFreeBytes) > 0 {
		return s
	}
	s.indexedNames = rep.indexableNameCount() // also if writing fails: a slow search then asks again
	var written int64
	err := rep.StateStore.View(func(r kv.Reader) (err error) {
		if v := (catalog.View{Reader: r}); nameindex.IsOutdated(path, v, minScanCost) {
			written, err = nameindex.Rebuild(rep.replicaCtx, path, v)
		}
		return err
	})
	if err != nil && rep.replicaCtx.Err() == nil {
		ss.core.log.Warn("cannot build name index, search stays slow", "shard", shard, "err", err)
	}
	s.notBefore = time.Now().Add(time.Minute + time.Duration(written/maxNameIndexWriteBytesPerSecond)*time.Second)
	return s
}

// removeNameIndex deletes the file name search index of a replica that is being removed and not
// replaced. It must be called after the replica's state is closed, when no index is being written.
func (r *replica) removeNameIndex() error {
	return atomicfile.Remove(r.core.replicaDir.ShardPath(r.Shard, statedir.SuffixNameIndex))
}
