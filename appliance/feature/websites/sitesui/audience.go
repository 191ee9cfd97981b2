package sitesui

import (
	"crypto/sha256"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/pair/qr"
	"redhen/raftnode/fsm/circlestate"
)

// audienceInfo describes one setting of who may view a site (its audience). It holds the form value
// and the message keys for the option's label, for its explanation, and for the sentence that
// states the current audience.
type audienceInfo struct{ formValue, labelKey, descriptionKey, statusKey string }

// audienceInfos returns the description of every audience, indexed by [circlestate.SiteAudience].
func audienceInfos() []audienceInfo {
	return []audienceInfo{
		circlestate.AudienceMembers:     {"makers", "sites.for.makers", "sites.for.makers.text", "sites.for.makers.now"},
		circlestate.AudienceCircle:      {"circle", "sites.for.circle", "sites.for.circle.text", "sites.for.circle.now"},
		circlestate.AudienceLinkHolders: {"link", "sites.for.link", "sites.for.link.text", "sites.for.link.now"},
		circlestate.AudiencePublic:      {"all", "sites.for.all", "sites.for.all.text", "sites.for.all.now"},
	}
}

// noDomainNotice is the template data for the notice that the circle cannot be reached from outside
// its houses. A nil pointer means that no notice is shown.
type noDomainNotice struct{ IsKeeper bool }

func (s *siteRequest) missingDomainNotice() *noDomainNotice {
	if s.WorkingDomain() != "" || len(s.HostnameManager.HostsForSite(s.site)) > 0 {
		return nil
	}
	return &noDomainNotice{s.IsKeeper()}
}

// siteAddress is one URL of a site, with a label that says where it works.
type siteAddress struct {
	Label, URL       string
	reachabilityHint string // says where the URL works; empty if it works everywhere
}

// shareableAddresses returns the URLs of the site that an editor can share, best first. If only
// people who have the secret link may view the site, the URLs include that link's key.
func (s *siteRequest) shareableAddresses() (list []siteAddress) {
	baseURLs, house, key := linksui.NewBaseURLs(s.Request, s.WorkingDomain()), s.LocalBoxNames().House, s.linkKey()
	for _, a := range s.SiteAccessGate.SiteURLs(s.R, s.site, baseURLs.Public, baseURLs.AnyHouse, baseURLs.ThisHouse) {
		addr := siteAddress{s.Translate("login-address.house", "house", house), a.WithLinkKey(key), s.Translate("sites.only", "house", house)}
		switch {
		case strings.HasPrefix(a.URL, "https:"):
			addr.Label, addr.reachabilityHint = s.Translate("login-address.world"), ""
		case baseURLs.AnyHouse != "" && strings.HasPrefix(a.URL, baseURLs.AnyHouse+"/"):
			addr.Label, addr.reachabilityHint = s.Translate("sites.door.houses"), s.Translate("sites.houses")
		}
		list = append(list, addr)
	}
	return list
}

// linkKey returns the key of the site's secret link. It returns "" if there is no key or if the
// site is not restricted to people who have the link.
func (s *siteRequest) linkKey() string {
	if s.site.Audience != circlestate.AudienceLinkHolders {
		return ""
	}
	key, _ := s.SiteAccessGate.LinkKey(s.UserSession.Account, s.site) // on error, the page offers to create a new link
	return key
}

// qrCodeSVG returns url as a QR code in SVG. It returns "" if url is too long for a QR code.
func qrCodeSVG(url string) template.HTML {
	code, err := qr.Encode(url)
	if err != nil {
		return ""
	}
	return template.HTML(code.SVG())
}

// audiencePageData is the template data for the page that sets who may view a site.
type audiencePageData struct {
	siteHeader
	Audiences                []audienceOption
	NoDomainNotice           *noDomainNotice
	IsLinkOnly               bool
	LinkURL, LinkFingerprint string
	ReachabilityHint         string
	QRCode                   template.HTML
}

type audienceOption struct {
	Value, Label, Description string
	Selected                  bool
}

func (s *siteRequest) handleAudiencePage() error {
	b := audiencePageData{siteHeader: s.newSiteHeader(), NoDomainNotice: s.missingDomainNotice(), IsLinkOnly: s.site.Audience == circlestate.AudienceLinkHolders, LinkFingerprint: fingerprint(s.linkKey())}
	for i, a := range audienceInfos() {
		b.Audiences = append(b.Audiences, audienceOption{a.formValue, s.Translate(a.labelKey), s.Translate(a.descriptionKey), circlestate.SiteAudience(i) == s.site.Audience})
	}
	if s.linkKey() != "" {
		best := s.shareableAddresses()[0]
		b.LinkURL, b.ReachabilityHint, b.QRCode = best.URL, best.reachabilityHint, qrCodeSVG(best.URL)
	}
	return s.renderSitePage("site-who", s.Translate("show.who"), nil, b)
}

// fingerprint returns a short hash that identifies text in a form without revealing it.
func fingerprint(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// handleSetAudience sets who may view the site.
func (s *siteRequest) handleSetAudience(f *page.Form) error {
	i := slices.IndexFunc(audienceInfos(), func(a audienceInfo) bool { return a.formValue == f.Get("for") })
	if i < 0 {
		return space.ErrNotFound
	}
	ctx, pageURL, next := s.R.Context(), s.overviewURL()+"/who", s.overviewURL()
	to, n := circlestate.SiteAudience(i), page.Flash{Text: s.Translate(audienceInfos()[i].statusKey)}
	err := s.Sites.CheckCanCommit()
	if err == nil && to == circlestate.AudienceLinkHolders {
		_, err = s.SiteAccessGate.EnsureLinkKey(ctx, s.UserSession.Account, s.site)
		next = pageURL
	}
	if err == nil {
		err = page.Run(s.Request, siteapi.SetSiteAudience, siteapi.SetAudienceRequest{Site: s.site.Name, Audience: siteapi.AudienceNames()[to]})
	}
	if to == circlestate.AudiencePublic && to != s.site.Audience {
		n.SetUndo(pageURL, s.Translate("undo"), "for", audienceInfos()[s.site.Audience].formValue)
	}
	return s.redirectWithResult(err, pageURL, next, n)
}

// handleRotateSecretLink revokes the site's secret link and creates a new one. It revokes the link
// only if it is the one that the page showed, so a form that is submitted twice takes effect once.
func (s *siteRequest) handleRotateSecretLink(f *page.Form) error {
	ctx, pageURL := s.R.Context(), s.overviewURL()+"/who"
	err := s.Sites.CheckCanCommit()
	if err == nil && f.Get("seen") == fingerprint(s.linkKey()) {
		_, err = s.SiteAccessGate.RevokeLinkKey(ctx, s.UserSession.Account, s.site)
	}
	if err == nil {
		_, err = s.SiteAccessGate.EnsureLinkKey(ctx, s.UserSession.Account, s.site)
	}
	return s.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: s.Translate("sites.link.anew.done")})
}
