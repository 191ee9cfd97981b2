package boot

import (
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"redhen/provision/statedir"
)

// crashLog is the path of the file to which the Go runtime writes the cause of a crash shortly
// after the box starts. A process cannot recover from a panic in an arbitrary goroutine, so the
// next process reports the crash. A kill or a power cut writes nothing. All methods are best
// effort: a disk error here never stops the box.
type crashLog string

// crashLogInDir returns the crash file of a state directory.
func crashLogInDir(dir string) crashLog {
	return crashLog(filepath.Join(dir, statedir.CrashReportFile))
}

// previousCrashHeader is the first line of the crash file of a run that follows a crash.
const previousCrashHeader = "the run before this one crashed\n"

// Read returns the first line of the last run's crash output, and whether the run before that one
// also crashed.
func (file crashLog) Read() (cause string, crashedTwice bool) {
	f, err := os.Open(string(file))
	if err != nil {
		return "", false
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 512))
	text, before := strings.CutPrefix(string(b), previousCrashHeader)
	cause, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	return cause, before && cause != ""
}

// StartRecording truncates the file and directs the crash output of this run to it.
func (file crashLog) StartRecording() {
	last, _ := file.Read()
	f, err := os.OpenFile(string(file), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer f.Close() // the runtime has its own file descriptor
	if last != "" {
		f.WriteString(previousCrashHeader)
	}
	debug.SetCrashOutput(f, debug.CrashOptions{})
}

// StopRecording stops recording and removes the file, which shows that this run did not crash
// early.
func (file crashLog) StopRecording() {
	debug.SetCrashOutput(nil, debug.CrashOptions{})
	os.Remove(string(file))
}
