//go:build long

package services_test

import (
	"regexp"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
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
