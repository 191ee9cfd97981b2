// Package connectui is the pages by which a person connects the apps that they have: what to
// install and to type, passwords and codes for them, and the log-in that apps begin themselves.
package connectui

import (
	"cmp"
	"context"
	"embed"
	"net/netip"
	"net/url"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

const stylesheet = "connect.css"

// AppPasswordStore are passwords for programs and machines of one account; *circle.Circle has them.
type AppPasswordStore interface {
	AddAppPassword(ctx context.Context, login, label string) (id, password string, err error)
	RemoveAppPassword(ctx context.Context, login, id string) error
	ApproveLoginFlow(ctx context.Context, login string, k account.LoginFlow, replaceID string) error
	LoginFlowStatus(login string, k account.LoginFlow) (answered, mine bool, err error)
}

// AccountFinder are the accounts of the circle; *circle.Circle has them.
type AccountFinder interface {
	Account(login string) (circlestate.Account, error)
	// Partitioned reports whether too few houses are in reach to change one.
	Partitioned() bool
}

// LoginFlowService are apps that ask to be let in; see account.LoginFlow.
type LoginFlowService interface {
	StartLoginFlow(userAgent string) (token, link string)
	ParseLoginFlow(link string) (account.LoginFlow, error)
	CollectAppPassword(token string) (login, password string, err error)
}

// StatusReporter say in how many houses files are; *status.Monitor does.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

// Pages are the pages. All fields are needed.
type Pages struct {
	AppPasswords AppPasswordStore
	Accounts     AccountFinder
	LoginFlows   LoginFlowService
	Status       StatusReporter
	// PublicDomain returns the public name of the circle, empty while none works.
	PublicDomain func() string
	// LANBaseURL returns the start of addresses that others in this house can open; it may be empty.
	LANBaseURL func(*page.Request) string
}

// Routes lists what people who are logged in may open, and send. See also ServeLoginFlow.
func (p *Pages) Routes() map[string]page.Handler {
	routes := map[string]page.Handler{
		"POST /me/devices":                      page.WithCommitTimeout(p.handleCreateAppPassword),
		"GET /me/devices/{id}":                  p.handleNewPasswordPage,
		"POST /me/devices/remove":               page.WithCommitTimeout(p.handleRevokeAppPassword),
		"GET " + approvalPathPrefix + "{link}":  p.handleApprovalPage,
		"POST " + approvalPathPrefix + "{link}": page.WithCommitTimeout(p.handleApproveClient),
	}
	for _, kind := range []clientKind{kindPhone, kindComputer, kindCalendar, kindNetworkFolder} {
		routes["GET "+kind.pagePath()] = func(q *page.Request) error { return p.renderConnectPage(q, kind, q.NewForm()) }
	}
	return routes
}

// clientKind is what is connected; each has its part of the page.
type clientKind string

const (
	kindPhone         clientKind = "phone"
	kindComputer      clientKind = "computer"
	kindCalendar      clientKind = "calendar"
	kindNetworkFolder clientKind = "folder" // by WebDAV alone
)

func (kind clientKind) pagePath() string {
	if kind == kindPhone {
		return "/connect"
	}
	return "/connect/" + string(kind)
}

// serverAddress is the address that an app gets, and from where that works.
type serverAddress struct {
	Address      string
	PublicDomain string // the public name in it; empty: it works in this house alone
	House        string
	IsIPAddress  bool // it is an IP address, which a router may change
	IsKeeper     bool // the person can get the circle a name
}

// serverAddressFor prefers the name of the whole circle, which outlives every house. Without one, phones
// get the number of the box: apps on Android often find no name that ends in .local.
func (p *Pages) serverAddressFor(q *page.Request, kind clientKind) serverAddress {
	r := serverAddress{Address: q.BaseURL(), PublicDomain: p.PublicDomain(), House: q.LocalBoxNames().House, IsKeeper: q.IsKeeper()}
	host := page.NormalizeHost(q.R.Host)
	switch ipURL := q.IPBaseURL(q.R); {
	case r.PublicDomain != "":
		r.Address = "https://" + r.PublicDomain
	case q.R.TLS != nil: // whatever is wrong with the name, it has led here
		r.PublicDomain = host
	case (kind == kindPhone || kind == kindCalendar) && strings.HasSuffix(host, ".local") && ipURL != "":
		r.Address, r.IsIPAddress = ipURL, true
	default:
		if kind == kindPhone { // which is not the machine that says "localhost"
			r.Address = cmp.Or(p.LANBaseURL(q), r.Address)
		}
		_, err := netip.ParseAddr(page.NormalizeHost(strings.TrimPrefix(r.Address, "http://")))
		r.IsIPAddress = err == nil
	}
	if kind == kindNetworkFolder {
		r.Address += "/dav/" + url.PathEscape(q.User.LoginName) + "/"
	}
	return r
}

// replicationSummary says how the files of a person stand, for who thinks of deleting them from a phone.
type replicationSummary struct {
	StatusText   string
	SafeToDelete bool // two houses or more have all of them
}

func (p *Pages) summarizeReplication(q *page.Request) replicationSummary {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		q.Logger.Warn("report", "err", err)
		return replicationSummary{StatusText: q.Translate("calm.unknown")}
	}
	s, _ := r.SpaceByName(q.User.LoginName)
	return replicationSummary{StatusText: r.SummaryFor(q.Translator, q.User.LoginName, q.IsKeeper()).Text, SafeToDelete: len(s.Houses) > 1 && !s.Partitioned}
}

// connectBody is the page "Connect"; with a Secret, the one that follows its button.
type connectBody struct {
	serverAddress
	ClientKind  clientKind
	Replication replicationSummary
	NewPassword *newAppPassword
}

func (p *Pages) buildConnectBody(q *page.Request, kind clientKind) connectBody {
	b := connectBody{serverAddress: p.serverAddressFor(q, kind), ClientKind: kind}
	if kind == kindPhone {
		b.Replication = p.summarizeReplication(q)
	}
	return b
}

func (p *Pages) renderConnectPage(q *page.Request, kind clientKind, f *page.Form) error {
	return q.Render("connect", page.Page{Title: q.Translate("connect.title"), ActiveTab: "me", ExtraStylesheet: stylesheet, Form: f, Body: p.buildConnectBody(q, kind)})
}
