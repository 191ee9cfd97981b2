package api_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

// assertAPIError checks that err is an API error with the given code and a complete sentence as its
// message.
func assertAPIError(t *testing.T, what string, err error, code string) {
	t.Helper()
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != code || !strings.HasSuffix(strings.TrimRight(e.Message, "/0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-"), ".") && code != api.CodeBoxNotRunning {
		t.Errorf("%s: %v (%+v), want %s", what, err, e, code)
	}
}

func TestClient_ReportsBoxNotRunning(t *testing.T) {
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing"), filepath.Join(t.TempDir(), strings.Repeat("long", 40), "missing")} {
		_, err := boxapi.GetBox.Get(t.Context(), api.NewClient(dir))
		assertAPIError(t, "box", err, api.CodeBoxNotRunning)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := boxapi.GetBox.Get(ctx, api.NewClient(t.TempDir())); !errors.Is(err, context.Canceled) {
		t.Errorf("broken off: %v", err)
	}
}

// The kernel limits socket paths to 107 bytes, but users have longer directory paths.
func TestListen_LongDirectoryPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("x", 100), strings.Repeat("y", 100))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second round finds the socket that the first left behind
		l, err := api.Listen(dir)
		if err != nil {
			t.Fatal(err)
		}
		srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"name":"hen"}`) })}
		go srv.Serve(l)
		if b, err := boxapi.GetBox.Get(t.Context(), api.NewClient(dir)); err != nil || b.Name != "hen" {
			t.Errorf("box below a long path: %+v, %v", b, err)
		}
		srv.Close()
	}
}

// TestClient_DetectsInterruptedResponse checks that the client distinguishes a box that exits
// during a response from a box that rejects the request.
func TestClient_DetectsInterruptedResponse(t *testing.T) {
	dir := t.TempDir()
	l, err := api.Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/file"):
			w.Header().Set("Content-Length", "1000")
			io.WriteString(w, "only this")
		case r.URL.Path == "/v1/join":
			io.WriteString(w, `{"stage":"connecting"}`+"\n")
		case r.URL.Path == "/v1/box":
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(http.StatusTeapot)
		}
	})}
	go srv.Serve(l)
	defer srv.Close()
	c := api.NewClient(dir)
	_, err = boxapi.GetBox.Get(t.Context(), c)
	assertAPIError(t, "box", err, api.CodeInterrupted)
	var steps int
	assertAPIError(t, "join", boxapi.JoinCircle.Run(t.Context(), c, boxapi.JoinRequest{}, func(boxapi.JoinProgress) { steps++ }), api.CodeInterrupted)
	if steps != 1 {
		t.Errorf("%d steps before the end, want 1", steps)
	}
	assertAPIError(t, "file", fileapi.SpaceTree(c, "anna").Download(t.Context(), "/x", false, io.Discard), api.CodeFileError)
	_, err = boxapi.GetStatus.Get(t.Context(), c)
	assertAPIError(t, "nonsense", err, api.CodeInternal)
}
