//go:build e2e

package failover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/homenet"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

const (
	password    = "ada likes good eggs"
	waitTimeout = 3 * time.Minute
)

func TestMain(m *testing.M) {
	if slices.Contains(os.Args, notesArgument) {
		serveNotes()
		return
	}
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	os.Exit(boxproc.RunTestsWithRedhenBinary(func() int { return homenet.RunTestsInNamespaces(m.Run) }))
}

// house is a home network with a box, and with a computer for a runner.
type house struct {
	t                 *testing.T
	keeper, dir       string
	boxHost, computer homenet.Host
	box               *boxproc.Box
}

// newCircle returns the houses of a circle in which Ada manages the public service "app".
func newCircle(t *testing.T, count int) (houses []*house) {
	testtier.RequireTool(t, "litestream")
	testtier.RequireTool(t, "sqlite3")
	network := homenet.New(t)
	for i, keeper := range []string{"ada", "bert", "carl"}[:count] {
		h := newHouse(t, network.AddHome(), keeper)
		houses = append(houses, h)
		login := boxapi.KeeperCredentials{Login: keeper, Password: password}
		if i == 0 {
			must(t, boxapi.CreateCircle.Run(t.Context(), h.box.Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: keeper + "-house", BoxName: keeper + "-box", KeeperCredentials: login}))
			continue
		}
		ticket, err := boxapi.InviteBox.Call(t.Context(), houses[0].box.Client, boxapi.InviteBoxRequest{AutoApprove: true})
		must(t, err)
		must(t, boxapi.JoinCircle.Run(t.Context(), h.box.Client, boxapi.JoinRequest{TicketText: ticket.Text, HouseName: keeper + "-house", BoxName: keeper + "-box", KeeperCredentials: login}, func(boxapi.JoinProgress) {}))
	}
	houses[0].waitUntilReplicated(count)
	houses[0].serviceCommand("create", "app", "--audience", "public")
	for _, h := range houses {
		h.waitUntilReplicated(count)
	}
	return houses
}

func newHouse(t *testing.T, home *homenet.Home, keeper string) *house {
	h := &house{t: t, keeper: keeper, dir: t.TempDir(), boxHost: home.AddHost(keeper + "-box"), computer: home.AddHost(keeper + "-computer")}
	var err error
	h.box, err = boxproc.Start(t.Context(), boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: h.path("state"), LogFile: h.path("box.log"),
		HTTPAddr: h.boxHost.Address.String() + ":8080", P2PPort: 4717, NetNamespace: h.boxHost.Namespace,
	})
	must(t, err)
	t.Cleanup(func() {
		if h.destroy(); t.Failed() {
			t.Logf("box of %s:\n%s\nrunner:\n%s", keeper, boxproc.LogTail(h.path("box.log"), 12), boxproc.LogTail(h.path("runner.log"), 20))
		}
	})
	return h
}

func (h *house) path(name string) string { return filepath.Join(h.dir, name) }

func (h *house) waitUntilReplicated(houses int) {
	eventually(h.t, func() error {
		r, err := boxapi.GetStatus.Get(h.t.Context(), h.box.Client)
		info, _ := boxapi.GetBox.Get(h.t.Context(), h.box.Client)
		done := r.IsFullyReplicated() && info.CircleFormatLevel >= 3
		for _, s := range r.Spaces {
			done = done && len(s.HousesWithCompleteCopy) == houses
		}
		if err == nil && !done {
			return errors.New(boxproc.FormatStatus(r))
		}
		return err
	})
}

func (h *house) serviceCommand(args ...string) []byte {
	h.t.Helper()
	out, err := boxproc.RunCommand(h.t.Context(), h.box.BinaryPath, h.box.StateDir, "", append(append([]string{"service"}, args...), "--as", "ada")...)
	must(h.t, err)
	return out
}

// startRunner starts a runner that runs the command under Litestream.
func (h *house) startRunner(command string) {
	var created struct{ Token string }
	must(h.t, json.Unmarshal(h.serviceCommand("token", "app"), &created))
	must(h.t, os.WriteFile(h.path("token"), []byte(created.Token+"\n"), 0o600))
	log, err := os.Create(h.path("runner.log"))
	must(h.t, err)
	defer log.Close()
	cmd := h.computer.Command(context.Background(), h.box.BinaryPath, "service", "run", "app", "--token-file", h.path("token"),
		"--box", h.box.URL(), "--port", "3000", "--dir", h.path("runner"), "--", "testdata/litestream.sh", command)
	cmd.Stdout, cmd.Stderr = log, log
	must(h.t, cmd.Start())
	go cmd.Wait() // returns when the house is destroyed
	eventually(h.t, func() error {
		if text, _ := os.ReadFile(h.box.LogFile); !bytes.Contains(text, []byte("runner connected")) {
			return errors.New("the runner has not connected")
		}
		return nil
	})
}

// signalComputer signals the runner and all processes that it has started, and counts them.
func (h *house) signalComputer(s syscall.Signal) int {
	out, err := exec.Command("ip", "netns", "pids", h.computer.Namespace).Output()
	must(h.t, err)
	pids := strings.Fields(string(out))
	for _, text := range pids {
		pid, err := strconv.Atoi(text)
		must(h.t, err)
		syscall.Kill(pid, s) // fails if the process has just exited
	}
	return len(pids)
}

// destroy kills the box first, so that nothing is uploaded afterwards.
func (h *house) destroy() {
	h.box.Kill()
	for h.signalComputer(syscall.SIGKILL) > 0 {
		time.Sleep(20 * time.Millisecond)
	}
}

// runFile returns the path of a file in the working directory of the current run.
func (h *house) runFile(name string) string {
	h.t.Helper()
	id, err := os.ReadFile(h.path("runner/current-run"))
	must(h.t, err)
	return h.path(filepath.Join("runner/runs", string(id), name))
}

// checkIntegrity checks the database of the run in this house.
func (h *house) checkIntegrity() {
	h.t.Helper()
	if out, err := querySQLite(h.runFile("db"), "PRAGMA integrity_check"); out != "ok\n" {
		h.t.Errorf("integrity_check: %q, %v", out, err)
	}
}

// visit sends a request to the service through the box of this house.
func (h *house) visit(method, path, contentType, body string) (string, error) {
	req, err := http.NewRequest(method, h.box.URL()+"/~app"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", contentType)
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return "", fmt.Errorf("%s %s: %s: %.300s", method, path, resp.Status, text)
	}
	return string(text), err
}

// waitForPage returns a page of the service as soon as it is available.
func (h *house) waitForPage(path string) (text string) {
	h.t.Helper()
	eventually(h.t, func() (err error) {
		text, err = h.visit("GET", path, "", "")
		return err
	})
	return text
}

var must = testkit.Must

// eventually polls until try returns nil, and fails the test after waitTimeout.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	testkit.Eventually(t, waitTimeout, 250*time.Millisecond, try)
}
