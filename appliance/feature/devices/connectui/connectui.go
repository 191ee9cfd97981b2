// Package connectui serves the pages with which users connect their client apps. The pages say what
// to install and what to enter, create app passwords and QR codes, and approve the login flows that
// clients start themselves. They also show the status of each device.
package connectui

import (
	"context"
	"embed"
	"net/netip"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/feature/devices/syncpause"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/public/domain"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the templates and assets of this package.
//
//go:embed templates fragments static
var Templates embed.FS

const stylesheet = "connect.css"

// AccountFinder looks up the accounts of the circle. [circle.Circle] implements it.
type AccountFinder interface {
	Account(login string) (circlestate.Account, error)
	// Partitioned reports whether too few houses are reachable to change an account.
	Partitioned() bool
}

// SpaceOpener opens an account's view of the named space.
type SpaceOpener interface {
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Pages serves the pages for connecting clients. Devices, FreshReport, HouseRoutes and
// DescribeUploadReaders are optional.
type Pages struct {
	AppPasswords  *circle.Circle
	AccountFinder AccountFinder
	LoginFlows    *account.Authenticator
	Status        status.Reporter
	Devices       *device.Tracker    // nil means that the pages list no devices
	Pauses        *syncpause.Manager // nil means that no app is paused
	Spaces        SpaceOpener
	// FreshReport returns a status report that is not cached. It is required if Devices is set.
	FreshReport func(context.Context) (status.Report, error)
	// PublicDomain returns the public host[:port] of the circle, or an empty string while the
	// circle has no working domain name.
	PublicDomain func() string
	// HouseRoutes says where that name leads on the Wi-Fi of each house. It requires HouseOfVisitor,
	// which returns the house that has a visitor's public address, or "".
	HouseRoutes    func() []domain.Route
	HouseOfVisitor func(client netip.Addr) ident.HouseID
	// DescribeUploadReaders says who else sees the photos in some top-level folders. It may be nil.
	DescribeUploadReaders func(q *page.Request, folderNames ...string) []string
	// ConfirmAccessChange is [filesui.Pages.ConfirmAccessChange].
	ConfirmAccessChange func(q *page.Request, view *space.FS, question filesui.AccessQuestion, act func() error) error
	// WarnOfFiledFiles is [filesui.Pages.WarnOfFiledFiles].
	WarnOfFiledFiles func(ctx context.Context, q *page.Request, own *space.FS, paths []string) string
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	routes := map[string]page.Handler{
		"POST /me/devices":                      page.WithCommitTimeout(page.WithForm(p.handleCreateAppPassword)),
		"GET /me/devices/{id}":                  p.handleNewPasswordPage,
		"POST /me/devices/remove":               page.WithCommitTimeout(page.WithForm(p.handleRevokeAppPassword)),
		"GET " + approvalPathPrefix + "{link}":  p.handleApprovalPage,
		"POST " + approvalPathPrefix + "{link}": page.WithCommitTimeout(page.WithForm(p.handleApproveClient)),

		"GET " + devicesPath:                      p.handleDevicesPage,
		"GET " + devicesPath + "/{id}":            p.withDevice(p.handleSetupPage),
		"POST " + devicesPath + "/{id}/dismiss":   p.withDevice(p.handleDismiss),
		"POST " + devicesPath + "/{id}/wait":      page.WithCommitTimeout(page.WithForm(p.handleSetWaits)),
		"POST " + devicesPath + "/{id}/checked":   page.WithCommitTimeout(page.WithForm(p.handleReviewed)),
		"POST " + devicesPath + "/{id}/one-copy":  page.WithCommitTimeout(p.withDevice(p.handleAcceptOneCopy)),
		"POST " + devicesPath + "/{id}/jpeg":      page.WithCommitTimeout(page.WithForm(p.handleConversionAnswer)),
		"POST " + devicesPath + "/{id}/originals": page.WithCommitTimeout(page.WithForm(p.handleSettleOriginals)),
		"POST " + formerReviewedPath:              page.WithCommitTimeout(p.handleFormerReviewed),
		"GET " + pausedPath:                       p.handlePausedPage,
		"POST " + pausedPath:                      page.WithCommitTimeout(page.WithForm(p.handleResume)),
		"GET /live/devices/{id}":                  p.handleLiveSetup,
		"GET " + reuploadsPath:                    p.handleReuploadsPage,
		"POST " + reuploadsPath:                   page.WithForm(p.handleReuploadsAction),
		"POST " + reuploadsPath + "/dismiss":      p.handleDismissReuploads,
	}
	for _, kind := range []clientKind{kindPhone, kindComputer, kindCalendar, kindNetworkFolder} {
		routes["GET "+kind.pagePath()] = func(q *page.Request) error { return p.renderConnectPage(q, kind, p.newConnectForm(q)) }
	}
	return page.Routes{
		Templates:     Templates,
		Authenticated: routes,
		Cards:         page.Cards{page.CardsOther: p.deviceCards},
		Settings:      settings,
		StatusLine:    p.statusLine,
		AppHandler:    p.loginFlowHandler,
		ReturnPaths:   []page.ReturnPath{{Prefix: approvalPathPrefix, IsApp: true}},
	}
}

// clientKind is the kind of client to connect. Each kind has its own section of the page.
type clientKind string

const (
	kindPhone         clientKind = "phone"
	kindComputer      clientKind = "computer"
	kindCalendar      clientKind = "calendar"
	kindNetworkFolder clientKind = "folder" // a network folder that uses plain WebDAV
)

func (kind clientKind) pagePath() string {
	if kind == kindPhone {
		return "/connect"
	}
	return "/connect/" + string(kind)
}

// replicationSummary describes how well a user's files are replicated, for a user who considers
// deleting them from a phone.
type replicationSummary struct {
	StatusText            string
	SafeToDeleteFromPhone bool // at least two houses have all of the files
}

func (p *Pages) summarizeReplication(q *page.Request) replicationSummary {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		if q.R.Context().Err() == nil {
			q.Logger.Warn("cannot build status report", "err", err)
		}
		return replicationSummary{StatusText: q.Translate("summary.unknown")}
	}
	s, _ := r.SpaceByName(q.UserSession.LoginName)
	isWaiting := s.UnreplicatedWrites+len(s.Backlogs) > 0 || r.ContributionOf(q.UserSession.LoginName).IsWaiting()
	isStoredTwice := len(s.HousesWithCompleteCopy) > 1 && !s.MayHaveLostFiles
	return replicationSummary{
		StatusText:            r.SummaryFor(q.Translator, q.UserSession.LoginName, q.IsKeeper()).Text,
		SafeToDeleteFromPhone: isStoredTwice && !s.LacksQuorum && !isWaiting,
	}
}

// connectBody is the template data of the "Connect" page. If NewPassword is set, it is the data of
// the page that shows a new app password.
type connectBody struct {
	serverAddress
	ClientKind         clientKind
	ReplicationSummary replicationSummary
	NewPassword        *newAppPassword
	DeletesCheckbox    deletesCheckbox
	IsHomeOfferChosen  bool
	UploadNotes        []string // say who else would see the photos that a phone uploads
}

func (p *Pages) buildConnectBody(q *page.Request, kind clientKind) connectBody {
	b := connectBody{serverAddress: p.serverAddressFor(q, kind), ClientKind: kind}
	if kind == kindPhone {
		b.ReplicationSummary = p.summarizeReplication(q)
	}
	return b
}

func (p *Pages) renderConnectPage(q *page.Request, kind clientKind, f *page.Form) error {
	b := p.buildConnectBody(q, kind)
	b.DeletesCheckbox = p.newDeletesCheckbox(q, f.Get("deletes") != "")
	if b.HomeOffer != nil {
		choice := f.Get("address")
		b.IsHomeOfferChosen = choice == homeChoice || (choice == "" && b.HomeOffer.IsPreferred)
	}
	if kind == kindPhone && p.DescribeUploadReaders != nil {
		b.UploadNotes = p.DescribeUploadReaders(q, audience.CameraFolderNames()...)
	}
	return q.Render("connect", page.Page{Title: q.Translate("connect.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, Form: f, Body: b})
}
