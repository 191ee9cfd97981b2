package circle

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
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
func (s Explanation) Translate(w *i18n.Translator) string {
	key := "said." + cmp.Or(s.MessageKey, s.Code)
	if !w.HasMessage(key) {
		return s.EnglishText
	}
	return w.Translate(key, s.Args...)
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
		return Explanation{Code: "slow", Args: []any{"wait", wait}, EnglishText: fmt.Sprintf("That was tried too often, so the password was not looked at.%sWait %s, then try again.", nothingChangedText, wait)}, true
	}
	if errors.Is(err, ErrPartialRename) {
		return Explanation{Code: "half-named", EnglishText: "The house has its new name, the box has not got its own yet. Apart from that, nothing was changed. Name the box once more."}, true
	}
	for _, row := range errorTexts() {
		if errors.Is(err, row.err) {
			return Explanation{Code: row.code, EnglishText: row.problem + nothingChangedText + row.advice}, true
		}
	}
	if errors.Is(err, circlestate.ErrMalformedCommand) {
		return Explanation{Code: "malformed", EnglishText: "A name or number in that is too long, or not a possible one." + nothingChangedText + "Look at what you typed, then try again."}, true
	}
	if errors.Is(err, raftnode.ErrPartitioned) {
		return Explanation{Code: "apart", EnglishText: "Too few houses are in reach to decide that. It may still come to pass when they are back; nothing is lost. Look again when one more house is in reach."}, true
	}
	if errors.Is(err, raftnode.ErrCommitTimeout) || errors.Is(err, context.DeadlineExceeded) {
		return Explanation{Code: "late", EnglishText: "That took too long: this box has much to do just now. It may still come to pass; nothing is lost. Look again in a minute, then try again."}, true
	}
	return Explanation{}, false
}

// errorText maps an error to its code, a description of what happened, and advice on what to do.
type errorText struct {
	err                   error
	code, problem, advice string
}

func errorTexts() []errorText {
	return []errorText{
		{ErrNoCircle, "no-circle", "This box is in no circle yet.", "Begin one with redhen create, or join one with redhen join."},
		{raftnode.ErrNoCircle, "no-circle", "This box is in no circle yet.", "Begin one with redhen create, or join one with redhen join."},
		{pair.ErrNoCircle, "no-circle", "This box is in no circle yet.", "Begin one with redhen create, or join one with redhen join."},
		{ErrExcluded, "out", "This box is out of its circle, and decides nothing there.", "Go on as a circle of your own with redhen refound, or save the files with redhen export."},
		{ErrInCircle, "in-circle", "This box is in a circle already.", "Use redhen status to see it."},
		{ErrAccountNotFound, "no-account", "The circle has no account of that name.", "Look at the names with redhen account list."},
		{account.ErrUnknownAccount, "no-account", "The circle has no account of that name.", "Look at the names with redhen account list."},
		{ErrBoxNotFound, "no-box", "The circle has no box of that name.", "Look at the names with redhen houses."},
		{ErrHouseNotFound, "no-house", "The circle has no house of that name.", "Look at the names with redhen houses."},
		{ErrNotUnclaimedGift, "no-gift", "This box was no gift, or its keeper has come already.", "Log in with your name and password."},
		{ErrNoQuorum, "needs-house", "That needs one more house, and none is in reach.", "Try again when another house is back."},
		{ErrOwnHouse, "own-house", "That is the house in which this box stands: it cannot give itself up.", "Name the house that is lost."},
		{raftnode.ErrBoxStillOnline, "not-lost", "That house answers: it is not lost.", "Wait a little if it has just gone dark; else there is nothing to do."},
		{raftnode.ErrQuorumRemains, "enough-left", "Enough houses are left to decide together, so nobody has to decide alone.", "Say that the box is gone, with redhen gone."},
		{ErrNotKeeper, "not-keeper", "That account has no say about this box.", "Ask another keeper, one who keeps a box of their own in this circle."},
		{account.ErrNoKeeperKey, "not-keeper", "That account keeps no box, or cannot sign since a new password.", "Look at redhen keeper list: it tells who can, and the way back."},
		{account.ErrWrongCredentials, "wrong-password", "That is not the password of that account.", "Try again with the right one."},
		{account.ErrHasherBusy, "busy", "Too many passwords are being checked just now.", "Try again in a minute."},
		{account.ErrInvalidLoginName, "bad-login", "A login name has 1 to 32 of a–z, 0–9, dot, dash and underscore, and begins and ends with a letter or digit.", "Choose such a name."},
		{account.ErrReservedLoginName, "bad-login", "That login name is needed for something else.", "Choose another name."},
		{account.ErrWeakPassword, "weak-password", "A password needs 8 characters or more, and must not be one of the first that everybody tries.", "Choose a longer one."},
		{ticket.ErrNotTicket, "no-ticket", "That is not an invite.", "Copy the whole line or link that your friend's box shows."},
		{ticket.ErrIncomplete, "incomplete-ticket", "That invite is not complete.", "Copy the whole line or link again."},
		{ticket.ErrUnsupportedVersion, "newer-ticket", "That invite was made by a newer redhen.", "Bring this box up to date."},
		{pair.ErrNotPending, "not-waiting", "No such box is waiting to be let in.", "Look who waits with redhen invite --pending."},
		{pair.ErrNoTicket, "no-open-ticket", "There is no such open invite.", "Look at the open ones with redhen invite --pending."},
		{roster.ErrNameTaken, "name-taken", "The circle has a box or house of that name already.", "Choose another name."},
		{roster.ErrInvalidName, "bad-name", "A name of a circle, house or box has 1 to 64 letters, digits or signs, and no space at its ends.", "Choose such a name."},
		{roster.ErrInvalidReplacement, "bad-replacement", "A box can be replaced only by another box that is in the circle.", "Have the new box join first, then name it."},
		{ErrWrongConfirmation, "confirm", "That is not the name of the house where that box stands.", "Type the name of the house, as redhen houses shows it."},
		{ErrUnreplicatedChanges, "holds-alone", "This box holds changes that no other house has, and could not bring them there.", "See that other houses are in reach, and wait until redhen status says that nothing is on its way."},
		{ErrNoBoxForReplica, "nobody-takes", "No other box may hold one of the spaces that this box has.", "Ask another keeper to give more room, or invite one more box; then try again."},
		{roster.ErrLastBox, "last-box", "The last box of a circle cannot be taken out of it.", "Have another box join first."},
	}
}

func explainRejection(code circlestate.ResultCode) Explanation {
	what := map[circlestate.ResultCode][2]string{
		circlestate.Invalid:          {"The circle cannot take that: a name or number is outside of its limits.", "Choose another one."},
		circlestate.InactiveBox:      {"This box is not, or no longer, in the circle.", "Ask a friend to invite it again."},
		circlestate.NotAuthorized:    {"That is for another box or keeper to decide.", "Ask its keeper."},
		circlestate.RejectedByRoster: {"The circle does not accept that signature: somebody changed the same thing meanwhile, or the keeper has no say in it.", "Look at redhen houses, then try again."},
		circlestate.VersionConflict:  {"Somebody changed that meanwhile.", "Look at it again, then try once more."},
		circlestate.NotFound:         {"There is no such thing (any more).", "Look at the list again."},
		circlestate.AlreadyExists:    {"There is one of that name already.", "Choose another name."},
		circlestate.NameTaken:        {"There is an account or space of that name already.", "Choose another name."},
		circlestate.LimitReached:     {"The circle has as many of those as it can have.", "Remove one first."},
		circlestate.WouldLoseQuorum:  {"Without those boxes the circle could decide nothing any more.", "Have them hand their work over to the others first."},
		circlestate.StillKeeper:      {"That account keeps a box of the circle.", "Have the box leave the circle first."},
		circlestate.BoxTooOld:        {"The redhen on that box is too old for this circle.", "Have its keeper update it first."},
		circlestate.InviteExpired:    {"That invitation is too old, or was used already.", "Ask for a new one."},
	}
	w, ok := what[code]
	key := "refused." + string(code)
	if !ok {
		key, w = "refused.other", [2]string{"The circle refused that.", "Bring all boxes up to date, then try again."}
	}
	return Explanation{Code: string(code), EnglishText: w[0] + nothingChangedText + w[1], MessageKey: key}
}

// pairingRefusalCode returns the stable text code for a reason why an inviter refused a box.
func pairingRefusalCode(c pair.RefusalCode) string {
	names := map[pair.RefusalCode]string{
		pair.CodeTicketUnknown: "unknown-ticket", pair.CodeTicketExpired: "expired", pair.CodeTicketUsed: "used", pair.CodeTicketRevoked: "revoked",
		pair.CodeTicketLocked: "burnt", pair.CodeWrongCircle: "wrong-circle", pair.CodeAlreadyInCircle: "in-circle", pair.CodeRejected: "rejected",
		pair.CodeWrongProof: "wrong-proof", pair.CodeNameTaken: "name-taken", pair.CodeInvalidName: "bad-name", pair.CodeCircleFull: "full",
		pair.CodeBoxStolen: "barred", pair.CodeInviterBusy: "busy", pair.CodeKeeperKeyMismatch: "bad-keeper", pair.CodeBoxTooOld: "too-old",
	}
	if name, ok := names[c]; ok {
		return name
	}
	return "garbage"
}
