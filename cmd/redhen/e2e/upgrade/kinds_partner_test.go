//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/cmd/redhen/boxproc"
)

// backupPartner is a circle with one box, which stores the backups of another circle.
type backupPartner struct {
	*testCircle
	sender      *encryptedCircle
	backupCode  string // of the sender
	storedBytes int64  // after the last call of backUpAtEachBox
}

// pairWithPartner makes the only box of another circle store the backups of c.
func (c *encryptedCircle) pairWithPartner(other *testCircle) *backupPartner {
	c.t.Helper()
	p := &backupPartner{testCircle: other, sender: c}
	invitation := p.invite(backupapi.InviteBackupPartnerRequest{QuotaBytes: 500 << 20})
	c.mustRun(0, "backup", "partner", "join", invitation.Link)
	c.approvePairing(0, invitation.ID)
	p.approvePairing(0, invitation.ID)
	c.retryUntilOK(func() error { return c.run(0, "backup", "list").want(`"kind": "partner"`) })
	p.backupCode = findText(c.t, c.mustRun(0, "backup", "code", "--keeper", keeperLogin(0)), `"backup_code": "([^"]+)`)
	return p
}

func (p *backupPartner) invite(r backupapi.InviteBackupPartnerRequest) backupapi.BackupInvitation {
	p.t.Helper()
	invitation, err := backupapi.InviteBackupPartner.Call(p.t.Context(), p.boxes[0].Client, r)
	must(p.t, err)
	return invitation
}

// limitUpload sets the upload limit of the partner's box, or removes it if speed is empty.
func (p *backupPartner) limitUpload(speed string) {
	p.t.Helper()
	p.mustBrowse(0, "/box", url.Values{"upload": {speed}})
}

// inviteToRestore returns an invitation with which a box or a command downloads the backups.
func (p *backupPartner) inviteToRestore() backupapi.BackupInvitation {
	p.t.Helper()
	return p.invite(backupapi.InviteBackupPartnerRequest{Restore: p.stored().ID})
}

// approvePairing waits until box i shows the words of a pairing, and confirms them.
func (c *testCircle) approvePairing(i int, id string) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		list, err := backupapi.ListBackupPartners.Get(c.t.Context(), c.boxes[i].Client)
		showsWords := func(p backupapi.BackupPairing) bool { return p.ID == id && p.Stage == backupapi.PairingComparing }
		if err == nil && !slices.ContainsFunc(list.Pairings, showsWords) {
			return fmt.Errorf("%s has no words to compare: %+v", c.boxes[i].LogFile, list.Pairings)
		}
		return err
	})
	c.mustRun(i, "backup", "partner", "approve", id)
}

// stored returns what the partner knows about the backups that it stores.
func (p *backupPartner) stored() backupapi.StoredBackup {
	p.t.Helper()
	list, err := backupapi.ListBackupPartners.Get(p.t.Context(), p.boxes[0].Client)
	must(p.t, err)
	if len(list.Stored) != 1 || list.Stored[0].Problem != "" {
		p.t.Fatalf("the partner stores %+v", list.Stored)
	}
	return list.Stored[0]
}

// readCodeAndTarget reads the backup code, and the target whose backups a box can list only with the
// key that it got in the pairing.
func (p *backupPartner) readCodeAndTarget() verifyFunc {
	return func(box int) error {
		if _, err := p.listAt(box); err != nil {
			return err
		}
		return p.sender.run(box, "backup", "code", "--keeper", keeperLogin(0)).want(p.backupCode)
	}
}

// listAt returns the backups that a box of the sender finds at the partner.
func (p *backupPartner) listAt(box int) (backupapi.BackupTarget, error) {
	list, err := backupapi.ListBackups.Get(p.t.Context(), p.sender.boxes[box].Client)
	if err != nil {
		return backupapi.BackupTarget{}, err
	}
	if len(list.Targets) != 1 || list.Targets[0].ListError != "" {
		return backupapi.BackupTarget{}, fmt.Errorf("box %d has the targets %+v", box, list.Targets)
	}
	return list.Targets[0], nil
}

// backUpAtEachBox has one box of the sender after the other make a backup, and checks that each is
// whole and has arrived. It returns how much they have sent together.
func (p *backupPartner) backUpAtEachBox() (sentBytes int64) {
	p.t.Helper()
	for box := range p.sender.boxes {
		began := time.Now().Truncate(time.Second)
		p.retryUntilOK(func() error { // an automatic backup may be running at another box
			r := p.sender.run(box, "backup", "run")
			if r.err != nil && !strings.Contains(r.body+r.err.Error(), "backup-busy") {
				p.t.Fatalf("box %d: %v %s", box, r.err, r.body)
			}
			return r.err
		})
		target, err := p.listAt(box)
		must(p.t, err)
		hasGaps := target.IsPartitioned || target.UnreadableFiles+target.OfflineSpaces+target.DamagedObjects > 0
		isNew := func(s backupapi.BackupSnapshot) bool { return !s.Time.Before(began) }
		if hasGaps || !slices.ContainsFunc(target.Snapshots, isNew) || p.stored().LastBackup.Before(began) {
			p.t.Fatalf("after a backup at %v, box %d has %+v, and the partner has %+v", began, box, target, p.stored())
		}
		p.t.Logf("%s: box %d has sent %d bytes for a backup of %d", time.Now().Format(time.TimeOnly), box, target.UploadedBytes, target.Bytes)
		sentBytes += target.UploadedBytes
	}
	p.storedBytes = p.stored().Bytes
	return sentBytes
}

// maxIncrementBytes is far below the size of the laptop's video, and above that of one keeper's samples.
const maxIncrementBytes = laptopVideoBytes / 2

// checkSendsOnlyChanges is like backUpAtEachBox for a circle in which little has changed. The partner's
// total also reveals what automatic backups have sent since the previous call.
func (p *backupPartner) checkSendsOnlyChanges() {
	p.t.Helper()
	before := p.storedBytes
	sent := p.backUpAtEachBox()
	grown := p.storedBytes - before
	p.t.Logf("the partner stores %d bytes, of which %d are new", p.storedBytes, grown)
	if before < laptopVideoBytes || max(sent, grown) > maxIncrementBytes {
		p.t.Errorf("the boxes have sent %d bytes, and the partner's %d bytes have grown by %d", sent, before, grown)
	}
}

// checkExtracts has a program extract the newest backup from the partner, and looks for all exported
// samples in the files.
func (p *backupPartner) checkExtracts(program string) {
	t := p.t
	invitation, extracted, stateDir := p.inviteToRestore(), t.TempDir(), t.TempDir()
	done := make(chan error, 1)
	args := []string{"backup", "extract", "--no-lan", "--from", invitation.Link, "--to", extracted}
	go func() {
		_, err := boxproc.RunCommand(t.Context(), program, stateDir, p.backupCode+"\n", args...)
		done <- err
	}()
	p.approvePairing(0, invitation.ID)
	must(t, <-done)
	p.sender.checkExports(extracted)
}
