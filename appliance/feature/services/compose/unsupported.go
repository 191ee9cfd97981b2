package compose

import (
	"slices"
	"strings"
)

// unsupportedKeys returns the keys of a service that are refused or have no effect. A key is refused
// if the program would lack something that it asks for. It has no effect if it only tunes the
// container, or concerns Docker's own tools.
func (l *loader) unsupportedKeys(c *container) keys {
	const privileges = "compose.problem.privileges"
	return keys{
		"scale":        l.refuseUnless("compose.problem.copies", "1"),
		"cap_add":      l.readCapabilities,
		"security_opt": func(n *node) { l.readSecurityOptions(c, n) },
		"runtime":      l.refuseUnless("compose.problem.unsupported", "runc", "crun"),
		"isolation":    l.refuseUnless("compose.problem.unsupported", "default"),
		"cgroup":       l.refuseUnless(privileges, "private"),
		"ipc":          l.refuseUnless(privileges, "private", "shareable"),
		"label_file":   l.noEffect,
	}.with("privileged pid uts userns_mode", l.refuse(privileges)).
		with("devices device_cgroup_rules gpus", l.refuse("compose.problem.device")).
		with("use_api_socket", l.refuse("compose.problem.socket")).
		with("external_links extra_hosts", l.refuse("compose.problem.other-machines")).
		with("credential_spec models provider pre_start post_start pre_stop umask", l.refuse("compose.problem.unsupported")).
		with("cpu_count cpu_percent cpu_shares cpu_quota cpu_period cpu_rt_period cpu_rt_runtime cpus cpuset", l.note("compose.note.limits")).
		with("blkio_config cgroup_parent mem_reservation mem_swappiness memswap_limit", l.note("compose.note.limits")).
		with("oom_kill_disable oom_score_adj pids_limit storage_opt sysctls ulimits", l.note("compose.note.limits")).
		with("annotations attach cap_drop develop dns dns_opt dns_search domainname group_add labels", l.noEffect).
		with("logging mac_address platform pull_refresh_after stdin_open tty", l.noEffect)
}

// ordinaryCapabilities has Docker's default capabilities, which files list after "cap_drop: ALL", and
// two with which databases only tune themselves. Asking for them changes nothing.
var ordinaryCapabilities = strings.Fields(`AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE
	NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT IPC_LOCK SYS_NICE`)

func (l *loader) readCapabilities(n *node) {
	for _, item := range l.list(n) {
		if slices.Contains(ordinaryCapabilities, strings.TrimPrefix(strings.ToUpper(l.text(item)), "CAP_")) {
			l.noEffect(n)
		} else {
			l.reject(item, "compose.problem.privileges")
		}
	}
}

func (l *loader) readSecurityOptions(c *container, n *node) {
	for _, item := range l.list(n) {
		switch option := l.text(item); {
		case strings.HasPrefix(option, "no-new-privileges"):
			c.NoNewPrivileges = !strings.HasSuffix(option, "false")
		case strings.HasPrefix(option, "label"):
			l.noEffect(n)
		default:
			l.reject(item, "compose.problem.privileges")
		}
	}
}

// readDefinitions checks the top-level volumes, networks, secrets and configs.
func (l *loader) readDefinitions() {
	const unsupported = "compose.problem.unsupported"
	readElsewhere := func(*node) {}
	file := keys{}.with("file environment", readElsewhere).
		with("name labels", l.noEffect).
		with("external driver driver_opts template_driver", l.refuse(unsupported))
	sections := map[string]keys{
		"volumes": keys{
			"driver":      l.refuseUnless("compose.problem.volume-driver", "local"),
			"driver_opts": l.readDriverOptions,
		}.with("name labels external", l.noEffect),
		"networks": keys{
			"driver":   l.refuseUnless("compose.problem.network", "bridge", "overlay"),
			"internal": l.note("compose.note.internal"),
		}.with("name labels external driver_opts ipam enable_ipv4 enable_ipv6 attachable", l.noEffect),
		"secrets": file,
		"configs": keys{}.with("file environment content", readElsewhere).
			with("name labels", l.noEffect).
			with("external template_driver", l.refuse(unsupported)),
	}
	for _, section := range []string{"volumes", "networks", "secrets", "configs"} {
		for _, n := range l.definitions[section] {
			l.readKeys(n, sections[section])
		}
	}
}
