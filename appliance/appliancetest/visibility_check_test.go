//go:build long

package appliancetest_test

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
)

// borrowedRequestCount is how many requests of other people each person repeats after a step.
const borrowedRequestCount = 15

// noticePages matches the pages and mail that tell a user about the past. They may name a share that
// the user has lost, and a file that the user wrote, because the user knows these names.
var noticePages = regexp.MustCompile(`^/(shared(/activity)?|circle/log|v1/events|ocs/.*/(notifications|activity))?$|^mail$`)

// rewindNotice matches the names in a notice about somebody else's rewind. Other pages show it too.
var rewindNotice = regexp.MustCompile(`Restore your changes to [^<]*`)

// checkEverybody has each person fetch all that they can from a random running box.
func (s *visibilityStory) checkEverybody() {
	for _, p := range s.people {
		s.checkPerson(p)
	}
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func (s *visibilityStory) checkPerson(p *storyPerson) {
	p.browser.TargetBox = s.runningBox()
	defer reuseConnection(p.browser)()
	allowed := s.model.allowed(p.login)
	c := &crawl{storyPerson: p, rand: s.rand, sent: map[crawlRequest]bool{}}
	c.check = func(r crawlRequest, got pagetest.Response, found []marker) {
		if got.StatusCode == http.StatusInternalServerError {
			s.t.Errorf("%s fails for %s at %s", r, p.login, p.browser.TargetBox.Name)
		}
		s.checkSecrets(p.login, allowed, r.target, got.Body, found)
	}
	wantAll := func(entrance string, withPartner bool, walk func()) {
		c.seen = markerSet{}
		walk()
		for m := range s.model.required(p.login, withPartner) {
			if !c.seen[m] {
				s.t.Errorf("%s cannot read %s through %s at %s", p.login, s.describe(m), entrance, p.browser.TargetBox.Name)
			}
		}
	}
	switch {
	case p.login == guestLogin && s.isAlone(): // a box that is cut off serves no links
		c.seen = markerSet{}
		c.browse(s.linkURLs...)
	case p.login == guestLogin:
		wantAll("links", false, func() { c.browse(s.linkURLs...) })
	default:
		wantAll("the pages", true, func() { c.browse(s.startPages(p.login)...) })
		wantAll("WebDAV", false, func() { c.walkDAV("/dav/") })
		wantAll("the Nextcloud API", false, c.walkNextcloud)
		wantAll("the API", false, func() { c.walkAPI(s.sharesOf(p.login)) })
	}
	for _, r := range slices.Concat(s.outdatedRequests(p, allowed), s.borrowedRequests(p, allowed)) {
		if !c.sent[r] {
			c.send(r)
		}
	}
	s.requestCount += len(c.sent)
}

// reuseConnection lets a browser keep its connection open until the returned function is called. Its
// TargetBox must not change in that time.
func reuseConnection(browser *appliancetest.Browser) (end func()) {
	usual := browser.Client.Transport.(*http.Transport)
	reusing := &http.Transport{DialContext: usual.DialContext}
	browser.Client.Transport = reusing
	return func() {
		reusing.CloseIdleConnections()
		browser.Client.Transport = usual
	}
}

// checkSecrets reports the markers among found that a person may not be shown.
func (s *visibilityStory) checkSecrets(login string, allowed markerSet, source, body string, found []marker) {
	for _, m := range found {
		if allowed[m] || s.knownNames[login][m] && isOnlyInNotices(m, source, body) {
			continue
		}
		if source == takeBackPage && s.namesOwnAlbumPhoto(login, m) {
			continue
		}
		at := max(strings.Index(body, string(m)), 0)
		s.t.Errorf("%s is shown %s in %s: %q", login, s.describe(m), source, body[max(at-150, 0):min(at+60, len(body))])
	}
}

// isOnlyInNotices reports whether a response has a marker only where it tells a user about the past.
func isOnlyInNotices(m marker, source, body string) bool {
	if noticePages.MatchString(source) {
		return true
	}
	return rewindNotice.MatchString(body) && !slices.Contains(findMarkers(rewindNotice.ReplaceAllString(body, "")), m)
}

// rememberNames records the names that later notices may repeat to a person.
func (s *visibilityStory) rememberNames(login string) {
	for _, it := range s.model.items {
		if it.isOpenTo(login) && (it.members[login] != rightNone || it.author == login) {
			s.knownNames[login][it.marker] = true
		}
	}
}

// sharesOf returns the albums, folders and documents of which a user is a member.
func (s *visibilityStory) sharesOf(login string) []*modelItem {
	return s.model.filter(func(it *modelItem) bool { return it.members[login] != rightNone })
}

func (s *visibilityStory) startPages(login string) []string {
	pages := []string{
		"/", "/circle", "/circle/log", "/storage", "/shared", "/shared/activity", "/links", "/albums", "/albums/yours", "/albums/restore",
		"/storage/largest", "/storage/videos", "/storage/screenshots", "/removed", "/albums/recovered",
		"/photos/partner", "/photos/duplicates", "/photos/left-out",
		"/photos/hidden", "/photos/recent", "/photos/search", "/photos?q=" + markerPrefix,
		"/files/" + login, "/files/" + login + "?q=" + markerPrefix, "/files/" + login + "?view=recent", "/removed/" + login,
	}
	for _, it := range s.sharesOf(login) {
		pages = append(pages, "/removed/"+it.spaceName, "/files/"+it.spaceName+"?q="+markerPrefix)
	}
	return pages
}

// checkMail checks the mail that a user has got since the last action. It may have been sent before
// that action.
func (s *visibilityStory) checkMail(login string, allowed markerSet) {
	recent := maps.Clone(allowed)
	maps.Copy(recent, s.allowedBefore[login])
	s.allowedBefore[login] = allowed
	all := s.mail.EmailsTo(login)
	for _, m := range all[s.checkedMailCounts[login]:] {
		text := m.Subject + "\n" + m.Text
		s.checkSecrets(login, recent, "mail", text, findMarkers(text))
	}
	s.checkedMailCounts[login] = len(all)
}

func sortedRequests(fetched map[crawlRequest][]marker) []crawlRequest {
	return slices.SortedFunc(maps.Keys(fetched), func(a, b crawlRequest) int { return cmp.Compare(a.String(), b.String()) })
}

// outdatedRequests returns, once, the person's own earlier requests that showed what is secret now.
func (s *visibilityStory) outdatedRequests(p *storyPerson, allowed markerSet) (list []crawlRequest) {
	for _, r := range sortedRequests(p.fetched) {
		if slices.ContainsFunc(p.fetched[r], func(m marker) bool { return !allowed[m] }) {
			list = append(list, r)
			delete(p.fetched, r)
		}
	}
	return list
}

// borrowedRequests returns requests for what is secret from a person. Those that go through one of
// the person's own shares are the likeliest to succeed, so they are chosen separately.
func (s *visibilityStory) borrowedRequests(p *storyPerson, allowed markerSet) []crawlRequest {
	var unchanged, throughShares []crawlRequest
	shares := s.sharesOf(p.login)
	for _, other := range s.people {
		for _, r := range sortedRequests(other.fetched) {
			isSecret := slices.ContainsFunc(other.fetched[r], func(m marker) bool { return !allowed[m] })
			if !isSecret || strings.HasPrefix(r.target, "/s/") { // whoever has a link may use it
				continue
			}
			unchanged = append(unchanged, r)
			for _, share := range shares {
				inside := "/" + share.owner + share.pathFrom(share.root()) + "/"
				if strings.Contains(r.target, inside) {
					throughShares = append(throughShares, crawlRequest{r.method, strings.Replace(r.target, inside, "/"+share.spaceName+"/", 1), r.body})
				}
			}
		}
	}
	return slices.Concat(s.sample(unchanged), s.sample(throughShares), s.sample(s.requestsByID(p.login, shares, allowed)))
}

// requestsByID returns requests that ask a user's shares for secret files by their IDs.
func (s *visibilityStory) requestsByID(login string, shares []*modelItem, allowed markerSet) (list []crawlRequest) {
	for _, share := range shares {
		id, err := ident.ParseShardID(strings.TrimPrefix(share.spaceName, "album."))
		must(s.t, err)
		for _, it := range s.model.filter(func(it *modelItem) bool { return it.root() == share.root() && !it.isFolder && !allowed[it.marker] }) {
			fileID := mounts.Mount{SpaceID: id, AlbumTitle: share.name}.FileID(it.node)
			switch {
			case !it.isLive():
				list = append(list, getRequest("/removed/"+share.spaceName+"/"+it.node.String()))
			case it.isPhoto:
				list = append(list, getRequest("/index.php/core/preview?x=32&y=32&fileId="+fileID))
			default:
				list = append(list, searchRequest(login, `<d:eq><d:prop><oc:fileid/></d:prop><d:literal>`+fileID+`</d:literal></d:eq>`))
			}
		}
	}
	return list
}

func (s *visibilityStory) sample(list []crawlRequest) []crawlRequest {
	s.rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(len(list), borrowedRequestCount)]
}

// describe says to which item a marker belongs.
func (s *visibilityStory) describe(m marker) string {
	for _, it := range s.model.items {
		if it.marker == m {
			return "the name of " + it.String()
		}
		if slices.ContainsFunc(it.versions, func(v *modelVersion) bool { return v.content == m }) {
			return "the content " + string(m) + " of " + it.String()
		}
	}
	return string(m)
}

func (it *modelItem) String() string { return it.root().name + ":" + it.pathFrom(it.root()) }
