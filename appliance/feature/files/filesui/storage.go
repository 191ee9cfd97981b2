package filesui

import (
	"context"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// StorageMeter measures used and free storage. spaceprovider.Provider implements it.
type StorageMeter interface {
	// Storage returns the usage of an account, and how much more it can upload through this box.
	Storage(ctx context.Context, account ident.AccountID) (raftnode.OwnerStorage, error)
	// FreeBytesByBox returns how much more each box would store for the account's own space. It omits
	// the boxes that do not answer.
	FreeBytesByBox(ctx context.Context, account ident.AccountID) (map[ident.BoxID]int64, error)
}

// storageBarTimeout is how long the Files and More tabs wait for other boxes to report their free
// space.
const storageBarTimeout = 500 * time.Millisecond

// settings returns the entry of the Storage page, which says how much the current user has used.
func (p *Pages) settings(q *page.Request) []page.Setting {
	return []page.Setting{{
		Section: page.SectionAccount, Order: 30, Path: "/storage",
		Label: q.Translate("storage.title"), Detail: (&pageRequest{p, q}).loadStorageBar().Text, KeywordsKey: "keywords.storage",
	}}
}

// loadStorageBar returns the current user's storage bar, or the zero value if the storage cannot be
// measured.
func (r *pageRequest) loadStorageBar() page.StorageBar {
	if r.cfg.Storage == nil || r.DegradedReason != nil {
		return page.StorageBar{}
	}
	ctx, cancel := context.WithTimeout(r.R.Context(), storageBarTimeout)
	defer cancel()
	st, err := r.cfg.Storage.Storage(ctx, r.UserSession.Account)
	if err != nil {
		return page.StorageBar{}
	}
	if ctx.Err() != nil { // the boxes that did not answer in time may have more free space
		return r.newUsageOnlyBar(st.UsedBytes)
	}
	return r.newUserStorageBar(st)
}

func (r *pageRequest) newUsageOnlyBar(used int64) page.StorageBar {
	return page.StorageBar{Text: r.Translate("quota.takes", "takes", r.Translator.FormatBytes(used))}
}

// newUserStorageBar returns the bar for a user's storage. Its total is the user's limit if that is what
// restricts the user, and otherwise the sum of the used and the free storage.
func (r *pageRequest) newUserStorageBar(st raftnode.OwnerStorage) page.StorageBar {
	if !page.IsPlausibleFreeSpace(st.FreeBytes) {
		return r.newUsageOnlyBar(st.UsedBytes)
	}
	total := st.UsedBytes + st.FreeBytes
	if st.LimitedBy == raftnode.LimitedByUserQuota {
		total = st.LimitBytes
	}
	format := r.Translator.FormatBytes
	text := r.Translate("storage.bar", "used", format(st.UsedBytes), "total", format(total), "free", format(st.FreeBytes))
	if format(st.FreeBytes) == format(total) { // the rounded figures would look like a wrong sum
		text = r.Translate("quota.takes.of", "takes", format(st.UsedBytes), "may", format(total))
	}
	if st.FreeBytes == 0 {
		total = 0 // the bar is full, even if the usage is slightly below the limit
	}
	return page.NewStorageBar(st.UsedBytes, total, text)
}

// storageBody is the template data of the storage page.
type storageBody struct {
	Bar               page.StorageBar
	LimitTexts        []string // say what limits the user's storage
	BackupWarning     string   // set if files wait for a backup, or other houses have far less room than Bar shows
	Contents          storageContents
	Retained          []RetainedSpace
	RetainedNotes     []string
	IsKeeperOfThisBox bool
}

func (r *pageRequest) handleStoragePage() error {
	if r.cfg.Storage == nil {
		return space.ErrNotFound
	}
	ctx, user := r.R.Context(), r.UserSession.Account
	st, err := r.cfg.Storage.Storage(ctx, user)
	if err != nil {
		return err
	}
	freeByBox, err := r.cfg.Storage.FreeBytesByBox(ctx, user)
	if err != nil {
		return err
	}
	report, err := r.cfg.Status.BriefReport(ctx, r.UserSession.LoginName)
	if err != nil {
		return err
	}
	body := storageBody{Bar: r.newUserStorageBar(st)}
	var retained catalog.RetainedUsage
	body.Retained, body.RetainedNotes, retained = r.listRetained()
	body.Contents = r.describeContents(st.UsedBytes, retained)
	own, _ := report.SpaceByName(r.UserSession.LoginName)
	hosting := report.SpaceHosting[own.ID]
	var thisBox status.Box
	var backupBoxes []ident.BoxID
	for _, h := range report.Houses {
		storesOwnFiles := slices.Contains(hosting.PlacedHouses, h.Name) && !slices.Contains(hosting.RefusingHouses, h.Name)
		for _, b := range h.Boxes {
			if b.Connection.Kind == status.ConnLocal {
				thisBox = b
			} else if storesOwnFiles && !h.IsLocal {
				backupBoxes = append(backupBoxes, b.ID)
			}
		}
	}
	if roster := r.Circle.Roster(); roster != nil {
		box, _ := roster.Box(thisBox.ID)
		body.IsKeeperOfThisBox = box.KeeperID == user
	}
	body.LimitTexts = r.describeLimits(st, thisBox, body.IsKeeperOfThisBox)
	if st.BytesAsMember > 0 {
		body.LimitTexts = append(body.LimitTexts, r.Translate("storage.as-member", "size", r.Translator.FormatBytes(st.BytesAsMember)))
	}
	// Disks and their reserves always differ a little, so only a large shortfall is worth a sentence.
	if free, known := maxFreeBytesForUser(backupBoxes, freeByBox); known && free < st.FreeBytes/2 {
		body.BackupWarning = r.Translate("storage.backup", "free", r.Translator.FormatBytes(free))
		if free == 0 {
			body.BackupWarning = r.Translate("storage.backup.none")
		}
	}
	if parked := report.ParkedBytesOf(r.UserSession.LoginName); parked > 0 {
		body.BackupWarning = strings.TrimSpace(r.Translate("storage.backup.waiting", "size", r.Translator.FormatBytes(parked)) + " " + body.BackupWarning)
	}
	body.Bar.Text = page.JoinSizeUnits(body.Bar.Text)
	return r.Render("storage", page.Page{Title: r.Translate("storage.title"), ActiveTab: "more", Body: body, ExtraStylesheet: "files.css"})
}

// describeLimits returns sentences that explain what limits the user's storage st. They name
// the limit that the user would reach first, and the user's own quota if that is a different limit.
// keepsThisBox says whether the user is the keeper of thisBox.
func (r *pageRequest) describeLimits(st raftnode.OwnerStorage, thisBox status.Box, keepsThisBox bool) (texts []string) {
	users := r.userNames()
	var keepers []string
	for _, id := range st.LimitingKeepers {
		keepers = append(keepers, users[id])
	}
	translate := func(key string) string {
		return r.Translate(key, "keeper", thisBox.KeeperName, "limit", r.Translator.FormatBytes(st.LimitBytes), "keepers", r.Translator.JoinList(keepers))
	}
	switch {
	case st.LimitedBy == raftnode.LimitedByUserQuota:
		return []string{translate("storage.limit.user")}
	case st.LimitedBy == raftnode.LimitedByOtherHouses:
		texts = append(texts, translate("storage.limit.others"))
	case st.LimitedBy == raftnode.LimitedByBoxQuota:
		texts = append(texts, translate("storage.limit.box"))
	case st.FreeBytes == 0 && st.LimitedBy == raftnode.LimitedByDisk:
		texts = append(texts, translate("storage.limit.full"))
	case st.LimitedBy == raftnode.LimitedByKeeperReserve:
		texts = append(texts, translate("storage.limit.reserve"))
	default:
		texts = append(texts, translate("storage.limit.disk"))
	}
	if limit, ok := r.limitOnThisBox(); ok && (!st.HasLimit || limit < st.LimitBytes) {
		here := r.Translate("storage.own.here", "keeper", thisBox.KeeperName, "limit", r.Translator.FormatBytes(limit))
		if st.LimitedBy == raftnode.LimitedByOtherHouses {
			return []string{here, r.Translate("storage.own.here.others")}
		}
		return append(texts, here)
	}
	switch {
	case !st.HasLimit && (st.LimitedBy == raftnode.LimitedByBoxQuota || st.LimitedBy == raftnode.LimitedByOtherHouses):
		return texts // do not claim that the user has no quota, because a keeper may have set one on a single box
	case !st.HasLimit:
		return append(texts, translate("storage.own.none"))
	case keepsThisBox:
		return append(texts, translate("storage.own.elsewhere"))
	}
	return append(texts, translate("storage.own.higher"))
}

// limitOnThisBox returns the limit that the keeper of this box has set for the current user, if any.
func (r *pageRequest) limitOnThisBox() (limit int64, ok bool) {
	if r.cfg.BoxSettings == nil {
		return 0, false
	}
	settings, _ := r.cfg.BoxSettings() // the figures are right without this explanation
	limit, ok = settings.AccountQuotas[r.UserSession.Account]
	return limit, ok
}

// maxFreeBytesForUser returns the most that one of the boxes would accept for the user's own files.
// The result known is false if there is no box, or if one has not reported its free space.
func maxFreeBytesForUser(boxes []ident.BoxID, freeByBox map[ident.BoxID]int64) (most int64, known bool) {
	for _, id := range boxes {
		free, ok := freeByBox[id]
		if !ok || !page.IsPlausibleFreeSpace(free) {
			return 0, false
		}
		most = max(most, free)
	}
	return most, len(boxes) > 0
}
