//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

func TestAReadInHasteWaitsForNoBoxThatIsAway(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		c.oak.Write("ada", "/egg", bytes.Repeat([]byte("egg"), 50_000))
		time.Sleep(10 * time.Second)
		readLost := func() error {
			chunks, err := filepath.Glob(filepath.Join(c.oak.Dir, statedir.Chunks, "??", "*"))
			if err != nil || len(chunks) != 1 || os.Remove(chunks[0]) != nil {
				t.Fatal(chunks, err)
			}
			_, err = c.oak.TryRead(raftnode.InHaste(t.Context()), "ada", "/egg")
			return err
		}
		c.mill.Crash()
		time.Sleep(10 * time.Second)
		if err := readLost(); err != nil {
			t.Fatalf("one friend has it: %v", err)
		}
		c.hill.Crash()
		time.Sleep(10 * time.Second)
		begun := time.Now()
		if err := readLost(); !errors.Is(err, space.ErrOwed) || time.Since(begun) > 0 {
			t.Errorf("got %v after %s, want ErrOwed at once", err, time.Since(begun))
		}
	})
}
