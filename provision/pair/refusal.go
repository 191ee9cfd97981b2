package pair

import (
	"errors"

	"redhen/provision/roster"
)

// RefusalCode says why a box was not let in. Its numbers are sent and never change.
type RefusalCode uint8

const (
	CodeMalformed         RefusalCode = 1  // what came makes no sense
	CodeTicketUnknown     RefusalCode = 2  // the inviter never made this ticket, or has forgotten it
	CodeTicketExpired     RefusalCode = 3  // too late
	CodeTicketUsed        RefusalCode = 4  // another box came with it
	CodeTicketRevoked     RefusalCode = 5  // taken back
	CodeTicketLocked      RefusalCode = 6  // too many wrong proofs
	CodeWrongCircle       RefusalCode = 7  // made for a circle that the inviter is no longer in
	CodeAlreadyInCircle   RefusalCode = 8  // the box is in a circle already
	CodeRejected          RefusalCode = 9  // the inviter said no
	CodeWrongProof        RefusalCode = 10 // not the secret
	CodeNameTaken         RefusalCode = 11 // the box, house or account must be called differently
	CodeInvalidName       RefusalCode = 12
	CodeCircleFull        RefusalCode = 13
	CodeBoxStolen         RefusalCode = 14 // marked as stolen
	CodeInviterBusy       RefusalCode = 15 // too many at once
	CodeKeeperKeyMismatch RefusalCode = 16 // the keeper and the key do not belong together
	CodeBoxTooOld         RefusalCode = 17 // it does not read what the circle keeps; a box of level 1 tells that as Garbage
)

// RefusalError is an error that a person can read. What it says is final for this
// ticket and application. Nothing was changed on either side, but that a wrong proof
// is counted.
type RefusalError struct {
	Code RefusalCode
}

// Error returns the sentence.
func (r *RefusalError) Error() string { return r.UserMessage() }

// UserMessage says to a person what happened and the one thing to do.
func (r *RefusalError) UserMessage() string {
	switch r.Code {
	case CodeTicketUnknown:
		return "The inviting box does not know this invite. Nothing was changed. Ask your friend for a new one."
	case CodeTicketExpired:
		return "This invite is too old. Nothing was changed. Ask your friend for a new one."
	case CodeTicketUsed:
		return "Another box has already joined with this invite. Nothing was changed. Ask your friend for a new one."
	case CodeTicketRevoked:
		return "Your friend has taken this invite back. Nothing was changed. Ask for a new one."
	case CodeTicketLocked:
		return "This invite was tried wrongly too often and no longer works. Ask your friend for a new one."
	case CodeWrongCircle:
		return "This invite is for a circle that your friend's box is no longer part of. Nothing was changed. Ask for a new one."
	case CodeAlreadyInCircle:
		return "This box is already in a circle. Nothing was changed. The two circles can become one: see redhen merge --help."
	case CodeRejected:
		return "Your friend said no. Nothing was changed. If that was a mistake, ask for a new invite."
	case CodeWrongProof:
		return "The invite does not match. Scan or type it again."
	case CodeNameTaken:
		return "The circle already has a box or house of that name, or a person with that login. Nothing was changed. Choose another one and try again."
	case CodeInvalidName:
		return "That name cannot be used. Nothing was changed. Choose one of 1 to 64 letters, digits or signs."
	case CodeCircleFull:
		return "The circle is full. Nothing was changed."
	case CodeBoxStolen:
		return "This box was reported as stolen and cannot join the circle. Nothing was changed."
	case CodeInviterBusy:
		return "Too many boxes are asking at once. Nothing was changed. Try again in a minute."
	case CodeBoxTooOld:
		return "The redhen on the new box is too old for this circle. Nothing was changed, and the invite is not used up. Put the newest redhen on that box, and try again."
	case CodeKeeperKeyMismatch:
		return "The keeper's key does not belong to that account of the circle. Nothing was changed. Log in to it and try again."
	}
	return "The two boxes did not understand each other. Nothing was changed. Bring both up to date and try again."
}

// asRefusal returns the refusal in err, nil when it is another error.
func asRefusal(err error) *RefusalError {
	r, _ := errors.AsType[*RefusalError](err)
	return r
}

// refusalFromRosterError translates what the roster says about an admission.
func refusalFromRosterError(err error) *RefusalError {
	for _, m := range []struct {
		err  error
		code RefusalCode
	}{
		{roster.ErrNameTaken, CodeNameTaken},
		{roster.ErrInvalidName, CodeInvalidName},
		{roster.ErrCircleFull, CodeCircleFull},
		{roster.ErrBoxStolen, CodeBoxStolen},
		{roster.ErrAlreadyMember, CodeAlreadyInCircle},
		{roster.ErrWrongCircle, CodeWrongCircle},
		{roster.ErrKeeperMismatch, CodeKeeperKeyMismatch},
	} {
		if errors.Is(err, m.err) {
			return &RefusalError{m.code}
		}
	}
	return &RefusalError{CodeMalformed}
}
