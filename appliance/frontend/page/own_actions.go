package page

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/cookie"
	"redhen/provision/ident"
)

// maxOwnActions is the number of actions that a browser remembers. It forgets the oldest first.
const maxOwnActions = 16

// OwnAction identifies something that raises a security notice, such as one password reset. The
// browser in which the user did it omits the notice.
//
// Only a cookie records the action. A thief who acts in the user's name therefore hides nothing from
// the user's own browsers, apps and email.
type OwnAction string

// KeeperAction identifies the approval of a person as the keeper of a box.
func KeeperAction(box ident.BoxID, keeper ident.AccountID) OwnAction {
	return OwnAction(fmt.Sprintf("keeper %s %s", box, keeper))
}

// MergeAction identifies the consent to a merge of circles, by one of the joining boxes.
func MergeAction(joiningBox ident.BoxID) OwnAction {
	return OwnAction("merge " + joiningBox)
}

// RememberApprovals is like [Request.RememberOwnActions] for approvals whose effect comes later, or
// never if somebody cancels it. The browser therefore also records the hour.
func (request *Request) RememberApprovals(approvals ...OwnAction) {
	var dated []OwnAction
	for _, approval := range approvals {
		dated = append(dated, approval.inHourOf(request.Now()))
	}
	request.RememberOwnActions(dated...)
}

// HasApproved reports whether the current user has given an approval in this browser at about the time
// of its effect: always within one hour, and never beyond two. An older approval may belong to an
// attempt that was cancelled.
func (request *Request) HasApproved(approval OwnAction, effectAt time.Time) bool {
	return slices.ContainsFunc([]time.Duration{-time.Hour, 0, time.Hour}, func(offset time.Duration) bool {
		return request.IsOwnAction(approval.inHourOf(effectAt.Add(offset)))
	})
}

func (a OwnAction) inHourOf(t time.Time) OwnAction {
	return OwnAction(fmt.Sprint(a, " ", t.Truncate(time.Hour).Unix()))
}

// RememberOwnActions records in this browser that the current user has done the actions. Call it at
// most once for a request, and before the response is written.
func (request *Request) RememberOwnActions(actions ...OwnAction) {
	digests := request.ownActionDigests()
	for _, action := range actions {
		digests = append(digests, request.digestOf(action))
	}
	value := strings.Join(digests[max(0, len(digests)-maxOwnActions):], ".")
	cookie.Set(request.W, request.R, http.Cookie{Name: cookie.OwnActionsName, Value: value, Path: "/", MaxAge: knownBrowserCookieMaxAge})
}

// IsOwnAction reports whether the current user has done the action in this browser.
func (request *Request) IsOwnAction(action OwnAction) bool {
	return slices.Contains(request.ownActionDigests(), request.digestOf(action))
}

func (request *Request) ownActionDigests() []string {
	c, err := request.R.Cookie(cookie.OwnActionsName)
	if err != nil {
		return nil
	}
	return strings.Split(c.Value, ".")
}

// digestOf includes the account, because people share browsers.
func (request *Request) digestOf(action OwnAction) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, request.UserSession.Account, action)))
}
