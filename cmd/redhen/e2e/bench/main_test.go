//go:build bench

package bench

import (
	"flag"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/webdav"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/homenet"
	"redhen/provision/testtier/testkit"
)

var (
	programFlag   = flag.String("program", "", "the redhen that is measured")
	serveDirFlag  = flag.String("serve", "", "be the plain file server of this folder")
	webDAVDirFlag = flag.String("webdav", "", "be the plain WebDAV server of this folder")
)

// Settings for polling. The timeout is generous because some machines are slow.
const (
	waitTimeout  = 150 * time.Second
	pollInterval = 20 * time.Millisecond
)

func TestMain(m *testing.M) {
	switch flag.Parse(); {
	case *serveDirFlag != "":
		fmt.Fprintln(os.Stderr, http.ListenAndServe(":8081", http.FileServer(http.Dir(*serveDirFlag))))
		os.Exit(1)
	case *webDAVDirFlag != "":
		http.Handle("/", &webdav.Handler{FileSystem: webdav.Dir(*webDAVDirFlag), LockSystem: webdav.NewMemLS()})
		http.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
		fmt.Fprintln(os.Stderr, http.ListenAndServe(":8082", nil))
		os.Exit(1)
	case *programFlag == "":
		os.Exit(m.Run())
	}
	os.Exit(homenet.RunTestsInNamespaces(m.Run))
}

// requireTools fails the test unless the redhen binary, network namespaces and the given programs
// are available.
func requireTools(t *testing.T, programs ...string) {
	t.Helper()
	if *programFlag == "" {
		t.Fatal("-program is missing; make bench runs these")
	}
	if reason := homenet.UnavailableReason(); reason != "" {
		t.Fatal(reason)
	}
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%s is not installed: make setup-night", p)
		}
	}
}

// backgroundTurn is held by the one benchmark that may use the processor while the long benchmarks
// that mostly wait are running.
var backgroundTurn sync.Mutex

// runBesideIdle shortens the whole run by postponing a benchmark that needs less than one core
// until the Idle benchmark is waiting. Such benchmarks take turns.
func runBesideIdle(t *testing.T) {
	t.Parallel()
	backgroundTurn.Lock()
	t.Cleanup(backgroundTurn.Unlock)
}

// printMeasurement prints one line in the format "name value unit baseline".
func printMeasurement(name string, value float64, unit string, baseline float64) {
	fmt.Println(name, formatNumber(value), unit, formatNumber(baseline))
}

// formatNumber formats v with three significant digits, but keeps all digits before the decimal
// point.
func formatNumber(v float64) string {
	if v == 0 {
		return "0"
	}
	return strconv.FormatFloat(v, 'f', max(0, 2-int(math.Floor(math.Log10(math.Abs(v))))), 64)
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func median(durations []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(durations))[len(durations)/2]
}

// timeCall returns how long fn takes.
func timeCall(fn func()) time.Duration {
	began := time.Now()
	fn()
	return time.Since(began)
}

// medianDuration calls fn the given number of times and returns the median duration.
func medianDuration(runs int, fn func()) time.Duration {
	var durations []time.Duration
	for range runs {
		durations = append(durations, timeCall(fn))
	}
	return median(durations)
}

var must = testkit.Must

// eventually calls try until it returns nil. It fails the test after waitTimeout.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	testkit.Eventually(t, waitTimeout, pollInterval, try)
}

// runCommands formats a script and runs each line as a command. Arguments are split at spaces and
// cannot be quoted.
func runCommands(t *testing.T, format string, args ...any) {
	t.Helper()
	for line := range strings.Lines(fmt.Sprintf(format, args...)) {
		argv := strings.Fields(line)
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", argv, err, out)
		}
	}
}

// dumpLogOnFailure prints the end of a log file during cleanup if the test has failed.
func dumpLogOnFailure(t *testing.T, log string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s ends:\n%s", log, boxproc.LogTail(log, 15))
		}
	})
}
