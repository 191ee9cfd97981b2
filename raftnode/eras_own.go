package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// Refound is Node.Refound.
func (e *eras) Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error {
	return e.beginAlone(ctx, func() (*group, error) {
		return ask(ctx, e.mail, func() (*group, error) {
			if g := e.loop.groups[ident.CircleShard]; g != nil {
				return g, nil
			}
			return nil, ErrNoCircle
		})
	}, sign)
}

// MoveTo is Node.MoveTo.
func (e *eras) MoveTo(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	if err := e.noteMove(ctx, id, boxes); err != nil {
		return fmt.Errorf("move to another circle: %w", err)
	}
	e.log.Info("moves to another circle", "replica", id)
	e.mail.put(func() { e.loop.stopWith(ErrAnew) })
	return nil
}

func (e *eras) noteMove(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	old := e.replicas.get(ident.CircleShard)
	if old == nil {
		return ErrNoCircle
	}
	if err := e.copies.fetch(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	theirs, err := kv.Open(e.folder.ShardPath(ident.CircleShard, statedir.DotTheirs))
	if err != nil {
		return err
	}
	var came inLaws
	err = theirs.View(func(r kv.Reader) error {
		v := e.machine.View(r)
		came = e.inLawsOf(v)
		if p, _ := v.Placement(ident.CircleShard); !v.Roster().Active(e.cfg.Box) || p.NumberAt(e.cfg.Box) != id {
			return errors.New("they do not count this box yet")
		}
		return v.Err()
	})
	if err := errors.Join(err, theirs.Close()); err != nil {
		return err
	}
	e.fetchTwins(ctx, came)
	return e.recovery.NoteMove(old.ID, id, came.from)
}
