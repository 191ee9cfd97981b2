package boxproc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// ProgramEnvVar is the environment variable that holds the path of redhen in end-to-end tests.
const ProgramEnvVar = "REDHEN_TEST_PROGRAM"

// Build builds redhen into dir, with flags for go build, and returns its path.
func Build(dir string, flags ...string) (string, error) {
	path := filepath.Join(dir, "redhen")
	args := append([]string{"build", "-o", path}, flags...)
	if out, err := exec.Command("go", append(args, "redhen/cmd/redhen")...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build redhen: %w\n%s", err, out)
	}
	return path, nil
}

// RunTestsWithRedhenBinary runs tests with [ProgramEnvVar] set, and returns their exit code. It builds
// redhen unless the variable is already set.
func RunTestsWithRedhenBinary(tests func() int) int {
	if os.Getenv(ProgramEnvVar) != "" {
		return tests()
	}
	dir, err := os.MkdirTemp("", "redhen-program-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	path, err := Build(dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	os.Setenv(ProgramEnvVar, path)
	return tests()
}
