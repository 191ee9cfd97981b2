package web

import (
	"strings"
	"testing"

	"redhen/appliance/circle"
)

// lacks checks that a page has none of some texts.
func lacks(t *testing.T, body string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(body, text) {
			t.Errorf("the page has %q", text)
		}
	}
}

// TestAfterAFire: the second keeper reads who said so first and has the button, and whoever
// lost a box reads how to get a new one; nobody else is asked.
func TestAfterAFire(t *testing.T) {
	w := newWorld(t)
	w.found()
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	w.admit(3, "Hill Farm", "Hilda", "cleo", "Cleo Dunn")
	w.away[boxKey(3).BoxID()] = true
	ada, ben, cleo := w.loggedIn("ada"), w.loggedIn("ben"), w.loggedIn("cleo")
	body, _ := cleo.get("/")
	has(t, body, "Hilda at Hill Farm does not answer.", `href="/circle/new"`)
	body, _ = cleo.get("/circle/new")
	has(t, body, "Have the old one given up", "Call Ada Brown and Ben Carter.", "Log in as before", "“cleo”")

	ada.post("/circle/gone", "box", "Hilda", "fate", "stolen", "confirm", "Hill Farm", "password", password)
	body, _ = ada.get("/circle")
	has(t, body, "Ada Brown said that Hilda at Hill Farm was stolen.", "Call whoever can say so: Ben Carter.")
	lacks(t, body, "Was Hilda at Hill Farm stolen?")
	body, _ = ben.get("/circle")
	lacks(t, body, "Call whoever can say so")
	body, _ = ben.get("/")
	has(t, body, "Was Hilda at Hill Farm stolen?", "Ada Brown said so", "It counts as soon as you say so, too.")
	lacks(t, body, "Call whoever can say so")
	hilda := string(boxKey(3).BoxID())
	has(t, body, `href="/circle/gone?box=`+hilda+`"`)
	body, _ = ben.get("/circle/gone?box=" + hilda)
	has(t, body, "Ada Brown said so", "Your word is enough.", `value="stolen" aria-describedby="h-fate" checked`)
	ben.post("/circle/gone", "box", hilda, "fate", "stolen", "confirm", "Hill Farm", "password", password)

	body, _ = w.loggedIn("cleo").get("/")
	has(t, body, "Hilda at Hill Farm is gone. Your files are not.", "How to get a new box")
	body, _ = cleo.get("/circle/new")
	lacks(t, body, "Have the old one given up")
	body, _ = ben.get("/")
	lacks(t, body, "stolen?", "/circle/new")
}

// TestWhoHasNoBoxIsNotAskedToInviteOne, whatever happens.
func TestWhoHasNoBoxIsNotAskedToInviteOne(t *testing.T) {
	w := newWorld(t)
	w.found()
	if _, err := w.Circle.AddAccount(t.Context(), w.Roster().Members()[0].Keeper, circle.Person{Login: "robin", FullName: "Robin", Password: password}); err != nil {
		t.Fatal(err)
	}
	keeper, robin := w.loggedIn("ada"), w.loggedIn("robin")
	body, _ := keeper.get("/")
	has(t, body, "A friend’s house makes it safe.", `href="/invite/box"`)
	look := func(line string) {
		t.Helper()
		body, _ := robin.get("/")
		has(t, body, line)
		lacks(t, body, "/invite/", "nvite a friend", "A friend’s house makes")
	}
	look("All yours is here")
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	look("Backed up in 2 houses")
	w.away[boxKey(2).BoxID()] = true
	look("Only one copy can be reached")
}
