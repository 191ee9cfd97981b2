package filesui

import "slices"

// maxRecentCandidates is the number of files in one folder that Recent compares without a preselection.
const maxRecentCandidates = 2 * (maxRecentDocuments + maxRecentPhotos)

// recentRanking finds the documents and the photos that were changed last.
type recentRanking struct{ documents, photos ranking }

// newRecentRanking returns a ranking that keeps extra more files of each kind than Recent shows.
func newRecentRanking(extra int) recentRanking {
	return recentRanking{ranking{limit: maxRecentDocuments + extra}, ranking{limit: maxRecentPhotos + extra}}
}

func (r *recentRanking) addAll(dir *tableFolder, files []*tableFile) {
	for _, file := range slices.Backward(files) { // the last files tend to be the newest
		switch {
		case !file.isRecent:
		case file.isPhoto:
			r.photos.add(file.changedAt, dir, file)
		default:
			r.documents.add(file.changedAt, dir, file)
		}
	}
}

// finish returns the newest files, and reports whether there are others.
func (r *recentRanking) finish() (newest []rankedFile, hasMore bool) {
	r.documents.trim()
	r.photos.trim()
	return append(r.documents.top, r.photos.top...), r.documents.count > r.documents.limit || r.photos.count > r.photos.limit
}

// recentCandidates returns files of f that give Recent the same result as all of them.
func (f *tableFolder) recentCandidates() []*tableFile {
	switch {
	case len(f.files) <= maxRecentCandidates:
		return f.files
	case f.newest == nil:
		f.newest = f.selectNewest(f.files)
	case len(f.newest) > maxRecentCandidates:
		f.newest = f.selectNewest(f.newest)
	}
	return f.newest
}

// selectNewest keeps one more file of each kind than Recent shows, which tells it that there are more.
func (f *tableFolder) selectNewest(files []*tableFile) []*tableFile {
	r := newRecentRanking(1)
	r.addAll(f, files)
	top, _ := r.finish()
	newest := make([]*tableFile, len(top))
	for n, file := range top {
		i, _ := f.find(file.name)
		newest[n] = f.files[i]
	}
	return newest
}

// updateNewest follows a change of the files. Only a new selection can replace a removed candidate.
func (f *tableFolder) updateNewest(removed, added []*tableFile) {
	isCandidate := func(file *tableFile) bool { return slices.Contains(f.newest, file) }
	if f.newest == nil || len(f.newest) > 2*maxRecentCandidates || slices.ContainsFunc(removed, isCandidate) {
		f.newest = nil
		return
	}
	f.newest = append(f.newest, added...)
}
