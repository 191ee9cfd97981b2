package appliancetest_test

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/feature/merges"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/pair"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

// withWebEnv runs a scenario in simulated time, in an environment that has the web UI enabled and
// no boxes yet.
func withWebEnv(t *testing.T, scenario func(t *testing.T, w *appliancetest.Env)) {
	synctest.Test(t, func(t *testing.T) {
		scenario(t, newSimulation(t, appliancetest.Config{EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}}))
	})
}

// sendClientRequest sends a request without cookies and with the given Authorization header, as a
// sync client does.
func sendClientRequest(box *appliancetest.Box, method, path, body, authorization string) pagetest.Response {
	return box.NewBrowser().Do(method, path, strings.NewReader(body), "Authorization", authorization)
}

func basicAuth(login, password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(login, password)
	return r.Header.Get("Authorization")
}

// digestAuth returns the Authorization header that answers the Digest challenge in a response, for
// a GET request, as Windows does.
func digestAuth(challenge pagetest.Response, login, password, path string) string {
	sum := func(parts ...string) string { return fmt.Sprintf("%x", md5.Sum([]byte(strings.Join(parts, ":")))) }
	_, nonce, _ := strings.Cut(strings.Join(challenge.Header.Values("WWW-Authenticate"), " "), `nonce="`)
	nonce, _, _ = strings.Cut(nonce, `"`)
	return fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri=%q, cnonce="c", nc=00000001, qop=auth, response=%q`,
		login, account.DigestRealm, nonce, path, sum(sum(login, account.DigestRealm, password), nonce, "00000001", "c", "auth", sum("GET", path)))
}

// startBoxWithCircle starts a box, creates a circle on it, and waits until the circle reaches
// the newest format level.
func startBoxWithCircle(w *appliancetest.Env, name, house, circle, keeper string, machine *p2ptest.Machine) *appliancetest.Box {
	b := w.StartBox(name, house, machine)
	b.CreateCircle(circle, keeper)
	b.WaitSettled()
	return b
}

// requestMerge makes the keeper of the applicant box request a circle merge with the target box. It
// checks that both boxes show the same verification pictures, and then submits the answer of the
// target's keeper.
func requestMerge(w *appliancetest.Env, applicant, target *appliancetest.Box, invite, answer string) {
	w.T.Helper()
	applicantKeeper, targetKeeper := applicant.LoggedInBrowser(applicant.KeeperLogin), target.LoggedInBrowser(target.KeeperLogin)
	applicantKeeper.PostForm("/circle/join/ask", "ticket", invite, "password", appliancetest.PasswordFor(applicant.KeeperLogin)).WantText("@marry.asking.text")
	pictures := regexp.MustCompile(`<ol class="pictures">.*</ol>`)
	applicantPictures := pictures.FindString(applicantKeeper.WaitForText("/circle/joining", "@joining.wait.text").Body)
	targetKeeper.Get("/").WantText("@marry.suitor")
	targetPage := targetKeeper.Get("/invite/box").WantText("Keepers can read all files of both circles. Keepers in their circle: ", "The person "+applicant.KeeperLogin)
	if pictures.FindString(targetPage.Body) != applicantPictures {
		w.T.Errorf("other pictures at %s than %s", target.Name, applicantPictures)
	}
	for _, l := range mergeCoordinatorOf(applicant).Status().PendingMerge.Preview.RenamedLogins {
		targetPage.WantText("the person joining will log in as " + l.NewName)
	}
	if robin, err := target.Circle().Account("robin"); err == nil {
		member := api.Caller{Account: robin.ID, Credential: api.ByPassword, Translator: i18n.English()}
		if seen, err := merges.GetMergeStatus.Do(w.T.Context(), target.Operations(), member, api.None{}); err != nil || len(seen.Applicants) > 0 {
			w.T.Errorf("a member sees %+v, %v", seen, err)
		}
	}
	answered := targetKeeper.PostForm("/invite/circle/answer", "which", string(applicant.ID()), "say", answer)
	if answer == "yes" {
		answered.WantText("@admit.merge").Submit("@admit.button", "password", appliancetest.PasswordFor(target.KeeperLogin))
	}
}

// restartIntoMergedCircle waits until box b logs that it is moving to the merged circle, and then
// crashes and restarts it. It checks that b is then in the same circle as the box into.
func restartIntoMergedCircle(w *appliancetest.Env, b, into *appliancetest.Box) {
	w.T.Helper()
	w.WaitUntil(b.Name+" follows", 2*time.Minute, func() bool { return len(b.Log.LinesContaining("box follows its circle")) > 0 })
	b.Crash()
	b.Start()
	if got, want := b.Circle().Roster().Circle(), into.Circle().Roster().Circle(); got != want {
		w.T.Fatalf("%s is in circle %s, want %s", b.Name, got, want)
	}
}

func mustAccountID(t *testing.T, b *appliancetest.Box, login string) ident.AccountID {
	a, err := b.Circle().Account(login)
	if err != nil {
		t.Fatal(err)
	}
	return a.ID
}

// TestMerge_ResolvesNameConflictsAndKeepsData covers two friends who have each created a circle
// with one box. Both houses are named Home, and both circles have a user named robin. The friends
// merge the circles through the web UI. The applicant's house is then destroyed, and no data may be
// lost.
func TestMerge_ResolvesNameConflictsAndKeepsData(t *testing.T) {
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		oak := startBoxWithCircle(w, "oak", "Home", "Hens", "ada", w.Net.AddMachine())
		mill := startBoxWithCircle(w, "mill", "Home", "Ducks", "bert", w.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		oak.AddAccount("robin")
		oak.AddAccount("dora")
		mill.AddAccount("dora") // with the same password in both circles
		theirRobin := circle.UserDetails{LoginName: "robin", FullName: "Robin Duck", Password: "a pond in the rain"}
		robin, err := mill.Circle().AddAccount(t.Context(), mustAccountID(t, mill, "bert"), theirRobin)
		if err != nil {
			t.Fatal(err)
		}
		device, phone := account.NewAppPassword("robin", "phone")
		if _, err := mill.RaftNode().ProposeCommand(t.Context(), circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: robin.ID, AppPassword: device}}); err != nil {
			t.Fatal(err)
		}
		photo := randomBytes(1, 300_000)
		oak.MustWrite("ada", "/hens.jpg", randomBytes(2, 300_000))
		mill.MustWrite("bert", "/ducks.jpg", []byte("an older version"))
		mill.MustWrite("bert", "/ducks.jpg", photo)
		bert, invite := mill.LoggedInBrowser("bert"), oak.CreateTicket()
		sendClientRequest(mill, "PUT", "/remote.php/dav/files/robin/pond.txt", "quack", basicAuth("robin", phone))

		bert.Get("/p").WantText("@marry.taken")
		bert.PostForm("/circle/join", "ticket", mill.CreateTicket()).WantText("@marry.no.own")
		bert.PostForm("/circle/join", "ticket", invite).WantText("Merge Ducks into Hens", "The merged circle will be called Hens", "Robin Duck will log in as robin2",
			"The house Home will be renamed Home 2", "Keepers in their circle: The person ada")
		bert.PostForm("/circle/join/ask", "ticket", invite, "password", "not his password").WantText("Merge Ducks into Hens")
		if len(mergeCoordinatorOf(oak).Applicants()) > 0 || mergeCoordinatorOf(mill).Status().Stage != circlemerge.StageNone {
			t.Fatal("somebody is asked without a keeper's word")
		}
		requestMerge(w, mill, oak, invite, "no")
		bert.WaitForText("/circle/joining", "Your friend declined")
		if state := oak.Circle().Inviter().Tickets()[0].State; state != pair.TicketRevoked {
			t.Errorf("the declined invitation is in state %d", state)
		}
		requestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		mill.MustWrite("bert", "/meanwhile.txt", []byte("written while it happens"))
		restartIntoMergedCircle(w, mill, oak)
		mill.LoggedInBrowser("bert").Get("/circle/joining").WantText("Welcome to Hens")
		mill.MustHaveFile("bert", "/ducks.jpg", photo)
		w.WaitForReplication(2, 3*time.Minute)
		mill.MustHaveFile("ada", "/hens.jpg", randomBytes(2, 300_000))
		wantNewKeepers(t, oak, "robin", time.Time{}, "bert at Home 2")
		wantNewKeepers(t, oak, "robin2", time.Time{}, "ada at Home")
		wantNewKeepers(t, oak, "bert", time.Time{}, "ada at Home")
		mill.LoggedInBrowser("dora").Get("/").WantText("Someone else also had the username dora", "log out and log in as dora2")
		if _, err := oak.Authenticator().ChangePassword(t.Context(), mustAccountID(t, oak, "robin"), theirRobin.Password, "taken from a namesake"); !errors.Is(err, account.ErrWrongCredentials) {
			t.Errorf("one Robin's password counts for the other: %v", err)
		}

		mill.Destroy()
		time.Sleep(15 * time.Second)
		if err := oak.Circle().TakeOver(t.Context(), []string{"Home 2"}, "ada", appliancetest.PasswordFor("ada")); err != nil {
			t.Fatal(err)
		}
		oak.MustHaveFile("bert", "/ducks.jpg", photo)
		oak.MustHaveFile("bert", "/meanwhile.txt", []byte("written while it happens"))
		files, _ := oak.OpenUserSpace(t.Context(), "bert")
		if versions, err := files.Versions(t.Context(), "/ducks.jpg"); err != nil || len(versions) != 2 {
			t.Errorf("%d versions, %v", len(versions), err)
		}
		localRobin := oak.LoggedInBrowser("robin")
		localRobin.Get("/circle/log").WantText("The circle Ducks was merged into Hens")
		const pond = "/dav/robin/pond.txt"
		sendClientRequest(oak, "GET", "/remote.php/dav/files/robin/pond.txt", "", basicAuth("robin", phone)).WantText("quack")
		sendClientRequest(oak, "GET", pond, "", basicAuth("robin", phone)).WantText("quack")
		sendClientRequest(oak, "GET", pond, "", digestAuth(sendClientRequest(oak, "GET", pond, "", ""), "robin", phone, pond)).WantText("quack")
		sendClientRequest(oak, "GET", pond, "", basicAuth("robin", appliancetest.PasswordFor("robin"))).WantStatus(http.StatusNotFound)
		localRobin.PostForm("/login", "login", "robin", "password", theirRobin.Password).WantText("Your username is now robin2")
	})
}

// TestMerge_SurvivesPowerCuts crashes both boxes while the applicant's circle state is frozen for
// the merge. While the inviter is offline, file writes must keep working and users must see why
// other changes are refused. The merge must complete when the inviter returns.
func TestMerge_SurvivesPowerCuts(t *testing.T) {
	testtier.LongOnly(t)
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		oak := startBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		requestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		for mergeCoordinatorOf(mill).Status().Stage != circlemerge.StageTransferring {
			time.Sleep(5 * time.Millisecond)
		}
		oak.Crash()
		mill.Crash()
		mill.Start()
		mill.MustWrite("bert", "/meanwhile.txt", []byte("written while it waits"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := mill.Circle().AddAccount(ctx, mustAccountID(t, mill, "bert"), appliancetest.UserFor("late"))
		if refusal, ok := errors.AsType[*circle.RefusedError](err); !ok || refusal.Code != circlestate.FrozenForMerge {
			t.Errorf("an account while the records are closed: %v", err)
		}
		mill.LoggedInBrowser("bert").PostForm("/circle/joining/no").WantText("@marry.no.too-late", "Merging Ducks into Hens")
		oak.Start()
		restartIntoMergedCircle(w, mill, oak)
		oak.WaitForFile("bert", "/meanwhile.txt", []byte("written while it waits"), 2*time.Minute)
	})
}

// TestMerge_ExplainsObstaclesInPreview checks that the web UI explains what prevents a merge before
// anyone is asked to approve it.
func TestMerge_ExplainsObstaclesInPreview(t *testing.T) {
	testtier.LongOnly(t)
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		oak := startBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		bert, invite := mill.LoggedInBrowser("bert"), oak.CreateTicket()
		previewMerge := func() pagetest.Response { return bert.PostForm("/circle/join", "ticket", invite) }
		bert.PostForm("/circle/join", "ticket", "a line of nothing").WantText("Invitation link")
		for range circle.MaxUsers - 1 {
			if _, err := oak.Circle().InviteUser(t.Context(), mustAccountID(t, oak, "ada"), "", "A Guest"); err != nil {
				t.Fatal(err)
			}
		}
		previewMerge().WantText("@marry.no.too-many-people|most=100", "Nothing was changed")
		oak.Stop()
		previewMerge().WantText("isn’t responding")
	})
}
