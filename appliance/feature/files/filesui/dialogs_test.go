package filesui

import (
	"strings"
	"testing"
)

func TestRenameDialog_WorksWithoutScripts(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"a.txt": "x", "b.txt": "y"})
	const isOpen = `aria-labelledby="rename-title" open`
	dialog := b.Get("/files/ada").WantNo(isOpen).Click("@files.rename").WantHTML(isOpen, `value="a.txt" required`)
	refused := dialog.Submit(saveButton, "name", "b.txt").WantHTML(isOpen, `value="b.txt" required aria-invalid`)
	refused.Submit(saveButton, "name", "c").WantText("@file-action.rename|old=a.txt|name=c.txt").WantNo(isOpen)
}

func TestFilePage_SaysItsNameAndEachActionOnce(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	w.writeFiles(t, map[string]string{"hens.txt": "x"})
	shown := b.Get("/files/ada/hens.txt")
	if count := strings.Count(shown.Text(), "hens.txt"); count != 1 {
		t.Errorf("the page says the name %d times", count)
	}
	for _, target := range []string{"/edit/ada/hens.txt", "/get/ada/hens.txt?save", "/get/ada/hens.txt"} {
		if count := strings.Count(shown.Body, `href="`+target+`"`); count != 1 {
			t.Errorf("%d links lead to %s", count, target)
		}
	}
}
