package filesui

import (
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/webtest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
)

// oneSite is a circle with one website, which matches every search.
type oneSite struct{}

func (oneSite) FindLink(string) *SiteLink { return nil }

func (oneSite) Search(ident.AccountID, string) ([]SiteLink, error) {
	return []SiteLink{{Title: "Choir", URL: "/site/choir"}}, nil
}

func (oneSite) NewSiteURL(string) string { return "/sites/new" }

func TestFolderPage_LinksToSitesOnlyWithThatFeature(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	own := space.New(space.Config{Store: w.SpaceStore("ada"), Account: webtest.AccountID("ada")})
	_, err := own.EnsureFolder(t.Context(), "/Choir")
	testkit.Must(t, err)
	b.Upload("/files/ada/Choir?do=upload", "files", "index.md", "We sing.")
	b.Get("/files/ada/Choir").WantText("index.md").WantNo(`href="/site`)
	b.Get("/files/ada?q=choir").WantText("Choir").WantNo(`href="/site`)

	w.pages.ShowSites(oneSite{})
	b.Get("/files/ada/Choir").WantHTML(`href="/sites/new"`)
	b.Get("/files/ada?q=choir").WantHTML(`href="/site/choir"`)
}
