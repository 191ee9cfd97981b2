package raftnode

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"redhen/provision/ident"
)

// readIndex asks raft once for an index that every earlier commit is below or
// at. Each try has a context of its own: a reused one may get a stale answer
// (etcd-io/etcd#20418).
func (l *loop) readIndex(ctx context.Context, rep *replica) (uint64, error) {
	shard, moved := rep.Shard, rep.leaderMoves()
	ctx, end := context.WithTimeout(ctx, readIndexFor)
	defer end()
	got := make(chan uint64, 1)
	key := string(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.boot), l.turn.Add(1)))
	l.mail.put(func() {
		if g := l.groups[shard]; g != nil {
			g.touch()
			g.reading[key] = func(index uint64) { got <- index }
			g.rn.ReadIndex([]byte(key))
		}
	})
	select {
	case index := <-got:
		return index, nil
	case <-moved: // raft has dropped the question
	case <-ctx.Done():
	}
	l.mail.put(func() {
		if g := l.groups[shard]; g != nil {
			delete(g.reading, key)
		}
	})
	return 0, cmp.Or(ctx.Err(), errMoved)
}

// readAt is raft's answer to a ReadIndex.
func (g *group) readAt(key string, index uint64) {
	if got := g.reading[key]; got != nil {
		delete(g.reading, key)
		got(index)
	}
}

const readIndexFor = 2 * time.Second

func (l *loop) barrier(ctx context.Context, shard ident.ShardID) error {
	rep := l.replicas.get(shard)
	if rep == nil {
		return ErrNoSpace
	}
	for {
		index, err := l.readIndex(ctx, rep)
		if err == nil {
			err := rep.reach(ctx, index)
			if err == nil {
				err = rep.showsDecided(ctx)
			}
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", ErrApart, err)
		}
	}
}

// showsDecided waits until readers here see nothing but what is decided and what this box keeps.
func (r *replica) showsDecided(ctx context.Context) error {
	for {
		if tail, _ := r.stillShown(); len(tail) == 0 && !r.apart() {
			return nil
		}
		select {
		case <-time.After(retryMin):
		case <-r.life.Done():
			return fmt.Errorf("%w: the replica here has ended", ErrApart)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrApart, ctx.Err())
		}
	}
}

// reach waits until the state has applied an index.
func (r *replica) reach(ctx context.Context, index uint64) error {
	for {
		change := r.changes()
		if r.Applied() >= index {
			return nil
		}
		if err := r.failure(); err != nil {
			return err
		}
		select {
		case <-change:
		case <-r.life.Done():
			return fmt.Errorf("%w: the replica here has ended", ErrApart)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrApart, ctx.Err())
		}
	}
}
