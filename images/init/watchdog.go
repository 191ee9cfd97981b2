package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"redhen/images/layout"
)

const (
	// healthURL is what redhen answers as long as its parts take turns.
	healthURL = "http://127.0.0.1/healthz"
	// hangMarkerFile is layout.HangMarkerPath across a restart of the box for that reason.
	hangMarkerFile = layout.DataDir + "/hung"
	// minRebootInterval is how long such a restart is not followed by another.
	minRebootInterval = 24 * time.Hour
)

// watchdog has a redhen that hangs started again, and restarts the box where that does not
// help. gokrazy starts again only what ended, and feeds the hardware's watchdog whatever
// redhen does.
type watchdog struct {
	baseTimeout   time.Duration // a fifth of it is time enough for one answer
	rebootHoldoff time.Duration // from now on, in which the box is not restarted
	probe         func() bool
	kill          func() // gokrazy starts redhen again
	reboot        func()
}

// run ends with the box. A redhen that answered may be silent for twice the patience, since
// a small box can be busy; one that has just started for six times, since it reads its log.
func (w *watchdog) run() {
	maxSilence, maxStartupSilence := 2*w.baseTimeout, 6*w.baseTimeout
	begin := time.Now()
	last, allowed, killed := begin, maxStartupSilence, false
	for ; ; time.Sleep(w.baseTimeout / 5) {
		switch {
		case w.probe():
			last, allowed, killed = time.Now(), maxSilence, false
		case time.Since(last) < allowed:
		case killed && time.Since(begin) >= w.rebootHoldoff:
			w.reboot()
			last, begin, w.rebootHoldoff = time.Now(), time.Now(), minRebootInterval // it did not: not soon again
		default:
			w.kill()
			last, allowed, killed = time.Now(), maxStartupSilence, true
		}
	}
}

// consumeHangMarker reports, once, whether the box was restarted because redhen hung.
func consumeHangMarker() bool {
	at, err := os.ReadFile(hangMarkerFile)
	if err == nil {
		err = errors.Join(writeFileWithDir(layout.HangMarkerPath, at), os.Remove(hangMarkerFile))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Print(err)
	}
	return at != nil
}

// writeFileWithDir writes a file in a folder that may be missing.
func writeFileWithDir(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}

// runWatchdog watches the redhen of this box.
func (s *bootState) runWatchdog(rebootedForHang bool) {
	w := watchdog{baseTimeout: layout.TrialTimeoutFromCmdline(s.cmdline()), kill: s.killRedhen, reboot: rebootAfterHang}
	w.probe = func() bool { return isResponding(healthURL, w.baseTimeout/5) }
	if rebootedForHang {
		w.rebootHoldoff = minRebootInterval
	}
	w.run()
}

// isResponding reports whether anything is said at a page, be it that something is wrong.
func isResponding(url string, timeout time.Duration) bool {
	c := http.Client{
		Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := c.Get(url)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return true
}

// killRedhen ends redhen and what it started, and leaves word for the next one.
func (s *bootState) killRedhen() {
	log.Print("redhen does not answer; it is started again")
	err := errors.Join(writeFileWithDir(layout.HangMarkerPath, layout.EncodeHangMarker(time.Now())), killProcessGroup(s.root, redhenPath))
	if err != nil {
		log.Printf("end redhen: %v", err)
	}
}

// killProcessGroup ends a program that this one started, with what that started: gokrazy gives each
// service a group of its own.
func killProcessGroup(root fs.FS, program string) error {
	pid, err := findChildProcess(root, program, os.Getpid())
	if err != nil {
		return err
	}
	return syscall.Kill(-pid, syscall.SIGKILL)
}

// rebootAfterHang restarts the box, which will know why. A disk that hangs holds up neither.
func rebootAfterHang() {
	log.Print("redhen does not answer, though it was started again; the box restarts")
	written := make(chan error, 1)
	go func() { written <- writeFileWithDir(hangMarkerFile, layout.EncodeHangMarker(time.Now())) }() // ends with the box at the latest
	select {
	case err := <-written:
		if err != nil {
			log.Print(err)
		}
	case <-time.After(hungDiskTimeout):
	}
	syncAndReboot()
}

// findChildProcess finds the process of a program that another one started; root is rooted at /.
func findChildProcess(root fs.FS, program string, parent int) (pid int, err error) {
	entries, err := fs.ReadDir(root, "proc")
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		exe, err := fs.ReadLink(root, "proc/"+e.Name()+"/exe")
		if err != nil || exe != program {
			continue // a process that ended has none
		}
		stat, err := fs.ReadFile(root, "proc/"+e.Name()+"/stat")
		if err != nil {
			continue
		}
		_, rest, _ := strings.Cut(string(stat), ") ") // the name stands in parentheses
		if f := strings.Fields(rest); len(f) > 1 && f[1] == strconv.Itoa(parent) {
			return pid, nil
		}
	}
	return 0, fmt.Errorf("%s does not run", program)
}
