//go:build e2e

package upgrade

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
)

// A keeper disconnects another keeper's phone at an updated box. The owner's box has the previous
// release, which must refuse the phone and show the notice in words.
func TestPreviousRelease_RefusesALostDevice(t *testing.T) {
	t.Parallel()
	c := createCircle(t, buildAtCommit(t, previousReleaseCommit, "redhen"), 2)
	owner := keeperLogin(1)
	app, err := boxapi.AddAppPassword.Call(t.Context(), c.boxes[1].Client, boxapi.AddAppPasswordRequest{Login: owner, Label: "Phone"})
	must(t, err)
	c.restartBox(0, buildCurrent(t, ""))
	c.waitUntilSafe(2)
	waitForStatus := func(want int) {
		c.waitUntil(fmt.Sprint("the phone gets status ", want), func() bool {
			return c.newDAVClient(1, 1).requestFile("PROPFIND", "", "", "Depth", "0", "Authorization", basicAuthHeader(owner, app.Password)).statusCode == want
		})
	}
	waitForStatus(http.StatusMultiStatus)

	form := url.Values{"password": {password}, "disconnect": {"yes"}, "app-" + app.ID: {"on"}}
	c.checkContains(c.mustBrowse(0, "/circle/people/"+owner+"/lost-device", form), "“Phone” disconnected.")
	waitForStatus(http.StatusUnauthorized)
	c.waitUntil("the old release shows the notice", func() bool {
		return strings.Contains(c.tryBrowse(1, "/me/security", nil), "Access revoked.") // not a message: the old release words it
	})
	c.waitUntil("the event is logged", func() bool {
		return strings.Contains(c.tryBrowse(0, "/circle/log", nil), "disconnected a lost device") // not a message
	})
	c.mustBrowse(1, "/circle/log", nil)
	c.waitForLevel(previousReleaseLevel, c.boxes...)
}
