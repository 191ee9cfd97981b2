//go:build !race || long

package websites_test

import (
	"fmt"
	"time"
)

// checkFirstSaveCopiesNothing checks that the first save in a large site takes little longer
// than the second save, because the files were copied while the editor was open.
func checkFirstSaveCopiesNothing(c testEnv) {
	const editURL, maxExtraTime = "/site/large/edit?file=index.md", 200 * time.Millisecond
	files := []string{"index.md", "published"}
	for i := range 70 {
		files = append(files, fmt.Sprintf("a/b/%d.txt", i), "text")
	}
	c.ada.PostMultipart("/sites/drop", "key", "large", "files=Large.zip", makeZip(files...)).WantText("@sites.made")
	timeSave := func(text string) time.Duration {
		base := c.ada.Get(editURL).Field("base")
		time.Sleep(2 * time.Second)
		began := time.Now()
		c.ada.PostMultipart(editURL, "base", base, "text", text).WantText("@count.change|n=There are unpublished")
		return time.Since(began)
	}
	if first, second := timeSave("first"), timeSave("second"); first > second+maxExtraTime {
		c.t.Errorf("the first save took %v, and the second %v", first, second)
	}
	// A save right after opening the editor creates a partial draft, which no page may show as it is.
	for path, want := range map[string]string{"/~large/=draft/a/b/69.txt": "text", "/site/large/pages": "69.txt"} {
		c.ada.PostForm("/site/large", "what", "discard")
		c.ada.PostMultipart(editURL, "base", c.ada.Get(editURL).Field("base"), "text", "at once").WantText("@count.change|n=There are unpublished")
		c.ada.Get(path).WantStatus(200).WantText(want)
		c.ada.Get("/~large/=draft/").WantText("at once")
	}
}
