//go:build e2e && night

package clients

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/testtier"
)

// TestRcloneCrypt_ManualRecipeWorks runs the commands of the manual's page on private folders.
func TestRcloneCrypt_ManualRecipeWorks(t *testing.T) {
	const secret, maxNameBytes = "last-will", 143
	program, c, home := testtier.RequireTool(t, "rclone"), newCircle(t, 1), t.TempDir()
	rclone := func(args ...string) (string, error) {
		return runProgram(t, home, "", program, append(args, "--config", "rclone.conf", "--retries", "1")...)
	}
	must := func(out string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err, out)
		}
		return out
	}
	documents := filepath.Join(home, "Documents")
	must("", os.Mkdir(documents, 0o700))
	for _, name := range []string{secret, strings.Repeat("n", maxNameBytes)} {
		must("", os.WriteFile(filepath.Join(documents, name), []byte(secret), 0o600))
	}
	manual, err := os.ReadFile("../../../../appliance/docs/operator/private-folder.md")
	values := strings.NewReplacer("BOX_URL", c.boxes[0].URL(), "LOGIN", testUser, "APP_PASSWORD", c.appPassword)
	for line := range strings.Lines(must(string(manual), err)) {
		if args, ok := strings.CutPrefix(line, "rclone "); ok {
			must(rclone(strings.Fields(values.Replace(args))...))
		}
	}
	if diff := cmp.Diff(hashLocalTree(t, documents), hashLocalTree(t, filepath.Join(home, "Restored"))); diff != "" {
		t.Errorf("restored files (-want +got):\n%s", diff)
	}
	stored := must(rclone("ls", "box:Private")) + must(rclone("cat", "box:Private"))
	if strings.Contains(stored, secret) || strings.Count(stored, "RCLONE\x00\x00") != 2 { // the header of an encrypted file
		t.Errorf("the box stores %q, want two encrypted files", stored)
	}
	if _, err := rclone("copyto", "Documents/"+secret, "private:"+strings.Repeat("n", maxNameBytes+1)); err == nil {
		t.Error("the box accepted a longer name than the manual allows")
	}
}
