// Package roster keeps who belongs to a circle, as a chain of signed changes
// that every box verifies on its own. It is pure: no clock, no randomness, no I/O.
//
// A change carries a body and the signatures that it needs: found by the box;
// admit by the inviter's box and the joiner's; rename and retire by the box (a
// house: by a box of it); gone and stolen by other keepers; a takeover by the box
// that goes on and its keeper; keep by a box that was admitted as a gift, once, and
// its new keeper. A signature covers
// the body, not the position in the chain, so that signatures can be gathered
// while the chain grows. What keeps an old body from being used again is Rev:
// every body names the change that gave its subject the standing it means to
// end, and applying a body gives its subject a newer one.
//
// Level 2 of formats adds three ways to another keeper ([KeeperChangeBody]), the parting of friends
// ([SplitBody]), a circle of their own for those who went ([BreakawayBody]), and boxes that come with
// their circle ([MergeAdmitBody]). A program of level 1 refuses a whole chain that has one of
// them: whoever hands a chain to such a program ends it before ([Kind.Level]).
//
// A valid chain proves that the right people signed, not that the circle
// agreed: of two valid extensions of one chain, the circle shard's raft log
// says which one happened.
package roster

import (
	"crypto/ed25519"
	"errors"
	"fmt"
)

// Limits. Whatever is over them is refused before it is looked at.
const (
	MaxBoxes              = 64       // active boxes of a circle
	MaxChanges            = 10_000   // changes of a chain
	MaxChangeSize         = 4 << 10  // bytes of an encoded change
	MaxNameLen            = 64       // bytes of a name
	MaxSignatures         = 8        // signatures of a change
	MaxSplitBoxes         = 32       // boxes that part in one change
	MaxSuffixLen          = 1_000    // changes that Extend takes at once
	reservedForDepartures = MaxBoxes // last changes of a chain: only active boxes' departures may use them
	maxTimestamp          = 1 << 48  // milliseconds: the year 10889
)

// What Apply, Check and Decode refuse. Errors wrap exactly one of these.
var (
	ErrMalformed          = errors.New("malformed change")
	ErrBadSignature       = errors.New("signature missing, wrong, or of someone who has no say")
	ErrWrongCircle        = errors.New("change of another circle")
	ErrCircleExists       = errors.New("circle is already founded")
	ErrUnknownBoxOrHouse  = errors.New("no such box or house")
	ErrNotActive          = errors.New("box is not an active member")
	ErrAlreadyMember      = errors.New("box is already a member")
	ErrBoxStolen          = errors.New("box is marked as stolen")
	ErrStaleRevision      = errors.New("change was signed for an earlier standing")
	ErrInvalidName        = errors.New("name must be 1 to 64 bytes of printable, composed Unicode without spaces at its ends")
	ErrNameTaken          = errors.New("name is taken")
	ErrKeeperMismatch     = errors.New("keeper and keeper's key do not belong together")
	ErrInvalidReplacement = errors.New("replacement is not another active box")
	ErrLastBox            = errors.New("circle's last box cannot leave it")
	ErrCircleFull         = errors.New("circle is full")
	ErrFork               = errors.New("chains have parted")
)

// Kind says what a change does. Its numbers are stored and never change.
type Kind uint8

// The kinds of changes.
const (
	KindCreateCircle  Kind = 1 // a box begins a circle
	KindAdmit         Kind = 2 // a box joins, or comes back
	KindRename        Kind = 3 // a box or a house is called differently
	KindRetire        Kind = 4 // a box leaves by its own will
	KindDeclareLost   Kind = 5 // keepers say that a box is lost
	KindDeclareStolen Kind = 6 // keepers say that a box is in wrong hands: it is never let in again

	KindTakeover  Kind = 7 // a box goes on without those that are lost, although they were the majority
	KindClaimGift Kind = 8 // a box that was a gift gets the keeper whom it was made for

	KindHandover   Kind = 9  // a keeper hands a box on to another
	KindRekey      Kind = 10 // a keeper who lost the key with the password gets another
	KindInherit    Kind = 11 // the boxes of a keeper who died go to an heir
	KindSplit      Kind = 12 // boxes go their own way, as friends
	KindBreakaway  Kind = 13 // boxes that are out go on as a circle of their own
	KindMergeAdmit Kind = 14 // a box comes with its whole circle
)

// Level returns the level of formats that a program needs to treat k as this one does.
func (k Kind) Level() uint64 {
	if KindHandover <= k && k <= KindMergeAdmit {
		return 2
	}
	return 1
}

// String returns the word for k, which is part of what is signed.
func (k Kind) String() string {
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

// signaturePurpose keeps a signature for one kind from being used for another.
func (k Kind) signaturePurpose() string { return "redhen roster " + k.String() }

// Change is one link of the chain.
type Change struct {
	Kind Kind        `cbor:"1,keyasint"`
	Body []byte      `cbor:"2,keyasint"` // wire encoding of the kind's body; what the signatures cover
	Sigs []Signature `cbor:"3,keyasint"` // ascending by key, each key once
}

// Signature is one signature over a change's body.
type Signature struct {
	Key ed25519.PublicKey `cbor:"1,keyasint"` // of a box or of a keeper
	Sig []byte            `cbor:"2,keyasint"`
}

// Status is a box's standing in the circle. Its numbers never change.
type Status uint8

// The standings. Only an active box is a member; a retired, gone or parted one may be
// admitted again, a stolen one never.
const (
	StatusActive   Status = 1
	StatusRetired  Status = 2
	StatusLost     Status = 3
	StatusStolen   Status = 4
	StatusSplitOff Status = 5
)

// IsLockedOut reports whether the box may run on outside the circle with all that it knew, so
// that the circle's secrets have to be changed.
func (s Status) IsLockedOut() bool { return s == StatusStolen || s == StatusSplitOff }

// String returns the word for s.
func (s Status) String() string {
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
