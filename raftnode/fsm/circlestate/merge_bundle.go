package circlestate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/placement"
)

// MaxMergeBundleSize is the maximum size of an encoded MergeBundle, in bytes.
const MaxMergeBundleSize = 2 << 20

// logoutListNamePrefix is the name prefix of the SealedValue records in which each box lists the sessions
// that were logged out.
const logoutListNamePrefix = "logout"

// MergeBundle holds the records that a circle brings along when it merges into another circle. It
// does not include invites, pending membership changes, the event log or encrypted SealedValue
// records. Its passkeys serve only to find those that a user has removed.
type MergeBundle struct {
	JoiningCircleID   ident.CircleID `cbor:"1,keyasint"`
	JoiningCircleName string         `cbor:"2,keyasint"`
	FormatLevel       uint64         `cbor:"3,keyasint"`
	// NextReplicaID is higher than every replica ID that the joining circle's own shard has used.
	NextReplicaID     ident.ReplicaID                      `cbor:"4,keyasint"`
	Boxes             []MergeBundleBox                     `cbor:"5,keyasint"`
	Accounts          []Account                            `cbor:"6,keyasint"`
	PendingKeeperKeys map[ident.AccountID]PendingKeeperKey `cbor:"7,keyasint,omitempty"`
	Spaces            []MergeBundleSpace                   `cbor:"8,keyasint,omitempty"`
	PurgedSpaces      []ident.ShardID                      `cbor:"9,keyasint,omitempty"`
	CompletedMerges   []CompletedMerge                     `cbor:"10,keyasint,omitempty"`
	LoggedOutSessions map[ident.BoxID][]byte               `cbor:"11,keyasint,omitempty"`

	// The remaining fields require ThreeWayMergeMinFormatLevel.

	Histories      []MergedHistory   `cbor:"12,keyasint,omitempty"`
	UserValueNames []string          `cbor:"13,keyasint,omitempty"` // of the users' sealed values
	StayingUsers   []ident.AccountID `cbor:"14,keyasint,omitempty"` // who chose this side after a split
}

// MergeBundleBox is an active box of the joining circle, with the roster change of kind
// [roster.KindMergeAdmit] that admits it.
type MergeBundleBox struct {
	RosterChange roster.Change `cbor:"1,keyasint"`
	Settings     BoxSettings   `cbor:"2,keyasint"`
}

// MergeBundleSpace is a space of the joining circle, with its placement and share links.
type MergeBundleSpace struct {
	Space      Space       `cbor:"1,keyasint"`
	Placement  Placement   `cbor:"2,keyasint"`
	ShareLinks []ShareLink `cbor:"3,keyasint,omitempty"`
	Shares     []Share     `cbor:"4,keyasint,omitempty"` // requires ShareMinFormatLevel
}

// MergeBundle returns the records that this circle brings along when it merges into another circle.
// They include a membership change for each box that admits it to the other circle. If the box's
// keeper has not signed one yet, that change is unsigned and does not name the other circle.
func (v View) MergeBundle() MergeBundle {
	r := v.Roster()
	e, _ := v.PendingMerge()
	p, _ := v.Placement(ident.CircleShard)
	d := MergeBundle{
		JoiningCircleID: r.Circle(), JoiningCircleName: r.Name(), FormatLevel: v.FormatLevel(), NextReplicaID: p.NextReplicaID, PurgedSpaces: v.PurgedSpaces(), CompletedMerges: v.CompletedMerges(),
		PendingKeeperKeys: map[ident.AccountID]PendingKeeperKey{}, LoggedOutSessions: map[ident.BoxID][]byte{},
	}
	for _, b := range r.ActiveBoxes() {
		change := roster.NewMergeAdmitChange(admissionBody(r, b))
		if i := e.admissionIndex(b); i >= 0 {
			change = e.SignedAdmissions[i]
		}
		d.Boxes = append(d.Boxes, MergeBundleBox{change, v.BoxSettings(b.ID)})
		if s, ok := v.SealedValue(logoutListNamePrefix + "/" + string(b.ID)); ok {
			d.LoggedOutSessions[b.ID] = s.Value
		}
	}
	for _, a := range v.Accounts() {
		if d.FormatLevel < ThreeWayMergeMinFormatLevel {
			a.Passkeys = nil // passkeys are bound to this circle's DNS name, which the merge gives up
		}
		for i, p := range a.AppPasswords {
			a.AppPasswords[i] = v.withExposure(a.ID, p)
		}
		d.Accounts = append(d.Accounts, a)
		if k, ok := v.PendingKeeperKey(a.ID); ok {
			d.PendingKeeperKeys[a.ID] = k
		}
	}
	for _, s := range v.Spaces() {
		p, _ := v.Placement(s.ID)
		d.Spaces = append(d.Spaces, MergeBundleSpace{s, p, v.ShareLinks(s.ID), v.StoredShares(s.ID)})
	}
	if d.FormatLevel >= ThreeWayMergeMinFormatLevel {
		d.addHistories(v)
	}
	return d
}

// Redacted returns a copy that has only what [View.PreviewMerge] needs, and no credentials. It is
// safe to send to a circle before anybody has agreed to the merge.
func (mb MergeBundle) Redacted() MergeBundle {
	s := MergeBundle{JoiningCircleID: mb.JoiningCircleID, JoiningCircleName: mb.JoiningCircleName, FormatLevel: mb.FormatLevel, NextReplicaID: mb.NextReplicaID}
	for _, b := range mb.Boxes {
		s.Boxes = append(s.Boxes, MergeBundleBox{roster.Change{ChangeKind: b.RosterChange.ChangeKind, Body: b.RosterChange.Body}, BoxSettings{SupportedLevel: b.Settings.SupportedLevel}})
	}
	for _, a := range mb.Accounts {
		s.Accounts = append(s.Accounts, Account{ID: a.ID, LoginName: a.LoginName, FullName: a.FullName, KeeperKey: a.KeeperKey, PersonalSpace: a.PersonalSpace, IsRemoved: a.IsRemoved})
	}
	for _, p := range mb.Spaces {
		s.Spaces = append(s.Spaces, MergeBundleSpace{Space: Space{ID: p.Space.ID, Name: p.Space.Name, OwnerID: p.Space.OwnerID}})
	}
	return s
}

// DecodeMergeBundle decodes a merge bundle and validates it against all limits.
func DecodeMergeBundle(b []byte) (d MergeBundle, err error) {
	if len(b) > MaxMergeBundleSize {
		return d, fmt.Errorf("circlestate: merge bundle of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err = wire.Unmarshal(b, &d); err == nil {
		err = d.check()
	}
	if err != nil {
		return MergeBundle{}, fmt.Errorf("circlestate: merge bundle: %w", err)
	}
	return d, nil
}

// maxBundleReplicaID limits the replica IDs in a merge bundle, so that there is room for further
// IDs above them.
const maxBundleReplicaID = 1 << 60

func (mb *MergeBundle) check() error {
	if len(mb.Boxes) == 0 || len(mb.Boxes) > roster.MaxActiveBoxes || mb.NextReplicaID > maxBundleReplicaID {
		return errOutOfBounds
	}
	errs := []error{checkCircleID(mb.JoiningCircleID), roster.ValidateName(mb.JoiningCircleName), checkHistories(mb.Histories, MaxMergeBundleSize)}
	if mb.FormatLevel < ThreeWayMergeMinFormatLevel && mb.usesLevel4() {
		errs = append(errs, errors.New("a field needs a higher format level")) // a box of that level could not decode the bundle
	}
	if mb.FormatLevel < FileShareMinFormatLevel && slices.ContainsFunc(mb.Spaces, MergeBundleSpace.hasFileSharesOrEditorLinks) {
		errs = append(errs, errors.New("shared files and the links of editors need a higher format level"))
	}
	if mb.FormatLevel < LibraryFoldersMinFormatLevel && slices.ContainsFunc(mb.Spaces, MergeBundleSpace.hasChosenFolders) {
		errs = append(errs, errors.New("the folders of a library need a higher format level"))
	}
	if mb.FormatLevel < ResumableLibraryMinFormatLevel && slices.ContainsFunc(mb.Spaces, MergeBundleSpace.hasResumableLibrary) {
		errs = append(errs, errors.New("the folders of a paused library need a higher format level"))
	}
	if mb.FormatLevel < ContainersMinFormatLevel && slices.ContainsFunc(mb.Spaces, MergeBundleSpace.hasLevel5ServiceSettings) {
		errs = append(errs, errors.New("the containers or open paths of a service need a higher format level"))
	}
	if mb.FormatLevel < ComposeProjectMinFormatLevel && slices.ContainsFunc(mb.Spaces, MergeBundleSpace.needsComposeProjectLevel) {
		errs = append(errs, errors.New("the compose project of a service needs a higher format level"))
	}
	for _, name := range mb.UserValueNames {
		errs = append(errs, CheckSealedName(name))
	}
	for _, id := range mb.StayingUsers {
		errs = append(errs, checkHexID(string(id)))
	}
	for _, b := range mb.Boxes {
		_, err := b.RosterChange.MergeAdmitBody()
		errs = append(errs, err, b.Settings.check())
	}
	for _, a := range mb.Accounts {
		errs = append(errs, a.check())
	}
	for _, k := range mb.PendingKeeperKeys {
		errs = append(errs, checkSecretSizes(k.Key, k.SealedKey, []byte(k.HelperAccount)))
	}
	for _, s := range mb.Spaces {
		errs = append(errs, s.check())
		if len(s.Shares) > ShareLimit(mb.FormatLevel) {
			errs = append(errs, errOutOfBounds)
		}
	}
	for _, m := range mb.CompletedMerges {
		errs = append(errs, m.check())
	}
	if slices.ContainsFunc(mb.PurgedSpaces, func(id ident.ShardID) bool { return id <= ident.CircleShard }) {
		errs = append(errs, errors.New("invalid ID of a purged space"))
	}
	return errors.Join(errs...)
}

func (mb *MergeBundle) usesLevel4() bool {
	return len(mb.Histories)+len(mb.UserValueNames)+len(mb.StayingUsers) > 0 || slices.ContainsFunc(mb.Spaces, func(s MergeBundleSpace) bool { return s.Space.requiredLevel() >= 4 || len(s.Shares) > 0 }) ||
		slices.ContainsFunc(mb.Accounts, func(a Account) bool { return a.PasswordOnlyAtHome })
}

func (s *MergeBundleSpace) check() error {
	if len(s.ShareLinks) > MaxLinksPerSpace || len(s.Space.InitialReplicas) > placement.MaxReplicas || s.Placement.NextReplicaID > maxBundleReplicaID {
		return errOutOfBounds
	}
	errs := []error{s.Space.check(), placement.ValidateReplicas(s.Placement.Replicas, s.Placement.NextReplicaID)}
	for _, l := range s.ShareLinks {
		errs = append(errs, (&PutShareLink{Link: l}).check())
	}
	for _, share := range s.Shares {
		errs = append(errs, share.check())
	}
	return errors.Join(errs...)
}

func checkCircleID(id ident.CircleID) error {
	if len(id) != 32 {
		return fmt.Errorf("%.40q is not a circle ID", id)
	}
	return errors.Join(checkHexID(string(id[:16])), checkHexID(string(id[16:])))
}

// mergeBundlePrefix returns the name prefix of the SealedValue records that hold the parts of the
// encoded MergeBundle of the joining circle until its MergeCircle command is applied.
func mergeBundlePrefix(from ident.CircleID) string { return "dowry/" + string(from) }

func mergeBundlePartName(from ident.CircleID, n int) string {
	return mergeBundlePrefix(from) + "/" + strconv.Itoa(n)
}

// Commands returns the commands with which the inviting box merges the joining circle's records mb
// into its own circle. It uses the inviter's key to sign the changes that admit the joining boxes.
// The caller first proposes parts, which store mb piece by piece, and then merge, which allows at
// most maxUsers users in the resulting circle. If merge is rejected, the caller proposes drop to
// delete the stored pieces.
//
// The ID of merge is derived from invite. Every retry therefore gets the outcome of the first
// attempt, and a rejection is final.
func (mb MergeBundle) Commands(inviter ident.Key, invite string, maxUsers int) (parts []Command, merge, drop Command) {
	mb.Boxes = slices.Clone(mb.Boxes)
	for i, b := range mb.Boxes {
		mb.Boxes[i].RosterChange = roster.AddSignature(b.RosterChange, inviter)
	}
	encoded := wire.MustMarshal(mb)
	for part := range slices.Chunk(encoded, MaxSealedValueSize) {
		parts = append(parts, Command{PutSealedValue: &PutSealedValue{Name: mergeBundlePartName(mb.JoiningCircleID, len(parts)), Value: part}})
	}
	id := sha256.Sum256([]byte("marry " + string(mb.JoiningCircleID) + " " + invite))
	merge = Command{ID: [16]byte(id[:]), MergeCircle: &MergeCircle{JoiningCircleID: mb.JoiningCircleID, BundlePartCount: len(parts), BundleChecksum: sha256.Sum256(encoded), MaxUsers: maxUsers}}
	return parts, merge, Command{DropSealedValue: &DropSealedValue{Name: mergeBundlePrefix(mb.JoiningCircleID)}}
}
