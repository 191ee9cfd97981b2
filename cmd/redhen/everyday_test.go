//go:build !race || long

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance"
	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/images/layout"
	"redhen/provision/testtier/testkit"
)

const everydayPassword = "three brown hens"

// everydayBox is a real box with the keeper anna and the member mia, who is logged in on this computer.
type everydayBox struct {
	*appliance.Appliance
	state string
}

func startEverydayBox(t *testing.T) everydayBox {
	state := t.TempDir()
	startLoginBox(t) // only for the home folder without a box
	box, err := appliance.Open(appliance.Config{
		StateDir: state, HTTPAddr: "127.0.0.1:0", P2PListenIP: netip.MustParseAddr("127.0.0.1"),
		PasswordHashCost: account.HashCost{Passes: 1, MemoryKiB: 8}, RaftLogSegmentBytes: 512 << 10,
	})
	testkit.Must(t, err)
	done := make(chan error, 1)
	go func() { done <- box.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	b := everydayBox{box, state}
	b.want(t, 0, "", "AT-BOX create --circle Hens --house Mill --box hen --keeper anna")
	for changed := box.RaftNode().CircleChanged(); box.RaftNode().CircleFormatLevel() < layout.FormatLevel; changed = box.RaftNode().CircleChanged() {
		<-changed
	}
	b.want(t, 0, "", "AT-BOX account add mia --name Maria")
	b.want(t, 0, "", "login mia@"+box.Addr())
	return b
}

// want runs a command line in which AT-BOX selects the socket, and ANNA logs in as the keeper. It
// returns the last group of the pattern in the output.
func (b everydayBox) want(t *testing.T, code int, pattern, line string) string {
	t.Helper()
	return b.wantWithInput(t, everydayPassword+"\n", code, pattern, line)
}

func (b everydayBox) wantWithInput(t *testing.T, input string, code int, pattern, line string) string {
	t.Helper()
	args := strings.Fields(strings.NewReplacer("AT-BOX", "--state "+b.state, "ANNA", "--address anna@"+b.Addr()).Replace(line))
	var out strings.Builder
	err := run(t.Context(), args, strings.NewReader(input), &out, &out)
	if err != nil {
		out.WriteString(userMessage(err))
	}
	match := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out.String())
	if exitCode(err) != code || match == nil {
		t.Fatalf("redhen %s: exit code %d, want %d and %s\n%s", line, exitCode(err), code, pattern, &out)
	}
	return match[len(match)-1]
}

func (b everydayBox) miasFiles(t *testing.T) *space.FS {
	mia := testkit.Value(b.Circle().Account("mia"))
	return testkit.Value(b.Space(t.Context(), mia.ID, "mia"))
}

func (b everydayBox) wantFile(t *testing.T, path, content string) {
	t.Helper()
	var got strings.Builder
	err := fileapi.SpaceTree(api.NewClient(b.state), "mia").Download(t.Context(), path, false, &got)
	if err != nil || got.String() != content {
		t.Errorf("%s has %.40q, want %.40q: %v", path, &got, content, err)
	}
}

func pageStatus(t *testing.T, url string) int {
	resp := testkit.Value(http.Get(url))
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

func writeLocalFiles(t *testing.T, files map[string]string) {
	for name, content := range files {
		testkit.Must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		testkit.Must(t, os.WriteFile(name, []byte(content), 0o600))
	}
}

func TestEverydayCommands_WorkAtTheBoxAndAfterLogin(t *testing.T) {
	b := startEverydayBox(t)
	t.Run("upload in another name", b.checkUploadRights)
	t.Run("upload", b.checkUpload)
	t.Run("upload odd names", b.checkUploadOfOddNames)
	t.Run("reset link", b.checkResetLink)
	t.Run("withdraw an invitation", b.checkWithdrawal)
	t.Run("delete a website", b.checkWebsiteDeletion)
	t.Run("upload beyond the quota", b.checkUploadBeyondQuota)
}

func (b everydayBox) checkUploadRights(t *testing.T) {
	writeLocalFiles(t, map[string]string{"note.txt": "hello"})
	b.want(t, 1, "someone else’s name", "account upload note.txt --as anna")
	b.want(t, 1, "someone else’s name", "ANNA account upload note.txt --as mia")
	b.wantWithInput(t, "", 2, "no password given", "account upload note.txt")
	b.want(t, 1, "Specify one with --as", "AT-BOX account upload note.txt")
	b.want(t, 0, "1 file .* to / in the files of mia", "AT-BOX account upload note.txt --as mia")
	mia := testkit.Value(b.Circle().Account("mia"))
	testkit.Eventually(t, time.Minute, 10*time.Millisecond, func() error {
		notices, err := b.Core().Audit.Notices(mia.ID)
		if err == nil && (len(notices) != 1 || notices[0].Kind != audit.FilesRead) {
			err = fmt.Errorf("mia has the notices %+v, want one that her files were opened", notices)
		}
		return err
	})
}

func (b everydayBox) checkUpload(t *testing.T) {
	scan := string(appliancetest.RandomBytes(1, 1_500_000))
	writeLocalFiles(t, map[string]string{"Taxes/return.txt": "first", "Taxes/2026/scan.pdf": scan, "Taxes/.empty": "", "outside/secret": "x"})
	written := time.Date(2020, 3, 4, 5, 6, 7, 0, time.UTC)
	testkit.Must(t, os.Chtimes("Taxes/return.txt", written, written))
	testkit.Must(t, os.Mkdir("Taxes/2027", 0o700))
	testkit.Must(t, os.Symlink("../outside", "Taxes/link"))
	testkit.Must(t, syscall.Mkfifo("Taxes/pipe", 0o600))
	const upload = "account upload Taxes/ --to Documents/Money"

	b.want(t, 2, "cannot read missing", upload+" missing")
	b.want(t, 2, "neither a file nor a folder", upload+" Taxes/pipe")
	b.want(t, 1, "name", "account upload Taxes --to ../anna")
	b.want(t, 0, "Uploaded 3 files .* stored in 1 house.\nLeft out.*\n  Taxes/link\n  Taxes/pipe\nKeep the originals", upload)
	b.wantFile(t, "/Documents/Money/Taxes/2026/scan.pdf", scan)
	b.wantFile(t, "/Documents/Money/Taxes/.empty", "")
	list := testkit.Value(b.miasFiles(t).List(t.Context(), "/Documents/Money/Taxes"))
	if len(list) != 4 || list[2].Name != "2027" || !list[3].ModTime.Equal(written) {
		t.Errorf("the folder has %+v", list)
	}

	writeLocalFiles(t, map[string]string{"Taxes/return.txt": "other"})
	const numbered = `\n  Taxes/return.txt as /Documents/Money/Taxes/return \(2\).txt\n`
	b.want(t, 0, "Uploaded 1 file .*Already there: 2 files.*"+numbered, upload)
	b.want(t, 0, "no new files .*Already there: 3 files.*"+numbered, upload)
	b.wantFile(t, "/Documents/Money/Taxes/return.txt", "first")
	b.wantFile(t, "/Documents/Money/Taxes/return (2).txt", "other")

	b.want(t, 0, "Uploaded 1 file", "account upload Taxes/link") // a link that is named is followed
	b.wantFile(t, "/link/secret", "x")

	torn := fileapi.UploadFileRequest{As: "mia", Name: "torn.txt", Fingerprint: "00", Upload: api.Upload{Content: strings.NewReader("x")}}
	if stored, err := fileapi.UploadFile.Call(t.Context(), api.NewClient(b.state), torn); err == nil {
		t.Errorf("content with another fingerprint was stored as %+v", stored)
	}
}

func (b everydayBox) checkUploadOfOddNames(t *testing.T) {
	const odd = "-50% #1 ?a=b&c+d\\ ’.txt"
	writeLocalFiles(t, map[string]string{
		"odd/" + odd: "1", "odd/e\u0301.txt": "2", "odd/two\nlines": "3", "odd/\x01": "4", "odd/..\x01/up": "5", "odd/clash": "6",
		"other/odd/CLASH": "7", "third/odd/clash/inside": "8",
	})
	var report uploadReport
	testkit.Must(t, json.Unmarshal([]byte(b.want(t, 1, `\{.*\n\}`, "account upload odd --json")), &report))
	if report.NewCount != 4 || len(report.Renamed) != 1 || len(report.Failures) != 2 || report.IsComplete {
		t.Errorf("the report is %+v", &report)
	}
	b.want(t, 0, `as /odd/CLASH \(2\)`, "account upload other/odd")
	b.want(t, 0, `third/odd/clash as /odd/clash \(3\)`, "account upload third/odd")
	for path, content := range map[string]string{odd: "1", "é.txt": "2", "twolines": "3", "clash": "6", "CLASH (2)": "7", "clash (3)/inside": "8"} {
		b.wantFile(t, "/odd/"+path, content)
	}
}

func (b everydayBox) checkUploadBeyondQuota(t *testing.T) {
	writeLocalFiles(t, map[string]string{"big/film": string(appliancetest.RandomBytes(2, 6_000_000))})
	b.want(t, 0, "", "AT-BOX account quota mia 1MB")
	for _, box := range []string{"", "AT-BOX --as mia "} {
		b.want(t, 1, "no new files.*Already there: 1 file.*incomplete.*\n  big/film$", box+"account upload big Taxes/2026 --to Documents/Money/Taxes")
	}
	if info, err := b.miasFiles(t).Stat(t.Context(), "/Documents/Money/Taxes/big/film"); err == nil {
		t.Errorf("the refused file exists: %+v", info)
	}
}

func (b everydayBox) checkResetLink(t *testing.T) {
	b.want(t, 1, "Only a keeper", "account reset-link anna")
	b.want(t, 1, "Only a keeper", "AT-BOX account reset-link anna --as mia")
	b.want(t, 2, "--as is required", "AT-BOX account reset-link mia")
	b.wantWithInput(t, "a wrong password\n", 1, "password", "AT-BOX account reset-link mia --as anna")
	b.want(t, 1, "for yourself", "ANNA account reset-link anna")
	b.want(t, 1, "", "ANNA account reset-link Maria") // her full name
	b.want(t, 0, "", "AT-BOX account add ben")
	link := b.want(t, 0, `(http\S+).*Anyone with the link`, "AT-BOX account reset-link ben --as anna")
	if status := pageStatus(t, link); status != http.StatusOK {
		t.Errorf("%s has the status %d", link, status)
	}
	code := b.want(t, 0, `"link": "http\S+/reset/(\S+)"`, "ANNA account reset-link Ben --json")
	testkit.Value(b.Circle().ResetPasswordWithCode(t.Context(), code, "seven warm eggs"))
	b.wantWithInput(t, "seven warm eggs\n", 0, "", "bucket list --address ben@"+b.Addr())
}

func (b everydayBox) checkWithdrawal(t *testing.T) {
	b.want(t, 0, "No invitations", "ANNA invite withdraw")
	links := []string{b.want(t, 0, `http\S+`, "ANNA invite account Zoe"), b.want(t, 0, `http\S+`, "ANNA invite account Zoe")}
	kept := b.want(t, 0, `http\S+`, "ANNA invite account Carl")
	b.want(t, 1, "Only a keeper", "invite withdraw Zoe")
	b.want(t, 1, "No open invitation .*Carl, invited by anna", "ANNA invite withdraw Car")
	id := b.want(t, 1, `Several invitations.*?\n(\w+)  Zoe`, "ANNA invite withdraw Zoe")
	b.want(t, 0, "Withdrew", "ANNA invite withdraw "+id)
	b.want(t, 0, "Withdrew the invitation for Zoe", "AT-BOX invite withdraw zoe")
	for link, want := range map[string]int{links[0]: http.StatusGone, links[1]: http.StatusGone, kept: http.StatusOK} {
		if status := pageStatus(t, link); status != want {
			t.Errorf("%s has the status %d, want %d", link, status, want)
		}
	}
}

func (b everydayBox) checkWebsiteDeletion(t *testing.T) {
	writeLocalFiles(t, map[string]string{"pages/index.html": "Eggs"})
	url := b.want(t, 0, `at (http\S+)`, "website publish Shop pages --audience everybody")
	b.want(t, 1, "Found no website", "ANNA website delete shop --yes")
	b.want(t, 0, "shop-2", "ANNA website publish Shop pages")
	b.want(t, 1, "Several websites", "AT-BOX website delete Shop --yes")
	b.want(t, 1, "editor", "AT-BOX website delete shop --as anna --yes")
	b.want(t, 2, "goes offline.*add --yes", "website delete shop")
	if status := pageStatus(t, url); status != http.StatusOK {
		t.Fatalf("%s has the status %d before its deletion", url, status)
	}
	b.want(t, 0, "Deleted the website shop\\.", "website delete shop --yes")
	b.want(t, 0, "^shop-2 [^\n]*\n$", "AT-BOX website list")
	b.want(t, 0, "Deleted the website shop-2", "AT-BOX website delete shop-2 --yes")
}
