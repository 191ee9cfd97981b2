package dav

import (
	"testing"
)

// TestNames_EquivalentNameIsRejected checks pairs of file names that differ in spelling but count
// as the same name within a space. Once a file has the first name, every WebDAV method must reject
// the second name and must never affect the file through it. Otherwise a file that was reported as
// stored might not be found under its name.
func TestNames_EquivalentNameIsRejected(t *testing.T) {
	for names, level := range map[[2]string]uint64{
		{"README", "readme"}: 2, {"Été", "été"}: 2, {"Straße", "STRASSE"}: 2, {"Masse", "Maße"}: 2, {"ﬁle", "File"}: 2,
		{"readme", "README"}: 1, {"ilik", "ılık"}: 1, {"İstanbul", "istanbul"}: 1,
	} {
		d := newTestServer(t)
		d.store.FormatLevel = level
		first, second := "/"+escapePath(names[0]), "/"+escapePath(names[1])
		d.expectStatus(201, "PUT", first, "one")
		d.expectStatus(201, "PUT", "/x", "two")
		d.expectStatus(409, "PUT", second, "two").WantHTML(names[0])
		d.expectStatus(409, "MKCOL", second, "")
		d.expectStatus(409, "LOCK", second, lockBody)
		d.expectStatus(409, "COPY", "/x", "", "Destination: "+d.url+second)
		d.expectStatus(409, "MOVE", "/x", "", "Destination: "+d.url+second, "Overwrite: T")
		d.expectStatus(409, "COPY", first, "", "Destination: "+d.url+second)
		for _, method := range []string{"GET", "HEAD", "PROPFIND", "DELETE"} {
			d.expectStatus(404, method, second, "")
		}
		d.expectBody(first, "one")
		d.expectStatus(201, "MOVE", first, "", "Destination: "+d.url+second)
		d.expectBody(second, "one")
		d.expectStatus(404, "GET", first, "")
	}
}

func TestNames_DistinctNamesCoexist(t *testing.T) {
	for names, level := range map[[2]string]uint64{{"ilik", "ılık"}: 2, {"İstanbul", "istanbul"}: 2, {"Masse", "Maße"}: 1} {
		d := newTestServer(t)
		d.store.FormatLevel = level
		for _, name := range names {
			d.expectStatus(201, "PUT", "/"+escapePath(name), name)
		}
		for _, name := range names {
			d.expectBody("/"+escapePath(name), name)
		}
	}
}

// TestNames_DecomposedEqualsPrecomposed checks that decomposed and precomposed names are the same
// name. macOS sends accented letters in decomposed form.
func TestNames_DecomposedEqualsPrecomposed(t *testing.T) {
	d := newTestServer(t)
	decomposed, precomposed := "/"+escapePath("e\u0301te\u0301"), "/"+escapePath("\u00e9t\u00e9")
	d.expectStatus(201, "MKCOL", decomposed, "")
	d.expectStatus(405, "MKCOL", precomposed, "")
	d.expectStatus(201, "PUT", decomposed+"/a", "one")
	d.expectStatus(204, "PUT", precomposed+"/a", "two")
	d.expectBody(decomposed+"/a", "two")
	d.expectStatus(207, "PROPFIND", decomposed, "", "Depth: 1")
	d.expectStatus(204, "DELETE", decomposed, "")
	d.expectStatus(404, "GET", precomposed+"/a", "")
}

func TestMove_RenamesFolderByCaseOnly(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/Photos", "")
	d.expectStatus(409, "PUT", "/photos/2026/a", "one").WantHTML("“Photos”")
	d.expectStatus(404, "DELETE", "/photos/a", "")
	d.expectStatus(201, "PUT", "/Photos/a", "one")
	d.expectStatus(201, "MOVE", "/Photos", "", "Destination: "+d.url+"/photos")
	d.expectBody("/photos/a", "one")
}
