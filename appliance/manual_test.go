//go:build !race

package appliance_test

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/images/layout"
	"redhen/provision/statedir"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// tableRows returns the cells, row by row, of all Markdown tables in text whose first column has
// the given heading.
func tableRows(text, heading string) (rows [][]string) {
	for block := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(block, "| "+heading+" |") {
			for _, line := range strings.Split(strings.TrimSpace(block), "\n")[2:] {
				rows = append(rows, strings.Split(strings.Trim(line, "| "), " | "))
			}
		}
	}
	return rows
}

// tableNames returns the sorted names, without backquotes, in the first column of all Markdown
// tables in text whose first column has the given heading.
func tableNames(text, heading string) (names []string) {
	for _, row := range tableRows(text, heading) {
		names = append(names, strings.Split(strings.ReplaceAll(row[0], "`", ""), ", ")...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func TestManual_FilesListsStateDirectory(t *testing.T) {
	_, page, _ := strings.Cut(readFile(t, "docs/reference/files.md"), "\n## Contents of the state directory") // not a message
	page, _, _ = strings.Cut(page, "\n## ")
	circle, machine, _ := strings.Cut(page, "\n### Files that survive a reset") // not a message
	for scope, section := range map[statedir.ResetScope]string{statedir.ScopeCircle: circle, statedir.ScopeMachine: machine} {
		var want []string
		for _, k := range statedir.FileKinds() {
			if k.ResetScope == scope {
				want = append(want, k.PathPattern)
			}
		}
		slices.Sort(want)
		if diff := cmp.Diff(want, tableNames(section, "path")); diff != "" {
			t.Errorf("files of scope %d (-statedir.Kinds +files.md):\n%s", scope, diff)
		}
	}
}

func TestManual_FilesHasPathsAndPartitions(t *testing.T) {
	page, loader := readFile(t, "docs/reference/files.md"), newConstantLoader()
	want := []string{
		fmt.Sprintf("| %d | %d MiB |", layout.BootPartitionNumber, layout.BootPartitionSize>>20),
		fmt.Sprintf("| %d | %d MiB |", layout.RootAPartitionNumber, layout.RootPartitionSize>>20),
		fmt.Sprintf("| %d | %d MiB |", layout.RootBPartitionNumber, layout.RootPartitionSize>>20),
		"`" + layout.BootDir + "`", "`" + layout.StateDir + "`", "`" + layout.DataDiskMountDir + "`",
	}
	for name := range strings.FieldsSeq("BinaryPath SystemdUnitPath debianUnitPath SysusersPath SettingsPath StateDir RelayUnitPath RelaySettingsPath RelayStateDir") {
		want = append(want, "`"+constant.StringVal(loader.lookup(t, "cmd/redhen/install."+name))+"`")
	}
	for _, text := range want {
		if !strings.Contains(page, text) {
			t.Errorf("files.md lacks %s", text)
		}
	}
}

func TestManual_CompatibilityListsFormatLevels(t *testing.T) {
	rows := tableRows(readFile(t, "docs/reference/compatibility.md"), "level")
	if len(rows) != layout.FormatLevel {
		t.Errorf("compatibility.md lists %d format levels, want %d", len(rows), layout.FormatLevel)
	}
}

func TestManual_SettingsListsEnvironment(t *testing.T) {
	// The standard library reads these variables on redhen's behalf.
	want := strings.Fields("HOME HTTP_PROXY HTTPS_PROXY NO_PROXY PATH SSL_CERT_DIR SSL_CERT_FILE TMPDIR TZ")
	defaults, _ := filepath.Glob(moduleRoot + "/cmd/redhen/install/files/*.default") // the pattern is valid
	for _, name := range defaults {
		for _, m := range regexp.MustCompile(`(?m)^(\w+)=`).FindAllStringSubmatch(readFile(t, name), -1) {
			want = append(want, m[1])
		}
	}
	testCode := regexp.MustCompile(`_test\.go$|test/|/testtier/|/e2e/|/boxproc/`)
	forEachGoFile(t, func(_, file string, f *ast.File) {
		if !testCode.MatchString(file) {
			want = append(want, environmentVariables(f)...)
		}
	})
	slices.Sort(want)
	got := tableNames(readFile(t, "docs/reference/settings.md"), "variable")
	if diff := cmp.Diff(slices.Compact(want), got); diff != "" {
		t.Errorf("environment variables (-code +settings.md):\n%s", diff)
	}
}

// environmentVariables returns the arguments of the calls to os.Getenv and os.LookupEnv in f.
func environmentVariables(f *ast.File) (names []string) {
	for n := range ast.Preorder(f) {
		call, ok := n.(*ast.CallExpr)
		if !ok || !slices.Contains([]string{"os.Getenv", "os.LookupEnv"}, types.ExprString(call.Fun)) {
			continue
		}
		name := types.ExprString(call.Args[0])
		if unquoted, err := strconv.Unquote(name); err == nil {
			name = unquoted
		}
		names = append(names, name)
	}
	return names
}
