//go:build long

package services_test

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/hosting"
	"redhen/raftnode"
)

func TestHosted_GetsANewS3KeyAfterATheft(t *testing.T) {
	withHostedService(t, 3, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		secret := func() string {
			e.expect(e.oak, "", "AWS_SECRET_ACCESS_KEY")
			_, env := e.request(e.oak, "GET", "", "")
			return regexp.MustCompile(`AWS_SECRET_ACCESS_KEY=(\w+)`).FindStringSubmatch(env)[1]
		}
		e.write(e.oak, "post", "kept")
		before := secret()
		for _, box := range e.Boxes()[:2] {
			_, err := e.oak.Circle().DeclareStolen(t.Context(), "hill", "", box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin))
			e.must(err)
		}
		time.Sleep(time.Minute)
		e.expect(e.oak, "post", "kept")
		_, env := e.request(e.oak, "GET", "", "")
		keyID := regexp.MustCompile(`AWS_ACCESS_KEY_ID=(\w+)`).FindStringSubmatch(env)[1]
		run, err := bucketsOf(e.mill).LookupRun(t.Context(), []string{"notes"}, keyID, raftnode.LocalRead)
		if err != nil || run.Key.IsExposed || run.Key.Secret != secret() || run.Key.Secret == before {
			t.Errorf("the run has the key %+v: %v", run.Key, err)
		}
	})
}

// The stolen box stays online, and runs the program until the keepers report the theft.
func TestHosted_LeavesAStolenBox(t *testing.T) {
	for _, houses := range []int{2, 3} {
		t.Run(fmt.Sprint(houses, " houses"), func(t *testing.T) { withHostedService(t, houses, testTheftOfRunningBox) })
	}
}

func testTheftOfRunningBox(t *testing.T, e hostedEnv) {
	e.consent(e.oak, e.mill)
	e.write(e.oak, "post", "before the theft")
	e.waitUntilSaved(e.oak)
	stolenSecret, stolenKeyID := e.variable(e.mill, "REDHEN_CLIENT_SECRET"), e.variable(e.mill, "AWS_ACCESS_KEY_ID")
	checkStolenCredentials := func(want bool) {
		t.Helper()
		s, err := servicesOf(e.mill).ByName(e.name)
		e.must(err)
		_, keyErr := bucketsOf(e.mill).LookupRun(t.Context(), []string{e.name}, stolenKeyID, raftnode.LocalRead)
		if secretWorks := s.MatchesClientSecret(stolenSecret); secretWorks != want || (keyErr == nil) != want {
			t.Errorf("the client secret works: %t; the S3 key gives %v; want both to work: %t", secretWorks, keyErr, want)
		}
	}
	checkStolenCredentials(true)
	for _, box := range e.Boxes()[1:] {
		_, err := e.mill.Circle().DeclareStolen(t.Context(), "oak", "", box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin))
		e.must(err)
	}
	e.request(e.oak, "PUT", "post", "by the thief") // the box may or may not accept that
	e.await(e.mill, hosting.StateRunning, "")
	e.waitUntilWorks(e.mill)
	e.expect(e.mill, "post", "before the theft")
	checkStolenCredentials(false)
	// Nobody tells a stolen box. In a circle of two houses, it continues as if the other house were offline.
	if len(e.Boxes()) > 2 {
		e.WaitUntil("the program ends at the stolen box", time.Minute, func() bool { return e.runtime(e.oak).Running() == 0 })
	}

	// The remaining boxes still save the data, and take over from each other.
	e.writeWhenUp(e.mill, "post", "after the theft")
	e.waitUntilSaved(e.mill)
	for _, third := range e.Boxes()[2:] {
		e.handOver(e.mill, third)
	}
	e.expect(e.mill, "post", "after the theft")
	if code, text := e.callBucket("PUT", "a picture"); code != http.StatusOK {
		t.Errorf("the bucket answers %d %s", code, text)
	}
}
