//go:build !race || long

package catalog

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The table of records in DESIGN.md, beside that of files: both have seen the same, and ann's stands first in the log.
func TestTheTableOfRecords(t *testing.T) {
	design, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule     string
		there    bool // with "0" in it
		ann, bob seen
		status   Status
		versions string // the one that counts, then older ones
	}{
		{"change, change: the later counts, the other is an older version", true, record("/r", "A"), record("/r", "B"), Done, "B A"},
		{"new, new of one name: the same, and nothing stands beside", false, record("/r", "A"), record("/r", "B"), Done, "B A"},
		{"new, the same bytes at another house: there once", false, record("/r", "A"), record("/r", "A"), Done, "A"},
		{"removal, change: it is there again", true, remove("/r"), record("/r", "B"), Done, "B"},
		{"change, change under If-Match: refused", true, record("/r", "A"), ifMatch(record("/r", "B")), Precondition, "A"},
		{"new, new under If-None-Match: refused", false, record("/r", "A"), ifAbsent(record("/r", "B")), Precondition, "A"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			if row := fmt.Sprintf("| %s | %v |", tt.rule, tt.status); !strings.Contains(string(design), row) {
				t.Errorf("DESIGN.md lacks %s", row)
			}
			s := risen(t)
			if tt.there {
				s.done(ann, record("/r", "0")(s))
			}
			anns, bobs := tt.ann(s), tt.bob(s)
			s.done(ann, anns)
			s.now += 1000
			s.wantStatus(s.do(bob, bobs), tt.status)
			s.want("/r", tt.versions[:1])
			s.wantVersions("/r", tt.versions)
		})
	}
}
