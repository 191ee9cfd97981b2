package web

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/disklock"
)

func serveDegraded(t *testing.T, reason degraded.Reason, r *http.Request, unlock func(context.Context, string) error) *httptest.ResponseRecorder {
	t.Helper()
	s, err := NewDegradedServer(DegradedConfig{Logger: slog.New(slog.DiscardHandler), Unlock: unlock, KeeperNames: func() []string { return []string{"Anna", "<b>Ben"} }})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	s.Handler(reason).ServeHTTP(w, r)
	return w
}

func TestLockedPage_TriesSecretOnlyFromItsOwnFormAtHome(t *testing.T) {
	const home, own = "192.168.1.7:1234", "http://example.com"
	for name, c := range map[string]struct {
		code         degraded.Code
		from, origin string
		err          error
		wantStatus   int
	}{
		"right":      {degraded.CodeLocked, home, own, nil, 200},
		"wrong":      {degraded.CodeLocked, home, own, disklock.ErrWrongSecret, 422},
		"throttled":  {degraded.CodeLocked, home, own, &account.ThrottledError{Wait: time.Minute}, 429},
		"internet":   {degraded.CodeLocked, "198.51.100.9:1234", own, nil, 503},
		"other site": {degraded.CodeLocked, home, "http://example.org", nil, 503},
		"not locked": {degraded.CodeDiskFull, home, own, nil, 503},
	} {
		r := httptest.NewRequest("POST", "/unlock", strings.NewReader("password=+sesame+"))
		r.RemoteAddr, r.Header = c.from, http.Header{"Origin": {c.origin}, "Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}}
		var tried string
		w := serveDegraded(t, degraded.Reason{Code: c.code}, r, func(_ context.Context, secret string) error { tried = secret; return c.err })
		if w.Code != c.wantStatus || (tried == " sesame ") != (c.wantStatus != 503) || strings.Contains(w.Body.String(), "sesame") {
			t.Errorf("%s: status %d, want %d; tried %q\n%s", name, w.Code, c.wantStatus, tried, w.Body)
		}
	}
}

func TestLockedPage_NamesKeepersOnlyAtHomeAndWarnsOfReset(t *testing.T) {
	for from, isHome := range map[string]bool{"192.168.1.7:1234": true, "198.51.100.9:1234": false} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr = from
		body := serveDegraded(t, degraded.Reason{Code: degraded.CodeLocked}, r, nil).Body.String()
		if strings.Contains(body, "Anna") != isHome || strings.Contains(body, "Anna and &lt;b&gt;Ben") != isHome {
			t.Errorf("from %s: %s", from, body)
		}
		pagetest.Want(t, body, "@degraded.locked.reset")
		pagetest.WantNo(t, body, "@new.files.text.meanwhile~restored automatically")
	}
}

func TestEncryptingPage_ShowsProgressAndOffersNoReset(t *testing.T) {
	for _, path := range []string{"/", "/live/encrypting"} {
		r := httptest.NewRequest("GET", path, nil)
		r.Header.Set("Accept", "text/html")
		body := serveDegraded(t, degraded.Reason{Code: degraded.CodeEncrypting, Percent: 42}, r, nil).Body.String()
		pagetest.Want(t, body, `<progress max="100" value="42"`)
		pagetest.WantNo(t, body, "@degraded.anew.line~redhen box reset", "/unlock")
	}
}

func TestDegradedServer_AnswersAPIWithDetailsOnlyAtHome(t *testing.T) {
	for from, isHome := range map[string]bool{"192.168.1.7:1234": true, "198.51.100.9:1234": false} {
		r := httptest.NewRequest("POST", "/v1/unlock", strings.NewReader(`{"secret":"sesame"}`))
		r.RemoteAddr = from
		w := serveDegraded(t, degraded.Reason{Code: degraded.CodeLocked, Detail: "/dev/sdz"}, r, nil)
		body := w.Body.String()
		if w.Code != 503 || !strings.HasPrefix(body, `{"code":"locked"`) || strings.Contains(body, "/dev/sdz") != isHome {
			t.Errorf("from %s: %d %s", from, w.Code, body)
		}
	}
}
