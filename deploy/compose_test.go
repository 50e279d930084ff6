//go:build long

package deploy

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

type service struct {
	Command     []string
	Environment map[string]string
	Volumes     []struct{ Type, Source, Target string }
	Ports       []struct {
		HostIP string `json:"host_ip"`
		Target int
	}
}

// stack runs the services of the Compose file as processes.
type stack struct {
	sandbox
	Services map[string]service
	volumes  string // has a folder for each named volume
}

// mount copies the volumes of a service into root.
func (s *stack) mount(name, root string) {
	for _, v := range s.Services[name].Volumes {
		if v.Type == "volume" {
			v.Source = filepath.Join(s.volumes, v.Source)
			s.must(os.MkdirAll(v.Source, 0o755))
		}
		s.must(os.MkdirAll(filepath.Dir(root+v.Target), 0o755))
		s.run(exec.Command("cp", "--recursive", "--preserve=mode", v.Source, root+v.Target))
	}
}

// startProgram runs a service's command with a program of this machine, and so with the paths of its arguments moved to a folder.
func (s *stack) startProgram(name string) {
	root := s.TempDir()
	s.mount(name, root)
	cmd := exec.Command(name)
	for _, arg := range s.Services[name].Command {
		cmd.Args = append(cmd.Args, strings.Replace(arg, "=/", "="+root+"/", 1))
	}
	s.start(cmd)
}

// container returns the file system and the environment of a service that has Parley's image.
func (s *stack) container(name string) (root imageRoot, env []string) {
	root = s.newImageRoot()
	s.mount(name, root.dir)
	for key, value := range s.Services[name].Environment {
		env = append(env, key+"="+value)
	}
	return root, env
}

// TestComposeServicesWorkTogether runs every service but Grafana with the arguments, environment and files of the Compose file.
func TestComposeServicesWorkTogether(t *testing.T) {
	inSandbox(t, func(box sandbox) {
		s := &stack{sandbox: box, volumes: box.TempDir()}
		s.must(json.Unmarshal([]byte(s.run(tool("docker-compose", "--file=compose/compose.yaml", "config", "--format=json"))), s))
		s.startDependencies()

		root, env := s.container("migrate")
		s.run(root.command(env, s.Services["migrate"].Command...))
		root, env = s.container("parley")
		log := s.start(root.command(env, s.Services["parley"].Command...))
		for name, service := range s.Services {
			for _, port := range service.Ports {
				if port.HostIP != "127.0.0.1" {
					s.Errorf("%s publishes port %d on %q", name, port.Target, port.HostIP)
				}
				if name != "grafana" {
					s.awaitPort(port.Target)
				}
			}
		}
		s.eventually("the host", func() bool { return get("http://parley:9465/readyz") != "" })
		s.run(root.command(env, "token", "create", "admin", "--role", "manage"))
		s.run(root.command(env, "send", "inventory", "--body", `{"part": "bolt", "quantity": 2}`))
		s.checkGrafanaSources()

		file := root.path("/etc/parley/parley.yaml")
		s.run(exec.Command("sed", "--in-place", `s|queue: inventory,|& max_queue_readers: 9,|`, file)) // sed renames, as editors do
		s.eventually("the reload", func() bool { return promQL("http://prometheus:9090", "parley_readers_max") == "9" })
		s.run(root.command(env, "send", "inventory", "--body", `{"part": "bolt", "quantity": 1}`))
		s.eventually("the second commit", func() bool {
			return promQL("http://prometheus:9090", `parley_attempts_total{parley_outcome="committed"}`) == "2"
		})
		if regexp.MustCompile(`ERROR|export|wake-ups`).MatchString(log()) {
			s.Errorf("the host logged:\n%s", log())
		}
	})
}

func (s *stack) startDependencies() {
	redis := exec.Command(s.Services["redis"].Command[0], s.Services["redis"].Command[1:]...)
	redis.Dir = s.TempDir()
	s.start(redis)
	s.startProgram("jaeger")
	s.startProgram("prometheus")

	env, root := s.Services["postgres"].Environment, s.TempDir()
	sql := s.startPostgres(env["POSTGRES_USER"], env["POSTGRES_PASSWORD"], env["POSTGRES_DB"])
	s.mount("postgres", root)
	schema, err := os.ReadFile(root + "/docker-entrypoint-initdb.d/schema.sql")
	s.must(err)
	sql(string(schema))

	build := exec.Command(s.binary)
	build.Dir = tree
	s.must(os.Mkdir(s.volumes+"/modules", 0o755))
	for _, arg := range s.Services["modules"].Command[1:] {
		build.Args = append(build.Args, strings.Replace(arg, "/modules/", s.volumes+"/modules/", 1))
	}
	s.run(build)
	s.awaitPort(6379)
}

// checkGrafanaSources follows the paths and URLs of Grafana's provisioning files, and an exemplar to its trace.
func (s *stack) checkGrafanaSources() {
	root := s.TempDir()
	s.mount("grafana", root)
	setting := func(file, pattern string) string {
		text, err := os.ReadFile(root + "/etc/grafana/provisioning/" + file)
		s.must(err)
		found := regexp.MustCompile(pattern).FindSubmatch(text)
		if found == nil {
			s.Fatalf("%s does not match %s", file, pattern)
		}
		return string(found[1])
	}
	folder := setting("dashboards/dashboards.yaml", `path: ([/\w]+)`)
	for _, dashboard := range []string{folder + "/plugin.json", s.Services["grafana"].Environment["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]} {
		_, err := os.ReadFile(root + dashboard)
		s.must(err)
	}
	const sources = "datasources/datasources.yaml"
	prometheus, jaeger := setting(sources, `(?s)type: prometheus.*?url: (\S+)`), setting(sources, `(?s)type: jaeger.*?url: (\S+)`)
	traceID := regexp.MustCompile(`"` + setting(sources, `Destinations: \[\{name: (\w+)`) + `":"(\w+)"`)
	s.eventually("an exemplar that leads to a trace with the handler's SQL", func() bool {
		exemplar := traceID.FindStringSubmatch(get(prometheus + "/api/v1/query_exemplars?query=messaging_process_duration_seconds_bucket"))
		return exemplar != nil && strings.Contains(get(jaeger+"/api/traces/"+exemplar[1]), "UPDATE parts")
	})
	if rules := get(prometheus + "/api/v1/rules"); !strings.Contains(rules, "ParleyQueueOff") || strings.Contains(rules, `"health":"err"`) {
		s.Errorf("the alert rules: %s", rules)
	}
}
