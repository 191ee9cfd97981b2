package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"path/filepath"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/vfs"
)

// offlineCircle is a circle state in memory, to which commands are applied without Raft. It
// implements vault.RaftNode.
type offlineCircle struct {
	fsm      circlestate.StateMachine
	layer    *kv.Layer
	box      ident.BoxID            // the default proposer
	position confstate.CopyPosition // its index is that of the last command

	notBefore time.Time // the time of the backup
}

// now returns the time for new records. The clock of a new box may be behind the backup.
func (c *offlineCircle) now() time.Time {
	if now := time.Now(); now.After(c.notBefore) {
		return now
	}
	return c.notBefore
}

func (c *offlineCircle) view() circlestate.View { return c.fsm.View(c.layer) }

func (c *offlineCircle) ViewCircleState(fn func(circlestate.View) error) error { return fn(c.view()) }

func (c *offlineCircle) CircleChanged() <-chan struct{} { return nil }

func (c *offlineCircle) ProposeCommand(_ context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	cmd.ProposerBox = cmp.Or(cmd.ProposerBox, c.box)
	rand.Read(cmd.ID[:])
	cmd.Time = c.now().UnixMilli()
	c.position.Index++
	return c.fsm.Apply(c.layer, c.position.Index, cmd)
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

// firstTerm returns the term in which a restored replica begins. As in a takeover, it depends on the
// random replica ID, so that it differs from the terms of old boxes that went on.
func firstTerm(at confstate.CopyPosition, id ident.ReplicaID) uint64 {
	return at.Term + 1 + uint64(id)%(1<<24)
}

// writeReplica stores the state in dir, as the replica of the only voter.
func (c *offlineCircle) writeReplica(dir string) error {
	p, _ := c.view().Placement(ident.CircleShard)
	return c.writeReplicaInTerm(dir, firstTerm(c.position, p.EraFirstReplica))
}

func (c *offlineCircle) writeReplicaInTerm(dir string, term uint64) error {
	p, _ := c.view().Placement(ident.CircleShard)
	if err := confstate.SingleVoter(p.EraFirstReplica, c.box, p.Era).Write(c.layer); err != nil {
		return err
	}
	return createReplica(replicaIn(dir, ident.CircleShard, p.EraFirstReplica), func(put putFunc) (uint64, uint64, error) {
		return c.position.Index, term, putAll(c.layer, put)
	})
}

// writeSpace stores a space's records as the replica of the only voter of a new era. It records where
// the old era ended, so that the box recognizes sync clients that have seen newer files. Unless
// the records are whole, every client may have seen files that they lack.
func writeSpace(r *replicadir.Replica, box ident.BoxID, era uint64, isWhole bool, records func(putFunc) error) error {
	return createReplica(r, func(put putFunc) (index, term uint64, err error) {
		raft := kv.NewLayer(kv.EmptyReader{})
		err = records(func(key, value []byte) error {
			if !confstate.OwnsKey(key) {
				return put(key, value)
			}
			raft.Put(key, value)
			return nil
		})
		at, positionErr := confstate.TakeCopyPosition(raft)
		old, membersErr := confstate.ReadMembership(raft)
		term = firstTerm(at, r.ID)
		if isWhole {
			confstate.EndedEra{Era: old.Era, LastTerm: at.Term, LastIndex: at.Index, NextEraFirstTerm: term}.AppendToState(raft)
		} else {
			raft = kv.NewLayer(kv.EmptyReader{}) // forgets the earlier eras too
			confstate.EndedEra{Era: old.Era, NextEraFirstTerm: term}.AppendToState(raft)
		}
		return at.Index + at.PendingWrites + 1, term, cmp.Or(err, positionErr, membersErr, confstate.SingleVoter(r.ID, box, era).Write(raft), putAll(raft, put))
	})
}

type putFunc = func(key, value []byte) error

func putAll(r kv.Reader, put putFunc) error {
	for key, value := range r.Scan(nil, nil) {
		if err := put(bytes.Clone(key), value); err != nil {
			return err
		}
	}
	return nil
}

// createReplica creates a replica's state file atomically.
func createReplica(r *replicadir.Replica, fill func(putFunc) (index, term uint64, err error)) error {
	temp := r.StatePath + statedir.SuffixNew
	if err := (vfs.OS{}).MkdirAll(filepath.Dir(temp)); err != nil {
		return err
	} else if err := kv.WriteFile(temp, fill); err != nil {
		return err
	}
	return r.CreateFromStateFile(temp)
}
