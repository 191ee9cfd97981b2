//go:build long

package appliancetest_test

import (
	"archive/zip"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/datakind"
)

// The tests in this file run an item of every kind in package datakind through one event each, and
// check what the kind's entry states.

// want waits until box b shows that an event has had the effect e on the user's item of kind k.
func (o *sampleOwner) want(b *appliancetest.Box, k *datakind.Kind, e datakind.Effect) {
	o.t.Helper()
	s := o.samples[k]
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Second) {
		now := s.state(b)
		if map[datakind.Effect]bool{
			datakind.Kept: now == s.before, datakind.Ended: now == "", datakind.Replaced: now != "" && now != s.before, datakind.HomeOnly: now == string(e),
			datakind.ReadOnly: now == string(e), datakind.Stopped: now == string(e),
		}[e] {
			return
		}
		if time.Now().After(deadline) {
			o.t.Errorf("%s of %s at %s: want %q, but the state went from %q to %q", k.Name, o.login, b.Name, e, s.before, now)
			return
		}
	}
}

// settle gives the circle time for the work that follows an event, so that an item which is to be
// kept is not checked too early. It also checks that every sealed value belongs to a kind.
func (o *sampleOwner) settle(b *appliancetest.Box) {
	time.Sleep(time.Minute)
	for _, name := range appliancetest.ReadCircleState(o.t, b, func(v circlestate.View) []string { return v.SealedValueNames("") }) {
		if datakind.OfSealedValue(name) == datakind.Unknown && !slices.Contains([]string{"absences", "restored"}, name) {
			o.t.Errorf("the sealed value %s belongs to no kind", name)
		}
	}
}

func TestKinds_Theft(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		there, elsewhere := newSampleOwner(t, boxes[2], "sam").createSamples(), newSampleOwner(t, mill, "kim").createSamples()
		v.WaitSettled()
		there.recordStates()
		elsewhere.recordStates()
		for _, keeper := range []string{"anna", "bela"} {
			_, err := mill.Circle().DeclareStolen(t.Context(), "elm", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		there.settle(mill)
		for _, k := range datakind.All() {
			effects := map[datakind.Effect][2]datakind.Effect{
				datakind.Kept: {datakind.Kept, datakind.Kept}, datakind.Reviewed: {datakind.Kept, datakind.Kept}, datakind.ReplaceByHand: {datakind.Kept, datakind.Kept},
				datakind.Revoked: {datakind.Ended, datakind.Kept}, datakind.RevokedOrHomeOnly: {datakind.Ended, datakind.HomeOnly},
				datakind.Replaced: {datakind.Replaced, datakind.Replaced},
			}[k.Theft]
			there.want(mill, k, effects[0])
			elsewhere.want(mill, k, effects[1])
		}
		mill.LoggedInBrowser("sam").Get("/").WantText("@theft.own.8|titles=“sam-wiki”")
		mill.LoggedInBrowser("anna").Get("/circle/review").WantText("@review.item.11", "@review.revoke.11", "@review.item.13|title=sam-bucket|box=elm", "@review.revoke.13",
			"@review.item.12|title=kim-forum|box=elm", "@review.item.12|title=sam-forum|box=elm", "@review.program.hint|box=elm", "@review.revoke.12")
		mill.LoggedInBrowser("kim").Get("/circle/log").WantText("@eventlog.client-secret-revoked|service=sam-wiki", "@eventlog.metrics-password-revoked", "@eventlog.service-email-revoked")
		others := slices.DeleteFunc(datakind.All(), func(k *datakind.Kind) bool { return k == datakind.Accounts })
		for _, k := range slices.Backward(slices.Insert(others, 0, datakind.Accounts)) { // the account comes last, because the rest ends with it
			if k.Theft == datakind.Reviewed {
				there.want(mill, k, datakind.Kept)
				revoke := []circlestate.ReviewCredential{{Ref: there.samples[k].ref, ShouldRevoke: true}}
				must(t, mill.Circle().ReviewExposedCredentials(t.Context(), "anna", appliancetest.PasswordFor("anna"), revoke))
				there.want(mill, k, map[bool]datakind.Effect{false: datakind.Ended, true: datakind.Stopped}[k == datakind.Programs])
			}
		}
		mill.LoggedInBrowser("kim").Get("/circle/log").WantText("@credential.12|service=sam-forum")
	})
}

// A secret that a merge has brought has no origin, like one from before format level 4.
func TestKinds_TheftReviewsClientSecretOfUnknownOrigin(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		id := ident.NewShardID()
		must(t, sitesOf(mill).CreateSpace(t.Context(), circlestate.Space{
			ID: id, Name: "wiki", OwnerID: appliancetest.MustAccountID(t, mill, "robin"), Bucket: &circlestate.Bucket{},
			Site: &circlestate.Site{Service: &circlestate.Service{ClientSecretHash: [32]byte{1}}},
		}))
		for _, keeper := range []string{"anna", "bela"} {
			_, err := mill.Circle().DeclareStolen(t.Context(), "elm", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		anna := mill.LoggedInBrowser("anna")
		anna.WaitForText("/", "@review.title")
		mill.LoggedInBrowser("robin").Get("/").WantNo("@theft.own.8")
		field := anna.Get("/circle/review").WantText("@review.item.8|title=wiki|box=elm", "@review.revoke.8").Matches(`name="(r8[^"]*)" value="revoke"`)[0]
		anna.PostWithPassword("/circle/review", "anna", field, "revoke").WantNo("@review.item.8")
		anna.Get("/circle/log").WantText("@credential.8|service=wiki")
		if appliancetest.SpaceRecord(t, mill, id).Site.Service.ClientSecretHash != [32]byte{} {
			t.Error("the service still has its client secret")
		}
	})
}

// splitEffects returns the effect of a split on an item of kind k, in the old circle and in the one
// that has left. madeWhereLeft says whether a box that leaves has created the item.
func splitEffects(k *datakind.Kind, madeWhereLeft bool) (old, left datakind.Effect) {
	switch {
	case k.Split == datakind.Stopped:
		return datakind.Kept, datakind.Stopped
	case k.Split == datakind.IssuerOnly && madeWhereLeft:
		return datakind.Ended, datakind.Kept
	case k.Split == datakind.OldCircleOnly && k.Theft == datakind.Replaced: // the old circle replaces what the other side knows
		return datakind.Replaced, datakind.Ended
	case k.Split == datakind.OldCircleOnly, k.Split == datakind.IssuerOnly:
		return datakind.Kept, datakind.Ended
	}
	return k.Split, k.Split
}

func TestKinds_Split(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, stays, leaves := v.T, boxes[0], boxes[1]
		sam := newSampleOwner(t, leaves, "sam").createSamples()
		v.WaitForReplication(2, 3*time.Minute)
		sam.recordStates()
		bela := leaves.LoggedInBrowser("bela")
		bela.PostWithPassword("/circle/part", "bela", "box", string(leaves.ID()), "anyway", "yes")
		bela.WaitForText("/box/out", "@left-circle.own")
		owner := leaves.LoggedInBrowser("sam")
		owner.Get("/box/out").WantHTML(`href="/me/export"`, `href="/buckets/sam-bucket"`)
		owner.Get("/buckets/sam-bucket").WantStatus(200)
		owner.Get("/me/export").WantStatus(200)
		bela.PostWithPassword("/box/out/own", "bela", "circle", "Ducks").WantText("@own-circle.done|circle=Ducks")
		sam.settle(leaves)
		for _, k := range datakind.All() {
			old, left := splitEffects(k, true)
			sam.want(stays, k, old)
			sam.want(leaves, k, left)
		}

		// A reunion keeps whatever both circles have kept.
		mergestest.RequestMerge(v.Env, leaves, stays, stays.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(v.Env, leaves, stays)
		v.WaitForReplication(2, 3*time.Minute)
		sam.settle(stays)
		for _, k := range datakind.All() {
			if k.Split == datakind.Kept || k.Split == datakind.Stopped {
				sam.want(stays, k, datakind.Kept)
				sam.want(leaves, k, datakind.Kept)
			}
		}
	})
}

func TestKinds_Merge(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], appliancetest.StartBoxWithCircle(v.Env, "oak", "Oak Street", "Ducks", "bert", v.Net.AddMachine())
		sam := newSampleOwner(v.T, oak, "sam").createSamples()
		sam.recordStates()
		mergestest.RequestMerge(v.Env, oak, mill, mill.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(v.Env, oak, mill)
		v.WaitForReplication(2, 3*time.Minute)
		sam.settle(mill)
		for _, k := range datakind.All() {
			sam.want(mill, k, k.Merge)
		}
	})
}

func TestKinds_Removal(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		viewer := circlestate.SpaceMember{Account: appliancetest.MustAccountID(t, box, "robin"), Permission: circlestate.PermissionView}
		manager := circlestate.SpaceMember{Account: appliancetest.MustAccountID(t, box, "anna"), Permission: circlestate.PermissionManage}
		alone, shared := newSampleOwner(t, box, "sam", viewer).createSamples(), newSampleOwner(t, box, "kim", viewer, manager).createSamples()
		alone.recordStates()
		shared.recordStates()
		anna, robin := box.LoggedInBrowser("anna"), box.LoggedInBrowser("robin")
		anna.Get("/circle/end?who=sam").WantText("@bucket.after.keys", "@bucket.after.alone", "sam-bucket").WantNo("@bucket.after.shared")
		anna.Get("/circle/end?who=kim").WantText("@bucket.after.shared").WantNo("@bucket.after.alone")
		must(t, errors.Join(box.Circle().RemoveAccount(t.Context(), "sam"), box.Circle().RemoveAccount(t.Context(), "kim")))
		alone.settle(box)

		// Keepers are asked about every space that nobody inherits.
		anna.Get("/").WantText("@bucket.orphan.head|n=2", "@sites.left.head.one", "@sites.left.services.head|n=2")
		robin.Get("/buckets").WantNo("@bucket.orphan")
		robin.PostForm("/buckets-left", "what", "give", "bucket", "sam-bucket", "heir", string(viewer.Account))
		asked := anna.Get("/buckets").WantText("@bucket.orphan|name=sam-bucket").Body + anna.Get("/sites/left").Body
		for _, k := range datakind.All() {
			heirs, passes := map[datakind.Effect][2]ident.AccountID{
				datakind.PassesToMember: {viewer.Account, manager.Account}, datakind.PassesToManager: {alone.id, manager.Account},
			}[k.Removal]
			for i, o := range []*sampleOwner{alone, shared} {
				if !passes {
					o.want(box, k, k.Removal)
					continue
				}
				o.want(box, k, datakind.Kept)
				if s := appliancetest.SpaceRecord(t, box, o.samples[k].space); s.OwnerID != heirs[i] || strings.Contains(asked, `value="`+s.Name+`"`) != (s.OwnerID == o.id) {
					t.Errorf("%s of %s: the owner is %s, want %s, and keepers are asked only if that is still %s", k.Name, o.login, s.OwnerID, heirs[i], o.id)
				}
			}
		}
		anna.PostForm("/buckets-left", "what", "give", "bucket", "sam-bucket", "heir", string(shared.id)).WantStatus(404)
		anna.PostForm("/buckets-left", "what", "give", "bucket", "sam-bucket", "heir", string(viewer.Account)).WantText("@bucket.orphan.given")
		anna.PostForm("/buckets-left", "what", "end", "bucket", "sam-bucket").WantText("@orphan.answered")
		robin.Get("/buckets/sam-bucket").WantText("@bucket.delete")
		anna.PostForm("/buckets-left", "what", "end", "bucket", "sam-protected").WantText("@bucket.deleted")
		anna.Get("/").WantNo("@bucket.orphan.head")
		anna.PostForm("/buckets", "what", "restore", "bucket", "sam-protected").WantText("@bucket.restored")
	})
}

func TestKinds_Quota(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		free, limited := newSampleOwner(t, box, "sam").createSamples(), newSampleOwner(t, box, "kim")
		must(t, box.Circle().UpdateBoxSettings(t.Context(), appliancetest.MustAccountID(t, box, "anna"), func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{limited.id: sampleBytes}
		}))
		limited.createSamples()
		for _, k := range datakind.All() {
			used, err := free.samples[k].usedBytes, limited.samples[k].writeErr
			_, isObjectRefused := errors.AsType[*raftnode.QuotaExceededError](err)
			isRefused := isObjectRefused || errors.Is(err, space.ErrQuotaExceeded)
			if !(k.Quota == datakind.Counted && used > sampleBytes && isRefused || k.Quota == datakind.NotCounted && used < sampleBytes && err == nil) {
				t.Errorf("%s: want %q, but it uses %d bytes, and the error under a quota is %v", k.Name, k.Quota, used, err)
			}
		}
		must(t, bucketsOf(box).SoftDelete(t.Context(), free.id, "sam-bucket"))
		box.LoggedInBrowser("sam").Get("/storage").WantNo("kim-", "@retained.incomplete").WantText(
			"@storage.bucket|name=sam-wiki", "@storage.bucket.objects|bytes=4.0 kB", "@storage.bucket.history|bytes=4.0 kB", "@storage.bucket.deleted|bytes=4.0 kB")
	})
}

func TestKinds_Export(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, sam := v.T, newSampleOwner(v.T, boxes[0], "sam").createSamples()
		sam.recordStates()
		body := boxes[0].LoggedInBrowser("sam").Get("/me/export").WantStatus(200).Body
		archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
		must(t, err)
		var contents strings.Builder
		for _, f := range archive.File {
			r, err := f.Open()
			must(t, err)
			_, err = io.Copy(&contents, r)
			must(t, err)
		}
		for _, k := range datakind.All() {
			got := map[bool]datakind.Effect{true: datakind.Exported, false: datakind.NotExported}[strings.Contains(contents.String(), sam.samples[k].trace)]
			if got != k.Export {
				t.Errorf("%s: %s, want %s", k.Name, got, k.Export)
			}
		}
	})
}
