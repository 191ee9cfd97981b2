//go:build !race || long

package main

import (
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"redhen/provision/testtier/testkit"
)

func TestHelp_FirstPageFitsOneScreen(t *testing.T) {
	help, err := executeWithoutEffect(t, "--help")
	testkit.Must(t, err)
	lines := strings.Split(strings.TrimSpace(help), "\n")
	if entries := findAll(`(?m)^  ([a-z-]+)  +[A-Z]`, help); len(entries) < 20 || len(entries) > 27 || len(lines) > 46 {
		t.Errorf("the help has %d entries in %d lines:\n%s", len(entries), len(lines), help)
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
	for _, cmd := range newCommandTree().Commands() {
		if isListed := regexp.MustCompile(`(?m)^(  |More:.* )` + cmd.Name() + `[ ,]`).MatchString(help); isListed == cmd.Hidden {
			t.Errorf("%s: listed %t, hidden %t", cmd.Name(), isListed, cmd.Hidden)
		}
	}
}

func TestHelp_EveryCommandHasAValidExample(t *testing.T) {
	root := newCommandTree()
	for _, cmd := range visibleCommands(root) {
		examples := shownCommands("```sh\n" + strings.Join(findAll(`(?s)\nExamples:\n(.*?)\n(?:\n|$)`, cmd.UsageString()), "") + "```")
		showsItself := false
		for _, args := range examples {
			called, err := parseWithoutEffect(t, args)
			if err != nil {
				t.Errorf("redhen %s: %v", strings.Join(args, " "), err)
			}
			showsItself = showsItself || strings.HasPrefix(called+" ", cmd.CommandPath()+" ")
		}
		if !showsItself {
			t.Errorf("add an example of %q to examples.txt", commandName(cmd))
		}
	}
	for _, name := range findAll(`(?m)^\[(.*)\]$`, exampleFile) {
		if cmd := commandNamed(root, name); cmd == nil || cmd.Hidden {
			t.Errorf("examples.txt has a section for %q, which is not a current command", name)
		}
	}
}

// parseWithoutEffect makes all checks of cobra on a command line, including those of the flags' values
// and combinations. It returns the path of the command.
func parseWithoutEffect(t *testing.T, args []string) (string, error) {
	root := newCommandTree()
	forEachCommand(root, func(c *cobra.Command) {
		if c.Runnable() {
			c.PreRunE = nil
			c.RunE = func(*cobra.Command, []string) error { return nil }
		}
	})
	root.SetArgs(args)
	root.SetOut(io.Discard)
	cmd, err := root.ExecuteContextC(t.Context())
	if err != nil {
		return "", err
	}
	return cmd.CommandPath(), checkCurrentNames(cmd, args)
}

// ideas has the one flag for each idea, the words by which a flag's help text betrays the idea, and
// names that other programs use for it.
var ideas = []struct{ flag, usage, otherNames string }{
	{"as", `^(.LOGIN.|login name) of (a|the) (?:keeper|user|account|signer|manager of|photos|website)`, "for login account owner signer"},
	{"dry-run", `^(only|instead of .*,) show`, "look preview simulate pretend noop"},
	{"cancel", `^(cancel|withdraw|abort|stop)\b`, "off withdraw abort revoke stop"},
	{"yes", `confirmation|to confirm|without asking$`, "confirm force erase assume-yes no-confirm"},
	{"to", `^file to create for the settings|for the files, or`, "out output dest target"},
	{"json", `\bJSON\b`, "format"},
	{"audience", `^who can`, "visibility"},
	{"auto-approve", `without (further )?approval`, "waived"},
	{"path", `only (this|the file or) folder`, "folder"},
	{"skip-health-check", `stops answering`, "no-health-check"},
}

func TestFlags_OneIdeaHasOneFlag(t *testing.T) {
	for _, idea := range ideas {
		usage := regexp.MustCompile(idea.usage)
		found := false
		for _, cmd := range visibleCommands(newCommandTree()) {
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				hasIdea := usage.MatchString(f.Usage) || slices.Contains(strings.Fields(idea.otherNames), f.Name)
				found = found || hasIdea && f.Name == idea.flag
				if hasIdea && !f.Hidden && f.Name != idea.flag {
					t.Errorf("%s --%s: call it --%s", cmd.CommandPath(), f.Name, idea.flag)
				}
			})
		}
		if !found {
			t.Errorf("the pattern of --%s matches no flag", idea.flag)
		}
	}
}

func TestFlags_KeeperNamesOnlyTheKeeperOfANewBox(t *testing.T) {
	for _, cmd := range visibleCommands(newCommandTree()) {
		if f := cmd.Flag("keeper"); f != nil && f.Name == "keeper" && !f.Hidden && cmd.Flag("house") == nil {
			t.Errorf("%s --keeper: call it --as", cmd.CommandPath())
		}
	}
}

// The names of commands and flags, such as --ticket, are promised and therefore exempt.
func TestHelp_UsesTheWordsOfThePages(t *testing.T) {
	otherWord := regexp.MustCompile(`(^|[^-/])\b((?i:tickets?|trash|sites?)|(public|login)\s+(domain\s+)?names?)\b`)
	for _, cmd := range visibleCommands(newCommandTree()) {
		if found := otherWord.FindString(cmd.Short + "\n" + cmd.Long + "\n" + cmd.UsageString()); found != "" {
			t.Errorf("%s --help says %q; the pages say invitation, Recently deleted, web address, username and website", cmd.CommandPath(), found)
		}
	}
}

func TestUnknownCommands_SuggestTheNearOne(t *testing.T) {
	for line, want := range map[string]string{
		"statsu":           "status",
		"users":            "account",
		"Users --nonsense": "account",
		"upload":           "redhen account upload\n\tredhen service upload\n\tredhen website publish",
		"reboot":           "redhen box restart",
		"upgrade":          "redhen box update\n\tredhen service update",
		"selftes":          "redhen box selftest",
		"account rm":       "delete",
		"bucket ls":        "list",
		"bucket delete":    "remove",
		"service logs":     "log",
		"backup chek":      "check",
		"box doctor":       "redhen doctor",
		"help users":       "account",
	} {
		_, err := executeWithoutEffect(t, line)
		if exitCode(err) != 2 || !strings.HasSuffix(userMessage(err), "Did you mean this?\n\t"+want) {
			t.Errorf("redhen %s: %v", line, err)
		}
	}
	commands := visibleCommands(newCommandTree())
	for name := range synonyms {
		if !slices.ContainsFunc(commands, func(c *cobra.Command) bool { return c.Name() == name }) {
			t.Errorf("no command is called %q", name)
		}
	}
}

func TestManPages_AreValidAndComplete(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, run(t.Context(), []string{"manpages", dir}, nil, io.Discard, io.Discard))
	var files []string
	for _, cmd := range visibleCommands(newCommandTree()) {
		files = append(files, filepath.Join(dir, manPageName(cmd)+".1"))
		page := readText(t, files[len(files)-1])
		for _, reference := range findAll(`(?m)^\.BR (\S+) \(1\)`, page) {
			readText(t, filepath.Join(dir, strings.ReplaceAll(reference, `\-`, "-")+".1"))
		}
	}
	page := readText(t, filepath.Join(dir, "redhen-backup-add.1"))
	for _, want := range []string{`redhen\-backup\-add \- Back up`, `.B \-\-as LOGIN`, `redhen backup add \-\-dir /mnt`, `keeper\(aqs password`} {
		if !strings.Contains(page, want) || strings.Contains(page, defaultStateDir()) {
			t.Errorf("the page lacks %s, or has the state directory of this user:\n%s", want, page)
		}
	}
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("groff is not installed")
	}
	warnings, err := exec.Command("groff", append([]string{"-man", "-Tutf8", "-ww", "-z"}, files...)...).CombinedOutput()
	if err != nil || len(warnings) > 0 {
		t.Errorf("groff: %v\n%s", err, warnings)
	}
}
