package access_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/raftnode/fsm/circlestate"
)

// circle is two houses, and two sites of Ada's: eggs and choir.
type circle struct {
	*appliancetest.World
	t         *testing.T
	oak, mill *appliancetest.Box
	ada       ident.AccountID
	eggs      site.Site
}

func inCircle(t *testing.T, fn func(*circle)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC))) // a simulation begins in 2000
		c := &circle{t: t, World: appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}, Pages: true})}
		c.oak, c.mill = c.Box("oak", "Oak Street", c.Net.Spot()), c.Box("mill", "Mill Lane", c.Net.Spot())
		c.oak.Found("Henhouse", "ada")
		c.mill.Join(c.oak, "bert")
		c.Until("the level has risen", 10*time.Minute, func() bool { return c.oak.Node().Level() >= sharedspace.Level })
		ada, err := c.oak.Circle().Account("ada")
		c.must(err)
		c.ada = ada.ID
		c.eggs = c.make("eggs")
		c.make("choir")
		c.AwaitComplete(2, 5*time.Minute)
		fn(c)
	})
}

func (c *circle) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// make makes a site whose page says "all about NAME", and whose draft "soon about NAME".
func (c *circle) make(name string) site.Site {
	s, err := c.oak.Sites().Make(c.t.Context(), c.ada, site.Wish{Title: name})
	c.must(err)
	files, err := c.oak.Sites().View(c.ada, name)
	c.must(err)
	for top, text := range map[string]string{site.Public: "all about ", site.Next: "soon about "} {
		_, err = files.ArriveFolder(c.t.Context(), top)
		c.must(err)
		_, err = files.Put(c.t.Context(), top+"/index.html", strings.NewReader(text+name), space.PutOptions{})
		c.must(err)
	}
	return s
}

// showTo gives eggs another audience, and waits until both houses know.
func (c *circle) showTo(a circlestate.Audience) {
	c.must(c.oak.Sites().ShowTo(c.t.Context(), c.ada, "eggs", a))
	time.Sleep(2 * time.Second)
}
