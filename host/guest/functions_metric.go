package guest

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"regexp"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"parley/host"
	"parley/sdk/abi"
)

var metricKinds = map[uint32]string{
	abi.MetricCounter: "counter", abi.MetricUpDownCounter: "updowncounter", abi.MetricHistogram: "histogram", abi.MetricGauge: "gauge",
}

// metricName is OpenTelemetry's syntax for the name of an instrument.
var metricName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_./-]{0,254}$`)

// maxNumber is more than the length of any float's shortest text.
const maxNumber = 64

// metricRecord adds a measurement to a series of the attempt.
func metricRecord(in *instance, a args) int64 {
	kind, name, amount, attributes, details := a.u32(), a.view(), a.view(), a.propertyList(), a.propertyList()
	if kind < abi.MetricCounter || kind > abi.MetricObservable {
		a.refuse(abi.ErrField)
	}
	switch {
	case a.err != 0:
		return int64(a.err)
	case kind == abi.MetricObservable:
		in.drop("%q is an observable instrument, and no code of a plugin runs between attempts to observe it: record a gauge or counter in the handler",
			in.telemetryText(name, maxTelemetryName))
		return 0
	case in.replaying():
		return 0
	}
	value, err := parseFloat(string(amount[:min(len(amount), maxNumber)]))
	if err != nil || len(amount) > maxNumber || !isFinite(value) || value < 0 && kind == abi.MetricCounter {
		in.drop("a value of %q is not a finite number, or is negative for a counter", in.telemetryText(name, maxTelemetryName))
		return int64(abi.ErrInvalid)
	}
	s, no := in.seriesOf(kind, name, attributes, details)
	switch t := in.telemetry; {
	case s == nil:
		return int64(no)
	case kind == abi.MetricHistogram && t.measurements >= maxMeasurements:
		in.drop("an attempt records more than %d values in histograms", maxMeasurements)
	case kind == abi.MetricHistogram:
		s.Values, t.measurements = append(s.Values, value), t.measurements+1
	case kind == abi.MetricGauge || len(s.Values) == 0:
		s.Values = append(s.Values[:0], value)
	default:
		s.Values[0] += value
	}
	return 0
}

func isFinite(value float64) bool { return !math.IsNaN(value) && !math.IsInf(value, 0) }

// seriesOf returns the attempt's series for these arguments. It returns nil for one that is dropped, with an error code if it is invalid.
func (in *instance) seriesOf(kind uint32, name, attributes, details []byte) (*host.GuestSeries, abi.Errno) {
	t := in.reported()
	in.pay((len(name) + len(attributes) + len(details)) * bytesPerUnit)
	key := seriesKey(kind, name, attributes, details)
	if i, known := t.series[key]; known {
		return &t.metrics[i], 0
	}
	s := host.GuestSeries{Name: in.telemetryText(name, maxTelemetryName), Kind: metricKinds[kind]}
	if !metricName.MatchString(s.Name) {
		in.drop("the metric name %q is invalid: begin with a letter, and use at most 255 letters, digits and _ . / -", s.Name)
		return nil, abi.ErrInvalid
	}
	switch onCommit := in.optionIn(attributes, onCommitOption); onCommit {
	case "true":
		s.OnCommit = true
	case "false", "":
	default:
		in.drop("the attribute %s of the metric %q is %q: use true or false", onCommitOption, s.Name, onCommit)
		return nil, abi.ErrInvalid
	}
	overflows := len(t.metrics) >= maxSeries && t.seriesByName[s.Name] >= minSeriesOfMetric
	if overflows {
		in.drop("the metric %q exceeds an attempt's limit of %d series: use attributes with fewer values", s.Name, maxSeries)
		if kind == abi.MetricGauge { // it has no total
			return nil, 0
		}
		key = seriesKey(kind, name, strconv.AppendBool(nil, s.OnCommit), details) // no valid attribute list has these bytes
		if i, known := t.series[key]; known {
			return &t.metrics[i], 0
		}
		s.Attributes, attributes = []attribute.KeyValue{attribute.Bool("otel.metric.overflow", true)}, nil
	}
	if len(t.metrics) >= maxHeldSeries {
		if !overflows { // or else it is already counted
			in.drop("the metric %q is not recorded, because the attempt already has %d series: use fewer metric names", s.Name, maxHeldSeries)
		}
		return nil, 0
	}
	in.describe(&s, details)
	in.setAttributes(&attributeSet{
		all: &s.Attributes, most: maxMetricAttributes, textLimit: maxTelemetryName, bytes: new(int), byteLimit: maxAttemptBytes,
		dropped: new(int), option: onCommitOption,
	}, attributes)
	if t.series == nil {
		t.series, t.seriesByName = map[[sha256.Size]byte]int{}, map[string]int{}
	}
	t.seriesByName[s.Name]++
	t.series[key], t.metrics = len(t.metrics), append(t.metrics, s)
	return &t.metrics[len(t.metrics)-1], 0
}

// seriesKey is a hash, because the arguments can be as large as the guest's memory.
func seriesKey(kind uint32, name, attributes, details []byte) (key [sha256.Size]byte) {
	h := sha256.New()
	h.Write(binary.LittleEndian.AppendUint64(nil, uint64(kind)<<32|uint64(len(name))))
	h.Write(name)
	h.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(attributes))))
	h.Write(attributes)
	h.Write(details)
	h.Sum(key[:0])
	return key
}

// describe takes a metric's unit, description, scope and bounds from a property list.
func (in *instance) describe(s *host.GuestSeries, details []byte) {
	var unit, description, bounds, scope, scopeVersion []byte
	abi.ParseProperties(details, func(name, value []byte) {
		switch string(name) {
		case "unit":
			unit = value
		case "description":
			description = value
		case "bounds":
			bounds = value
		case "scope":
			scope = value
		case "scope_version":
			scopeVersion = value
		}
	})
	s.Unit, s.Description = in.telemetryText(unit, maxNumber), in.telemetryText(description, maxTelemetryName)
	s.Scope, s.ScopeVersion = in.telemetryText(scope, maxTelemetryName), in.telemetryText(scopeVersion, maxTelemetryName)
	for text := range strings.FieldsSeq(in.telemetryText(bounds, maxAttributeText)) {
		bound, err := parseFloat(text)
		ascends := len(s.Bounds) == 0 || bound > s.Bounds[len(s.Bounds)-1]
		if err != nil || !isFinite(bound) || !ascends || len(s.Bounds) == maxBounds {
			in.drop("the histogram %q has the default buckets: give it at most %d finite bounds in ascending order", s.Name, maxBounds)
			s.Bounds = nil
			return
		}
		s.Bounds = append(s.Bounds, bound)
	}
}
