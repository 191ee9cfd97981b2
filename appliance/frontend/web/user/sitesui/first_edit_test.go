//go:build !race || long

package sitesui_test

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
}
