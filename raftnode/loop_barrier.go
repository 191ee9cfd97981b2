package raftnode

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
)

// readIndex asks Raft once for an index that is at or above every earlier commit. Each attempt uses
// its own request context, because a reused one may get a stale answer (etcd-io/etcd#20418).
func (l *raftLoop) readIndex(ctx context.Context, rep *replica) (uint64, error) {
	shard, leaderChanged := rep.Shard, rep.leaderChangedChan()
	ctx, cancel := context.WithTimeout(ctx, readIndexTimeout)
	defer cancel()
	got := make(chan uint64, 1)
	key := string(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.core.bootID), l.readIndexSeq.Add(1)))
	l.core.loopQueue.put(func() {
		if g := l.groups[shard]; g != nil {
			g.wake()
			l.probeLeader(ctx, shard, g.leaderBox())
			g.pendingReads[key] = func(index uint64) { got <- index }
			g.followerCommit.recordReadRequest(key)
			g.rawNode.ReadIndex([]byte(key))
		}
	})
	select {
	case index := <-got:
		return index, nil
	case <-leaderChanged: // Raft has dropped the request
	case <-ctx.Done():
	}
	l.core.loopQueue.put(func() {
		if g := l.groups[shard]; g != nil {
			delete(g.pendingReads, key)
		}
	})
	return 0, cmp.Or(ctx.Err(), errLeaderChanged)
}

// onReadIndex delivers Raft's answer to a ReadIndex request.
func (g *raftGroup) onReadIndex(key string, index uint64) {
	g.followerCommit.answerRead(key, index, func(index uint64) {
		if got := g.pendingReads[key]; got != nil {
			delete(g.pendingReads, key)
			got(index)
		}
	})
}

// handleReadIndexRequest handles the ReadIndex request of another replica. Raft would confirm its
// leadership with a round of heartbeats. The leader of a space skips that round if it forms a
// majority with the sender, because the sender discards the answer if it is in a later term.
func (g *raftGroup) handleReadIndexRequest(from ident.BoxID, m *pb.Message) {
	g.followerCommit.recordReadRequest(readRequestKey(m))
	if g.shard == ident.CircleShard || !g.leadsMajorityWith(ident.ReplicaID(m.GetFrom())) {
		g.stepRemote(from, m)
		return
	}
	st := g.rawNode.BasicStatus()
	g.sendReadIndexResponse(&pb.Message{
		Type: pb.MsgReadIndexResp.Enum(), From: m.To, To: m.From, Term: new(st.GetTerm()), Index: new(st.GetCommit()), Entries: m.GetEntries(),
	})
	g.markPendingWork()
}

// sendReadIndexResponse sends the answer to the ReadIndex request of another replica.
func (g *raftGroup) sendReadIndexResponse(m *pb.Message) {
	// mutant: answer another box's read barrier without the announced entries
	g.followerCommit.answerRead(readRequestKey(m), m.GetIndex(), func(index uint64) {
		m.Index = &index
		g.send(m)
	})
}

// readRequestKey returns the request context of a ReadIndex request or response.
func readRequestKey(m *pb.Message) string {
	if len(m.GetEntries()) == 0 {
		return ""
	}
	return string(m.GetEntries()[0].GetData())
}

const readIndexTimeout = 2 * time.Second

// readBarrier waits until local reads of the shard show everything that was committed at the time of
// the call. It retries until ctx ends.
func (l *raftLoop) readBarrier(ctx context.Context, shard ident.ShardID) error {
	rep := l.core.replicas.get(shard)
	if rep == nil {
		return ErrSpaceNotFound
	}
	for {
		index, err := l.readIndex(ctx, rep)
		if err == nil {
			err := rep.waitForIndex(ctx, index)
			if err == nil {
				err = rep.waitForCommittedView(ctx)
			}
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", ErrPartitioned, err)
		}
	}
}

// waitForCommittedView waits until local readers see only committed entries and this box's own
// pending writes. During and shortly after a loss of quorum, they also see log entries that may not
// be committed.
func (r *replica) waitForCommittedView(ctx context.Context) error {
	for {
		if tail, _ := r.stillVisibleTail(); len(tail) == 0 && !r.isPartitioned() {
			return nil
		}
		select {
		case <-time.After(minRetryDelay):
		case <-r.replicaCtx.Done():
			return fmt.Errorf("%w: the replica here has ended", ErrPartitioned)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrPartitioned, ctx.Err())
		}
	}
}

// waitForIndex waits until the state has applied the given index.
func (r *replica) waitForIndex(ctx context.Context, index uint64) error {
	for {
		change := r.changeChan()
		if r.AppliedIndex() >= index {
			return nil
		}
		if err := r.failure(); err != nil {
			return err
		}
		select {
		case <-change:
		case <-r.replicaCtx.Done():
			return fmt.Errorf("%w: the replica here has ended", ErrPartitioned)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrPartitioned, ctx.Err())
		}
	}
}
