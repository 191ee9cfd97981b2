package dav

import (
	"regexp"
	"testing"
)

func TestAFoldersETagChangesWithAnythingBelow(t *testing.T) {
	d := openDoor(t)
	tag := func(path string) string {
		a := d.want(207, "PROPFIND", path, `<propfind xmlns="DAV:"><prop><getetag/></prop></propfind>`, "Depth: 0")
		m := regexp.MustCompile(`getetag>("[0-9a-f]+")<`).FindStringSubmatch(a.body)
		if m == nil {
			t.Fatalf("%s has none: %s", path, a.body)
		}
		return m[1]
	}
	for _, dir := range []string{"/a", "/a/b", "/c"} {
		d.want(201, "MKCOL", dir, "")
	}
	top, a, c := tag("/"), tag("/a/"), tag("/c/")
	d.want(201, "PUT", "/a/b/f", "x")
	if tag("/") == top {
		t.Error("the top folder has the ETag that it had")
	}
	d.want(412, "DELETE", "/a/", "", "If-Match: "+a)
	d.want(204, "DELETE", "/c/", "", "If-Match: "+c)
}
