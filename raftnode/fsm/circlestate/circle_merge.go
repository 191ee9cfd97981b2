package circlestate

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Result codes that explain why another circle cannot be merged in. A merge can also fail with
// BoxTooOld (for a box of the joining circle), CircleLevelTooLow (because of a box in this circle),
// AlreadyExists (a box or the circle itself is already here) and RejectedByRoster.
const (
	TooManyUsers  ResultCode = "too-many-people"
	TooManyBoxes  ResultCode = "too-many-boxes"
	TooManySpaces ResultCode = "too-many-spaces"
	// StolenBoxBarred means that one of the joining boxes was reported stolen in this circle.
	StolenBoxBarred ResultCode = "barred"
)

// MergeCircle atomically merges another circle into this one, with its boxes, users and spaces. The
// MergeBundle must have been stored in parts beforehand; see [MergeBundle.Commands].
type MergeCircle struct {
	JoiningCircleID ident.CircleID `cbor:"1,keyasint"`
	BundlePartCount int            `cbor:"2,keyasint"`
	BundleChecksum  [32]byte       `cbor:"3,keyasint"` // SHA-256 of the concatenated parts
	MaxUsers        int            `cbor:"4,keyasint"` // maximum number of accounts after the merge
}

// CompletedMerge records that a circle merged into this one, either directly or by way of another
// circle that merged later.
type CompletedMerge struct {
	JoinedCircleID   ident.CircleID `cbor:"1,keyasint"`
	JoinedCircleName string         `cbor:"2,keyasint"`
	MergedAt         int64          `cbor:"3,keyasint"` // Unix milliseconds
	JoinedBoxes      []ident.BoxID  `cbor:"4,keyasint"`
	// CommonSpaces lists the spaces that both circles had. For each of them, this circle's Raft
	// group continues. The joining boxes stop using their own replicas, and the changes in those
	// replicas are merged into this circle's copy.
	CommonSpaces  []ident.ShardID `cbor:"5,keyasint,omitempty"`
	RenamedLogins []RenamedLogin  `cbor:"6,keyasint,omitempty"`
	// RenamedBoxOldNames holds the previous names of the boxes that were renamed or whose house was
	// renamed.
	RenamedBoxOldNames []JoiningBoxPlan `cbor:"7,keyasint,omitempty"`
	// ReplicaIDFloors holds, for each of the CommonSpaces, an ID that is higher than all replica
	// IDs that the joining boxes had before the merge.
	ReplicaIDFloors map[ident.ShardID]ident.ReplicaID `cbor:"8,keyasint,omitempty"`
}

// RenamedLogin records a login name that a merge changed because the name was taken.
type RenamedLogin struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	OldName string          `cbor:"2,keyasint"`
	NewName string          `cbor:"3,keyasint"`
}

// MergePreview is what the inviting circle tells a joining circle about the expected result of
// merging the two. The names in it are for display.
type MergePreview struct {
	InvitingCircleID   ident.CircleID `cbor:"1,keyasint"`
	InvitingCircleName string         `cbor:"2,keyasint"`
	InvitingBox        ident.BoxID    `cbor:"3,keyasint"`
	// InvitingCircleHouses, InvitingCircleKeepers and InvitingCircleUserCount describe the inviting
	// circle before the merge.
	InvitingCircleHouses    []string `cbor:"4,keyasint,omitempty"`
	InvitingCircleKeepers   []string `cbor:"5,keyasint,omitempty"`
	InvitingCircleUserCount int      `cbor:"6,keyasint,omitempty"`

	JoiningBoxes     []JoiningBoxPlan `cbor:"7,keyasint,omitempty"`
	RenamedLogins    []RenamedLogin   `cbor:"8,keyasint,omitempty"`
	CommonSpaceCount int              `cbor:"9,keyasint,omitempty"`
	// RenamedSpaces is set only if the joining circle has ThreeWayMergeMinFormatLevel.
	RenamedSpaces []RenamedSpace `cbor:"10,keyasint,omitempty"`
}

// RenamedSpace is a space of the joining circle whose name is taken.
type RenamedSpace struct {
	ID      ident.ShardID `cbor:"1,keyasint"`
	NewName string        `cbor:"2,keyasint"`
}

// JoiningBoxPlan says how a box will be admitted when its circle merges into another. It holds the
// name that the box will have, the name of its house, and BoxRevision. BoxRevision is the revision of the box's
// entry in the inviting circle's membership list, and the signed change that admits the box must
// state it.
type JoiningBoxPlan struct {
	Box         ident.BoxID `cbor:"1,keyasint"`
	BoxRevision uint64      `cbor:"2,keyasint,omitempty"`
	Name        string      `cbor:"3,keyasint"`
	HouseName   string      `cbor:"4,keyasint"`
}

// JoiningBox returns the plan for one box of the joining circle. It returns the zero value for a
// box that was added after the preview was made.
func (p MergePreview) JoiningBox(id ident.BoxID) JoiningBoxPlan {
	if i := slices.IndexFunc(p.JoiningBoxes, func(f JoiningBoxPlan) bool { return f.Box == id }); i >= 0 {
		return p.JoiningBoxes[i]
	}
	return JoiningBoxPlan{}
}

// Check returns an error if the preview has values that no circle can have.
func (p *MergePreview) Check() error {
	if max(len(p.InvitingCircleHouses), len(p.InvitingCircleKeepers)) > roster.MaxActiveBoxes || p.InvitingBox.PublicKey() == nil {
		return errOutOfBounds
	}
	errs := []error{checkCircleID(p.InvitingCircleID), roster.ValidateName(p.InvitingCircleName), checkRenamedLogins(p.RenamedLogins)}
	for _, name := range slices.Concat(p.InvitingCircleHouses, p.InvitingCircleKeepers) {
		errs = append(errs, checkText(name))
	}
	for _, s := range p.RenamedSpaces {
		errs = append(errs, CheckName(s.NewName))
	}
	return errors.Join(append(errs, checkJoiningBoxPlans(p.JoiningBoxes))...)
}

func checkJoiningBoxPlans(list []JoiningBoxPlan) error {
	if len(list) > roster.MaxActiveBoxes {
		return errOutOfBounds
	}
	var errs []error
	for _, b := range list {
		if b.Box.PublicKey() == nil {
			return ident.ErrInvalidBoxID
		}
		errs = append(errs, roster.ValidateName(b.Name), roster.ValidateName(b.HouseName))
	}
	return errors.Join(errs...)
}

func (m *CompletedMerge) check() error {
	if len(m.JoinedBoxes) > roster.MaxActiveBoxes || slices.ContainsFunc(m.JoinedBoxes, func(b ident.BoxID) bool { return b.PublicKey() == nil }) {
		return errOutOfBounds
	}
	return errors.Join(checkCircleID(m.JoinedCircleID), roster.ValidateName(m.JoinedCircleName), checkRenamedLogins(m.RenamedLogins), checkJoiningBoxPlans(m.RenamedBoxOldNames))
}

func checkRenamedLogins(list []RenamedLogin) error {
	if len(list) > MaxAccounts {
		return errOutOfBounds
	}
	var errs []error
	for _, l := range list {
		errs = append(errs, checkHexID(string(l.Account)), CheckName(l.OldName), CheckName(l.NewName))
	}
	return errors.Join(errs...)
}

// CompletedMerges returns all completed merges, in the order in which this circle learned of them.
func (v View) CompletedMerges() []CompletedMerge {
	return allRecords[CompletedMerge](v, tableCompletedMerges)
}

// FindCompletedMerge returns the most recent merge in which the given box joined from the given
// circle.
func (v View) FindCompletedMerge(from ident.CircleID, box ident.BoxID) (CompletedMerge, bool) {
	for _, m := range slices.Backward(v.CompletedMerges()) {
		if m.JoinedCircleID == from && slices.Contains(m.JoinedBoxes, box) {
			return m, true
		}
	}
	return CompletedMerge{}, false
}

// ReplicaIDFloor returns the lowest replica ID that can still be valid for a space on a box that
// left the circle in a split and returned through a circle merge. On its return, the box stopped
// using its older replicas because they had diverged, but the space's Raft membership may still
// list them. The result is zero if the box did not return in this way.
func (v View) ReplicaIDFloor(space ident.ShardID, box ident.BoxID) (below ident.ReplicaID) {
	for _, m := range v.CompletedMerges() {
		if slices.Contains(m.JoinedBoxes, box) {
			below = max(below, m.ReplicaIDFloors[space])
		}
	}
	return below
}

// AccountsForLogin returns the accounts that a login name may refer to at the box at: the account
// that has the name now, and the accounts that had it until a circle merge renamed them. If the box
// joined in such a merge, the renamed account comes first, because the name has always referred to
// that account there.
func (v View) AccountsForLogin(login string, at ident.BoxID) (list []Account) {
	if a, ok := v.AccountByName(login); ok {
		list = append(list, a)
	}
	for _, m := range slices.Backward(v.CompletedMerges()) {
		for _, l := range m.RenamedLogins {
			if l.OldName != login || slices.ContainsFunc(list, func(a Account) bool { return a.ID == l.Account }) {
				continue
			}
			switch a, ok := v.Account(l.Account); {
			case !ok || a.IsRemoved:
			case slices.Contains(m.JoinedBoxes, at):
				list = slices.Insert(list, 0, a)
			default:
				list = append(list, a)
			}
		}
	}
	return list
}

// HadLoginName reports whether an account had the given login name before its circle was merged in.
func (v View) HadLoginName(id ident.AccountID, login string) bool {
	return slices.ContainsFunc(v.CompletedMerges(), func(m CompletedMerge) bool {
		return slices.ContainsFunc(m.RenamedLogins, func(l RenamedLogin) bool { return l.Account == id && l.OldName == login })
	})
}

// PreviewMerge returns what a MergeCircle command from the box inviter would do with d, the data of
// the joining circle, which may be redacted. It does not change the state.
func (v View) PreviewMerge(d MergeBundle, inviter ident.BoxID, maxUsers int) (MergePreview, ResultCode) {
	r := v.Roster()
	o := MergePreview{InvitingCircleID: r.Circle(), InvitingCircleName: r.Name(), InvitingBox: inviter, InvitingCircleUserCount: int(v.readMeta().AccountCount)}
	for _, h := range r.ActiveHouses() {
		o.InvitingCircleHouses = append(o.InvitingCircleHouses, h.Name)
	}
	for _, a := range v.Accounts() {
		if _, isKeeper := r.KeeperKey(a.ID); isKeeper {
			o.InvitingCircleKeepers = append(o.InvitingCircleKeepers, cmp.Or(a.FullName, a.LoginName))
		}
	}
	w := newCircleMergeTxn(&txn{View: v, cmd: Command{ProposerBox: inviter}, meta: v.readMeta(), roster: r}, d)
	w.dryRun = true
	if code := w.mergeAll(maxUsers); code != Done {
		return o, code
	}
	for _, id := range w.completedMerge.JoinedBoxes {
		was, _ := r.Box(id)
		b, _ := w.roster.Box(id)
		h, _ := w.roster.House(b.House)
		o.JoiningBoxes = append(o.JoiningBoxes, JoiningBoxPlan{id, was.StatusRevision, b.Name, h.Name})
	}
	o.RenamedLogins, o.RenamedSpaces, o.CommonSpaceCount = w.completedMerge.RenamedLogins, w.renamedSpaces, len(w.completedMerge.CommonSpaces)
	return o, Done
}

func (m *MergeCircle) check() error {
	if m.BundlePartCount < 1 || m.BundlePartCount > MaxSealedValues || m.MaxUsers < 0 {
		return errOutOfBounds
	}
	return checkCircleID(m.JoiningCircleID)
}

func (m *MergeCircle) apply(t *txn) ResultCode {
	var encoded []byte
	for n := range m.BundlePartCount {
		part, _ := t.SealedValue(mergeBundlePartName(m.JoiningCircleID, n))
		encoded = append(encoded, part.Value...)
	}
	if sha256.Sum256(encoded) != m.BundleChecksum {
		return NotFound
	}
	d, err := DecodeMergeBundle(encoded)
	if err != nil || d.JoiningCircleID != m.JoiningCircleID {
		return Invalid
	}
	w := newCircleMergeTxn(t, d)
	code := w.mergeAll(m.MaxUsers)
	t.writes, t.meta = append(t.writes, w.flushedWrites...), w.meta
	return code
}

// commandsAfterCircleMerge is the variant of [BranchMergeCommands] for a source that is the old
// state of a circle that was merged into the target. That merge normally carried over everything.
// If the old circle kept running for a while in the belief that the merge had failed, the commands
// add the users and spaces that it created in that time. After a reunion they also merge the
// sharing settings, which MergeCircle does not do below format level 4.
func (b *branchDiff) commandsAfterCircleMerge() []Command {
	if roster.CommonPrefixLen(b.source.Roster(), b.target.Roster()) > 0 {
		for _, s := range b.target.Spaces() {
			b.mergeSharing(s)
		}
	}
	for _, a := range b.source.Accounts() {
		if _, known := b.target.Account(a.ID); !known && !a.IsRemoved {
			b.mergeNewAccount(a)
		}
	}
	for _, s := range b.source.Spaces() {
		b.mergeNewSpace(s, b.mergingBox)
	}
	return b.commands
}
