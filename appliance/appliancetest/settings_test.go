package appliancetest_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/testtier"
)

// withSettingsUsers calls fn with the browsers of a keeper and of a user who has no box.
func withSettingsUsers(t *testing.T, fn func(t *testing.T, box *appliancetest.Box, keeper, member *appliancetest.Browser)) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		v.WaitSettled()
		fn(v.T, boxes[0], boxes[0].LoggedInBrowser("anna"), boxes[0].LoggedInBrowser("robin"))
	})
}

var (
	linkTargetPattern = regexp.MustCompile(`<a (?:class="button[^"]*" )?href="([^"]*)"`)
	sectionPattern    = regexp.MustCompile(`(?s)<details name="section" id="(\w+)".*?</details>`)
	backLinkPattern   = regexp.MustCompile(`class="crumbs"[^>]*><a href="/settings/(\w+)"`)
)

func linkTargets(fragment string) (paths []string) {
	for _, m := range linkTargetPattern.FindAllStringSubmatch(fragment, -1) {
		paths = append(paths, html.UnescapeString(m[1]))
	}
	return paths
}

// listedSettings returns the paths that Settings lists, by section.
func listedSettings(b *appliancetest.Browser) map[string][]string {
	sections := map[string][]string{}
	for _, m := range sectionPattern.FindAllStringSubmatch(b.Get("/settings").Body, -1) {
		sections[m[1]] = linkTargets(m[0])
	}
	return sections
}

// searchSettings returns the paths that the search of Settings finds, with the best first.
func searchSettings(b *appliancetest.Browser, query string) []string {
	results := pagetest.Between(b.Get("/settings?q="+url.QueryEscape(query)).Body, `<div id="results">`, `class="sections"`)
	return linkTargets(results)
}

// sidebarOf returns the markup of the sidebar and the tab bar.
func sidebarOf(r pagetest.Response) string {
	return pagetest.Between(r.Body, `<header class="top">`, "</header>")
}

func TestSettings_ListEachPageInOnePlace(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, box *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		sections, sectionOf := listedSettings(keeper), map[string]string{}
		if len(sections) != 5 {
			t.Errorf("a keeper has the sections %v; want five", sections)
		}
		linksOfSection := map[string][]string{}
		for section, paths := range sections {
			keeper.Get("/settings/" + section).WantHTML(`id="` + section + `" open`)
			for _, target := range paths {
				path, fragment, _ := strings.Cut(target, "#")
				if other := sectionOf[path]; other != "" {
					t.Errorf("%s is listed in %s and in %s", path, other, section)
				}
				sectionOf[path] = section
				res := keeper.Get(path).WantStatus(http.StatusOK)
				isWholePage := fragment == "" // a part of a page leads back to wherever that page belongs
				if isWholePage && !strings.Contains(res.Body, `<a href="/settings/`+section+`">`) {
					t.Errorf("%s does not lead back to its section %s", path, section)
				}
				linksOfSection[section] = append(linksOfSection[section], linkTargets(res.Body)...)
			}
		}
		for pattern, access := range box.PageAccess() {
			path, isPage := strings.CutPrefix(pattern, "GET ")
			if !isPage || access == "public" || strings.Contains(path, "{") || strings.HasPrefix(path, "/live/") {
				continue
			}
			res := keeper.Get(path)
			m := backLinkPattern.FindStringSubmatch(res.Body)
			if m == nil || res.FinalPath != path || sectionOf[path] == m[1] {
				continue
			}
			isVariant := slices.ContainsFunc(sections[m[1]], func(listed string) bool { return strings.HasPrefix(path, listed+"/") })
			if !isVariant && !slices.Contains(linksOfSection[m[1]], path) && !slices.Contains(searchSettings(keeper, pagetest.Between(res.Body, "<h1>", "</h1>")), path) {
				t.Errorf("%s leads back to the section %s, which does not lead to it", path, m[1])
			}
		}
		keeper.Get("/settings/nothing").WantStatus(http.StatusNotFound)
		keeper.Get("/advanced").WantHTML(`class="sections"`)
	})
}

// everydayQueries holds what people type, by the path that a keeper must find first.
var everydayQueries = map[string][]string{
	"/me":               {"change name", "change my username", "log out", "Namen ändern", "abmelden"},
	"/me#password":      {"password", "PASSWORDS", "passw", "how do I change my password?", "Passwort ändern", "Passwörter", "Kennwort"},
	"/me#passkeys":      {"2FA", "two-factor", "two factor", "turn on 2-step verification", "fingerprint", "Zwei-Faktor", "Zwei-Faktor-Authentifizierung aktivieren"},
	"/me#language":      {"language", "languages", "change the app language", "Sprache", "Deutsch"},
	"/me#appearance":    {"dark mode", "dark theme", "Dunkelmodus", "dunkles Design"},
	"/me#export":        {"export", "download my data", "download all my photos", "Daten exportieren"},
	"/me#close":         {"delete account", "delete my account", "Konto löschen", "konto loeschen", "konto loschen"},
	"/storage":          {"storage", "free up space", "how much space is left", "check storage usage", "Speicherplatz", "Speicher voll"},
	"/me/tell":          {"notification", "turn off notifications", "alerts", "e-mail", "change email address", "Benachrichtigung", "E-Mail-Adresse ändern"},
	"/me/security":      {"login history", "recent security activity", "gehackt"},
	"/me/card":          {"emergency", "Notfall"},
	"/connect":          {"phone backup", "back up my photos", "iphone", "auto upload", "camera uploads", "Handy sichern", "Fotos hochladen", "Fotosicherung"},
	"/connect/computer": {"laptop", "app password", "App-Passwort"},
	"/connect/calendar": {"caldav", "sync contacts", "Kalender"},
	"/connect/folder":   {"WebDAV", "map network drive", "Netzlaufwerk"},
	"/devices":          {"disconnect", "connected apps", "Geräte", "gerat"},
	"/devices#browsers": {"active sessions", "log out everywhere", "sign out of all devices", "log out other browsers", "überall abmelden", "Sitzungen"},
	"/devices/lost":     {"stolen phone", "lost my phone", "Handy geklaut"},
	"/sites":            {"create a website", "blogs", "Homepage"},
	"/services":         {"docker", "install programs"},
	"/circle#people":    {"quota", "quotas", "set a user quota", "remove a user", "reset someone’s password", "Kontingent", "Benutzer löschen", "Speicher begrenzen"},
	"/circle/name":      {"domain", "remote access", "Fernzugriff"},
	"/box/care#update":  {"update", "updates", "check for updates", "aktualisieren"},
	"/invite/person":    {"invite", "add a user", "invite family", "einladen", "Benutzer anlegen"},
	"/backups":          {"backup", "Backups"},
	"/protection":       {"fire", "ransomware", "Feuer"},
	"/circle/lost":      {"stolen", "my box was stolen", "Box gestohlen"},
	"/removed":          {"trash", "empty trash", "recover deleted files", "Papierkorb"},
}

// queriesForMissingFeatures must find nothing, although most share a word with an entry.
var queriesForMissingFeatures = []string{
	"profile picture", "change profile photo", "delete my profile picture", "avatar", "Profilbild", "Profilfoto ändern",
	"phone number", "Telefonnummer", "Handynummer", "notification sound", "Benachrichtigungston",
	"face recognition", "payment method", "cancel subscription", "Abo kündigen", "time zone", "Zeitzone",
	"font size", "Schriftgröße", "keyboard shortcuts", "upload quality", "location history", "security questions",
}

func TestSettingsSearch_FindsTasksByEverydayWords(t *testing.T) {
	testtier.LongOnly(t)
	withSettingsUsers(t, func(t *testing.T, _ *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		for want, queries := range everydayQueries {
			for _, query := range queries {
				if got := searchSettings(keeper, query); got[0] != want {
					t.Errorf("%q finds %v; want %s first", query, got, want)
				}
			}
		}
		for _, query := range queriesForMissingFeatures {
			if got := searchSettings(keeper, query); !strings.HasPrefix(got[0], "/help/") {
				t.Errorf("%q finds %v; want nothing", query, got)
			}
		}
	})
}

// Every entry has keywords, so searching for the first of each reaches all that the keeper may see.
func TestSettingsSearch_LeadsToPagesAndPartsThatExist(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, _ *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		found := map[string]bool{}
		for key := range i18n.English().Keys() {
			if strings.HasPrefix(key, "keywords.") {
				first, _, _ := strings.Cut(i18n.English().Translate(key), ",")
				for _, target := range searchSettings(keeper, first) {
					found[target] = true
				}
			}
		}
		for section, paths := range listedSettings(keeper) {
			for _, path := range paths {
				if !found[path] {
					t.Errorf("no keyword finds %s of the section %s", path, section)
				}
			}
		}
		for target := range found {
			if strings.HasPrefix(target, "/help/") {
				continue
			}
			path, fragment, _ := strings.Cut(target, "#")
			res := keeper.Get(path).WantStatus(http.StatusOK)
			if fragment != "" && !strings.Contains(res.Body, ` id="`+fragment+`"`) {
				t.Errorf("the page %s has no part %q", path, fragment)
			}
		}
	})
}

func TestSettingsSearch_OffersTheManualIfNothingMatches(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, _ *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		const query = `<i>zebra & "quokka`
		res := keeper.Get("/settings?q=" + url.QueryEscape(query)).WantText("@settings.search.none.text").WantNo("<i>")
		links := searchSettings(keeper, query)
		if manual, err := url.Parse(links[0]); len(links) != 1 || err != nil || manual.Path != "/help/" || manual.Query().Get("q") != query {
			t.Errorf("the results are %v; want only the search of the manual", links)
		}
		res.WantHTML(`<details name="section"`)
		for _, odd := range []string{"?!", "\xff\x00", strings.Repeat("pass word ", 500)} {
			keeper.Get("/settings?q=" + url.QueryEscape(odd)).WantStatus(http.StatusOK)
		}
	})
}

func TestSettings_ShowAUserWithoutABoxOnlyTheirOwn(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, box *appliancetest.Box, _, member *appliancetest.Browser) {
		sections := listedSettings(member)
		want := []string{"/me", "/storage", "/me/tell", "/me/security", "/me/card", "/sites", "/services"}
		if diff := cmp.Diff(want, sections["account"]); diff != "" {
			t.Errorf("the section of the account (-want +got):\n%s", diff)
		}
		if sections["box"] != nil {
			t.Errorf("the user sees the box's settings %v", sections["box"])
		}
		for _, paths := range sections {
			for _, path := range paths {
				if access := box.PageAccess()["GET "+path]; access != "user" {
					t.Errorf("%s is listed, but has the access %q", path, access)
				}
			}
		}
		for _, query := range []string{"update", "bandwidth", "quota", "factory reset"} {
			if got := searchSettings(member, query); slices.ContainsFunc(got, func(path string) bool { return strings.HasPrefix(path, "/box") }) {
				t.Errorf("%q finds %v", query, got)
			}
		}
		member.Get("/me").WantText("@me.close.text|keepers=The person anna")
	})
}

func TestSidebar_HoldsContentAndMarksThePage(t *testing.T) {
	testtier.LongOnly(t)
	withSettingsUsers(t, func(t *testing.T, _ *appliancetest.Box, keeper, member *appliancetest.Browser) {
		content := []string{"/", "/albums", "/photos/favourites", "/shared", "/files", "/calendar", "/contacts", "/removed"}
		wantEntries := func(b *appliancetest.Browser, further ...string) {
			t.Helper()
			want := slices.Concat(content, further, []string{"/circle", "/settings", "/more"})
			if diff := cmp.Diff(want, linkTargets(sidebarOf(b.Get("/files")))); diff != "" {
				t.Errorf("the sidebar (-want +got):\n%s", diff)
			}
		}
		wantMarked := func(entry string, paths ...string) {
			t.Helper()
			for _, path := range paths {
				sidebar := sidebarOf(keeper.Get(path))
				if strings.Count(sidebar, `aria-current="page"`) != 1 || !strings.Contains(sidebar, `href="`+entry+`" aria-current="page"`) {
					t.Errorf("%s does not mark only %s:\n%s", path, entry, sidebar)
				}
			}
		}
		wantEntries(keeper)
		for _, path := range content {
			wantMarked(path, path)
		}
		wantMarked("/", "/photos", "/photos/bring")
		wantMarked("/shared", "/links")
		wantMarked("/calendar", "/calendar/new", "/import")
		wantMarked("/contacts", "/contacts/import")
		wantMarked("/removed", "/removed/anna")
		wantMarked("/settings", "/settings/box", "/more", "/me", "/circle", "/box", "/devices", "/storage", "/sites", "/services")

		keeper.PostForm("/services", "do", "create", "service", "wiki")
		wantEntries(keeper, "/services")
		wantEntries(member)
		wantMarked("/services", "/services/wiki")
		if slices.Contains(listedSettings(keeper)["account"], "/services") {
			t.Error("the programs are in the sidebar and in Settings")
		}

		more := keeper.Get("/more")
		tabs := regexp.MustCompile(`<a href="[^"]*"( aria-current="\w+")?>`).FindAllString(sidebarOf(more), -1)
		if len(tabs) != 5 {
			t.Errorf("a phone has the tabs %v; want five", tabs)
		}
		rest := linkTargets(pagetest.Between(more.Body, "</h1>", "<form"))
		if diff := cmp.Diff([]string{"/photos/favourites", "/calendar", "/contacts", "/removed", "/services", "/circle"}, rest); diff != "" {
			t.Errorf("the More tab (-want +got):\n%s", diff)
		}
	})
}

func TestSidebar_ChangesItsStatusOnlyToWarn(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "ben"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, anna := v.T, boxes[0].LoggedInBrowser("anna")
		v.WaitSettled()
		sidebar := func() string { return sidebarOf(anna.Get("/me")) }
		before := sidebar()
		pagetest.Want(t, before, "@nav.status")
		boxes[0].MustWrite("anna", "/new.txt", []byte("not checked yet"))
		if diff := cmp.Diff(before, sidebar()); diff != "" {
			t.Errorf("a write changes the sidebar (-before +after):\n%s", diff)
		}
		boxes[1].Crash()
		v.WaitUntil("the sidebar warns", time.Minute, func() bool { return pagetest.Contains(sidebar(), "@nav.status.uncertain") })
	})
}

func TestNotifications_HoldAllEmailSettings(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, _ *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		keeper.PostForm("/services", "do", "create", "service", "wiki")
		for _, path := range []string{"/me/tell", "/shared/email", "/me/services?service=wiki"} {
			keeper.Get(path).WantText("@alerts.server", "@activity.email.off", "@oidc.email.hidden")
		}
		refused := keeper.Get("/me/tell").Submit("@activity.email.turn-on", "mail", "anna at home")
		refused.WantStatus(http.StatusUnprocessableEntity).WantText("@alerts.wrong.address")
		refused.Submit("@activity.email.turn-on", "mail", "anna@example.org").WantText("@activity.email.on", "@alerts.server")
	})
}

func TestConnectedDevices_ListAccessKeysToo(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, box *appliancetest.Box, keeper, _ *appliancetest.Browser) {
		appliancetest.NewAPIUser(t, box, "anna").Call("POST /v1/access-keys", `{"label":"attic key"}`).WantStatus(http.StatusOK)
		keeper.Get("/devices").WantText("attic key").WantNo("@devices.none").Submit("Disconnect: attic key")
		keeper.Get("/devices").WantText("@devices.none").WantNo("attic key")
	})
}
