package album

import (
	"slices"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// folderNamesFor returns the folder names that albums with these titles get for the user "ada".
func folderNamesFor(titles ...string) (names []string) {
	var list []Album
	for i, title := range titles {
		list = append(list, Album{ID: ident.ShardID(i+1) << 48, Title: title})
	}
	assignFolderNames(list, "ada")
	for _, a := range list {
		names = append(names, a.FolderName)
	}
	return names
}

func TestAssignFolderNames_UniqueAndPortable(t *testing.T) {
	got := folderNamesFor("Straße", "STRASSE", "Ada", "a/b: c?", "..", "con", ".hidden.", "Straße (0002)", "album.0123456789abcdef")
	want := []string{"Straße", "STRASSE (0002)", "Ada (0003)", "a-b- c-", "_", "_con", "hidden", "Straße (0002) (0008)", "_album.0123456789abcdef"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzFolder(f *testing.F) {
	for _, title := range []string{"", "e\u0301", "a\u202eb", "\xff", strings.Repeat("ä", 200), "x. . "} {
		f.Add(title)
	}
	f.Fuzz(func(t *testing.T, title string) {
		names := folderNamesFor(title, title)
		for _, name := range names {
			if clean, err := space.Clean(name); err != nil || clean != "/"+name || names[0] == names[1] || strings.Trim(name, ". ") != name {
				t.Errorf("%q becomes %q: %v", title, names, err)
			}
		}
	})
}
