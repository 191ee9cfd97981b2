package corrupt_test

import (
	"os"
	"strings"
	"testing"

	"redhen/appliance/appliancetest/corrupt"
)

func readDesignDoc(t testing.TB) string {
	b, err := os.ReadFile("../../../raftnode/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestDamageTable_CoversEveryFileKind(t *testing.T) {
	if _, err := corrupt.ParseDamageTable(readDesignDoc(t)); err != nil {
		t.Error(err)
	}
	if _, err := corrupt.ParseDamageTable(strings.ReplaceAll(readDesignDoc(t), "tickets, ", "")); err == nil {
		t.Error("a table without the tickets passes")
	}
}

func FuzzTable(f *testing.F) {
	f.Add(readDesignDoc(f))
	f.Fuzz(func(t *testing.T, text string) {
		rows, _ := corrupt.ParseDamageTable(text)
		for _, r := range rows {
			if len(r.FileGroups) == 0 || len(r.Damages) == 0 {
				t.Errorf("a row that tries nothing: %+v", r)
			}
		}
	})
}
