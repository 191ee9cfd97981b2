package backups

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/pair/ticket"
)

// These precede the ticket in a link. Packages backupui and restoreui serve the paths.
const (
	backupLinkPrefix  = "http://redhen.local/b#"
	restoreLinkPrefix = "http://redhen.local/restore#"
)

// BackupPartners pairs this box with backup partners, and manages what it stores for them.
type BackupPartners struct{ Service *partner.Service }

// Operations returns the operations of this family.
func (s BackupPartners) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(backupapi.ListBackupPartners, s.list),
		ops.Bind(backupapi.InviteBackupPartner, s.invite),
		ops.Bind(backupapi.JoinBackupPartner, s.join),
		ops.BindAction(backupapi.ApproveBackupPairing, func(_ context.Context, _ api.Caller, in backupapi.ApproveBackupPairingRequest) error {
			return s.withPairing(in.ID, func(id string) error { return s.Service.Approve(id, in.ReturnBytes) })
		}),
		ops.BindAction(backupapi.CancelBackupPairing, func(_ context.Context, _ api.Caller, in backupapi.BackupPartnerRequest) error {
			return s.withPairing(in.ID, s.Service.Cancel)
		}),
		ops.BindAction(backupapi.UpdateStoredBackup, s.update),
		ops.BindAction(backupapi.StopStoringBackup, func(_ context.Context, _ api.Caller, in backupapi.BackupPartnerRequest) error {
			return s.withStored(in.ID, s.Service.StopStoring)
		}),
	}
}

func (s BackupPartners) list(_ context.Context, by api.Caller, _ api.None) (backupapi.BackupPartners, error) {
	list := backupapi.BackupPartners{RoomBytes: s.Service.Room(), Pairings: []backupapi.BackupPairing{}, Stored: []backupapi.StoredBackup{}}
	for _, p := range s.Service.Pairings() {
		list.Pairings = append(list.Pairings, describePairing(by.Translator, p))
	}
	for _, b := range s.Service.Stored() {
		list.Stored = append(list.Stored, backupapi.StoredBackup{
			ID: b.ID, Name: b.Name, Bytes: b.Usage.Bytes, QuotaBytes: b.QuotaBytes, LastBackup: b.Usage.LastCommit, IsOverdue: b.IsOverdue,
			KeepsEverything: b.Usage.KeepsEverything, IsPruningHeld: b.Usage.NeedsConfirmation(), Problem: describeProblem(by.Translator, b.Err),
			FailedRunBytes: b.FailedRunBytes(),
		})
	}
	return list, nil
}

func describePairing(tr *i18n.Translator, p partner.Pairing) backupapi.BackupPairing {
	key, other := "backups.pairing.offered", status.PartnerInviter
	if p.IsInviter {
		other = status.PartnerInvitee
	}
	switch {
	case p.Stage == partner.StageConnecting && p.IsInviter:
		key = "waiting.none"
	case p.Stage == partner.StageConnecting:
		key = "backups.pairing.connecting"
	case p.Stage == partner.StageApproved:
		key = "backups.pairing.approved"
	case p.Stage == partner.StageDone:
		key = "backups.pairing.done"
	case p.IsRestore && !p.IsInviter:
		key = "backups.pairing.reconnects"
	case p.IsRestore && p.IsReadOnly:
		key = "backups.pairing.reads"
	case p.IsRestore:
		key = "backups.pairing.restores"
	case p.QuotaBytes == 0 && p.IsInviter:
		key = "backups.pairing.asking"
	case p.QuotaBytes == 0:
		key = "backups.pairing.asked"
	case p.IsInviter:
		key = "backups.pairing.offering"
	}
	return backupapi.BackupPairing{
		ID: p.ID, Stage: string(p.Stage), PartnerName: p.PartnerName, IsInviter: p.IsInviter, IsRestore: p.IsRestore, IsGift: p.IsGift,
		QuotaBytes: p.QuotaBytes, WantsRoom: p.WantsRoom, Words: boxapi.NewVerificationWords(p.Words), Expires: p.Expires,
		Message:   cmp.Or(describeProblem(tr, p.Err()), tr.Translate(key, "name", p.PartnerName, "size", tr.FormatBytes(p.QuotaBytes))),
		Diagnosis: status.Explain(tr, p.Diagnosis, other, ""),
	}
}

// describeProblem returns a sentence for err, or "" if err is nil.
func describeProblem(tr *i18n.Translator, err error) string {
	if e := usererror.From(err); e != nil {
		return e.Translate(tr)
	} else if err != nil {
		return tr.Translate("backups.stored.unreadable")
	}
	return ""
}

func (s BackupPartners) invite(ctx context.Context, _ api.Caller, in backupapi.InviteBackupPartnerRequest) (_ backupapi.BackupInvitation, err error) {
	t, prefix := ticket.Ticket{}, restoreLinkPrefix
	if in.Restore == "" {
		prefix = backupLinkPrefix
		t, err = s.Service.Offer(ctx, partner.Offer{QuotaBytes: in.QuotaBytes, WantsRoom: in.WantsRoom})
	} else {
		err = s.withStored(in.Restore, func(id string) (err error) { t, err = s.Service.OfferRestore(ctx, id); return err })
	}
	if err != nil {
		return backupapi.BackupInvitation{}, err
	}
	return backupapi.BackupInvitation{ID: t.ID(), Link: prefix + t.Text()}, nil
}

func (s BackupPartners) join(_ context.Context, by api.Caller, in backupapi.JoinBackupPartnerRequest) (backupapi.BackupPairing, error) {
	id, err := s.Service.Join(in.Link, partner.JoinOptions{Address: in.Address})
	p, _ := s.Service.Pairing(id)
	return describePairing(by.Translator, p), err
}

func (s BackupPartners) update(_ context.Context, _ api.Caller, in backupapi.UpdateStoredBackupRequest) error {
	return s.withStored(in.ID, func(id string) (err error) {
		if in.QuotaBytes != nil {
			err = s.Service.SetQuota(id, *in.QuotaBytes)
		}
		if err == nil && in.KeepEverything != nil {
			err = s.Service.SetKeepEverything(id, *in.KeepEverything)
		}
		if err == nil && in.ConfirmPruning {
			err = s.Service.ConfirmPruning(id)
		}
		return err
	})
}

// withPairing calls fn with the ID of the pairing that ref names. Only open pairings match by name.
func (s BackupPartners) withPairing(ref string, fn func(id string) error) error {
	var ids []string
	for _, p := range s.Service.Pairings() {
		if p.ID == ref || p.Stage != partner.StageDone && p.Err() == nil && ref != "" && strings.EqualFold(p.PartnerName, ref) {
			ids = append(ids, p.ID)
		}
	}
	return withOnlyMatch(ref, ids, fn)
}

// withStored calls fn with the ID of the stored backup that ref names.
func (s BackupPartners) withStored(ref string, fn func(id string) error) error {
	var ids []string
	for _, b := range s.Service.Stored() {
		if b.ID == ref || strings.EqualFold(b.Name, ref) {
			ids = append(ids, b.ID)
		}
	}
	return withOnlyMatch(ref, ids, fn)
}

func withOnlyMatch(ref string, ids []string, fn func(id string) error) error {
	switch len(ids) {
	case 0:
		return &i18n.Error{Key: "backups.no-such-partner", StableCode: api.CodeBadRequest, Status: http.StatusNotFound}
	case 1:
		return fn(ids[0])
	}
	return i18n.Refusal(api.CodeBadRequest, "backups.ambiguous-partner", "name", ref)
}
