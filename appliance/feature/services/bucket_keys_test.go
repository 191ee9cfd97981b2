//go:build long

package services_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/services/service"
	"redhen/raftnode/fsm/circlestate"
)

func createService(c bucketstest.Client, login string) bucket.Bucket {
	owner, err := c.Box.Circle().Account(login)
	must(c.T, err)
	_, err = servicesOf(c.Box).Create(c.T.Context(), owner.ID, "notes", service.Change{})
	must(c.T, err)
	return bucketsOf(c.Box).Local("notes")
}

func TestService_KeepsWhatUsersKeysDelete(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		user, notes, anna := at[0].WithKey(bucket.KeyOptions{}), createService(at[0], "anna"), at[0].Box.LoggedInBrowser("anna")
		run := user.StartRun("first", notes)
		time.Sleep(time.Second)
		before := time.Now().Format(time.RFC3339Nano)
		time.Sleep(time.Second)
		run.Expect("200", "PUT /notes/db", "old")
		run.Expect("200", "PUT /notes/db", "good")
		run.EndRun()
		run.Expect("403", "GET /notes/db", "")
		user.Expect("204", "DELETE /notes/db", "")
		time.Sleep(time.Second)
		run = user.StartRun("second", notes)
		run.Expect("200", "PUT /notes/db", "empty")
		run.Expect("200", "PUT /notes/db", "still empty")
		anna.PostForm("/buckets/notes", "what", "rollback", "time", before).WantText("@bucket.error.service-running")
		run.EndRun()
		anna.PostForm("/buckets/notes", "what", "rollback", "time", before).WantText("@bucket.rollback.done|n=1")
		user.Expect("200 good$", "GET /notes/db", "")
		anna.PostForm("/buckets/notes", "what", "public", "prefixes", "").WantText("@bucket.error.prefix-needed")
	})
}

func TestRunKey_OutlivesTheOwnerButNotATheft(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 3, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		c.Box.AddAccount("dora")
		notes := createService(c, "dora")
		run := c.StartRun("first", notes)
		dora, err := c.Box.Circle().Account("dora")
		must(t, err)
		_, err = c.Box.RaftNode().ProposeCommand(t.Context(), circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: dora.ID, IfVersion: dora.ModifiedAtIndex}})
		must(t, err)
		if _, err := c.Box.Circle().Account("dora"); err == nil {
			t.Fatal("the owner was not removed")
		}
		run.Box, run.From, run.UsesTLS = at[1].Box, "93.184.216.34", true
		run.Expect("200", "PUT /notes/a", "egg")
		for _, keeper := range []string{"anna", "ben"} {
			_, err := c.Box.Circle().DeclareStolen(t.Context(), "cleo", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		time.Sleep(time.Minute)
		must(t, bucketsOf(c.Box).PublishRun(t.Context(), s3.Run{ID: "first", Key: run.Key}))
		run.Expect("403 stolen", "GET /notes/a", "")
		run = run.StartRun("second", notes)
		run.Expect("200 egg$", "GET /notes/a", "")
		run.Key.Secret = "after a power cut"
		must(t, bucketsOf(run.Box).PublishRun(t.Context(), s3.Run{ID: "second", Key: run.Key}))
		run.Expect("200 egg$", "GET /notes/a", "")
	})
}

func TestService_BucketCannotBeListedByVisitors(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0].WithKey(bucket.KeyOptions{})
		createService(c, "anna")
		c.Expect("403 service", "PUT /notes?acl", "", "X-Amz-Acl", "public-read")
		anna := c.Box.LoggedInBrowser("anna")
		anna.PostForm("/buckets/notes", "what", "public", "prefixes", "media/", "listable", "on").WantText("@bucket.error.not-listable")
	})
}
