package web

import (
	"cmp"
	"net/url"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/appliance/health/status"
	"redhen/raftnode/fsm/circlestate"
)

// The IDs of the folded sections on a person's page.
const (
	resetSectionID = "reset"
	closeSectionID = "close"
)

// personBody is the template data of the page about one user.
type personBody struct {
	userRow
	Backups     []backupRow   // the user's spaces
	Links       []page.Part   // list items that lead to the pages of features
	Sections    []page.Part   // what features add, such as the storage limit
	Admin       *accountAdmin // nil unless a keeper views the page of somebody else
	OpenSection string
}

// accountAdmin holds what a keeper must know before resetting another user's password or closing
// their account.
type accountAdmin struct {
	Name                 string
	TargetIsKeeper       bool     // the target user keeps a box
	OtherKeeperCanSign   bool     // another keeper can still declare boxes lost
	CanRestoreSigningKey bool     // a keeper who loses their signing key can get a new one in this circle
	HasTwoKeepers        bool     // the circle has exactly two keepers
	CannotIssueReset     bool     // the current user may not issue a reset link for the target user
	RemovalNotices       []string // what removing the account does to its sites, buckets and the like
	Succession           []page.Part
}

func personPath(login string) string { return "/circle/people/" + url.PathEscape(login) }

func (q *request) handlePersonPage() error { return q.renderPerson(q.NewForm(), "") }

// renderPerson renders the page of the user whom the path value "login" names. failedSection is the ID
// of the section to which the errors of f belong, or "".
func (q *request) renderPerson(f *page.Form, failedSection string) error {
	report, _ := q.statusReport() // without a report, the page lacks only the storage and the backups
	users, err := q.listUsers(report)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(users, func(u userRow) bool { return u.Login == q.R.PathValue("login") })
	if i < 0 {
		return q.renderNotFound()
	}
	body := personBody{
		userRow:     users[i],
		Backups:     q.listBackups(report, func(s status.Space) bool { return s.OwnerID == users[i].ID }),
		Links:       q.PartsAt(section.SlotPersonLinks),
		Sections:    q.PartsAt(section.SlotPerson),
		OpenSection: cmp.Or(failedSection, section.Requested(q.Request)),
	}
	if q.IsKeeper() && !body.IsCurrentUser {
		acc, err := q.cfg.CircleRecords.Account(body.Login)
		if err != nil {
			return err
		}
		body.Admin = q.loadAccountAdmin(acc)
	}
	return q.renderCircleSubpage("circle-person", page.Page{Title: body.Name, Form: f, Body: body})
}

func (q *request) loadAccountAdmin(acc circlestate.Account) *accountAdmin {
	keeperCount, canRestoreKey := q.keyRecoveryState()
	return &accountAdmin{
		Name:                 account.FullName(acc),
		TargetIsKeeper:       q.keepsBox(acc.ID),
		OtherKeeperCanSign:   q.otherKeeperCanSign(acc.ID),
		CanRestoreSigningKey: canRestoreKey,
		HasTwoKeepers:        keeperCount == 2,
		CannotIssueReset:     !q.canIssueResetLink(acc.ID),
		RemovalNotices:       q.featureRoutes.removalNotices(q.Request, acc.ID),
		Succession:           section.Succession(q.Request, acc.ID),
	}
}

// targetAccount returns the account named by the "who" parameter. It returns false if the account
// does not exist or belongs to the current user.
func (q *request) targetAccount() (acc circlestate.Account, ok bool) {
	acc, err := q.cfg.CircleRecords.Account(q.R.FormValue("who"))
	return acc, err == nil && acc.ID != q.UserSession.Account
}

// renderTargetSection renders the page of the target account with a form that has failed.
func (q *request) renderTargetSection(f *page.Form, id string) error {
	acc, ok := q.targetAccount()
	if !ok {
		q.Redirect("/circle")
		return nil
	}
	q.R.SetPathValue("login", acc.LoginName)
	return q.renderPerson(f, id)
}

// redirectToTargetSection returns a handler that opens a section on the page of the target account.
func redirectToTargetSection(id string) pageHandler {
	return func(q *request) error {
		path := "/circle"
		if acc, ok := q.targetAccount(); ok {
			path = section.FoldedPath(personPath(acc.LoginName), id)
		}
		q.Redirect(path)
		return nil
	}
}
