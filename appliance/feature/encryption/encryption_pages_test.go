package appliancetest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/encryption"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
)

const (
	encryptionPath      = "/circle/encryption"
	recoveryCodePattern = `id="recovery-code">([^<]+)<`
)

// encryptionPagesEnv is a circle of Anna's box mill and Ben's box oak. Robin keeps no box.
type encryptionPagesEnv struct {
	webCircleEnv
	mill, oak *appliancetest.Box
}

func withEncryptionPages(t *testing.T, fn func(encryptionPagesEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, appliancetest.Config{Encryption: true, EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}})
		mill, oak := w.StartBox("mill", "Mill Lane", w.Net.AddMachine()), w.StartBox("oak", "Oak Lane", w.Net.AddMachine())
		mill.CreateCircle("Henhouse", "anna")
		oak.Join(mill, "ben")
		mill.AddAccount("robin")
		w.WaitForReplication(2, 5*time.Minute)
		fn(encryptionPagesEnv{webCircleEnv{w, t}, mill, oak})
	})
}

func TestEncryptionPages_FromTurningOnToTurningOff(t *testing.T) {
	testtier.LongOnly(t)
	withEncryptionPages(t, func(v encryptionPagesEnv) {
		oldCode := v.turnOn()
		v.checkOnlyKeepersWithPasswordsAct()
		code := v.replaceCode(oldCode)
		v.approveNewRouter()
		v.unlockByHand(oldCode, code)
		v.turnOff()
		v.checkEventLog()
	})
}

func (v encryptionPagesEnv) turnOn() (code string) {
	anna := v.mill.LoggedInBrowser("anna")
	anna.WaitForText("/", "@lock.offer")
	anna.Get("/circle").WantText("@lock.off")
	anna.Get(encryptionPath+"/on").WantText("@lock.terms.person", "new router", "@lock.terms.loss", "@field.wifi-password")
	sheet := anna.PostWithPassword(encryptionPath+"/on", "anna").WantText("@lock.code.keep")
	code = sheet.Matches(recoveryCodePattern)[0]
	v.mill.LoggedInBrowser("ben").Get(sheet.FinalPath).WantText("@lock.code.expired")
	anna.PostForm(sheet.FinalPath, "group", "").WantText("@lock.code.group.wrong")
	anna.Get(encryptionPath).WantText("@lock.off")
	anna.PostForm(sheet.FinalPath, "group", strings.ToUpper(code[len(code)-5:])).WantText("@lock.on.some", "Not protected yet")
	v.mill.WaitForLockState(disklock.StateLocked)
	v.oak.WaitForLockState(disklock.StateLocked)
	robin := v.mill.LoggedInBrowser("robin")
	robin.WaitForText(encryptionPath, "Oak Lane Partly protected")
	anna.Get(encryptionPath).WantText("@lock.on.some", "sudo redhen lock wipe")
	anna.WaitForText("/circle", "@fault.box-unprotected.what")
	robin.Get("/me").WantText("@lock.readers.text|keepers=The person anna and The person ben")
	v.oak.LoggedInBrowser("ben").Get("/me").WantText("@lock.terms.password")
	return code
}

func (v encryptionPagesEnv) checkOnlyKeepersWithPasswordsAct() {
	robin, anna := v.mill.LoggedInBrowser("robin"), v.mill.LoggedInBrowser("anna")
	for _, action := range []string{"/on", "/off", "/code", "/new-code", "/mode"} {
		refusal := "Only keepers"
		if action == "/mode" {
			refusal = "@box.not-yours"
		}
		robin.PostWithPassword(encryptionPath+action, "robin", "mode", "never").WantText(refusal)
		anna.PostWithPassword(encryptionPath+action, "robin", "mode", "never").WantText("Wrong password")
	}
	v.mill.LoggedInBrowser("ben").PostWithPassword(encryptionPath+"/mode", "ben", "mode", "never")
	if s := v.mill.Core().DiskLock.Status(); !s.Enabled || s.HasUnconfirmedCode || v.mill.HasClearKey() {
		v.t.Fatalf("a refused request had an effect: %+v", s)
	}
	for login, isKeeper := range map[string]bool{"robin": false, "ben": true} {
		by := api.Caller{Account: mustAccountID(v.t, v.mill, login), Credential: api.ByPassword, Translator: i18n.English()}
		s, err := encryption.GetLockStatus.Do(v.t.Context(), v.mill.Operations(), by, api.None{})
		if err != nil || len(s.Boxes) != 2 || (len(s.UnlockedBy) > 0) != isKeeper || strings.Contains(fmt.Sprint(s), "lock wipe") != isKeeper {
			v.t.Errorf("%s reads %+v, %v", login, s, err)
		}
	}
	time.Sleep(2 * time.Second) // the wrong passwords delay the next login by one second
}

func (v encryptionPagesEnv) replaceCode(oldCode string) (code string) {
	ben := v.oak.LoggedInBrowser("ben")
	oldSheet := ben.PostWithPassword(encryptionPath+"/code", "ben").WantText(oldCode)
	sheet := ben.PostWithPassword(encryptionPath+"/new-code", "ben")
	code = sheet.Matches(recoveryCodePattern)[0]
	ben.Get("/").WantText("@lock.code.pending")
	ben.Get(oldSheet.FinalPath).WantText("@lock.code.expired")
	ben.PostForm(sheet.FinalPath, "group", code).WantText("Recovery code confirmed")
	ben.PostForm(encryptionPath+"/check", "password", "a guess").WantText("That doesn’t unlock this box")
	ben.PostForm(encryptionPath+"/check", "password", code).WantText("That works")
	return code
}

// restartOakBehindNewRouter returns a browser on the home network of the locked box.
func (v encryptionPagesEnv) restartOakBehindNewRouter() *appliancetest.Browser {
	v.oak.Stop()
	v.oak.ReplaceRouter()
	v.oak.Start()
	visitor := v.oak.NewBrowser()
	visitor.WaitForText("/", "@stuck.locked.what.approval")
	return visitor
}

func (v encryptionPagesEnv) approveNewRouter() {
	v.restartOakBehindNewRouter()
	anna := v.mill.LoggedInBrowser("anna")
	link := anna.Get("/").WantText("@lock.request.other-router", "The person ben still has it").Matches(`href="([^"]*/approve[^"]*)"`)[0]
	anna.WaitForText(encryptionPath, "@lock.offline")
	v.mill.LoggedInBrowser("ben").Get("/").WantText("@lock.approve.text.own").WantNo("@deed.new")
	if !slices.ContainsFunc(reportedFaults(v.t, v.mill), func(f status.Fault) bool { return f.Code == status.CodeUnlockApproval }) {
		v.t.Error("the status lacks the unlock request")
	}
	anna.Get(anna.Get(link).Matches(`href="(/circle/gone[^"]*)"`)[0]).WantText("oak")
	v.mill.LoggedInBrowser("robin").PostWithPassword(link, "robin").WantText("Only keepers")
	anna.PostWithPassword(link, "robin").WantText("Wrong password")
	anna.PostWithPassword(link, "anna").WantText("Approved")
	v.oak.WaitOpen()
	anna.Get(link).WantText("@lock.error.no-unlock-request")
}

func (v encryptionPagesEnv) unlockByHand(oldCode, code string) {
	visitor := v.restartOakBehindNewRouter()
	outsider := v.oak.NewBrowser()
	outsider.ClientAddr = netip.MustParseAddr("198.51.100.9")
	outsider.PostForm("/unlock", "password", code).WantStatus(http.StatusForbidden)
	visitor.Get("/").WantText("@stuck.locked.head", "@lost.nothing", "@lock.secret")
	visitor.PostForm("/unlock", "password", oldCode).WantText("That doesn’t unlock this box")
	visitor.PostForm("/unlock", "password", code).WantText("@lock.unlocked")
	v.oak.WaitOpen()
	v.oak.NewBrowser().PostForm("/unlock", "password", code).WantText("Log in")
}

func (v encryptionPagesEnv) turnOff() {
	ben := v.oak.LoggedInBrowser("ben")
	ben.PostWithPassword(encryptionPath+"/mode", "ben", "mode", "sometimes").WantText("@lock.error.invalid-mode")
	ben.PostWithPassword(encryptionPath+"/mode", "ben", "mode", "never").WantText("Saved")
	v.mill.LoggedInBrowser("robin").WaitForText("/circle", "@lock.state.never")
	ben.PostWithPassword(encryptionPath+"/off", "ben").WantText("@lock.off")
	v.mill.WaitForLockState(disklock.StateOff)
}

// callLockAPI sends a request to mill over the network, with Anna's basic authentication.
func (v encryptionPagesEnv) callLockAPI(action, keeper string, wantStatus int) (result encryption.LockResult) {
	v.t.Helper()
	body, err := json.Marshal(encryption.LockRequest{KeeperLogin: keeper, Password: appliancetest.PasswordFor(keeper), BoxNameOrID: "oak", Mode: "never"})
	must(v.t, err)
	got := v.mill.NewBrowser().Do("POST", "/v1/lock/"+action, strings.NewReader(string(body)), "Authorization", basicAuth("anna", appliancetest.PasswordFor("anna")))
	got.WantStatus(wantStatus)
	must(v.t, json.Unmarshal([]byte(got.Body), &result))
	return result
}

func TestEncryptionAPI_UnlocksAnotherBoxUntilItIsStolen(t *testing.T) {
	testtier.LongOnly(t)
	withEncryptionPages(t, func(v encryptionPagesEnv) {
		v.EnableLocking(v.mill)
		// This is what "redhen lock wipe" leaves behind. A simulated box cannot fill its disk.
		must(t, os.WriteFile(filepath.Join(statedir.DataDir(v.oak.StateDir), statedir.EncryptionStepFile), []byte("done"), 0o600))
		v.callLockAPI("mode", "ben", http.StatusConflict)
		v.restartOakBehindNewRouter()
		v.callLockAPI("approve", "anna", http.StatusOK)
		v.oak.WaitOpen()
		key := v.callLockAPI("key", "anna", http.StatusOK).DiskKey
		v.restartOakBehindNewRouter().PostForm("/unlock", "password", key).WantText("@lock.unlocked")
		v.oak.WaitOpen()
		v.WaitForReplication(2, 5*time.Minute)

		anna := v.mill.LoggedInBrowser("anna")
		anna.WaitForText(encryptionPath, "Oak Lane Encrypted")
		anna.PostWithPassword("/circle/gone", "anna", "box", "oak", "fate", "stolen", "confirm", "Oak Lane")
		anna.WaitForText("/circle", "@lock.stolen.locked")
	})
}

func (v encryptionPagesEnv) checkEventLog() {
	robin := v.mill.LoggedInBrowser("robin")
	for _, text := range []string{"anna turned on disk encryption.", "ben replaced the recovery code", "anna approved unlocking oak", "turned off disk encryption."} {
		robin.WaitForText("/circle/log", text)
	}
}
