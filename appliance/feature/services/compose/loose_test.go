package compose

import "testing"

// looseFiles is an upload from a browser, which sends files without their folders.
type looseFiles struct{ folderOf }

func (f looseFiles) Stat(name string) (FileInfo, bool) {
	info, exists := f.folderOf.Stat(name)
	info.IsLoose = exists && info.Mode.IsRegular()
	return info, exists
}

func TestLoad_LooseFileStandsInForOnePath(t *testing.T) {
	const twoSecrets = "secrets: [a, b]}\nsecrets: {a: {file: db/app.env}, b: {file: admin/app.env}"
	for keys, isAmbiguous := range map[string]bool{
		"env_file: db/app.env, volumes: ['./db/app.env:/a.env:ro']":      false,
		"env_file: [db/app.env, web/app.env]":                            true,
		"env_file: [app.env, {path: local/app.env, required: false}]":    true,
		"volumes: ['./db/app.env:/a.env:ro', './web/app.env:/b.env:ro']": true,
		twoSecrets: true,
	} {
		t.Run(keys, func(t *testing.T) {
			files := withService(keys)
			files["app.env"] = "PASSWORD=of the database\n"
			problems := Load(looseFiles{files}, Options{}).Problems
			if !isAmbiguous {
				wantList(t, sentences(problems))
			} else if len(problems) != 1 || problems[0].Key != "compose.problem.same-name" {
				t.Errorf("the problems are %q", sentences(problems))
			}
		})
	}
}
