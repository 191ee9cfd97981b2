// Package usererror finds the message, code and status with which pages and the API report an error.
//
// Packages under appliance return an [*i18n.Error]. The lower layers cannot import that type, so
// this package holds the table for their errors. Package space explains the errors of files.
package usererror

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"redhen/appliance/i18n"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/pair"
	"redhen/provision/pair/qr"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/fsm/placement"
)

// From returns the user-facing form of err, which callers must not modify. It returns nil if err is
// nil, an error of a file or an internal error.
func From(err error) *i18n.Error {
	if e, ok := errors.AsType[*i18n.Error](err); ok {
		return e
	}
	if refusal, ok := errors.AsType[*pair.RefusalError](err); ok {
		code := cmp.Or(pairingCodes[refusal.Code], "garbage")
		e := &i18n.Error{Key: "refusal.invite." + code, StableCode: code, Status: http.StatusConflict, Cause: err}
		if refusal.Code == pair.CodeNameTaken || refusal.Code == pair.CodeInvalidName {
			e.Field = "box"
		}
		return e
	}
	for _, row := range table {
		if errors.Is(err, row.err) {
			return &i18n.Error{Key: row.key, StableCode: row.code, Status: row.status, Field: row.field, Cause: err}
		}
	}
	return nil
}

// table lists the errors of the lower layers. The first match wins.
var table = []struct {
	err              error
	status           int
	code, key, field string
}{
	{circlestate.ErrNoCircle, 409, "no-circle", "error.no-circle", ""},
	{pair.ErrNoCircle, 409, "no-circle", "error.no-circle", ""},
	{netaddr.ErrBadHost, 409, "bad-host", "refusal.bad-host", ""},
	{netaddr.ErrBadPort, 409, "bad-port", "refusal.bad-port", ""},
	{netaddr.ErrUnusableAddr, 409, "unusable-address", "refusal.unusable-address", ""},
	{circlestate.ErrBoxStillOnline, 409, "not-lost", "refusal.not-lost", ""},
	{circlestate.ErrQuorumRemains, 409, "enough-left", "refusal.enough-left", ""},
	{catalog.ErrNoHistory, 400, "no-history", "bucket.error.no-history", ""},
	{ticket.ErrNotTicket, 409, "no-ticket", "error.no-ticket", "ticket"},
	{ticket.ErrIncomplete, 409, "incomplete-ticket", "error.incomplete", "ticket"},
	{ticket.ErrUnsupportedVersion, 409, "newer-ticket", "error.newer", "ticket"},
	{ticket.ErrBackupTicket, 409, "backup-ticket", "backup-partner.backup-ticket", "ticket"},
	{ticket.ErrNoAddress, 409, "no-address", "refusal.no-address", ""},
	{qr.ErrNoCode, 400, "bad-request", "error.no-code", "photo"},
	{qr.ErrFormat, 400, "bad-request", "error.no-picture", "photo"},
	{qr.ErrTooLarge, 400, "bad-request", "error.large-picture", "photo"},
	{pair.ErrNoPendingJoin, 409, "not-waiting", "refusal.not-waiting", ""},
	{pair.ErrNoOpenTicket, 409, "no-open-ticket", "refusal.no-open-ticket", ""},
	{roster.ErrNameTaken, 409, "name-taken", "error.name-taken", "box"},
	{roster.ErrNameTooLong, 409, "bad-name", "error.name-long", "box"},
	{roster.ErrInvalidName, 409, "bad-name", "error.name", "box"},
	{roster.ErrInvalidReplacement, 409, "bad-replacement", "refusal.bad-replacement", ""},
	{roster.ErrLastBox, 409, "last-box", "refusal.last-box", ""},
	{circlestate.ErrMalformedCommand, 409, "malformed", "refusal.malformed", ""},
	{entry.ErrPartitioned, 409, "apart", "error.apart", ""},
	{placement.ErrNoEligibleBox, 500, "inside", "error.nobody-willing", ""},
	{entry.ErrCommitTimeout, 409, "late", "error.late", ""},
	{context.DeadlineExceeded, 409, "late", "error.late", ""},
}

// pairingCodes holds the codes for the reasons why an inviter refuses a box.
var pairingCodes = map[pair.RefusalCode]string{
	pair.CodeTicketUnknown: "unknown-ticket", pair.CodeTicketExpired: "expired", pair.CodeTicketUsed: "used", pair.CodeTicketRevoked: "revoked",
	pair.CodeTicketLocked: "burnt", pair.CodeWrongCircle: "wrong-circle", pair.CodeAlreadyInCircle: "in-circle", pair.CodeRejectedByUser: "rejected",
	pair.CodeWrongSecretProof: "wrong-proof", pair.CodeNameTaken: "name-taken", pair.CodeInvalidName: "bad-name", pair.CodeCircleFull: "full",
	pair.CodeBoxStolen: "barred", pair.CodeInviterBusy: "busy", pair.CodeKeeperKeyMismatch: "bad-keeper", pair.CodeSoftwareTooOld: "too-old",
}
