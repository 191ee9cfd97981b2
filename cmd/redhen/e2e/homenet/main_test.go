//go:build e2e

package homenet

import (
	"os"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// screens is where pictures of the pages go.
const screens = "../../../../out/screens"

func TestMain(m *testing.M) { os.Exit(boxproc.WithProgram(func() int { return Main(m.Run) })) }
