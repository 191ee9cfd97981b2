package status

import "redhen/provision/ident"

// detectLeaderlessStall reports whether replication of a space that has no Raft leader may be
// stalled: every reachable replica lacks file content, although at least one has disk space for it.
// Unlike detectStall, it uses the status that each replica reports about itself.
func detectLeaderlessStall(f Facts, t *factIndex, shard ident.ShardID) (s syncStall, ok bool) {
	s.since = f.Now.UnixMilli()
	for _, st := range f.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.Shard != shard || sh.Replica == 0 {
				continue
			}
			if !sh.HasMissingChunks || sh.FailureReason != "" { // a stopped replica is reported as a separate fault, not as a stall
				return s, false
			}
			ok = ok || !t.isOutOfSpace(st.Box, shard)
			s.bytes += uint64(st.ChunkBytes)
		}
	}
	return s, ok
}
