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
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/homenet"
)

var (
	programFlag  = flag.String("program", "", "the redhen that is measured")
	serveDirFlag = flag.String("serve", "", "be the plain file server of this folder")
)

// Patience, for slow machines.
const (
	waitTimeout  = 150 * time.Second
	pollInterval = 20 * time.Millisecond
)

func TestMain(m *testing.M) {
	switch flag.Parse(); {
	case *serveDirFlag != "":
		fmt.Fprintln(os.Stderr, http.ListenAndServe(":8081", http.FileServer(http.Dir(*serveDirFlag))))
		os.Exit(1)
	case *programFlag == "":
		os.Exit(m.Run())
	}
	os.Exit(homenet.Main(m.Run))
}

// requireTools fails a measurement that cannot be made.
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

// printMeasurement prints one line: name value unit floor.
func printMeasurement(name string, value float64, unit string, baseline float64) {
	fmt.Println(name, formatNumber(value), unit, formatNumber(baseline))
}

// formatNumber keeps three digits, and all before the point.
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

// timeCall is how long do takes.
func timeCall(fn func()) time.Duration {
	began := time.Now()
	fn()
	return time.Since(began)
}

// medianDuration is the median time of so many runs.
func medianDuration(runs int, fn func()) time.Duration {
	var durations []time.Duration
	for range runs {
		durations = append(durations, timeCall(fn))
	}
	return median(durations)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually tries until there is no error.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(pollInterval) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > waitTimeout {
			t.Fatalf("not within %v: %v", waitTimeout, err)
		}
	}
}

// runCommands runs commands, one a line, whose words have no spaces.
func runCommands(t *testing.T, format string, args ...any) {
	t.Helper()
	for line := range strings.Lines(fmt.Sprintf(format, args...)) {
		argv := strings.Fields(line)
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", argv, err, out)
		}
	}
}

// dumpLogOnFailure shows the end of a log when the test has failed.
func dumpLogOnFailure(t *testing.T, log string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s ends:\n%s", log, boxproc.LogTail(log, 15))
		}
	})
}
