// Package selftest checks the hardware of a box, and writes a report that contains no personal data
// and can therefore be sent to anyone.
//
// The quick test checks the board, the network, the radio, the clock, the disk, and the power supply
// and cooling under load. It also measures the speed of hashing, synced writes and downloads. The
// full test also restarts the box, to try the second A/B slot and the hardware watchdog.
//
// A test records each step in a state file before the step begins, and never repeats a recorded
// step. It therefore continues after its own restarts, and ends after any crash.
package selftest

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"redhen/appliance/system/update"
	"redhen/board/kmsg"
	"redhen/board/wifi"
	"redhen/images/disk/reportfile"
	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
)

// Config describes the box to test. A field is required unless its comment explains the zero value.
type Config struct {
	StateDir  string // absolute and without symbolic links
	BootDir   string // mount point of the card's FAT partition; "" if there is none
	MachineFS fs.FS  // /sys and /proc, rooted at /

	Updater *update.Updater             // nil if the box installs no updates
	Card    *update.SDCardInstallTarget // nil if the box does not boot from a card; requires Updater

	FreeSpace func() (int64, error) // bytes available in StateDir
	Network   func() Network
	// ConnectToSelf returns both ends of a new connection, over which the test measures a download.
	ConnectToSelf func() (client, server net.Conn, err error)
	// Wifi returns the state of the radio, or false if there is none. If the field is nil, redhen
	// does not manage Wi-Fi.
	Wifi func() (wifi.State, bool)
	// InternetClockOffset returns how far an internet time server is ahead of this box. If the field
	// is nil, the test contacts no server.
	InternetClockOffset func(context.Context) (time.Duration, error)
	KernelLog           func() ([]kmsg.Record, error)
	// PrivateNames returns names that must not appear in a report, such as those of users.
	PrivateNames func() []string
	Logger       *slog.Logger
}

// ErrRunning is returned by [Tester.Start] while a test is in progress.
var ErrRunning = errors.New("a self-test is already running")

// step is what a test is doing. It is either the name of the [Part] that is being checked, or one
// of the steps that span a restart.
type step string

// state is the content of the state file.
type state struct {
	Report
	Step          step        `json:"step,omitempty"` // the step that has begun; empty if no test is running
	BootID        string      `json:"boot,omitempty"` // the kernel's ID of the boot in which Step began
	HomeSlot      layout.Slot `json:"slot,omitempty"` // the confirmed slot, as far as the test knows
	ReleaseNumber uint64      `json:"number,omitempty"`
}

// ReportFile is the name of the report on the card's FAT partition.
const ReportFile = "redhen-report.txt"

// File sizes, in bytes.
const (
	reportFileSize   = 64 << 10
	maxStateFileSize = 1 << 20 // a larger file counts as corrupt
)

// Tester runs one self-test at a time, and keeps the last report. It is safe for concurrent use.
type Tester struct {
	cfg         Config
	started     chan struct{} // tells Run that Start has begun a test; capacity 1
	interrupted bool          // the previous process ended during a test

	// Tests replace these fields.
	openScratch func() (scratchFile, error)
	loadCPU     func(context.Context)
	speedBlocks int // the most blocks that a measurement of the speed check processes

	// Only Run uses these fields.
	diskVerified   bool   // the disk has returned the data that this test wrote
	releaseUpdater func() // nil unless updates are blocked

	mu    sync.Mutex // guards state
	state state
}

// New returns a Tester. It must be called before the Updater runs, because a test in progress may
// have to keep the Updater from confirming the running slot.
func New(cfg Config) *Tester {
	t := &Tester{cfg: cfg, started: make(chan struct{}, 1), loadCPU: loadCPU, speedBlocks: maxSpeedBlocks}
	t.openScratch = func() (scratchFile, error) { return createScratchFile(cfg.StateDir) }
	if b, err := atomicfile.Read(t.statePath(), maxStateFileSize); err == nil {
		t.state = parseState(b)
	}
	t.interrupted = t.state.Step != ""
	if t.state.Step == stepTrial && t.runsTestedRelease() && !t.runsHomeSlot() {
		cfg.Updater.HoldConfirmation()
	}
	return t
}

// parseState decodes a state file. A corrupt file gives the state of a box that was never tested.
func parseState(b []byte) (s state) {
	if json.Unmarshal(b, &s) != nil || s.StartedAt.IsZero() {
		return state{}
	}
	return s
}

func (t *Tester) statePath() string { return filepath.Join(t.cfg.StateDir, statedir.SelfTestFile) }

// CanRestart reports whether the full test does more than the quick test on this box.
func (t *Tester) CanRestart() bool { return t.cfg.Card != nil }

// Report returns the report of the running or the last test, or false if there has been none.
func (t *Tester) Report() (Report, bool) {
	s := t.snapshot()
	s.Running = s.Step != ""
	return s.Report, !s.StartedAt.IsZero()
}

func (t *Tester) snapshot() state {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.state
	s.Results, s.KernelWarnings = slices.Clone(s.Results), slices.Clone(s.KernelWarnings)
	return s
}

func (t *Tester) change(fn func(*state)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fn(&t.state)
}

// Start begins a quick or a full test, which [Tester.Run] carries out.
func (t *Tester) Start(full bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state.Step != "" {
		return ErrRunning
	}
	t.state = state{Report: Report{Full: full, StartedAt: time.Now()}, Step: step(PartBoard)}
	if t.cfg.Updater != nil {
		t.state.Release, t.state.ReleaseNumber = t.cfg.Updater.RunningRelease().ReleaseName, t.cfg.Updater.RunningRelease().ReleaseNumber
	}
	t.started <- struct{}{}
	return nil
}

// Run continues an interrupted test, starts a test that a file on the card requests, and carries
// out the tests that Start begins. It returns nil when ctx is done. Any other result matches
// [update.ErrRestartRequired]: the caller must shut the box down and restart it, or call
// [AwaitWatchdog] if the result is [ErrAwaitWatchdog].
func (t *Tester) Run(ctx context.Context) error {
	requested, full := t.consumeCardRequest()
	if t.interrupted { // ignore the request, which reappears after each restart on a card that loses writes
		if err := t.resume(ctx); err != nil {
			return err
		}
	} else if requested {
		_ = t.Start(full) // fails only if a keeper has just started a test
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.started:
			if err := t.runTest(ctx); err != nil {
				return err
			}
		}
	}
}

// consumeCardRequest reports whether the card has the file that requests a test, and removes that
// file. A file that cannot be removed starts a test at every boot, so that test must not restart
// the box.
func (t *Tester) consumeCardRequest() (requested, full bool) {
	if t.cfg.BootDir == "" {
		return false, false
	}
	requested, err := bootconfig.ConsumeSelfTestFlagFile(bootconfig.DirVolume(t.cfg.BootDir))
	if requested && err != nil {
		t.cfg.Logger.Warn("cannot remove the self-test request from the card", "err", err)
	}
	return requested, err == nil
}

// runTest runs the quick checks, and then begins the steps that restart the box.
func (t *Tester) runTest(ctx context.Context) error {
	t.cfg.Logger.Info("self-test started")
	t.diskVerified = false
	t.change(func(s *state) { s.SystemFiles = t.captureSystemFiles() })
	for _, c := range []struct {
		part Part
		run  func(context.Context) []Result
	}{
		{PartBoard, t.checkBoard}, {PartNetwork, t.checkNetwork}, {PartRadio, t.checkRadio}, {PartClock, t.checkClock},
		{PartDisk, t.checkDisk}, {PartFlush, t.checkFlush}, {PartSpeed, t.checkSpeed}, {PartPower, t.checkUnderLoad},
	} {
		_ = t.begin(step(c.part)) // a box whose disk fails still needs its report
		results := c.run(ctx)
		if ctx.Err() != nil {
			t.finish("selftest.skip.stopped")
			return nil
		}
		t.record(results...)
	}
	return t.beginRestarts(ctx)
}

// record stores results, each in place of an earlier result for the same part.
func (t *Tester) record(results ...Result) {
	t.change(func(s *state) {
		for _, r := range results {
			s.Results = append(slices.DeleteFunc(s.Results, func(old Result) bool { return old.Part == r.Part }), r)
		}
		slices.SortFunc(s.Results, func(a, b Result) int { return slices.Index(Parts(), a.Part) - slices.Index(Parts(), b.Part) })
	})
}

// begin durably records that a step begins. It also writes the results so far to the card, so that
// a box that does not survive the step leaves a report.
func (t *Tester) begin(next step) error {
	s := t.snapshot()
	s.Step, s.BootID, s.Running = next, t.bootID(), next != ""
	t.addKernelWarnings(&s.Report)
	b, err := json.Marshal(s)
	if err == nil {
		err = atomicfile.Replace(t.statePath(), b)
	}
	if err != nil {
		t.cfg.Logger.Warn("cannot save the state of the self-test", "err", err)
	}
	t.writeToCard(s.Report)
	t.change(func(current *state) { *current = s })
	return err
}

// writeToCard stores the report where any computer can read it.
func (t *Tester) writeToCard(r Report) {
	if t.cfg.BootDir == "" {
		return
	}
	if err := reportfile.Write(filepath.Join(t.cfg.BootDir, ReportFile), r.Text(), reportFileSize); err != nil {
		t.cfg.Logger.Warn("cannot write the self-test report to the card", "err", err)
	}
}

// finish ends the test. Parts without a result count as not tried, for the reason that the message
// with the given key states.
func (t *Tester) finish(reasonKey string) {
	s := t.snapshot()
	for _, p := range Parts() {
		if s.resultOf(p).Verdict == "" {
			t.record(notTried(p, reasonKey))
		}
	}
	_ = t.begin("") // if this fails, the next start ends the test again
	if t.releaseUpdater != nil {
		t.releaseUpdater()
		t.releaseUpdater = nil
	}
	t.cfg.Logger.Info("self-test finished", "problems", s.ProblemCount())
}

func (t *Tester) bootID() string { return readText(t.cfg.MachineFS, "proc/sys/kernel/random/boot_id") }
