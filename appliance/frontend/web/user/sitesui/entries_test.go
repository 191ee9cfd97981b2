//go:build !race || long

package sitesui_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestMakersRemoveWhatGuestsEntered(t *testing.T) {
	inCircle(t, func(c circle) {
		c.ada.post("/sites/new", "title", "Picnic", "starter", "shopping").has("Entries")
		c.ada.post("/site/picnic/who", "for", "all")
		c.heard()
		guest := c.at(1, "")
		enters := func(name, thing string) (address string) {
			script := guest.get("/~picnic/webxdc.js")
			address = script.find(`"addr":"(\w+)"`)
			letter := `{"key":"k","as":"` + address + `","secret":"` + script.find(`"secret":"(\w+)"`) + `","name":"` + name + `","update":{"payload":"` + thing + `"}}`
			answer{guest.Do(http.MethodPost, "/~picnic/_updates", strings.NewReader(letter)), t}.has(`"kept":`).lacks("onItsWay")
			c.heard()
			return address
		}
		enters("Gus", "lemons")
		pest := enters("<b>Pest", "pills")
		c.ada.get("/site/picnic/entries").has("Gus (guest) 1 entry", "<b>Pest (guest)")
		c.bert.post("/site/picnic/entries", "what", "anew")
		c.ada.post("/site/picnic/entries", "who", pest).has("are removed", "Gus").lacks("Pest")
		c.heard()
		guest.get("/~picnic/_updates").has("lemons").lacks("pills")
		c.ada.post("/site/picnic/entries", "what", "anew").has("Nobody has entered anything")
		enters("Gus", "plums")
		guest.get("/~picnic/_updates").has("plums").lacks("lemons")
	})
}
