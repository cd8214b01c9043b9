package crontab

import (
	"maps"
	"strings"
	"testing"
)

// programNames maps commands to the names of their jobs. hunter2 stands for a secret, which must never
// become a name, and "job" is the name if the program is uncertain.
var programNames = map[string]string{
	"nice -n 10 /opt/report.sh hunter2":        "report.sh",
	"/usr/bin/flock -n -w 5 /run/hunter2 a":    "a",
	"cd /; nice ionice -c3 timeout -k 5 1h a":  "a",
	"env A=hunter2 sudo -u hunter2 a":          "a",
	"flock /run/hunter2 -c 'a b'":              "flock",
	"flock --unknown hunter2 /run/b a":         "flock",
	"flock $OPTIONS /run/hunter2 a":            "flock",
	"flock 2>/dev/null /run/hunter2 a":         "flock",
	"flock /run/hunter2; a":                    "flock",
	"env -u hunter2 a":                         "env",
	"env -C/hunter2 a":                         "env",
	`env A="x hunter2" a`:                      "env",
	"sudo -u hunter2 -i a":                     "sudo",
	"/opt/nice hunter2":                        "nice",
	"/opt/bin/backup.sh hunter2":               "backup.sh",
	"$HOME/bin/a;b":                            "a",
	`"${HOME}/bin/a" hunter2`:                  "a",
	"A=hunter2 B=x/hunter2 a":                  "a",
	`A="x hunter2" B='y; hunter2' C=z\ z a`:    "a",
	`A="x\" hunter2 " a`:                       "a",
	"A=$(echo hunter2 x) a":                    "job",
	"A=`echo hunter2 x` a":                     "job",
	`A="$(echo " hunter2 ")" a`:                "job",
	`A=$'x\' hunter2 ' a`:                      "job",
	"A=${B:-x hunter2 y} a":                    "job",
	"A=(hunter2 x) a":                          "job",
	"A=hunter2":                                "job",
	`"a -p /hunter2"`:                          "job",
	">/log/hunter2 a":                          "job",
	"cd /app&&php hunter2":                     "php",
	"cd / # ; hunter2":                         "cd",
	"test -e 'x; hunter2'":                     "test",
	"if [ ! -d /b ]; then /bin/a; fi":          "a",
	"for b in hunter2; do a $b; done":          "a",
	"(cd /; a)":                                "a",
	"command -v b >/dev/null 2>&1 && a":        "a",
	"test -x /b || { cd / && run-parts /c; }":  "run-parts",
	"test -e /run/b || MODE=1 /sbin/scrub -A":  "scrub",
	"export A=hunter2; . /etc/profile; ./a -b": "a",
}

func TestProgramName(t *testing.T) {
	for command, want := range programNames {
		if got := programName(command); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func TestNamesSurviveReorderingAndScheduleEdits(t *testing.T) {
	want := map[string]string{"curl a": "curl", "curl b": "curl:2", "curl c": "curl:3", "wget a": "wget"}
	for _, text := range []string{
		"@daily curl a\n@hourly curl b\n@weekly curl c\n@daily wget a",
		"@hourly wget a\n@daily curl c\n@yearly curl a\n@every 1s curl b",
	} {
		got := map[string]string{}
		for _, j := range mustParse(t, text, userCrontab).Jobs {
			got[j.Command] = j.Name
		}
		if !maps.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestEqualCommandsKeepTheirNamesWhenReordered(t *testing.T) {
	lines := []string{"@daily a", "@hourly a"}
	before := mustParse(t, strings.Join(lines, "\n"), userCrontab).Jobs
	after := mustParse(t, lines[1]+"\n"+lines[0], userCrontab).Jobs
	if before[0].Name == before[1].Name {
		t.Errorf("both lines are named %q, want different names", before[0].Name)
	}
	if before[0].Name != after[1].Name || before[1].Name != after[0].Name {
		t.Errorf("the names did not move with their lines:\nbefore: %+v\nafter: %+v", before, after)
	}
}
