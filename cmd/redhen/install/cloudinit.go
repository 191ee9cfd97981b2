package install

import (
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"
)

// CloudInit describes a relay that a new server installs at its first boot.
type CloudInit struct {
	ProgramURL string
	SHA256     string            // of the program, in hexadecimal
	Flags      []string          // for "redhen install --relay"
	StateFiles map[string][]byte // by path below [RelayStateDir]
}

// downloadScript takes the URL, the checksum and the flags as arguments, so that the shell never
// interprets them.
const downloadScript = `dir=$(mktemp -d "${TMPDIR:-/var/tmp}/redhen.XXXXXX")
trap 'rm -r "$dir"' EXIT
curl --fail --silent --show-error --location --globoff --retry 5 --output "$dir/redhen" --url "$1"
echo "$2  $dir/redhen" | sha256sum -c -
chmod +x "$dir/redhen"
shift 2
"$dir/redhen" install --relay "$@"
`

// cloudConfig is the part of https://cloudinit.readthedocs.io/en/latest/reference/modules.html that
// a relay needs.
type cloudConfig struct {
	Packages []string    `yaml:"packages"`
	Files    []cloudFile `yaml:"write_files,omitempty"`
	Commands [][]string  `yaml:"runcmd"`
}

type cloudFile struct{ Path, Permissions, Encoding, Content string }

// Render returns the user data for the server. The state files belong to root at first; systemd
// gives them to the relay's user when it starts the service.
func (c CloudInit) Render() (string, error) {
	config := cloudConfig{
		Packages: []string{"curl"},
		Commands: [][]string{append([]string{"sh", "-ec", downloadScript, "install-relay", c.ProgramURL, c.SHA256}, c.Flags...)},
	}
	for _, name := range slices.Sorted(maps.Keys(c.StateFiles)) {
		config.Files = append(config.Files, cloudFile{path.Join(RelayStateDir, name), "0600", "b64", base64.StdEncoding.EncodeToString(c.StateFiles[name])})
	}
	text, err := yaml.Marshal(config)
	if err != nil {
		return "", fmt.Errorf("encode cloud-init file: %w", err)
	}
	return "#cloud-config\n" + string(text), nil
}
