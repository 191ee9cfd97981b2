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
	program = flag.String("program", "", "the redhen that is measured")
	serve   = flag.String("serve", "", "be the plain file server of this folder")
)

// Patience, for slow machines.
const (
	patience  = 150 * time.Second
	lookEvery = 20 * time.Millisecond
)

func TestMain(m *testing.M) {
	switch flag.Parse(); {
	case *serve != "":
		fmt.Fprintln(os.Stderr, http.ListenAndServe(":8081", http.FileServer(http.Dir(*serve))))
		os.Exit(1)
	case *program == "":
		os.Exit(m.Run())
	}
	os.Exit(homenet.Main(m.Run))
}

// needs fails a measurement that cannot be made.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	if *program == "" {
		t.Fatal("-program is missing; make bench runs these")
	}
	if why := homenet.Missing(); why != "" {
		t.Fatal(why)
	}
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%s is not installed: make setup-night", p)
		}
	}
}

// figure prints one line: name value unit floor.
func figure(name string, value float64, unit string, floor float64) {
	fmt.Println(name, short(value), unit, short(floor))
}

// short keeps three digits, and all before the point.
func short(v float64) string {
	if v == 0 {
		return "0"
	}
	return strconv.FormatFloat(v, 'f', max(0, 2-int(math.Floor(math.Log10(math.Abs(v))))), 64)
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }

func median(all []time.Duration) time.Duration { return slices.Sorted(slices.Values(all))[len(all)/2] }

// took is how long do takes.
func took(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

// usually is the median time of so many runs.
func usually(runs int, do func()) time.Duration {
	var all []time.Duration
	for range runs {
		all = append(all, took(do))
	}
	return median(all)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// soon tries until there is no error.
func soon(t *testing.T, try func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(lookEvery) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > patience {
			t.Fatalf("not within %v: %v", patience, err)
		}
	}
}

// run runs commands, one a line, whose words have no spaces.
func run(t *testing.T, format string, args ...any) {
	t.Helper()
	for line := range strings.Lines(fmt.Sprintf(format, args...)) {
		words := strings.Fields(line)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", words, err, out)
		}
	}
}

// tellIfFailed shows the end of a log when the test has failed.
func tellIfFailed(t *testing.T, log string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s ends:\n%s", log, boxproc.LastWords(log, 15))
		}
	})
}
