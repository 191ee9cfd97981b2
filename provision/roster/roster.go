// Package roster records the members of a circle as a chain of signed changes, which every box
// verifies independently. The package is pure: it uses no clock, no randomness and no I/O.
//
// A change consists of a body and the signatures that its kind requires:
//
//   - Creating a circle is signed by the first box.
//   - An admission is signed by the inviter's box and the joining box.
//   - Renaming a box and retiring it (leaving voluntarily) are signed by the box. Renaming a house
//     is signed by one of its boxes.
//   - Declaring a box lost or stolen is signed by other keepers.
//   - A takeover, in which a box carries on after the majority is lost, is signed by that box and
//     its keeper. It starts a new era of the circle's history.
//   - A gift is a box that is admitted under the inviter's keeper. It can be claimed once, which is
//     signed by the box and its new keeper.
//
// A signature covers the body but not the position in the chain, so signatures can be collected
// while the chain grows. Revisions prevent the replay of an old body. A body names the current
// revision of the box or house that it changes, which is the position in the chain of the change
// that set the value to be replaced. Applying the body gives that box or house a newer revision, so
// the same body cannot apply again.
//
// Format level 2 adds three ways to change a keeper ([KeeperChangeBody]), the circle split
// ([SplitBody]), a new circle for the boxes that left ([BreakawayBody]), and the admission of boxes
// in a circle merge ([MergeAdmitBody]). A program of level 1 rejects an entire chain that contains
// any of these. A box that sends a chain to such a program must therefore truncate it before the
// first of them ([ChangeKind.RequiredFormatLevel]).
//
// A valid chain proves that the right parties signed, but not that the circle agreed. If a chain
// has two valid extensions, the Raft log of the circle shard decides which one took effect.
package roster

import (
	"crypto/ed25519"
	"errors"
	"fmt"
)

// Size limits. Input that exceeds them is rejected before it is processed.
const (
	MaxActiveBoxes               = 64             // active boxes in a circle
	MaxChainLength               = 10_000         // changes in a chain
	MaxChangeSize                = 4 << 10        // bytes in an encoded change
	MaxNameLen                   = 64             // bytes in a name
	MaxSignaturesPerChange       = 8              // signatures on a change
	MaxSplitBoxes                = 32             // boxes that one change may split off from the circle
	MaxChangesPerExtend          = 1_000          // changes that Extend accepts in one call
	changesReservedForDepartures = MaxActiveBoxes // the last changes below MaxChainLength, which may only remove members
	maxTimestamp                 = 1 << 48        // in Unix milliseconds; the year 10889
)

// Errors returned by Apply, Validate and Decode. Every returned error wraps exactly one of them.
var (
	ErrMalformed          = errors.New("malformed change")
	ErrBadSignature       = errors.New("signature is missing, invalid or from an unauthorized signer")
	ErrWrongCircle        = errors.New("change of another circle")
	ErrCircleExists       = errors.New("circle is already founded")
	ErrUnknownBoxOrHouse  = errors.New("no such box or house")
	ErrNotActive          = errors.New("box is not an active member")
	ErrAlreadyMember      = errors.New("box is already a member")
	ErrBoxStolen          = errors.New("box is marked as stolen")
	ErrStaleRevision      = errors.New("change was signed for an earlier revision")
	ErrInvalidName        = errors.New("name must be 1 to 64 bytes of printable, composed Unicode without spaces at its ends")
	ErrNameTooLong        = fmt.Errorf("too long: %w", ErrInvalidName)
	ErrNameTaken          = errors.New("name is taken")
	ErrKeeperKeyMismatch  = errors.New("keeper and keeper's key do not belong together")
	ErrInvalidReplacement = errors.New("replacement is not another active box")
	ErrLastBox            = errors.New("circle's last box cannot leave it")
	ErrCircleFull         = errors.New("circle is full")
	ErrFork               = errors.New("roster chains have diverged")
)

// ChangeKind says what a membership change does. The values are stored and must never change.
type ChangeKind uint8

// The kinds of changes.
const (
	KindCreateCircle  ChangeKind = 1 // a box creates a circle
	KindAdmit         ChangeKind = 2 // a box joins or rejoins
	KindRename        ChangeKind = 3 // a box or a house gets a new name
	KindRetire        ChangeKind = 4 // a box leaves voluntarily
	KindDeclareLost   ChangeKind = 5 // keepers declare a box lost
	KindDeclareStolen ChangeKind = 6 // keepers declare a box stolen; it can never be admitted again

	KindTakeover  ChangeKind = 7 // a box continues the circle after the majority of boxes is lost
	KindClaimGift ChangeKind = 8 // a gift box passes from its giver to the friend it was prepared for

	KindHandover   ChangeKind = 9  // a keeper transfers a box to another keeper
	KindRekey      ChangeKind = 10 // a keeper replaces a key that was lost with the password
	KindInherit    ChangeKind = 11 // the boxes of a deceased keeper pass to an heir
	KindSplit      ChangeKind = 12 // boxes leave the circle without being declared lost or stolen
	KindBreakaway  ChangeKind = 13 // removed boxes continue as a circle of their own
	KindMergeAdmit ChangeKind = 14 // a box joins as part of a circle merge
)

// RequiredFormatLevel returns the format level (the version of the stored data formats) that a release must
// support to handle changes of kind k as this release does.
func (k ChangeKind) RequiredFormatLevel() uint64 {
	if KindHandover <= k && k <= KindMergeAdmit {
		return 2
	}
	return 1
}

// String returns the name of k. The name is part of the signed data.
func (k ChangeKind) String() string {
	switch k {
	case KindCreateCircle:
		return "found"
	case KindAdmit:
		return "admit"
	case KindRename:
		return "rename"
	case KindRetire:
		return "retire"
	case KindDeclareLost:
		return "gone"
	case KindDeclareStolen:
		return "stolen"
	case KindTakeover:
		return "takeover"
	case KindClaimGift:
		return "keep"
	case KindHandover:
		return "hand"
	case KindRekey:
		return "rekey"
	case KindInherit:
		return "inherit"
	case KindSplit:
		return "part"
	case KindBreakaway:
		return "refound"
	case KindMergeAdmit:
		return "marry"
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// signaturePurpose returns the domain separation string that prevents a signature for one kind from
// being used for another.
func (k ChangeKind) signaturePurpose() string { return "redhen roster " + k.String() }

// Change is one signed entry in the chain of membership changes that defines a circle.
type Change struct {
	ChangeKind ChangeKind  `cbor:"1,keyasint"`
	Body       []byte      `cbor:"2,keyasint"` // wire encoding of the kind's body; the signatures cover it
	Sigs       []Signature `cbor:"3,keyasint"` // sorted by key, with each key at most once
}

// Signature is one signature over the body of a change.
type Signature struct {
	SignerKey ed25519.PublicKey `cbor:"1,keyasint"` // the key of a box or of a keeper
	Sig       []byte            `cbor:"2,keyasint"`
}

// BoxStatus is the membership status of a box. The values must never change.
type BoxStatus uint8

// The membership statuses. Only an active box is a member. A retired, lost or split-off box may be
// admitted again, but a stolen box may not.
const (
	StatusActive   BoxStatus = 1
	StatusRetired  BoxStatus = 2
	StatusLost     BoxStatus = 3
	StatusStolen   BoxStatus = 4
	StatusSplitOff BoxStatus = 5
)

// IsLockedOut reports whether a box with this status may still be running outside the circle with
// all the data that it had. If so, the secrets that the circle's boxes share must be replaced,
// because that box knows them.
func (s BoxStatus) IsLockedOut() bool { return s == StatusStolen || s == StatusSplitOff }

// String returns the name of s.
func (s BoxStatus) String() string {
	switch s {
	case StatusActive:
		return "active"
	case StatusRetired:
		return "retired"
	case StatusLost:
		return "gone"
	case StatusStolen:
		return "stolen"
	case StatusSplitOff:
		return "parted"
	}
	return "unknown"
}
