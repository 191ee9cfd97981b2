//go:build !race || long

package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// newCommandTree returns the root command, including the commands that cobra adds by itself.
func newCommandTree() *cobra.Command {
	root := new(app).rootCommand()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root
}

func TestReference_Commands(t *testing.T) {
	root := newCommandTree()
	setGeneralDefaults(root)

	var b strings.Builder
	for _, group := range root.Groups() {
		fmt.Fprintf(&b, "## %s\n\n", group.Title)
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID {
				b.WriteString(describeCommand(cmd, map[string]string{}))
			}
		}
	}
	checkGenerated(t, "commands.md", "global flags", describeFlags(root, map[string]string{}))
	checkGenerated(t, "commands.md", "commands", b.String())
	checkGenerated(t, "commands.md", "old names", describeOldNames(root))
}

// describeOldNames returns the tables of the commands and flags that the help hides.
func describeOldNames(root *cobra.Command) string {
	var commands []string
	addRow := func(rows *[]string, old, current string) {
		*rows = append(*rows, fmt.Sprintf("| `%s` | `%s` |\n", old, current))
	}
	forEachCommand(root, func(cmd *cobra.Command) {
		if cmd.Hidden {
			addRow(&commands, commandName(cmd), currentName(cmd))
		}
		for _, alias := range cmd.Aliases {
			addRow(&commands, strings.TrimSuffix(commandName(cmd), cmd.Name())+alias, currentName(cmd))
		}
	})
	addRow(&commands, "site NAME --for WHO", "website audience NAME WHO")
	addRow(&commands, "site NAME --from DIR", "website publish NAME DIR")
	addRow(&commands, "site NAME --undo", "website undo NAME")
	slices.Sort(commands)

	var flags []string
	for _, renamed := range renamedFlags {
		for _, name := range renamed.commands {
			addRow(&flags, name+" --"+renamed.old, "--"+renamed.current)
		}
	}
	for _, replaced := range replacedFlags {
		addRow(&flags, replaced.command+" --"+replaced.flag, replaced.replacement)
	}
	slices.Sort(flags)
	return "| Old command | Now |\n|---|---|\n" + strings.Join(commands, "") + "\n| Old flag | Now |\n|---|---|\n" + strings.Join(flags, "") + "\n"
}

// describeCommand returns the Markdown for a command and its subcommands, which share described.
func describeCommand(cmd *cobra.Command, described map[string]string) string {
	text := "### " + cmd.CommandPath() + "\n\n"
	if cmd.Name() == "completion" { // cobra's own texts are long and repeat for each shell
		return text + "Print the completion script for a shell. With `--no-descriptions`, it completes only names.\n\n" +
			"```text\nredhen completion bash|fish|powershell|zsh\n```\n\n"
	}
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		if strings.HasPrefix(paragraph, "  ") {
			text += "```text\n" + strings.ReplaceAll(paragraph[2:], "\n  ", "\n") + "\n```\n\n"
		} else {
			text += wrapLine(quoteFlags(paragraph), "") + "\n"
		}
	}
	if usage := strings.TrimSuffix(cmd.UseLine(), " [flags]"); usage != cmd.CommandPath() { // else the heading says it all
		text += "```text\n" + usage + "\n```\n\n"
	}
	if secret := cmd.Annotations["reads"]; secret != "" {
		text += "Reads from standard input: " + quoteFlags(secret) + ".\n\n"
	}
	text += describeFlags(cmd, described)
	if usageLines(cmd)[0] == cmd.UseLine() {
		text += "```sh\n" + strings.Join(examplesOf(cmd), "\n") + "\n```\n\n"
	}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			text += describeCommand(sub, described)
		}
	}
	return text
}

// describeFlags returns a Markdown list of the command's own flags, without the hidden ones. A flag
// that a related command has too becomes a link: described maps each list item to its first anchor.
func describeFlags(cmd *cobra.Command, described map[string]string) (list string) {
	var links []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		synopsis, usage := describeFlag(f)
		item := wrapLine("* `"+synopsis+"`: "+quoteFlags(usage), "  ")
		if anchor, ok := described[item]; ok {
			links = append(links, "[`--"+f.Name+"`](#"+anchor+")")
			return
		}
		described[item] = strings.ReplaceAll(cmd.CommandPath(), " ", "-")
		list += item
	})
	if len(links) > 0 {
		list += wrapLine("* "+strings.Join(links, ", ")+": as above", "  ")
	}
	if list != "" {
		list += "\n"
	}
	return list
}

// quoteFlags formats the flag names in a help text as code.
func quoteFlags(text string) string {
	return regexp.MustCompile(`--[a-z][a-z0-9-]*`).ReplaceAllString(text, "`$0`")
}

func TestDocs_ShowOnlyValidCommands(t *testing.T) {
	repository := os.DirFS(repositoryRoot)
	checked := 0
	for _, pattern := range []string{"README.md", ".github/*.md", "appliance/docs/*.md", "appliance/docs/*/*.md"} {
		pages, _ := fs.Glob(repository, pattern) // fails only for a malformed pattern
		for _, page := range pages {
			for _, args := range shownCommands(readText(t, repositoryRoot+page)) {
				checked++
				if err := checkCommandLine(args); err != nil {
					t.Errorf("%s: redhen %s: %v", page, strings.Join(args, " "), err)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no page shows a command")
	}
}

func TestCheckCommandLine_FindsMistakes(t *testing.T) {
	for line, want := range map[string]string{
		`redhen --state DIR circle log --limit NUMBER # --no`: "",
		`redhen create --house "a --b" | grep --count x`:      "",
		`redhen --version`:                                 "",
		`redhen status --json >FILE 2>&1`:                  "",
		`redhen nonsense`:                                  "unknown command",
		`sudo redhen account nonsense`:                     "unknown command",
		`redhen invite nonsense`:                           "usage: redhen",
		`redhen houses`:                                    "old name",
		`redhen lock status`:                               "old name",
		`redhen invite --pending`:                          "old flag",
		`redhen backup code --keeper=anna`:                 "old flag",
		`redhen export A B C`:                              "usage: redhen",
		"redhen status \\\n  --nonsense":                   "unknown flag",
		`echo PASSWORD | ./redhen --state DIR found`:       "old name",
		`redhen status && REDHEN_STATE=DIR redhen marry &`: "old name",
	} {
		commands := shownCommands("```text\nredhen ignored\n```\n\n1. Run:\n\n   ```sh\n   " + line + "\n   go build ./cmd/redhen\n   ```\n")
		if len(commands) == 0 || slices.Contains(commands[0], "ignored") {
			t.Fatalf("%s: found the commands %q", line, commands)
		}
		if err := checkCommandLine(commands[len(commands)-1]); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: error %v, want %q", line, err, want)
		}
	}
}

var (
	// shellToken matches a comment, a redirection, a command separator or a word.
	shellToken = regexp.MustCompile(`#.*|\d?[<>]+&? *[^\s|;)]+|[|&;()\n]|(?:"[^"]*"|'[^']*'|[^\s|&;()<>"'])+`)
	// redhenProgram matches the words of a command up to the program name, if that is redhen.
	redhenProgram = regexp.MustCompile(`^((sudo|\w+=\S*|go run) )*(\S*/)?redhen$`)
)

// shownCommands returns the arguments of every redhen command in the sh blocks of a Markdown page.
func shownCommands(page string) (commands [][]string) {
	script := strings.Join(findAll("(?s)```sh\n(.*?)```", page), "\n")
	var words []string
	isRedhen := false
	for _, token := range shellToken.FindAllString(strings.ReplaceAll(script, "\\\n", " ")+"\n", -1) {
		switch {
		case strings.Contains("|&;()\n", token):
			if isRedhen {
				commands = append(commands, words)
			}
			words, isRedhen = nil, false
		case strings.IndexAny(strings.TrimLeft(token, "012"), "#<>") != 0:
			words = append(words, strings.Trim(token, `"'`))
			if !isRedhen && redhenProgram.MatchString(strings.Join(words, " ")) {
				words, isRedhen = nil, true
			}
		}
	}
	return commands
}

// checkCommandLine parses a command line without running it. It accepts invalid values of flags,
// which may be placeholders, and refuses the names that the help hides.
func checkCommandLine(args []string) error {
	cmd, rest, err := newCommandTree().Find(args)
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	setFlag := func(f *pflag.Flag, value string) error {
		cmd.Flags().Set(f.Name, value) // a flag can change how many arguments the command takes
		return nil
	}
	if err := cmd.Flags().ParseAll(rest, setFlag); err != nil {
		return err
	}
	if err := checkCurrentNames(cmd, args); err != nil {
		return err
	}
	if !cmd.Runnable() && cmd.Flags().NArg() > 0 {
		return fmt.Errorf("unknown command %q", cmd.Flags().Arg(0))
	}
	if slices.Contains(args, "--help") {
		return nil
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// checkCurrentNames returns an error if the arguments call cmd by an old name, or have a flag that its
// help does not show.
func checkCurrentNames(cmd *cobra.Command, args []string) error {
	for c := cmd; c != nil; c = c.Parent() {
		if c.Hidden || !slices.Contains(args, c.Name()) && slices.ContainsFunc(args, c.HasAlias) {
			return fmt.Errorf("uses an old name of %q", currentName(cmd))
		}
	}
	for _, arg := range args {
		if arg == "--" {
			break
		}
		arg, _, _ = strings.Cut(arg, "=")
		name, isFlag := strings.CutPrefix(arg, "--")
		if !isFlag || name == "help" {
			continue
		}
		if f := cmd.Flag(name); f == nil || f.Hidden || f.Name != name {
			return fmt.Errorf("%s is an unknown or old flag of %q", arg, commandName(cmd))
		}
	}
	return nil
}
