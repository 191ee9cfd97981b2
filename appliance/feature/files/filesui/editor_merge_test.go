package filesui

import (
	"slices"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

// wantHistory checks the contents of all versions of a file, newest first.
func wantHistory(b *pagetest.Browser, path string, want ...string) {
	b.T.Helper()
	var got []string
	for _, url := range b.Get("/files/ada" + path).Matches(`<li><a href="(/get/[^"]*\?version=[^"]*)"`) {
		got = append(got, b.Fetch(url).Body)
	}
	if !slices.Equal(got, want) {
		b.T.Errorf("the versions of %s are %q, want %q", path, got, want)
	}
}

func TestEditor_MergesAdjacentLines(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	editor := openEditor(b, "a.txt", "\ufeffeggs\r\nmilk\r\n")
	editor.Submit(saveButton, "text", "hens\nmilk\n").WantNo("@edit.merged")
	for range 2 { // the response to the first attempt was lost
		editor.Submit(saveButton, "text", "eggs\ncows\n").WantText("@edit.saved|name=a.txt", "@edit.merged")
		wantHistory(b, "/a.txt", "\ufeffhens\r\ncows\r\n", "\ufeffeggs\r\ncows\r\n", "\ufeffhens\r\nmilk\r\n", "\ufeffeggs\r\nmilk\r\n")
	}
	editor.Submit(saveButton, "text", "ducks\nmilk\n").WantText("@edit.conflict|name=a.txt", "ducks")
	wantContent(b, "/a.txt", "\ufeffhens\r\ncows\r\n")
}

func TestEditor_CompletesInterruptedMerge(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	editor := openEditor(b, "a.txt", "eggs\nmilk")
	editor.Submit(saveButton, "text", "hens\nmilk")
	b.Upload("/files/ada/a.txt?do=version", "files", "a.txt", "eggs\ncows") // the first write of a merge
	editor.Submit(saveButton, "text", "eggs\ncows").WantText("@edit.merged")
	wantHistory(b, "/a.txt", "hens\ncows", "eggs\ncows", "hens\nmilk", "eggs\nmilk")
}

func TestEditor_KeepsBothIfTheOtherVersionCannotHoldTheText(t *testing.T) {
	for _, other := range []string{"Sch\xf6ne Gr\xfc\xdfe\nmilk", "eggs\nmilk\n\x00"} {
		_, b := newEnvWithBrowser(t)
		editor := openEditor(b, "a.txt", "eggs\nmilk")
		b.Upload("/files/ada/a.txt?do=version", "files", "a.txt", other)
		editor.Submit(saveButton, "text", "eggs\n🥛").WantText("@edit.conflict|name=a.txt", "🥛")
		wantContent(b, "/a.txt", other)
	}
}
