package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/gokrazy/gokrazy"
)

// redhenKillTimeout is how long a killed redhen may take to exit. It takes longer only if it is
// blocked in the kernel.
const redhenKillTimeout = 15 * time.Second

// stopRedhen kills redhen and waits for it to exit. gokrazy does not restart it until startRedhen
// is called.
func (s *bootState) stopRedhen() error {
	if err := controlRedhenService("/stop"); err != nil {
		return err
	}
	if !waitForRedhenExit(s.rootFS, redhenKillTimeout, killGroup) {
		return errors.New("stop redhen: the process does not exit")
	}
	cleanUpContainers()
	return nil
}

// startRedhen reverses stopRedhen.
func startRedhen() error { return controlRedhenService("/restart") }

// controlRedhenService submits the form "/stop" or "/restart" of gokrazy's status page for redhen,
// because gokrazy exports no function for either. The form needs a token that equals a cookie.
func controlRedhenService(action string) error {
	const token = "1"
	form := url.Values{"path": {redhenPath}, "signal": {"kill"}, "xsrftoken": {token}}
	req, err := http.NewRequest(http.MethodPost, "http://gokrazy"+action, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.AddCookie(&http.Cookie{Name: "gokrazy_xsrf", Value: token})
	transport := http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: time.Minute, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", gokrazy.HTTPUnixSocket)
	}}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("gokrazy %s: %w", action, err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusSeeOther {
		return fmt.Errorf("gokrazy %s: %s", action, resp.Status)
	}
	return nil
}

// waitForRedhenExit reports whether redhen has exited within the timeout. It calls onRunning each
// time that it finds the process. The process must be absent three times in a row, because gokrazy
// may just be starting it, and because its threads close their files after it has left /proc.
func waitForRedhenExit(root fs.FS, timeout time.Duration, onRunning func(pid int)) bool {
	const initPID, requiredAbsences = 1, 3
	deadline := time.Now().Add(timeout)
	for absences := 0; absences < requiredAbsences; time.Sleep(200 * time.Millisecond) {
		pid, err := findChildProcess(root, redhenPath, initPID)
		if err != nil {
			absences++
			continue
		}
		if time.Now().After(deadline) {
			return false
		}
		absences = 0
		onRunning(pid)
	}
	return true
}

// killGroup kills the process group of a gokrazy service.
func killGroup(pid int) {
	syscall.Kill(-pid, syscall.SIGKILL) // fails if the processes have just exited
}
