package appliancetest_test

import (
	"encoding/json"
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
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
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
		w := appliancetest.New(t, appliancetest.Config{Encryption: true, EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}})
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
	anna := v.logIn(v.mill, "anna")
	v.waitForPageText(anna, "/", "Encrypt the boxes")
	anna.getPage("/circle").mustContain("Encryption is off")
	anna.getPage(encryptionPath+"/on").mustContain("no other house is online", "new router", "You could lose everything", "Wi-Fi password")
	sheet := anna.postWithPassword(encryptionPath+"/on", "anna").mustContain("Keep it away from the boxes")
	code = sheet.submatch(recoveryCodePattern)
	v.logIn(v.mill, "ben").getPage(sheet.FinalPath).mustContain("That page has expired")
	anna.postForm(sheet.FinalPath, "group", "").mustContain("That doesn’t match")
	anna.getPage(encryptionPath).mustContain("Encryption is off")
	anna.postForm(sheet.FinalPath, "group", strings.ToUpper(code[len(code)-5:])).mustContain("not every box is protected", "Not protected yet")
	v.mill.WaitForLockState(disklock.StateLocked)
	v.oak.WaitForLockState(disklock.StateLocked)
	robin := v.logIn(v.mill, "robin")
	v.waitForPageText(robin, encryptionPath, "Oak Lane Partly protected")
	anna.getPage(encryptionPath).mustContain("not every box is protected", "sudo redhen lock wipe")
	v.waitForPageText(anna, "/circle", "it doesn’t fully protect")
	robin.getPage("/me").mustContain("even if the boxes are encrypted: The person anna and The person ben.")
	v.logIn(v.oak, "ben").getPage("/me").mustContain("A keeper’s password can unlock a stolen box")
	return code
}

func (v encryptionPagesEnv) checkOnlyKeepersWithPasswordsAct() {
	robin, anna := v.logIn(v.mill, "robin"), v.logIn(v.mill, "anna")
	for _, action := range []string{"/on", "/off", "/code", "/new-code", "/mode"} {
		robin.postWithPassword(encryptionPath+action, "robin", "mode", "never").mustContain("Only keepers")
		anna.postWithPassword(encryptionPath+action, "robin", "mode", "never").mustContain("Wrong password")
	}
	v.logIn(v.mill, "ben").postWithPassword(encryptionPath+"/mode", "ben", "mode", "never")
	if s := v.mill.DiskLock().Status(); !s.Enabled || s.HasUnconfirmedCode || v.mill.HasClearKey() {
		v.t.Fatalf("a refused request had an effect: %+v", s)
	}
	time.Sleep(2 * time.Second) // the wrong passwords delay the next login by one second
}

func (v encryptionPagesEnv) replaceCode(oldCode string) (code string) {
	ben := v.logIn(v.oak, "ben")
	oldSheet := ben.postWithPassword(encryptionPath+"/code", "ben").mustContain(oldCode)
	sheet := ben.postWithPassword(encryptionPath+"/new-code", "ben")
	code = sheet.submatch(recoveryCodePattern)
	ben.getPage("/").mustContain("Save your new recovery code")
	ben.getPage(oldSheet.FinalPath).mustContain("the code has changed")
	ben.postForm(sheet.FinalPath, "group", code).mustContain("Recovery code confirmed")
	ben.postForm(encryptionPath+"/check", "password", "a guess").mustContain("That doesn’t unlock this box")
	ben.postForm(encryptionPath+"/check", "password", code).mustContain("That works")
	return code
}

// restartOakBehindNewRouter returns a browser on the home network of the locked box.
func (v encryptionPagesEnv) restartOakBehindNewRouter() webSession {
	v.oak.Stop()
	v.oak.ReplaceRouter()
	v.oak.Start()
	visitor := webSession{v.t, v.oak.NewBrowser()}
	v.waitForPageText(visitor, "/", "A keeper needs to approve this box")
	return visitor
}

func (v encryptionPagesEnv) approveNewRouter() {
	v.restartOakBehindNewRouter()
	anna := v.logIn(v.mill, "anna")
	link := anna.getPage("/").mustContain("has started with a different router", "The person ben still has it").submatch(`href="([^"]*/approve[^"]*)"`)
	v.waitForPageText(anna, encryptionPath, "Offline or locked. Last status")
	if home := v.logIn(v.mill, "ben").getPage("/").mustContain("if you still have it"); strings.Contains(home.Body, "Get a new box") {
		v.t.Error("the keeper of the waiting box is advised to replace it")
	}
	if !slices.ContainsFunc(reportedFaults(v.t, v.mill), func(f status.Fault) bool { return f.Code == status.CodeUnlockApproval }) {
		v.t.Error("the status lacks the unlock request")
	}
	anna.getPage(anna.getPage(link).submatch(`href="(/circle/gone[^"]*)"`)).mustContain("oak")
	v.logIn(v.mill, "robin").postWithPassword(link, "robin").mustContain("Only keepers")
	anna.postWithPassword(link, "robin").mustContain("Wrong password")
	anna.postWithPassword(link, "anna").mustContain("Approved")
	v.oak.WaitOpen()
	anna.getPage(link).mustContain("isn’t waiting for approval")
}

func (v encryptionPagesEnv) unlockByHand(oldCode, code string) {
	visitor := v.restartOakBehindNewRouter()
	outsider := v.oak.NewBrowser()
	outsider.ClientAddr = netip.MustParseAddr("198.51.100.9")
	if got := outsider.PostForm("/unlock", "password", code); got.StatusCode != http.StatusForbidden {
		v.t.Errorf("unlocking from the internet: status %d", got.StatusCode)
	}
	visitor.getPage("/").mustContain("This box is locked", "Nothing is lost", "Password or recovery code")
	visitor.postForm("/unlock", "password", oldCode).mustContain("That doesn’t unlock this box")
	visitor.postForm("/unlock", "password", code).mustContain("Box unlocked")
	v.oak.WaitOpen()
	webSession{v.t, v.oak.NewBrowser()}.postForm("/unlock", "password", code).mustContain("Log in")
}

func (v encryptionPagesEnv) turnOff() {
	ben := v.logIn(v.oak, "ben")
	ben.postWithPassword(encryptionPath+"/mode", "ben", "mode", "sometimes").mustContain("Choose when to lock this box")
	ben.postWithPassword(encryptionPath+"/mode", "ben", "mode", "never").mustContain("Saved")
	v.waitForPageText(v.logIn(v.mill, "robin"), "/circle", "encryption is turned off for this box")
	ben.postWithPassword(encryptionPath+"/off", "ben").mustContain("Encryption is off")
	v.mill.WaitForLockState(disklock.StateOff)
}

// callLockAPI sends a request to mill over the network, with Anna's basic authentication.
func (v encryptionPagesEnv) callLockAPI(action, keeper string, wantStatus int) (result api.LockResult) {
	v.t.Helper()
	body, err := json.Marshal(api.LockRequest{KeeperLogin: keeper, Password: appliancetest.PasswordFor(keeper), BoxNameOrID: "oak", Mode: "never"})
	must(v.t, err)
	got := v.mill.NewBrowser().Do("POST", "/v1/lock/"+action, strings.NewReader(string(body)), "Authorization", basicAuth("anna", appliancetest.PasswordFor("anna")))
	if got.StatusCode != wantStatus {
		v.t.Fatalf("%s by %s: status %d, want %d: %s", action, keeper, got.StatusCode, wantStatus, got.Body)
	}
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
		v.restartOakBehindNewRouter().postForm("/unlock", "password", key).mustContain("Box unlocked")
		v.oak.WaitOpen()
		v.WaitForReplication(2, 5*time.Minute)

		anna := v.logIn(v.mill, "anna")
		v.waitForPageText(anna, encryptionPath, "Oak Lane Encrypted")
		anna.postWithPassword("/circle/gone", "anna", "box", "oak", "fate", "stolen", "confirm", "Oak Lane")
		v.waitForPageText(anna, "/circle", "It was encrypted when it was last online")
	})
}

func (v encryptionPagesEnv) checkEventLog() {
	robin := v.logIn(v.mill, "robin")
	for _, text := range []string{"anna turned on disk encryption.", "ben replaced the recovery code", "anna approved unlocking oak", "turned off disk encryption."} {
		v.waitForPageText(robin, "/circle/log", text)
	}
}
