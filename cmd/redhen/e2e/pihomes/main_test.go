//go:build night

package pihomes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"redhen/cmd/redhen/e2e/homenet"
	"redhen/images/build"
	"redhen/images/layout"
	"redhen/provision/testtier/testkit"
)

const (
	moduleDir = "../../../.."
	// logDir holds the logs and screenshots of the last run.
	logDir = moduleDir + "/out/pihomes"
	// builtImagePath is where the image that the test has built stays for later runs.
	builtImagePath = logDir + ".img"
	// imageEnv is the environment variable that holds the path of the Raspberry Pi image.
	imageEnv = "REDHEN_PI_IMAGE"
)

// TestMain builds the image before the tests enter their namespaces, because the build may have to
// download packages.
func TestMain(m *testing.M) {
	if os.Getenv(imageEnv) == "" {
		if err := buildImage(context.Background(), builtImagePath); err != nil {
			fmt.Fprintln(os.Stderr, "build the Raspberry Pi image:", err)
			os.Exit(1)
		}
		os.Setenv(imageEnv, builtImagePath)
	}
	os.Exit(homenet.RunTestsInNamespaces(m.Run))
}

// buildImage builds the image as "make image" does, without the other files of a release.
func buildImage(ctx context.Context, path string) error {
	dir, err := os.MkdirTemp("", "redhen-pihomes-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c := build.Config{Board: layout.ARM64, ModuleDir: moduleDir, OutputDir: dir}
	tree, root := filepath.Join(dir, "tree"), filepath.Join(dir, "root")
	if err := build.CreateRootTree(ctx, c, tree); err != nil {
		return err
	}
	if err := build.PackRootFS(ctx, c, tree, root); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return build.WriteImage(ctx, c, root, path)
}

// must ends the test if err is not nil.
var must = testkit.Must

// saveLog writes a file to logDir.
func saveLog(t *testing.T, name string, content []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(logDir, name), content, 0o644); err != nil {
		t.Error(err)
	}
}
