package dav

import (
	"regexp"
	"testing"
)

func TestFolderETag_ChangesWithAnyDescendant(t *testing.T) {
	d := newTestServer(t)
	tag := func(path string) string {
		a := d.expectStatus(207, "PROPFIND", path, `<propfind xmlns="DAV:"><prop><getetag/></prop></propfind>`, "Depth: 0")
		m := regexp.MustCompile(`getetag>("[0-9a-f]+")<`).FindStringSubmatch(a.Body)
		if m == nil {
			t.Fatalf("%s has none: %s", path, a.Body)
		}
		return m[1]
	}
	for _, dir := range []string{"/a", "/a/b", "/c"} {
		d.expectStatus(201, "MKCOL", dir, "")
	}
	top, a, c := tag("/"), tag("/a/"), tag("/c/")
	d.expectStatus(201, "PUT", "/a/b/f", "x")
	if tag("/") == top {
		t.Error("the top folder has the ETag that it had")
	}
	d.expectStatus(412, "DELETE", "/a/", "", "If-Match: "+a)
	d.expectStatus(204, "DELETE", "/c/", "", "If-Match: "+c)
}
