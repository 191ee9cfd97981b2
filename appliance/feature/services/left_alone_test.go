//go:build long

package services_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicestest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// lastSnapshot returns the ID of a snapshot with the present settings and all earlier writes.
func (e hostedEnv) lastSnapshot(at *appliancetest.Box) string {
	e.T.Helper()
	e.waitUntilSaved(at)
	e.WaitSettled()
	return fmt.Sprint(e.history(at)[0].Seq)
}

func (e hostedEnv) wantKey(at *appliancetest.Box, want string) {
	e.T.Helper()
	e.WaitUntil("the program has the key "+want+" and a valid client secret", 3*time.Minute, func() bool {
		s, err := servicesOf(at).ByName(e.name)
		return err == nil && e.variable(at, "KEY") == want && s.MatchesClientSecret(e.variable(at, "REDHEN_CLIENT_SECRET"))
	})
}

// replaceKey returns the last snapshot with the first key, and gives the program the key "second".
func (e hostedEnv) replaceKey() (before string) {
	e.T.Helper()
	e.consent(e.oak)
	before = e.lastSnapshot(e.oak)
	e.change(func(p *circlestate.Program) { p.Env[0].Value = "second" })
	e.wantKey(e.oak, "second")
	return before
}

// askToGoBack opens the page on which Ada confirms that.
func (e hostedEnv) askToGoBack(at *appliancetest.Box, id string) pagetest.Response {
	return at.LoggedInBrowser("ada").Get("/services/" + e.name + "/history?snapshot=" + id)
}

func TestGoBack_RestoresSecretsButNoClientSecret(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		revoked := e.variable(e.oak, "REDHEN_CLIENT_SECRET")
		e.change(func(p *circlestate.Program) {
			p.Env = append(p.Env, servicestest.SecretVariable("PASTED", revoked), servicestest.SecretVariable("SAME", "same"))
		})
		before := e.replaceKey()
		current := testkit.Value(servicesOf(e.oak).ResetClientSecret(t.Context(), e.ada, "notes"))
		e.change(func(p *circlestate.Program) { p.Env[1].Value = current })
		e.wantKey(e.oak, "second")
		after := e.lastSnapshot(e.oak)

		e.askToGoBack(e.oak, before).WantText("@program.go-back.secrets", "KEY").
			WantNo("SAME", "PASTED", "s3cret", "@program.go-back.stolen-secrets", "@program.go-back.lost-secrets").Submit("@program.go-back")
		e.wantKey(e.oak, "s3cret-notes")
		if got := e.variable(e.oak, "PASTED") + " " + e.variable(e.oak, "REDHEN_CLIENT_SECRET"); got != current+" "+current {
			t.Errorf("the program has the client secrets %s, want %s", got, current)
		}
		e.askToGoBack(e.oak, after).Submit("@program.go-back")
		e.wantKey(e.oak, "second")

		// An older box deletes replaced secrets. Going back then says so.
		s := testkit.Value(servicesOf(e.oak).ByName("notes"))
		for _, name := range testkit.Value(e.oak.Core().Vault.Names("service")) {
			if !strings.HasSuffix(name, s.Program.SecretsID) {
				e.must(e.oak.Core().Vault.Delete(t.Context(), name))
			}
		}
		e.askToGoBack(e.oak, before).WantText("@program.go-back.lost-secrets", "KEY").Submit("@program.go-back").WantStatus(200)
		e.wantKey(e.oak, "second")
	})
}

func TestGoBack_KeepsTheSecretsOfAStoppedProgram(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		e.write(e.oak, "post", "kept")
		before := e.lastSnapshot(e.oak)
		e.change(func(p *circlestate.Program) { p.IsStopped = true })
		e.await(e.oak, hosting.StateStopped, "")
		e.change(func(p *circlestate.Program) { p.Env[0].Value = "unused" })
		e.askToGoBack(e.oak, before).Submit("@program.go-back")
		newest := fmt.Sprint(e.history(e.oak)[0].Seq)
		e.change(func(p *circlestate.Program) { p.IsStopped = false })
		e.wantKey(e.oak, "s3cret-notes")
		e.askToGoBack(e.oak, newest).Submit("@program.go-back")
		e.wantKey(e.oak, "unused")
		e.expect(e.oak, "post", "kept")
	})
}

func TestGoBack_KeepsTheSecretsOfAProgramThatNoBoxRuns(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak)
		before := e.lastSnapshot(e.oak)
		e.must(programHostOf(e.oak).Withdraw(e.service))
		time.Sleep(time.Minute)
		e.change(func(p *circlestate.Program) { p.Env[0].Value = "unused" })
		e.askToGoBack(e.oak, before).Submit("@program.go-back")
		newest := fmt.Sprint(e.history(e.oak)[0].Seq)
		e.consent(e.oak)
		e.wantKey(e.oak, "s3cret-notes")
		e.askToGoBack(e.oak, newest).Submit("@program.go-back")
		e.wantKey(e.oak, "unused")
	})
}

// A theft rotates the vault's key, and ends the client secret.
func TestGoBack_WarnsOfStolenSecrets(t *testing.T) {
	withHostedService(t, 3, func(t *testing.T, e hostedEnv) {
		before := e.replaceKey()
		stolen := e.variable(e.oak, "REDHEN_CLIENT_SECRET")
		for _, box := range e.Boxes()[:2] {
			testkit.Value(e.oak.Circle().DeclareStolen(t.Context(), "hill", "", box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin)))
		}
		time.Sleep(2 * time.Minute)
		e.askToGoBack(e.oak, before).WantText("@program.go-back.stolen-secrets").Submit("@program.go-back", "keep-secrets", "yes")
		time.Sleep(time.Minute)
		e.wantKey(e.oak, "second")
		e.askToGoBack(e.oak, before).Submit("@program.go-back")
		e.wantKey(e.oak, "s3cret-notes")
		if testkit.Value(servicesOf(e.oak).ByName("notes")).MatchesClientSecret(stolen) {
			t.Error("the stolen client secret works again")
		}
	})
}

func TestGoBack_RestoresSecretsAfterAMerge(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		before := e.replaceKey()
		e.machines["pond"] = e.program.newMachine(t)
		pond := appliancetest.StartBoxWithCircle(e.Env, "pond", "Pond Lane", "Ducks", "dora", e.Net.AddMachine())
		mergestest.RequestMerge(e.Env, e.oak, pond, pond.CreateTicket(), "yes")
		e.mill.LoggedInBrowser("miller").PostWithPassword("/circle/joining/yes", "miller", "into", string(pond.Circle().Roster().Circle()))
		mergestest.RestartIntoMergedCircle(e.Env, e.oak, pond)
		mergestest.RestartIntoMergedCircle(e.Env, e.mill, pond)
		e.wantKey(pond, "second")
		e.askToGoBack(e.oak, before).Submit("@program.go-back")
		e.wantKey(pond, "s3cret-notes")
	})
}

func TestGoBack_RestoresSecretsAfterASplit(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		before := e.replaceKey()
		e.startInOwnCircle(e.splitOffOak())
		e.wantKey(e.oak, "second")
		e.askToGoBack(e.oak, before).Submit("@program.go-back")
		e.wantKey(e.oak, "s3cret-notes")
	})
}

// The box that stays takes over a program from a compose file, whose secret the box that left knows.
func TestCompose_AsksForNewSecretsAfterASplit(t *testing.T) {
	images := composeImages(t)
	withProgramCircle(t, func(t *testing.T, p programEnv) {
		const path, literal = "/services/notes", "url = ${REDHEN_URL}"
		const yaml = `services: {web: {image: "test:v1", ports: [3000], environment: {KEY: "${KEY:?}"}, volumes: ["./app.ini:/etc/app.ini:ro"]}}`
		asked := p.anna.PostMultipart("/programs/compose", "service", "notes", "compose", yaml, "files=images.tar", images, "files=app.ini", literal)
		preview := asked.Submit("@compose.continue", "service", "notes", "variable-KEY", "known-to-both")
		preview.Submit("@program.install.button", "service", "notes", "audience", "public", "disk", "64 MB")
		p.anna.WaitForText(path+"/progress", "@hosting.ask|service=notes")
		lookUp := func() service.Service { return testkit.Value(servicesOf(p.mill).ByName("notes")) }
		e := hostedEnv{testEnv: &testEnv{Env: p.Env, service: lookUp().ID}, name: "notes"}
		e.WaitForReplication(2, 5*time.Minute)
		e.consent(p.oak, p.mill)
		e.write(p.oak, "post", "common")
		before := e.lastSnapshot(p.oak)
		p.anna.Get(path).WantNo("@program.warning.split")

		p.ben.PostWithPassword("/circle/part", "ben", "box", string(p.oak.ID()), "anyway", "yes")
		e.await(p.mill, hosting.StateRunning, "")
		time.Sleep(2 * time.Minute) // the vault gets a new key
		p.anna.Get(path).WantText("@program.warning.split")
		anna := appliancetest.MustAccountID(t, p.mill, "anna")
		e.must(servicesOf(p.mill).SetProgram(t.Context(), anna, "notes", func(p *circlestate.Program) error {
			p.Env[0].Value = "replaced"
			return nil
		}, nil))
		wantKey := func(want string) {
			time.Sleep(time.Minute)
			e.expect(p.mill, "", "KEY="+want)
		}
		wantKey("replaced")
		e.expect(p.mill, "post", "common")
		p.anna.PostForm(path, "do", "secret")
		p.anna.Get(path).WantNo("@program.warning.split")

		p.anna.Get(path + "/history?snapshot=" + before).WantText("@program.go-back.stolen-secrets").Submit("@program.go-back")
		wantKey("known-to-both")
		resolved := testkit.Value(servicesOf(p.mill).ResolveProgram(lookUp(), map[string]string{"REDHEN_URL": "https://notes.example"}))
		if len(resolved.Files) != 1 || resolved.Files[0].Content != literal {
			t.Errorf("the program has the files %+v", resolved.Files)
		}
	})
}

func TestProgramRecords_ReplacedSecretsLastAsLongAsTheirSnapshots(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, box := v.T, v.T.Context(), boxes[0]
		anna := appliancetest.MustAccountID(t, box, "anna")
		h := servicestest.CreateHostedRecords(t, box, anna, "wiki", servicestest.SecretVariable("KEY", "saved"))
		saved := *appliancetest.SpaceRecord(t, box, h.ID).Program()
		must(t, h.SaveLabelledSnapshot(h.Store(box), "data", hosting.EncodeLabel(saved, "")))
		must(t, h.Install(box, servicestest.SecretVariable("KEY", "never saved")))
		must(t, h.Install(box, servicestest.SecretVariable("KEY", "current")))
		want := func(when string, entries int) {
			t.Helper()
			names := testkit.Value(box.Core().Vault.Names(circlestate.ProgramSecretsDir(h.ID)))
			earlier := testkit.Value(servicesOf(box).EarlierSecrets(testkit.Value(servicesOf(box).ByName("wiki")), saved))
			if len(names) != entries || earlier.Values()["KEY"] != "saved" || h.Environment(box) != "KEY=current" {
				t.Errorf("%s, the vault has %d entries, want %d; the earlier secrets are %v", when, len(names), entries, earlier)
			}
		}
		time.Sleep(11 * time.Minute)
		want("on the first day", 3)
		box.Stop()
		time.Sleep(20 * 24 * time.Hour)
		box.Start()
		time.Sleep(11 * time.Minute)
		want("after weeks", 2)

		// Another program's many large secrets displace only its own.
		big := servicestest.CreateHostedRecords(t, box, anna, "big")
		for i := range 20 {
			must(t, big.Install(box, servicestest.SecretVariable("KEY", fmt.Sprint(i, strings.Repeat("x", 30000)))))
		}
		var total int
		for _, name := range testkit.Value(box.Core().Vault.Names("service")) {
			total += len(testkit.Value(box.Core().Vault.Get(name)))
		}
		if total > service.MaxTotalSecretsSize || total < service.MaxTotalSecretsSize/2 {
			t.Errorf("the secrets take %d bytes", total)
		}
		must(t, servicesOf(box).Remove(ctx, anna, "wiki"))
		must(t, servicesOf(box).Restore(ctx, anna, "wiki"))
		want("after a removal that was undone", 2)

		must(t, servicesOf(box).Remove(ctx, anna, "wiki"))
		must(t, servicesOf(box).Purge(ctx, anna, "wiki"))
		if names := testkit.Value(box.Core().Vault.Names(circlestate.ProgramSecretsDir(h.ID))); len(names) > 0 {
			t.Errorf("a deleted service has left %q", names)
		}
	})
}

func TestHosted_ReportsLastingProblemsAtEveryBox(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		codes := []status.FaultCode{status.CodeContainerFailing, status.CodeProgramNoStandby, status.CodeProgramOneHouse}
		want := func(after time.Duration, wanted ...status.FaultCode) {
			t.Helper()
			time.Sleep(after)
			for _, box := range e.Boxes() {
				got := slices.DeleteFunc(slices.Clone(codes), func(code status.FaultCode) bool { return !e.hasFault(box, code) })
				if !slices.Equal(got, wanted) {
					t.Errorf("%s has the faults %v, want %v", box.Name, got, wanted)
				}
			}
		}
		e.consent(e.oak)
		want(5 * time.Minute)
		want(8*time.Minute, status.CodeProgramNoStandby)
		report := testkit.Value(e.mill.Core().Status.FreshReport(t.Context()))
		isShown := func(login string, isKeeper bool) bool {
			return slices.ContainsFunc(report.VisibleFaultsFor(login, isKeeper), func(f status.Fault) bool { return f.Code == status.CodeProgramNoStandby })
		}
		if !isShown("ada", false) || !isShown("miller", true) || isShown("robin", false) {
			t.Error("the fault must be shown to managers and keepers only")
		}
		e.must(programHostOf(e.mill).Withdraw(e.service))
		want(2*time.Minute, status.CodeProgramOneHouse)
		e.must(e.tryConsent(e.mill))
		want(2 * time.Minute)

		e.program.isCrashing.Store(true)
		e.program.last.Load().stopServing()
		want(5*time.Minute, status.CodeContainerFailing)
		for range 10 { // the program moves between the boxes meanwhile
			want(time.Minute, status.CodeContainerFailing)
		}
		e.change(func(p *circlestate.Program) { p.IsStopped = true })
		want(2 * time.Minute)
	})
}
