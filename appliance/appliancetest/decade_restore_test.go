//go:build night

package appliancetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
)

const (
	// The partner's uplink needs ten minutes for Pia's photos, which is longer than the steps take.
	partnerUplinkBits                    = 160e3
	awaitedPhotoCount, awaitedPhotoBytes = 120, 100_000
	// outageTime is longer than the status needs to call missing files lost.
	outageTime = 12 * time.Minute
)

// partnerRestore is the state of [decade.restoreFromPartner].
type partnerRestore struct {
	*decade
	partner       *decadeHouse // is in a circle of its own
	partnerRouter *p2ptest.Router
	isPartnerAway bool

	photos  map[string][]byte // Pia's files, by path
	uploads int
	// homeless has the houses that have burnt down and have no new box yet.
	homeless []*decadeHouse
	// totalBytes is what the current restore had to fetch, and openedBytes what people have opened since.
	totalBytes, openedBytes int64
}

// restoreSteps happen in a random order while files remain to be fetched.
var restoreSteps = []struct {
	name string
	run  func(*partnerRestore)
}{
	{"a power cut", (*partnerRestore).cutPower},
	{"a power cut in all houses", (*partnerRestore).cutAllPower},
	{"the partner vanishes", (*partnerRestore).losePartnerBriefly},
	{"the partner vanishes for three months", (*partnerRestore).losePartnerForLong},
	{"a house joins", (*partnerRestore).joinHouse},
	{"a house joins and goes offline", (*partnerRestore).joinHouseThatGoesOffline},
	{"a new backup", (*partnerRestore).backUp},
	{"a second fire", (*partnerRestore).burnAndRestore},
}

// restoreFromPartner destroys all boxes, and restores one from a partner with a slow line. People use
// the circle at once. After each of the restoreSteps, [partnerRestore.checkProgress] checks the status.
func (d *decade) restoreFromPartner() {
	r := &partnerRestore{decade: d, photos: map[string][]byte{}}
	at := d.pick(d.houses, d.hasLargeDisk)
	at.AddAccount("pia")
	for range awaitedPhotoCount {
		r.upload(at, awaitedPhotoBytes)
	}
	d.checkHealed()
	r.pairWithPartner()
	r.burnAndRestore()
	r.checkProgress()
	for _, i := range d.rand.Perm(len(restoreSteps)) {
		r.useFiles()
		d.log(restoreSteps[i].name)
		restoreSteps[i].run(r)
		r.checkProgress()
	}
	r.finish()
}

func (r *partnerRestore) pairWithPartner() {
	r.partnerRouter = r.Net.AddRouter(p2ptest.PortRestricted)
	r.partnerRouter.SetPortMapPolicy(p2ptest.PortMapAllow)
	b := appliancetest.StartBoxWithCircle(r.Env, "partner", "Far Away", "Coop", "pat", r.partnerRouter.AddMachine())
	r.partner = &decadeHouse{Box: b, id: b.ID()}
	backupstest.PairAsPartners(r.t, r.Env, r.pick(r.houses, r.hasLargeDisk).Box, b, false)
}

// target returns the partner's target as a house knows it.
func (r *partnerRestore) target(h *decadeHouse) (t backup.Target) {
	r.t.Helper()
	r.waitUntil(h.Name+" knows the partner", func() bool {
		targets := backupsOf(h).Targets()
		i := slices.IndexFunc(targets, func(t backup.Target) bool { return t.Kind == backup.Partner })
		if i >= 0 {
			t = targets[i]
		}
		return i >= 0
	})
	return t
}

// backUp makes a backup, which must be complete although the circle may lack most files.
func (r *partnerRestore) backUp() {
	h, began := r.anyHouse(), time.Now()
	r.waitForAllChanges(h)
	r.waitUntil("no other house is sending its scheduled backup", func() bool {
		err := backupsOf(h).Run(r.t.Context(), r.target(h).ID)
		if refusal, ok := errors.AsType[*i18n.Error](err); ok && refusal.Code() == "backup-busy" {
			return false
		}
		must(r.t, err)
		return true
	})
	result := r.target(h).History.BackupResult
	if result.LastBackup.Before(began.Truncate(time.Second)) || result.UnreadableFiles > 0 {
		r.t.Fatalf("the backup at %s has the result %+v", h.Name, result)
	}
}

// burnAndRestore destroys all boxes after a backup, and restores one through its pages.
func (r *partnerRestore) burnAndRestore() {
	r.backUp()
	code := testkit.Value(backupsOf(r.houses[0]).Code(""))
	r.totalBytes, r.openedBytes = r.measure().totalBytes, 0
	for _, h := range r.houses {
		h.Destroy()
	}
	r.homeless = append(r.homeless, r.houses...)
	keeper := r.takeHomeless(r.hasLargeDisk).KeeperLogin
	r.partnerRouter.LimitBandwidth(partnerUplinkBits, 0, 16<<10)

	name, house := r.nextNames()
	b := r.StartBox(name, house, r.Net.AddMachine())
	h := &decadeHouse{Box: b, id: b.ID(), isRestored: true}
	backupstest.StartRestoreFromPartner(r.t, b, r.partner.Box, code, keeper, "house", house)
	if r.rand.IntN(2) == 0 {
		time.Sleep(time.Duration(r.rand.Int64N(int64(5 * time.Second))))
		r.log("a power cut before anybody can log in")
		b.Crash()
		b.Start()
	}
	r.houses = []*decadeHouse{h}
	r.waitUntil("the restored box runs", func() bool { return b.Circle().IsClaimed() })
	r.log(name, "runs")
	r.watch(0)
	for _, login := range []string{keeper, "sam", "robin", "kim", "vera", "otto", "pia"} {
		b.LoggedInBrowser(login).Get("/files").WantStatus(http.StatusOK)
	}
	r.waitUntilOpen(&r.decadeCircle)
	// The pages give the box the name of the keeper's former one, and later events refer to it by name.
	must(r.t, b.Circle().RenameBoxAndHouse(r.t.Context(), appliancetest.MustAccountID(r.t, b, keeper), house, name))
}

func (r *partnerRestore) takeHomeless(cond func(*decadeHouse) bool) *decadeHouse {
	h := r.pick(r.homeless, cond)
	r.homeless = slices.DeleteFunc(r.homeless, func(other *decadeHouse) bool { return other == h })
	return h
}

func (r *partnerRestore) upload(h *decadeHouse, size int) {
	r.uploads++
	path := fmt.Sprint("/photo", r.uploads)
	r.photos[path] = r.randomContent(size)
	h.MustWrite("pia", path, r.photos[path])
}

// pickPhoto returns a random photo that a house has fetched, or one that no house has.
func (r *partnerRestore) pickPhoto(isFetched bool) string {
	r.t.Helper()
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(r.photos)), func(path string) bool {
		return isFetched != slices.ContainsFunc(r.houses, func(h *decadeHouse) bool { return h.hasChunkOf(r.photos[path]) })
	})
	if len(paths) == 0 {
		r.t.Fatalf("no photo is left with the state fetched=%t", isFetched)
	}
	return paths[r.rand.IntN(len(paths))]
}

// useFiles lets Pia list her files at any house, and open, share and delete some that no house has. She
// also uploads a new one.
func (r *partnerRestore) useFiles() {
	ctx, cancel := context.WithTimeout(r.t.Context(), decadeTimeout)
	defer cancel()
	h := r.anyHouse()
	r.waitForAllChanges(h)
	opened := r.pickPhoto(false)
	if got, err := h.TryRead(ctx, "pia", opened); err != nil || !bytes.Equal(got, r.photos[opened]) {
		r.t.Fatalf("%s opens %s with %d bytes: %v", h.Name, opened, len(got), err)
	}

	shared := r.pickPhoto(false)
	link := testkit.Value(shareLinksOf(h).Create(ctx, appliancetest.MustAccountID(r.t, h.Box, "pia"), sharelink.CreateOptions{
		Space: "pia", Path: shared, Settings: sharelink.Settings{AllowView: true, Lifetime: sharelink.NoExpiry},
	}))
	key, _ := shareLinksOf(h).URLKey(link)
	guest := h.NewBrowser()
	if got := guest.Get(guest.Get("/s/" + key).Matches(`href="([^"]*/get/[^"]*)"`)[0]); got.Body != string(r.photos[shared]) {
		r.t.Fatalf("the link to %s at %s returns %v", shared, h.Name, got)
	}
	r.openedBytes += 2 * awaitedPhotoBytes

	deleted := r.pickPhoto(false)
	files := testkit.Value(h.OpenUserSpace(ctx, "pia"))
	testkit.Value(files.Remove(ctx, deleted, space.WriteOptions{}))
	delete(r.photos, deleted)
	r.upload(r.pick(r.houses, r.hasLargeDisk), 20_000)
}

func (r *partnerRestore) cutPower() { r.cutPowerOf(r.anyHouse()) }

func (r *partnerRestore) cutAllPower() { r.cutPowerOf(append(slices.Clone(r.houses), r.partner)...) }

func (r *partnerRestore) cutPowerOf(houses ...*decadeHouse) {
	for _, h := range houses {
		h.Crash()
	}
	for _, i := range r.rand.Perm(len(houses)) {
		houses[i].Start()
	}
	r.watch(10 * time.Second)
}

func (r *partnerRestore) losePartnerBriefly() {
	r.withoutPartner(func() { r.watchPause(outageTime) })
}

// losePartnerForLong exceeds the 30 days for which a partner keeps a backup after the next one. The
// partner then lets its box prune, before and after a new backup.
func (r *partnerRestore) losePartnerForLong() {
	const span = year / 4
	r.backUp() // so that the restored backup is not the newest
	r.partner.Stop()
	r.addUptime(r.partner, span)
	r.withoutPartner(func() {
		r.skipTime(span, r.houses)
		r.watch(time.Minute)
	})
	r.checkProgress()
	partner := partnersOf(r.partner)
	must(r.t, partner.ConfirmPruning(partner.Stored()[0].ID))
	r.backUp()
	must(r.t, partner.ConfirmPruning(partner.Stored()[0].ID))
}

// withoutPartner turns the partner off during fn. What is back must stay usable, and a sync app must be
// told to ask for the rest later.
func (r *partnerRestore) withoutPartner(fn func()) {
	r.partner.Crash()
	r.isPartnerAway = true
	r.checkProgress()
	fn()
	r.checkProgress()
	h := r.anyHouse()
	r.waitForAllChanges(h)
	fetched, awaited := r.pickPhoto(true), r.pickPhoto(false)
	h.MustHaveFile("pia", fetched, r.photos[fetched])
	password := appliancetest.BasicAuth("pia", appliancetest.PasswordFor("pia"))
	appliancetest.SendClientRequest(h.Box, http.MethodGet, "/dav/pia"+awaited, "", password).WantStatus(http.StatusServiceUnavailable)
	r.upload(r.pick(r.houses, r.hasLargeDisk), 20_000)
	r.partner.Start()
	r.isPartnerAway = false
}

// joinHouse gives one of the burnt houses a new box, which must get the photos that are back.
func (r *partnerRestore) joinHouse() {
	old := r.takeHomeless(func(*decadeHouse) bool { return true })
	fetched := slices.DeleteFunc(slices.Collect(maps.Values(r.photos)), func(data []byte) bool { return !r.houses[0].hasChunkOf(data) })
	h := r.addHouse(old.KeeperLogin, r.diskBytes[old.Name])
	if r.hasLargeDisk(h) {
		r.watchUntil(func() error {
			if slices.ContainsFunc(fetched, func(data []byte) bool { return !h.hasChunkOf(data) }) {
				return fmt.Errorf("%s lacks photos that are back", h.Name)
			}
			return nil
		})
	}
}

// joinHouseThatGoesOffline checks that the other houses still describe the restore while one is offline.
// The partner is off too, or else the restore would end meanwhile.
func (r *partnerRestore) joinHouseThatGoesOffline() {
	r.joinHouse()
	r.withoutPartner(func() {
		r.watchPause(3 * time.Minute)
		h := r.houses[len(r.houses)-1]
		h.Crash()
		r.dropHouse(h)
		r.watchPause(outageTime)
		h.Start()
		r.houses = append(r.houses, h)
		r.watch(10 * time.Second)
	})
}

// finish lets the restore end, checks every byte without the partner, and brings the circle back to
// what the other events expect.
func (r *partnerRestore) finish() {
	r.partnerRouter.LimitBandwidth(0, 0, 0)
	records := func() rebuild.Record { return rebuild.Records{Vault: r.houses[0].Core().Vault}.Get() }
	r.waitUntil("the restore ends", func() bool { return !records().IsFetching })
	if left := r.measure(); left.missingBytes > 0 || records().LacksFiles {
		r.t.Fatalf("the restore has ended with %+v and the record %+v", left, records())
	}
	r.log("the restore has ended")
	first := r.houses[0]
	testkit.Value(backupsOf(first).Add(r.t.Context(), backup.Target{Kind: backup.Directory, Path: r.backup.Path}))
	must(r.t, backupsOf(first).Remove(r.t.Context(), r.target(first).ID, appliancetest.MustAccountID(r.t, first.Box, first.KeeperLogin)))
	r.partner.Destroy()
	for _, h := range r.houses {
		r.waitForAllChanges(h)
		for path, want := range r.photos {
			h.MustHaveFile("pia", path, want)
		}
	}
	r.expectExpiredCredentials()
	r.checkHealed()
	r.deletePhotos(first)
	for _, h := range r.homeless {
		r.addHouse(h.KeeperLogin, r.diskBytes[h.Name])
	}
}

// deletePhotos spares the later events from copying them.
func (r *partnerRestore) deletePhotos(h *decadeHouse) {
	files := testkit.Value(h.OpenUserSpace(r.t.Context(), "pia"))
	for path := range r.photos {
		testkit.Value(files.Remove(r.t.Context(), path, space.WriteOptions{}))
	}
	pia := h.LoggedInBrowser("pia")
	backupstest.ConfirmAs(pia, pia.Get("/removed/pia/all"), "@delete-permanently.button")
}
