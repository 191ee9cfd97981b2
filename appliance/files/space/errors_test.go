package space

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestExplainError_AlwaysThreeSentences checks that a user is told what happened, what was lost,
// and one thing to do, and is never shown a Go error.
func TestExplainError_AlwaysThreeSentences(t *testing.T) {
	rows := append(errorMappings(), errorMapping{errors.New("disk on fire"), 500, "inside"})
	for _, row := range rows {
		tr := ExplainError(fmt.Errorf("put: %w", row.err))
		if tr.Status != row.httpStatus || strings.Contains(tr.String(), "problem.") {
			t.Errorf("%v: explained as %v", row.err, tr)
		}
		for _, s := range []string{tr.Problem, tr.DataLossText, tr.Advice} {
			if !strings.HasSuffix(s, ".") || s[:1] != strings.ToUpper(s[:1]) {
				t.Errorf("%v: %q is no sentence", row.err, s)
			}
		}
		for _, jargon := range []string{"node", "quorum", "raft", "shard", "replica", "term", "peer"} {
			for token := range strings.FieldsFuncSeq(strings.ToLower(tr.String()), func(r rune) bool { return r < 'a' || r > 'z' }) {
				if token == jargon {
					t.Errorf("%v: %q is no word for a person: %s", row.err, jargon, tr)
				}
			}
		}
		if tr.Status < 400 || tr.Status > 599 {
			t.Errorf("%v: status %d", row.err, tr.Status)
		}
	}
}

func TestExplainError_UsesFirstMatch(t *testing.T) {
	if got := ExplainError(fmt.Errorf("%w: %w", ErrContentUnavailable, context.DeadlineExceeded)); got.Advice != ExplainError(ErrContentUnavailable).Advice {
		t.Errorf("got %v", got)
	}
	if got := ExplainError(fmt.Errorf("%w: %w", ErrUploadTruncated, context.Canceled)).Status; got != 400 {
		t.Errorf("got %d", got)
	}
}
