package raftnode

import (
	"context"
	"crypto/rand"
	"crypto/sha256"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// Command is Node.Command.
func (s *settler) Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if _, limited := ctx.Deadline(); !limited {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, offerFor)
		defer end()
	}
	if c.ID == ([16]byte{}) {
		rand.Read(c.ID[:])
	}
	if c.By == "" {
		c.By = s.cfg.Box
	}
	if c.Time == 0 {
		c.Time = s.now().UnixMilli()
	}
	if c.Admit != nil {
		return s.admitBox(ctx, c)
	}
	return s.command(ctx, c)
}

func (s *settler) command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	b, err := circlestate.EncodeCommand(c)
	if err != nil {
		return circlestate.Outcome{}, err
	}
	if c.Level() > s.circle.Level() {
		return circlestate.Outcome{}, ErrOldBox
	}
	res, err := s.settle(ctx, ident.CircleShard, entry.CommandKey(c.ID), entry.Entry{Kind: entry.Command, Body: b})
	if err != nil {
		return circlestate.Outcome{}, err
	}
	return res.Command, nil
}

// admitBox leaves out what the joiner reads while the circle cannot read that, and asks
// once more where the level rose in between.
func (s *settler) admitBox(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	first, admit := c, *c.Admit
	if s.circle.Level() < 2 {
		admit.Reads, first.Admit = 0, &admit
	}
	out, err := s.command(ctx, first)
	if err != nil || out.Code != circlestate.TooOld || c.Admit.Reads < s.circle.Level() {
		return out, err
	}
	next := sha256.Sum256(c.ID[:]) // the refusal used the ID up; who asks again comes to the same next one
	c.ID = [16]byte(next[:])
	return s.command(ctx, c)
}
