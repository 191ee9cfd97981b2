//go:build e2e

package homenet

import (
	"os"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// screenshotDir is the directory in which screenshots of the pages are saved.
const screenshotDir = "../../../../out/screens"

func TestMain(m *testing.M) {
	os.Exit(boxproc.RunTestsWithRedhenBinary(func() int { return RunTestsInNamespaces(m.Run) }))
}
