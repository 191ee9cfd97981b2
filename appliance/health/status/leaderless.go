package status

import "redhen/provision/ident"

// detectLeaderlessStall is like detectStall for a space without a leader. It uses the status that
// each reachable replica reports about itself.
func detectLeaderlessStall(f Facts, t *factIndex, shard ident.ShardID) (s syncStall, ok bool) {
	s.since = f.Now.UnixMilli()
	for _, st := range f.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.Shard != shard || sh.Replica == 0 {
				continue
			}
			if !sh.HasMissingChunks || sh.FailureReason != "" { // a stopped replica has its own fault
				return s, false
			}
			ok = ok || !t.isOutOfSpace(st.Box, shard)
			s.bytes += uint64(st.ChunkBytes)
		}
	}
	return s, ok
}
