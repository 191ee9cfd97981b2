//go:build !race || long

package main

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/provision/testtier/testkit"
)

// fakeAnswers has the bodies with which a [fakeBox] answers, in the format of the API reference. It
// answers all other requests with null, which decodes to the zero value of any response.
var fakeAnswers = map[string]string{
	"GET /v1/box":              `{"claimed":true,"name":"mill","house":"Mill Lane"}`,
	"GET /v1/accounts":         `[{"login":"anna"},{"login":"mia"}]`,
	"GET /v1/spaces":           `[{"name":"anna"}]`,
	"GET /v1/spaces/anna/tree": `[{"name":"a.txt","path":"/a.txt"}]`,
	"GET /v1/services":         `[{"name":"git"}]`,
	"GET /v1/sites":            `[{"name":"recipes","title":"Recipes","makers":["anna"]}]`,
	"GET /v1/status":           `{"houses":[{"name":"Oak Road","boxes":[{"name":"oak"}]},{"name":"$(touch x)"},{"name":"Oak\u001b[2J"}]}`,
	"GET /v1/gone":             `{"lost":"Mia's changes may be lost.","confirm":"Oak Road"}`,
	"GET /v1/unsent":           `{"notes":1}`,
	"GET /v1/disks":            `[{"device":"/dev/sdz","name":"Big disk","files":true}]`,
	"GET /v1/backups/disks":    `[{"id":"usb1","name":"Stick","erases":["Holiday films"]}]`,
}

// fakeBox answers on the socket of a state directory, and records the requests.
type fakeBox struct {
	mu       sync.Mutex
	requests []string // "METHOD URL BODY"
	hold     func()   // if set, it is called before each answer
}

// startFakeBox also moves the test to a directory of its own, which is the state directory.
func startFakeBox(t *testing.T) *fakeBox {
	t.Chdir(t.TempDir())
	t.Setenv("REDHEN_STATE", ".")
	t.Setenv("REDHEN_ADDRESS", "")
	testkit.Must(t, os.WriteFile("site.zip", []byte("pages"), 0o600))
	listener, err := net.Listen("unix", api.SocketName)
	testkit.Must(t, err)
	b := new(fakeBox)
	server := &http.Server{Handler: b}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return b
}

func (b *fakeBox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	b.requests = append(b.requests, r.Method+" "+r.URL.String()+" "+string(body))
	hold := b.hold
	b.mu.Unlock()
	if hold != nil {
		hold()
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, cmp.Or(fakeAnswers[r.Method+" "+r.URL.Path], "null"))
}

func (b *fakeBox) holdAnswers(hold func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hold = hold
}

// commandResult is what a command has done at a [fakeBox].
type commandResult struct {
	requests, stdout, stderr string
	err                      error
}

// run runs a command line, in which an underscore stands for a space within an argument.
func (b *fakeBox) run(t *testing.T, line string, stdin io.Reader) commandResult {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "_", " ")
	}
	var stdout, stderr strings.Builder
	err := run(t.Context(), args, stdin, &stdout, &stderr)
	b.mu.Lock()
	defer b.mu.Unlock()
	requests := strings.Join(b.requests, "\n")
	b.requests = nil
	return commandResult{requests, stdout.String(), stderr.String(), err}
}
