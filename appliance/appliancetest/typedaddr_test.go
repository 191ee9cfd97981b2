package appliancetest_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/p2p/p2ptest"
)

// Two houses have symmetric NATs, no UPnP and no directory. One of them forwards a port by hand.
func TestTypedAddress_PairsAndReconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{EnableWebUI: true, SecondVoterDelay: time.Hour})
		router := w.Net.AddRouter(p2ptest.Symmetric)
		oak := w.StartBox("oak", "Oak Street", router.AddMachine())
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddRouter(p2ptest.Symmetric).AddMachine())
		oak.CreateCircle("Henhouse", "ada")
		enter := func(b *appliancetest.Browser, text string) pagetest.Response {
			return b.PostForm("/circle/addresses", "box", string(oak.ID()), "address-"+string(oak.ID()), text)
		}
		ada := oak.LoggedInBrowser("ada")
		mustRespondWith(t, enter(ada, `"><b>oak`), http.StatusUnprocessableEntity, "That isn’t an address", "&gt;&lt;b&gt;oak")
		mustRespondWith(t, enter(ada, "oak.example.org"), http.StatusOK, "that name wasn’t found")
		w.Net.SetHostAddrs("oak.example.org", router.ForwardPort(oak.Machine).Addr())
		mustRespondWith(t, enter(ada, " https://Oak.example.org/ "), http.StatusOK, "Saved oak.example.org:4717 as the address of oak.")

		mill.Join(oak, "bert")
		time.Sleep(10 * time.Second)
		mustRespondWith(t, enter(oak.LoggedInBrowser("bert"), "evil.example.org"), http.StatusOK, "This isn’t your box")
		bert := mill.LoggedInBrowser("bert")
		mustRespondWith(t, bert.Get("/circle/addresses"), http.StatusOK, "The keeper of oak has entered oak.example.org:4717.")

		// The address changes and DNS does not follow, so Bert enters the new address.
		newAddr := router.ChangeWANAddr()
		time.Sleep(2 * time.Minute)
		box, err := mill.Circle().FindBox("oak")
		must(t, err)
		mustRespondWith(t, bert.Get("/circle/houses/"+string(box.House)), http.StatusOK, "/circle/addresses#box-"+string(oak.ID()))
		mustRespondWith(t, enter(bert, newAddr.String()), http.StatusOK, "Saved "+newAddr.String()+":4717")
		w.WaitUntil("a link", 10*time.Second, func() bool { return mill.Host().IsConnected(oak.ID()) })
	})
}
