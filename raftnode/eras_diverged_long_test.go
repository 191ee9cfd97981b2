//go:build long

package raftnode_test

import (
	"fmt"
	"testing"
)

func TestRollback_DivergedWritesAreMergedBack(t *testing.T) {
	for _, fileCounts := range [][2]int{{30, 5}, {30, 0}, {5, 5}, {5, 30}, {5, 90}, {90, 5}} { // 90 files trigger log compaction
		withRollbackFixture(t, fmt.Sprint(fileCounts), func(s *rollbackFixture) {
			s.diverge(fileCounts[0], fileCounts[1])
			requireNoErrors(s.T, s.boxA.Start())
			s.waitForConvergence()
		})
	}
}
