package composeupload

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"redhen/appliance/feature/services/compose"
	"redhen/provision/testtier/testkit"
)

func TestLocal_SendsTheNameOfItsFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "Mein Büro")
	testkit.Must(t, os.CopyFS(dir, fstest.MapFS{"compose.yaml": {Data: []byte("services: {app: {image: app}}")}}))
	t.Chdir(dir)
	local := &Local{Root: testkit.Value(os.OpenRoot("."))}
	defer local.Root.Close()
	local.Load(compose.Options{})
	var archive bytes.Buffer
	testkit.Must(t, local.WriteProject(&archive))

	u := testkit.Value(New(t.TempDir(), func(int64) bool { return true }))
	defer u.Close()
	testkit.Must(t, u.Add(t.Context(), "", &archive))
	if u.Folder != "Mein Büro" {
		t.Errorf("the folder is %q", u.Folder)
	}
}
