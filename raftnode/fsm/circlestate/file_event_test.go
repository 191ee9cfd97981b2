package circlestate

import (
	"path"
	"slices"
	"strings"
	"testing"
)

func FuzzRoomMadeFitsARow(f *testing.F) {
	f.Add("IMG_0001.jpg", uint16(1000))
	f.Add(strings.Repeat("x", 255), uint16(20))
	f.Add("a\n\xff", uint16(2))
	f.Add("films/2019/hen.mkv", uint16(50))
	f.Add(strings.Repeat("deep/", 300)+"f", uint16(2))
	f.Fuzz(func(t *testing.T, name string, n uint16) {
		if slices.Contains(strings.Split(name, "/"), "") {
			return
		}
		e := FileEvent{Kind: TrashPurgedEarly, OwnerID: "00000000000000aa", FileNames: slices.Repeat([]string{name}, int(n))}.ToEvent()
		if len(name) > maxTextLen {
			name = path.Base(name)
		}
		r, _ := e.AsFileEvent()
		if err := e.check(); err != nil || len(r.FileNames)+r.OmittedCount != int(n) || slices.ContainsFunc(r.FileNames, func(s string) bool { return s != name }) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
