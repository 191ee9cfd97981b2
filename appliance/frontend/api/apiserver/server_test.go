package apiserver_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/boot"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/feature/photos"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
)

const testPassword = "a good enough password"

// runBox runs a box in this process until the test ends. It returns the state directory and a
// client.
func runBox(t *testing.T) (dir string, client *api.Client) {
	t.Helper()
	dir = t.TempDir()
	box, err := boot.Open(boot.Config{
		Config:   core.Config{StateDir: dir, P2PListenIP: netip.MustParseAddr("127.0.0.1"), SecondVoterDelay: time.Second},
		Features: core.FeatureList{New: newFeatures},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- box.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("box: %v", err)
		}
	})
	return dir, api.NewClient(dir)
}

// runBoxWithCircle is like runBox but also creates a circle on the box.
func runBoxWithCircle(t *testing.T) (dir string, client *api.Client) {
	t.Helper()
	dir, client = runBox(t)
	err := boxapi.CreateCircle.Run(t.Context(), client, boxapi.CreateCircleRequest{
		CircleName: "Hens", HouseName: "Mill Lane", BoxName: "hen", KeeperCredentials: boxapi.KeeperCredentials{Login: "anna", FullName: "Anna", Password: testPassword},
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir, client
}

// assertAPIError checks that err is an API error with the given code and a complete sentence as its
// message.
func assertAPIError(t *testing.T, what string, err error, code string) {
	t.Helper()
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != code || !strings.HasSuffix(strings.TrimRight(e.Message, "/0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-"), ".") && code != api.CodeBoxNotRunning {
		t.Errorf("%s: %v (%+v), want %s", what, err, e, code)
	}
}

func TestAPI_NewBoxHasNoCircle(t *testing.T) {
	_, c := runBox(t)
	if b, err := boxapi.GetBox.Get(t.Context(), c); err != nil || b.IsClaimed || b.ID.PublicKey() == nil || b.PeerPort == 0 {
		t.Errorf("box: %+v, %v", b, err)
	}
	_, err := boxapi.GetStatus.Get(t.Context(), c)
	assertAPIError(t, "status", err, "no-circle")
	_, err = boxapi.ListAccounts.Get(t.Context(), c)
	assertAPIError(t, "accounts", err, "no-circle")
	_, err = boxapi.InviteUser.Call(t.Context(), c, boxapi.InviteUserRequest{Login: "mia"})
	assertAPIError(t, "invite", err, "no-circle")
	_, err = fileapi.ListSpaces.Get(t.Context(), c)
	assertAPIError(t, "spaces", err, "no-circle")
	err = boxapi.JoinCircle.Run(t.Context(), c, boxapi.JoinRequest{TicketText: "garbage", HouseName: "x", BoxName: "y", KeeperCredentials: boxapi.KeeperCredentials{Login: "ben", Password: testPassword}}, func(boxapi.JoinProgress) {})
	assertAPIError(t, "join", err, "no-ticket")
}

func TestAPI_AccountsAndAppPasswords(t *testing.T) {
	_, c := runBoxWithCircle(t)
	ctx := t.Context()
	mia, err := boxapi.AddAccount.Call(ctx, c, boxapi.AddAccountRequest{Login: "mia", FullName: "Mia", Password: testPassword})
	if err != nil || mia.Login != "mia" || mia.ID == "" {
		t.Fatalf("add: %+v, %v", mia, err)
	}
	list, err := boxapi.ListAccounts.Get(ctx, c)
	if err != nil || len(list) != 2 || !slices.Equal(list[0].KeptBoxNames, []string{"hen"}) || list[1].SpaceName != "mia" {
		t.Errorf("accounts: %+v, %v", list, err)
	}
	d, err := boxapi.AddAppPassword.Call(ctx, c, boxapi.AddAppPasswordRequest{Login: "mia", Label: "laptop"})
	if err != nil || d.Password == "" {
		t.Fatalf("device: %+v, %v", d, err)
	}
	devices, err := boxapi.ListAppPasswords.Call(ctx, c, boxapi.AccountRequest{Login: "mia"})
	if err != nil || len(devices) != 1 || devices[0].Password != "" || devices[0].Label != "laptop" {
		t.Errorf("devices: %+v, %v", devices, err)
	}
	if err := boxapi.RemoveAppPassword.Run(ctx, c, boxapi.RemoveAppPasswordRequest{Login: "mia", ID: d.ID}); err != nil {
		t.Error(err)
	}
	assertAPIError(t, "wrong password", boxapi.SetPassword.Run(ctx, c, boxapi.SetPasswordRequest{Login: "mia", OldPassword: "something else", Password: "another good one"}), "wrong-password")
	if err := boxapi.SetPassword.Run(ctx, c, boxapi.SetPasswordRequest{Login: "mia", Password: "another good one"}); err != nil {
		t.Error(err)
	}
	if err := boxapi.RemoveAccount.Run(ctx, c, boxapi.RemoveAccountRequest{Login: "mia"}); err != nil {
		t.Error(err)
	}
	assertAPIError(t, "name with a slash", boxapi.RemoveAccount.Run(ctx, c, boxapi.RemoveAccountRequest{Login: "../mia"}), "no-account")
}

func TestAPI_Invites(t *testing.T) {
	_, c := runBoxWithCircle(t)
	ctx := t.Context()
	ticket, err := boxapi.InviteBox.Call(ctx, c, boxapi.InviteBoxRequest{LifetimeSeconds: 60})
	if err != nil || !strings.HasSuffix(ticket.Link, ticket.Text) {
		t.Fatalf("invite: %+v, %v", ticket, err)
	}
	_, err = boxapi.InviteBox.Call(ctx, c, boxapi.InviteBoxRequest{LifetimeSeconds: -1})
	assertAPIError(t, "negative life", err, api.CodeBadRequest)
	_, err = boxapi.InviteBox.Call(ctx, c, boxapi.InviteBoxRequest{LifetimeSeconds: 1 << 60})
	assertAPIError(t, "endless life", err, api.CodeBadRequest)
	if err := boxapi.RevokeTicket.Run(ctx, c, boxapi.TicketRequest{Ticket: ticket.ID}); err != nil {
		t.Error(err)
	}
	inv, err := boxapi.ListInvites.Get(ctx, c)
	if err != nil || len(inv.PendingBoxes) != 0 || len(inv.Tickets) != 1 || inv.Tickets[0].State != "revoked" {
		t.Errorf("invites: %+v, %v", inv, err)
	}
	assertAPIError(t, "approve nobody", boxapi.ApproveBox.Run(ctx, c, boxapi.PendingBoxRequest{Box: "oak"}), "not-waiting")
	assertAPIError(t, "reject nobody", boxapi.RejectBox.Run(ctx, c, boxapi.PendingBoxRequest{Box: "oak"}), "not-waiting")
	person, err := boxapi.InviteUser.Call(ctx, c, boxapi.InviteUserRequest{Login: "clara", FullName: "Clara"})
	if err != nil || person.Code == "" {
		t.Errorf("invite a person: %+v, %v", person, err)
	}
}

func TestAPI_StatusAndMetrics(t *testing.T) {
	dir, c := runBoxWithCircle(t)
	r, err := boxapi.GetStatus.Get(t.Context(), c)
	if err != nil || r.Circle != "Hens" || r.SafetyVerdict != status.VerdictNotYetSafe || len(r.Houses) != 1 {
		t.Errorf("status: %+v, %v", r, err)
	}
	if _, err := boxapi.ListEvents.Call(t.Context(), c, boxapi.EventsRequest{Limit: 5}); err != nil {
		t.Error(err)
	}
	code, body := sendRawRequest(t, dir, "GET", "/metrics", nil)
	if code != 200 || !strings.Contains(body, "redhen_safe 0") {
		t.Errorf("figures: %d", code)
	}
}

func TestAPI_MissingSpaceOrFile(t *testing.T) {
	_, c := runBoxWithCircle(t)
	if spaces, err := fileapi.ListSpaces.Get(t.Context(), c); err != nil || len(spaces) != 1 || spaces[0].Name != "anna" || spaces[0].OwnerLogin != "anna" {
		t.Errorf("spaces: %+v, %v", spaces, err)
	}
	if list, err := fileapi.SpaceTree(c, "anna").List(t.Context(), "/"); err != nil || len(list) != 0 {
		t.Errorf("list: %v, %v", list, err)
	}
	_, err := fileapi.SpaceTree(c, "nobody").List(t.Context(), "/")
	assertAPIError(t, "no such space", err, api.CodeFileError)
	_, err = fileapi.SpaceTree(c, "anna").List(t.Context(), "/../x")
	assertAPIError(t, "no such path", err, api.CodeFileError)
	assertAPIError(t, "no such file", fileapi.SpaceTree(c, "anna").Download(t.Context(), "/x", false, io.Discard), api.CodeFileError)
}

// TestAPI_RejectsBadRequests checks that requests that our client would never send are rejected
// with a message, and that their size is limited.
func TestAPI_RejectsBadRequests(t *testing.T) {
	dir, _ := runBox(t)
	huge, err := json.Marshal(boxapi.CreateCircleRequest{CircleName: strings.Repeat("x", 100<<10)})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		method, path string
		body         []byte
	}{
		{"POST", "/v1/found", nil},
		{"POST", "/v1/found", []byte("no json")},
		{"POST", "/v1/found", []byte(`{"circle":"x","newer":1}`)},
		{"POST", "/v1/found", []byte(`{}{}`)},
		{"POST", "/v1/found", huge},
		{"POST", "/v1/join", []byte("[")},
		{"GET", "/v1/nothing", nil},
		{"PATCH", "/v1/found", nil},
		{"GET", "/", nil},
	} {
		code, body := sendRawRequest(t, dir, c.method, c.path, c.body)
		var e api.Error
		if err := json.Unmarshal([]byte(body), &e); err != nil || code != 400 || e.Code != api.CodeBadRequest || !strings.Contains(e.Message, "Nothing was changed.") {
			t.Errorf("%s %s: %d %s", c.method, c.path, code, body)
		}
	}
}

// sendRawRequest sends an arbitrary request to the socket without going through the API client.
func sendRawRequest(t *testing.T, dir, method, path string, body []byte) (int, string) {
	t.Helper()
	h := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, api.SocketName))
	}, DisableKeepAlives: true}}
	req, err := http.NewRequest(method, "http://redhen"+path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := h.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

func TestRequests_NameTheInvalidField(t *testing.T) {
	dir, _ := runBox(t)
	for _, value := range []string{`"1,000"`, "1.5", "1e30"} {
		code, body := sendRawRequest(t, dir, "POST", "/v1/invites/box", []byte(`{"seconds":`+value+`}`))
		if code != http.StatusBadRequest || !strings.Contains(body, `\"seconds\" has the wrong type or is out of range`) {
			t.Errorf("%s: %d %s", value, code, body)
		}
	}
}

// newFeatures returns the features whose operations the tests call.
func newFeatures(c *core.Core) []core.Module {
	album := albums.New(c)
	return []core.Module{album, files.New(c, album, photos.NewLibrary(c, album))}
}
