//go:build !race || long

package main

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// irreversibleCommands has each command that asks in [app.confirm] or for a house's name, with its old
// form if it has one, words of its warning, and a pattern for the request that cannot be undone. The client
// calls a route that has an alias by that alias, which older boxes know too.
var irreversibleCommands = []struct{ line, oldLine, warning, request string }{
	{"account delete mia", "account remove mia", "deletes the account mia", "DELETE /v1/accounts/mia"},
	{"bucket delete-history b", "bucket purge-history b", "deleted objects of b", "DELETE /v1/buckets/b/history"},
	{"bucket protection b off", "bucket protect b off", "deleted objects of b", "PUT /v1/buckets/b/protection"},
	{"service delete git --as anna", "service purge git --as anna --yes", "secrets of git", "POST /v1/services/git/purge"},
	{"backup delete-old usb --as anna", "backup prune usb --keeper anna", "may be lost permanently", "POST /v1/backups/prune"},
	{"backup give-up anna", "backup recover anna --dismiss", "can’t be brought back", "DELETE /v1/backups/recovery"},
	{"backup disk format usb1 --as anna", "backup disk add usb1 --erase --keeper anna", "Holiday films", `POST /v1/backups/disks .*"id":"usb1","erase":true`},
	{"backup partner delete Ducks", "backup partner stop Ducks --yes", "only copy", "DELETE .*Ducks"},
	{"backup partner delete-old Ducks", "backup partner set Ducks --confirm-pruning", "Ducks deleted", `Ducks.*:true`},
	{"box unsent delete", "unsent --give-up", "are lost", "DELETE /v1/unsent"},
	{"box disk /dev/sdz", "disk /dev/sdz --erase Big_disk", "Everything on /dev/sdz", "POST /v1/disks .*Big disk"},
	{"box retire", "retire --confirm mill", "mill at Mill Lane", "POST /v1/retire .*mill"},
	{"box report-lost oak --as anna", "gone oak --keeper anna --confirm Oak_Road", "Mia's changes", "POST /v1/gone .*Oak Road"},
	{"box replace oak elm --as anna", "replace oak elm --keeper anna --confirm Oak_Road", "Mia's changes", "POST /v1/gone .*Oak Road"},
	{"website delete Recipes", "", "goes offline", "DELETE /v1/sites/recipes"},
	{"box reset", "reset", "technical help", "POST /v1/anew"},
	{"circle takeover Oak --as anna", "takeover Oak --keeper anna", "are gone", "POST /v1/takeover "},
	{"circle takeover --keep Oak --as anna", "takeover --keep Oak --keeper anna", "cannot be undone", "POST /v1/keep"},
	{"circle split oak --as anna", "split oak --keeper anna", "permanently", "POST /v1/part .*sesame"},
	{"circle merge TICKET --as anna", "merge TICKET --keeper anna", "cannot be undone", "POST /v1/marriage .*sesame"},
	{
		"invite gift --house H --box b --keeper k --onto /dev/sdz", "gift --house H --box b --keeper k --onto /dev/sdz --yes",
		"Everything on /dev/sdz", "POST /v1/gifts ",
	},
}

func TestConfirm_IrreversibleCommandsNeedYesWithoutATerminal(t *testing.T) {
	box := startFakeBox(t)
	for _, c := range irreversibleCommands {
		request := regexp.MustCompile(c.request + ".*")
		r := box.run(t, c.line, strings.NewReader("sesame\nyes\n"))
		if !errors.Is(r.err, errCannotAsk) || request.MatchString(r.requests) || !strings.Contains(r.stderr, c.warning) || r.stdout != "" {
			t.Errorf("redhen %s: %+v", c.line, r)
		}
		r = box.run(t, c.line+" --yes", strings.NewReader("sesame\n"))
		if c.oldLine == "" {
			if !request.MatchString(r.requests) {
				t.Errorf("redhen %s --yes: %+v", c.line, r)
			}
			continue
		}
		old := box.run(t, c.oldLine, strings.NewReader("sesame\n"))
		if sent := request.FindString(r.requests); sent == "" || sent != request.FindString(old.requests) {
			t.Errorf("redhen %s --yes: %+v\nredhen %s: %+v", c.line, r, c.oldLine, old)
		}
		if strings.Contains(old.stderr, c.warning) && !strings.Contains(c.oldLine, "--confirm Oak") { // that preview is old
			t.Errorf("redhen %s has new output: %s", c.oldLine, old.stderr)
		}
	}
}

func TestConfirm_EveryDeleteCommandIsTested(t *testing.T) {
	for _, cmd := range visibleCommands(newCommandTree()) {
		name := commandName(cmd)
		isTested := slices.ContainsFunc(irreversibleCommands, func(c struct{ line, oldLine, warning, request string }) bool {
			return strings.HasPrefix(c.line+" ", name+" ")
		})
		if regexp.MustCompile(`^(Delete|Erase)|[Pp]ermanently`).MatchString(cmd.Short) && !isTested {
			t.Errorf("%q cannot be undone: make it call confirm, and add it to irreversibleCommands", name)
		}
	}
}

func TestBackupDiskAdd_SendsTheID(t *testing.T) {
	r := startFakeBox(t).run(t, "backup disk add usb1 --as anna", strings.NewReader("sesame\n"))
	if !strings.Contains(r.requests, `"id":"usb1"}`) {
		t.Errorf("%+v", r)
	}
}
