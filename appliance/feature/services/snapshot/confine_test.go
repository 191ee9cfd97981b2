package snapshot

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

func TestConfineLinks_ChangesOnlyLinksThatLeadAMountOut(t *testing.T) {
	type links = map[string]string
	for name, tc := range map[string]struct {
		subpath        string
		links, changed links
	}{
		"inside":           {"a", links{"d/a": "x/../b", "d/b": "c", "d/unused": "/etc"}, nil},
		"absolute":         {"x/a", links{"d/x/a": "/etc"}, links{"d/x/a": "../etc"}},
		"root":             {"a", links{"d/a": "/"}, links{"d/a": "."}},
		"upwards":          {"a", links{"d/a": "../../../other"}, links{"d/a": "other"}},
		"above the mount":  {"a/b", links{"d/a": "/home", "d/home/b": "../.."}, links{"d/a": "home", "d/home/b": ".."}},
		"chain":            {"a", links{"d/a": "b", "d/b": "/etc"}, links{"d/b": "etc"}},
		"up after a link":  {"a", links{"d/a": "x/y/up/../etc", "d/x/y/up": "../.."}, links{"d/a": "etc"}},
		"loop":             {"a", links{"d/a": "/b", "d/b": "/a"}, links{"d/a": "a", "d/b": "a"}},
		"folder is a link": {"", links{"d": "/etc"}, links{"d": "d"}},
	} {
		edit := &Edit{entries: map[string]entry{}}
		for path, target := range tc.links {
			edit.entries[path] = entry{path: path, target: target, kind: unix.S_IFLNK}
		}
		edit.ConfineLinks("d", tc.subpath)
		got, want := links{}, maps.Clone(tc.links)
		for path, e := range edit.entries {
			got[path] = e.target
		}
		maps.Copy(want, tc.changed)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
