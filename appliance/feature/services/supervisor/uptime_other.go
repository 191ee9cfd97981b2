//go:build !linux

package supervisor

import "time"

var processStart = time.Now()

// uptime reads Go's monotonic clock, which may stand still while the machine is suspended. After a
// suspend, the program then runs until the next renewal fails. Its writes are fenced meanwhile.
func uptime() time.Duration { return time.Since(processStart) }
