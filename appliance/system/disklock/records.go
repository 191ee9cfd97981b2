package disklock

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"redhen/appliance/system/disklock/datadir"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// The records in the circle state are not in the vault, because a circle split empties the vault.
// A merge discards the records of the joining circle, so each box stores its own again.
const (
	policyName      = "lock/circle"
	boxRecordPrefix = "lock/box"
	formatLevel     = 3
	maxFileSize     = 8 << 20
)

// policy is what the keepers have decided for the whole circle.
type policy struct {
	IsDecided     bool            `cbor:"1,keyasint,omitempty"` // a keeper has turned locking on or off
	Enabled       bool            `cbor:"2,keyasint,omitempty"`
	EnabledBy     ident.AccountID `cbor:"3,keyasint,omitempty"`
	Code          string          `cbor:"4,keyasint,omitempty"`
	PendingCode   string          `cbor:"5,keyasint,omitempty"` // not typed back yet
	Confirmations uint64          `cbor:"6,keyasint,omitempty"` // how often a code was typed back
	CheckedAt     int64           `cbor:"7,keyasint,omitempty"` // Unix milliseconds
}

// IsEnabled reports whether the keepers have turned on encryption for the circle.
func IsEnabled(v circlestate.View) bool {
	stored, _ := v.SealedValue(policyName)
	return decode[policy](stored.Value).Enabled
}

// escrow is what another house needs in order to unlock a box.
type escrow struct {
	UnlockID  ident.BoxID `cbor:"1,keyasint,omitempty"`
	Key       []byte      `cbor:"2,keyasint,omitempty"`
	TagHashes [][32]byte  `cbor:"3,keyasint,omitempty"` // of the latest router tags, newest first
}

// boxRecord is what a box publishes in the circle state.
type boxRecord struct {
	Escrow        escrow `cbor:"1,keyasint"`
	Mode          Mode   `cbor:"2,keyasint,omitempty"`
	State         State  `cbor:"3,keyasint,omitempty"`
	Detail        string `cbor:"4,keyasint,omitempty"`
	IsEncrypted   bool   `cbor:"5,keyasint,omitempty"`
	HasFormerCode bool   `cbor:"6,keyasint,omitempty"` // a code other than the circle's opens the box
}

// settings is the content of [statedir.LockStateFile]. It holds no secret.
type settings struct {
	Enabled    bool            `cbor:"1,keyasint,omitempty"`
	EnabledBy  ident.AccountID `cbor:"2,keyasint,omitempty"`
	Mode       Mode            `cbor:"3,keyasint,omitempty"` // empty means ModeFriends
	IsTested   bool            `cbor:"4,keyasint,omitempty"` // another house has sent the key at a start
	WantsTrial bool            `cbor:"5,keyasint,omitempty"` // the next start should test that
	HoldsTurn  bool            `cbor:"6,keyasint,omitempty"` // the box took the turn for its last restart
}

// following returns the settings under a policy. A locked box that merges into a circle whose
// keepers have not decided stays locked.
func (s settings) following(p policy) settings {
	if p.IsDecided {
		s.Enabled, s.EnabledBy = p.Enabled, p.EnabledBy
	}
	return s
}

func (s settings) wantsLock() bool { return s.Enabled && s.Mode != ModeNever }

// circleView is a snapshot of the circle state. It is zero if the state cannot be read.
type circleView struct {
	roster        *roster.State
	level         uint64
	policy        policy
	policyVersion uint64
	records       map[ident.BoxID]boxRecord
	reported      []ident.BoxID // boxes that at least one keeper has reported lost or stolen
}

func (m *Manager) readCircle() circleView {
	if m.cfg.IsRestricted() {
		return circleView{}
	}
	c := circleView{roster: m.cfg.Roster(), records: map[ident.BoxID]boxRecord{}}
	err := m.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		stored, _ := v.SealedValue(policyName)
		c.level, c.policy, c.policyVersion = v.FormatLevel(), decode[policy](stored.Value), stored.ModifiedAtIndex
		for _, name := range v.SealedValueNames(boxRecordPrefix) {
			stored, _ := v.SealedValue(name)
			c.records[ident.BoxID(path.Base(name))] = decode[boxRecord](stored.Value)
		}
		for _, p := range v.Petitions() {
			if body, err := p.RosterChange.RemoveBody(); err == nil {
				c.reported = append(c.reported, body.RemovedBox)
			}
		}
		return v.Err()
	})
	if err != nil || c.roster == nil {
		return circleView{}
	}
	return c
}

func (v circleView) boxAndHouse(id ident.BoxID) (roster.Box, roster.House) {
	box, _ := v.roster.Box(id)
	house, _ := v.roster.House(box.House)
	return box, house
}

// helpers returns the boxes that may unlock a box without approval: the members in other houses.
func (v circleView) helpers(id ident.BoxID) []roster.Box {
	box, _ := v.roster.Box(id)
	if box.Status != roster.StatusActive {
		return nil
	}
	return slices.DeleteFunc(v.roster.ActiveBoxes(), func(b roster.Box) bool { return b.House == box.House })
}

var errConflict = errors.New("record was changed by another box")

func (m *Manager) proposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if m.cfg.Node.Partitioned() {
		return circlestate.Outcome{}, raftnode.ErrPartitioned
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return m.cfg.Node.ProposeCommand(ctx, c)
}

func (m *Manager) propose(ctx context.Context, put circlestate.PutSealedValue) error {
	out, err := m.proposeCommand(ctx, circlestate.Command{PutSealedValue: &put})
	switch {
	case err != nil || out.Code == circlestate.Done:
		return err
	case out.Code == circlestate.VersionConflict:
		return errConflict
	}
	return fmt.Errorf("store %s: %s", put.Name, out.Code)
}

// publish stores the record of a box in the circle state, unless it is there already.
func (m *Manager) publish(ctx context.Context, v circleView, box ident.BoxID, r boxRecord) error {
	value := wire.MustMarshal(r)
	if v.level < formatLevel || !v.roster.IsActive(m.cfg.Host.Self()) || bytes.Equal(value, wire.MustMarshal(v.records[box])) {
		return nil
	}
	return m.propose(ctx, circlestate.PutSealedValue{Name: path.Join(boxRecordPrefix, string(box)), Value: value})
}

// deleteStolenKeys removes the keys of stolen boxes from the circle state. Their last status stays.
func (m *Manager) deleteStolenKeys(ctx context.Context, v circleView) (err error) {
	for id, r := range v.records {
		if box, _ := v.roster.Box(id); box.Status == roster.StatusStolen {
			r.Escrow = escrow{}
			err = errors.Join(err, m.publish(ctx, v, id, r))
		}
	}
	return err
}

// decode returns the zero value if b is malformed.
func decode[T any](b []byte) (zero T) {
	var v T
	if wire.Unmarshal(b, &v) != nil {
		return zero
	}
	return v
}

// load reads a state file. It returns the zero value if the file is missing or corrupt.
func load[T any](dir, name string) T {
	b, _ := atomicfile.ReadWithBackup(filepath.Join(dir, name), maxFileSize)
	return decode[T](b)
}

// store makes sure that a state file reads back as v. It writes only if the file differs.
func store[T any](dir, name string, v T) error {
	want := wire.MustMarshal(v)
	isStored := func() bool { return bytes.Equal(want, wire.MustMarshal(load[T](dir, name))) }
	if isStored() {
		return nil
	}
	if err := datadir.ReplaceSecretFile(filepath.Join(dir, name), want); err != nil || isStored() {
		return err
	}
	return fmt.Errorf("%s reads back differently", name)
}

// updateSettings changes the settings. The change takes effect even if it cannot be stored.
func (m *Manager) updateSettings(change func(*settings)) error {
	s := *m.settings.Load()
	change(&s)
	m.settings.Store(&s)
	return store(m.cfg.StateDir, statedir.LockStateFile, s)
}
