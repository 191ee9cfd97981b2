package status

import "redhen/provision/ident"

// stuckUnled is stuckNow for a space that nobody leads: each copy in reach speaks for itself.
func stuckUnled(f Facts, t *tally, shard ident.ShardID) (s stuckness, ok bool) {
	s.since = f.Now.UnixMilli()
	for _, st := range f.Boxes {
		for _, sh := range st.Shards {
			if sh.Shard != shard || sh.Replica == 0 {
				continue
			}
			if !sh.Owes || sh.Failed != "" { // a copy that stopped is told of as that
				return s, false
			}
			ok = ok || !t.stalled(st.Box, shard)
			s.bytes += uint64(st.Bytes)
		}
	}
	return s, ok
}
