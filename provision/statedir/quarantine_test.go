package statedir

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestQuarantinePath_NewestSortsLast(t *testing.T) {
	path, last := filepath.Join(t.TempDir(), RaftLogDir), ""
	for _, seconds := range []int64{9, 9, 1.8e9, 2.2e9, 1.8e9, 9} {
		name := QuarantinePath(path, time.Unix(seconds, 0))
		if err := os.WriteFile(name, nil, 0o600); err != nil || name <= last {
			t.Fatalf("%s after %s: %v", name, last, err)
		}
		last = name
	}
}
