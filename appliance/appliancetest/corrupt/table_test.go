package corrupt_test

import (
	"os"
	"strings"
	"testing"

	"redhen/appliance/appliancetest/corrupt"
)

func design(t testing.TB) string {
	b, err := os.ReadFile("../../../raftnode/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestEveryKindOfFileHasItsRows(t *testing.T) {
	if _, err := corrupt.Table(design(t)); err != nil {
		t.Error(err)
	}
	if _, err := corrupt.Table(strings.ReplaceAll(design(t), "tickets, ", "")); err == nil {
		t.Error("a table without the tickets passes")
	}
}

func FuzzTable(f *testing.F) {
	f.Add(design(f))
	f.Fuzz(func(t *testing.T, text string) {
		rows, _ := corrupt.Table(text)
		for _, r := range rows {
			if len(r.Subjects) == 0 || len(r.Harms) == 0 {
				t.Errorf("a row that tries nothing: %+v", r)
			}
		}
	})
}
