package spectest

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReader_ExtractsEveryFixtureWithEachCode(t *testing.T) {
	descriptions := must(filepath.Glob("testdata/*.txt"))
	if len(descriptions) == 0 {
		t.Fatal("no fixtures found")
	}
	for _, description := range descriptions {
		dir, want := strings.TrimSuffix(description, ".txt"), map[string]string{}
		for i, backup := range strings.Split(string(must(os.ReadFile(description))), "\ncode ")[1:] {
			lines := strings.Split(backup, "\n")
			for _, line := range lines {
				if file, ok := strings.CutPrefix(line, "file "); ok {
					hash, path, _ := strings.Cut(file, " ")
					want[path] = hash
				}
			}
			files, err := extract(dir, lines[0])
			got := map[string]string{}
			for path, data := range files {
				got[path] = fmt.Sprintf("%x", sha256.Sum256(data))
			}
			if err != nil || !maps.Equal(got, want) {
				t.Errorf("%s, backup %d: %v\n got %v\nwant %v", dir, i+1, err, got, want)
			}
		}
		if _, err := extract(dir, strings.Repeat("0", 30)); err == nil || len(want) == 0 {
			t.Errorf("%s lists no files, or opens with a wrong code", dir)
		}
	}
}
