package appliance

import (
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"redhen/provision/statedir"
)

// crashFile is the file into which the runtime writes why the process dies, while a box is young. Nothing
// catches a panic of any goroutine, so it is the next process that tells. Kills and power cuts write nothing.
// All of it is done as far as the disk allows: no box stops for it.
type crashFile string

func crashFileIn(dir string) crashFile {
	return crashFile(filepath.Join(dir, statedir.CrashReportFile))
}

// previousCrashHeader begins the note of a run that follows a crash.
const previousCrashHeader = "the run before this one crashed\n"

// read returns the first line of what the last run died with, and whether the one before died, too.
func (n crashFile) read() (cause string, crashedTwice bool) {
	f, err := os.Open(string(n))
	if err != nil {
		return "", false
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 512))
	text, before := strings.CutPrefix(string(b), previousCrashHeader)
	cause, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	return cause, before && cause != ""
}

// startRecording makes it the note of this run.
func (n crashFile) startRecording() {
	last, _ := n.read()
	f, err := os.OpenFile(string(n), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer f.Close() // the runtime has a descriptor of its own
	if last != "" {
		f.WriteString(previousCrashHeader)
	}
	debug.SetCrashOutput(f, debug.CrashOptions{})
}

// stopRecording says that this run did not die young.
func (n crashFile) stopRecording() {
	debug.SetCrashOutput(nil, debug.CrashOptions{})
	os.Remove(string(n))
}
