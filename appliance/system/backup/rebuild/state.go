package rebuild

import (
	"context"
	"crypto/rand"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/system/backup/format"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// OpenState downloads a state to a new file at path and opens it. The caller closes and removes it.
func OpenState(ctx context.Context, r *format.Reader, state format.Stream, path string) (*kv.Store, error) {
	err := kv.WriteFile(path, func(put func(key, value []byte) error) (index, term uint64, err error) {
		return 1, 1, r.Records(ctx, state, put)
	})
	if err != nil {
		return nil, err
	}
	return kv.OpenLazy(path)
}

// offlineCircle is a circle state in memory, to which commands are applied without Raft. It
// implements vault.RaftNode.
type offlineCircle struct {
	fsm   circlestate.StateMachine
	layer *kv.Layer
	box   ident.BoxID // the default proposer
	index uint64      // of the last command
}

func (c *offlineCircle) view() circlestate.View { return c.fsm.View(c.layer) }

func (c *offlineCircle) ViewCircleState(fn func(circlestate.View) error) error { return fn(c.view()) }

func (c *offlineCircle) CircleChanged() <-chan struct{} { return nil }

func (c *offlineCircle) ProposeCommand(_ context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	if cmd.ProposerBox == "" {
		cmd.ProposerBox = c.box
	}
	rand.Read(cmd.ID[:])
	cmd.Time = time.Now().UnixMilli()
	c.index++
	return c.fsm.Apply(c.layer, c.index, cmd)
}

// apply applies a command, and returns its rejection as an error.
func (c *offlineCircle) apply(cmd circlestate.Command) error {
	out, err := c.ProposeCommand(context.Background(), cmd)
	if err == nil && out.Code != circlestate.Done {
		return &circle.RefusedError{Code: out.Code}
	}
	return err
}

// admit applies an admission in the name of its inviter. It first cancels a merge into another
// circle, which would refuse the admission and which no box is left to finish.
func (c *offlineCircle) admit(admission roster.Change, cmd circlestate.AdmitBox) error {
	body, err := admission.AdmitBody()
	if merge, _ := c.view().PendingMerge(); err == nil && merge.IsActive() {
		cancel := circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: merge.Ticket, CancelReason: circlemerge.ReasonContactBoxOffline, ConfirmUnfreeze: true}
		err = c.apply(circlestate.Command{ProposerBox: body.InviterBox, UpdatePendingMerge: &cancel})
	}
	if err != nil {
		return err
	}
	if cmd.RosterChange = admission; c.view().FormatLevel() > 1 {
		cmd.SupportedLevel = c.view().FormatLevel()
	}
	return c.apply(circlestate.Command{ProposerBox: body.InviterBox, AdmitBox: &cmd})
}
