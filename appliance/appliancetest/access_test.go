package appliancetest_test

import (
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
)

// accessRow is one row of the table in docs/reference/access.md.
type accessRow struct{ patterns, cells []string }

func readAccessTable(t *testing.T) (columns []string, rows []accessRow) {
	text, err := os.ReadFile("../docs/reference/access.md")
	must(t, err)
	for line := range strings.Lines(string(text)) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if strings.HasPrefix(line, "| routes") {
			columns = cells[1:]
		} else if strings.HasPrefix(line, "| `") {
			rows = append(rows, accessRow{strings.Split(strings.Trim(cells[0], "`"), "` `"), cells[1:]})
		}
	}
	return columns, rows
}

func (r accessRow) matches(method, path string) bool {
	return slices.ContainsFunc(r.patterns, func(p string) bool {
		p = strings.TrimPrefix(p, method+" ")
		prefix, wild := strings.CutSuffix(p, "*")
		return p == path || wild && strings.HasPrefix(path, prefix)
	})
}

// allRoutes returns the routes of a box's web UI, the routes found in the source code of the API
// and of the passkey handlers, and one request of each kind for the frontends that do their own
// routing.
func allRoutes(t *testing.T, b *appliancetest.Box) []string {
	routes := append(b.PageRoutes(), "GET /healthz", "GET /help/", "PROPFIND /dav/", "PUT /dav/robin/a", "GET /status.php", "GET /index.php/204",
		"PROPFIND /remote.php/dav/", "GET /remote.php/webdav/a", "GET /index.php/core/preview", "GET /ocs/v2.php/cloud/capabilities",
		"GET /ocs/v2.php/cloud/user", "GET /ocs/v2.php/search/providers", "GET /ocs/v2.php/apps/notifications/api/v2/notifications",
		"GET /.well-known/openid-configuration", "GET /oidc/keys", "POST /oidc/token", "GET /oidc/userinfo",
		"GET /ocs/v2.php/core/getapppassword", "GET /v1/runner")
	for _, pattern := range []string{"../*.go", "../frontend/api/apiserver/*.go", "../frontend/web/passkey/*.go"} {
		files, _ := filepath.Glob(pattern) // fails only for an invalid pattern
		for _, name := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			source, err := os.ReadFile(name)
			must(t, err)
			for _, m := range regexp.MustCompile(`"((?:GET|POST|PUT|DELETE) /[^" ]*)"`).FindAllSubmatch(source, -1) {
				routes = append(routes, string(m[1]))
			}
		}
	}
	slices.Sort(routes)
	routes = slices.DeleteFunc(slices.Compact(routes), func(r string) bool { return r == "/" })
	return append(routes, "DELETE /ocs/v2.php/core/apppassword") // last, because it revokes the app passwords
}

func TestAccess_TableCoversAllRoutes(t *testing.T) {
	columns, rows := readAccessTable(t)
	withWebCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, box := v.t, boxes[0]
		appPassword := func(login string) string {
			_, password, err := box.Circle().AddAppPassword(t.Context(), login, "Phone")
			must(t, err)
			return basicAuth(login, password)
		}
		metrics, err := box.AlertNotifier().CreateMetricsKey(t.Context(), mustAccountID(t, box, "anna"))
		must(t, err)
		authorization := map[string]string{
			"app password": appPassword("robin"), "account password": basicAuth("robin", appliancetest.PasswordFor("robin")),
			"keeper's app password": appPassword("anna"), "keeper's password": basicAuth("anna", appliancetest.PasswordFor("anna")),
			"metrics password": basicAuth("prometheus", metrics),
		}
		session := box.LoggedInBrowser("anna")
		routes := allRoutes(t, box)
		if len(routes) < 250 {
			t.Fatalf("only %d routes were found", len(routes))
		}
		for n, route := range routes {
			method, path, hasMethod := strings.Cut(route, " ")
			if !hasMethod {
				method, path = "GET", route
			}
			path = regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(strings.ReplaceAll(path, "{$}", ""), "x")
			row := rows[slices.IndexFunc(rows, func(r accessRow) bool { return r.matches(method, path) })]
			var anonymous pagetest.Response
			for i, column := range columns {
				browser := box.NewBrowser()
				browser.ClientAddr = netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}) // failures throttle an address
				if column == "browser session" {
					if browser = session; method != "GET" && row.cells[i] != "no" {
						continue // the request would change the circle state
					}
				}
				got := browser.Do(method, path, nil, "Authorization", authorization[column], "Accept", "text/html", "Depth", "0")
				if i == 0 {
					anonymous = got
				}
				if violation := describeAccessViolation(row.cells[i], column, got, anonymous); violation != "" {
					t.Errorf("%s with %s: %d at %s: %s", route, column, got.StatusCode, got.FinalPath, violation)
				}
			}
		}
	})
}

// describeAccessViolation describes how a response violates a cell of the access table. It returns
// "" if the response is correct.
func describeAccessViolation(cell, column string, got, anonymous pagetest.Response) string {
	askedToLogIn := got.StatusCode == http.StatusUnauthorized || got.FinalPath == "/login"
	refused := askedToLogIn || got.StatusCode == http.StatusForbidden || got.StatusCode == http.StatusTooManyRequests
	switch {
	case got.StatusCode == http.StatusInternalServerError:
		return "an internal error"
	case cell == "yes" && (askedToLogIn || got.StatusCode == http.StatusForbidden && column != "browser session"):
		return "want it let in"
	case cell == "no" && !refused && !(got.StatusCode == http.StatusNotFound && anonymous.StatusCode == http.StatusNotFound):
		return "want it refused"
	case cell == "own" && column != "browser session" && (got.StatusCode != anonymous.StatusCode || got.FinalPath != anonymous.FinalPath):
		return "the password makes a difference"
	case column == "nobody" && strings.Contains(got.Body, "The person"):
		return "it names a person"
	}
	return ""
}

func TestAccess_PlainHTTPFromTheInternetIsRefused(t *testing.T) {
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		fresh, claimed := w.StartBox("oak", "Oak Street", w.Net.AddMachine()), startBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		for _, box := range []*appliancetest.Box{fresh, claimed} {
			for _, from := range []string{"198.51.100.9", "2001:db8::9"} {
				internetBrowser := box.NewBrowser()
				internetBrowser.ClientAddr = netip.MustParseAddr(from)
				for _, path := range []string{"/", "/login", "/claim", "/forgot", "/dav/bert/", "/status.php", "/metrics", "/~eggs/"} {
					got := internetBrowser.Do("GET", path, nil, "Authorization", basicAuth("bert", appliancetest.PasswordFor("bert")))
					if got.StatusCode != http.StatusForbidden || !strings.Contains(got.Body, "unencrypted") {
						t.Errorf("%s at %s from %s: %d", path, box.Name, from, got.StatusCode)
					}
				}
			}
			if got := box.NewBrowser().Get("/"); got.StatusCode != http.StatusOK {
				t.Errorf("%s at home: %d", box.Name, got.StatusCode)
			}
		}
	})
}
