package install

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The test runs the file's command with a program that prints its arguments.
func TestCloudInit_RunsOnlyTheExpectedProgram(t *testing.T) {
	for _, tool := range []string{"curl", "sha256sum"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	t.Setenv("TMPDIR", t.TempDir())
	program, path := []byte("#!/bin/sh\nprintf '<%s>' \"$@\"\n"), filepath.Join(t.TempDir(), "it's-$HOME")
	if err := os.WriteFile(path, program, 0o600); err != nil {
		t.Fatal(err)
	}
	for sum, wantRun := range map[[32]byte]bool{sha256.Sum256(program): true, sha256.Sum256(nil): false} {
		text, err := CloudInit{ProgramURL: "file://" + path, SHA256: fmt.Sprintf("%x", sum), Flags: []string{"--join=a #$b"}}.Render()
		var config cloudConfig
		if err != nil || !strings.HasPrefix(text, "#cloud-config\n") || yaml.Unmarshal([]byte(text), &config) != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		out, err := exec.Command(config.Commands[0][0], config.Commands[0][1:]...).CombinedOutput()
		if ran := strings.Contains(string(out), "<install><--relay><--join=a #$b>"); ran != wantRun || (err == nil) != wantRun {
			t.Errorf("with a matching checksum %t: %v: %s", wantRun, err, out)
		}
	}
}
