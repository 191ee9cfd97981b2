package appliancetest_test

import (
	"net/http/cookiejar"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

func TestNextcloud_MountsFolderShares(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		c.WaitSettled()
		jar, _ := cookiejar.New(nil) // never fails
		app, ada, zoe := desktopClient{t, jar}, lookUpAccountID(t, c.Oak, "ada"), lookUpAccountID(t, c.Oak, "zoe")
		own, err := c.Oak.Space(t.Context(), ada, "ada")
		must(t, err)
		for _, dir := range []string{"/Recipes", "/Recipes/Cakes"} {
			_, err := own.Mkdir(t.Context(), dir, space.WriteOptions{})
			must(t, err)
		}
		c.Oak.MustWrite("ada", "/Recipes/Cakes/apple.txt", []byte("apples"))
		share := func(dir string, canEdit bool) {
			_, err := albumsOf(c.Oak).ShareFolder(t.Context(), ada, dir, []circlestate.SpaceMember{{Account: zoe, Permission: circlestate.PermissionAdd, CanEdit: canEdit}})
			must(t, err)
		}
		const cakes, apple = "/Recipes (ada)/Cakes/", "/Recipes (ada)/Cakes/apple.txt"
		share("/Recipes", false)
		root, before := app.listFolder(c.Oak, "/"), app.listFolder(c.Oak, cakes)
		c.Oak.MustWrite("ada", "/private.txt", []byte("private"))
		if now := app.listFolder(c.Oak, "/"); now["/"]["getetag"] != root["/"]["getetag"] {
			t.Errorf("a change outside the folder has changed the ETag: %v, before %v", now, root)
		}
		share("/Recipes", true)
		after := app.listFolder(c.Oak, cakes)
		if after[cakes]["getetag"] == before[cakes]["getetag"] || before[apple]["permissions"] != "SG" || after[apple]["permissions"] != "SGNVW" { // the ownCloud app may delete nothing
			t.Errorf("as an editor: %v, before %v", after, before)
		}

		c.WaitSettled()
		c.Hill.Stop()
		time.Sleep(20 * time.Second)
		share("/Recipes/Cakes", true)
		app.mustRequest(201, c.Oak, "PUT", cakes+"plum.txt", "plums")
		if inner := app.listFolder(c.Oak, "/Cakes (ada)")["/Cakes (ada)/apple.txt"]; inner == nil || inner["fileid"] == after[apple]["fileid"] {
			t.Errorf("a file in two mounts needs two IDs: %v and %v", inner, after[apple])
		}
		app.listFolder(c.Oak, "/")
		c.Mill.Stop()
		c.Oak.Stop()
		c.Hill.Start()
		time.Sleep(20 * time.Second)
		app.mustRequest(503, c.Hill, "PROPFIND", "/", "", "Depth", "1")   // the listing would lack the second share
		app.mustRequest(503, c.Hill, "PROPFIND", cakes, "", "Depth", "1") // the listing would lack the new file
	})
}
