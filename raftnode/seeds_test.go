package raftnode_test

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"

	"redhen/raftnode/raftnodetest/seeded"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "the first seed of each random story; without -seeds, the only one")
	seedsFlag = flag.Uint64("seeds", 0, "how many seeds each random story runs")
	liesFlag  = flag.Bool("lies", false, "let disks lose flushed writes in the random stories")
)

// defaultSeeds is how many seeds of each story a plain "go test" runs.
const defaultSeeds = 2

// eachSeed runs a random story as one subtest per seed. Unless flags say otherwise, "make seeds"
// runs the given number of seeds, and "go test" runs [defaultSeeds].
func eachSeed(t *testing.T, count uint64, story func(*testing.T, uint64)) {
	switch {
	case *seedsFlag > 0:
		count = *seedsFlag
	case *seedFlag > 0:
		count = 1
	case !seeded.Exact:
		count = defaultSeeds
	}
	first := cmp.Or(*seedFlag, 1)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Log(repeatCommand(t.Name(), seed))
				}
			}()
			seeded.Run(t, seed, func(t *testing.T) { story(t, seed) })
		})
	}
}

// repeatCommand says how to get a failed run again.
func repeatCommand(test string, seed uint64) string {
	story, _, _ := strings.Cut(test, "/")
	var variable, option string
	if *liesFlag {
		variable, option = " LIES=1", " -lies"
	}
	if seeded.Exact {
		return fmt.Sprintf("to replay this run: make seeds STORY=%s SEED=%d%s", story, seed, variable)
	}
	return fmt.Sprintf("to repeat this seed until it fails: go test ./raftnode -run '^%s$' -count 200 -failfast -timeout 1h -seed %d%s", story, seed, option)
}
