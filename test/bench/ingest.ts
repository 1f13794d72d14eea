// SPDX-License-Identifier: Apache-2.0
/**
 * Ingestion of OTLP beside the Collector, in CPU time and in one interleaved run; memory and the main
 * thread under more load than it takes. `node test/bench/ingest.ts [--quick] [--json FILE] [--svg FILE]
 * [--only decode,servers,end-to-end,mix,limits,memory,main-thread] [--node-flags="--cpu-prof ..."]`.
 * How it measures, and the figures: docs/performance.md.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { startWatchdog } from '../rig/control-plane/watchdog.ts';
import { binaries } from '../rig/toolchain/binaries.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { printProgress } from '../rig/toolchain/progress.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { ratioChart } from './ingest/chart.ts';
import { benchDecode } from './ingest/decode.ts';
import { benchMainThread } from './ingest/main-thread.ts';
import { benchMemory } from './ingest/memory.ts';
import { buildProgram } from './ingest/program.ts';
import { type Row, tableLines, verdictLines } from './ingest/rows.ts';
import { benchEndToEnd, benchMix, benchServers } from './ingest/servers.ts';
import type { Setting } from './ingest/setting.ts';
import { benchSpanLimits } from './ingest/span-limits.ts';
import { SPANS_PER_BODY, traceBodies } from './ingest/trace-bodies.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  svg: { type: 'string', about: 'draws the ratios into this file' },
  only: {
    type: 'string',
    default: '',
    about: 'decode, servers, end-to-end, mix, limits, memory, main-thread',
  },
  'node-flags': { type: 'string', default: '', about: 'for our server, such as --cpu-prof' },
});

const decode = async ({ isQuick, print, progress }: Setting): Promise<readonly Row[]> => {
  progress('decoders');
  const found = await benchDecode({ quick: isQuick });
  print('\ndecoder alone: CPU µs per body, beside pdata with one processor');
  const lines = found.map(({ id, ours, go, ratio, itemsPerSecond }) => [
    id,
    ours.toFixed(0),
    go.toFixed(0),
    ratio.toFixed(2),
    `${(itemsPerSecond / 1e6).toFixed(2)} M`,
  ]);
  for (const line of tableLines(['', 'ours', 'pdata', 'ratio', 'items per CPU s'], lines))
    print(line);
  return found.map(({ id, ratio, goal }) => ({
    id: `ingest.decode.${id.replaceAll(/[^a-z0-9]+/gi, '-')}`,
    value: ratio,
    unit: 'x pdata',
    goal,
    better: 'higher' as const,
  }));
};

const SECTIONS: Readonly<Record<string, (setting: Setting) => Promise<readonly Row[]>>> = {
  decode,
  servers: benchServers,
  'end-to-end': benchEndToEnd,
  mix: benchMix,
  limits: benchSpanLimits,
  memory: benchMemory,
  'main-thread': benchMainThread,
};

const began = performance.now();
const progress = (text: string): void => {
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K[${seconds} s] ${text}`);
  else process.stderr.write(`[${seconds} s] ${text}\n`);
};

const conditions = (isQuick: boolean): string[] => [
  `conditions: ${cpus().length} x ${cpus()[0]?.model.trim()}, Linux ${release()}, load average ${loadavg()
    .map((each) => each.toFixed(1))
    .join(' ')}`,
  `  Node ${process.versions.node}, V8 ${process.versions.v8}, bundled as in the image; flags: ${flags['node-flags'] || 'none'}; ` +
    '--max-semi-space-size: the default, 16 MiB',
  `  Go otlpreceiver ${binaries['otlp-bench'].version} and Collector ${binaries.otelcol.version}, GOMAXPROCS 1 and 2; the one that costs less counts`,
  `  bodies of ${SPANS_PER_BODY} spans with 15 attributes, ${traceBodies({ bodies: 1 })[0]?.length} bytes (except in the mix); 8 connections x 4 requests in flight`,
  `  CPU time (user and system, all threads) from /proc, medians over ${isQuick ? 5 : 9} interleaved rounds; a ratio is how many times as much the other one costs`,
];

const main = async (): Promise<void> => {
  const wanted = flags.only === '' ? Object.keys(SECTIONS) : flags.only.split(',');
  const unknown = wanted.filter((name) => !Object.hasOwn(SECTIONS, name));
  if (unknown.length > 0) {
    console.error(`--only knows ${Object.keys(SECTIONS).join(', ')}; not ${unknown.join(', ')}`);
    process.exitCode = 2;
    return;
  }
  const { 'otelcol-optimized': otelcol, 'otlp-bench': load } = await ensureBinaries(
    ['otelcol-optimized', 'otlp-bench'],
    {
      onProgress: printProgress(process.stderr),
    },
  );
  const watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-ingest-')));
  const setting: Setting = {
    binaries: { otelcol, load },
    program: await buildProgram(join(watchdog.folder, 'program')),
    watchdog,
    isQuick: flags.quick,
    nodeFlags: flags['node-flags'].split(' ').filter((flag) => flag !== ''),
    print: (line) => console.log(line),
    progress,
  };
  for (const line of conditions(flags.quick)) console.log(line);
  const rows: Row[] = [];
  try {
    for (const name of wanted) rows.push(...(await (SECTIONS[name]?.(setting) ?? [])));
  } finally {
    await watchdog.finish();
  }
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  console.log('');
  for (const line of verdictLines(rows)) console.log(line);
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
  if (flags.svg !== undefined) {
    const rounds = flags.quick ? 'a quick run' : 'a full run';
    const load = loadavg()[0]?.toFixed(1);
    writeFileSync(
      flags.svg,
      ratioChart(
        rows,
        `medians of ${rounds}; ${cpus().length} cores, load average ${load}; a mark is the goal`,
      ),
    );
  }
};

await main();
