package appliance

import (
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"redhen/provision/statedir"
)

// crashNote is the file into which the runtime writes why the process dies, while a box is young. Nothing
// catches a panic of any goroutine, so it is the next process that tells. Kills and power cuts write nothing.
// All of it is done as far as the disk allows: no box stops for it.
type crashNote string

func crashNoteIn(dir string) crashNote { return crashNote(filepath.Join(dir, statedir.Crash)) }

// crashedBefore begins the note of a run that follows a crash.
const crashedBefore = "the run before this one crashed\n"

// read returns the first line of what the last run died with, and whether the one before died, too.
func (n crashNote) read() (why string, twice bool) {
	f, err := os.Open(string(n))
	if err != nil {
		return "", false
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 512))
	text, before := strings.CutPrefix(string(b), crashedBefore)
	why, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	return why, before && why != ""
}

// begin makes it the note of this run.
func (n crashNote) begin() {
	last, _ := n.read()
	f, err := os.OpenFile(string(n), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer f.Close() // the runtime has a descriptor of its own
	if last != "" {
		f.WriteString(crashedBefore)
	}
	debug.SetCrashOutput(f, debug.CrashOptions{})
}

// end says that this run did not die young.
func (n crashNote) end() {
	debug.SetCrashOutput(nil, debug.CrashOptions{})
	os.Remove(string(n))
}
