package filesui

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/files/space"
)

func TestFindConflicts(t *testing.T) {
	const suffix = " (kept at Oak (old), 12 Nov)"
	want := map[string][]string{
		"list.txt":   {"list.txt", "list" + suffix + ".txt", "list (kept, 1 Jan, 2).txt"},
		"README":     {"README", "README" + suffix},
		"a.tar.gz":   {"a.tar.gz", "a.tar" + suffix + ".gz"},
		"deleted.md": {"deleted" + suffix + ".md", "deleted (kept at Mill, 3 May).md"},
	}
	entries := []space.Info{
		{Name: "resolved" + suffix + ".txt"},
		{Name: "hens.txt"}, {Name: "hens (kept indoors).txt"},
		{Name: "IMG_1.jpg"}, {Name: "IMG_1" + suffix + ".jpg"},
		{Name: "Taxes", IsDir: true}, {Name: "Taxes" + suffix},
	}
	for _, names := range want {
		for _, name := range names {
			entries = append(entries, space.Info{Name: name})
		}
	}
	got := map[string][]string{}
	for name, files := range findConflicts(pointersTo(entries)) {
		for _, file := range files {
			got[name] = append(got[name], file.Name)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("conflicts (-want +got):\n%s", diff)
	}
}
