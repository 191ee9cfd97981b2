package dav

import (
	"strings"
	"testing"
)

// TestOneOfTwoNamesThatCountAsTheSame: what is answered as stored is found under its
// name; the second name is refused, whoever asks how, and touches the first one never.
func TestOneOfTwoNamesThatCountAsTheSame(t *testing.T) {
	for names, level := range map[[2]string]uint64{
		{"README", "readme"}: 2, {"Été", "été"}: 2, {"Straße", "STRASSE"}: 2, {"Masse", "Maße"}: 2, {"ﬁle", "File"}: 2,
		{"readme", "README"}: 1, {"ilik", "ılık"}: 1, {"İstanbul", "istanbul"}: 1,
	} {
		d := openDoor(t)
		d.store.Level = level
		first, second := "/"+escapePath(names[0]), "/"+escapePath(names[1])
		d.want(201, "PUT", first, "one")
		d.want(201, "PUT", "/x", "two")
		if a := d.want(409, "PUT", second, "two"); !strings.Contains(a.body, names[0]) {
			t.Errorf("got %q, want the name that is taken", a.body)
		}
		d.want(409, "MKCOL", second, "")
		d.want(409, "LOCK", second, lockBody)
		d.want(409, "COPY", "/x", "", "Destination: "+d.url+second)
		d.want(409, "MOVE", "/x", "", "Destination: "+d.url+second, "Overwrite: T")
		d.want(409, "COPY", first, "", "Destination: "+d.url+second)
		for _, method := range []string{"GET", "HEAD", "PROPFIND", "DELETE"} {
			d.want(404, method, second, "")
		}
		d.wantBody(first, "one")
		d.want(201, "MOVE", first, "", "Destination: "+d.url+second)
		d.wantBody(second, "one")
		d.want(404, "GET", first, "")
	}
}

func TestNamesThatAreTwo(t *testing.T) {
	for names, level := range map[[2]string]uint64{{"ilik", "ılık"}: 2, {"İstanbul", "istanbul"}: 2, {"Masse", "Maße"}: 1} {
		d := openDoor(t)
		d.store.Level = level
		for _, name := range names {
			d.want(201, "PUT", "/"+escapePath(name), name)
		}
		for _, name := range names {
			d.wantBody("/"+escapePath(name), name)
		}
	}
}

// TestADecomposedNameIsTheSameName: Macs take accents apart.
func TestADecomposedNameIsTheSameName(t *testing.T) {
	d := openDoor(t)
	apart, whole := "/"+escapePath("e\u0301te\u0301"), "/"+escapePath("\u00e9t\u00e9")
	d.want(201, "MKCOL", apart, "")
	d.want(405, "MKCOL", whole, "")
	d.want(201, "PUT", apart+"/a", "one")
	d.want(204, "PUT", whole+"/a", "two")
	d.wantBody(apart+"/a", "two")
	d.want(207, "PROPFIND", apart, "", "Depth: 1")
	d.want(204, "DELETE", apart, "")
	d.want(404, "GET", whole+"/a", "")
}

func TestAFolderIsRenamedByCaseOnly(t *testing.T) {
	d := openDoor(t)
	d.want(201, "MKCOL", "/Photos", "")
	if a := d.want(409, "PUT", "/photos/2026/a", "one"); !strings.Contains(a.body, "“Photos”") {
		t.Errorf("got %q, want the folder that is there", a.body)
	}
	d.want(404, "DELETE", "/photos/a", "")
	d.want(201, "PUT", "/Photos/a", "one")
	d.want(201, "MOVE", "/Photos", "", "Destination: "+d.url+"/photos")
	d.wantBody("/photos/a", "one")
}
