//go:build long

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"redhen/provision/testtier/testkit"
)

func TestBackupRestore_WarnsOfSmallMemoryOnlyWhereItIsNeeded(t *testing.T) {
	const fixture = "../../appliance/feature/backups/format/spectest/testdata/level5"
	const secrets = "47h6q-rv3c2-7pyyc-a4k1r-s8g2x-b4a2r\nrobin likes eggs\n" // from level5.txt
	for _, c := range []struct {
		memory, flag string
		wantWarning  bool
	}{
		{"69632 kB", "--background", true},
		{"69632 kB", "--background=false", false},
		{"524288 kB", "--background", false},
	} {
		backup := t.TempDir()
		testkit.Must(t, os.CopyFS(backup, os.DirFS(fixture)))
		var output strings.Builder
		a := &app{
			args:      []string{"--state", t.TempDir(), "backup", "restore", "--no-lan", "--from", backup, c.flag},
			stdin:     strings.NewReader(secrets),
			stdout:    &output,
			stderr:    &output,
			machineFS: fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: " + c.memory + "\n")}},
		}
		testkit.Must(t, a.execute(t.Context(), a.rootCommand()))
		for _, text := range []string{"Use a box with more memory", "Without --background"} {
			if strings.Contains(output.String(), text) != c.wantWarning {
				t.Errorf("with %s and %s, the command says:\n%s", c.memory, c.flag, &output)
			}
		}
	}
}
