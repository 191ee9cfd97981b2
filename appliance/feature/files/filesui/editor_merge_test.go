package filesui

import (
	"slices"
	"strings"
	"testing"

	"redhen/appliance/files/space"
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
		// No version may lack the first edit, because each was the current one for a moment.
		wantHistory(b, "/a.txt", "\ufeffhens\r\ncows\r\n", "\ufeffhens\r\nmilk\r\n", "\ufeffeggs\r\nmilk\r\n")
	}
	editor.Submit(saveButton, "text", "ducks\nmilk\n").WantText("@edit.conflict|name=a.txt", "ducks")
	wantContent(b, "/a.txt", "\ufeffhens\r\ncows\r\n")
}

func TestEditor_FailedMergeKeepsTheOtherEdit(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	editor := openEditor(b, "a.txt", "eggs\nmilk\n")
	editor.Submit(saveButton, "text", "hens\nmilk\n")
	w.SpaceStore("ada").InjectError(space.ErrFull)
	editor.Submit(saveButton, "text", "eggs\ncows\n").WantText("@problem.full.what")
	wantContent(b, "/a.txt", "hens\nmilk\n")

	w.SpaceStore("ada").InjectError(nil)
	editor.Submit(saveButton, "text", "eggs\ncows\nsalt\n", "attempts", `["eggs\ncows\n"]`).WantText("@edit.merged")
	wantHistory(b, "/a.txt", "hens\ncows\nsalt\n", "hens\nmilk\n", "eggs\nmilk\n")
}

func TestEditor_CorrectsTextAfterLostResponse(t *testing.T) {
	const (
		base      = "eggs\ntea\n"
		typo      = "eggs\ntea\nmlik\n"
		corrected = "eggs\ntea\nmilk\n"
		attempt   = `["eggs\ntea\nmlik\n"]`
	)
	for name, test := range map[string]struct {
		saved                []string // in this order, and each from the base
		attempts, text, want string
	}{
		"saved":             {[]string{typo}, attempt, corrected, corrected},
		"undone":            {[]string{typo}, attempt, base, base},
		"merged":            {[]string{"hens\ntea\n", typo}, attempt, corrected, "hens\ntea\nmilk\n"},
		"changed later":     {[]string{typo, "hens\ntea\n"}, attempt, corrected, "hens\ntea\nmilk\n"},
		"never saved":       {[]string{"hens\ntea\n"}, attempt, typo, "hens\ntea\nmlik\n"},
		"older one saved":   {[]string{typo}, `["eggs\ntea\n", "eggs\ntea\nmlik\n"]`, corrected, corrected},
		"invalid attempts":  {[]string{"hens\ntea\n"}, `[1`, corrected, "hens\ntea\nmilk\n"},
		"too many attempts": {[]string{"hens\ntea\n"}, `["a","b","c","d","e","f"]`, corrected, "hens\ntea\nmilk\n"},
	} {
		t.Run(name, func(t *testing.T) {
			_, b := newEnvWithBrowser(t)
			editor := openEditor(b, "a.txt", "eggs\r\ntea\r\n")
			for _, text := range test.saved {
				editor.Submit(saveButton, "text", text)
			}
			editor.Submit(saveButton, "text", test.text, "attempts", test.attempts).WantText("@edit.saved|name=a.txt")
			wantContent(b, "/a.txt", strings.ReplaceAll(test.want, "\n", "\r\n"))
		})
	}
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
