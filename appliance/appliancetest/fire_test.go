package appliancetest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// TestFire_CircleSurvivesAndReplacesLostBox destroys one house. Its users, and users who only have
// an account, must be able to log in elsewhere with their existing passwords, read everything that
// was durable in two houses, and write. While they do, two keepers sign the replacement of the lost
// box by a new box of the same keeper. In the end every replica must be complete again.
func TestFire_CircleSurvivesAndReplacesLostBox(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		files := map[string][]byte{}
		for i := range 20 {
			path, body := fmt.Sprintf("/photo %d.jpg", i), appliancetest.RandomBytes(byte(i), 1000+i*70_000)
			if a := c.Hill.MustWrite("zoe", path, body); a.DurableCopyCount >= 2 {
				files[path] = body
			}
		}
		c.Hill.MustWrite("carl", "/mine.txt", []byte("carl's own"))
		if len(files) != 20 {
			t.Errorf("only %d of 20 files were kept in two houses", len(files))
		}
		c.Hill.Destroy()

		for path, body := range files {
			c.Mill.MustHaveFile("zoe", path, body)
			c.Oak.MustHaveFile("zoe", path, body)
		}
		c.Mill.MustHaveFile("carl", "/mine.txt", []byte("carl's own"))
		start := time.Now()
		if a := c.Mill.MustWrite("carl", "/after the fire.txt", []byte("safe")); a.DurableCopyCount < 2 {
			t.Errorf("kept in %d houses with two left", a.DurableCopyCount)
		}
		t.Logf("first write after the fire took %v", time.Since(start))

		writer := startBackgroundWriter(t, c.Mill)
		dale := c.StartBox("dale", "Dale Farm", c.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		dale.Join(c.Oak, "carl") // the keeper of the destroyed box
		for i, keeper := range []string{"ada", "bert"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			signaturesNeeded, err := c.Mill.Circle().ReplaceBox(ctx, "hill", "dale", keeper, appliancetest.PasswordFor(keeper))
			cancel()
			if err != nil || signaturesNeeded != 1-i {
				t.Fatalf("%s says that hill is replaced: %d more needed, %v", keeper, signaturesNeeded, err)
			}
		}
		t.Logf("complete %v after the second keeper's word", c.WaitForReplication(3, 5*time.Minute))
		for path, body := range files {
			dale.MustHaveFile("zoe", path, body)
		}
		writer.stopAndVerify(t, c)
		dale.MustHaveFile("carl", "/after the fire.txt", []byte("safe"))
		for _, sh := range dale.NodeStatus().Shards {
			if sh.HasMissingChunks || sh.LocalReplicaID == 0 {
				t.Errorf("dale: %+v", sh)
			}
		}
		if n := len(dale.NodeStatus().Shards); n < 5 {
			t.Errorf("dale has %d shards: not all that burnt", n)
		}
	})
}
