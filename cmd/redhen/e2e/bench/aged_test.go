//go:build bench

package bench

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/backups/backupapi"
)

// The goals for a household after ten years.
const (
	maxGrowthFactor = 1.5                  // of the cost after one year
	toleratedGrowth = 5 * time.Millisecond // whatever the factor
	maxRequestCost  = 50 * time.Millisecond
	maxBackupMB     = 1
	maxMemoryMiB    = 256
)

const (
	agedYears = 10
	agedRuns  = 11
)

// TestAged_CostAfterOneChange compares a household after ten years with the baseline, a household
// after one. Each line ends with "ok" or with the goal that the measurement misses.
func TestAged_CostAfterOneChange(t *testing.T) {
	requireTools(t, "mkfs.ext4", "radicale")
	t.Setenv("GOGC", "") // the box chooses its own
	young := startHousehold(t, 1)
	aged := startHousehold(t, agedYears)
	young.loadEverything(t)
	aged.loadEverything(t)
	printMemory := watchBothMemories(t, young, aged)

	agedCosts := map[string]time.Duration{}
	for _, r := range agedRequests {
		t.Run(r.name, func(t *testing.T) {
			agedCosts[r.name] = compareCosts(r.name, young, aged, r.showsAll, func(h *agedHousehold) requestCost { return h.measureRequest(t, r) })
		})
	}
	// The upload comes last, because background workers pause for long after their first slow pass.
	t.Run("upload", func(t *testing.T) {
		compareCosts("upload", young, aged, false, func(h *agedHousehold) requestCost { return h.measureUpload(t) })
	})
	printMemory("aged_memory")
	t.Run("backup", func(t *testing.T) {
		printMemory := watchBothMemories(t, young, aged)
		written := aged.measureBackupMB(t)
		printVerdict("aged_backup_writes", written, "MB", young.measureBackupMB(t), judgeLimit(written, maxBackupMB))
		printMemory("aged_memory_during_backups")
	})
	t.Run("calendar_beside_radicale", func(t *testing.T) { compareWithRadicale(t, agedCosts) })
}

// loadEverything sends each request once, and waits for the work that follows a start. A box postpones
// the next update of a view whose first load was slow.
func (h *agedHousehold) loadEverything(t *testing.T) {
	for _, r := range agedRequests {
		r.prepare(h, t)()
	}
	h.process().waitUntilIdle(t)
}

// requestCost is the result of one run of a request.
type requestCost struct {
	cpu time.Duration
	// isIncomplete marks a response that lacks its content or the last change. A box saves time with such
	// a response if the right one would take too long.
	isIncomplete bool
}

// compareCosts prints the median costs of a request, and returns that of the aged household. It measures
// the households in turn, so that a busy machine affects them alike.
func compareCosts(name string, young, aged *agedHousehold, showsAll bool, measure func(*agedHousehold) requestCost) time.Duration {
	measure(young) // the first run fills the caches
	measure(aged)
	var youngCosts, agedCosts []time.Duration
	isIncomplete := false
	for range agedRuns {
		youngRun, agedRun := measure(young), measure(aged)
		youngCosts = append(youngCosts, youngRun.cpu)
		agedCosts = append(agedCosts, agedRun.cpu)
		isIncomplete = isIncomplete || youngRun.isIncomplete || agedRun.isIncomplete
	}
	youngCost, agedCost := median(youngCosts), median(agedCosts)
	verdict := judgeCost(youngCost, agedCost, showsAll)
	if isIncomplete {
		verdict = "MISSED: a response was incomplete or outdated"
	}
	printVerdict("aged_"+name, milliseconds(agedCost), "ms", milliseconds(youngCost), verdict)
	return agedCost
}

// measureUpload measures an upload together with the background work that it causes.
func (h *agedHousehold) measureUpload(t *testing.T) requestCost {
	return requestCost{cpu: h.process().cpuTimeDuring(t, func() {
		h.uploadPhoto(t)
		time.Sleep(500 * time.Millisecond) // some workers wait for further changes
		h.waitUntilQuiet(t)
	})}
}

// measureRequest makes a change, and measures the request that follows it.
func (h *agedHousehold) measureRequest(t *testing.T, r agedRequest) requestCost {
	send := r.prepare(h, t)
	if r.change != nil {
		r.change(h, t)
	} else {
		h.uploadPhoto(t)
	}
	h.waitUntilQuiet(t)
	var response string
	spent := h.process().cpuTimeDuring(t, func() {
		response = send()
		h.waitUntilQuiet(t) // a page may leave work to the background
	})
	want := r.want
	if r.showsUpload {
		want = photoName(h.nextPhoto - 1)
	}
	return requestCost{cpu: spent, isIncomplete: !strings.Contains(response, want)}
}

// waitUntilQuiet returns once the box has used less than 5 % of a core for a moment.
func (h *agedHousehold) waitUntilQuiet(t *testing.T) {
	const period = 30 * time.Millisecond
	deadline := time.Now().Add(waitTimeout)
	for h.process().cpuTimeDuring(t, func() { time.Sleep(period) }) > period/20 {
		if time.Now().After(deadline) {
			t.Fatal("the box stays busy")
		}
	}
}

// measureBackupMB returns what the box writes to its own disk during a backup after one changed note.
// The backup goes to another file system.
func (h *agedHousehold) measureBackupMB(t *testing.T) float64 {
	target := backupapi.BackupRequest{KeeperLogin: "anna", Password: testPassword, Dir: t.TempDir()}
	_, err := backupapi.AddBackupDirectory.Call(t.Context(), h.Client, target)
	must(t, err)
	backUp := func() { runMeasured(t, nil, "", *programFlag, "--state", h.StateDir, "backup", "run") }
	backUp()
	h.anna.send(t, http.MethodPut, h.anna.davPath("Docs/invoice-0.txt"), "paid")
	h.process().waitUntilIdle(t)
	before := h.disk.syncedBytesWritten(t)
	backUp()
	return (h.disk.syncedBytesWritten(t) - before) / 1e6
}

// compareWithRadicale prints those calendar requests that were measured at the aged box, with Radicale
// as the baseline.
func compareWithRadicale(t *testing.T, agedCosts map[string]time.Duration) {
	radicale := startRadicale(t, agedYears*eventsPerYear)
	compare := func(name string, request calendarRequest, want string) {
		if cost, ok := agedCosts[name]; ok {
			own := milliseconds(cost)
			baseline := milliseconds(radicale.measure(t, request, want))
			printVerdict("aged_"+name+"_beside_radicale", own, "ms", baseline, judgeLimit(own, baseline))
		}
	}
	compare("calendar_tag", calendarClient.tagRequest, "sync-token")
	compare("calendar_sync", calendarClient.syncRequest, "sync-token")
	compare("calendar_month", calendarClient.monthRequest, "SUMMARY:Event")
}

// watchBothMemories returns a function that prints the peak memory of both households from now on.
func watchBothMemories(t *testing.T, young, aged *agedHousehold) (printPeak func(name string)) {
	youngPeak := watchMemory(t, young.testBox)
	agedPeak := watchMemory(t, aged.testBox)
	return func(name string) {
		peak := agedPeak()
		printVerdict(name, peak, "MiB", youngPeak(), judgeLimit(peak, maxMemoryMiB))
	}
}

// judgeCost returns the verdict on the CPU time of a request. A page that shows everything may grow.
func judgeCost(young, aged time.Duration, showsAll bool) string {
	allowed := max(time.Duration(maxGrowthFactor*float64(young)), young+toleratedGrowth)
	switch {
	case aged > maxRequestCost:
		return fmt.Sprint("MISSED: over ", maxRequestCost)
	case aged <= allowed:
		return "ok"
	case showsAll:
		return "ok, with ten times the rows"
	}
	return fmt.Sprintf("MISSED: %.1f times the baseline", float64(aged)/float64(young))
}

func judgeLimit(value, limit float64) string {
	if value >= limit {
		return "MISSED: over " + formatNumber(limit)
	}
	return "ok"
}

// printVerdict prints a line like [printMeasurement], and adds a verdict.
func printVerdict(name string, value float64, unit string, baseline float64, verdict string) {
	fmt.Println(name, formatNumber(value), unit, formatNumber(baseline), verdict)
}
