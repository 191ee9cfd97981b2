package raftnode

import (
	"context"
	"crypto/rand"
	"crypto/sha256"

	"redhen/provision/ident"
	"redhen/raftnode/directory"
	"redhen/raftnode/entry"
)

// Command has the circle decide something. Its ID, By and Time are set here when
// they are zero. The outcome is in this box's own state when it returns. ErrOldBox:
// the command needs a higher level than the circle has, and was not proposed.
// Where ctx has no deadline, ErrApart or ErrLate comes after half a minute.
func (n *Node) Command(ctx context.Context, c directory.Command) (directory.Outcome, error) {
	if _, limited := ctx.Deadline(); !limited {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, offerFor)
		defer end()
	}
	if c.ID == ([16]byte{}) {
		rand.Read(c.ID[:])
	}
	if c.By == "" {
		c.By = n.cfg.Box
	}
	if c.Time == 0 {
		c.Time = n.now().UnixMilli()
	}
	if c.Admit != nil {
		return n.admitBox(ctx, c)
	}
	return n.command(ctx, c)
}

func (n *Node) command(ctx context.Context, c directory.Command) (directory.Outcome, error) {
	b, err := directory.EncodeCommand(c)
	if err != nil {
		return directory.Outcome{}, err
	}
	if c.Level() > n.Level() {
		return directory.Outcome{}, ErrOldBox
	}
	res, err := n.settle(ctx, ident.CircleShard, entry.CommandKey(c.ID), entry.Entry{Kind: entry.Command, Body: b})
	if err != nil {
		return directory.Outcome{}, err
	}
	return res.Command, nil
}

// admitBox leaves out what the joiner reads while the circle cannot read that, and asks
// once more where the level rose in between.
func (n *Node) admitBox(ctx context.Context, c directory.Command) (directory.Outcome, error) {
	first, admit := c, *c.Admit
	if n.Level() < 2 {
		admit.Reads, first.Admit = 0, &admit
	}
	out, err := n.command(ctx, first)
	if err != nil || out.Code != directory.TooOld || c.Admit.Reads < n.Level() {
		return out, err
	}
	next := sha256.Sum256(c.ID[:]) // the refusal used the ID up; who asks again comes to the same next one
	c.ID = [16]byte(next[:])
	return n.command(ctx, c)
}
