//go:build long

package boot

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/core"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/passkey"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

// AllFeatures is set by the external test package, because this one cannot import the list.
var AllFeatures core.FeatureList

// findInSource returns the distinct matches of the pattern's first group in the non-test Go files
// of the given files or folders, which are relative to appliance. It leaves out the declarations of operations.
func findInSource(t *testing.T, pattern string, dirs ...string) (found []string) {
	t.Helper()
	re := regexp.MustCompile(pattern)
	for _, dir := range dirs {
		if !strings.HasSuffix(dir, ".go") {
			dir += "/*.go"
		}
		for _, path := range testkit.Value(filepath.Glob(filepath.Join("..", dir))) {
			if strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, "_api.go") {
				continue
			}
			for _, m := range re.FindAllSubmatch(testkit.Value(os.ReadFile(path)), -1) {
				found = append(found, string(m[1]))
			}
		}
	}
	if len(found) == 0 {
		t.Fatalf("%s in %q: none", pattern, dirs)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// pageFolders returns the folders that have pages, relative to appliance.
func pageFolders() []string {
	dirs := []string{"frontend/web", "frontend/web/*"}
	for _, pattern := range []string{"feature/*/templates", "feature/*/*ui/templates"} {
		for _, templates := range testkit.Value(fs.Glob(os.DirFS(".."), pattern)) {
			dirs = append(dirs, filepath.Dir(templates))
		}
	}
	return dirs
}

const routePattern = `"((?:GET|POST|PUT|DELETE) /[^" ]*)"`

// invalidValues returns numbers and IDs that refer to nothing. Some are well formed and some are
// not.
func invalidValues(b *testBox) []string {
	return []string{
		"", "0", "-1", "9223372036854775807", "\x00\xff", strings.Repeat("9", 300),
		strings.Repeat("ab", 8), strings.Repeat("ab", 32), catalog.NodeID{}.String(), catalog.NodeID{7}.String(),
		catalog.WriteID{Box: b.core.Key.BoxID(), Incarnation: 1, Seq: 1 << 63}.String(),
		"12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5",
	}
}

// routeProber sends requests as the keeper, and fails the test on any response with status 500.
type routeProber struct {
	t            *testing.T
	handler      http.Handler
	sessionToken string
	baseURL      string // scheme and host
}

var routeWildcard = regexp.MustCompile(`\{[a-z.]+\}`)

// send sends a request to a route, with value substituted for every wildcard.
func (p routeProber) send(route, value, body string, header ...string) *httptest.ResponseRecorder {
	ctx, done := context.WithTimeout(p.t.Context(), 2*time.Second)
	defer done()
	method, target, _ := strings.Cut(routeWildcard.ReplaceAllLiteralString(strings.ReplaceAll(route, "{$}", ""), url.PathEscape(value)), " ")
	r := httptest.NewRequestWithContext(ctx, method, p.baseURL+target, strings.NewReader(body))
	r.RemoteAddr = "192.168.1.20:4711"
	for h := range slices.Chunk(append(header, "Origin", p.baseURL, "Accept", "text/html", "Content-Type", "application/x-www-form-urlencoded"), 2) {
		r.Header.Set(h[0], h[1])
	}
	r.AddCookie(&http.Cookie{Name: page.SessionCookie, Value: p.sessionToken})
	r.SetBasicAuth("anna", testPassword)
	recorder := httptest.NewRecorder()
	p.handler.ServeHTTP(recorder, r)
	if recorder.Code == http.StatusInternalServerError {
		p.t.Errorf("%.60s with %.40q (%.60s %.20q): 500", route, value, body, header)
	}
	return recorder
}

func TestRoutes_InvalidInputNeverCauses500(t *testing.T) {
	b := startBox(t, t.TempDir(), func(cfg *Config) { cfg.Features = AllFeatures })
	b.createCircle(t)
	token, _, err := b.core.Authenticator.Login(t.Context(), "anna", testPassword)
	if err == nil {
		token, _, err = b.core.Authenticator.BindSessionToHost(token, "localhost")
	}
	if code, _, _ := b.doRequest(t, "PUT", "/dav/anna/a.txt", testPassword, strings.NewReader("a")); err != nil || code != http.StatusCreated {
		t.Fatal(code, err)
	}
	public := routeProber{t, b.frontends.newNetworkHandler(t.Context()), token, "http://localhost"}
	public.probeWebDAV(invalidValues(b))
	public.probeWebUI(invalidValues(b))
	if code := public.send("GET /get/anna/a.txt", "", "").Code; code != http.StatusOK {
		t.Errorf("the walk lost its session or its file on the way: %d", code)
	}
	routeProber{t, newPasskeyHandler(t, b), token, "https://localhost"}.probePasskeys(invalidValues(b))
	routeProber{t: t, handler: b.frontends.apiServer().SocketHandler(), baseURL: public.baseURL}.probeAPI(b.Operations().Operations(), invalidValues(b))
}

// newPasskeyHandler returns the passkey handler of a box whose public name is localhost.
func newPasskeyHandler(t *testing.T, b *testBox) http.Handler {
	cfg := b.frontends.passkeyConfig()
	cfg.RelyingParty = func(*http.Request) (account.RelyingParty, bool) {
		return account.RelyingParty{Domain: "localhost", DisplayName: "Hens", Origins: []string{"https://localhost"}}, true
	}
	handler, err := passkey.New(cfg)
	must(t, err)
	return handler
}

// probePasskeys sends invalid responses to real passkey challenges.
func (p routeProber) probePasskeys(values []string) {
	routes := findInSource(p.t, routePattern, "frontend/web/passkey")
	for _, form := range []string{"", "password=a+guess"} {
		if res := p.send("POST /passkey/register", "", form); res.Code != http.StatusForbidden || res.Header().Get("Set-Cookie") != "" {
			p.t.Errorf("a session begins to add a passkey with %q: status %d", form, res.Code)
		}
	}
	for _, beginRoute := range []string{"POST /passkey/ask", "POST /passkey/register"} {
		challengeCookie, _, ok := strings.Cut(p.send(beginRoute, "", "password="+url.QueryEscape(testPassword)).Header().Get("Set-Cookie"), ";")
		if !ok {
			p.t.Fatalf("%s asks nothing", beginRoute)
		}
		for _, v := range append(values, strings.Repeat("ab", 2000)) {
			for _, route := range routes {
				answer := fmt.Sprintf(`{"type":"public-key","id":%[1]q,"rawId":%[1]q,"response":{"clientDataJSON":%[1]q}}`, v)
				p.send(route+"?id={v}&name={v}&to={v}", v, answer, "Cookie", challengeCookie)
			}
		}
	}
}

func (p routeProber) probeWebUI(values []string) {
	fields := findInSource(p.t, `(?:\.Get\(|FormValue\(|Form\[)"([a-z-]+)"`, pageFolders()...)
	routes := slices.DeleteFunc(findInSource(p.t, routePattern, pageFolders()...), func(r string) bool {
		return r == "POST /logout" || r == "POST /me/password" || r == "POST /me/elsewhere"
	})
	for _, r := range routes {
		if own := strings.Replace(r, "{space}", "anna", 1); own != r {
			routes = append(routes, own, strings.Replace(own, "{path...}", "a.txt", 1))
		}
	}
	for _, do := range findInSource(p.t, `case "([a-z]+)":`, "feature/files/filesui/actions.go") {
		routes = append(routes, "POST /files/anna?do="+do)
	}
	routes = append(routes, "POST /files/anna/a.txt?do=restore", "POST /files/anna/a.txt?do=replace")
	for i, v := range values {
		form := url.Values{}
		for _, f := range fields {
			form.Set(f, v)
		}
		form.Set("password", testPassword)
		if i%4 != 2 { // mostly use the real login name, because trying any other name costs slow password hashes
			form.Set("login", "anna")
		}
		for _, route := range routes {
			if strings.HasPrefix(route, "POST") {
				p.send(route, v, form.Encode())
			} else {
				p.send(route+"?"+form.Encode(), v, "")
			}
		}
		for _, query := range []string{"size={v}", "size=0&modified={v}"} {
			p.send("POST /upload/anna/b.txt?"+query, v, "")
		}
	}
}

func (p routeProber) probeWebDAV(values []string) {
	names := append(findInSource(p.t, `"(X-[A-Za-z-]+)"`, "frontend/dav", "feature/calendars/caldav"), "Timeout", "Lock-Token")
	for _, v := range values {
		header := []string{"Destination", "/dav/anna/copy.txt"}
		for _, name := range names {
			header = append(header, name, v)
		}
		for _, method := range []string{"PUT", "GET", "PROPFIND", "LOCK", "UNLOCK", "COPY"} {
			for _, more := range [][]string{nil, {"Depth", v}, {"If", "(<" + v + ">)"}, {"If-Match", `"` + v + `"`}, {"Lock-Token", "<" + v + ">"}} {
				p.send(method+" /dav/anna/c.txt", v, "", slices.Concat(header, more)...)
			}
		}
	}
}

// probeAPI sends invalid values in each field that a route accepts, both alone and together with
// the route's other fields.
func (p routeProber) probeAPI(operations []ops.Operation, values []string) {
	for _, op := range operations {
		route := op.Route
		var accepted []string
		for _, f := range reflect.VisibleFields(op.In) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" && name != "password" {
				accepted = append(accepted, name)
			}
		}
		for _, v := range values {
			var all []string
			for _, f := range accepted {
				text := fmt.Sprintf(`%q:%q`, f, v)
				all = append(all, text)
				p.send(route, v, "{"+text+"}")
				p.send(route, v, fmt.Sprintf(`{%q:%s}`, f, v))
			}
			for _, r := range []string{route, strings.NewReplacer("{login}", "anna", "{space}", "anna").Replace(route)} {
				p.send(r+"?limit={v}&path={v}&box={v}", v, "{"+strings.Join(all, ",")+"}")
			}
		}
	}
}
