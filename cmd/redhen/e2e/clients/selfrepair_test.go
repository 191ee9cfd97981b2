//go:build e2e

package clients

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestCorruption_SingleBoxRepairsItself corrupts the state files of a box without peers in every
// way, and then its raft log. The box must repair itself each time.
func TestCorruption_SingleBoxRepairsItself(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 1)
	want := map[string]fileHash{}
	for _, pattern := range []string{"shards/*.db", "raftlog/*"} {
		old := map[string][]byte{}
		for _, damage := range []func(file string, b []byte) error{
			func(file string, b []byte) error {
				old[file] = b
				flipBit(t, file, 40)
				flipBit(t, file, 4096+40)
				return nil
			},
			func(file string, _ []byte) error { return os.Truncate(file, 9000) },
			func(file string, _ []byte) error { return os.Truncate(file, 0) },
			func(file string, _ []byte) error { return os.Remove(file) },
			func(file string, _ []byte) error { return os.WriteFile(file, old[file], 0o600) },
		} {
			name := fmt.Sprintf("file %d", len(want))
			want[name] = c.putFile(0, name, uint64(len(want)), int64(len(want)*20_000)).hash
			c.boxes[0].Stop()
			files, err := filepath.Glob(filepath.Join(c.boxes[0].StateDir, pattern))
			for _, file := range files {
				b, readErr := os.ReadFile(file)
				err = errors.Join(err, readErr, damage(file, b))
			}
			if err != nil || len(files) == 0 {
				t.Fatal(files, err)
			}
			c.restartBox(0)
			c.wantFilesEverywhere(want)
		}
	}
	c.putFile(0, "after", 1, 1000)
}
