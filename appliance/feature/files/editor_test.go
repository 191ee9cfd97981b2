//go:build !race || long

package files_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
)

func TestEditor_KeepsBothTextsAcrossHouses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const save = "@files.rename.save"
		w := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true})
		oak := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		oak.CreateCircle("Henhouse", "ada")
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddMachine())
		mill.Join(oak, "bert")
		w.WaitSettled()
		oak.MustWrite("ada", "/online.txt", []byte("eggs"))
		oak.MustWrite("ada", "/apart.txt", []byte("eggs"))
		w.WaitForReplication(2, 5*time.Minute)
		atOak, atMill := oak.LoggedInBrowser("ada"), mill.LoggedInBrowser("ada")

		first, second := atOak.Get("/edit/ada/online.txt"), atMill.Get("/edit/ada/online.txt")
		first.Submit(save, "text", "online at Oak").WantText("@edit.saved|name=online.txt")
		second.Submit(save, "text", "online at Mill").WantText("@edit.conflict|name=online.txt", "online at Mill")

		first, second = atOak.Get("/edit/ada/apart.txt"), atMill.Get("/edit/ada/apart.txt")
		mill.Machine.SetUnplugged(true)
		first.Submit(save, "text", "apart at Oak").WantText("@edit.saved|name=apart.txt")
		second.Submit(save, "text", "apart at Mill").WantText("@edit.saved|name=apart.txt")
		second.Submit(save, "text", "apart in another tab").WantText("@edit.conflict|name=apart.txt", "apart in another tab")
		mill.Machine.SetUnplugged(false)
		time.Sleep(time.Minute)
		w.WaitForReplication(2, 5*time.Minute)

		want := []string{"apart at Mill", "apart at Oak", "apart in another tab", "online at Mill", "online at Oak"}
		for _, browser := range []*appliancetest.Browser{atOak, atMill} {
			var texts []string
			for _, path := range browser.Get("/files/ada").Matches(`class="file" href="/files([^"]*)"`) {
				texts = append(texts, browser.Get("/get"+path).Body)
			}
			slices.Sort(texts)
			if !slices.Equal(texts, want) {
				t.Errorf("the files hold %q, want %q", texts, want)
			}
			browser.Get("/files/ada").WantText("@conflict.folder|names=“apart.txt” and “online.txt”", "@conflict.tag")
			browser.Get("/edit/ada/apart.txt").WantText("@conflict.file", "apart (kept at")
		}

		// Deleting all versions but one resolves a conflict.
		for _, path := range atOak.Get("/files/ada/apart.txt").Matches(`href="(/files/ada/apart%20[^"]*)"`) {
			atOak.Get(path).WantText("@conflict.file").WantHTML(`href="/files/ada/apart.txt"`)
			atOak.PostForm(path + "?do=remove")
		}
		atOak.Get("/edit/ada/apart.txt").WantNo("@conflict.file")
		atOak.Get("/files/ada").WantText("@conflict.folder.one|names=“online.txt”")
	})
}

// TestTextFiles_SimultaneousChangesAtTwoHousesGiveOneFile sends all requests at the same moment, from
// pages that show the first version.
func TestTextFiles_SimultaneousChangesAtTwoHousesGiveOneFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true})
		oak := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		oak.CreateCircle("Henhouse", "ada")
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddMachine())
		mill.Join(oak, "bert")
		w.WaitSettled()
		const list = "- [ ] item 0\n- [ ] item 1\n- [ ] item 2\n- [ ] item 3\n"
		oak.MustWrite("ada", "/checked.md", []byte(list))
		oak.MustWrite("ada", "/edited.md", []byte(list))
		w.WaitForReplication(2, 5*time.Minute)
		browsers := []*appliancetest.Browser{oak.LoggedInBrowser("ada"), mill.LoggedInBrowser("ada")}

		var lists, editors []pagetest.Response
		for i := range 4 {
			lists = append(lists, browsers[i%2].Get("/files/ada/checked.md"))
			editors = append(editors, browsers[i%2].Get("/edit/ada/edited.md"))
		}
		var requests sync.WaitGroup
		for i := range 4 {
			item := fmt.Sprint("item ", i)
			requests.Go(func() {
				id := lists[i].Find("checkbox", item).Attr("value")
				browsers[i%2].PostForm("/files/ada/checked.md?do=task", "node", lists[i].Field("node"), "check", id).WantStatus(200)
			})
			requests.Go(func() {
				editors[i].Submit("@files.rename.save", "text", strings.Replace(list, "[ ] "+item, "[x] "+item, 1)).WantStatus(200)
			})
		}
		requests.Wait()
		w.WaitSettled()
		for _, box := range []*appliancetest.Box{oak, mill} {
			box.MustHaveFile("ada", "/checked.md", []byte(strings.ReplaceAll(list, "[ ]", "[x]")))
			box.MustHaveFile("ada", "/edited.md", []byte(strings.ReplaceAll(list, "[ ]", "[x]")))
		}
		browsers[0].Get("/files/ada").WantNo("@conflict.tag")
	})
}
