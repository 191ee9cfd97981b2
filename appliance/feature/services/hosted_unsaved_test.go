//go:build long

package services_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/health/status"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// stopUnsaved runs the program at mill, and stops it with a change that mill cannot save.
func (e hostedEnv) stopUnsaved() {
	e.consent(e.mill)
	e.writeUnsaved()
	e.change(func(p *circlestate.Program) { p.IsStopped = true })
}

// restartMill restarts mill, and gives it time to follow the circle.
func (e hostedEnv) restartMill() {
	e.mill.Stop()
	e.mill.Start()
	e.WaitSettled()
	time.Sleep(time.Minute)
}

// millsRunFile returns the path of the file that exists while mill may have unsaved changes.
func (e hostedEnv) millsRunFile() string {
	return filepath.Join(e.mill.StateDir, statedir.ServicesDir, e.service.String()+statedir.SuffixServiceRun)
}

// wantUnsavedReported checks for the warning and the fault.
func (e hostedEnv) wantUnsavedReported() {
	e.T.Helper()
	if s := e.status(e.mill); s.SaveProblem != hosting.ProblemQuota {
		e.T.Errorf("the status does not show the unsaved changes: %+v", s)
	}
	if !e.hasFault(e.oak, status.CodeServiceUnsaved) {
		e.T.Error("the unsaved changes are no fault")
	}
	e.oak.LoggedInBrowser("ada").Get("/services/notes").WantText("@program.warning.unsaved")
}

// wantSavedWithRoom removes the quota, and checks that mill saves the change of writeUnsaved.
func (e hostedEnv) wantSavedWithRoom() {
	e.T.Helper()
	e.setAdasQuota(0)
	time.Sleep(2 * time.Minute)
	store := service.Objects(e.oak.RaftNode().Space(e.service))
	head, err := snapshot.Head(e.T.Context(), store)
	e.must(err)
	var archive strings.Builder
	e.must(hosting.DataExport{Store: store, Seq: head.Seq, TempDir: e.T.TempDir()}.WriteTar(e.T.Context(), &archive))
	if !strings.Contains(archive.String(), "only here") {
		e.T.Error("the newest snapshot lacks the change")
	}
	if s := e.status(e.mill); s.SaveProblem != "" {
		e.T.Errorf("the status still has a warning: %+v", s)
	}
	if delays, hasFault := delaysUpdates(e.mill), e.hasFault(e.oak, status.CodeServiceUnsaved); delays || hasFault {
		e.T.Errorf("a saved program delays updates: %t, and is a fault: %t", delays, hasFault)
	}
	if _, err := os.Stat(e.millsRunFile()); err == nil {
		e.T.Error("the run file is still there")
	}
}

func TestHosted_SavesAStoppedProgramAfterARestart(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.stopUnsaved()
		run := e.program.last.Load()
		time.Sleep(hosting.MaxUnsavedTime)
		e.restartMill()
		if !delaysUpdates(e.mill) {
			t.Error("the unsaved changes do not delay updates")
		}
		e.wantUnsavedReported()
		e.wantSavedWithRoom()
		if e.program.last.Load() != run {
			t.Error("the stopped program was started")
		}
	})
}

func TestHosted_SavesAStoppedProgramBeforeFillingANewFolder(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.stopUnsaved()
		e.change(func(p *circlestate.Program) { p.Volumes = append(p.Volumes, "/more") })
		e.restartMill()
		time.Sleep(hosting.MaxUnsavedTime)
		e.wantUnsavedReported()
		e.wantSavedWithRoom()
	})
}

func TestHosted_StartsOrLeavesAStoppedProgramThatIsUnsaved(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.stopUnsaved()
		e.restartMill()
		e.change(func(p *circlestate.Program) { p.IsStopped = false })
		e.await(e.mill, hosting.StateRunning, "")
		e.expect(e.mill, "post", "only here")

		e.change(func(p *circlestate.Program) { p.IsStopped = true })
		e.restartMill()
		e.must(programHostOf(e.mill).Withdraw(e.service))
		time.Sleep(time.Minute)
		e.wantSavedWithRoom()
	})
}

func TestHosted_KeepsUnsavedChangesFor30DaysAfterHostingEnds(t *testing.T) {
	withdraw := func(e hostedEnv) { e.must(programHostOf(e.mill).Withdraw(e.service)) }
	remove := func(e hostedEnv) { e.must(servicesOf(e.oak).Remove(e.T.Context(), e.ada, "notes")) }
	age := func(e hostedEnv) { e.must(os.Chtimes(e.millsRunFile(), time.Time{}, time.Now().AddDate(0, -2, 0))) }
	hasDisk := func(e hostedEnv) bool {
		time.Sleep(5 * time.Second)
		disks, _ := e.runtime(e.mill).Disks()
		return disks[e.service.String()+"-data"] != 0
	}
	for name, c := range map[string]struct {
		lacksMemory bool
		steps       []func(hostedEnv)
		wantsDisk   bool
	}{
		"stopped":            {false, []func(hostedEnv){age, withdraw}, true},
		"withdrawn":          {true, []func(hostedEnv){age, withdraw}, true},
		"removed":            {true, []func(hostedEnv){age, remove}, true},
		"removed while off":  {true, []func(hostedEnv){remove, func(e hostedEnv) { restartAfter(e, age) }}, true},
		"withdrawn long ago": {true, []func(hostedEnv){withdraw, func(e hostedEnv) { restartAfter(e, age) }}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
				e.stopUnsaved()
				if c.lacksMemory {
					e.machines["mill"].MemoryBytes = hosting.BoxMemoryMiB << 20
				}
				e.restartMill()
				for _, step := range c.steps {
					step(e)
				}
				if got := hasDisk(e); got != c.wantsDisk {
					t.Errorf("the box has the only copy of the changes: %t, want %t", got, c.wantsDisk)
				}
			})
		})
	}
}

// restartAfter calls step while mill is off.
func restartAfter(e hostedEnv, step func(hostedEnv)) {
	time.Sleep(5 * time.Second)
	e.mill.Stop()
	step(e)
	e.mill.Start()
	e.WaitSettled()
}

func TestHosted_KeepsUnsavedChangesFor30DaysAfterNoticingANewKeeper(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.stopUnsaved()
		e.machines["mill"].MemoryBytes = hosting.BoxMemoryMiB << 20
		e.restartMill()
		consentFile := filepath.Join(e.mill.StateDir, statedir.HostingConsentFile)
		consents := testkit.Value(os.ReadFile(consentFile))
		e.giveMillToZoe()
		age := func(e hostedEnv) { e.must(os.Chtimes(e.millsRunFile(), time.Time{}, time.Now().AddDate(0, -2, 0))) }
		hasDisk := func() bool {
			time.Sleep(5 * time.Second)
			disks, _ := e.runtime(e.mill).Disks()
			return disks[e.service.String()+"-data"] != 0
		}

		// The box starts with the hosting files of two months ago, and already knows its new keeper.
		restartAfter(e, func(e hostedEnv) {
			e.must(atomicfile.WriteWithBackup(consentFile, consents))
			age(e)
		})
		if !hasDisk() {
			t.Fatal("the only copy of the changes was deleted at once")
		}
		restartAfter(e, age)
		if hasDisk() {
			t.Error("the box still has the disk two months after it noticed its new keeper")
		}
	})
}

// giveMillToZoe makes a new user the keeper of mill.
func (e hostedEnv) giveMillToZoe() {
	e.mill.AddAccount("zoe")
	e.mill.LoggedInBrowser("zoe")
	zoe := testkit.Value(e.mill.Circle().Account("zoe")).ID
	miller := testkit.Value(e.mill.Circle().Account(e.mill.KeeperLogin)).ID
	ctx, handover := e.T.Context(), handoverManagerOf(e.mill)
	testkit.Value(handover.OfferBox(ctx, miller, e.mill.ID(), zoe, appliancetest.PasswordFor(e.mill.KeeperLogin)))
	offer := testkit.Value(handover.State()).PendingTransfers[0]
	testkit.Value(handover.Sign(ctx, zoe, offer.ID, appliancetest.PasswordFor("zoe")))
	e.await(e.mill, hosting.StateNotAllowed, hosting.ProblemMemory)
}

func TestHosted_PausesBetweenSavingTasksWhileTheOtherHouseIsOffline(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		e.waitUntilSaved(e.oak)
		e.change(func(p *circlestate.Program) { p.IsStopped = true })
		time.Sleep(time.Minute)
		runFile := filepath.Join(e.oak.StateDir, statedir.ServicesDir, e.service.String()+statedir.SuffixServiceRun)
		restartWithRun := func(id string) {
			e.oak.Stop()
			e.must(os.WriteFile(runFile, []byte(id), 0o600))
			e.oak.Start()
			time.Sleep(time.Minute)
		}
		restartWithRun("") // a saving task stores the last snapshot

		// The other house goes offline before such a task has released the lease.
		const runID = "run-of-the-saving-task"
		held := catalog.Object{Name: catalog.LeaseName, ETag: "box-" + string(e.oak.ID()) + "." + runID}
		testkit.Value(e.oak.RaftNode().Space(e.service).WriteObjects(t.Context(), "", raftnode.ObjectWrite{Put: &held}))
		e.mill.Stop()
		restartWithRun(runID)

		before := e.program.openedDisks.Load()
		time.Sleep(time.Minute)
		if n := e.program.openedDisks.Load() - before; n > 6 {
			t.Errorf("the box has opened disks %d times in a minute", n)
		}
		e.mill.Start()
		e.WaitSettled()
		time.Sleep(2 * time.Minute)
		if _, err := os.Stat(runFile); err == nil {
			t.Error("the run file is still there after the other house has returned")
		}
	})
}

func TestHosted_ReportsUnsavedChangesWithoutEnoughMemory(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.stopUnsaved()
		memory := e.machines["mill"].MemoryBytes
		e.machines["mill"].MemoryBytes = hosting.BoxMemoryMiB << 20
		e.restartMill()
		time.Sleep(hosting.MaxUnsavedTime)
		for _, box := range e.Boxes() {
			if !e.hasFault(box, status.CodeServiceUnsaved) {
				t.Errorf("the unsaved changes are no fault at %s", box.Name)
			}
		}
		e.machines["mill"].MemoryBytes = memory
		e.restartMill()
		e.wantSavedWithRoom()

		e.machines["mill"].MemoryBytes = hosting.BoxMemoryMiB << 20
		e.restartMill()
		time.Sleep(hosting.MaxUnsavedTime)
		if e.hasFault(e.oak, status.CodeServiceUnsaved) {
			t.Error("a saved program is a fault")
		}
	})
}
