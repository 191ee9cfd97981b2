package appliancetest_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

func TestMessageLinks_LeadToThePagesThatTheyName(t *testing.T) {
	withSettingsUsers(t, func(t *testing.T, box *appliancetest.Box, keeper, member *appliancetest.Browser) {
		tr := i18n.English()
		for key := range tr.Keys() {
			i18n.ReplaceLinks(tr.WithLinks().Translate(key), func(name string) string {
				if page.LinkTargets()[name] == "" {
					t.Errorf("%s links to %q, which has no target", key, name)
				}
				return ""
			})
		}
		for name, target := range page.LinkTargets() {
			path, fragment, _ := strings.Cut(target, "#")
			access := box.PageAccess()["GET "+path]
			if access == "" || access == "public" {
				t.Errorf("%s leads to %s, whose route has the access %q", name, path, access)
				continue
			}
			readers := []*appliancetest.Browser{keeper}
			if access == "user" {
				readers = append(readers, member)
			}
			for _, reader := range readers {
				got := reader.Get(path).WantStatus(http.StatusOK)
				if got.Has("heading", "@keepers.title") || got.Has("heading", "@box.not-yours") {
					t.Errorf("%s refuses a reader whom its route admits: %v", path, got)
				}
				if label := tr.LinkLabel(name); !got.HasText(label) && !slices.Contains(searchSettings(reader, label), path) {
					t.Errorf("neither %s nor its entry in Settings is called %q", path, label)
				}
				if fragment != "" {
					got.WantHTML(`id="` + fragment + `"`)
				}
			}
		}
	})
}

func TestMessageLinks_SurviveARedirectAndIgnoreUsersText(t *testing.T) {
	withSettingsUsers(t, func(_ *testing.T, _ *appliancetest.Box, _, member *appliancetest.Browser) {
		member.PostForm("/me/checklist").WantText("@checklist.dismissed").WantHTML(`<a class="page-link" href="/settings"`)
		for _, typed := range []string{"xyzzy{link:drill}", "xyzzy" + i18n.English().SettingsPath("settings")} {
			member.Get("/settings?q=" + url.QueryEscape(typed)).WantText(typed).WantNo(`<a class="page-link"`)
		}
	})
}
