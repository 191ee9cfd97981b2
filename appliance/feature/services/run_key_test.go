//go:build long

package services_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/frontend/page/pagetest"
)

func (e *testEnv) sendS3(at *appliancetest.Box, key *lease.Request, method, body string) pagetest.Response {
	r := pagetest.NewRequest(e.T, method, appliancetest.BrowserOrigin+"/notes/a", nil)
	s3test.Presign(r, key.RunID, key.Secret)
	return at.NewBrowser().Do(method, r.URL.RequestURI(), strings.NewReader(body))
}

func TestHost_LinksOfARunWorkAtEveryHouseUntilItEnds(t *testing.T) {
	withService(t, 3, func(t *testing.T, e *testEnv) {
		e.oak.WaitSettled()
		e.startRunner(e.oak)
		first, hill := e.runKey.Load(), e.Boxes()[2]
		standby, _ := e.startRunner(e.mill)
		e.sendS3(e.mill, first, "PUT", "egg").WantStatus(http.StatusOK)
		if got := e.sendS3(hill, first, "GET", "").Body; got != "egg" {
			t.Errorf("got %q", got)
		}

		e.must(serviceHostOf(e.oak).Move(t.Context(), e.service))
		time.Sleep(3 * time.Second)
		second := e.runKey.Load()
		e.sendS3(hill, first, "PUT", "old").WantStatus(http.StatusForbidden)
		e.sendS3(hill, first, "GET", "").WantStatus(http.StatusForbidden)
		e.sendS3(hill, second, "GET", "").WantStatus(http.StatusOK)

		e.must(servicesOf(hill).RevokeRunner(t.Context(), e.ada, "notes", standby))
		e.sendS3(hill, second, "PUT", "stolen").WantStatus(http.StatusForbidden)
	})
}
