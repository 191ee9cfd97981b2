package filesui

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/commonmark"
)

func showList(b *pagetest.Browser, content string) pagetest.Response {
	b.T.Helper()
	b.Upload("/files/ada?do=upload", "files", "List.md", content)
	return b.Get("/files/ada/List.md")
}

// tapTask taps the checkbox with the given index, as a browser without scripts does.
func tapTask(b *pagetest.Browser, shown pagetest.Response, index int) pagetest.Response {
	b.T.Helper()
	field := shown.Matches(`role="checkbox"[^>]* name="(\w+)"`)[index]
	id := shown.Matches(`role="checkbox"[^>]* value="([^"]+)"`)[index]
	return b.PostForm("/files/ada/List.md?do=task", "node", shown.Field("node"), field, id)
}

func TestMarkdown_ResolvesLinksWithinTheSpace(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.PostForm("/files/ada?do=mkdir", "folder", "Trip")
	b.Upload("/files/ada/Trip?do=upload", "files", "Plan.MARKDOWN", "# Day 1\n[a](../../../logout) ![b](<my hen.jpg>) ![c](/a.svg) <i>")
	b.Get("/files/ada/Trip/Plan.MARKDOWN").WantHTML(`<h2 id="md-day-1">`, `href="/files/ada/logout"`, `src="/get/ada/Trip/my%20hen.jpg"`, "&lt;i&gt;")
}

func TestMarkdown_FallsBackToPlainText(t *testing.T) {
	for _, content := range []string{strings.Repeat(">", 5000), "# a\n" + strings.Repeat("b", commonmark.MaxDocumentBytes)} {
		_, b := newEnvWithBrowser(t)
		showList(b, content).WantText("@markdown.plain").WantHTML(`<pre class="preview">`).WantNo(`class="markdown"`)
	}
}

func TestTask_ChangesOnlyItsOwnByte(t *testing.T) {
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	for _, content := range []string{
		"- [ ] milk\n- [?] milk\n- [ ] milk",
		"\ufeff- [ ] Käse\r\n  - [?] Käse\n- [ ] Käse\r\n",
		"```\r- [ ] a\r```\r- [ ] a\r\r> 1. [?] a\r",
		"- [ ] Sch\xf6ne Gr\xfc\xdfe\n- [?] \xc4pfel\n",
		utf16("- [ ] a\r\n- [?] b\r\n"),
	} {
		_, b := newEnvWithBrowser(t)
		unchecked := strings.Replace(content, "?", " ", 1)
		shown := tapTask(b, showList(b, unchecked), 1)
		wantContent(b, "/List.md", strings.Replace(content, "?", "x", 1))
		tapTask(b, shown, 1)
		wantContent(b, "/List.md", unchecked)
	}
}

func TestTask_FromStalePage(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	shown := showList(b, "- [ ] eggs\n- [ ] milk\n- [ ] salt\n")
	tapTask(b, shown, 0)
	tapTask(b, shown, 0) // two people have found the eggs
	wantHistory(b, "/List.md", "- [x] eggs\n- [ ] milk\n- [ ] salt\n", "- [ ] eggs\n- [ ] milk\n- [ ] salt\n")

	b.Get("/edit/ada/List.md").Submit(saveButton, "text", "- [ ] tea\n- [x] eggs\n- [ ] milk\n")
	b.PostForm("/files/ada/List.md?do=rename", "name", "Shop.md")
	tapTask(b, shown, 1)
	tapTask(b, shown, 2).WantText("@task.changed")
	wantContent(b, "/Shop.md", "- [ ] tea\n- [x] eggs\n- [x] milk\n")

	b.PostForm("/files/ada/Shop.md?do=remove")
	tapTask(b, shown, 1).WantStatus(http.StatusNotFound)
}

func TestTask_AnswersTheScript(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	shown := showList(b, "- [ ] eggs\n")
	send := func() pagetest.Response {
		form := url.Values{"node": {shown.Field("node")}, "check": {shown.Find("checkbox", "eggs").Attr("value")}}
		return b.Do("POST", "/files/ada/List.md?do=task", strings.NewReader(form.Encode()),
			"Content-Type", "application/x-www-form-urlencoded", "Accept", "text/plain")
	}
	updates := "/live/files/ada/List.md?markdown=" + shown.Field("node")
	tag := b.Fetch(updates).WantHTML(`aria-checked="false"`).Header.Get("ETag")

	w.SpaceStore("ada").InjectError(space.ErrFull)
	send().WantStatus(http.StatusInsufficientStorage).WantText("@problem.full.what")
	w.SpaceStore("ada").InjectError(nil)
	b.Fetch(updates, "If-None-Match", tag).WantStatus(http.StatusNotModified)

	send().WantStatus(http.StatusNoContent)
	b.Fetch(updates, "If-None-Match", tag).WantHTML(`aria-checked="true"`)
}

func TestMarkdown_UpdatesFollowTheFile(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	shown := showList(b, "- [ ] eggs\n")
	updates := shown.Matches(`class="markdown" data-live="([^"]*)"`)[0]
	tag := ""
	poll := func(url string) pagetest.Response {
		response := b.Fetch(url, "Accept", "text/html", "If-None-Match", tag)
		tag = response.Header.Get("ETag")
		return response
	}
	poll(updates).WantStatus(http.StatusOK)
	b.PostForm("/files/ada/List.md?do=rename", "name", "Shop.md")
	poll(updates).WantHTML(`action="/files/ada/Shop.md?do=task"`)
	tapTask(b, shown, 0)
	poll(updates).WantHTML(`aria-checked="true"`)
	b.PostForm("/files/ada/Shop.md?do=rename", "name", "Shop.txt")
	poll(updates).WantHTML(`action="/files/ada/Shop.txt?do=task"`)
	b.PostForm("/files/ada/Shop.txt?do=remove")
	poll(updates).WantStatus(http.StatusSeeOther)
	poll(strings.Replace(updates, "/ada/", "/gone/", 1)).WantStatus(http.StatusSeeOther)
}
