//go:build long

package appliancetest_test

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/provision/testtier/testkit"
)

var (
	recordProgram = flag.String("record-program", "", "the redhen program whose responses TestResponses_Record records")
	recordScript  = flag.String("record-script", "", "the script in testdata/responses that TestResponses_Record rewrites")
)

// TestResponses_Record rewrites the "was" lines of a script with the responses of real boxes. Run it
// in a network namespace that has only a loopback interface.
func TestResponses_Record(t *testing.T) {
	if *recordProgram == "" {
		t.Skip("needs -record-program and -record-script")
	}
	var script strings.Builder
	steps := readScript(t, responseScripts+*recordScript)
	runScript(t, realBoxes{t, t.TempDir(), map[string]realBox{}}, steps, strings.NewReplacer(), func(s *scriptStep, got response) {
		s.notes["was"] = got.String()
		t.Logf("%d: %s %s: %d %.200q", s.lineNumber, got.method, got.path, got.status, got.body)
	})
	for _, s := range steps {
		fmt.Fprintln(&script, s.line)
		for _, word := range []string{"was", "now", "optional"} {
			if s.notes[word] != "" {
				fmt.Fprintf(&script, "\t%s %s\n", word, s.notes[word])
			}
		}
	}
	must(t, os.WriteFile(responseScripts+*recordScript, []byte(script.String()), 0o644))
}

// realBoxes are processes of the program that is recorded.
type realBoxes struct {
	t       *testing.T
	dir     string
	running map[string]realBox
}

type realBox struct {
	httpAddr string
	stop     func()
}

func (r realBoxes) dial(name string, overNetwork bool) (conn net.Conn) {
	if _, ok := r.running[name]; !ok {
		r.start(name)
	}
	network, address := "unix", filepath.Join(r.dir, name, api.SocketName)
	if overNetwork {
		network, address = "tcp", r.running[name].httpAddr
	}
	testkit.Eventually(r.t, time.Minute, 50*time.Millisecond, func() (err error) {
		conn, err = net.Dial(network, address)
		return err
	})
	return conn
}

func (r realBoxes) start(name string) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(r.t, err)
	free.Close()
	cmd := exec.Command(*recordProgram, "run", "--state", filepath.Join(r.dir, name), "--http", free.Addr().String(),
		"--p2p", "0", "--no-lan", "--listen", "127.0.0.1", "--promote-after", "1s", "--with-parent")
	input, err := cmd.StdinPipe()
	must(r.t, err)
	must(r.t, cmd.Start())
	r.running[name] = realBox{free.Addr().String(), func() { input.Close(); cmd.Wait() }} // the box exits when its input ends
	r.t.Cleanup(r.running[name].stop)
}

func (r realBoxes) stop(name string) string {
	if box, ok := r.running[name]; ok {
		box.stop()
		delete(r.running, name)
	}
	return filepath.Join(r.dir, name)
}
