package sitesui

import (
	"crypto/sha256"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/qr"
	"redhen/raftnode/fsm/circlestate"
)

// audienceInfo is one as forms call it, and the keys of its words: as a choice, what that means, and as a fact.
type audienceInfo struct{ formValue, labelKey, descriptionKey, statusKey string }

// audienceInfos are by their numbers.
func audienceInfos() []audienceInfo {
	return []audienceInfo{
		circlestate.AudienceMembers:     {"makers", "sites.for.makers", "sites.for.makers.text", "sites.for.makers.now"},
		circlestate.AudienceCircle:      {"circle", "sites.for.circle", "sites.for.circle.text", "sites.for.circle.now"},
		circlestate.AudienceLinkHolders: {"link", "sites.for.link", "sites.for.link.text", "sites.for.link.now"},
		circlestate.AudiencePublic:      {"all", "sites.for.all", "sites.for.all.text", "sites.for.all.now"},
	}
}

// noDomainNotice is there while nobody outside the houses can reach the circle.
type noDomainNotice struct{ IsKeeper bool }

func (q *siteRequest) missingDomainNotice() *noDomainNotice {
	if q.BaseURLs(q.Request).Public != "" || len(q.Hosts.HostsForSite(q.site)) > 0 {
		return nil
	}
	return &noDomainNotice{q.IsKeeper()}
}

// siteAddress is one of a site, and where it opens.
type siteAddress struct {
	Label, URL string
	reachHint  string // where it opens, unless that is everywhere
}

// shareableAddresses returns those that a maker hands on, the best first: with the link's key while the site is for who has that.
func (q *siteRequest) shareableAddresses() (list []siteAddress) {
	baseURLs, house, key := q.BaseURLs(q.Request), q.LocalBoxNames().House, q.linkKey()
	for _, a := range q.Gate.SiteURLs(q.R, q.site, baseURLs.Public, baseURLs.AnyHouse, baseURLs.ThisHouse) {
		addr := siteAddress{q.Translate("door.house", "house", house), a.WithLinkKey(key), q.Translate("sites.only", "house", house)}
		switch {
		case strings.HasPrefix(a.URL, "https:"):
			addr.Label, addr.reachHint = q.Translate("door.world"), ""
		case baseURLs.AnyHouse != "" && strings.HasPrefix(a.URL, baseURLs.AnyHouse+"/"):
			addr.Label, addr.reachHint = q.Translate("sites.door.houses"), q.Translate("sites.houses")
		}
		list = append(list, addr)
	}
	return list
}

// linkKey is that of the site's link; empty when it has none, or is not for whoever has that.
func (q *siteRequest) linkKey() string {
	if q.site.Audience != circlestate.AudienceLinkHolders {
		return ""
	}
	key, _ := q.Gate.LinkKey(q.User.Account, q.site) // then the page offers another
	return key
}

// qrCodeSVG draws an address. One that is too long for that gets no picture.
func qrCodeSVG(url string) template.HTML {
	code, err := qr.Encode(url)
	if err != nil {
		return ""
	}
	return template.HTML(code.SVG())
}

// audiencePageData asks who sees a site.
type audiencePageData struct {
	siteHeader
	Audiences                []audienceOption
	NoDomainNotice           *noDomainNotice
	IsLinkOnly               bool
	LinkURL, LinkFingerprint string
	ReachHint                string
	QRCode                   template.HTML
}

type audienceOption struct {
	Value, Label, Description string
	Selected                  bool
}

func (q *siteRequest) handleAudiencePage() error {
	b := audiencePageData{siteHeader: q.newSiteHeader(), NoDomainNotice: q.missingDomainNotice(), IsLinkOnly: q.site.Audience == circlestate.AudienceLinkHolders, LinkFingerprint: fingerprint(q.linkKey())}
	for i, a := range audienceInfos() {
		b.Audiences = append(b.Audiences, audienceOption{a.formValue, q.Translate(a.labelKey), q.Translate(a.descriptionKey), circlestate.Audience(i) == q.site.Audience})
	}
	if q.linkKey() != "" {
		best := q.shareableAddresses()[0]
		b.LinkURL, b.ReachHint, b.QRCode = best.URL, best.reachHint, qrCodeSVG(best.URL)
	}
	return q.renderSitePage("site-who", q.Translate("show.who"), nil, b)
}

// fingerprint stands for a text in a form, and does not tell it.
func fingerprint(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// handleSetAudience says who sees the site.
func (q *siteRequest) handleSetAudience() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(audienceInfos(), func(a audienceInfo) bool { return a.formValue == f.Get("for") })
	if i < 0 {
		return space.ErrNotFound
	}
	ctx, pageURL, next := q.R.Context(), q.overviewURL()+"/who", q.overviewURL()
	to, n := circlestate.Audience(i), page.Flash{Text: q.Translate(audienceInfos()[i].statusKey)}
	if err = q.Sites.CheckCanCommit(); err == nil && to == circlestate.AudienceLinkHolders {
		_, err = q.Gate.EnsureLinkKey(ctx, q.User.Account, q.site)
		next = pageURL
	}
	if err == nil {
		err = q.Sites.SetAudience(ctx, q.User.Account, q.site.Name, to)
	}
	if to == circlestate.AudiencePublic && to != q.site.Audience {
		n.SetUndo(pageURL, q.Translate("undo"), "for", audienceInfos()[q.site.Audience].formValue)
	}
	return q.redirectWithResult(err, pageURL, next, n)
}

// handleRotateLink ends the link that the page has shown, and makes a new one.
func (q *siteRequest) handleRotateLink() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	ctx, pageURL := q.R.Context(), q.overviewURL()+"/who"
	if err = q.Sites.CheckCanCommit(); err == nil && f.Get("seen") == fingerprint(q.linkKey()) {
		_, err = q.Gate.RevokeLinkKey(ctx, q.User.Account, q.site)
	}
	if err == nil {
		_, err = q.Gate.EnsureLinkKey(ctx, q.User.Account, q.site)
	}
	return q.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: q.Translate("sites.link.anew.done")})
}
