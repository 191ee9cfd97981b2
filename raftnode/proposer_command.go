package raftnode

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/raftlog"
)

// ProposeCommand implements [Node.ProposeCommand].
func (p *entryProposer) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
	}
	if c.ID == ([16]byte{}) {
		rand.Read(c.ID[:])
	}
	c.ProposerBox = cmp.Or(c.ProposerBox, p.cfg.Box)
	if c.Time == 0 {
		c.Time = p.cfg.Now().UnixMilli()
	}
	if c.AdmitBox != nil {
		return p.admitBox(ctx, c)
	}
	return p.commitCommand(ctx, c)
}

func (p *entryProposer) commitCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	b, err := circlestate.EncodeCommand(c)
	if err != nil {
		return circlestate.Outcome{}, err
	}
	if c.RequiredLevel() > p.circleReader.CircleFormatLevel() {
		return circlestate.Outcome{}, ErrOutdatedBox
	}
	rep := p.replicas.get(ident.CircleShard) // a divergence replaces it
	res, err := p.proposeAndWait(ctx, ident.CircleShard, entry.CommandResultKey(c.ID), entry.Entry{Kind: entry.KindCommand, Body: b})
	if err != nil {
		return circlestate.Outcome{}, err
	}
	if res.CommandOutcome.Code != circlestate.Done && rep != nil && rep.hasDiverged() {
		return circlestate.Outcome{}, errRefusedAfterDivergence
	}
	return res.CommandOutcome, nil
}

// errRefusedAfterDivergence replaces the refusal of a command during which the local replica has diverged.
// The branch may have an earlier attempt that succeeded, so that its merge still carries out the command.
var errRefusedAfterDivergence = fmt.Errorf("%w: the circle's histories have yet to be merged", ErrCommitTimeout)

// syncCircleCommitIndex makes the commit index of the circle shard durable, and waits briefly for
// that. Readers of the circle state see only committed entries. Without the index, a box that
// crashes and then finds no other house would hide a command that it has acknowledged. A sole voter
// commits its log again by itself.
func (p *entryProposer) syncCircleCommitIndex(ctx context.Context) {
	rep := p.replicas.get(ident.CircleShard)
	if rep == nil || rep.IsSoleVoter() {
		return
	}
	synced := make(chan struct{})
	p.cfg.RaftLog.Submit(raftlog.Write{Shard: ident.CircleShard, Sync: true, OnDone: func(error) { close(synced) }}) // the Raft loop reports a failed log
	select {
	case <-synced:
	case <-time.After(localApplyTimeout):
	case <-ctx.Done():
	}
}

// admitBox proposes an AdmitBox command. While the circle is at format level 1 (the oldest data
// format), it omits the joining box's SupportedLevel field, which boxes at that level cannot
// decode. If the circle's level rises in the meantime, the joining box appears too old and the
// command is rejected. admitBox then proposes it once more with the field.
func (p *entryProposer) admitBox(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	first, admit := c, *c.AdmitBox
	if p.circleReader.CircleFormatLevel() < 2 {
		admit.SupportedLevel, first.AdmitBox = 0, &admit
	}
	out, err := p.commitCommand(ctx, first)
	if err != nil || out.Code != circlestate.BoxTooOld || c.AdmitBox.SupportedLevel < p.circleReader.CircleFormatLevel() {
		return out, err
	}
	next := sha256.Sum256(c.ID[:]) // a rejected command's ID cannot be reused; hashing gives a retrying caller the same new ID
	c.ID = [16]byte(next[:])
	return p.commitCommand(ctx, c)
}
