package raftnode_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"

	"redhen/raftnode/raftnodetest"
)

// TestScripts runs the scripts in testdata/*.txt. With REDHEN_REWRITE=1 it writes their output back
// into the files. Review that output before committing it.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, 1)
			synctest.Test(t, func(t *testing.T) {
				runScript(t, file, raftnodetest.Config{Seed: 1, Logger: testLogger()}, os.Getenv("REDHEN_REWRITE") != "")
			})
		})
	}
}
