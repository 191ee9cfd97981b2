package web

import (
	"net/http"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// recordUserActivity records that the user is alive when they open a page, which cancels any
// request by others to inherit the user's boxes. Background requests that a page makes by itself do
// not count.
func (s *Server) recordUserActivity(q *page.Request) {
	opened := strings.Contains(q.R.Header.Get("Accept"), "text/html") && q.R.Method != http.MethodHead
	if s.cfg.OnUserActivity != nil && opened {
		s.cfg.OnUserActivity(q.UserSession.Account)
	}
}

// lacksSigningKey reports whether the current user is a keeper whose account has no private key for
// signing changes to the circle, such as declaring a box lost.
func (q *request) lacksSigningKey() bool {
	acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName)
	return err == nil && q.IsKeeper() && len(acc.SealedKeeperKey) == 0
}

// keyRecoveryState returns the number of keepers, and whether a keeper who has lost their signing
// key can get a new one in this circle.
func (q *request) keyRecoveryState() (keeperCount int, canRestoreKey bool) {
	recovery := q.featureRoutes.keyRecovery()
	if recovery == nil {
		return 0, false
	}
	return recovery.KeyRecoveryState()
}

// canIssueResetLink reports whether a reset link from the current user would let target set a new
// password.
func (q *request) canIssueResetLink(target ident.AccountID) bool {
	recovery := q.featureRoutes.keyRecovery()
	return recovery == nil || recovery.CanIssueResetLink(q.UserSession.Account, target)
}
