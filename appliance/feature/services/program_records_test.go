//go:build long

package services_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/objects/objectstest"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicestest"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

func wantErrorCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*space.CodedError](err); !ok || e.Code != code || strings.ContainsAny(space.ExplainError(err).String(), "{}") || strings.Contains(space.ExplainError(err).String(), "problem.") {
		t.Errorf("got %v (%s), want a message with the code %s", err, space.ExplainError(err), code)
	}
}

func TestProgramRecords_SettingsAndSecrets(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, box := v.T, v.T.Context(), boxes[0]
		registry, robin := servicesOf(box), appliancetest.MustAccountID(t, box, "robin")
		plain := circlestate.Variable{Name: "URL", Value: "${REDHEN_URL}/$HOME/${OTHER}"}
		h := servicestest.CreateHostedRecords(t, box, robin, "wiki", plain, servicestest.SecretVariable("KEY", "first$"))
		want := func(secrets string) {
			t.Helper()
			if got := h.Environment(box); got != "URL=https://wiki.example/$HOME/${OTHER}"+secrets || !h.HasValidClientSecret(box) {
				t.Errorf("the environment is %q, want the secrets %q", got, secrets)
			}
		}
		want(" KEY=first$")
		if record := fmt.Sprint(*appliancetest.SpaceRecord(t, box, h.ID).Program()); strings.Contains(record, "first") {
			t.Errorf("the record has the secret: %s", record)
		}
		secret, err := registry.ResetClientSecret(ctx, robin, "wiki")
		if s, _ := registry.ByName("wiki"); err != nil || !s.MatchesClientSecret(secret) {
			t.Errorf("the new client secret does not work: %v", err)
		}
		want(" KEY=first$")

		// A secret that returns without a value gets its newest one, for eight days.
		goBack := func() error { return h.Install(box, plain, servicestest.SecretVariable("KEY", "")) }
		must(t, registry.SetProgram(ctx, robin, "wiki", func(*circlestate.Program) error { return nil }, map[string]string{"KEY": "second"}))
		must(t, h.Install(box, plain))
		want("")
		must(t, goBack())
		want(" KEY=second")
		wantErrorCode(t, h.Install(box, servicestest.SecretVariable("UNKNOWN", "")), "hosted-secret-missing")

		must(t, h.Edit(box, func(p *circlestate.Program) { p.Volumes = []string{" /data/git ", "/data/", "", "/etc//wiki", "/data"} }))
		if got := appliancetest.SpaceRecord(t, box, h.ID).Program().Volumes; !slices.Equal(got, []string{"/data", "/etc/wiki"}) {
			t.Errorf("volumes %q", got)
		}
		for code, change := range map[string]func(*circlestate.Program){
			"image": func(p *circlestate.Program) { p.Image = "" }, "port": func(p *circlestate.Program) { p.Port = 0 },
			"memory": func(p *circlestate.Program) { p.MemoryMiB = 1 }, "disk": func(p *circlestate.Program) { p.DiskMiB = 5000 },
			"volume": func(p *circlestate.Program) { p.Volumes = []string{"/"} }, "argument": func(p *circlestate.Program) { p.Args = []string{"\xff"} },
			"variable": func(p *circlestate.Program) { p.Env[1].Value = "\x00" },
			"size":     func(p *circlestate.Program) { p.Env[1].Value = strings.Repeat("x", service.MaxSecretsSize) },
		} {
			wantErrorCode(t, h.Edit(box, change), "hosted-"+code)
		}
		wantErrorCode(t, servicestest.HostedRecords{T: t, Name: "wiki", Manager: appliancetest.MustAccountID(t, box, "anna"), ID: h.ID}.Install(box), "service-unknown")
		want(" KEY=second")

		_, _, err = registry.AddRunner(ctx, robin, "wiki", "")
		wantErrorCode(t, err, "hosted-no-runners")
		_, err = registry.Create(ctx, robin, "notes", service.Change{})
		_, _, tokenErr := registry.AddRunner(ctx, robin, "notes", "")
		must(t, errors.Join(err, tokenErr))
		wantErrorCode(t, servicestest.HostedRecords{T: t, Name: "notes", Manager: robin, ID: 0}.Install(box), "hosted-has-runners")

		must(t, errors.Join(registry.Remove(ctx, robin, "wiki"), registry.Restore(ctx, robin, "wiki")))
		want(" KEY=second")

		// A program whose secrets are lost says so, and recovers when they are entered again.
		must(t, box.Core().Vault.Delete(ctx, "service"))
		s, _ := registry.ByName("wiki")
		_, err = registry.ResolveProgram(s, nil)
		wantErrorCode(t, err, "hosted-secrets-lost")
		must(t, h.Edit(box, func(p *circlestate.Program) { p.IsStopped = true }))
		must(t, h.Install(box, plain, servicestest.SecretVariable("KEY", "third")))
		want(" KEY=third")

		for i := range service.MaxTotalSecretsSize / 30000 {
			_, err := registry.Create(ctx, robin, fmt.Sprint("big", i), service.Change{})
			if err = errors.Join(err, servicestest.HostedRecords{T: t, Name: fmt.Sprint("big", i), Manager: robin, ID: 0}.Install(box, servicestest.SecretVariable("KEY", strings.Repeat("x", 30000)))); err != nil {
				t.Fatal(err)
			}
		}
		wantErrorCode(t, h.Install(box, servicestest.SecretVariable("KEY", strings.Repeat("x", 30000))), "hosted-vault-full")
	})
}

func TestProgramRecords_FullQuotaLeavesLeaseAndDeletions(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, box := v.T, v.T.Context(), boxes[0]
		h, large := servicestest.CreateHostedRecords(t, box, appliancetest.MustAccountID(t, box, "robin"), "wiki"), string(appliancetest.RandomBytes(1, 100_000))
		must(t, h.Put(h.Store(box), objects.ImagePrefix+"layer", large))
		must(t, box.Circle().UpdateBoxSettings(ctx, appliancetest.MustAccountID(t, box, "anna"), func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{h.Manager: 90_000}
		}))
		run := h.Run(v.Env, box)
		for _, body := range []string{"small", large} {
			if err := h.Put(run, "1", body); !errors.Is(err, objects.ErrFull) || !errors.Is(err, space.ErrQuotaExceeded) {
				t.Errorf("%d bytes beyond the quota: %v", len(body), err)
			}
		}
		must(t, run.Delete(ctx, objects.ImagePrefix+"layer"))
		for _, name := range strings.Fields("a1 a2 a3 a4 a5 a6 b") {
			must(t, h.Put(run, name, ""))
		}
		if got := h.Describe(run, "a"); got != "a1= a2= a3= a4= a5= a6=" {
			t.Errorf("listed %q", got)
		}
		must(t, h.Put(run, "1", large[:80_000]))
		must(t, box.RaftNode().CollectGarbage(ctx))
		if stats, err := box.RaftNode().Scrub(ctx, nil); err != nil || h.Describe(run, "1") != "1="+large[:80_000] {
			t.Errorf("the object is unreadable after garbage collection and a scrub: %+v, %v", stats, err)
		}
	})
}

func fileInTar(archive, name string) string {
	r := tar.NewReader(strings.NewReader(archive))
	for header, err := r.Next(); err == nil; header, err = r.Next() {
		if content, _ := io.ReadAll(r); header.Name == name {
			return string(content)
		}
	}
	return ""
}

func TestProgramRecords_ExportHasDataSettingsAndImage(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, box := v.T, v.T.Context(), boxes[0]
		h := servicestest.CreateHostedRecords(t, box, appliancetest.MustAccountID(t, box, "robin"), "wiki", circlestate.Variable{Name: "MODE", Value: "open"}, servicestest.SecretVariable("KEY", "hush"))
		archive := imagetest.Archive(t, imagetest.New(t, "arm64", imagetest.Config{Cmd: []string{"/wiki"}}, imagetest.Files(t, map[string]string{"wiki": "program"})))
		info, err := image.Import(ctx, h.Store(box), bytes.NewReader(archive), t.TempDir(), image.Options{})
		must(t, errors.Join(err, h.Edit(box, func(p *circlestate.Program) { p.Image = info.Digest }), h.SaveSnapshot(h.Store(box), "lost side")))
		for e := range h.Store(box).List(ctx, "snapshots/", "") { // as a merge sets them aside
			body, err := h.Store(box).Open(ctx, e.Name)
			must(t, errors.Join(err, h.Store(box).Put(ctx, "aside/Oak Lane/2030-01-02 03.04.05/"+e.Name, body, e.Meta)))
		}
		must(t, h.SaveSnapshot(h.Store(box), "newest"))

		body := box.LoggedInBrowser("robin").Get("/me/export").WantStatus(200).Body
		all, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
		must(t, err)
		read := func(name string) string {
			i := slices.IndexFunc(all.File, func(f *zip.File) bool { return strings.HasSuffix(f.Name, "Services/wiki (program)/"+name) })
			if i < 0 {
				t.Fatalf("the export lacks %s", name)
			}
			content, err := fs.ReadFile(all, all.File[i].Name)
			must(t, err)
			return string(content)
		}
		if a, b := fileInTar(read("data.tar"), "data/db"), fileInTar(read("data Oak Lane 2030-01-02 03.04.05.tar"), "data/db"); a != "newest" || b != "lost side" {
			t.Errorf("the data is %q, and %q was set aside", a, b)
		}
		if settings := read("settings.json"); !strings.Contains(settings, `"MODE": "open"`) || !strings.Contains(settings, `"KEY"`) || strings.Contains(settings, "hush") {
			t.Errorf("settings: %s", settings)
		}
		if again, err := image.Import(ctx, objectstest.New(), strings.NewReader(read("image.tar")), t.TempDir(), image.Options{}); err != nil || again.Digest != info.Digest {
			t.Errorf("the exported image is %+v: %v", again, err)
		}

		// "redhen export wiki" gets the snapshot that it has listed, even if the program saves again.
		robin := appliancetest.NewAPIUser(t, box, "robin")
		path := robin.Call("GET /v1/spaces/wiki/tree?path=/program", "").Matches(`"path": ?"([^"]+)",\s*"name": ?"data.tar"`)[0]
		must(t, h.SaveSnapshot(h.Store(box), "later"))
		if got := fileInTar(robin.Call("GET /v1/spaces/wiki/file?path="+path, "").Body, "data/db"); got != "newest" {
			t.Errorf("%s has %q", path, got)
		}
		appliancetest.NewAPIUser(t, box, "anna").Call("GET /v1/spaces/wiki/file?path="+path, "").WantStatus(404)
	})
}

// The side that leaves changes the settings and the secrets. Both sides run the program.
func TestProgramRecords_ReunionKeepsOneHistory(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, stays, leaves := v.T, boxes[0], boxes[1]
		h := servicestest.CreateHostedRecords(t, stays, appliancetest.MustAccountID(t, stays, "bela"), "wiki", servicestest.SecretVariable("KEY", "common"))
		must(t, h.Put(h.Run(v.Env, stays), "data/1", "common"))
		v.WaitForReplication(2, 3*time.Minute)
		bela := leaves.LoggedInBrowser("bela")
		bela.PostWithPassword("/circle/part", "bela", "box", string(leaves.ID()), "anyway", "yes")
		bela.WaitForText("/box/out", "@left-circle.own")
		bela.PostWithPassword("/box/out/own", "bela", "circle", "Ducks").WantText("@own-circle.done|circle=Ducks")
		time.Sleep(30 * time.Second)
		must(t, h.Install(leaves, servicestest.SecretVariable("KEY", "new")))
		for _, box := range boxes {
			run := h.Run(v.Env, box)
			must(t, errors.Join(h.Put(run, "data/2", box.Name), h.Put(run, objects.ImagePrefix+box.Name, "")))
		}
		mergestest.RequestMerge(v.Env, leaves, stays, stays.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(v.Env, leaves, stays)
		h.WantMerged(v.Env, stays, leaves, "KEY=new")
	})
}

// Each house takes over and runs the program. The one that gives way has changed the secrets.
func TestProgramRecords_DoubleTakeoverKeepsOneHistory(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill, oak := v.T, v.T.Context(), boxes[0], boxes[1]
		h := servicestest.CreateHostedRecords(t, mill, appliancetest.MustAccountID(t, mill, "robin"), "wiki", servicestest.SecretVariable("KEY", "common"))
		must(t, h.Put(h.Run(v.Env, mill), "data/1", "common"))
		v.WaitForReplication(2, 3*time.Minute)
		takeOver := func(box *appliancetest.Box, lostHouse string) {
			time.Sleep(time.Minute)
			must(t, box.Circle().TakeOver(ctx, []string{lostHouse}, box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin)))
			run := h.Run(v.Env, box)
			must(t, errors.Join(h.Put(run, "data/2", box.Name), h.Put(run, objects.ImagePrefix+box.Name, "")))
		}
		oak.Stop()
		takeOver(mill, "oak house")
		mill.Stop()
		oak.Start()
		takeOver(oak, "Mill Lane")
		must(t, h.Install(oak, servicestest.SecretVariable("KEY", "new")))
		mill.Start()
		// A box that knows of the fork admits the other side without an approval.
		v.WaitUntil("both see the fork", 5*time.Minute, func() bool { return oak.Core().Rejoin.Fork() != nil && mill.Core().Rejoin.Fork() != nil })
		key, err := oak.Authenticator().UnlockKeeperKey(ctx, appliancetest.MustAccountID(t, oak, "bela"), appliancetest.PasswordFor("bela"))
		must(t, errors.Join(err, oak.Core().Rejoin.ChooseSide("Mill Lane", key)))
		v.WaitUntil("oak gives way", 2*time.Minute, func() bool { return len(oak.Log.LinesContaining("yielding to the other side of the fork")) > 0 })
		oak.Stop()
		oak.Start()
		h.WantMerged(v.Env, mill, oak, "KEY=new")
	})
}
