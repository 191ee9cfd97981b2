//go:build e2e

package browser

import (
	"os"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// Paths in the build output directory that these tests read and write.
const (
	outDir        = "../../../../out"
	screenshotDir = outDir + "/screens"
	axePath       = outDir + "/node/node_modules/axe-core/axe.min.js"
)

func TestMain(m *testing.M) { os.Exit(boxproc.RunTestsWithRedhenBinary(m.Run)) }
