//go:build !race || long

package catalog

import "testing"

// Both users saw the same state, and ann's write comes first in the log.
func TestRecordFile_FollowsConflictTable(t *testing.T) {
	for _, tt := range []struct {
		rule     string
		exists   bool // the file exists with content "0"
		ann, bob opBuilder
		status   Status
		versions string // the current version, then the old ones
	}{
		{"change, change: the later counts, the other is an older version", true, buildRecordPut("/r", "A"), buildRecordPut("/r", "B"), Done, "B A"},
		{"new, new of one name: the same, and nothing stands beside", false, buildRecordPut("/r", "A"), buildRecordPut("/r", "B"), Done, "B A"},
		{"new, the same bytes at another house: there once", false, buildRecordPut("/r", "A"), buildRecordPut("/r", "A"), Done, "A"},
		{"removal, change: it is there again", true, buildRemove("/r"), buildRecordPut("/r", "B"), Done, "B"},
		{"change, change under If-Match: refused", true, buildRecordPut("/r", "A"), ifMatch(buildRecordPut("/r", "B")), PreconditionFailed, "A"},
		{"new, new under If-None-Match: refused", false, buildRecordPut("/r", "A"), ifAbsent(buildRecordPut("/r", "B")), PreconditionFailed, "A"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newLevel2Space(t)
			if tt.exists {
				s.mustApply(ann, buildRecordPut("/r", "0")(s))
			}
			anns, bobs := tt.ann(s), tt.bob(s)
			s.mustApply(ann, anns)
			s.now += 1000
			s.wantStatus(s.applyOp(bob, bobs), tt.status)
			s.wantTree("/r", tt.versions[:1])
			s.wantVersions("/r", tt.versions)
		})
	}
}
