package web

import (
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

// circleBody is the template data of the circle page. It shows how safe the data is, and lists the
// users and the houses.
type circleBody struct {
	StatusPanel                       *circleStatusPanel
	Users                             []userRow
	Houses                            []houseRow
	IsKeeper                          bool
	KeepersToAsk                      string // who can invite, if the user cannot
	PendingInvitations                []pendingInvitation
	HasEncryptionPage, IsEncryptionOn bool
	KeepsThisBox                      bool
	OffersTakeover                    bool // a box is offline, and the circle has no majority
	OffersReplacement                 bool // the user's own box has been removed, and has no successor
}

// userRow is one user, on the circle page and on the user's own page.
type userRow struct {
	ID                                   ident.AccountID
	Name, Login, KeptBoxNames, InvitedBy string
	StorageUsage                         string // describes the user's storage usage and quota
	IsCurrentUser                        bool
}

func (q *request) handleCirclePage() error {
	if path := q.featureRoutes.exclusionPath(); path != "" {
		q.Redirect(path)
		return nil
	}
	body, err := q.loadCircleBody()
	if err != nil {
		return err
	}
	return q.Render("circle", page.Page{Title: q.Translate("circle.title"), ActiveTab: "more", Body: body, AutoUpdates: true, IsWide: true, ExtraStylesheet: "circle.css"})
}

func (q *request) handleLiveCircle() error {
	return q.ServeLiveFragment("circle", "live", func() (any, <-chan struct{}, error) {
		body, err := q.loadCircleBody()
		return body, nil, err
	})
}

func (q *request) loadCircleBody() (body circleBody, err error) {
	body = circleBody{StatusPanel: q.loadCircleStatus(), IsKeeper: q.IsKeeper(), KeepersToAsk: q.KeepersToAsk(), HasEncryptionPage: q.cfg.DiskLock != nil}
	body.IsEncryptionOn = q.encryptionStatus().Enabled
	body.KeepsThisBox = q.IsKeeperOfThisBox()
	var report status.Report
	if body.StatusPanel != nil {
		report = body.StatusPanel.Report
	}
	body.Houses = q.listHouses(report)
	lost, isUnreplaced := q.featureRoutes.findUnreplacedBox(q.Request, report)
	body.OffersReplacement = isUnreplaced && !q.cfg.Circle.Roster().IsActive(lost.ID)
	for _, house := range body.Houses {
		for _, box := range house.Boxes {
			if box.IsOffline && q.cfg.CircleRecords.Partitioned() {
				body.OffersTakeover = true
			}
		}
	}
	if body.Users, err = q.listUsers(report); err != nil {
		return body, err
	}
	body.PendingInvitations, err = q.listPendingInvitations()
	return body, err
}

// listUsers returns the users of the circle, sorted by name.
func (q *request) listUsers(report status.Report) (list []userRow, err error) {
	accounts, err := q.cfg.CircleRecords.Accounts()
	if err != nil {
		return nil, err
	}
	names := account.DisplayNames(accounts)
	boxesByKeeper := map[ident.AccountID][]string{}
	for _, b := range q.cfg.Circle.Roster().ActiveBoxes() {
		boxesByKeeper[b.KeeperID] = append(boxesByKeeper[b.KeeperID], b.Name)
	}
	for _, a := range accounts {
		list = append(list, userRow{ID: a.ID, Name: names[a.ID], Login: a.LoginName, KeptBoxNames: strings.Join(boxesByKeeper[a.ID], ", "),
			InvitedBy: names[a.InvitedBy], IsCurrentUser: a.ID == q.UserSession.Account, StorageUsage: report.Quotas.DescribeUsage(q.Translator, a.ID)})
	}
	collation.Sort(list, func(p userRow) string { return p.Name })
	return list, nil
}

// personBody is the template data of the page about one user.
type personBody struct {
	userRow
	Backups            []backupRow // the user's spaces
	ViewerIsKeeper     bool        // the current user is a keeper
	ViewerKeepsThisBox bool        // the current user keeps the box that serves the page
}

func (q *request) handlePersonPage() error {
	report, _ := q.statusReport() // without a report, the page lacks only the storage and the backups
	users, err := q.listUsers(report)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(users, func(u userRow) bool { return u.Login == q.R.PathValue("login") })
	if i < 0 {
		return q.renderNotFound()
	}
	body := personBody{userRow: users[i], ViewerIsKeeper: q.IsKeeper(), ViewerKeepsThisBox: q.IsKeeperOfThisBox()}
	body.Backups = q.listBackups(report, func(s status.Space) bool { return s.OwnerID == body.ID })
	return q.renderCircleSubpage("circle-person", body.Name, body)
}

// manageCircleBody is the template data of the page that links to the rarely needed tasks.
type manageCircleBody struct {
	Report                 status.Report
	IsKeeper, KeepsThisBox bool
	HasSeveralBoxes        bool
	CanMerge               bool // the circle can merge with another one
	CanChooseSplitSide     bool // the circle has split in two, and the user can choose which part to belong to
	// CanHaveDomain reports whether the circle can have a public domain. Domain is the one that it
	// has.
	CanHaveDomain bool
	Domain        string
	// UserCount is the number of users. MaxUsers is the maximum, which includes invited users.
	UserCount, InvitedCount, MaxUsers int
}

func (q *request) handleManageCirclePage() error {
	invitations, err := q.listPendingInvitations()
	if err != nil {
		return err
	}
	report, _ := q.statusReport() // without a report, the page only omits the result of the last drill (a simulated outage of one house)
	return q.renderCircleSubpage("circle-manage", q.Translate("circle.manage"), manageCircleBody{
		Report: report, IsKeeper: q.IsKeeper(), KeepsThisBox: q.IsKeeperOfThisBox(), HasSeveralBoxes: len(q.cfg.Circle.Roster().ActiveBoxes()) > 1,
		CanMerge: q.hasPage("/circle/join"), CanChooseSplitSide: q.canChooseSplitSide(), CanHaveDomain: q.cfg.DomainManager != nil, Domain: q.workingHost(),
		UserCount: len(q.userDisplayNames()), InvitedCount: len(invitations), MaxUsers: circle.MaxUsers,
	})
}

func (q *request) handleEventLogPage() error {
	report, _ := q.statusReport() // the event log can be shown without the status report, which only adds detail to some lines
	return q.renderCircleSubpage("circle-log", q.Translate("home.diary"), q.loadEventLog(report))
}

// renderCircleSubpage renders a page that the circle page links to. Like the circle page, it is not
// shown on a box that has been excluded from its circle.
func (q *request) renderCircleSubpage(name, title string, body any) error {
	if path := q.featureRoutes.exclusionPath(); path != "" {
		q.Redirect(path)
		return nil
	}
	return q.Render(name, page.Page{Title: title, ActiveTab: "more", Body: body, ExtraStylesheet: "circle.css"})
}

// userDisplayNames returns the display name of each account.
func (s *Server) userDisplayNames() map[ident.AccountID]string {
	accounts, err := s.cfg.CircleRecords.Accounts()
	if err != nil {
		return nil // callers can still show their lists without names
	}
	return account.DisplayNames(accounts)
}

// canChooseSplitSide reports whether the circle has split in two and the user can choose which of
// the two parts to belong to.
func (q *request) canChooseSplitSide() bool {
	split := q.featureRoutes.splitState()
	return split != nil && split.CanChooseSide(q.UserSession.Account)
}
