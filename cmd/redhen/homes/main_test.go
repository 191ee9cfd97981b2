//go:build e2e

package homes

import (
	"os"
	"testing"

	"redhen/cmd/redhen/child"
)

// screens is where pictures of the pages go.
const screens = "../../../out/screens"

func TestMain(m *testing.M) { os.Exit(child.WithProgram(func() int { return Main(m.Run) })) }
