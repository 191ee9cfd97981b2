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
	sieveRoom = 64 << 20 // bytes that must be free for one
	sieveWear = 1000     // bytes a second that a space's may cost the card: 86 MB on a day of searching and writing
)

// read is look with the sieve for a search. One that had to read much asks for a new file.
func (s *Space) read(v catalog.View, q readCall, now catalog.Clock) (readReply, error) {
	if q.Kind != readSearch {
		return look(v, q, now)
	}
	found, read := nameindex.Search(s.folder.ShardPath(s.id, statedir.DotNames), v, q.Path, q.Limit)
	if read >= s.cfg.SieveFrom {
		s.on.slowSearch(s.id)
	}
	return readReply{Found: found}, nil
}

// wantSieve never waits: if it is not heard, the next search asks again.
func (ss *spaces) wantSieve(shard ident.ShardID) {
	select {
	case ss.unsieved <- shard:
	default:
	}
}

// keepSieves writes the files that searches ask for, one at a time. A space in which nobody searches has none.
func (ss *spaces) keepSieves(ctx context.Context) {
	notBefore := map[ident.ShardID]time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case shard := <-ss.unsieved:
			if time.Now().After(notBefore[shard]) {
				written := ss.writeSieve(shard)
				notBefore[shard] = time.Now().Add(time.Minute + time.Duration(written/sieveWear)*time.Second)
			}
		}
	}
}

func (ss *spaces) writeSieve(shard ident.ShardID) (written int64) {
	rep, path := ss.Space(shard).here(), ss.folder.ShardPath(shard, statedir.DotNames)
	if rep == nil || ss.cfg.Chunks.Lacks(sieveRoom) > 0 {
		return 0
	}
	err := rep.State.View(func(r kv.Reader) (err error) {
		written, err = nameindex.Write(rep.life, path, catalog.View{Reader: r})
		return err
	})
	if err != nil && rep.life.Err() == nil {
		ss.log.Warn("search stays slow", "shard", shard, "err", err)
	}
	return written
}

// dropSieve is for a replica that ends and has no successor, once its state is closed: then no file is being written.
func (r *replica) dropSieve() error {
	return atomicfile.Remove(r.folder.ShardPath(r.Shard, statedir.DotNames))
}
