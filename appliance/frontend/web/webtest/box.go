// Package webtest has an in-memory stand-in for a box, for tests of single features of the web UI.
package webtest

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// Box is a fake box for tests. It has a single account, that of the test user Ada, in-memory spaces
// and no circle.
type Box struct {
	T           testing.TB
	Renderer    *page.Renderer // set by Mount
	routes      []page.Routes
	spaceStores map[string]*spacetest.Store
}

// NewBox returns a Box whose spaces are empty.
func NewBox(t testing.TB) *Box { return &Box{T: t, spaceStores: map[string]*spacetest.Store{}} }

// MountRoutes makes the box serve the handlers in routes that require a login.
func (b *Box) MountRoutes(routes ...page.Routes) {
	folders := []fs.FS{os.DirFS(testkit.RepositoryPath("appliance/frontend/web"))}
	for _, r := range routes {
		folders = append(folders, r.Templates)
	}
	renderer, err := page.New(page.Config{
		Circle: b, HostNames: func() []string { return nil }, PublicDomain: func() string { return "" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, folders...)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Renderer, b.routes = renderer, routes
}

// FilesOf returns routes that have only the templates and assets of a package below appliance/feature.
// A test mounts them if its pages use those of another feature.
func FilesOf(pkg string) page.Routes {
	return page.Routes{Templates: os.DirFS(testkit.RepositoryPath("appliance/feature/" + pkg))}
}

// NewBrowser returns a browser in which the given user is logged in, or nobody if login is empty.
func (b *Box) NewBrowser(login string) *pagetest.Browser {
	mux := http.NewServeMux()
	for _, r := range b.routes {
		handlers := map[string]page.Handler{}
		maps.Copy(handlers, r.LoginOptional)
		if login != "" {
			maps.Copy(handlers, r.Authenticated)
		}
		for pattern, fn := range handlers {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
				q := b.Renderer.NewRequest(w, r)
				if login != "" {
					q.UserSession = account.Session{Account: AccountID(login), LoginName: login}
				}
				q.Serve(fn)
			})
		}
	}
	return pagetest.NewBrowser(b.T, mux, "example.com")
}

// IsClaimed reports that the box has a keeper.
func (b *Box) IsClaimed() bool { return true }

// Roster returns no list of boxes.
func (b *Box) Roster() *roster.State { return nil }

// Accounts returns Ada's account.
func (b *Box) Accounts() ([]circlestate.Account, error) {
	return []circlestate.Account{{ID: AccountID("ada"), LoginName: "ada", FullName: "Ada Brown"}}, nil
}

// Report returns an empty status report.
func (b *Box) Report(context.Context) (status.Report, error) { return status.Report{}, nil }

// BriefReport returns an empty status report.
func (b *Box) BriefReport(context.Context, ...string) (status.Report, error) {
	return status.Report{}, nil
}

// EarlyPurgeEvents returns no events.
func (b *Box) EarlyPurgeEvents(ident.AccountID, *i18n.Translator, int) ([]eventlog.Line, error) {
	return nil, nil
}

// Space returns a user's own space.
func (b *Box) Space(_ context.Context, id ident.AccountID, name string) (*space.FS, error) {
	if id != AccountID(name) {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: b.SpaceStore(name), Account: id}), nil
}

// AccountID returns the ID of the account with the given login name.
func AccountID(login string) ident.AccountID { return ident.AccountID(fmt.Sprintf("%016x", login)) }

// SpaceStore returns the store of the named space, which it creates on first use.
func (b *Box) SpaceStore(name string) *spacetest.Store {
	s := b.spaceStores[name]
	if s == nil {
		s = spacetest.New(b.T)
		s.DurableCopies = 2
		b.spaceStores[name] = s
	}
	return s
}
