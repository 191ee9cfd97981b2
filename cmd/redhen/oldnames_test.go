//go:build !race || long

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Each file testdata/commands/COMMIT.txt has a line "redhen COMMAND ARGUMENTS : FLAGS" for every
// command of an earlier version.
func TestOldNames_AllCommandsAndFlagsStillExist(t *testing.T) {
	root := newCommandTree()
	root.InitDefaultVersionFlag()
	files, _ := filepath.Glob("testdata/commands/*.txt") // the pattern is valid
	checked := 0
	for _, file := range files {
		for _, line := range findAll(`(?m)^redhen(.*)`, readText(t, file)) {
			checked++
			line = strings.ReplaceAll(line, "TICKET", "INVITATION") // the same argument under its current name
			usage, flags, _ := strings.Cut(line+" ", " : ")
			cmd, arguments, err := root.Find(strings.Fields(usage))
			want := strings.Fields(strings.Replace(cmd.Use, "[flags]", "", 1))[1:]
			if err != nil || len(arguments) > 0 && !cmp.Equal(arguments, want) {
				t.Errorf("%s: redhen%s is now %q: %v", file, usage, cmd.UseLine(), err)
			}
			for flag := range strings.FieldsSeq(flags) {
				name, takesValue := strings.CutSuffix(flag[2:], "=")
				if f := cmd.Flag(name); f == nil || takesValue != (f.NoOptDefVal == "") {
					t.Errorf("%s: redhen%s has lost %s", file, usage, flag)
				}
			}
		}
	}
	if checked < 330 {
		t.Errorf("only %d commands were checked", checked)
	}
}

func TestOldNames_DoWhatTheCurrentOnesDo(t *testing.T) {
	box := startFakeBox(t)
	for old, current := range map[string]string{
		"invite --pending":                          "invite list",
		"invite --approve oak":                      "invite approve oak",
		"invite --reject oak":                       "invite reject oak",
		"invite --revoke 7":                         "invite cancel 7",
		"gift --extend 7":                           "invite extend 7",
		"gift --check":                              "invite gift --dry-run",
		"invite box --for 2h --waived":              "invite box --valid-for 2h --auto-approve",
		"quota 5 --for mia":                         "account quota mia 5",
		"doctor --strangers off":                    "box directories off",
		"doctor --ipfs off":                         "box directories --ipfs off",
		"doctor --check-directories":                "box directories check",
		"merge TICKET":                              "circle merge TICKET --dry-run",
		"marry --off":                               "circle merge --cancel",
		"split oak --look --keeper anna":            "circle split oak --dry-run --as anna",
		"part oak --withdraw --keeper=anna":         "circle split oak --cancel --as anna",
		"lock mode never --keeper anna":             "encryption mode never --as anna",
		"unlock":                                    "encryption unlock",
		"backup recover anna --list":                "backup recover anna --dry-run",
		"rewind anna --folder /Taxes":               "rewind anna --path /Taxes",
		"import --for anna --undo 7":                "import --as anna --undo 7",
		"site":                                      "website list",
		"site blog --undo --as anna":                "website undo blog --as anna",
		"site blog --for link":                      "website audience blog link",
		"site blog --from site.zip --for everybody": "website publish blog site.zip --audience everybody",
	} {
		describe := func(line string) string {
			r := box.run(t, line, strings.NewReader("sesame\n"))
			if exitCode(r.err) == 2 || len(r.requests) == 0 {
				t.Errorf("redhen %s did not reach the box: %v", line, r.err)
			}
			return fmt.Sprintln(r.requests, r.stdout, r.stderr, r.err)
		}
		if diff := cmp.Diff(describe(old), describe(current)); diff != "" {
			t.Errorf("redhen %s differs from redhen %s:\n%s", old, current, diff)
		}
	}
}
