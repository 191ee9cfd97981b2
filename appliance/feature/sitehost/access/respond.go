package access

import (
	"fmt"
	"html"
	"html/template"
	"net/http"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// requestKind is the purpose of a request, as far as its headers reveal it.
type requestKind int

const (
	kindSubresource requestKind = iota // a request for an image or script, a request from a form or script, or a frame that Sec-Fetch-Dest identifies
	kindPage                           // a top-level page
	kindPageOrFrame                    // a top-level page or a frame; over plain HTTP, browsers do not say which
	kindNonBrowser                     // a client that is not a browser
)

// kind classifies the request by its method and its Sec-Fetch-Dest and Accept headers.
func (sr *siteRequest) kind() requestKind {
	accept, hasAccept := sr.r.Header["Accept"]
	switch dest := sr.r.Header.Get("Sec-Fetch-Dest"); {
	case !sr.isGetOrHead():
		return kindSubresource
	case dest == "document":
		return kindPage
	case dest != "":
		return kindSubresource
	case !hasAccept:
		return kindNonBrowser
	case strings.HasPrefix(accept[0], "text/html"):
		return kindPageOrFrame
	}
	return kindSubresource
}

// RefusalMessageKey returns the key of the translated message that tells a visitor who is not
// logged in why they may not see the site s. withLink reports whether the visitor came with a share
// link.
func RefusalMessageKey(s site.Site, withLink bool) string {
	switch {
	case withLink:
		return "site-access.link.ended"
	case s.Audience == circlestate.AudienceLinkHolders:
		return "site-access.link"
	case s.Audience == circlestate.AudienceMembers && s.IsService:
		return "site-access.managers.login"
	case s.Audience == circlestate.AudienceMembers:
		return EditorsOnlyMessageKey(s)
	}
	return "site-access.circle"
}

// EditorsOnlyMessageKey returns the key of the message that says that only the editors of a website,
// or the managers of a service, may open it.
func EditorsOnlyMessageKey(s site.Site) string {
	if s.IsService {
		return "site-access.managers"
	}
	return "site-access.makers"
}

func (sr *siteRequest) translator() *i18n.Translator {
	if sr.userSession.Account == "" {
		return i18n.ForRequest(sr.r)
	}
	return sr.cfg.LanguagePrefs.ForRequest(sr.r, sr.userSession.Account)
}

// messagePage is the template data of a page that a Gate sends in place of a site's content, such
// as an error page. The page has one sentence and an optional link.
type messagePage struct {
	Lang, Text, Link, LinkText string
	// Onward makes the browser follow Link automatically. If the page is in a frame, the browser
	// goes to the URL in the Framed field instead.
	Onward bool
	Framed string
}

// messagePageTemplate is self-contained, because none of the circle's static files are available at
// the host name of a site.
var messagePageTemplate = template.Must(template.New("").Parse(`<!doctype html>
<html lang="{{.Lang}}"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{or .Text .LinkText}}</title><link rel="icon" href="data:,">
<style>
html { color-scheme: light dark; font: 1.25rem/1.5 system-ui, sans-serif; background: #fbf7f0; color: #2b2420 }
main { max-width: 24rem; margin: 28vh auto 0; padding: 0 1rem; text-align: center; text-wrap: balance }
a { display: inline-block; padding: .55rem 1.4rem; border-radius: 2rem; background: #b3301c; color: #fff; font-size: .9rem; font-weight: 600; text-decoration: none }
@media (prefers-color-scheme: dark) { html { background: #1c1815; color: #efe7dc } }
</style>
{{if .Onward}}<script>location.replace((top === self ? {{.Link}} : {{.Framed}}) + location.hash)</script>
<noscript><meta http-equiv="refresh" content="0; url={{.Link}}"><main><a href="{{.Link}}">{{.LinkText}}</a></main></noscript>
{{else}}<main><p>{{.Text}}</p>{{if .Link}}<p><a href="{{.Link}}">{{.LinkText}}</a></p>{{end}}</main>{{end}}
</html>
`))

// draftBanner returns the HTML of the banner that is shown on top of each page of a site's
// unpublished draft. The banner links to the page on which an editor publishes the draft. The HTML
// is pure ASCII, because the page that it is appended to may have any encoding.
func (sr *siteRequest) draftBanner() string {
	var text strings.Builder
	for _, r := range sr.translator().Translate("site-access.draft") {
		fmt.Fprintf(&text, "&#%d;", r)
	}
	return `<aside style="all: initial"><a href="` + html.EscapeString(requestOrigin(sr.r)+"/site/"+sr.site.Name) + `" target="_top" style="all: initial; position: fixed; z-index: 2147483647; ` +
		`inset: auto 12px 12px; margin: auto; width: fit-content; padding: 12px 20px; border-radius: 24px; background: #b3301c; color: #fff; cursor: pointer; ` +
		`font: 600 15px/1.35 system-ui, sans-serif; text-align: center; box-shadow: 0 2px 12px #0006; outline: revert">` + text.String() + "</a></aside>\n"
}

func (sr *siteRequest) writeMessagePage(status int, s messagePage) {
	s.Lang = sr.translator().Lang()
	sr.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	sr.w.Header().Set("Cache-Control", "no-store")
	sr.w.WriteHeader(status)
	_ = messagePageTemplate.Execute(sr.w, s) // fails only if the visitor has disconnected
}

func (sr *siteRequest) refuse(status int, key string) {
	sr.writeMessagePage(status, messagePage{Text: sr.translator().Translate(key)})
}

func (sr *siteRequest) writeUnavailable(err error) {
	sr.cfg.Logger.Warn("site is unavailable", "err", err)
	sr.refuse(http.StatusServiceUnavailable, "site-access.later")
}

func (sr *siteRequest) redirect(to string) {
	sr.w.Header().Set("Cache-Control", "no-store")
	sr.w.Header().Set("Location", to)
	sr.w.WriteHeader(http.StatusSeeOther)
}

// MayFollowFormPost reports whether a request may be part of a redirect chain that started with a
// form in the circle's web UI, such as the login form. Browsers do not follow such a chain to
// another host, because the form-action directive of the content security policy also applies to
// redirects. The caller must then respond with a page that forwards the browser, instead of an HTTP
// redirect.
func MayFollowFormPost(r *http.Request) bool {
	from := r.Header.Get("Sec-Fetch-Site")
	return from == "same-origin" || from == "" && strings.HasPrefix(r.Header.Get("Accept"), "text/html")
}

// redirectCrossHost redirects a page from the circle's host name to that of a site.
func (sr *siteRequest) redirectCrossHost(to string) {
	if !MayFollowFormPost(sr.r) {
		sr.redirect(to)
		return
	}
	sr.writeMessagePage(http.StatusOK, messagePage{Onward: true, Link: to, Framed: to, LinkText: sr.translator().Translate("onward.link")})
}

// redirectPageOrFrame redirects the browser to the URL to if it is loading a top-level page, and to
// the URL framed if it is loading a frame. If framed is empty, the response cannot be shown in a
// frame. The headers keep scripts on other origins from reading the target URL.
func (sr *siteRequest) redirectPageOrFrame(to, framed string) {
	h := sr.w.Header()
	h.Del("Access-Control-Allow-Origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	if framed == "" {
		h.Set("X-Frame-Options", "DENY")
	}
	if sr.kind() != kindPageOrFrame {
		sr.redirect(to)
		return
	}
	sr.writeMessagePage(http.StatusOK, messagePage{Onward: true, Link: to, Framed: framed, LinkText: sr.translator().Translate("onward.link")})
}
