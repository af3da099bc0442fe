// peerbench puts the load of mqbench on NATS JetStream or Kafka. It takes the flags of mqbench that
// tools/bench uses, and prints the same lines of JSON.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// How long an acknowledgement, or all reading, may take.
const patience = 60 * time.Second

// A peer is a connection to a server, with a new topic on it.
type peer interface {
	// send returns at once. The outcome of each message arrives on the channel of the peer's maker.
	send(body []byte)
	// consume reads from the topic's beginning, and calls got for each body until it returns false.
	consume(ctx context.Context, got func(body []byte) bool) error
}

type outcome struct {
	latency time.Duration
	err     error
}

// The most messages in flight.
const widestWindow = 1 << 16

var (
	kind        = flag.String("peer", "", "nats or kafka")
	address     = flag.String("address", "", "host:port")
	windows     = flag.String("windows", "128,1", "sends in flight; a load for each")
	count       = flag.Int("count", 200000, "messages of a load")
	seconds     = flag.Int("seconds", 10, "a load ends after this time at the latest")
	size        = flag.Int("size", 1024, "bytes of a body")
	warmup      = flag.Int("warmup", 20000, "messages before the first load, not measured")
	pids        = flag.String("server-pids", "", "whose processor time is counted, separated by ','")
	rate        = flag.Int("rate", 0, "instead: so many messages a second, and their time to a consumer")
	replicas    = flag.Int("replicas", 1, "of a stream of NATS; --address then names all servers")
	sendOnly    = flag.Bool("no-consume", false, "only send")
	readOnly    = flag.Bool("only-consume", false, "only consume --count messages that are in --topic")
	topic       = flag.String("topic", fmt.Sprint("bench", time.Now().UnixMilli()), "the topic to use")
	eachLatency = flag.Bool("each-latency", false, "with --rate: also print the latency of each send")
	producers   = flag.Int("producers", 0, "instead: so many connections to NATS with one send in flight each, and a consumer")
	acknowledge = flag.Bool("acknowledge", false, "a consumer of NATS is durable, and acknowledges")
	user        = flag.String("user", "", "of NATS")
	password    = flag.String("password", "", "of that user")
	authority   = flag.String("authority", "", "use TLS with NATS, and trust the certificate in this file")
	pauses      = flag.Bool("pause", false, "print begin and end around each run, and wait for a line after both")
)

type measured struct {
	messages, failed           int
	took, serverCPU, clientCPU time.Duration
	latencies                  []time.Duration
	sendLatencies              []time.Duration // at a fixed rate, in the order of the sends
	consumerLag                time.Duration   // from the last response to a send until the consumer had all
}

// pause lets a script start a profiler or read counters, as mqbench does.
func pause(event string) {
	if *pauses {
		fmt.Println(event)
		fmt.Scanln()
	}
}

// during notes the time and the processor time of load.
func (m *measured) during(load func()) {
	servers, self := numbers(*pids), []int{os.Getpid()}
	pause("begin")
	serverCPU, clientCPU, begin := cpuOf(servers), cpuOf(self), time.Now()
	load()
	m.took = time.Since(begin)
	m.serverCPU, m.clientCPU = cpuOf(servers)-serverCPU, cpuOf(self)-clientCPU
	pause("end")
}

func numbers(text string) (all []int) {
	for _, part := range strings.FieldsFunc(text, func(c rune) bool { return c == ',' }) {
		number, err := strconv.Atoi(part)
		if err != nil || number <= 0 {
			log.Fatalf("%s: numbers separated by ',' are wanted", part)
		}
		all = append(all, number)
	}
	return all
}

func cpuOf(processes []int) (sum time.Duration) {
	for _, pid := range processes {
		var used unix.Timespec
		// The clock that clock_getcpuclockid(3) returns.
		if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil {
			log.Fatalf("process %d: %v", pid, err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum
}

func randomBody() []byte {
	body := make([]byte, *size)
	rand.Read(body)
	return body
}

// sendAll keeps window sends in flight, and notes their outcomes.
func (m *measured) sendAll(to peer, outcomes <-chan outcome, window, count int, atMost time.Duration) {
	body, begin := randomBody(), time.Now()
	for begun, open := 0, 0; ; open-- {
		for ; open < window && begun < count && time.Since(begin) < atMost; begun, open = begun+1, open+1 {
			to.send(body)
		}
		if open == 0 {
			return
		}
		if next := <-outcomes; next.err == nil {
			m.messages++
			m.latencies = append(m.latencies, next.latency)
		} else if m.failed++; m.failed == 1 {
			log.Print("first failure: ", next.err)
		}
	}
}

func measureSends(to peer, outcomes <-chan outcome, window int) measured {
	m := measured{latencies: make([]time.Duration, 0, *count)}
	m.during(func() { m.sendAll(to, outcomes, window, *count, time.Duration(*seconds)*time.Second) })
	return m
}

// The clock runs from the first message to the last.
func measureConsuming(from peer, count int) measured {
	var m measured
	var cpu, ownCPU time.Duration
	var first time.Time
	servers, self := numbers(*pids), []int{os.Getpid()}
	pause("begin")
	ctx, cancel := context.WithTimeout(context.Background(), max(patience, time.Duration(*seconds)*time.Second))
	defer cancel()
	err := from.consume(ctx, func([]byte) bool {
		if m.messages == 0 {
			cpu, ownCPU, first = cpuOf(servers), cpuOf(self), time.Now()
		}
		m.messages++
		return m.messages < count
	})
	if err != nil {
		log.Fatalf("%d of %d messages were delivered: %v", m.messages, count, err)
	}
	m.took, m.serverCPU, m.clientCPU = time.Since(first), cpuOf(servers)-cpu, cpuOf(self)-ownCPU
	pause("end")
	return m
}

func (m measured) print(phase string, window int) {
	slices.Sort(m.latencies)
	percentile := func(part float64) float64 {
		if len(m.latencies) == 0 {
			return 0
		}
		return float64(m.latencies[int(part*float64(len(m.latencies)-1))]) / 1e3
	}
	each := func(cpu time.Duration) float64 { return float64(cpu) / 1e3 / float64(max(m.messages, 1)) }
	figures := map[string]any{
		"phase": phase, "window": window, "messages": m.messages, "failed": m.failed,
		"seconds": m.took.Seconds(), "per_second": float64(m.messages) / m.took.Seconds(),
		"p50_us": percentile(0.5), "p99_us": percentile(0.99), "p999_us": percentile(0.999),
		"max_us": percentile(1), "server_cpu_us": each(m.serverCPU),
		"client_cpu_us": each(m.clientCPU),
	}
	if m.consumerLag > 0 {
		figures["lag_us"] = m.consumerLag.Microseconds()
	}
	if *eachLatency {
		figures["send_latencies_ns"] = m.sendLatencies
	}
	json.NewEncoder(os.Stdout).Encode(figures)
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("peerbench: ")
	flag.Parse()
	// The collector would take a good part of the processors that the server needs.
	debug.SetGCPercent(1000)
	connect := map[string]func(string, string, chan<- outcome) (peer, error){
		"nats": connectNats, "kafka": connectKafka}[*kind]
	if connect == nil {
		log.Fatalf("--peer %q: nats or kafka is wanted", *kind)
	}
	outcomes := make(chan outcome, widestWindow)
	server, err := connect(*address, *topic, outcomes)
	if err != nil {
		log.Fatalf("%s: %v", *address, err)
	}
	if *readOnly {
		measureConsuming(server, *count).print("consume", 0)
		return
	}
	var unmeasured measured
	unmeasured.sendAll(server, outcomes, 128, max(*warmup, 1), 30*time.Second)
	sent := unmeasured.messages
	if *producers > 0 {
		stream, isNats := server.(*natsPeer)
		if !isNats {
			log.Fatal("--producers: only with --peer nats")
		}
		measureProducers(stream, sent).print("producers", *producers)
		return
	}
	if *rate > 0 {
		measureDelivery(server, outcomes, sent).print("delivery", 0)
		return
	}
	for _, window := range numbers(*windows) {
		if window > widestWindow {
			log.Fatalf("--windows %d: at most %d", window, widestWindow)
		}
		m := measureSends(server, outcomes, window)
		m.print("send", window)
		sent += m.messages
	}
	if !*sendOnly && sent > 0 {
		measureConsuming(server, sent).print("consume", 0)
	}
}
