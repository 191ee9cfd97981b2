package backupui

import (
	"cmp"
	"html/template"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/pair/qr"
	"redhen/provision/pair/ticket"
)

// AcceptPath is the path of the form that takes a partner's invitation, in the field "ticket".
const AcceptPath = Path + "/accept"

const (
	pairingPath  = Path + "/pairing/"
	defaultQuota = 500 * userinput.Gigabyte
)

// suggestQuota returns the text of a quota field: wanted bytes, but no more than half of the room,
// in whole gigabytes if that leaves any.
func suggestQuota(q *page.Request, wanted, room int64) string {
	bytes := min(wanted, room/2)
	return userinput.Format(q.Translator, cmp.Or(bytes-bytes%userinput.Gigabyte, bytes-bytes%1e6), userinput.Gigabyte)
}

// handleInvite offers room to a friend. If the field "restore" names a stored backup, it instead
// invites that partner's new box.
func handleInvite(q *page.Request, f *page.Form) error {
	in := backupapi.InviteBackupPartnerRequest{WantsRoom: f.Get("mutual") != "", Restore: f.Get("restore")}
	if in.QuotaBytes = f.ParseField("quota", userinput.Size); q.R.Method == http.MethodPost && !f.Failed() {
		invitation, err := page.Do(q, backupapi.InviteBackupPartner, in)
		if err == nil {
			q.Redirect(pairingPath + invitation.ID + "?link=" + q.FlashStore.Put(q.UserSession.Account, invitation, 24*time.Hour))
			return nil
		} else if in.Restore != "" || !f.SetError(err) {
			return err
		}
	}
	list, err := page.Get(q, backupapi.ListBackupPartners)
	if err != nil {
		return err
	}
	if !f.Failed() {
		f.Values["quota"], f.Values["mutual"] = suggestQuota(q, defaultQuota, list.RoomBytes), "yes"
	}
	return render(q, "backup-invite", q.Translate("invite.box.title"), f, list)
}

// handleLink answers a scanned invitation, whose ticket is in the URL fragment. Anyone but its
// keeper first learns which box this is, because a visitor's phone reaches the host's box.
func handleLink(q *page.Request) error {
	if q.UserSession.Account != "" && q.IsKeeperOfThisBox() {
		q.Redirect(AcceptPath)
		return nil
	}
	return q.Render("backup-link", page.Page{Title: q.Translate("backups.accept"), Body: q.LocalBoxNames()})
}

func renderAccept(q *page.Request, f *page.Form) error {
	return render(q, "backup-accept", q.Translate("backups.accept"), f, nil)
}

func handleAcceptPhoto(q *page.Request) error {
	f, text := q.ParseQRPhotoForm()
	if f.Failed() {
		return renderAccept(q, f)
	}
	f.Values["ticket"] = text
	return handleAccept(q, f)
}

// handleAccept starts to pair with a partner. It passes an invitation to a circle on to its page.
func handleAccept(q *page.Request, f *page.Form) error {
	if !f.Require("ticket") {
		return renderAccept(q, f)
	}
	if t, err := ticket.Parse(f.Get("ticket")); err == nil {
		q.Redirect("/p#" + t.Text())
		return nil
	}
	pairing, err := page.Do(q, backupapi.JoinBackupPartner, backupapi.JoinBackupPartnerRequest{Link: f.Get("ticket"), Address: f.Get("partner-address")})
	if err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return renderAccept(q, f) }, "ticket")
	}
	q.Redirect(pairingPath + pairing.ID)
	return nil
}

// pairingBody is the template data of the page that both sides of a pairing see.
type pairingBody struct {
	backupapi.BackupPairing
	Form       *page.Form
	RoomBytes  int64
	Link       page.CopyableText // set while the inviter's page shows the invitation
	QR         template.HTML
	ExpiryText string
}

// loadPairing returns the pairing whose ID is in the path. Its stage is empty if there is none.
func loadPairing(q *page.Request, f *page.Form) (pairingBody, error) {
	list, err := page.Get(q, backupapi.ListBackupPartners)
	body := pairingBody{Form: f, RoomBytes: list.RoomBytes}
	if i := slices.IndexFunc(list.Pairings, func(p backupapi.BackupPairing) bool { return p.ID == q.R.PathValue("id") }); i >= 0 {
		body.BackupPairing, body.ExpiryText = list.Pairings[i], q.FormatTime(list.Pairings[i].Expires)
	}
	if !f.Failed() {
		f.Values["quota"] = suggestQuota(q, cmp.Or(body.QuotaBytes, defaultQuota), list.RoomBytes)
	}
	if invitation, ok := page.GetFlash[backupapi.BackupInvitation](q.FlashStore, q.UserSession.Account, f.Get("link")); ok && invitation.ID == body.ID {
		code, err := qr.Encode(invitation.Link)
		if err != nil {
			return body, err
		}
		body.Link, body.QR = page.CopyableText{Label: q.Translate("box-invitation.line"), Text: invitation.Link}, template.HTML(code.SVG())
	}
	return body, err
}

// handlePairing shows the progress of a pairing, or leads on when it has ended.
func (p *Pages) handlePairing(q *page.Request, f *page.Form) error {
	body, err := loadPairing(q, f)
	switch {
	case err != nil:
		return err
	case body.IsOpen():
		title := q.Translate("backups.pairing")
		if body.IsRestore && body.IsInviter {
			title = q.Translate("backups.help-restore", "name", cmp.Or(body.PartnerName, q.Translate("backups.friend")))
		}
		return q.Render("backup-pairing", page.Page{Title: title, ActiveTab: "more", ExtraStylesheet: stylesheet, AutoUpdates: true, Form: f, Body: body})
	case body.Stage == backupapi.PairingDone:
		approver, _ := page.GetFlash[api.Caller](q.FlashStore, q.UserSession.Account, f.Get("confirmed"))
		q.RedirectFlash(p.pathAfterPairing(q, approver), page.Flash{Text: body.Message})
	default:
		q.RedirectFlash(Path, page.Flash{Text: cmp.Or(body.Message, q.Translate("backups.no-such-partner")), IsError: true})
	}
	return nil
}

func handleLivePairing(q *page.Request) error {
	if body, err := loadPairing(q, q.NewForm()); err == nil && !body.IsOpen() && q.RedirectScriptPoll(Path) {
		return nil // the script reloads the page
	}
	return serveLive(q, "backup-pairing", func(q *page.Request) (pairingBody, error) { return loadPairing(q, q.NewForm()) })
}

// handlePairingAnswer approves or cancels a pairing.
func (p *Pages) handlePairingAnswer(q *page.Request, f *page.Form) error {
	id := backupapi.BackupPartnerRequest{ID: q.R.PathValue("id")}
	if f.Get("say") != "yes" {
		return finish(q, Path, "invite.revoked", page.Run(q, backupapi.CancelBackupPairing, id))
	}
	returnBytes := f.ParseField("quota", userinput.Size)
	if f.Failed() {
		return p.handlePairing(q, f)
	}
	switch err := page.Run(q, backupapi.ApproveBackupPairing, backupapi.ApproveBackupPairingRequest{BackupPartnerRequest: id, ReturnBytes: returnBytes}); {
	case q.IsUnconfirmed(err):
		return confirm(q, f, q.Translate("backups.pairing.confirm"), q.Translate("backups.pairing.confirm.text"), "admit.button", q.R.URL.Path)
	case err != nil:
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.handlePairing(q, f) })
	}
	q.Redirect(pairingPath + id.ID + "?confirmed=" + q.FlashStore.Put(q.UserSession.Account, q.Caller(), sheetLifetime))
	return nil
}
