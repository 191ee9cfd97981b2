package journal

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/raftnode/storage/vfs"
)

// TestSalvage_SkipsOnlyDamagedBlock checks that corruption loses only the data in the affected
// block, and nothing before or after it.
func TestSalvage_SkipsOnlyDamagedBlock(t *testing.T) {
	for name, damage := range map[string]struct {
		at   int64
		want []uint64
		lost []string
	}{
		"head":              {0, []uint64{2, 3, 4}, nil},
		"a batch":           {3 * blockSize, []uint64{3, 4}, []string{"ddd"}},
		"a resolved write":  {blockSize, []uint64{2, 3, 4}, nil},
		"what was resolved": {7 * blockSize, []uint64{1, 2, 3}, []string{"ddddd"}}, // damages the batch that holds both write 4 and the record that write 1 was resolved
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "space.db")
			j := openTestJournal(t, vfs.OS{}, path)
			for _, n := range []uint64{1, 2, 3} {
				must(t, j.Append(testWrite(n)))
			}
			must(t, j.Resolve(testWriteID(1)))
			must(t, j.Append(testWrite(4)))
			must(t, j.Close())
			f, err := os.OpenFile(path, os.O_RDWR, 0)
			must(t, err)
			_, err = f.WriteAt([]byte("rot"), damage.at+20)
			must(t, err)
			must(t, f.Close())

			result, err := Salvage(vfs.OS{}, CopyPaths{path})
			must(t, err)
			var got []uint64
			for _, w := range result.Writes {
				got = append(got, w.ID.Seq)
			}
			if !slices.Equal(got, damage.want) || !slices.Equal(result.LostFileNames, damage.lost) {
				t.Errorf("read %v and lost %q, want %v and %q", got, result.LostFileNames, damage.want, damage.lost)
			}
		})
	}
}

func TestSalvage_InvalidOrMissingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "space.db")
	must(t, os.WriteFile(path, make([]byte, 10*blockSize+7), 0o600))
	if result, err := Salvage(vfs.OS{}, CopyPaths{path}); err != nil || len(result.Writes) != 0 {
		t.Errorf("read %v, %v; want nothing", result, err)
	}
	if _, err := Salvage(vfs.OS{}, CopyPaths{path + ".none"}); err == nil {
		t.Error("a file that is not there was read")
	}
}
