package raftnode

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestFailure_UsesCodeOrTextOfOlderBoxes(t *testing.T) {
	for _, c := range failureClasses {
		err := fmt.Errorf("entry 7: %w", c.err)
		if !strings.Contains(err.Error(), c.text) {
			t.Errorf("an older box does not recognize %q", err)
		}
		for _, sh := range []ShardStatus{
			{FailureReason: "reworded", FailureCode: failureCodeOf(err), HousekeepingError: "reworded", HousekeepingCode: failureCodeOf(err)},
			{FailureReason: "entry 7: " + c.text, HousekeepingError: c.text + ": checksum"},
		} {
			if sh.Failure() != c.code || sh.HousekeepingFailure() != c.code {
				t.Errorf("%q: codes %d and %d, want %d", sh.FailureReason, sh.Failure(), sh.HousekeepingFailure(), c.code)
			}
		}
		lookalike := errors.New("open /" + c.text)
		for _, code := range []FailureCode{failureCodeOf(lookalike), 200} {
			if got := (ShardStatus{FailureReason: lookalike.Error(), FailureCode: code}).Failure(); got != FailureOther {
				t.Errorf("%q with code %d: %d", lookalike, code, got)
			}
		}
	}
	if got := (ShardStatus{}).Failure(); got != FailureNone {
		t.Errorf("a running replica has code %d", got)
	}
}
