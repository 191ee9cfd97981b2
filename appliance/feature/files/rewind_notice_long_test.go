//go:build long

package files_test

import (
	"fmt"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
)

func TestRewind_NoticeInSmallSpace(t *testing.T) {
	for _, tt := range []struct {
		name           string
		files, deleted int
		isNoticed      bool // before the trash is emptied
	}{
		{"a large share", 30, 20, true},
		{"a small share", 90, 20, false},
		{"all of a few files", 19, 19, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withRewindBox(t, nil, func(t *testing.T, box *appliancetest.Box, files appliancetest.RewindFiles) {
				path := func(i int) string { return fmt.Sprintf("/Work/Taxes %d/doc%d.txt", i%2, i) }
				for i := range tt.files {
					files.MustPut(path(i), "original")
				}
				original, browser := files.Sizes(), box.LoggedInBrowser("zoe")
				wantNotice := func(when string, want bool) {
					time.Sleep(10 * time.Second)
					if got := browser.Get("/").HasText("@rewind.notice"); got != want {
						t.Errorf("%s: the notice is shown: %v, want %v", when, got, want)
					}
				}
				wantNotice("uploaded", false)
				for i := range tt.deleted {
					_, err := files.Remove(t.Context(), path(i), space.WriteOptions{})
					must(t, err)
				}
				wantNotice("removed", tt.isNoticed)
				trash := browser.Get("/removed/zoe/all").Submit("@delete-permanently.button")
				wantNotice("emptied", tt.deleted >= 20)

				browser.Get("/storage").WantText("@retained.rewind").WantHTML(`href="/rewind/zoe`)
				browser.Get("/removed/zoe/hidden").WantText("@retained.rewind")
				trash.WantText(fmt.Sprint("@removed.hidden|n=", tt.deleted)).WantNo("@removed.empty")
				choice := trash.Click("@rewind.title").WantHTML("· <bdi>Work</bdi>")
				choice.Click("@rewind.burst").Submit("@rewind.title").WantText(fmt.Sprint("@rewind.done.count|count=", tt.deleted))
				files.WantSizes("after the rewind", original)
				wantNotice("rewound", false)
			})
		})
	}
}
