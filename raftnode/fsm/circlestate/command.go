package circlestate

import (
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/placement"
)

// MaxCommandSize is the size in bytes of the largest command.
const MaxCommandSize = 128 << 10

// Command is one change that a box proposes. Exactly one of the pointers is set.
type Command struct {
	// ID is drawn by the proposer and stays the same when it proposes again.
	ID [16]byte `cbor:"1,keyasint"`
	// Proposer is the proposing box; it must be an active one.
	Proposer ident.BoxID `cbor:"2,keyasint"`
	Time     int64       `cbor:"3,keyasint"`

	CreateCircle      *CreateCircle      `cbor:"4,keyasint,omitempty"`
	AdmitBox          *AdmitBox          `cbor:"5,keyasint,omitempty"`
	RosterChange      *RosterChange      `cbor:"6,keyasint,omitempty"`
	SignPetition      *SignPetition      `cbor:"7,keyasint,omitempty"`
	PutAccount        *PutAccount        `cbor:"8,keyasint,omitempty"`
	RemoveAccount     *RemoveAccount     `cbor:"9,keyasint,omitempty"`
	AddAppPassword    *AddAppPassword    `cbor:"10,keyasint,omitempty"`
	RemoveAppPassword *RemoveAppPassword `cbor:"11,keyasint,omitempty"`
	CreateSpace       *SpaceSpec         `cbor:"12,keyasint,omitempty"`
	SetPlacement      *SetPlacement      `cbor:"13,keyasint,omitempty"`
	SetBoxSettings    *SetBoxSettings    `cbor:"14,keyasint,omitempty"`
	Invite            *Invite            `cbor:"15,keyasint,omitempty"`
	UseInvite         *UseInvite         `cbor:"16,keyasint,omitempty"`
	LogEvent          *Event             `cbor:"17,keyasint,omitempty"`
	UpdateSpace       *UpdateSpace       `cbor:"18,keyasint,omitempty"`
	Takeover          *Takeover          `cbor:"19,keyasint,omitempty"`
	BeginEra          *BeginEra          `cbor:"20,keyasint,omitempty"`
	PutSealed         *PutSealed         `cbor:"41,keyasint,omitempty"`
	DropSealed        *DropSealed        `cbor:"42,keyasint,omitempty"`
	TakeLease         *TakeLease         `cbor:"43,keyasint,omitempty"`
	AddPasskey        *AddPasskey        `cbor:"44,keyasint,omitempty"`
	RemovePasskey     *RemovePasskey     `cbor:"45,keyasint,omitempty"`

	// From level 2 on.
	SetMember       *SetMember       `cbor:"21,keyasint,omitempty"`
	SetOwner        *SetOwner        `cbor:"22,keyasint,omitempty"`
	SoftDeleteSpace *SoftDeleteSpace `cbor:"23,keyasint,omitempty"`
	PurgeSpace      *PurgeSpace      `cbor:"24,keyasint,omitempty"`
	SetSite         *SetSite         `cbor:"25,keyasint,omitempty"`
	PutLink         *PutLink         `cbor:"26,keyasint,omitempty"`
	DropLink        *DropLink        `cbor:"27,keyasint,omitempty"`
	MarkNoticeRead  *MarkNoticeRead  `cbor:"28,keyasint,omitempty"`

	AdvanceNotice  *AdvanceNotice  `cbor:"60,keyasint,omitempty"`
	MarkSpaceLost  *MarkSpaceLost  `cbor:"61,keyasint,omitempty"`
	ResetLostSpace *ResetLostSpace `cbor:"62,keyasint,omitempty"`

	ResetKeeperPassword *ResetKeeperPassword `cbor:"35,keyasint,omitempty"`
	DropPetition        *DropPetition        `cbor:"36,keyasint,omitempty"`

	ChooseSide        *ChooseSide        `cbor:"50,keyasint,omitempty"`
	AdvanceLeaveTimer *AdvanceLeaveTimer `cbor:"51,keyasint,omitempty"`

	UpdatePendingMerge *UpdatePendingMerge `cbor:"70,keyasint,omitempty"`
	MergeCircle        *MergeCircle        `cbor:"71,keyasint,omitempty"`

	// From level 3 on.
	ReviewCredential *ReviewCredential `cbor:"80,keyasint,omitempty"`
}

// CreateCircle begins the circle: its first change, first account and that account's
// space. The founding box gets replica 1 of the circle shard and of the space.
type CreateCircle struct {
	Change  roster.Change `cbor:"1,keyasint"`
	Account Account       `cbor:"2,keyasint"`
	Space   *Space        `cbor:"3,keyasint,omitempty"`
}

// AdmitBox lets a box in and gives it a replica of the circle shard, a learner. The
// keeper's account is new, or nil when the circle knows the keeper already.
type AdmitBox struct {
	Change  roster.Change `cbor:"1,keyasint"`
	Account *Account      `cbor:"2,keyasint,omitempty"`
	Space   *SpaceSpec    `cbor:"3,keyasint,omitempty"`
	// SupportedLevel is the level that the joiner reads. Callers always set it; the node leaves it
	// out while the circle is at level 1.
	SupportedLevel uint64 `cbor:"4,keyasint,omitempty"`
}

// RosterChange carries a change that is complete by its own signatures: a rename,
// a retirement, or one that all needed keepers signed at once.
type RosterChange struct {
	Change roster.Change `cbor:"1,keyasint"`
}

// SignPetition adds signatures to a change that needs several keepers, and makes
// the change when they suffice.
type SignPetition struct {
	Change roster.Change `cbor:"1,keyasint"`
	// ElapsedDueAt is the Due of an inheritance that the proposer has seen wait for InheritanceDelay,
	// by its own running time. Nothing else completes one, and this never begins one.
	ElapsedDueAt int64 `cbor:"2,keyasint,omitempty"`
}

// PutAccount makes an account (If zero) or changes the one whose Version is If.
// Devices, Created and Version are the directory's own and ignored on a change.
type PutAccount struct {
	Account   Account `cbor:"1,keyasint"`
	IfVersion uint64  `cbor:"2,keyasint,omitempty"`
	// Space is made along with a new account.
	Space *SpaceSpec `cbor:"3,keyasint,omitempty"`
}

// RemoveAccount ends an account; a keeper of an active box cannot be removed. The
// account's space stays; its albums and sites go to their heirs.
type RemoveAccount struct {
	ID        ident.AccountID `cbor:"1,keyasint"`
	IfVersion uint64          `cbor:"2,keyasint"`
}

// AddAppPassword gives an account one more device password.
type AddAppPassword struct {
	Account     ident.AccountID `cbor:"1,keyasint"`
	AppPassword AppPassword     `cbor:"2,keyasint"`
}

// RemoveAppPassword takes a device password away.
type RemoveAppPassword struct {
	Account       ident.AccountID `cbor:"1,keyasint"`
	AppPasswordID string          `cbor:"2,keyasint"`
}

// UpdateSpace changes Title, Copies and Listed of the space whose Version is If.
type UpdateSpace struct {
	Space     Space  `cbor:"1,keyasint"`
	IfVersion uint64 `cbor:"2,keyasint"`
}

// SetPlacement replaces the placement of a shard whose Version is If. Replicas
// that stay keep ID and box, new ones take unused IDs on active boxes.
type SetPlacement struct {
	Shard         ident.ShardID       `cbor:"1,keyasint"`
	IfVersion     uint64              `cbor:"2,keyasint"`
	Replicas      []placement.Replica `cbor:"3,keyasint"`
	NextReplicaID ident.ReplicaID     `cbor:"4,keyasint"`
}

// SetBoxSettings replaces the settings of the proposing box.
type SetBoxSettings struct {
	Settings BoxSettings `cbor:"1,keyasint"`
}

// UseInvite makes an account with an invite and uses the invite up.
type UseInvite struct {
	Hash    [32]byte   `cbor:"1,keyasint"`
	Account Account    `cbor:"2,keyasint"`
	Space   *SpaceSpec `cbor:"3,keyasint,omitempty"`
}

// ResultCode says how a command ended; the empty Code means that it was done.
type ResultCode string

// The ways in which a command can end. The texts are stored and never change.
const (
	Done ResultCode = ""
	// PetitionPending: the petition was signed and needs further keepers, or time (InheritanceDelay).
	PetitionPending ResultCode = "waiting"
	// Invalid: a field is outside of its limits.
	Invalid ResultCode = "invalid"
	// InactiveBox: the proposing box is not an active one.
	InactiveBox ResultCode = "stranger"
	// NotAuthorized: another box or keeper decides that.
	NotAuthorized ResultCode = "not-yours"
	// Rejected: the roster refuses the change: a bad signature, a name taken, a repeat.
	Rejected ResultCode = "refused"
	// VersionConflict: the record is not the one that the proposer saw.
	VersionConflict ResultCode = "changed"
	// NotFound: there is no such account, space, device or invite.
	NotFound ResultCode = "missing"
	// AlreadyExists: there is such an account, space or device already.
	AlreadyExists ResultCode = "exists"
	// NameTaken: another account or space has that name.
	NameTaken ResultCode = "name-taken"
	// LimitReached: there are as many as there may be.
	LimitReached ResultCode = "full"
	// StillKeeper: the account still keeps an active box.
	StillKeeper ResultCode = "keeps-a-box"
	// WouldLoseQuorum: the circle could decide nothing without the boxes that part. They give their votes
	// away first; see View.PendingDepartures.
	WouldLoseQuorum ResultCode = "still-votes"
	// InviteExpired: the invite is too old.
	InviteExpired ResultCode = "expired"
	// BoxTooOld: the box to be admitted does not read the circle's level.
	BoxTooOld ResultCode = "too-old"
	// CircleLevelTooLow: the command needs a higher level than the circle has.
	CircleLevelTooLow ResultCode = "too-new"
)

// Outcome is what became of a command.
type Outcome struct {
	Code ResultCode `cbor:"1,keyasint,omitempty"`
	// Index is the command's place in the log, and the Version of what it wrote.
	Index uint64 `cbor:"2,keyasint,omitempty"`
	// Replica is what an admitted box got in the circle shard.
	Replica ident.ReplicaID `cbor:"3,keyasint,omitempty"`
	// MissingSignatures is how many more keepers a waiting petition needs.
	MissingSignatures int `cbor:"4,keyasint,omitempty"`
}

// commandPayload is one kind of command.
type commandPayload interface {
	check() error
	apply(*txn) ResultCode
}

// payload returns the one thing that the command asks for.
func (c *Command) payload() (commandPayload, error) {
	var found commandPayload
	n := 0
	set := func(isSet bool, a commandPayload) {
		if isSet {
			found, n = a, n+1
		}
	}
	set(c.CreateCircle != nil, c.CreateCircle)
	set(c.AdmitBox != nil, c.AdmitBox)
	set(c.RosterChange != nil, c.RosterChange)
	set(c.SignPetition != nil, c.SignPetition)
	set(c.DropPetition != nil, c.DropPetition)
	set(c.ResetKeeperPassword != nil, c.ResetKeeperPassword)
	set(c.ChooseSide != nil, c.ChooseSide)
	set(c.AdvanceLeaveTimer != nil, c.AdvanceLeaveTimer)
	set(c.UpdatePendingMerge != nil, c.UpdatePendingMerge)
	set(c.MergeCircle != nil, c.MergeCircle)
	set(c.PutAccount != nil, c.PutAccount)
	set(c.RemoveAccount != nil, c.RemoveAccount)
	set(c.AddAppPassword != nil, c.AddAppPassword)
	set(c.RemoveAppPassword != nil, c.RemoveAppPassword)
	set(c.CreateSpace != nil, c.CreateSpace)
	set(c.SetPlacement != nil, c.SetPlacement)
	set(c.SetBoxSettings != nil, c.SetBoxSettings)
	set(c.Invite != nil, c.Invite)
	set(c.UseInvite != nil, c.UseInvite)
	set(c.LogEvent != nil, c.LogEvent)
	set(c.UpdateSpace != nil, c.UpdateSpace)
	set(c.Takeover != nil, c.Takeover)
	set(c.BeginEra != nil, c.BeginEra)
	set(c.AdvanceNotice != nil, c.AdvanceNotice)
	set(c.MarkSpaceLost != nil, c.MarkSpaceLost)
	set(c.ResetLostSpace != nil, c.ResetLostSpace)
	set(c.PutSealed != nil, c.PutSealed)
	set(c.DropSealed != nil, c.DropSealed)
	set(c.TakeLease != nil, c.TakeLease)
	set(c.AddPasskey != nil, c.AddPasskey)
	set(c.RemovePasskey != nil, c.RemovePasskey)
	set(c.SetMember != nil, c.SetMember)
	set(c.SetOwner != nil, c.SetOwner)
	set(c.SoftDeleteSpace != nil, c.SoftDeleteSpace)
	set(c.PurgeSpace != nil, c.PurgeSpace)
	set(c.SetSite != nil, c.SetSite)
	set(c.PutLink != nil, c.PutLink)
	set(c.DropLink != nil, c.DropLink)
	set(c.MarkNoticeRead != nil, c.MarkNoticeRead)
	set(c.ReviewCredential != nil, c.ReviewCredential)
	if n != 1 {
		return nil, ErrUnknownCommand
	}
	return found, nil
}

func (c *Command) check() error {
	act, err := c.payload()
	if err != nil {
		return err
	}
	if c.Proposer.PublicKey() == nil {
		return fmt.Errorf("directory: command by %.80q: %w", c.Proposer, ident.ErrInvalidBoxID)
	}
	if err := act.check(); err != nil {
		return fmt.Errorf("directory: command %T: %w", act, err)
	}
	return nil
}

// EncodeCommand refuses what DecodeCommand would refuse.
func EncodeCommand(c Command) ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformedCommand, err)
	}
	b, err := wire.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("directory: encode command: %w", err)
	}
	if len(b) > MaxCommandSize {
		return nil, fmt.Errorf("directory: command of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	return b, nil
}

// DecodeCommand reads one command and checks all its limits.
func DecodeCommand(b []byte) (Command, error) {
	if len(b) > MaxCommandSize {
		return Command{}, fmt.Errorf("directory: command of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	var c Command
	if err := wire.Unmarshal(b, &c); err != nil {
		return Command{}, errors.Join(ErrUnknownCommand, err)
	}
	if err := c.check(); err != nil {
		return Command{}, err
	}
	return c, nil
}

func checkOptionalSpace(n *SpaceSpec) error {
	if n == nil {
		return nil
	}
	return n.check()
}

func (f *CreateCircle) check() error {
	if f.Space == nil {
		return f.Account.check()
	}
	return errors.Join(f.Account.check(), f.Space.check())
}

func (a *AdmitBox) check() error {
	if a.Account == nil {
		if a.Space != nil {
			return errors.New("a space without its account")
		}
		return nil
	}
	return errors.Join(a.Account.check(), checkOptionalSpace(a.Space))
}

func (r *RosterChange) check() error { return nil } // the roster checks its own
func (p *SignPetition) check() error { return nil }
func (p *PutAccount) check() error {
	return errors.Join(p.Account.check(), checkOptionalSpace(p.Space))
}
func (r *RemoveAccount) check() error { return checkHexID(string(r.ID)) }
func (d *AddAppPassword) check() error {
	return errors.Join(checkHexID(string(d.Account)), d.AppPassword.check())
}
func (d *RemoveAppPassword) check() error {
	return errors.Join(checkHexID(string(d.Account)), CheckName(d.AppPasswordID))
}
func (p *UpdateSpace) check() error    { return p.Space.check() }
func (s *SetPlacement) check() error   { return placement.ValidateReplicas(s.Replicas, s.NextReplicaID) }
func (s *SetBoxSettings) check() error { return s.Settings.check() }
func (u *UseInvite) check() error      { return errors.Join(u.Account.check(), checkOptionalSpace(u.Space)) }
