package sitecheck

import (
	"bytes"
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"redhen/appliance/feature/sitehost/site"
)

// Limits on a scan. Files closer to the root of the site have priority.
const (
	maxScannedFiles = 100     // applies to pages and to scripts separately
	maxScannedBytes = 4 << 20 // applies to pages and to scripts separately
	maxURLBytes     = 500
	maxBaseURLs     = 20
)

// scriptPatterns recognizes problems in JavaScript. Each pattern starts with a literal, which makes
// the search fast.
var scriptPatterns = map[Kind][]*regexp.Regexp{
	Storage:  compileAll(`localStorage\b`, `sessionStorage\b`, `indexedDB\b`, `document\.cookie\b`),
	Workers:  compileAll(`serviceWorker\s*\??\.register\b`, `new (?:Shared)?Worker\(\s*(?:new URL|["'\x60])`),
	Router:   compileAll(`addEventListener\(\s*["'\x60]popstate`, `onpopstate\s*=`, `__reactRouter`),
	RootURLs: compileAll(`location(?:(?:\.href|\.pathname)?\s*=|\.(?:assign|replace)\(|\.origin\s*\+)`+rootURL, `window\.open\(`+rootURL, `new (?:URL|Request|Audio|EventSource)\(`+rootURL, `url\(["']?/\w`),
}

const rootURL = `\s*["'\x60]/[^/~]`

var sitemapHostPattern = regexp.MustCompile(`<loc>\s*https?://([^/<]+)`)

func compileAll(patterns ...string) (all []*regexp.Regexp) {
	for _, pattern := range patterns {
		all = append(all, regexp.MustCompile(pattern))
	}
	return all
}

// ReadFunc returns at most the first limit bytes of the named file.
type ReadFunc func(name string, limit int64) ([]byte, error)

type scanner struct {
	report      Report
	sandboxPath string
	isPublic    bool     // visitors have no ticket in their URLs
	names       []string // sorted by depth
	exists      map[string]bool
	read        ReadFunc
	sitemapHost string
	isWebxdcApp bool
}

// Scan adds the problems in the files of a site to r. names are the paths of the files that are
// served, without a leading slash.
func (r Report) Scan(st site.Site, names []string, read ReadFunc) error {
	s := &scanner{report: r, sandboxPath: "/~" + st.Name + "/", isPublic: st.IsVisibleTo(""), names: slices.Clone(names), exists: map[string]bool{}, read: read}
	slices.SortStableFunc(s.names, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
	for _, name := range names {
		s.exists[name] = true
		s.checkName(name)
	}
	err := cmp.Or(s.scanFiles(s.readSitemap, "sitemap.xml"), s.scanFiles(s.checkPage, ".html", ".htm"), s.scanFiles(s.checkScript, ".js", ".mjs"))
	if s.isWebxdcApp { // webxdc.js provides a substitute for browser storage
		delete(r, Storage)
	}
	return err
}

func (s *scanner) scanFiles(check func(name string, content []byte), suffixes ...string) error {
	filesLeft, bytesLeft := maxScannedFiles, int64(maxScannedBytes)
	for _, name := range s.names {
		if !slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(strings.ToLower(name), suffix) }) {
			continue
		}
		content, err := s.read(name, bytesLeft)
		if err != nil {
			return err
		}
		check(name, content)
		if filesLeft, bytesLeft = filesLeft-1, bytesLeft-int64(len(content)); filesLeft == 0 || bytesLeft <= 0 {
			break
		}
	}
	return nil
}

func (s *scanner) checkName(name string) {
	switch ext := path.Ext(name); {
	case ext == ".php" || name == "_redirects" || name == "_headers":
		s.report.Add(ServerFiles, name)
	case ext != ".html" && ext != ".md" && slices.Contains([]string{"next.config", "astro.config", "nuxt.config"}, strings.TrimSuffix(name, ext)),
		slices.Contains([]string{"hugo.toml", "hugo.yaml", "archetypes/default.md", "mkdocs.yml"}, name):
		s.report.Add(SourceProject, name)
	}
}

func (s *scanner) readSitemap(_ string, content []byte) {
	if m := sitemapHostPattern.FindSubmatch(content); m != nil {
		s.sitemapHost = string(m[1])
	}
}

func (s *scanner) checkScript(name string, code []byte) {
	for kind, patterns := range scriptPatterns {
		if strings.HasPrefix(name, "_next/") && (kind == Router || kind == RootURLs) {
			continue // the framework's own code always matches, and has a warning of its own
		}
		if slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.Match(code) }) {
			s.report.Add(kind, name)
		}
	}
}

func (s *scanner) checkPage(name string, page []byte) {
	inScript := false
	for z := html.NewTokenizer(bytes.NewReader(page)); z.Next() != html.ErrorToken; {
		t := z.Token()
		if inScript && t.Type == html.TextToken {
			s.checkScript(name, []byte(t.Data))
		}
		inScript = t.Type == html.StartTagToken && t.Data == "script"
		for _, a := range t.Attr {
			if strings.HasPrefix(a.Key, "on") {
				s.checkScript(name, []byte(a.Val))
			} else if (a.Key == "href" || a.Key == "src") && len(a.Val) <= maxURLBytes {
				s.checkURL(name, t.Data, a.Val)
			}
		}
	}
}

func (s *scanner) checkURL(page, element, link string) {
	u, err := url.Parse(link)
	if err != nil {
		return
	}
	switch {
	case element != "script":
	case path.Base(u.Path) == "webxdc.js":
		s.isWebxdcApp = true
	case strings.Contains(u.Path, "_next/static/") && !(s.isPublic && strings.HasPrefix(u.Path, s.sandboxPath)):
		s.report.Add(NextJS, page)
	case slices.Contains([]string{".ts", ".tsx", ".jsx"}, path.Ext(u.Path)):
		s.report.Add(SourceProject, page)
	}
	base := url.URL{Scheme: u.Scheme, Host: u.Host, Path: s.basePath(element, u)}
	if base.Path != "" && (base.Host != "" || base.Path != "/" && base.Path != s.sandboxPath) && len(s.report[OtherBaseURL]) < maxBaseURLs {
		s.report.Add(OtherBaseURL, base.String())
	}
}

// basePath returns the path at which a URL expects the root of the site. It returns "" if the URL
// is relative or does not appear to refer to one of the site's files.
func (s *scanner) basePath(element string, u *url.URL) string {
	switch {
	case !strings.HasPrefix(u.Path, "/"):
		return ""
	case element == "base" && !slices.ContainsFunc(s.names, func(name string) bool { return strings.HasPrefix(name, u.Path[1:]) }):
		return u.Path
	case element == "base":
		return "/"
	case element == "script", element == "link" && path.Ext(u.Path) == ".css":
		return s.prefixOfFile(u.Path)
	case element == "a" && u.Host != "" && u.Host == s.sitemapHost:
		return cmp.Or(s.prefixOfFile(u.Path), s.prefixOfFile(path.Join(u.Path, "index.html")))
	}
	return ""
}

// prefixOfFile returns the part of a URL path that precedes the name of one of the site's files, or
// "" if there is none. It allows two folders, because longer prefixes are typical of CDNs.
func (s *scanner) prefixOfFile(urlPath string) string {
	rest := urlPath
	for range 3 {
		if _, rest, _ = strings.Cut(rest, "/"); s.exists[rest] {
			return strings.TrimSuffix(urlPath, rest)
		}
	}
	return ""
}
