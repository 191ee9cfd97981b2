//go:build long

package services_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/hosting/hostingtest"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/health/status"
	"redhen/board/container"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// faultyProgram is [hostingtest.Files] with faults that a test can cause.
type faultyProgram struct {
	last       atomic.Pointer[programRun]
	isCrashing atomic.Bool // every start fails
	isDiskFull atomic.Bool // no box has room for another disk
	isOff      atomic.Bool // hosting is turned off at every box
	isLagging  atomic.Bool // the boxes do not pass changes of the record to their workers

	openedDisks atomic.Int64 // counts the calls of OpenDisk at all boxes
}

type programRun struct {
	spec container.Spec
	dial func(port int) (net.Conn, error)
	// stopServing makes the program exit, or else hang. A hung program takes ten seconds to exit, and
	// then writes the file "last".
	stopServing context.CancelFunc
}

func (p *faultyProgram) run(ctx context.Context, spec container.Spec, l net.Listener, dial func(int) (net.Conn, error)) error {
	serving, stopServing := context.WithCancel(ctx)
	defer stopServing()
	if p.last.Store(&programRun{spec, dial, stopServing}); p.isCrashing.Load() {
		return &container.ExitError{Code: 1}
	}
	if err := hostingtest.Files(serving, spec, l, dial); err != nil || ctx.Err() != nil || p.isCrashing.Load() {
		return err
	}
	<-ctx.Done()
	time.Sleep(10 * time.Second)
	return os.WriteFile(filepath.Join(spec.Volumes["/data"], "last"), []byte("words"), 0o644)
}

// slowRuntime lets a box lag, and lets each command take a second.
type slowRuntime struct {
	*hostingtest.Runtime
	program *faultyProgram
}

func (r slowRuntime) OpenDisk(name string, size int64) (hosting.Disk, error) {
	r.program.openedDisks.Add(1)
	if r.program.isDiskFull.Load() {
		return nil, container.ErrBoxDiskFull
	}
	return r.Runtime.OpenDisk(name, size)
}

func (r slowRuntime) Check() error {
	for r.program.isLagging.Load() {
		time.Sleep(time.Second)
	}
	if r.program.isOff.Load() {
		return container.ErrUnsupported
	}
	return nil
}

func (r slowRuntime) Start(d hosting.Disk, n hosting.Network, spec container.Spec) (hosting.Container, error) {
	c, err := r.Runtime.Start(d, n, spec)
	return slowContainer{c}, err
}

type slowContainer struct{ hosting.Container }

func (c slowContainer) Exec(ctx context.Context, args []string, stdin io.Reader, output io.Writer) (int, error) {
	time.Sleep(time.Second)
	return c.Container.Exec(ctx, args, stdin, output)
}

// callBucket sends an S3 request as the running program would.
func (e hostedEnv) callBucket(method, body string) (code int, text string) {
	run, env := e.program.last.Load(), map[string]string{}
	for _, variable := range run.spec.Env {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	req, err := http.NewRequest(method, env["AWS_ENDPOINT_URL"]+"/"+env["REDHEN_BUCKET"]+"/media", strings.NewReader(body))
	e.must(err)
	s3test.Sign(req, env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"])
	dial := func(context.Context, string, string) (net.Conn, error) { return run.dial(9000) }
	resp, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	e.must(err)
	defer resp.Body.Close()
	return resp.StatusCode, string(testkit.Value(io.ReadAll(resp.Body)))
}

func TestHosted_ConsentEndsWithANewKeeper(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		e.write(e.oak, "post", "under Ada")
		e.oak.AddAccount("zoe")
		e.oak.LoggedInBrowser("zoe")
		zoe, handover := testkit.Value(e.oak.Circle().Account("zoe")).ID, handoverManagerOf(e.oak)
		testkit.Value(handover.OfferBox(t.Context(), e.ada, e.oak.ID(), zoe, appliancetest.PasswordFor("ada")))
		testkit.Value(handover.Sign(t.Context(), zoe, testkit.Value(handover.State()).PendingTransfers[0].ID, appliancetest.PasswordFor("zoe")))
		e.await(e.oak, hosting.StateNotAllowed, "")
		time.Sleep(5 * time.Second)
		if disks, _ := e.runtime(e.oak).Disks(); len(disks) != 0 || e.runtime(e.oak).Running() != 0 {
			t.Fatalf("the program still runs, or has the disks %v", disks)
		}
		e.consent(e.oak)
		e.expect(e.oak, "post", "under Ada")
	})
}

func TestHosted_SavesNothingWithoutTheLease(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		time.Sleep(12 * time.Second)
		before := len(e.history(e.oak))
		runFile := filepath.Join(e.oak.StateDir, statedir.ServicesDir, e.service.String()+".run")
		e.must(os.Chtimes(runFile, time.Time{}, time.Now().AddDate(0, -2, 0))) // the run began two months ago
		e.write(e.oak, "post", "too late")
		taken := raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.LeaseName, ETag: "another.run"}}
		testkit.Value(e.oak.RaftNode().Space(e.service).WriteObjects(t.Context(), "", taken))
		e.must(programHostOf(e.oak).Withdraw(e.service)) // saves before a renewal notices the loss
		time.Sleep(10 * time.Second)
		if n := len(e.history(e.oak)); n != before {
			t.Errorf("the history has grown from %d to %d snapshots", before, n)
		}
		e.consent(e.oak)
		e.expect(e.oak, "post", "too late") // the box has kept its disk
	})
}

func TestHosted_StaysBlockedUntilItCanWriteTheRunFile(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		runFile := filepath.Join(e.oak.StateDir, statedir.ServicesDir, e.service.String()+".run")
		e.must(os.MkdirAll(filepath.Join(runFile, "obstacle"), 0o700)) // fails the write, even for root
		e.must(e.tryConsent(e.oak))
		e.await(e.oak, hosting.StateBlocked, hosting.ProblemBoxDiskFull)
		for range 200 {
			time.Sleep(500 * time.Millisecond)
			if s := e.status(e.oak); s.State != hosting.StateBlocked || s.Problem != hosting.ProblemBoxDiskFull {
				t.Fatalf("a box that cannot start the program has the status %+v", s)
			}
		}
		e.must(os.RemoveAll(runFile))
		e.await(e.oak, hosting.StateRunning, "")
	})
}

func TestHosted_KeepsTheLeaseWhileTheQuotaIsFull(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.mill, e.oak) // no quota limits Ada on her own box
		time.Sleep(12 * time.Second)
		wantStandby := func(after string, d time.Duration) {
			t.Helper()
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
				if s := e.status(e.oak); s.State != hosting.StateReady {
					t.Fatalf("after %s, the standby has the status %+v", after, s)
				}
			}
		}
		e.writeUnsaved()
		if !delaysUpdates(e.mill) || delaysUpdates(e.oak) {
			t.Error("only the box with the unsaved changes must delay automatic updates")
		}

		e.program.isCrashing.Store(true)
		e.program.last.Load().stopServing()
		wantStandby("crashes", 90*time.Second)
		e.program.isCrashing.Store(false)
		e.await(e.mill, hosting.StateRunning, "")

		e.must(programHostOf(e.mill).Withdraw(e.service))
		wantStandby("a withdrawal", time.Minute)
		e.consent(e.mill)
		e.must(programHostOf(e.mill).Withdraw(e.service))
		if wantStandby("a second withdrawal", hosting.MaxUnsavedTime); !e.hasFault(e.oak, status.CodeServiceUnsaved) {
			t.Error("the unsaved changes are not reported")
		}
		e.setAdasQuota(0)
		e.await(e.oak, hosting.StateRunning, "")
		e.expect(e.oak, "post", "only here")
	})
}

// setAdasQuota limits Ada's storage at all boxes but her own. Zero removes the limit.
func (e hostedEnv) setAdasQuota(bytes int64) {
	var quotas map[ident.AccountID]int64
	if bytes != 0 {
		quotas = map[ident.AccountID]int64{e.ada: bytes}
	}
	for _, box := range e.Boxes()[1:] {
		keeper := testkit.Value(box.Circle().Account(box.KeeperLogin)).ID
		e.must(box.Circle().UpdateBoxSettings(e.T.Context(), keeper, func(s *circlestate.BoxSettings) { s.AccountQuotas = quotas }))
	}
}

// writeUnsaved makes a change that the program at mill cannot save.
func (e hostedEnv) writeUnsaved() {
	e.waitUntilSaved(e.mill)
	e.setAdasQuota(1)
	e.write(e.mill, "post", "only here")
	e.WaitUntil("a refused snapshot", time.Minute, func() bool { return e.status(e.mill).SaveProblem == hosting.ProblemQuota })
}

func delaysUpdates(b *appliancetest.Box) bool {
	return appliancetest.Module[*services.Module](b).HasUnsavedData()
}

func TestHosted_KeepsUnsavedChangesAfterATakeover(t *testing.T) {
	withHostedService(t, 3, func(t *testing.T, e hostedEnv) {
		e.consent(e.mill, e.oak)
		e.writeUnsaved()
		e.mill.Stop()
		e.await(e.oak, hosting.StateRunning, "")
		e.mill.Start()
		e.WaitSettled()
		e.await(e.mill, hosting.StateReady, "")
		time.Sleep(time.Minute)
		runFile := filepath.Join(e.mill.StateDir, statedir.ServicesDir, e.service.String()+statedir.SuffixServiceRun)
		if err := os.Chtimes(runFile, time.Time{}, time.Now().AddDate(0, -2, 0)); err != nil { // it stands by for two months
			t.Errorf("the installer would take an unsaved program for a saved one: %v", err)
		}
		e.must(programHostOf(e.mill).Withdraw(e.service))
		time.Sleep(5 * time.Second)
		if disks, _ := e.runtime(e.mill).Disks(); disks[e.service.String()+"-data"] == 0 {
			t.Fatal("the only copy of the changes was deleted")
		}

		e.setAdasQuota(0)
		e.write(e.oak, "post", "continued")
		e.waitUntilSaved(e.oak)
		saved := len(e.history(e.oak))
		e.WaitUntil("the snapshot at mill", time.Minute, func() bool { return len(e.history(e.mill)) >= saved })
		e.must(e.tryConsent(e.mill))
		e.await(e.mill, hosting.StateReady, "")
		if !slices.ContainsFunc(e.history(e.mill), func(s snapshot.Info) bool { return s.IsSetAside }) {
			t.Error("the changes were not set aside")
		}
		e.must(programHostOf(e.mill).Withdraw(e.service))
		time.Sleep(5 * time.Second)
		if disks, _ := e.runtime(e.mill).Disks(); len(disks) != 0 {
			t.Errorf("a box without unsaved changes keeps the disks %v", disks)
		}
	})
}

func TestHosted_DelaysUpdatesOnlyWithAFault(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.mill)
		e.writeUnsaved()
		e.change(func(p *circlestate.Program) { p.IsStopped = true })
		time.Sleep(hosting.MaxUnsavedTime + time.Minute)
		if delays, hasFault := delaysUpdates(e.mill), e.hasFault(e.mill, status.CodeServiceUnsaved); !delays || !hasFault {
			t.Errorf("a stopped program delays updates: %t, and is a fault: %t", delays, hasFault)
		}
		e.must(servicesOf(e.oak).Remove(t.Context(), e.ada, "notes"))
		time.Sleep(5 * time.Second)
		if delays, hasFault := delaysUpdates(e.mill), e.hasFault(e.mill, status.CodeServiceUnsaved); delays || hasFault {
			t.Errorf("a removed program delays updates: %t, and is a fault: %t", delays, hasFault)
		}
	})
}

func TestHosted_KeepsUnsavedChangesWhileHostingIsOff(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		runFile := filepath.Join(e.oak.StateDir, statedir.ServicesDir, e.service.String()+statedir.SuffixServiceRun)
		e.oak.Stop()
		if _, err := os.Stat(runFile); err == nil {
			t.Error("the installer would take a saved program for an unsaved one")
		}
		e.oak.Start()
		e.WaitSettled()
		e.await(e.oak, hosting.StateRunning, "")
		e.waitUntilSaved(e.oak)
		e.mill.Stop()
		time.Sleep(time.Minute) // or else the snapshot would enter the log, and be committed later
		e.write(e.oak, "post", "only here")
		e.oak.Stop()
		e.program.isOff.Store(true)
		e.oak.Start()
		e.mill.Start()
		e.WaitSettled()
		e.oak.LoggedInBrowser("ada").Get("/services/notes").WantText("@program.warning.unsaved")

		waitTwoMonths := func() { e.must(os.Chtimes(runFile, time.Time{}, time.Now().AddDate(0, -2, 0))) }
		waitTwoMonths()
		e.must(programHostOf(e.oak).Withdraw(e.service))
		time.Sleep(5 * time.Second)
		waitTwoMonths()
		e.oak.Stop()
		e.program.isOff.Store(false)
		e.oak.Start()
		e.WaitSettled()
		e.consent(e.oak)
		e.expect(e.oak, "post", "only here")
	})
}

func TestHosted_SavesAHungProgramAndARemovedService(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		time.Sleep(12 * time.Second)
		before, hung := len(e.history(e.oak)), e.program.last.Load()
		hung.stopServing()
		e.WaitUntil("a restart", 3*time.Minute, func() bool { return e.program.last.Load() != hung })
		if n := len(e.history(e.oak)); n != before+1 {
			t.Errorf("the history has %d snapshots after the hang, want %d", n, before+1)
		}

		e.expect(e.oak, "last", "words")
		e.write(e.oak, "post", "just before the removal")
		e.must(servicesOf(e.oak).Remove(t.Context(), e.ada, "notes"))
		if time.Sleep(time.Minute); e.runtime(e.oak).Running() != 0 {
			t.Error("a removed service runs")
		}
		e.must(servicesOf(e.oak).Restore(t.Context(), e.ada, "notes"))
		e.await(e.oak, hosting.StateRunning, "")
		e.expect(e.oak, "post", "just before the removal")
	})
}

func TestHosted_StartsNoOutdatedImageAndLimitsCommands(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		digest, first := e.importImage("second"), e.program.last.Load()
		e.program.isLagging.Store(true)
		e.change(func(p *circlestate.Program) { p.Image = digest })
		e.program.isCrashing.Store(true)
		first.stopServing()
		if time.Sleep(20 * time.Second); e.program.last.Load() != first {
			t.Errorf("the box has started %v", e.program.last.Load().spec.Args)
		}
		e.program.isCrashing.Store(false)
		e.program.isLagging.Store(false)
		e.expect(e.oak, "", "[/notes second]")

		var refused atomic.Int64
		var commands sync.WaitGroup
		for range hosting.MaxCommands + 1 {
			commands.Go(func() {
				if out, _ := programHostOf(e.oak).Exec(t.Context(), hosting.Command{Service: e.service, Args: []string{"ls"}}); strings.Contains(out.String(), "too many") {
					refused.Add(1)
				}
			})
		}
		if commands.Wait(); refused.Load() != 1 {
			t.Errorf("%d commands were refused", refused.Load())
		}
	})
}

func TestHosted_IsDownAfterTheLastWithdrawal(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		e.must(programHostOf(e.oak).Withdraw(e.service))
		if time.Sleep(time.Minute); !e.hasFault(e.mill, status.CodeServiceDown) {
			t.Error("the program is not reported as down")
		}
	})
}
