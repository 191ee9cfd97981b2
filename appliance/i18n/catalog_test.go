package i18n

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

// messageFolder returns a folder with one English and one German file.
func messageFolder(english, german string) fstest.MapFS {
	return fstest.MapFS{"en/a.txt": {Data: []byte(english)}, "de/a.txt": {Data: []byte(german)}}
}

func TestCatalog_AddsToTranslatorsInUse(t *testing.T) {
	c := newCatalog(messageFolder("hen = hen", "hen = Huhn"))
	german := c.languages[1]
	if german.HasMessage("egg") {
		t.Fatal("the message exists before it was added")
	}
	c.add("eggs", messageFolder("egg = egg", "egg = Ei"))
	c.add("eggs", messageFolder("egg = egg", "egg = Ei"))
	c.add("nests", fstest.MapFS{"en/a.txt": {Data: []byte("nest = a nest")}})
	c.add("empty", fstest.MapFS{})
	for key, want := range map[string]string{"hen": "Huhn", "egg": "Ei", "nest": "a nest"} {
		if got := german.Translate(key); got != want {
			t.Errorf("Translate(%q) = %q, want %q", key, got, want)
		}
	}
}

func TestCatalog_RejectsKeyOfAnotherFolder(t *testing.T) {
	c := newCatalog(messageFolder("hen = hen", ""))
	c.add("poultry", messageFolder("hen = chicken", ""))
	defer func() {
		const want = "poultry: en/a.txt: line 1 repeats the key hen"
		if got := fmt.Sprint(recover()); !strings.HasSuffix(got, want) {
			t.Errorf("the panic is %q, want %q", got, want)
		}
	}()
	c.languages[0].Translate("hen")
}

// Go's test cache does not see a file that an init function reads.
func TestCatalog_ReadsFilesAtFirstLookup(t *testing.T) {
	c := newCatalog(messageFolder("", ""))
	folder := messageFolder("egg = early", "")
	c.add("eggs", folder)
	folder["en/a.txt"].Data = []byte("egg = late")
	if got := c.languages[0].Translate("egg"); got != "late" {
		t.Errorf("got %q, want the text at the time of the lookup", got)
	}
}

func TestCatalog_AddsDuringLookups(t *testing.T) {
	c := newCatalog(messageFolder("hen = hen", "hen = Huhn"))
	german := c.languages[1]
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			key := fmt.Sprint("egg", i)
			c.add(key, messageFolder(key+" = egg", key+" = Ei"))
			if got := german.Translate("hen") + " " + german.Translate(key); got != "Huhn Ei" {
				t.Errorf("after adding %s: %q", key, got)
			}
		})
	}
	wg.Wait()
}
