package raftnode

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
)

// reachableTransitions lists all state transitions that are reachable from the zero value, in the
// "from --> to" notation of the state diagrams in the package's documentation. The parameter first
// is the name that the diagrams use for the zero value.
func reachableTransitions[S interface {
	~string
	Next() []S
}](first S) (all []string) {
	for i, seen := 0, []S{""}; i < len(seen); i++ {
		for _, to := range seen[i].Next() {
			all = append(all, fmt.Sprintf("%s --> %s", cmp.Or(seen[i], first), cmp.Or(to, first)))
			if !slices.Contains(seen, to) {
				seen = append(seen, to)
			}
		}
	}
	return all
}

func TestStateDiagrams_MatchTransitions(t *testing.T) {
	doc, err := os.ReadFile("WORDS.md")
	if err != nil {
		t.Fatal(err)
	}
	got, want := regexp.MustCompile(`\w+ --> \w+`).FindAllString(string(doc), -1), append(reachableTransitions[replicaPhase]("opened"), reachableTransitions[membershipStatus]("placed")...)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("WORDS.md has %q, the code %q", got, want)
	}
}
