package sitesui

import (
	"context"
	"net/url"
	"slices"

	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/websites/sitecheck"
)

// warningsData is the template data that tells editors what visitors cannot see or use.
type warningsData struct {
	General []warning
	// Sandbox lists what does not work at SandboxPath. OwnURL is the site's own address, at which
	// it does work, or "" if the site has none.
	Sandbox             []string
	SandboxPath, OwnURL string
	VersionToken        string
}

type warning struct {
	Text                                                   string
	HasPreviewLink, HasPublishButton, HasKeepPrivateButton bool
}

// checkPublishedSite returns the warnings about the published version, which versionToken identifies.
func (s *siteRequest) checkPublishedSite(ctx context.Context, versionToken string) warningsData {
	report, err := s.SiteRenderer.Check(ctx, s.site)
	if err != nil {
		return warningsData{General: []warning{{Text: s.Translate("sites.check.failed")}}}
	}
	data := warningsData{Sandbox: report.SandboxWarnings(s.Translator), SandboxPath: access.SitePath(s.site.Name), VersionToken: versionToken}
	var ownHosts []string
	for _, address := range slices.Backward(s.SiteAccessGate.SiteURLs(s.R, s.site)) {
		if u, err := url.Parse(address.URL); err == nil && address.HasOwnHost {
			data.OwnURL, ownHosts = address.URL, append(ownHosts, u.Hostname())
		}
	}
	for _, w := range report.Warnings(s.Translator, ownHosts) {
		data.General = append(data.General, warning{w.Text, w.Kind == sitecheck.DraftPages, w.Kind == sitecheck.UnderscoreFiles, w.Kind == sitecheck.UnlinkedFiles})
	}
	return data
}
