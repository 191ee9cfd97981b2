//go:build e2e

package clients

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestTheOnlyBoxHealsItself: the states of a box without friends go bad in every way, then its log.
func TestTheOnlyBoxHealsItself(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 1)
	want := map[string]sum{}
	for _, pattern := range []string{"shards/*.db", "raftlog/*"} {
		old := map[string][]byte{}
		for _, harm := range []func(file string, b []byte) error{
			func(file string, b []byte) error {
				old[file] = b
				flip(t, file, 40)
				flip(t, file, 4096+40)
				return nil
			},
			func(file string, _ []byte) error { return os.Truncate(file, 9000) },
			func(file string, _ []byte) error { return os.Truncate(file, 0) },
			func(file string, _ []byte) error { return os.Remove(file) },
			func(file string, _ []byte) error { return os.WriteFile(file, old[file], 0o600) },
		} {
			name := fmt.Sprintf("file %d", len(want))
			want[name] = c.put(0, name, uint64(len(want)), int64(len(want)*20_000)).sum
			c.boxes[0].Stop()
			files, err := filepath.Glob(filepath.Join(c.boxes[0].Dir, pattern))
			for _, file := range files {
				b, unread := os.ReadFile(file)
				err = errors.Join(err, unread, harm(file, b))
			}
			if err != nil || len(files) == 0 {
				t.Fatal(files, err)
			}
			c.start(0)
			c.wantAll(want)
		}
	}
	c.put(0, "after", 1, 1000)
}
