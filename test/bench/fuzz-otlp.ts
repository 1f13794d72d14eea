// SPDX-License-Identifier: Apache-2.0
/**
 * Feeds the OTLP decoder, the normaliser and the servers with hostile input.
 *
 *   node test/bench/fuzz-otlp.ts [--inputs N] [--quick] [--seed N] [--json FILE]
 *
 * An input starts as a valid random request of a signal, as protobuf or JSON, and is then cut, flipped,
 * spliced, given forged lengths, nested, compressed and broken (test/fixtures/otlp/mutations.ts). Each
 * must be decoded or refused, with the answer that its class must have; what is decoded must be what
 * protobufjs reads; what is refused must leave nothing behind; a retry must mean the same. Every
 * hundredth goes over real sockets, gRPC and HTTP in turn, and must get the status of that answer.
 * The first failure ends the run with exit code 1 and prints the input in hex. Without `--inputs`
 * there are a million, with `--quick` 20,000.
 */
import { writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { histogram, point } from '../fixtures/otlp/feed.ts';
import { type Input, nextInput, Random, type Valid } from '../fixtures/otlp/mutations.ts';
import { encode, forgetField, REQUEST_TYPES, requests, SIGNALS } from '../fixtures/otlp/oracle.ts';
import { jsonOf } from '../fixtures/otlp/otlp-json.ts';
import { inCollectorOrder } from '../fixtures/otlp/rewrite-wire.ts';
import { gauge, metricsRequest } from '../fixtures/otlp/samples.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { Judge, RECEIVED_AT_MS } from './fuzz/judge.ts';
import { SocketJudge } from './fuzz/socket-judge.ts';

const LONG = 1_000_000;
const QUICK = 20_000;
const POOL = 300;
const SOCKET_EVERY = 100;
const RETRY_EVERY = 10;
/** Memory settles while so many inputs go by, or half of a shorter run: it is flat after about 120,000. */
const WARM_UP = 200_000;
/** More resident memory after the run than after the warm-up is a leak. */
const MAX_GROWTH_MIB = 128;
const MIB = 2 ** 20;

const values = benchFlags({
  ...COMMON_FLAGS,
  inputs: { type: 'string', about: 'number of inputs' },
  seed: { type: 'string', default: String(Date.now() % 2 ** 31), about: 'repeats a run' },
});
const inputs = Number(values.inputs ?? (values.quick ? QUICK : LONG));
const seed = Number(values.seed);
if (!Number.isSafeInteger(inputs) || inputs < 1 || !Number.isSafeInteger(seed)) {
  console.error('--inputs must be a positive integer, --seed an integer');
  process.exit(2);
}

const random = new Random(seed);
const KINDS = ['histogram', 'exponentialHistogram', 'summary'] as const;
const GAUGES = ['container.memory.working_set', 'k8s.pod.memory.rss', 'process.memory.usage'];
const COUNTERS = ['http.server.request.duration', 'http.server.duration', 'rpc.server.duration'];
const UNITS = ['By', 'MiBy', '', 's'];

/** Random names mean nothing to the normaliser: a request with names, units and times that do. */
const meaningful = (): object => {
  const timeMs = RECEIVED_AT_MS + random.below(20) * 1_000;
  const startMs = random.below(2) === 0 ? 0 : RECEIVED_AT_MS - random.below(2_000);
  const change = { timeMs, startMs, key: random.pick(KINDS), temporality: random.below(3) };
  return metricsRequest([
    gauge(
      random.pick(GAUGES),
      [point(timeMs), point(timeMs, { asInt: undefined, asDouble: -1 })],
      random.pick(UNITS),
    ),
    histogram(random.pick(COUNTERS), random.below(1_000), change),
  ]);
};

// Skipped here, whatever is inside of it; the oracle would check that.
forgetField('Metric', 'metadata');

console.log(
  `${inputs} inputs, seed ${seed}, Node ${process.versions.node}; building ${POOL} requests of each signal`,
);
const poolOf = async (signal: (typeof SIGNALS)[number]) => {
  const messages: object[] = await fc.sample(requests[signal], { numRuns: POOL, seed });
  if (signal === 'metrics') {
    for (let index = 0; index < POOL; index += 1 + random.below(3)) messages[index] = meaningful();
  }
  const valid = messages.map((message, index): Valid => {
    const body = encode(REQUEST_TYPES[signal], { ...message });
    const protobuf = index % 2 === 0 ? body : inCollectorOrder(REQUEST_TYPES[signal], body);
    return { protobuf, json: jsonOf(message) };
  });
  return { signal, valid };
};
const pools = await Array.fromAsync(SIGNALS, poolOf);

const fail = (input: Input, signal: string, error: unknown): never => {
  const { name, contentType, encoding, limitBytes } = input;
  console.error(
    `FAILED on ${signal} ${contentType} ${encoding} (${name}), limit ${limitBytes}, seed ${seed}`,
  );
  console.error(input.body.subarray(0, 8_192).toString('hex'));
  console.error(error);
  process.exit(1);
};

/** Resident memory and what of it V8 knows of, in MiB. */
const memory = (): string => {
  const { rss, heapUsed, arrayBuffers, external } = process.memoryUsage();
  const mib = (bytes: number): string => (bytes / MIB).toFixed(0);
  return `resident ${mib(rss)} MiB: heap ${mib(heapUsed)}, buffers ${mib(arrayBuffers)}, external ${mib(external)}`;
};

const judge = new Judge();
const sockets = await SocketJudge.start();
const outcomes = new Map<string, Map<string, number>>();
const oracle = new Map<string, number>();
const add = (map: Map<string, number>, key: string): void => {
  map.set(key, (map.get(key) ?? 0) + 1);
};

const warmUp = Math.min(WARM_UP, Math.ceil(inputs / 2));
const began = performance.now();
let warmRss = process.memoryUsage().rss;
let overSockets = 0;
for (let run = 1; run <= inputs; run += 1) {
  const { signal, valid } = random.pick(pools);
  const input = nextInput(random, random.pick(valid), random.pick(valid));
  try {
    const verdict = await judge.judge(input, signal, run % RETRY_EVERY === 0);
    const row = outcomes.get(input.name) ?? new Map<string, number>();
    outcomes.set(input.name, row);
    add(row, verdict.outcome);
    add(oracle, verdict.oracle);
    if (run % SOCKET_EVERY === 0) {
      await sockets.judge(input, signal);
      overSockets += 1;
    }
  } catch (error) {
    fail(input, signal, error);
  }
  if (run === warmUp) warmRss = process.memoryUsage().rss;
  if (run % 100_000 === 0) console.log(`${run} inputs, ${memory()}`);
}
const seconds = (performance.now() - began) / 1_000;
await sockets.stop();

const kinds = ['accepted', 'partial', 'invalid', 'tooLarge', 'unsupportedEncoding'];
console.log(
  `\n${['class', ...kinds].map((name, i) => (i === 0 ? name.padEnd(14) : name.padStart(20))).join('')}`,
);
for (const [name, row] of [...outcomes].sort()) {
  const cells = kinds.map((kind) => String(row.get(kind) ?? 0).padStart(20));
  console.log(`${name.padEnd(14)}${cells.join('')}`);
}
console.log(
  `\nagainst protobufjs: ${[...oracle].map(([key, count]) => `${key} ${count}`).join(', ')}`,
);
const rss = process.memoryUsage().rss;
const growthMib = (rss - warmRss) / MIB;
console.log(
  `resident memory: ${(warmRss / MIB).toFixed(0)} MiB after ${warmUp} inputs, ${(rss / MIB).toFixed(0)} MiB at the end`,
);
console.log(
  `${inputs} inputs (${overSockets} over sockets) in ${seconds.toFixed(0)} s, ${(inputs / seconds).toFixed(0)} per second: no crash, no wrong answer, nothing half applied, no wrong reading; seed ${seed}`,
);
if (values.json !== undefined) {
  const rows = [
    { id: 'fuzz-otlp-inputs', value: inputs, unit: 'inputs', goal: LONG, better: 'higher' },
    { id: 'fuzz-otlp-failures', value: 0, unit: 'inputs', goal: 0, better: 'lower' },
    {
      id: 'fuzz-otlp-over-sockets',
      value: overSockets,
      unit: 'inputs',
      goal: null,
      better: 'higher',
    },
    { id: 'fuzz-otlp-rate', value: inputs / seconds, unit: '1/s', goal: null, better: 'higher' },
    {
      id: 'fuzz-otlp-rss-growth',
      value: growthMib,
      unit: 'MiB',
      goal: MAX_GROWTH_MIB,
      better: 'lower',
    },
  ];
  writeFileSync(values.json, `${JSON.stringify(rows, null, 2)}\n`);
}
if (growthMib > MAX_GROWTH_MIB) {
  console.error(`resident memory grew by ${growthMib.toFixed(0)} MiB`);
  process.exit(1);
}
process.exit(0);
