//go:build bench

package bench

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/ident"
)

// agedHousehold is a running box that has been in use for some years, with two of its users.
type agedHousehold struct {
	*testBox
	years     int
	disk      loopDisk
	anna, ben agedUser
	benID     ident.AccountID

	// These fields hold the number of the next item that a change creates or edits.
	nextPhoto, nextFavourite, nextShare, nextEvent int
}

// startHousehold starts a copy of a seeded household on a disk of its own.
func startHousehold(t *testing.T, years int) *agedHousehold {
	seeded := seededDir(t, fmt.Sprint("years-", years), func(dir string) { seedHousehold(t, dir, years) })
	h := &agedHousehold{
		years:         years,
		disk:          newLoopDisk(t),
		nextPhoto:     years * photosPerYear,
		nextFavourite: favouriteCount,
		nextShare:     years * sharesPerYear,
	}
	runCommands(t, "cp -a %s/state %s", seeded, h.disk.mountPoint)
	h.testBox = startBlankBox(t, newTestNetwork(t, 1).houses[0], *programFlag, h.disk.mountPoint)
	h.anna = h.logIn(t, "anna")
	h.logInAsBen(t)
	h.waitUntilReady(t)
	return h
}

func (h *agedHousehold) waitUntilReady(t *testing.T) {
	eventually(t, func() error { return httpGet(h.anna.browser, h.URL()+"/photos", io.Discard) })
}

// agedUser is a user with a browser and an app.
type agedUser struct {
	userClient
	browser *http.Client
}

func (h *agedHousehold) logIn(t *testing.T, login string) agedUser {
	var app boxapi.AppPassword
	eventually(t, func() (err error) {
		app, err = boxapi.AddAppPassword.Call(t.Context(), h.Client, boxapi.AddAppPasswordRequest{Login: login, Label: "phone"})
		return err
	})
	c := testUser{login, app.Password}.clientFor(h.testBox)
	return agedUser{c, c.newWebSession(t)}
}

func (h *agedHousehold) logInAsBen(t *testing.T) {
	h.ben = h.logIn(t, "ben")
	h.benID = h.accountID(t, "ben")
}

func (u agedUser) davPath(path string) string { return "/dav/" + u.login + "/" + path }

// send sends a request and returns the body of the response. The browser sends GET and POST requests,
// and the app all others. The headers are pairs of a name and a value.
func (u agedUser) send(t *testing.T, method, path, body string, headers ...string) string {
	t.Helper()
	req, err := http.NewRequest(method, u.baseURL+path, strings.NewReader(body))
	must(t, err)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	client := u.httpClient
	if method == http.MethodGet || method == http.MethodPost {
		client = u.browser
		req.Header.Set("Accept", "text/html")
		req.Header.Set("Origin", u.baseURL)
	} else {
		req.SetBasicAuth(u.login, u.appPassword)
	}
	var response strings.Builder
	_, err = doRequest(client, req, &response)
	must(t, err)
	return response.String()
}

// post submits a form, and loads the page to which the box redirects.
func (u agedUser) post(t *testing.T, path string, form url.Values) string {
	t.Helper()
	return u.send(t, http.MethodPost, path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
}

func (h *agedHousehold) putPhoto(n int) error {
	stub := photoStub(n)
	return h.anna.putFile("Camera/"+photoName(n), &io.LimitedReader{R: bytes.NewReader(stub), N: int64(len(stub))})
}

func (h *agedHousehold) uploadPhoto(t *testing.T) {
	must(t, h.putPhoto(h.nextPhoto))
	h.nextPhoto++
}

func (h *agedHousehold) markFavourite(t *testing.T) {
	h.anna.post(t, "/photo/anna/Camera/"+photoName(h.nextFavourite), url.Values{"what": {"like"}, "on": {"yes"}})
	h.nextFavourite++
}

func (h *agedHousehold) editEvent(t *testing.T) {
	h.anna.send(t, http.MethodPut, fmt.Sprint(calendarPath, h.nextEvent, ".ics"), eventText(h.nextEvent, "Edited event"), "Content-Type", "text/calendar")
	h.nextEvent++
}

// shareDocument lets Ben edit a new document. It shares the file itself and a folder around it in turn.
func (h *agedHousehold) shareDocument(t *testing.T) {
	n := h.nextShare
	h.nextShare++
	name := fmt.Sprintf("note-%d.txt", n)
	if n < invoiceCount {
		name = fmt.Sprintf("invoice-%d.txt", n)
	}
	shared := "Docs/" + name
	file := shared
	if n%2 == 1 {
		shared = fmt.Sprint("Docs/Folder-", n)
		file = shared + "/" + name
		h.anna.send(t, "MKCOL", h.anna.davPath(shared), "")
	}
	h.anna.send(t, http.MethodPut, h.anna.davPath(file), name)
	h.anna.post(t, "/share", url.Values{
		"space": {"anna"},
		"pick":  {"/" + shared},
		"key":   {rand.Text()},
		"who":   {string(h.benID)},
		"may":   {"edit"},
		"do":    {"send"},
	})
}
