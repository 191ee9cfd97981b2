package runner

import (
	"context"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// scriptWithPipe returns a shell command and its output. The output ends when all processes of the
// command have exited and the caller has closed cmd.Stdout.
func scriptWithPipe(t *testing.T, script string) (*exec.Cmd, io.Reader) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Stdout = w
	return cmd, r
}

func TestRunProcessGroup_StopsOrKills(t *testing.T) {
	const script = `trap 'echo saved; exit' TERM; echo; while sleep 0.02; do :; done`
	for want, isKill := range map[string]bool{"saved\n": false, "": true} {
		cmd, output := scriptWithPipe(t, script)
		stop, cancel := context.WithCancel(t.Context())
		kill := t.Context()
		if isKill {
			stop, kill = kill, stop
		}
		go func() {
			output.Read(make([]byte, 1)) // the trap is set
			cancel()
		}()
		runProcessGroup(stop, kill, cmd)
		cmd.Stdout.(io.Closer).Close()
		if got, _ := io.ReadAll(output); string(got) != want {
			t.Errorf("kill = %v: output %q, want %q", isKill, got, want)
		}
	}
}

func TestWatchdog_KillsGrandchildren(t *testing.T) {
	cmd, output := scriptWithPipe(t, `(sleep 60; echo survived) &`)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	cmd.Stdout.(io.Closer).Close()
	killAndWait, err := processGroup(cmd.Process.Pid).startWatchdog()
	if err != nil {
		t.Fatal(err)
	}
	killAndWait()
	if got, _ := io.ReadAll(output); len(got) > 0 {
		t.Errorf("output %q", got)
	}
}
