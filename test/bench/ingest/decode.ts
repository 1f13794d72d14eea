// SPDX-License-Identifier: Apache-2.0
/**
 * CPU time of the decoder alone beside pdata of the Collector v0.152.0, over the same bodies in one
 * interleaved run. `node test/bench/ingest/decode.ts [--quick] [--json FILE]`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import type { SignalKind } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../src/ingestion/otlp/decode/decode.ts';
import { decompress } from '../../../src/ingestion/otlp/decode/decompress.ts';
import { wantedKeys } from '../../../src/ingestion/otlp/decode/wanted-keys.ts';
import { decode, encode, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { logBodies, metricBodies, spanBodies } from './bodies.ts';

/** Bodies in rotation: more than a processor's cache holds. */
const BODIES = 24;
const LIMIT = 64 * 2 ** 20;
/** V8 goes on compiling for a while, on threads whose time counts as ours. */
const WARM_UP_US = 700_000;
/** Eight keys, as a set of policies about HTTP and databases would want. */
const EIGHT_KEYS = [
  'http.request.method',
  'http.route',
  'http.response.status_code',
  'server.address',
  'db.system.name',
  'db.namespace',
  'network.peer.address',
  'error.type',
];

type Form = 'protobuf' | 'json' | 'gunzip';

/** One comparison: ours beside pdata's over the same bodies. */
export interface DecodeRow {
  readonly id: string;
  /** CPU microseconds per body, medians of the rounds. */
  readonly ours: number;
  readonly go: number;
  /** Median of the rounds' own ratios, Go's time over ours. */
  readonly ratio: number;
  /** The smallest ratio that we want; null: reported without a goal. */
  readonly goal: number | null;
  readonly itemsPerSecond: number;
}

interface Case {
  readonly id: string;
  readonly signal: SignalKind;
  readonly form: Form;
  readonly goal: number | null;
  readonly bodies: readonly Uint8Array[];
  /** Does the work for one body. @returns the items in it */
  readonly ours: (body: Uint8Array) => number;
}

/** The program in Go, at work on one set of bodies. */
class PdataProcess {
  readonly #child: ChildProcess;
  readonly #answers: AsyncIterator<string>;

  constructor(binary: string, of: Pick<Case, 'signal' | 'form'>, folder: string) {
    this.#child = spawn(binary, [of.signal, of.form, folder], {
      env: { ...process.env, GOMAXPROCS: '1' },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const lines = createInterface({ input: this.#child.stdout! });
    this.#answers = lines[Symbol.asyncIterator]();
  }

  /** Decodes so many bodies. @returns CPU microseconds, and the items it found */
  async run(bodies: number): Promise<{ cpuUs: number; items: number }> {
    this.#child.stdin!.write(`${bodies}\n`);
    const { value, done } = await this.#answers.next();
    if (done === true) throw new Error('pdata-decode ended early');
    const [nanoseconds = 0, items = 0] = String(value).split(' ').map(Number);
    return { cpuUs: nanoseconds / 1_000, items };
  }

  stop(): void {
    this.#child.stdin!.end();
  }
}

const decoder = (
  signal: SignalKind,
  contentType: 'protobuf' | 'json',
  wanted: readonly string[] | null,
): ((body: Uint8Array) => number) => {
  const columns = new Columns();
  columns.want(wanted === null ? null : wantedKeys(wanted));
  return (body) => {
    const outcome = decodeRequest(
      { signal, contentType, encoding: '', body, limitBytes: LIMIT },
      columns,
    );
    if (outcome.kind !== 'decoded')
      throw new Error(
        `a body is not decoded: ${JSON.stringify({ ...outcome, columns: undefined })}`,
      );
    return columns.items;
  };
};

const gunzip = (body: Uint8Array): number => {
  const plain = decompress(body, 'gzip', LIMIT);
  if (plain.kind !== 'bytes') throw new Error(`a body is ${plain.kind}`);
  const { length } = plain.bytes;
  // As the columns do with the next request.
  plain.owned?.transfer(0);
  return length;
};

/** The oracle says in a text which member of a oneof is set; no sender does. */
const asJson = (signal: SignalKind, bodies: readonly Uint8Array[]): Uint8Array[] =>
  bodies.map((body) => {
    const text = jsonOf(decode(REQUEST_TYPES[signal], Buffer.from(body))).toString();
    const message: unknown = JSON.parse(text, (key, value: unknown) =>
      (key === 'value' || key === 'data') && typeof value === 'string' ? undefined : value,
    );
    return Buffer.from(JSON.stringify(message));
  });

const cases = (): readonly Case[] => {
  const spans = spanBodies(BODIES);
  const metrics = metricBodies(BODIES);
  const logs = logBodies(BODIES);
  const traces = { signal: 'traces', form: 'protobuf', bodies: spans } as const;
  const spansJson = asJson('traces', spans);
  return [
    {
      ...traces,
      id: 'spans, every attribute',
      goal: 1.8,
      ours: decoder('traces', 'protobuf', null),
    },
    {
      ...traces,
      id: 'spans, 8 wanted keys',
      goal: 3,
      ours: decoder('traces', 'protobuf', EIGHT_KEYS),
    },
    {
      id: 'metrics',
      signal: 'metrics',
      form: 'protobuf',
      goal: null,
      bodies: metrics,
      ours: decoder('metrics', 'protobuf', EIGHT_KEYS),
    },
    {
      id: 'logs, 8 wanted keys',
      signal: 'logs',
      form: 'protobuf',
      goal: null,
      bodies: logs,
      ours: decoder('logs', 'protobuf', EIGHT_KEYS),
    },
    {
      id: 'spans in JSON, 8 wanted keys',
      signal: 'traces',
      form: 'json',
      goal: null,
      bodies: spansJson,
      ours: decoder('traces', 'json', EIGHT_KEYS),
    },
    {
      id: 'metrics in JSON',
      signal: 'metrics',
      form: 'json',
      goal: null,
      bodies: asJson('metrics', metrics),
      ours: decoder('metrics', 'json', EIGHT_KEYS),
    },
    {
      id: 'gunzip of spans',
      signal: 'traces',
      form: 'gunzip',
      goal: null,
      bodies: spans.map((body) => gzipSync(body)),
      ours: gunzip,
    },
  ];
};

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

const compare = async (
  of: Case,
  go: PdataProcess,
  { rounds, perRound }: { rounds: number; perRound: number },
): Promise<DecodeRow> => {
  let next = 0;
  const runOurs = (count: number): { cpuUs: number; items: number } => {
    let items = 0;
    const before = process.cpuUsage();
    for (let index = 0; index < count; index += 1) items += of.ours(of.bodies[next++ % BODIES]!);
    const { user, system } = process.cpuUsage(before);
    return { cpuUs: user + system, items };
  };
  const warmUp = [runOurs(10 * BODIES), await go.run(10 * BODIES)];
  for (let cpuUs = 0; cpuUs < WARM_UP_US;) cpuUs += runOurs(BODIES).cpuUs;
  if (warmUp[0]!.items !== warmUp[1]!.items) throw new Error('the two did not find the same items');
  const ours: number[] = [];
  const theirs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    ours.push(runOurs(perRound).cpuUs / perRound);
    theirs.push((await go.run(perRound)).cpuUs / perRound);
  }
  return {
    id: of.id,
    ours: median(ours),
    go: median(theirs),
    ratio: median(ours.map((each, index) => theirs[index]! / each)),
    goal: of.goal,
    itemsPerSecond: (warmUp[0]!.items / (10 * BODIES) / median(ours)) * 1e6,
  };
};

/** Runs all comparisons one after the other. @param only a part of the ids that are run; default all */
export const benchDecode = async (
  options: { quick?: boolean; only?: string; onRow?: (row: DecodeRow) => void } = {},
): Promise<readonly DecodeRow[]> => {
  const { 'pdata-decode': binary } = await ensureBinaries(['pdata-decode']);
  const folder = mkdtempSync(join(tmpdir(), 'homeostat-decode-'));
  const rows: DecodeRow[] = [];
  try {
    for (const [index, each] of cases().entries()) {
      if (!each.id.includes(options.only ?? '')) continue;
      const bodies = join(folder, String(index));
      mkdirSync(bodies);
      for (const [number, body] of each.bodies.entries()) {
        writeFileSync(join(bodies, String(number).padStart(3, '0')), body);
      }
      const go = new PdataProcess(binary, each, bodies);
      const amount =
        options.quick === true ? { rounds: 7, perRound: 192 } : { rounds: 11, perRound: 480 };
      const row = await compare(each, go, amount).finally(() => go.stop());
      options.onRow?.(row);
      rows.push(row);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return rows;
};

/** What a flood of attribute values, no two of which are the same, does to the decoder. */
interface FloodRow {
  readonly values: number;
  /** Growth of the resident set over that after a warm-up with usual bodies, in MiB. */
  readonly rssMiB: number;
  readonly symbols: number;
  readonly overflows: number;
  readonly generations: number;
  /** CPU microseconds per body of 512 spans. */
  readonly cpuUs: number;
}

/** Sends a million distinct values of a wanted key. */
export const floodDecoder = (): FloodRow => {
  const MARK = '#flood-000000';
  const spans = Array.from({ length: 512 }, (_, index) => ({
    name: `GET ${index % 8}`,
    attributes: [{ key: 'server.address', value: { stringValue: MARK } }],
  }));
  const template = encode(REQUEST_TYPES.traces, { resourceSpans: [{ scopeSpans: [{ spans }] }] });
  const columns = new Columns();
  columns.want(wantedKeys(EIGHT_KEYS));
  const read = (body: Uint8Array): void => {
    const request = { signal: 'traces', contentType: 'protobuf', encoding: '', body } as const;
    decodeRequest({ ...request, limitBytes: LIMIT }, columns);
  };
  for (const body of spanBodies(BODIES)) read(body);
  const { overflows } = columns.symbols;
  const rss = process.memoryUsage().rss;
  const cpu = process.cpuUsage();
  let values = 0;
  let bodies = 0;
  while (values < 1_000_000) {
    const body = Buffer.from(template);
    for (let at = body.indexOf(MARK); at >= 0; at = body.indexOf(MARK, at + MARK.length)) {
      body.write(String(values % 1_000_000).padStart(6, '0'), at + MARK.length - 6, 'latin1');
      values += 1;
    }
    read(body);
    bodies += 1;
  }
  const { user, system } = process.cpuUsage(cpu);
  return {
    values,
    rssMiB: (process.memoryUsage().rss - rss) / 2 ** 20,
    symbols: columns.symbols.size,
    overflows: columns.symbols.overflows - overflows,
    generations: columns.symbols.generation,
    cpuUs: (user + system) / bodies,
  };
};

const main = async (): Promise<void> => {
  const { values: flags } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      json: { type: 'string' },
      only: { type: 'string' },
    },
  });
  console.log(
    `Node ${process.version} beside pdata v1.58.0 (GOMAXPROCS=1) on ${cpus().length} x ${cpus()[0]?.model}; CPU time in µs per body, medians`,
  );
  const rows = await benchDecode({
    quick: flags.quick,
    ...(flags.only !== undefined && { only: flags.only }),
    onRow: ({ id, ours, go, ratio, goal, itemsPerSecond }) => {
      const goalText = goal === null ? '' : `  goal ${goal}`;
      console.log(
        `${id.padEnd(30)} ours ${ours.toFixed(0).padStart(6)}  go ${go.toFixed(0).padStart(6)}  ratio ${ratio.toFixed(2)}${goalText}  (${(itemsPerSecond / 1e6).toFixed(2)} M/s)`,
      );
    },
  });
  const flood = floodDecoder();
  console.log(
    `${flood.values} distinct values of a wanted key: RSS +${flood.rssMiB.toFixed(0)} MiB, ${flood.symbols} symbols, ${flood.overflows} without one, generation ${flood.generations}, ${flood.cpuUs.toFixed(0)} µs per body (making it included)`,
  );
  if (flags.json !== undefined) writeFileSync(flags.json, JSON.stringify({ rows, flood }, null, 2));
};

if (import.meta.main) await main();
