package web

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
)

// houseRow is one house, on the circle page and on the house's own page.
type houseRow struct {
	ID    ident.HouseID
	Name  string
	Boxes []boxRow
	// ConnectionReason and ConnectionAdvice explain a relayed or broken connection and what to do
	// about it.
	ConnectionReason, ConnectionAdvice string
}

// boxRow is one box of a [houseRow].
type boxRow struct {
	ID                  ident.BoxID
	Name, KeeperName    string
	IsThisBox           bool // this is the box that serves the page
	IsKeptByCurrentUser bool
	IsUnclaimedGift     bool   // the keeper is the giver
	StatusText          string // such as "Online"; empty without a status report
	EncryptionText      string // whether disk encryption protects the box; empty while it is off
	IsOffline           bool
	StorageBar          page.StorageBar // the used and free space and the limit, as far as they are known
	HasStorageQuota     bool            // the keeper limits how much others can store
}

// listHouses returns the houses of the circle, sorted by name. The report may be empty.
func (q *request) listHouses(report status.Report) (list []houseRow) {
	r, names, free := q.cfg.Circle.Roster(), q.userDisplayNames(), q.freeBytesByBox()
	encryption := q.encryptionStatus()
	for _, h := range r.ActiveHouses() {
		row := houseRow{ID: h.ID, Name: h.Name}
		for _, id := range h.ActiveBoxIDs {
			b, _ := r.Box(id)
			box := q.newBoxRow(b, names[b.KeeperID], report.BoxByID(id), free)
			if encryption.Enabled {
				box.EncryptionText = q.cfg.DiskLock.BoxStatus(id).Describe(q.Translator)
			}
			row.Boxes = append(row.Boxes, box)
		}
		collation.Sort(row.Boxes, func(b boxRow) string { return b.Name })
		for _, house := range report.Houses {
			if d := house.ConnectivityDiagnosis; house.Name == h.Name && (d.SuggestedAction != "" || house.Connection.Kind == status.ConnRelayed) {
				row.ConnectionReason, row.ConnectionAdvice = d.Reason, d.SuggestedAction
			}
		}
		list = append(list, row)
	}
	collation.Sort(list, func(h houseRow) string { return h.Name })
	return list
}

// newBoxRow returns the row for the box b, whose current status is s.
func (q *request) newBoxRow(b roster.Box, keeperName string, s status.Box, freeByBox map[ident.BoxID]int64) boxRow {
	row := boxRow{ID: b.ID, Name: b.Name, KeeperName: keeperName, IsThisBox: b.ID == q.cfg.BoxID, IsKeptByCurrentUser: b.KeeperID == q.UserSession.Account,
		StatusText: i18n.Capitalize(s.Connection.Description), IsOffline: s.Connection.IsOutage()}
	row.IsUnclaimedGift = b.IsUnclaimedGift
	if row.IsThisBox {
		row.StatusText = i18n.Capitalize(q.Translate("reached.direct"))
	}
	if !s.StatusKnown {
		return row
	}
	var parts []string
	if s.HasUsage() {
		parts = append(parts, q.Translate("circle.room", "bytes", q.Translator.FormatBytes(s.UsedBytes)))
	}
	if free, ok := freeByBox[b.ID]; ok && page.IsPlausibleFreeSpace(free) {
		free = max(free, 0)
		row.StorageBar = page.NewStorageBar(s.UsedBytes, s.UsedBytes+free, "")
		parts = append(parts, q.Translate("circle.free", "bytes", q.Translator.FormatBytes(free)))
	}
	if row.HasStorageQuota = s.QuotaBytes > 0 && !s.QuotaUnconfirmed; row.HasStorageQuota {
		parts = append(parts, q.Translate("circle.limit", "bytes", q.Translator.FormatBytes(s.QuotaBytes)))
	}
	row.StorageBar.Text = strings.Join(parts, " · ")
	return row
}

// houseBody is the template data of the page about one house.
type houseBody struct {
	houseRow
	CanReportLoss      bool // see [request.canReportLoss]
	ViewerKeepsThisBox bool
	Backups            []backupRow // the spaces of which the house has a complete copy
	// Names holds the values of the form that renames this box and its house. It is nil unless the
	// user keeps this box, and the box is in the house.
	Names          *page.BoxNames
	IsFromSettings bool // the entry "Names" of Settings has opened the page
}

func housePath(id ident.HouseID) string { return "/circle/houses/" + string(id) }

// localHouseID returns the ID of the house of this box.
func (q *request) localHouseID() ident.HouseID {
	box, _ := q.cfg.Circle.Roster().Box(q.cfg.BoxID)
	return box.House
}

func (q *request) handleHousePage() error {
	return q.renderHouse(ident.HouseID(q.R.PathValue("id")), q.NewForm())
}

func (q *request) renderHouse(id ident.HouseID, f *page.Form) error {
	report, _ := q.statusReportWithLinks() // without a report, the page has only names
	houses := q.listHouses(report)
	i := slices.IndexFunc(houses, func(h houseRow) bool { return h.ID == id })
	if i < 0 {
		return q.renderNotFound()
	}
	body := houseBody{houseRow: houses[i], CanReportLoss: q.canReportLoss(), ViewerKeepsThisBox: q.IsKeeperOfThisBox()}
	if body.ViewerKeepsThisBox && id == q.localHouseID() {
		body.Names = q.renameFormValues()
		body.IsFromSettings = section.Requested(q.Request) == "names"
	}
	body.Backups = q.listBackups(report, func(s status.Space) bool {
		return s.Name != "" && slices.Contains(s.HousesWithCompleteCopy, body.Name)
	})
	for i := range body.Backups {
		body.Backups[i].Status = "" // the status concerns other houses too
	}
	body.Backups = slices.Compact(body.Backups)
	return q.renderCircleSubpage("circle-house", page.Page{Title: body.Name, Form: f, Body: body})
}

// The boxes are asked for their free space at most once per freeSpaceTTL, and a page waits at most
// freeSpaceTimeout for the answers.
const (
	freeSpaceTTL     = 30 * time.Second
	freeSpaceTimeout = 500 * time.Millisecond
)

// freeSpaceCache holds the free disk space that each box last reported.
type freeSpaceCache struct {
	mu             sync.Mutex // guards the fields below
	queriedAt      time.Time
	freeBytesByBox map[ident.BoxID]int64
}

// startQueryIfDue reports whether the boxes should be asked for their free disk space again. If so,
// it records now as the time of the last query.
func (c *freeSpaceCache) startQueryIfDue(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.queriedAt.IsZero() && now.Sub(c.queriedAt) < freeSpaceTTL {
		return false
	}
	c.queriedAt = now
	return true
}

// merge adds new answers to the cache, and returns a copy of its content.
func (c *freeSpaceCache) merge(answers map[ident.BoxID]int64) map[ident.BoxID]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.freeBytesByBox == nil {
		c.freeBytesByBox = map[ident.BoxID]int64{}
	}
	maps.Copy(c.freeBytesByBox, answers)
	return maps.Clone(c.freeBytesByBox)
}

// freeBytesByBox returns the free disk space of the boxes that have reported it.
func (q *request) freeBytesByBox() map[ident.BoxID]int64 {
	if q.cfg.QueryFreeBytesByBox == nil || !q.freeSpace.startQueryIfDue(q.cfg.MonotonicNow()) {
		return q.freeSpace.merge(nil)
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), freeSpaceTimeout)
	defer cancel()
	return q.freeSpace.merge(q.cfg.QueryFreeBytesByBox(ctx))
}
