//go:build long

package appliancetest_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/objects/objectstest"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// hostedRecords is a hosted service whose program never runs, because no box has a container runtime.
type hostedRecords struct {
	t       *testing.T
	name    string
	manager ident.AccountID
	id      ident.ShardID
}

func createHostedRecords(t *testing.T, at *appliancetest.Box, manager ident.AccountID, name string, env ...circlestate.Variable) hostedRecords {
	s, err := servicesOf(at).Create(t.Context(), manager, name, service.Change{})
	must(t, err)
	h := hostedRecords{t, name, manager, s.ID}
	must(t, h.install(at, env...))
	return h
}

func (h hostedRecords) install(at *appliancetest.Box, env ...circlestate.Variable) error {
	return h.edit(at, func(p *circlestate.Program) {
		*p = circlestate.Program{Image: "sha256:" + strings.Repeat("a", 64), Port: 80, MemoryMiB: 64, DiskMiB: 64, Env: env}
	})
}

func (h hostedRecords) edit(at *appliancetest.Box, change func(*circlestate.Program)) error {
	return servicesOf(at).SetProgram(h.t.Context(), h.manager, h.name, func(p *circlestate.Program) error { change(p); return nil }, nil)
}

// environment returns the program's variables, or "" after an error.
func (h hostedRecords) environment(at *appliancetest.Box) string {
	s, _ := servicesOf(at).ByName(h.name)
	env, _ := servicesOf(at).Environment(s, map[string]string{"REDHEN_URL": "https://wiki.example"})
	return strings.Join(env, " ")
}

// hasValidClientSecret reports whether the circle accepts the client secret that the program gets.
func (h hostedRecords) hasValidClientSecret(at *appliancetest.Box) bool {
	s, _ := servicesOf(at).ByName(h.name)
	s.Program.Args = []string{"${REDHEN_CLIENT_SECRET}"}
	args, err := servicesOf(at).Arguments(s, nil)
	return err == nil && s.MatchesClientSecret(args[0])
}

func (h hostedRecords) store(at *appliancetest.Box) objects.Store {
	return service.Objects(at.RaftNode().Space(h.id))
}

// run takes the lease at a box, and returns the store of that run.
func (h hostedRecords) run(w *appliancetest.Env, at *appliancetest.Box) objects.Store {
	agent, id := &lease.Agent{Bucket: at.RaftNode().Space(h.id), Box: at.ID(), RunnerID: at.Name, Owner: objects.Author}, fmt.Sprintf("%016x", time.Now().UnixNano())
	w.WaitUntil("the lease is held at "+at.Name, 2*time.Minute, func() bool {
		time.Sleep(lease.PollInterval)
		reply, _ := agent.Handle(h.t.Context(), lease.Request{Op: lease.OpAcquire, RunID: id, Secret: id})
		return reply.IsHeld
	})
	return h.store(at).Fenced(agent.ETag(id))
}

func (h hostedRecords) put(s objects.Store, name, body string) error {
	return s.Put(h.t.Context(), name, strings.NewReader(body), nil)
}

// describe lists the objects that have a prefix as NAME=BODY.
func (h hostedRecords) describe(s objects.Store, prefix string) string {
	var list []string
	for e, err := range s.List(h.t.Context(), prefix, "") {
		must(h.t, err)
		r, err := s.Open(h.t.Context(), e.Name)
		if err != nil {
			return err.Error() // a merge has just replaced the object
		}
		body, err := io.ReadAll(r)
		must(h.t, errors.Join(err, r.Close()))
		list = append(list, e.Name+"="+string(body))
	}
	return strings.Join(list, " ")
}

func secretVariable(name, value string) circlestate.Variable {
	return circlestate.Variable{Name: name, Value: value, IsSecret: true}
}

func wantErrorCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*space.CodedError](err); !ok || e.Code != code || strings.ContainsAny(space.ExplainError(err).String(), "{}") || strings.Contains(space.ExplainError(err).String(), "trouble.") {
		t.Errorf("got %v (%s), want a message with the code %s", err, space.ExplainError(err), code)
	}
}

func TestProgramRecords_SettingsAndSecrets(t *testing.T) {
	withDatedCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, ctx, box := v.t, v.t.Context(), boxes[0]
		registry, robin := servicesOf(box), mustAccountID(t, box, "robin")
		plain := circlestate.Variable{Name: "URL", Value: "${REDHEN_URL}/$HOME/${OTHER}"}
		h := createHostedRecords(t, box, robin, "wiki", plain, secretVariable("KEY", "first$"))
		want := func(secrets string) {
			t.Helper()
			names, _ := box.Core().Gateway.Vault.Names("service")
			if got := h.environment(box); got != "URL=https://wiki.example/$HOME/${OTHER}"+secrets || len(names) != 1 || !h.hasValidClientSecret(box) {
				t.Errorf("the environment is %q, want the secrets %q; the vault has %q", got, secrets, names)
			}
		}
		want(" KEY=first$")
		if record := fmt.Sprint(*spaceRecord(t, box, h.id).Program()); strings.Contains(record, "first") {
			t.Errorf("the record has the secret: %s", record)
		}
		secret, err := registry.ResetClientSecret(ctx, robin, "wiki")
		if s, _ := registry.ByName("wiki"); err != nil || !s.MatchesClientSecret(secret) {
			t.Errorf("the new client secret does not work: %v", err)
		}
		want(" KEY=first$")

		// Going back to these settings finds the newest value of the secret, for eight days.
		goBack := func() error { return h.install(box, plain, secretVariable("KEY", "")) }
		must(t, registry.SetProgram(ctx, robin, "wiki", func(*circlestate.Program) error { return nil }, map[string]string{"KEY": "second"}))
		must(t, h.install(box, plain))
		want("")
		must(t, goBack())
		want(" KEY=second")
		wantErrorCode(t, h.install(box, secretVariable("UNKNOWN", "")), "hosted-secret-missing")

		must(t, h.edit(box, func(p *circlestate.Program) { p.Volumes = []string{" /data/git ", "/data/", "", "/etc//wiki", "/data"} }))
		if got := spaceRecord(t, box, h.id).Program().Volumes; !slices.Equal(got, []string{"/data", "/etc/wiki"}) {
			t.Errorf("volumes %q", got)
		}
		for code, change := range map[string]func(*circlestate.Program){
			"image": func(p *circlestate.Program) { p.Image = "" }, "port": func(p *circlestate.Program) { p.Port = 0 },
			"memory": func(p *circlestate.Program) { p.MemoryMiB = 1 }, "disk": func(p *circlestate.Program) { p.DiskMiB = 5000 },
			"volume": func(p *circlestate.Program) { p.Volumes = []string{"/"} }, "argument": func(p *circlestate.Program) { p.Args = []string{"\xff"} },
			"variable": func(p *circlestate.Program) { p.Env[1].Value = "\x00" },
			"size":     func(p *circlestate.Program) { p.Env[1].Value = strings.Repeat("x", service.MaxSecretsSize) },
		} {
			wantErrorCode(t, h.edit(box, change), "hosted-"+code)
		}
		wantErrorCode(t, hostedRecords{t, "wiki", mustAccountID(t, box, "anna"), h.id}.install(box), "service-unknown")
		want(" KEY=second")

		_, _, err = registry.AddRunner(ctx, robin, "wiki", "")
		wantErrorCode(t, err, "hosted-no-runners")
		_, err = registry.Create(ctx, robin, "notes", service.Change{})
		_, _, tokenErr := registry.AddRunner(ctx, robin, "notes", "")
		must(t, errors.Join(err, tokenErr))
		wantErrorCode(t, hostedRecords{t, "notes", robin, 0}.install(box), "hosted-has-runners")

		must(t, errors.Join(registry.Remove(ctx, robin, "wiki"), registry.Restore(ctx, robin, "wiki")))
		want(" KEY=second")

		// A program whose secrets are lost says so, and recovers when they are entered again.
		must(t, box.Core().Gateway.Vault.Delete(ctx, "service"))
		s, _ := registry.ByName("wiki")
		_, err = registry.Environment(s, nil)
		wantErrorCode(t, err, "hosted-secrets-lost")
		must(t, h.edit(box, func(p *circlestate.Program) { p.IsStopped = true }))
		must(t, h.install(box, plain, secretVariable("KEY", "third")))
		want(" KEY=third")

		for i := range service.MaxTotalSecretsSize / 30000 {
			_, err := registry.Create(ctx, robin, fmt.Sprint("big", i), service.Change{})
			if err = errors.Join(err, hostedRecords{t, fmt.Sprint("big", i), robin, 0}.install(box, secretVariable("KEY", strings.Repeat("x", 30000)))); err != nil {
				t.Fatal(err)
			}
		}
		wantErrorCode(t, h.install(box, secretVariable("KEY", strings.Repeat("x", 30000))), "hosted-vault-full")
	})
}

// The service has one copy, so one of the two boxes works on it without a replica.
func TestProgramRecords_StoreWorksAtEveryBoxAndOutlivesInstaller(t *testing.T) {
	withDatedCircle(t, []string{"anna", "bela"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, ctx := v.t, v.t.Context()
		h := hostedRecords{t, "wiki", mustAccountID(t, boxes[0], "robin"), ident.NewShardID()}
		replicas, err := boxes[0].RaftNode().InitialReplicas(h.id, h.manager, 1)
		must(t, err)
		must(t, sitesOf(boxes[0]).CommitCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Replicas: replicas, Space: circlestate.Space{
			ID: h.id, Name: h.name, Title: h.name, OwnerID: h.manager, DesiredCopyCount: 1, Bucket: &circlestate.Bucket{}, Site: &circlestate.Site{Service: &circlestate.Service{}},
		}}}))
		must(t, h.install(boxes[0], secretVariable("KEY", "secret")))
		boxes[0].LoggedInBrowser("anna").Get("/circle/end?who=robin").WantText("@sites.after.hosted", "@sites.after.unmanaged|titles=“wiki”")
		must(t, boxes[0].Circle().RemoveAccount(ctx, "robin"))
		v.WaitSettled()
		if p := readCircleState(t, boxes[0], func(v circlestate.View) circlestate.Placement { p, _ := v.Placement(h.id); return p }); len(p.Replicas) != 1 {
			t.Fatalf("replicas %+v", p.Replicas)
		}
		previous := h.store(boxes[0]).Fenced("")
		for i, box := range []*appliancetest.Box{boxes[0], boxes[1], boxes[0]} {
			run, name, body := h.run(v.Env, box), fmt.Sprint("data/", i), randomBytes(byte(i), 1<<20+1)
			must(t, run.Create(ctx, name, bytes.NewReader(body), []byte("meta")))
			_, openErr := run.Open(ctx, "absent")
			if !errors.Is(run.Create(ctx, name, strings.NewReader(""), nil), fs.ErrExist) || !errors.Is(openErr, fs.ErrNotExist) ||
				!errors.Is(h.put(previous, name, "late"), objects.ErrFenced) || !errors.Is(previous.Delete(ctx, name), objects.ErrFenced) {
				t.Errorf("%s: an error is missing", box.Name)
			}
			for _, reader := range boxes {
				must(t, h.store(reader).Barrier(ctx))
				if h.describe(h.store(reader), "data/") != name+"="+string(body) || h.environment(reader) != "KEY=secret" {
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
		h.manager = mustAccountID(t, boxes[1], "bela")
		bela.PostForm("/sites/left", "site", "wiki", "what", "give", "heir", string(h.manager)).WantText("@orphan.given")
		must(t, h.edit(boxes[1], func(p *circlestate.Program) { p.Port++ }))
	})
}

func TestProgramRecords_FullQuotaLeavesLeaseAndDeletions(t *testing.T) {
	withDatedCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, ctx, box := v.t, v.t.Context(), boxes[0]
		h, large := createHostedRecords(t, box, mustAccountID(t, box, "robin"), "wiki"), string(randomBytes(1, 100_000))
		must(t, h.put(h.store(box), objects.ImagePrefix+"layer", large))
		must(t, box.Circle().UpdateBoxSettings(ctx, mustAccountID(t, box, "anna"), func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{h.manager: 90_000}
		}))
		run := h.run(v.Env, box)
		for _, body := range []string{"small", large} {
			if err := h.put(run, "1", body); !errors.Is(err, objects.ErrFull) || !errors.Is(err, space.ErrQuotaExceeded) {
				t.Errorf("%d bytes beyond the quota: %v", len(body), err)
			}
		}
		must(t, run.Delete(ctx, objects.ImagePrefix+"layer"))
		for _, name := range strings.Fields("a1 a2 a3 a4 a5 a6 b") {
			must(t, h.put(run, name, ""))
		}
		if got := h.describe(run, "a"); got != "a1= a2= a3= a4= a5= a6=" {
			t.Errorf("listed %q", got)
		}
		must(t, h.put(run, "1", large[:80_000]))
		must(t, box.RaftNode().CollectGarbage(ctx))
		if stats, err := box.RaftNode().Scrub(ctx, nil); err != nil || h.describe(run, "1") != "1="+large[:80_000] {
			t.Errorf("the object is unreadable after garbage collection and a scrub: %+v, %v", stats, err)
		}
	})
}

// saveSnapshot saves a volume with one file.
func (h hostedRecords) saveSnapshot(s objects.Store, content string) error {
	dir := filepath.Join(h.t.TempDir(), "volumes")
	replica := snapshot.Open(s, snapshot.Dir{Path: dir, Sync: func() error { return nil }})
	defer replica.Close()
	must(h.t, errors.Join(replica.CatchUp(h.t.Context()), replica.MarkDirty(), os.MkdirAll(dir+"/data", 0o755), os.WriteFile(dir+"/data/db", []byte(content), 0o644)))
	_, err := replica.Save(h.t.Context(), s, nil, snapshot.Label{})
	return err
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
	withDatedCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, ctx, box := v.t, v.t.Context(), boxes[0]
		h := createHostedRecords(t, box, mustAccountID(t, box, "robin"), "wiki", circlestate.Variable{Name: "MODE", Value: "open"}, secretVariable("KEY", "hush"))
		archive := imagetest.Archive(t, imagetest.New(t, "arm64", imagetest.Config{Cmd: []string{"/wiki"}}, imagetest.Files(t, map[string]string{"wiki": "program"})))
		info, err := image.Import(ctx, h.store(box), bytes.NewReader(archive), t.TempDir(), image.Options{})
		must(t, errors.Join(err, h.edit(box, func(p *circlestate.Program) { p.Image = info.Digest }), h.saveSnapshot(h.store(box), "lost side")))
		for e := range h.store(box).List(ctx, "snapshots/", "") { // as a merge sets them aside
			body, err := h.store(box).Open(ctx, e.Name)
			must(t, errors.Join(err, h.store(box).Put(ctx, "aside/Oak Lane/2030-01-02 03.04.05/"+e.Name, body, e.Meta)))
		}
		must(t, h.saveSnapshot(h.store(box), "newest"))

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
		robin := newDataUser(t, box, "robin")
		path := robin.call("GET /v1/spaces/wiki/tree?path=/program", "").Matches(`"path": ?"([^"]+)",\s*"name": ?"data.tar"`)[0]
		must(t, h.saveSnapshot(h.store(box), "later"))
		if got := fileInTar(robin.call("GET /v1/spaces/wiki/file?path="+path, "").Body, "data/db"); got != "newest" {
			t.Errorf("%s has %q", path, got)
		}
		newDataUser(t, box, "anna").call("GET /v1/spaces/wiki/file?path="+path, "").WantStatus(404)
	})
}

// The side that leaves changes the settings and the secrets. Both sides run the program.
func TestProgramRecords_ReunionKeepsOneHistory(t *testing.T) {
	withDatedCircle(t, []string{"anna", "bela"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, stays, leaves := v.t, boxes[0], boxes[1]
		h := createHostedRecords(t, stays, mustAccountID(t, stays, "bela"), "wiki", secretVariable("KEY", "common"))
		must(t, h.put(h.run(v.Env, stays), "data/1", "common"))
		v.WaitForReplication(2, 3*time.Minute)
		bela := leaves.LoggedInBrowser("bela")
		bela.PostWithPassword("/circle/part", "bela", "box", string(leaves.ID()), "anyway", "yes")
		bela.WaitForText("/box/out", "@out.own")
		bela.PostWithPassword("/box/out/own", "bela", "circle", "Ducks").WantText("@own.done|circle=Ducks")
		time.Sleep(30 * time.Second)
		must(t, h.install(leaves, secretVariable("KEY", "new")))
		for _, box := range boxes {
			run := h.run(v.Env, box)
			must(t, errors.Join(h.put(run, "data/2", box.Name), h.put(run, objects.ImagePrefix+box.Name, "")))
		}
		requestMerge(v.Env, leaves, stays, stays.CreateTicket(), "yes")
		restartIntoMergedCircle(v.Env, leaves, stays)
		h.wantMerged(v.Env, stays, leaves, "KEY=new")
	})
}

// Each house takes over and runs the program. The one that gives way has changed the secrets.
func TestProgramRecords_DoubleTakeoverKeepsOneHistory(t *testing.T) {
	withDatedCircle(t, []string{"anna", "bela"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, ctx, mill, oak := v.t, v.t.Context(), boxes[0], boxes[1]
		h := createHostedRecords(t, mill, mustAccountID(t, mill, "robin"), "wiki", secretVariable("KEY", "common"))
		must(t, h.put(h.run(v.Env, mill), "data/1", "common"))
		v.WaitForReplication(2, 3*time.Minute)
		takeOver := func(box *appliancetest.Box, lostHouse string) {
			time.Sleep(time.Minute)
			must(t, box.Circle().TakeOver(ctx, []string{lostHouse}, box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin)))
			run := h.run(v.Env, box)
			must(t, errors.Join(h.put(run, "data/2", box.Name), h.put(run, objects.ImagePrefix+box.Name, "")))
		}
		oak.Stop()
		takeOver(mill, "oak house")
		mill.Stop()
		oak.Start()
		takeOver(oak, "Mill Lane")
		must(t, h.install(oak, secretVariable("KEY", "new")))
		mill.Start()
		// A box that knows of the fork admits the other side without an approval.
		v.WaitUntil("both see the fork", 5*time.Minute, func() bool { return oak.Core().Rejoin.Fork() != nil && mill.Core().Rejoin.Fork() != nil })
		key, err := oak.Authenticator().UnlockKeeperKey(ctx, mustAccountID(t, oak, "bela"), appliancetest.PasswordFor("bela"))
		must(t, errors.Join(err, oak.Core().Rejoin.ChooseSide("Mill Lane", key)))
		v.WaitUntil("oak gives way", 2*time.Minute, func() bool { return len(oak.Log.LinesContaining("yielding to the other side of the fork")) > 0 })
		oak.Stop()
		oak.Start()
		h.wantMerged(v.Env, mill, oak, "KEY=new")
	})
}

// wantMerged waits until both boxes have the winner's data, the loser's data set aside, the images
// of both, and the given environment.
func (h hostedRecords) wantMerged(w *appliancetest.Env, winner, loser *appliancetest.Box, env string) {
	h.t.Helper()
	want := fmt.Sprintf("data/1=common data/2=%s; image/mill= image/oak=; data/1=common data/2=%s; %s", winner.Name, loser.Name, env)
	for _, box := range []*appliancetest.Box{winner, loser} {
		got := ""
		for deadline := time.Now().Add(3 * time.Minute); got != want || !h.hasValidClientSecret(box); time.Sleep(2 * time.Second) {
			if time.Now().After(deadline) {
				h.t.Fatalf("%s has %q, want %q and a valid client secret", box.Name, got, want)
			}
			if aside, _ := service.ListSetAsideData(h.t.Context(), box.RaftNode().Space(h.id)); len(aside) == 1 {
				got = strings.Join([]string{h.describe(h.store(box), "data/"), h.describe(h.store(box), objects.ImagePrefix), h.describe(aside[0].Store, ""), h.environment(box)}, "; ")
			}
		}
	}
}
