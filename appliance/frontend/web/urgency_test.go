package web

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode"
)

func TestHome_ShowsTheGravestCardAboveThePhotos(t *testing.T) {
	news := page.ActionCard{Key: "news", DismissURL: "/dismiss"}
	task := page.ActionCard{Key: "task"}
	problem := page.ActionCard{Key: "problem", Urgency: page.UrgencyProblem}
	waiting := page.ActionCard{Key: "waiting", Urgency: page.UrgencyWaiting}
	danger := page.ActionCard{Key: "danger", Urgency: page.UrgencyDanger, DismissURL: "/dismiss"}
	for _, tc := range []struct {
		safety status.SafetyLevel
		cards  []page.ActionCard
		want   string
	}{
		{status.LevelSafe, nil, ""},
		{status.LevelSafe, []page.ActionCard{news}, ""},
		{status.LevelSafe, []page.ActionCard{news, task}, "task"},
		{status.LevelUncertain, []page.ActionCard{task, problem}, "problem"},
		{status.LevelCritical, []page.ActionCard{task, problem}, ""},
		{status.LevelCritical, []page.ActionCard{problem, waiting}, "waiting"},
		{status.LevelSafe, []page.ActionCard{news, waiting, danger, task}, "danger"},
	} {
		s := homeStatus{Summary: status.Summary{Safety: tc.safety}, ActionCards: slices.Clone(tc.cards)}
		sortByUrgency(s.ActionCards)
		got := ""
		if s.ShowsFirstCard() {
			got = s.ActionCards[0].Key
		}
		if got != tc.want {
			t.Errorf("%s, %v: shows %q, want %q", tc.safety, tc.cards, got, tc.want)
		}
	}
}

func TestHome_IsNotRedWhileABoxWaitsToJoin(t *testing.T) {
	w, ada := newSingleBoxEnv(t)
	w.inviter.pending = []pair.PendingJoin{{Box: testBoxKey(2).BoxID(), Application: pair.JoinApplication{BoxName: "Olive"}}}
	ada.Get("/").WantText("@home.waiting").WantHTML(`class="notices shows-first"`, `class="note call" data-key="joins `)
}

func TestNewKeepers_OmittedOnlyInTheBrowserThatApproved(t *testing.T) {
	w, ada := newSingleBoxEnv(t)
	w.node.Now = func() time.Time { return time.Now().Add(time.Second) }
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	const notice = "@new-keeper.one|people=Ben Carter at Oak Street"
	application := pair.JoinApplication{BoxName: "Olive", KeeperID: w.accountID("ben")}
	for _, answer := range []string{"no", "yes"} {
		ada.Get("/").WantText(notice)
		w.inviter.pending = []pair.PendingJoin{{Box: testBoxKey(2).BoxID(), Application: application}}
		ada.PostForm("/invite/box/answer", "which", string(testBoxKey(2).BoxID()), "say", answer, "password", testPassword)
	}
	ada.Get("/").WantNo(notice)
	w.newLoggedInBrowser("ada").Get("/").WantText(notice, "@new-keeper.invited")

	w.admitBox(3, "Hill Farm", "Hilda", "clara", "Clara Weiß")
	ada.Get("/").WantText("@new-keeper.one|people=Clara Weiß at Hill Farm")
}

func TestNewKeepers_NotOmittedAfterAnEarlierApprovalThatHadNoEffect(t *testing.T) {
	w, ada := newSingleBoxEnv(t)
	w.node.Now = func() time.Time { return time.Now().Add(3 * time.Hour) }
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	// By the clock of the pages, this approval is three hours older than the admission.
	application := pair.JoinApplication{BoxName: "Olive", KeeperID: w.accountID("ben")}
	w.inviter.pending = []pair.PendingJoin{{Box: testBoxKey(2).BoxID(), Application: application}}
	ada.PostForm("/invite/box/answer", "which", string(testBoxKey(2).BoxID()), "say", "yes", "password", testPassword).WantText("@answer.yes|box=Olive")
	ada.Get("/").WantText("@new-keeper.one|people=Ben Carter at Oak Street")
}

func TestLogin_WarnsOnlyOfOtherPeoplesWrongPasswords(t *testing.T) {
	for _, tc := range []struct {
		name         string
		otherGuesses int
		pause        time.Duration
		isWarned     bool
	}{
		{"own typing errors", 0, 0, false},
		{"and a guess from elsewhere", 1, 0, true},
		{"a form that was left open", 0, ownFailuresPeriod, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w, _ := newSingleBoxEnv(t)
			now := time.Now()
			w.now = func() time.Time { return now }
			form := w.newBrowser().Get("/login")
			for i := range minFailuresToWarn {
				form = form.Submit("@login.button", "login", "ada", "password", fmt.Sprint("typing error ", i))
			}
			for range tc.otherGuesses {
				w.newBrowser().PostForm("/login", "login", "ada", "password", "a guess")
			}
			now = now.Add(time.Minute + tc.pause) // the wrong passwords delay the next attempt
			home := form.Submit("@login.button", "login", "ada", "password", testPassword).WantText("@home.title")
			if got := home.HasText("@guessed.do"); got != tc.isWarned {
				t.Errorf("warned: %t, want %t", got, tc.isWarned)
			}
		})
	}
}

func TestPages_CarryTheOtherHousesAddresses(t *testing.T) {
	w, ada := newSingleBoxEnv(t)
	ada.Get("/me").WantNo("data-other-houses")
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	w.admitBox(3, "Hill Farm", "Hilda", "clara", "Clara Weiß")
	oak, _ := w.Roster().Box(testBoxKey(2).BoxID())
	w.publicDomain.houseURLs = map[ident.HouseID]string{oak.House: "https://oak-street.hens.test"}
	for _, path := range []string{"/me", "/edit/ada"} {
		ada.Get(path).WantHTML("Oak Street (https://oak-street.hens.test)", "@other-houses.local|house=Hill Farm|address=hilda.local")
	}
	w.newBrowser().Get("/login").WantNo("Oak Street", "hilda.local")
}

func TestHome_OffersRemoteAccessOnlyWithAMajority(t *testing.T) {
	w, ada := newTwoHouseEnv(t)
	ada.Get("/").WantText("@remote.home-only")
	w.node.IsPartitioned.Store(true)
	ada.Get("/").WantText("@home.title").WantNo("@remote.home-only")
}

// TestInvitation_WaitsForTheSecondCopy covers the moment in which the other house has not yet received
// the empty space of a new account.
func TestInvitation_WaitsForTheSecondCopy(t *testing.T) {
	w, keeper := newTwoHouseEnv(t)
	link := extractLinkPath(t, keeper.PostForm("/invite/person", "person", "Clara").Body, "/welcome/")
	copiedAt := sync.OnceValue(func() time.Time { return time.Now().Add(500 * time.Millisecond) })
	w.node.statusesFunc = func() []raftnode.Status {
		list := w.simulatedStatuses()
		clara, err := w.Account("clara")
		if err != nil || time.Now().After(copiedAt()) {
			return list
		}
		for i, shard := range list[0].Shards {
			if shard.Shard == clara.PersonalSpace {
				list[0].Shards[i].Members = slices.DeleteFunc(slices.Clone(shard.Members), func(m raftnode.MemberStatus) bool {
					return m.Box != w.key.BoxID()
				})
			}
		}
		return list
	}
	w.newBrowser().PostForm(link, "person", "Clara", "login", "clara", "password", testPassword).WantText("Stored in 2 houses.")
}

func TestInvitation_DoesNotWaitForAnOfflineHouse(t *testing.T) {
	w, keeper := newTwoHouseEnv(t)
	link := extractLinkPath(t, keeper.PostForm("/invite/person", "person", "Clara").Body, "/welcome/")
	w.offlineBoxes[testBoxKey(2).BoxID()] = true
	var polls atomic.Int32
	w.node.statusesFunc = func() []raftnode.Status {
		polls.Add(1)
		return w.simulatedStatuses()
	}
	w.newBrowser().PostForm(link, "person", "Clara", "login", "clara", "password", testPassword).WantText("@home.title")
	if n := polls.Load(); n > 15 { // waiting until the timeout takes 25
		t.Errorf("signing up read the status %d times", n)
	}
}
