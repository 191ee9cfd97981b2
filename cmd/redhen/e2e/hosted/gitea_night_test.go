//go:build e2e && night

package hosted

import (
	"archive/tar"
	"encoding/json"
	"fmt"
	"runtime"
	"testing"

	"redhen/appliance/feature/services/image/imagetest"
)

// giteaEntrypoint does what the scripts of the official image do, with the same paths: it creates
// app.ini, copies each variable GITEA__SECTION__KEY to it, and runs its arguments.
const giteaEntrypoint = `#!/bin/sh
set -e
mkdir -p -m 700 "$HOME" "$GITEA_CUSTOM" "$GITEA_TEMP"
[ -e "$GITEA_APP_INI" ] || cat >"$GITEA_APP_INI" <<END
RUN_USER = git
[repository]
ROOT = $GITEA_WORK_DIR/git/repositories
[server]
APP_DATA_PATH = $GITEA_WORK_DIR
START_SSH_SERVER = true
[database]
PATH = $GITEA_WORK_DIR/data/gitea.db
[session]
PROVIDER_CONFIG = $GITEA_WORK_DIR/data/sessions
[security]
INSTALL_LOCK = false
END
env | sed -n 's/^GITEA__\([a-z0-9_]*\)__\([A-Z_]*\)=/[\1]\n\2 = /p' >>"$GITEA_APP_INI"
exec "$@"
`

// giteaImage follows Dockerfile.rootless in Gitea's repository, from which the preset's image is built.
func (n *internet) giteaImage() imagetest.Image {
	config := imagetest.Config{
		Entrypoint: []string{"/usr/local/bin/docker-entrypoint.sh"}, User: "1000:1000", WorkingDir: "/var/lib/gitea",
		ExposedPorts: set("2222/tcp", "3000/tcp"), Volumes: set("/var/lib/gitea", "/etc/gitea"),
		Env: []string{
			searchPath, "GITEA_WORK_DIR=/var/lib/gitea", "GITEA_CUSTOM=/var/lib/gitea/custom", "GITEA_TEMP=/tmp/gitea", "TMPDIR=/tmp/gitea",
			"GITEA_APP_INI=/etc/gitea/app.ini", "HOME=/var/lib/gitea/git",
		},
	}
	programs := programLayer(n.t, map[string]string{
		"app/gitea/gitea": "gitea", "bin/bash": "bash",
		"usr/bin/git": "/usr/bin/git", "usr/bin/git-upload-pack": "/usr/bin/git", "usr/bin/git-receive-pack": "/usr/bin/git",
	})
	scripts := imagetest.Files(n.t, map[string]string{
		"usr/local/bin/docker-entrypoint.sh": giteaEntrypoint,
		"usr/local/bin/gitea":                "#!/bin/bash\nexec -a \"$0\" /app/gitea/gitea \"$@\"\n",
		"etc/passwd":                         "root:x:0:0::/root:/bin/sh\ngit:x:1000:1000::/var/lib/gitea/git:/bin/bash\n",
	})
	var volumes []imagetest.Entry
	for path := range config.Volumes {
		volumes = append(volumes, imagetest.Entry{Header: tar.Header{Name: path[1:], Typeflag: tar.TypeDir, Uid: 1000, Gid: 1000}})
	}
	return imagetest.New(n.t, runtime.GOARCH, config, programs, scripts, imagetest.Layer(n.t, volumes...), n.trustLayer())
}

// giteaSession uses Gitea's API with a token that its user has created on Gitea's pages. It writes
// comments on an issue.
type giteaSession struct {
	browser
	apiURL, token string
}

const (
	giteaRepository = "/repos/anna/eggs"
	giteaComments   = giteaRepository + "/issues/1/comments"
)

func (a *app) logInToGitea(user string) giteaSession {
	b, _ := a.logInWithCircle(user, "/user/oauth2/redhen")
	created := b.Get(a.origin()+"/user/settings/applications").WantText(user).Submit("Generate Token", "name", "test",
		"scope-repository", "write:repository", "scope-issue", "write:issue", "scope-user", "write:user")
	return giteaSession{b, a.origin() + "/api/v1", created.Matches(`>\s*([0-9a-f]{40})\s*<`)[0]}
}

func (s giteaSession) call(method, path, body string) (string, error) {
	return s.try(method, s.apiURL+path, body, "Authorization", "token "+s.token, "Content-Type", "application/json")
}

func (s giteaSession) mustPost(path, body string) {
	s.T.Helper()
	_, err := s.call("POST", path, body)
	must(s.T, err)
}

func (s giteaSession) write(text string) error {
	_, err := s.call("POST", giteaComments, fmt.Sprintf(`{"body": %q}`, text))
	return err
}

func (s giteaSession) read() (text string, _ error) {
	body, err := s.call("GET", giteaComments, "")
	if err != nil {
		return "", err
	}
	var comments []struct {
		User struct{ Login string }
		Body string
	}
	err = json.Unmarshal([]byte(body), &comments)
	for _, c := range comments {
		text += c.User.Login + ": " + c.Body + "\n"
	}
	return text, err
}

// Anna installs the Gitea preset. After the fire, Ben can commit to her repository, because the
// service's managers are Gitea's administrators.
func TestFire_GiteaOutlivesItsInstaller(t *testing.T) {
	withInternet(t, func(n *internet) {
		image := n.push("gitea/gitea:rootless", n.giteaImage())
		a := install(n.newCircle(3), "git", "Gitea", "image", image)
		n.awaitIssuer()
		a.allowEverywhere()
		anna := a.logInToGitea("anna")
		anna.mustPost("/user/repos", `{"name": "eggs", "auto_init": true}`)
		anna.mustPost(giteaRepository+"/contents/hens", `{"content": "c2V2ZW4=", "message": "Count the hens"}`)
		anna.mustPost(giteaRepository+"/issues", `{"title": "Count the eggs"}`)

		ben := checkFire(a, anna, a.logInToGitea)
		ben.mustPost(giteaRepository+"/contents/geese", `{"content": "dHdv", "message": "Count the geese"}`)
		a.runCommand(`sh -c "cd git/repositories/anna/eggs.git && git fsck --strict && git log --format='%an: %s'"`).
			WantText("@program.command.done", "ben: Count the geese", "anna: Count the hens")
	})
}
