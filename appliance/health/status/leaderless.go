package status

import "redhen/provision/ident"

// detectLeaderlessStall is detectStall for a space that nobody leads: each copy in reach speaks for itself.
func detectLeaderlessStall(f Facts, t *factIndex, shard ident.ShardID) (s syncStall, ok bool) {
	s.since = f.Now.UnixMilli()
	for _, st := range f.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.Shard != shard || sh.Replica == 0 {
				continue
			}
			if !sh.MissingChunks || sh.FailureReason != "" { // a copy that stopped is told of as that
				return s, false
			}
			ok = ok || !t.isOutOfSpace(st.Box, shard)
			s.bytes += uint64(st.ChunkBytes)
		}
	}
	return s, ok
}
