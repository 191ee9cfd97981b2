package compose

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
)

const (
	// RememberedPrefix begins the names of the placeholders in which a program stores the variables of
	// its compose file, so that an update need not supply them again.
	RememberedPrefix = "COMPOSE_VARIABLE_"
	// markedPrefix takes the place of RememberedPrefix for a variable that the user has marked as secret.
	// The name of a variable cannot begin with a digit.
	markedPrefix = RememberedPrefix + "0_"
	// maxInterpolationWork limits the sum of [interpolationWork] to about a second on a small box.
	maxInterpolationWork = 2 << 20
	// maxEnvLines limits a file of variables. The parser recurses once for each comment.
	maxEnvLines = 20_000
)

var (
	// boxVariables are replaced when a program starts, so they stay in its settings as they are.
	boxVariables = strings.Fields(`REDHEN_URL REDHEN_HOST REDHEN_PORT REDHEN_ISSUER REDHEN_PUBLIC_S3_URL
		REDHEN_CLIENT_ID REDHEN_CLIENT_SECRET REDHEN_BUCKET REDHEN_S3_HOST`)
	// bucketVariables are like boxVariables, unless the user gives them a value or the program
	// omits them.
	bucketVariables = strings.Fields(`AWS_ENDPOINT_URL AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
		AWS_REGION AWS_DEFAULT_REGION AWS_EC2_METADATA_DISABLED`)

	// referenceWithoutDefault matches $NAME, ${NAME} and the start of ${NAME:?reason}.
	referenceWithoutDefault = regexp.MustCompile(`\$\$|\$(\w+)|\$\{(\w+)(?:\}|:?\?)`)
)

// scope is the folder and the variables of a compose file. An included file has its own.
type scope struct {
	dir        string // against which relative paths resolve
	variables  map[string]string
	hasEnvFile bool
	// environment has a service's own variables, to which its env files can refer.
	environment map[string]string
	// isExport marks a file that a box has written. Its variables stand for secrets.
	isExport bool
}

// interpolationWork estimates the bytes that package template scans in a line. It scans the rest of
// the line again for each ${.
func interpolationWork(text string) (work int) {
	for line := range strings.Lines(text) {
		work += min(len(line), maxInterpolationWork) * min(strings.Count(line, "${"), 1000)
		work += 16 * strings.Count(line, "$")
		if work > maxInterpolationWork {
			break
		}
	}
	return work
}

// namesWithoutDefault returns the variables for which a text gives no default value.
func namesWithoutDefault(text string) map[string]bool {
	names := map[string]bool{}
	for _, m := range referenceWithoutDefault.FindAllStringSubmatch(text, -1) {
		names[m[1]+m[2]] = true
	}
	return names
}

// variablesToRemember returns the variables of the installed program's compose file, except for those
// that the uploaded files still define alike. Such a variable would otherwise also get its value where
// it has had none, such as before its line in .env, or outside the included file that defines it.
func variablesToRemember(files Files, o Options) map[string]string {
	if o.Installed == nil {
		return nil
	}
	remembered := map[string]string{}
	for _, v := range o.Installed.Placeholders {
		if name, ok := strings.CutPrefix(v.Name, markedPrefix); ok && v.Value != "" {
			remembered[name] = v.Value
		} else if name, ok := strings.CutPrefix(v.Name, RememberedPrefix); ok && v.Value != "" {
			remembered[name] = v.Value
		}
	}
	project := o.Installed.Compose
	fresh := load(files, o, rules{isDocker: project.HasDockerRules, projectName: project.Name})
	missing := maps.Clone(remembered)
	maps.DeleteFunc(missing, func(name, value string) bool { return fresh.variables[name] == value })
	if len(missing) > 0 && !fresh.rootScope.hasEnvFile { // the missing .env file may have defined the others too
		return remembered
	}
	return missing
}

// suppliedValue returns the value that the user or the .env file gives a variable.
func (l *loader) suppliedValue(s *scope, name string) (string, bool) {
	value, isSet := l.options.Variables[name]
	if !isSet {
		value, isSet = s.variables[name]
	}
	return value, isSet
}

// lookup returns the value of a variable. isNeeded says that the file has no default for it.
func (l *loader) lookup(s *scope, name string, isNeeded bool) (string, bool) {
	if slices.Contains(boxVariables, name) {
		return l.placeholder(name), true
	}
	if name == projectNameVariable && l.isDocker && l.rootScope != nil {
		l.usesProjectName = true
		return l.projectName, true
	}
	value, isSet := l.suppliedValue(s, name)
	// A new .env file can unset a variable, but it cannot make the program lose a password.
	earlier, isRemembered := l.options.remembered[name]
	isPassword := isSecret(name, earlier) || l.isMarked[name]
	if isRemembered && (isPassword && value == "" || !isSet && (isNeeded || !s.hasEnvFile)) {
		l.AddNote(Position{}, "compose.note.variable-kept", "name", name)
		value, isSet = earlier, true
	}
	switch {
	case isSet:
		l.variables[name] = value
		l.secrets.learnVariable(name, value, l.isMarked[name])
		return value, true
	case name == "PWD":
		return ".", true
	case name == projectNameVariable && !l.isDocker:
		return l.options.Name, true
	case (isNeeded || s.isExport) && !l.omitsBoxVariables && slices.Contains(bucketVariables, name):
		return l.placeholder(name), true
	}
	return "", false
}

// interpolate sets the text of a scalar. The user is asked for its unset variables only if the
// scalar is used.
func (l *loader) interpolate(n *node, raw string) {
	if !strings.Contains(raw, "$") {
		n.text = raw
		return
	}
	// The library stops at the first required variable that is missing, so each gets another attempt.
	var required []Question
	for l.spend(&l.workLeft, interpolationWork(raw), n.Position) {
		err := l.substitute(n, raw, required)
		q, isMissing := requiredQuestion(n.Position, err)
		if !isMissing {
			if err != nil {
				l.AddProblem(n.Position, "compose.problem.dollar")
			}
			break
		}
		q.IsSecret = q.IsSecret || n.scope.isExport
		required = append(required, q)
	}
	n.unset = append(required, n.unset...)
}

// substitute makes one attempt of interpolate. It gives the missing variables a stand-in value.
func (l *loader) substitute(n *node, raw string, missing []Question) (err error) {
	n.secrets, n.unset = nil, nil
	needed := namesWithoutDefault(raw)
	n.text, err = template.SubstituteWithOptions(raw, func(name string) (string, bool) {
		if slices.ContainsFunc(missing, func(q Question) bool { return q.Variable == name }) {
			return "?", true
		}
		value, isSet := l.lookup(n.scope, name, needed[name])
		if !l.spend(&l.bytesLeft, len(value), n.Position) {
			return "", true
		}
		n.usesBoxVariable = n.usesBoxVariable || hasBoxVariable(value)
		if l.isSecretVariable(n.scope, name, value) {
			n.secrets = append(n.secrets, value)
		}
		if !isSet && needed[name] {
			n.unset = append(n.unset, newQuestion(n.Position, name))
			return "", !strings.Contains(raw, "${"+name+"?") // the library logs a variable that is unset
		}
		return value, isSet
	}, template.WithoutLogging)
	return err
}

// hasBoxVariable reports whether the value of a variable has one of the boxVariables.
func hasBoxVariable(value string) bool { return strings.Contains(value, "${REDHEN_") }

func (l *loader) isSecretVariable(s *scope, name, value string) bool {
	isMarked := s.isExport || l.isMarked[name]
	return isSecret(name, value) || isMarked && value != "" && !strings.HasPrefix(value, "${")
}

func newQuestion(at Position, name string) Question {
	return Question{Position: at, Variable: name, IsSecret: isSecretName(name)}
}

// requiredQuestion returns the question for an error about ${NAME:?reason}.
func requiredQuestion(at Position, err error) (Question, bool) {
	missing, ok := errors.AsType[*template.MissingRequiredError](err)
	if !ok {
		return Question{}, false
	}
	q := newQuestion(at, missing.Variable)
	q.Reason = Shorten(missing.Reason)
	q.IsRequired = true
	return q, true
}

// parseEnvFile adds the variables of a file to values.
func (l *loader) parseEnvFile(file, text string, s *scope, values map[string]string) {
	at := Position{File: file}
	if strings.Count(text, "\n") > maxEnvLines {
		l.exhaust(at)
	}
	if !l.spend(&l.workLeft, interpolationWork(text), at) {
		return
	}
	needed := namesWithoutDefault(text)
	err := dotenv.ParseWithFormat(strings.NewReader(text+"\n"), "", values, func(name string) (string, bool) {
		value, isSet := s.environment[name]
		if !isSet {
			value, isSet = values[name]
		}
		if _, isSupplied := l.suppliedValue(s, name); isSupplied || value == "" { // the file's own value precedes a remembered one
			if outer, isSetOutside := l.lookup(s, name, needed[name] && !isSet); isSetOutside {
				value, isSet = outer, true
			}
		}
		if !l.spend(&l.bytesLeft, len(value), at) {
			return "", true
		}
		if !isSet && needed[name] {
			l.reportUnsetInEnvFile(file, text, name)
			return "", true
		}
		return value, isSet
	}, dotenv.DotEnv)
	if q, ok := requiredQuestion(at, err); ok {
		l.ask(q)
	} else if err != nil { // its text may quote a password
		if m := errorLine.FindStringSubmatch(err.Error()); m != nil {
			at.Line, _ = strconv.Atoi(m[1]) // the pattern admits only digits
		}
		l.AddProblem(at, "compose.problem.env-line")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		l.secrets.learn(name, values[name])
	}
}

// reportUnsetInEnvFile asks for a variable that an env file uses. Without braces, the name is more
// likely the rest of a password with a dollar sign, so it is not shown.
func (l *loader) reportUnsetInEnvFile(file, text, name string) {
	if !l.spend(&l.workLeft, len(text)/16, Position{File: file}) {
		return
	}
	if before, _, hasBraces := strings.Cut(text, "${"+name); hasBraces {
		l.ask(newQuestion(Position{file, 1 + strings.Count(before, "\n")}, name))
		return
	}
	before, _, _ := strings.Cut(text, "$"+name)
	l.AddNote(Position{file, 1 + strings.Count(before, "\n")}, "compose.note.dollar")
}

// parseRawEnvFile adds the variables of an env_file with the format "raw", which has neither quotes
// nor variables.
func parseRawEnvFile(text string, values map[string]string) {
	for line := range strings.SplitSeq(text, "\n") {
		name, value, hasValue := strings.Cut(strings.TrimLeft(line, " \t"), "=")
		if hasValue && !strings.HasPrefix(name, "#") {
			values[name] = value
		}
	}
}
