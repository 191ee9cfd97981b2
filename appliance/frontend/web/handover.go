package web

import (
	"net/http"
	"strings"

	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/provision/ident"
)

// mountHandover serves the pages on which a box gets another keeper.
func (s *Server) mountHandover() {
	if s.cfg.Handover != nil {
		s.handoverPages = &handoverui.Pages{Handover: s.cfg.Handover, CodeChecker: NewClaimPolicy("", 0, nil).WithAltCode(s.cfg.Handover.CheckPresenceCode), CodeInTerminal: s.cfg.Maintenance.Updates == nil}
		s.mountAuthenticated(s.handoverPages.Routes())
	}
}

// handoverCards are what whoever looks has to do, or to know, about who keeps a box.
func (q *request) handoverCards() (list []actionCard) {
	if q.handoverPages == nil {
		return nil
	}
	for _, c := range q.handoverPages.ActionCards(q.Request) {
		list = append(list, actionCard{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button})
	}
	return list
}

// recordUserActivity takes a page that somebody opens for a sign of life. What a page fetches by itself is none.
func (s *Server) recordUserActivity(q *page.Request) {
	opened := strings.Contains(q.R.Header.Get("Accept"), "text/html") && q.R.Method != http.MethodHead
	if s.cfg.Handover != nil && opened {
		s.cfg.Handover.RecordSignOfLife(q.User.Account)
	}
}

// lacksSigningKey reports whether whoever looks keeps a box, and cannot sign.
func (q *request) lacksSigningKey() bool {
	acc, err := q.cfg.Circle.Account(q.User.LoginName)
	return err == nil && q.IsKeeper() && len(acc.SealedKey) == 0
}

// handoverState is who keeps what; false where no word comes back, or that is not known.
func (q *request) handoverState() (handover.State, bool) {
	if q.cfg.Handover == nil {
		return handover.State{}, false
	}
	s, err := q.cfg.Handover.State()
	return s, err == nil && len(s.OutdatedBoxes) == 0
}

// canIssueResetLink reports whether a link of whoever looks would lead somebody to a new password.
func (q *request) canIssueResetLink(target ident.AccountID) bool {
	return q.cfg.Handover == nil || q.cfg.Handover.CanIssueResetLink(q.User.Account, target)
}
