// Package testkit has the checks and the wait loop that the tests of all packages share. It imports
// nothing from redhen, so it adds nothing to a test program.
package testkit

import (
	"testing"
	"time"
)

// Must stops the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Value returns the result of a call that must not fail. It panics if err is not nil.
func Value[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Poll calls cond at once and then after each interval, and reports whether it returned true. It
// gives up when a call that ends after the timeout returns false. Poll uses simulated time in a
// synctest bubble, and real time elsewhere.
func Poll(timeout, interval time.Duration, cond func() bool) bool {
	for start := time.Now(); !cond(); time.Sleep(interval) {
		if time.Since(start) > timeout {
			return false
		}
	}
	return true
}

// WaitUntil polls cond and returns the time that this took. After the timeout it stops the test,
// with what as the description of the condition.
func WaitUntil(t testing.TB, what string, timeout, interval time.Duration, cond func() bool) time.Duration {
	t.Helper()
	start := time.Now()
	if !Poll(timeout, interval, cond) {
		t.Fatalf("not within %v: %s", timeout, what)
	}
	return time.Since(start)
}

// Eventually is like [WaitUntil], but waits until try returns nil, and reports its last error.
func Eventually(t testing.TB, timeout, interval time.Duration, try func() error) time.Duration {
	t.Helper()
	var err error
	start := time.Now()
	if !Poll(timeout, interval, func() bool { err = try(); return err == nil }) {
		t.Fatalf("not within %v: %v", timeout, err)
	}
	return time.Since(start)
}
