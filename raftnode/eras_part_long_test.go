//go:build long

package raftnode_test

import (
	"fmt"
	"testing"
)

func TestWhatAnOldCardPartedComesHome(t *testing.T) {
	for _, files := range [][2]int{{30, 5}, {30, 0}, {5, 5}, {5, 30}, {5, 90}, {90, 5}} { // 90 cut the log
		withCards(t, fmt.Sprint(files), func(s *cards) {
			s.part(files[0], files[1])
			allWell(s.T, s.a.Start())
			s.whole()
		})
	}
}
