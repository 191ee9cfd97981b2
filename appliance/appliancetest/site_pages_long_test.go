//go:build long

package appliancetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/servicestest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The service has one copy, so one of the two boxes works on it without a replica.
func TestProgramRecords_StoreWorksAtEveryBoxAndOutlivesInstaller(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx := v.T, v.T.Context()
		h := servicestest.HostedRecords{T: t, Name: "wiki", Manager: appliancetest.MustAccountID(t, boxes[0], "robin"), ID: ident.NewShardID()}
		replicas, err := boxes[0].RaftNode().InitialReplicas(h.ID, h.Manager, 1)
		must(t, err)
		must(t, sitesOf(boxes[0]).CommitCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Replicas: replicas, Space: circlestate.Space{
			ID: h.ID, Name: h.Name, Title: h.Name, OwnerID: h.Manager, DesiredCopyCount: 1, Bucket: &circlestate.Bucket{}, Site: &circlestate.Site{Service: &circlestate.Service{}},
		}}}))
		must(t, h.Install(boxes[0], servicestest.SecretVariable("KEY", "secret")))
		boxes[0].LoggedInBrowser("anna").Get("/circle/end?who=robin").WantText("@sites.after.hosted", "@sites.after.unmanaged|titles=“wiki”")
		must(t, boxes[0].Circle().RemoveAccount(ctx, "robin"))
		v.WaitSettled()
		if p := appliancetest.ReadCircleState(t, boxes[0], func(v circlestate.View) circlestate.Placement { p, _ := v.Placement(h.ID); return p }); len(p.Replicas) != 1 {
			t.Fatalf("replicas %+v", p.Replicas)
		}
		previous := h.Store(boxes[0]).Fenced("")
		for i, box := range []*appliancetest.Box{boxes[0], boxes[1], boxes[0]} {
			run, name, body := h.Run(v.Env, box), fmt.Sprint("data/", i), appliancetest.RandomBytes(byte(i), 1<<20+1)
			must(t, run.Create(ctx, name, bytes.NewReader(body), []byte("meta")))
			_, openErr := run.Open(ctx, "absent")
			if !errors.Is(run.Create(ctx, name, strings.NewReader(""), nil), fs.ErrExist) || !errors.Is(openErr, fs.ErrNotExist) ||
				!errors.Is(h.Put(previous, name, "late"), objects.ErrFenced) || !errors.Is(previous.Delete(ctx, name), objects.ErrFenced) {
				t.Errorf("%s: an error is missing", box.Name)
			}
			for _, reader := range boxes {
				must(t, h.Store(reader).Barrier(ctx))
				if h.Describe(h.Store(reader), "data/") != name+"="+string(body) || h.Environment(reader) != "KEY=secret" {
					t.Errorf("%s does not see what %s has stored, or lacks the secrets", reader.Name, box.Name)
				}
			}
			for e := range run.List(ctx, "", "") {
				if string(e.Meta) != "meta" || e.Size != int64(len(body)) {
					t.Errorf("listed %+v", e)
				}
			}
			must(t, run.Delete(ctx, name, "absent"))
			previous = run
		}
		bela := boxes[1].LoggedInBrowser("bela")
		bela.Get("/").WantText("@sites.left.services.head.one").WantNo("@sites.left.head")
		bela.Get("/sites/left").WantText("@sites.left.services.text", "@sites.left.services.heir").WantNo("@sites.left.none")
		h.Manager = appliancetest.MustAccountID(t, boxes[1], "bela")
		bela.PostForm("/sites/left", "site", "wiki", "what", "give", "heir", string(h.Manager)).WantText("@orphan.given")
		must(t, h.Edit(boxes[1], func(p *circlestate.Program) { p.Port++ }))
	})
}

func TestSitePages_WarnAboutTheFolderOfAFileRequest(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(_ appliancetest.WebCircle, boxes []*appliancetest.Box) {
		anna := boxes[0].LoggedInBrowser("anna")
		anna.PostForm("/files/anna?do=mkdir", "folder", "Taxes")
		anna.Get("/links/ask?documents=on").Submit("@links.make.do", "title", "family").WantHTML("/files/anna/family")
		anna.Get("/sites/new?folder=/family").WantText("@audience.contents.request")
		anna.Get("/sites/new?folder=/Taxes").WantStatus(http.StatusOK).WantNo("@audience.contents.request")
	})
}
