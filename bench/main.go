// Command bench measures Parley beside its peers, in one run
// on one machine against one private redis-server.
//
//	go run . [-rounds 5] [-o text|json] [-rows plain,jobs,...|all] [-messages N] [-aof everysec|always|off]
//		[-rtt 1ms] [-redis-server PATH] [-nats-servers PATH,...]
//
// It exits 0 when every measurement ran and lost nothing, whatever the ratios.
// It exits 1 otherwise and 2 on wrong flags.
//
// The command owns the rows and the report; package measure
// measures, and package contenders has what is measured. People call it, and make
// bench.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/bench/contenders"
	"parley/bench/measure"
	"parley/host/guest"
)

type options struct {
	rounds      int               // how often each workload is measured
	messages    int               // of a measurement at full speed
	output      string            // text or json
	redisServer string            // path of the server's binary
	aof         string            // appendfsync, or off
	profiles    string            // folder for profiles; "": none
	chart       string            // path of an SVG file to write; "": none
	from        string            // path of a JSON report to print in place of measuring
	save        string            // path of a JSON report to write after each round; "": none
	pages       string            // root of the repository whose pages are rewritten; "": none
	limit       time.Duration     // of each step of a measurement
	roundTrip   time.Duration     // added to each call of a server
	rows        []row             // what is compared
	natsServers []contenders.NATS // each is a contender of its own
}

// main ends with the code that stands above.
func main() {
	guest.ReserveProcessor() // as the command does
	contenders.ExitIfHost()
	options, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = run(ctx, options, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// parse reads the flags, and leaves all rows out that were not chosen.
func parse(args []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.IntVar(&o.rounds, "rounds", 5, "interleaved rounds")
	flags.IntVar(&o.messages, "messages", 100_000, "messages a measurement at full speed; slower contenders get a share")
	flags.StringVar(&o.output, "o", "text", "text or json")
	flags.StringVar(&o.redisServer, "redis-server", "redis-server", "the server's binary")
	natsServers := flags.String("nats-servers", "", "comma-separated nats-server binaries, each a contender of its own (default: the installed one)")
	flags.StringVar(&o.aof, "aof", "everysec", "Redis persistence: everysec, always or off")
	flags.DurationVar(&o.limit, "limit", 5*time.Minute, "time limit of each step of a measurement")
	flags.DurationVar(&o.roundTrip, "rtt", 0, "delay the replies of every contender's server by this round trip, such as 1ms")
	flags.StringVar(&o.profiles, "profiles", "", "folder for a CPU profile and command statistics of each workload's last round")
	flags.StringVar(&o.chart, "chart", "", "also write a chart to this SVG file")
	flags.StringVar(&o.from, "from", "", "measure nothing, and use this output of -o json")
	flags.StringVar(&o.save, "save", "", "also write the JSON report to this file, after each round")
	flags.StringVar(&o.pages, "pages", "", "measure what the performance pages show in place of -rows, and rewrite them in this repository")
	rows := flags.String("rows", defaultRows, "rows to run, or all")
	if err := flags.Parse(args); err != nil {
		return options{}, err
	}
	switch {
	case flags.NArg() > 0:
		return options{}, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.rounds < 1 || o.messages < 1:
		return options{}, errors.New("-rounds and -messages must be at least 1")
	case o.roundTrip < 0:
		return options{}, errors.New("-rtt may not be negative")
	case o.roundTrip > 0 && o.pages != "":
		return options{}, errors.New("-pages states its own round trips; leave out -rtt")
	case o.output != "text" && o.output != "json":
		return options{}, fmt.Errorf("-o: %q is neither text nor json", o.output)
	case !slices.Contains([]string{"everysec", "always", measure.AOFOff}, o.aof):
		return options{}, fmt.Errorf("-aof: %q is not everysec, always or off", o.aof)
	}
	var err error
	if o.natsServers, err = contenders.FindNATS(strings.FieldsFunc(*natsServers, func(r rune) bool { return r == ',' })...); err != nil {
		return options{}, fmt.Errorf("-nats-servers: %w", err)
	}
	o.rows, err = chooseRows(*rows)
	if o.pages != "" {
		o.rows = pageRows()
	}
	return o, err
}

// run measures what was chosen, and writes the output, the chart and the pages.
func run(ctx context.Context, o options, out, progress io.Writer) (err error) {
	var r report
	switch {
	case o.from != "":
		r, err = readReport(o.from)
	case o.pages != "":
		r, err = measureForPages(ctx, o, progress)
	default:
		r, err = measureAll(ctx, o, progress)
	}
	if err == nil {
		err = write(out, o.output, r)
	}
	if err == nil && o.chart != "" {
		err = writeChart(o.chart, r)
	}
	if err == nil && o.pages != "" {
		err = writePages(o.pages, r)
	}
	for _, failure := range r.Failures {
		err = errors.Join(err, errors.New(failure))
	}
	return err
}

func readReport(path string) (r report, err error) {
	content, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(content, &r)
	}
	if err != nil {
		return report{}, fmt.Errorf("-from needs the output of -o json: %w", err)
	}
	return r, nil
}

func saveReport(path string, r report) error {
	if path == "" {
		return nil
	}
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(content, '\n'), 0o644)
}

// measureForPages measures density first, because its failure would waste all the rounds.
func measureForPages(ctx context.Context, o options, progress io.Writer) (report, error) {
	plugins, err := measureDensity(ctx, o.pages)
	if err != nil {
		return report{}, err
	}
	r, err := measureAll(ctx, o, progress)
	if err != nil {
		return report{}, err
	}
	r.Density = plugins
	return r, saveReport(o.save, r)
}

// measureAll runs the workloads of the chosen rows.
func measureAll(ctx context.Context, o options, progress io.Writer) (_ report, err error) {
	node, guests := &contenders.Node{}, &contenders.Guests{}
	server, err := measure.StartServer(ctx, o.redisServer, measure.AOF(o.aof)...)
	if err != nil {
		return report{}, err
	}
	defer func() { err = errors.Join(err, server.Stop(), node.Close(), guests.Close()) }()

	o.rows = rowsForEach(o.natsServers, o.rows)
	works := workloads(o, node, guests)
	save := func(m measured) error { return saveReport(o.save, build(o, server.Version, works, m)) }
	m, err := rounds{server, o.rounds, o.limit, progress, save}.run(ctx, works)
	if err != nil {
		return report{}, err
	}
	return build(o, server.Version, works, m), nil
}

// workloads returns each workload that the rows name, once.
func workloads(o options, node *contenders.Node, guests *contenders.Guests) (works []measure.Workload) {
	wanted := needed(o.rows)
	for _, nats := range o.natsServers {
		for _, work := range slices.Concat(
			contenders.Peers(o.messages, node, nats), contenders.Parley(o.messages, guests), contenders.Postgres(o.messages, guests),
			contenders.Failures(o.messages, guests, node),
			contenders.TypeScript(o.messages, guests, node), contenders.Jobs(o.messages, node), contenders.Steady(o.messages, guests, nats),
			contenders.Sweep(o.messages, node, nats), contenders.Workflows(o.messages, guests, node, o.redisServer), contenders.NodeClient(o.messages, node),
			contenders.NodeSends(o.messages, node),
			contenders.ScaleOut(o.messages, guests, o.redisServer, measure.AOF(o.aof)...), contenders.EndToEnd(o.messages, guests, node, nats),
			contenders.Calls(o.messages, guests), contenders.SandboxCost(o.messages, guests), contenders.Production(o.messages, guests, o.redisServer, measure.AOF(o.aof)...),
		) {
			if o.pages != "" {
				work.Count = pageCount(work, o.messages)
			}
			work.RoundTrip, work.Profile = o.roundTrip, o.profiles
			for _, work := range []measure.Workload{work, atOneMillisecond(work)} {
				if work.Name = nats.Label(work.Name); wanted[work.Name] {
					works = append(works, work)
					delete(wanted, work.Name)
				}
			}
		}
	}
	return works
}

// distant ends the name of a workload whose servers are 1 ms away, whatever -rtt says.
const distant = "-1ms"

func atOneMillisecond(work measure.Workload) measure.Workload {
	work.Name, work.RoundTrip, work.Does = work.Name+distant, time.Millisecond, work.Does+"; at a round trip of 1 ms"
	return work
}

// cores is read before guest.ReserveProcessor raises GOMAXPROCS.
var cores = runtime.GOMAXPROCS(0)

// build makes the report from the results of all rounds.
func build(o options, redis string, works []measure.Workload, m measured) report {
	r := report{
		Machine: machine{runtime.Version(), redis, cores, m.rounds, o.messages, o.aof, runtime.GOOS + "/" + runtime.GOARCH, cpuModel()},
		Conditions: append([]string{
			fmt.Sprintf("one private redis-server on the loopback interface, AOF %s, no snapshots or AOF rewrites during a measurement, emptied before each; "+
				"bodies of %d bytes unless it says otherwise below", o.aof, measure.BodySize),
			"every drain starts with all its messages waiting; filling is not timed; after each measurement the server is checked: a lost or doubled message fails the run",
			"server CPU is used_cpu_user + used_cpu_sys of Redis, host CPU is getrusage of this process (BullMQ: of its node process; several hosts: plus their processes), both over the timed part only",
		}, contenders.ParleyConditions...),
		Results:  m.results,
		Failures: m.failures,
	}
	if o.roundTrip > 0 {
		r.Conditions = append(r.Conditions, fmt.Sprintf("a relay in another process delays all that Redis, NATS and PostgreSQL send by %s", o.roundTrip))
	}
	for _, row := range o.rows {
		r.Rows = append(r.Rows, compare(row, m.results, m.missing))
	}
	for _, work := range works {
		r.Workloads = append(r.Workloads, summarize(work, m.results, m.missing))
	}
	return r
}

func cpuModel() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has it
	if found := regexp.MustCompile(`model name\s*: (.+)`).FindSubmatch(info); found != nil {
		return string(found[1])
	}
	return "unknown CPU"
}

// write prints the report in the form that was asked for.
func write(out io.Writer, format string, r report) error {
	if format == "text" {
		return writeText(out, r)
	}
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(r)
}
