//go:build e2e

package vmtest

import (
	"context"
	"testing"
	"time"
)

// until waits for something of a machine, patiently.
func until(t *testing.T, m *Machine, what string, wanted func() bool) {
	t.Helper()
	begin := time.Now()
	ctx, end := context.WithTimeout(t.Context(), 2*patience)
	defer end()
	if err := m.Until(ctx, wanted); err != nil {
		t.Fatalf("wait until %s: %v", what, err)
	}
	t.Logf("%s after %.1f s", what, time.Since(begin).Seconds())
}
