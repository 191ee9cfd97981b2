package web

import (
	"net/http"
	"strings"

	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// recordUserActivity records that the user is alive when they open a page, which cancels any
// request by others to inherit the user's boxes. Background requests that a page makes by itself do
// not count.
func (s *Server) recordUserActivity(q *page.Request) {
	opened := strings.Contains(q.R.Header.Get("Accept"), "text/html") && q.R.Method != http.MethodHead
	if s.cfg.Handover != nil && opened {
		s.cfg.Handover.RecordSignOfLife(q.UserSession.Account)
	}
}

// lacksSigningKey reports whether the current user is a keeper whose account has no private key for
// signing changes to the circle, such as declaring a box lost.
func (q *request) lacksSigningKey() bool {
	acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName)
	return err == nil && q.IsKeeper() && len(acc.SealedKeeperKey) == 0
}

// handoverState returns the circle's keepers and the pending transfers of boxes and keys. The
// boolean reports whether a keeper who has lost their signing key can get a new one in this circle.
// It is false if some box must be updated first, or if the state is unavailable.
func (q *request) handoverState() (handover.State, bool) {
	if q.cfg.Handover == nil {
		return handover.State{}, false
	}
	s, err := q.cfg.Handover.State()
	return s, err == nil && len(s.OutdatedBoxes) == 0
}

// canIssueResetLink reports whether a reset link from the current user would let target set a new
// password.
func (q *request) canIssueResetLink(target ident.AccountID) bool {
	return q.cfg.Handover == nil || q.cfg.Handover.CanIssueResetLink(q.UserSession.Account, target)
}
