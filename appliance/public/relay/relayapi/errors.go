package relayapi

import "errors"

var (
	// ErrUnreachable means that the relay did not answer at any of its addresses.
	ErrUnreachable = errors.New("the relay does not answer")
	// ErrRelayTooOld means that the relay runs a release that does not support [Protocol].
	ErrRelayTooOld = errors.New("the relay must be updated")
)

// Refusal is the reason for which a relay refused a request. The values are part of the protocol. A
// newer relay may send values that are not listed here.
type Refusal string

// The refusals that a relay can send.
const (
	ErrInvitationUnknown   Refusal = "invitation-unknown" // never issued, or withdrawn
	ErrInvitationExpired   Refusal = "invitation-expired"
	ErrInvitationUsed      Refusal = "invitation-used"
	ErrWrongInvitationKind Refusal = "wrong-invitation-kind" // see Invitation.ForRelay
	ErrNoZone              Refusal = "no-zone"               // the relay offers no names
	ErrInvalidLabel        Refusal = "invalid-label"
	ErrLabelTaken          Refusal = "label-taken"
	ErrWeeklyNameLimit     Refusal = "weekly-name-limit"
	ErrTooManyLabels       Refusal = "too-many-labels" // for one circle
	ErrRemoved             Refusal = "removed"         // the operator has removed the circle
	ErrNotMember           Refusal = "not-member"      // the box is not in the circle
	ErrNotAdmitted         Refusal = "not-admitted"    // the relay does not know the grant or the box
	ErrInvalidRecord       Refusal = "invalid-record"
	ErrProbeNotAllowed     Refusal = "probe-not-allowed"
	ErrNoAddressFamily     Refusal = "no-address-family" // the relay lacks IPv4 or IPv6
	ErrTooManyRelays       Refusal = "too-many-relays"
	ErrBusy                Refusal = "busy" // a rate limit was reached
	ErrBadRequest          Refusal = "bad-request"
	ErrRelayFailure        Refusal = "relay-failure" // for example a full disk; the relay logs the cause
)

// Error returns a message that contains the code of the refusal.
func (r Refusal) Error() string { return "the relay refused the request: " + string(r) }
