package boot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/appliance/system/release"
	"redhen/appliance/system/update"
	"redhen/board/boardtest"
	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/images/update/slot"
	"redhen/provision/pair"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// newBootPartition returns a directory that stands for the FAT partition of an SD card with a
// working slot A.
func newBootPartition(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, layout.BootEntriesDir), 0o755); err != nil {
		t.Fatal(err)
	}
	name, entry := slot.EncodeBootEntry(layout.SlotA, "0.1", 1, "root=a")
	if err := os.WriteFile(filepath.Join(dir, layout.BootEntriesDir, name), entry, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "root"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// startBoxFromSlot starts a box that runs the given release number from a slot of an SD card.
func startBoxFromSlot(t *testing.T, dir, card string, s layout.Slot, number uint64, options ...func(*Config)) *testBox {
	t.Helper()
	cfg := testConfig(dir)
	cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)) // shown if the test fails
	cfg.UpdateConfig = &update.Config{
		InstallTarget:  update.SDCardInstallTarget{Loader: slot.NewUEFILoader(card, s), BootDir: card, RootDevice: func(layout.Slot) string { return filepath.Join(card, "root") }},
		RunningRelease: layout.ReleaseInfo{Board: layout.AMD64, ReleaseName: "0.1", ReleaseNumber: number, FormatLevel: layout.FormatLevel},
		TrustedKeys:    updatetest.NewStamp(number).TrustedKeys, HealthCheckInterval: 20 * time.Millisecond,
	}
	for _, c := range options {
		c(&cfg)
	}
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	b := &testBox{a, cancel, make(chan error, 1)}
	go func() { b.runResult <- a.Run(ctx) }() // ends when the test does
	t.Cleanup(cancel)
	return b
}

// simulateTrialBoot does what the boot loader does when it starts slot B on trial.
func simulateTrialBoot(t *testing.T, card string) {
	t.Helper()
	dir := filepath.Join(card, layout.BootEntriesDir)
	if err := os.Rename(filepath.Join(dir, "redhen-2-b+3.conf"), filepath.Join(dir, "redhen-2-b+2-1.conf")); err != nil {
		t.Fatal(err)
	}
}

// buildUpdateFile returns a signed update file for the given release number.
func buildUpdateFile(t *testing.T, number uint64) []byte {
	t.Helper()
	return buildUpdateFileWithNotes(t, number, "")
}

func buildUpdateFileWithNotes(t *testing.T, number uint64, notes string) []byte {
	t.Helper()
	h := bundle.Header{Board: layout.AMD64, ReleaseName: "0.2", ReleaseNumber: number, MaxFormatLevel: layout.FormatLevel, Cmdlines: bundle.KernelCmdlines{UEFISlotA: "a", UEFISlotB: "b"}}
	h.Notes = notes
	for _, name := range []string{"boot/vmlinuz", "root"} {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(name)), SHA256: sha256.Sum256([]byte(name))})
	}
	var b bytes.Buffer
	err := bundle.Write(&b, h, updatetest.SigningKey(), func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(name)), nil })
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// waitForRestart waits until the box stops in order to restart for an update.
func (b *testBox) waitForRestart(t *testing.T) {
	t.Helper()
	select {
	case err := <-b.runResult:
		if !errors.Is(err, update.ErrRestartRequired) {
			t.Fatalf("the box ended with %v, want ErrRestart", err)
		}
	case <-time.After(testTimeout):
		t.Fatal("the box does not restart")
	}
}

// waitForEvent waits until the event log has an entry that contains want.
func (b *testBox) waitForEvent(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, testTimeout, 20*time.Millisecond, func() error {
		lines, err := b.core.Status.EventLog(nil, 10)
		if err != nil || !slices.ContainsFunc(lines, func(l eventlog.Line) bool { return strings.Contains(l.Description, want) }) {
			return fmt.Errorf("the event log does not say %q: %+v, %v", want, lines, err)
		}
		return nil
	})
}

// A box that installs an update but then boots its previous release again records the rollback in
// the event log.
func TestUpdate_RollbackRecordedInEventLog(t *testing.T) {
	dir, card := t.TempDir(), newBootPartition(t)
	b := startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	b.createCircle(t)
	if status, _, text := b.doRequest(t, "PUT", "/update", testPassword, bytes.NewReader(buildUpdateFile(t, 11))); status != 200 {
		t.Fatalf("update: %d %s", status, text)
	}
	b.waitForRestart(t)
	b = startBoxFromSlot(t, dir, card, layout.SlotA, 10)
	b.waitForEvent(t, "had problems with version 0.2 and went back to the previous version. If the update works on another box, this box will try again after waiting at least 24 hours.")
	b.stop(t)
}

// A box that serves its web UI and is in no circle is healthy. A box that cannot reach the peer
// that it reached before the update is not.
func TestCheckHealth_RequiresPreviousPeer(t *testing.T) {
	b := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10)
	if err := b.core.Release.CheckHealth(t.Context()); err != nil {
		t.Errorf("a fresh box: %v", err)
	}
	b.createCircle(t)
	testkit.Eventually(t, testTimeout, 20*time.Millisecond, func() error { return b.core.Release.CheckHealth(t.Context()) })
	if err := os.WriteFile(filepath.Join(b.cfg.StateDir, statedir.InstalledUpdateFile), []byte(`{"release":"0.2","number":11,"links":["12D3KooWfriend"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := b.core.Release.CheckHealth(t.Context()); !errors.Is(err, release.ErrPeersUnreachable) {
		t.Errorf("without its friend: %v, want ErrPeersUnreachable", err)
	}
	b.stop(t)
}

// A keeper can create a gift over the local network on a box that runs from an SD card. The box
// does not write to a target that is not an SD card, and it rejects cross-site requests.
func TestGiftAPI_AvailableToKeeperOverNetwork(t *testing.T) {
	b := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10)
	b.createCircle(t)
	request := func(onto string) io.Reader {
		return strings.NewReader(`{"house":"Oak Street","box":"oak","keeper":"ben","onto":"` + onto + `"}`)
	}
	if status, _, text := b.doRequest(t, "GET", "/v1/cards", "", nil); status != 401 {
		t.Errorf("a stranger: %d %s", status, text)
	}
	if status, _, text := b.doRequest(t, "GET", "/v1/cards", testPassword, nil); status != 200 || !strings.HasPrefix(text, "[") {
		t.Errorf("cards: %d %s", status, text)
	}
	for onto, want := range map[string]string{"/dev/none": "Check that the SD card is in the reader.", "/perm/redhen/new.img": "is not an SD card", "/dev/null": "neither an SD card nor a file"} {
		if status, _, text := b.doRequest(t, "POST", "/v1/gifts", testPassword, request(onto)); status != 400 || !strings.Contains(text, want) {
			t.Errorf("onto %s: %d %s", onto, status, text)
		}
	}
	if open := b.Circle().Inviter().Tickets(); len(open) != 0 {
		t.Errorf("a gift that was not made left tickets: %+v", open)
	}
	if status, _, text := b.doRequest(t, "POST", "/v1/gifts", testPassword, request("")); status != 200 || !strings.Contains(text, "ticket = ") {
		t.Errorf("a gift: %d %s", status, text)
	}
	if status, _, text := b.doRequest(t, "POST", "/v1/found", testPassword, strings.NewReader("{}")); status != 403 || !strings.Contains(text, api.CodeAtMachine) {
		t.Errorf("what is for this machine alone: %d %s", status, text)
	}
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+b.Addr()+"/v1/gifts", request(""))
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("anna", testPassword)
	req.Header.Set("Origin", "http://elsewhere.example")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("a page of another site: %s", resp.Status)
	}
	b.stop(t)
}

// joinPreapproved joins an unclaimed box to the inviter's circle, in a new house. The ticket needs
// no approval.
func (b *testBox) joinPreapproved(t *testing.T, inviter *testBox) {
	t.Helper()
	ticket, err := inviter.Circle().IssueTicket(pair.TicketOptions{TTL: time.Hour, AutoApprove: true})
	if err != nil {
		t.Fatal(err)
	}
	err = b.Circle().Join(t.Context(), ticket.Text(), circle.BoxLocation{HouseName: "Oak Street", BoxName: "oak"}, circle.UserDetails{LoginName: "ben", Password: testPassword}, func(pair.JoinProgress) {})
	if err != nil {
		t.Fatal(err)
	}
}

// waitUntil polls in real time until cond returns true, and fails the test after testTimeout.
func waitUntil(t *testing.T, what string, cond func() bool) {
	t.Helper()
	testkit.WaitUntil(t, what, testTimeout, 20*time.Millisecond, cond)
}

// A release that has run well on the box to which the keeper uploaded it spreads to a peer on its
// own. The peer does not install it before the canary period is over, and no box updates while
// another box is updating.
func TestUpdate_SpreadsToPeer(t *testing.T) {
	testtier.LongOnly(t)
	t.Parallel()
	withFastUpdates := func(c *Config) { c.UpdateCanaryPeriod, c.UpdatePollInterval = 2*time.Second, 50*time.Millisecond }
	dir, card := t.TempDir(), newBootPartition(t)
	hen := startBoxFromSlot(t, dir, card, layout.SlotA, 10, withFastUpdates)
	hen.createCircle(t)
	oakDir, oakCard := t.TempDir(), newBootPartition(t)
	oak := startBoxFromSlot(t, oakDir, oakCard, layout.SlotA, 10, withFastUpdates)
	oak.joinPreapproved(t, hen)
	waitUntil(t, "the boxes are linked", func() bool {
		return len(hen.core.Release.ReachablePeers()) == 1 && len(oak.core.Release.ReachablePeers()) == 1
	})
	// In this test a box gets a new port at each restart, so it must know the other box's address.
	waitUntil(t, "the first knows where the friend is", func() bool { return len(hen.core.Host.AddrsOf(oak.core.Host.Self())) > 0 })

	if err := oak.core.Circle.SetSoftwareUpdateLock(t.Context(), time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the first knows", func() bool {
		return errors.Is(hen.core.Release.SetUpdateLock(t.Context(), true), circle.ErrOtherBoxUpdating)
	})
	if status, _, text := hen.doRequest(t, "PUT", "/update", testPassword, bytes.NewReader(buildUpdateFile(t, 11))); status != 422 || !strings.Contains(text, "boxes update one at a time") {
		t.Fatalf("while another is being updated: %d %s", status, text)
	}
	if err := oak.core.Release.SetUpdateLock(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the first knows that the turn is free", func() bool { return hen.core.Release.SetUpdateLock(t.Context(), true) == nil })
	if status, _, text := hen.doRequest(t, "PUT", "/update", testPassword, bytes.NewReader(buildUpdateFile(t, 11))); status != 200 {
		t.Fatalf("the keeper of the first: %d %s", status, text)
	}
	hen.waitForRestart(t)
	simulateTrialBoot(t, card)
	hen = startBoxFromSlot(t, dir, card, layout.SlotB, 11, withFastUpdates)
	waitUntil(t, "the first hands it on", func() bool { _, ok := hen.core.Release.Updater.CurrentReleaseOffer(); return ok })
	first, _ := hen.core.Release.Updater.CurrentReleaseOffer()
	oak.waitForRestart(t)
	if age := time.Since(time.UnixMilli(first.HealthySince)); age < 2*time.Second {
		t.Errorf("the friend took it after %v", age)
	}
	simulateTrialBoot(t, oakCard)
	oak = startBoxFromSlot(t, oakDir, oakCard, layout.SlotB, 11, withFastUpdates)
	oak.waitForEvent(t, "Oak at Oak Street was updated to version 0.2.")
	waitUntil(t, "the friend hands it on", func() bool { _, ok := oak.core.Release.Updater.CurrentReleaseOffer(); return ok })
	if second, _ := oak.core.Release.Updater.CurrentReleaseOffer(); second.HealthySince != first.HealthySince {
		t.Errorf("the friend counts from %d, the first from %d", second.HealthySince, first.HealthySince)
	}
	waitUntil(t, "the turn is given back", func() bool { w, err := oak.core.Circle.BoxSettings(); return err == nil && w.UpdatingUntil == 0 })
	hen.stop(t)
	oak.stop(t)
}

// While one of two boxes with the same files restarts for an update, the other box refuses an
// update and tells its keeper why.
func TestUpdate_OnlyOneBoxAtATime(t *testing.T) {
	hen, oak := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10), startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10)
	hen.createCircle(t)
	oak.joinPreapproved(t, hen)
	if err := hen.core.Release.SetUpdateLock(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the other knows", func() (knows bool) {
		err := oak.core.Node.ViewCircleState(func(v circlestate.View) error {
			knows = v.IsOtherBoxUpdating(oak.core.Host.Self(), time.Now().UnixMilli())
			return nil
		})
		return err == nil && knows
	})
	hen.stop(t)
	_, err := oak.core.Release.Updater.Install(t.Context(), bytes.NewReader(buildUpdateFile(t, 11)))
	if message := update.DescribeError(nil, err); !strings.Contains(message, "boxes update one at a time") {
		t.Errorf("while the other restarts: %q, %v", message, err)
	}
	oak.stop(t)
}

// A keeper can pin the running release, postpone updates, and install a release from a URL. A URL
// that does not serve an update file is rejected with an explanation.
func TestUpdateAPI_PinPostponeAndInstallFromURL(t *testing.T) {
	b := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10)
	b.createCircle(t)
	at := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good":
			w.Write(buildUpdateFile(t, 11))
		case "/picture":
			io.WriteString(w, "\x89PNG, and no update at all, for sure")
		default:
			http.NotFound(w, r)
		}
	}))
	defer at.Close()
	request := func(text string) (int, string) {
		status, _, message := b.doRequest(t, "POST", "/v1/update", testPassword, strings.NewReader(text))
		return status, message
	}
	for _, c := range []struct{ request, want string }{
		{`{"pin":true}`, `"pinned":true`}, {`{"pin":false,"hours":72}`, `"postponed":"20`}, {`{"hours":0}`, `"release":"0.1"`},
		{`{"hours":5000}`, "at most 90 days"}, {`{"from":"` + at.URL + `/none"}`, "Couldn’t download the update"},
		{`{"from":"file:///perm/redhen/box.key"}`, "Couldn’t download the update"}, {`{"from":"` + at.URL + `/picture"}`, "isn’t an update file"},
	} {
		if status, message := request(c.request); status != 200 && status != 400 || !strings.Contains(message, c.want) {
			t.Errorf("%s: %d %s", c.request, status, message)
		}
	}
	if status, message := request(`{"from":"` + at.URL + `/good"}`); status != 200 {
		t.Errorf("good: %d %s", status, message)
	}
	b.waitForRestart(t)
}

// Faults of the SD card that the system detected while booting appear on the page of an unclaimed
// box, and in the status of a box that is in a circle.
func TestBootFaults_ShownOnPageAndInStatus(t *testing.T) {
	const sentence = "Have a new SD card ready, because this one had a file system error and may be worn out."
	machine := boardtest.NewFS("pi4")
	boardtest.SetFile(machine, layout.BootFaultsPath[1:], string(layout.EncodeFaults([]layout.BootFault{{Code: layout.FaultCardFileSystemErrors}})))
	b := startBox(t, t.TempDir(), func(c *Config) { c.MachineFS = machine })
	if _, _, page := b.doRequest(t, "GET", "/", "", nil); !strings.Contains(page, sentence) {
		t.Errorf("the first page does not say so: %s", page)
	}
	b.createCircle(t)
	r, err := b.core.Status.Report(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return strings.Contains(f.Description, sentence) }) {
		t.Errorf("the status does not say so: %+v", r.Faults)
	}
	b.stop(t)
}

// A box that is not configured to install releases does not accept an update at PUT /update.
func TestUpdate_NoEndpointWithoutSlots(t *testing.T) {
	b := startBox(t, t.TempDir())
	if status, _, text := b.doRequest(t, "PUT", "/update", testPassword, strings.NewReader("x")); status == 200 || strings.Contains(text, "installed") {
		t.Errorf("PUT /update: %d %s", status, text)
	}
}
