package circle

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Explanation explains to a user why an operation failed. It has a stable code and a text that says
// what happened, whether anything is lost, and what to do next.
type Explanation struct {
	Code string
	// EnglishText is the English text for the command line.
	EnglishText string

	// MessageKey selects the translated message "said.KEY" for web pages. If MessageKey is empty,
	// Code is used. Args holds the parameters of the message.
	MessageKey string
	Args       []any
}

// Translate returns the translated text for web pages, or the English text if there is no message
// for it.
func (e Explanation) Translate(w *i18n.Translator) string {
	key := "said." + cmp.Or(e.MessageKey, e.Code)
	if !w.HasMessage(key) {
		return e.EnglishText
	}
	return w.Translate(key, e.Args...)
}

const nothingChangedText = " Nothing was changed. "

// Explain returns the explanation for an error of this package. It returns false for any other
// error. All frontends use it, so that an error is described in the same way everywhere.
func Explain(err error) (Explanation, bool) {
	if r, ok := errors.AsType[*pair.RefusalError](err); ok {
		code := pairingRefusalCode(r.Code)
		return Explanation{Code: code, EnglishText: r.UserMessage(), MessageKey: "invite." + code}, true
	}
	if j, ok := errors.AsType[*JoinError](err); ok {
		return j.explanation(), true
	}
	if r, ok := errors.AsType[*RefusedError](err); ok {
		return explainRejection(r.Code), true
	}
	if o, ok := errors.AsType[*TakeoverBlockedError](err); ok {
		return o.explanation(), true
	}
	if wait, ok := account.RetryDelay(err); ok && !errors.Is(err, account.ErrHasherBusy) {
		return Explanation{Code: "slow", Args: []any{"wait", wait}, EnglishText: fmt.Sprintf("Too many attempts. The password was not checked.%sWait %s, then try again.", nothingChangedText, wait)}, true
	}
	if errors.Is(err, ErrPartialRename) {
		return Explanation{Code: "half-named", EnglishText: "The house was renamed, but the box was not. Apart from that, nothing was changed. Rename the box again."}, true
	}
	for _, row := range errorExplanationTable() {
		if errors.Is(err, row.err) {
			return Explanation{Code: row.code, EnglishText: row.problem + nothingChangedText + row.advice}, true
		}
	}
	if errors.Is(err, circlestate.ErrMalformedCommand) {
		return Explanation{Code: "malformed", EnglishText: "A name or number is too long or invalid." + nothingChangedText + "Check your input, then try again."}, true
	}
	if errors.Is(err, raftnode.ErrPartitioned) {
		return Explanation{Code: "apart", EnglishText: "Too few houses are online to confirm the change. It may still take effect when they are back. Nothing is lost. Check again when another house is online."}, true
	}
	if errors.Is(err, raftnode.ErrCommitTimeout) || errors.Is(err, context.DeadlineExceeded) {
		return Explanation{Code: "late", EnglishText: "The request timed out because this box is busy. The change may still take effect. Nothing is lost. Check in a minute before you try again."}, true
	}
	return Explanation{}, false
}

// errorExplanationEntry maps an error to its code, a description of what happened, and advice on what to do.
type errorExplanationEntry struct {
	err                   error
	code, problem, advice string
}

func errorExplanationTable() []errorExplanationEntry {
	return []errorExplanationEntry{
		{ErrInvalidKeeperShare, "bad-reserve", "The reserved share must be a whole percentage from 10 to 90.", "Choose a number in that range, such as 50."},
		{ErrNoCircle, "no-circle", "This box is not in a circle yet.", "Create one with redhen create, or join one with redhen join."},
		{raftnode.ErrNoCircle, "no-circle", "This box is not in a circle yet.", "Create one with redhen create, or join one with redhen join."},
		{pair.ErrNoCircle, "no-circle", "This box is not in a circle yet.", "Create one with redhen create, or join one with redhen join."},
		{ErrExcluded, "out", "This box was removed from its circle and cannot make changes to it.", "Create a new circle with redhen refound, or save the files with redhen export."},
		{ErrAlreadyInCircle, "in-circle", "This box is already in a circle.", "See redhen status for details."},
		{ErrAccountNotFound, "no-account", "The circle has no account with that name.", "List the accounts with redhen account list."},
		{account.ErrUnknownAccount, "no-account", "The circle has no account with that name.", "List the accounts with redhen account list."},
		{ErrBoxNotFound, "no-box", "The circle has no box with that name.", "List the houses and boxes with redhen houses."},
		{ErrHouseNotFound, "no-house", "The circle has no house with that name.", "List the houses and boxes with redhen houses."},
		{netaddr.ErrBadHost, "bad-host", "That is not a host name or an IP address.", "Enter an address such as myhome.example.org:4717."},
		{netaddr.ErrBadPort, "bad-port", "The port must be a number from 1 to 65535.", "Enter an address such as myhome.example.org:4717."},
		{netaddr.ErrUnusableAddr, "unusable-address", "No box can be reached at that kind of address.", "Enter the public address that the router shows."},
		{ErrNotUnclaimedGift, "no-gift", "This box is not a gift, or it has already been claimed.", "Log in with your username and password."},
		{ErrNoQuorum, "needs-house", "This action needs another house, and none is online.", "Try again when another house is online."},
		{ErrOwnHouse, "own-house", "This box is in that house and cannot report its own house as lost.", "Specify the house that is lost."},
		{ErrNotLoneSurvivor, "not-alone", "Only the last surviving box of a circle can be inherited.", "Name all other houses if they are permanently lost."},
		{ErrOnlyBox, "only-box", "This is the only box of the circle, so no takeover is needed.", "Set a new password with redhen account password LOGIN --reset."},
		{ErrReleaseUnconfirmed, "on-trial", "This box is still testing a new release.", "Try again in a few minutes."},
		{raftnode.ErrBoxStillOnline, "not-lost", "The box in that house is still online, so it is not lost.", "If it has just gone offline, wait a moment and try again."},
		{raftnode.ErrQuorumRemains, "enough-left", "Enough houses remain for a majority, so no takeover is needed.", "Report the box as lost with redhen gone."},
		{ErrNotKeeper, "not-keeper", "That account is not authorized to do this for this box.", "Ask another keeper who has a box in this circle."},
		{account.ErrNoKeeperKey, "not-keeper", "That account is not a keeper, or cannot sign after a password reset.", "See redhen keeper list for who can sign and how to restore signing."},
		{account.ErrWrongCredentials, "wrong-password", "Wrong password for that account.", "Try again with the correct password."},
		{account.ErrHasherBusy, "busy", "The box is busy checking other passwords.", "Try again in a minute."},
		{account.ErrInvalidLoginName, "bad-login", "A username must have 1 to 32 characters (a–z, 0–9, dot, dash or underscore) and begin and end with a letter or digit.", "Choose a valid name."},
		{account.ErrReservedLoginName, "bad-login", "That username is reserved.", "Choose another name."},
		{account.ErrWeakPassword, "weak-password", "A password must have at least 8 characters and must not be a common password.", "Choose a stronger password."},
		{ticket.ErrNotTicket, "no-ticket", "That is not a valid invitation.", "Copy the whole ticket or link that your friend's box shows."},
		{ticket.ErrIncomplete, "incomplete-ticket", "That invitation is incomplete.", "Copy the whole ticket or link again."},
		{ticket.ErrUnsupportedVersion, "newer-ticket", "That invitation was created by a newer version of redhen.", "Update this box."},
		{ticket.ErrNoAddress, "no-address", "This box has no network address that other boxes can reach.", "Connect it to a network and try again. For boxes on the same computer, start each with redhen run --listen 127.0.0.1."},
		{pair.ErrNoPendingJoin, "not-waiting", "No such box is waiting for approval.", "List the waiting boxes with redhen invite --pending."},
		{pair.ErrNoOpenTicket, "no-open-ticket", "There is no such open invitation.", "List the open invitations with redhen invite --pending."},
		{roster.ErrNameTaken, "name-taken", "The circle already has a box or house with that name.", "Choose another name."},
		{roster.ErrNameTooLong, "bad-name", "The name of a circle, house or box must have 1 to 64 bytes. Letters such as ä or я take 2 bytes, Chinese characters 3 and emoji 4.", "Choose a shorter name."},
		{roster.ErrInvalidName, "bad-name", "The name of a circle, house or box must have 1 to 64 bytes of printable characters and must not begin or end with a space.", "Choose a valid name."},
		{roster.ErrInvalidReplacement, "bad-replacement", "A box can be replaced only by another box that is in the circle.", "Let the new box join first, then try again."},
		{ErrWrongHouseNameConfirmation, "confirm", "That is not the name of that box's house.", "Type the house name as redhen houses shows it."},
		{ErrUnreplicatedChanges, "holds-alone", "This box has changes that it could not send to any other house.", "Make sure that other houses are online, and wait until redhen status shows no pending changes. Deleted files count too, until they are erased from the trash."},
		{ErrNoBoxForReplica, "nobody-takes", "No other box can store one of the spaces on this box.", "Ask another keeper to raise their storage limit, or invite another box, then try again."},
		{roster.ErrLastBox, "last-box", "The last box in a circle cannot be removed.", "Add another box first."},
	}
}

func explainRejection(code circlestate.ResultCode) Explanation {
	what := map[circlestate.ResultCode][2]string{
		circlestate.Invalid:          {"A name or number exceeds the circle's limits.", "Choose another value."},
		circlestate.InactiveBox:      {"This box is not a member of the circle.", "Ask a friend to invite it again."},
		circlestate.NotAuthorized:    {"Only another box or keeper can do that.", "Ask its keeper."},
		circlestate.RejectedByRoster: {"The circle rejected the signature: someone else made a conflicting change, or the keeper is not authorized.", "Check redhen houses, then try again."},
		circlestate.VersionConflict:  {"Someone else changed that in the meantime.", "Check the current state, then try again."},
		circlestate.NotFound:         {"That item does not exist or was removed.", "Check the list again."},
		circlestate.AlreadyExists:    {"That name is already in use.", "Choose another name."},
		circlestate.NameTaken:        {"An account or space with that name already exists.", "Choose another name."},
		circlestate.LimitReached:     {"The circle has reached its limit for items of that kind.", "Remove one first."},
		circlestate.WouldLoseQuorum:  {"Without those boxes, the circle could no longer make changes.", "Transfer their data to the other boxes first."},
		circlestate.StillKeeper:      {"That account is the keeper of a box in the circle.", "Remove the box from the circle first."},
		circlestate.BoxTooOld:        {"That box's version of redhen is too old for this circle.", "Ask its keeper to update it first."},
		circlestate.InviteExpired:    {"That invitation has expired or was already used.", "Ask for a new one."},
	}
	w, ok := what[code]
	key := "refused." + string(code)
	if !ok {
		key, w = "refused.other", [2]string{"The circle rejected the change.", "Update all boxes, then try again."}
	}
	return Explanation{Code: string(code), EnglishText: w[0] + nothingChangedText + w[1], MessageKey: key}
}

// pairingRefusalCode returns the stable text code for a reason why an inviter refused a box.
func pairingRefusalCode(c pair.RefusalCode) string {
	names := map[pair.RefusalCode]string{
		pair.CodeTicketUnknown: "unknown-ticket", pair.CodeTicketExpired: "expired", pair.CodeTicketUsed: "used", pair.CodeTicketRevoked: "revoked",
		pair.CodeTicketLocked: "burnt", pair.CodeWrongCircle: "wrong-circle", pair.CodeAlreadyInCircle: "in-circle", pair.CodeRejectedByUser: "rejected",
		pair.CodeWrongSecretProof: "wrong-proof", pair.CodeNameTaken: "name-taken", pair.CodeInvalidName: "bad-name", pair.CodeCircleFull: "full",
		pair.CodeBoxStolen: "barred", pair.CodeInviterBusy: "busy", pair.CodeKeeperKeyMismatch: "bad-keeper", pair.CodeSoftwareTooOld: "too-old",
	}
	if name, ok := names[c]; ok {
		return name
	}
	return "garbage"
}
