// SPDX-License-Identifier: Apache-2.0
/**
 * Compares this checkout with an earlier release in one run: the CPU time of ingestion with all triggers, and the
 * memory of ten thousand pods. Exits with 1 if the CPU time has grown at all, or the memory by more than two runs of
 * the same code differ.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { startWatchdog } from '../rig/control-plane/watchdog.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { printProgress } from '../rig/toolchain/progress.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { buildProgram } from './ingest/program.ts';
import { type Row, verdict, verdictLines } from './ingest/rows.ts';
import { costRelativeTo } from './ingest/servers.ts';
import { measureScale } from './scale/measure.ts';
import { acceptOldSamples } from './scale/memory-figures.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Fixed, so that small increases cannot add up from one release to the next. */
const BASELINE = 'e83616e';
const ALLOWED = { cpu: 1, memory: 1.05 } as const;
const PARTS = Object.keys(ALLOWED);

const flags = benchFlags({
  ...COMMON_FLAGS,
  quick: { ...COMMON_FLAGS.quick, about: 'fewer rounds, and a tenth of the pods' },
  release: { type: 'string', default: BASELINE, about: 'the commit to compare with' },
  only: { type: 'string', default: PARTS.join(), about: 'parts to run' },
});

const parts = flags.only.split(',');
if (!parts.every((part) => PARTS.includes(part))) {
  console.error(`--only knows ${PARTS.join(', ')}; not ${flags.only}`);
  process.exit(2);
}

const common = {
  isQuick: flags.quick,
  print: console.log,
  progress: (text: string) => console.error(`[${process.uptime().toFixed(0)} s] ${text}`),
};

/** Builds a commit with its own packages and tools. @returns the folder of the program */
const buildRelease = async (commit: string, folder: string): Promise<string> => {
  common.progress(`building ${commit}`);
  mkdirSync(folder);
  const run = (cwd: string, program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  run(ROOT, 'git', 'archive', `--output=${folder}.tar`, '--end-of-options', commit);
  run(folder, 'tar', '-xf', `${folder}.tar`);
  run(folder, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error');
  const released: { buildProgram: typeof buildProgram } = await import(
    join(folder, 'test/bench/ingest/program.ts')
  );
  return released.buildProgram(`${folder}-program`);
};

const memoryMib = async (program: string): Promise<number> => {
  acceptOldSamples(program);
  const rows: Row[] = [];
  await measureScale({
    ...common,
    program,
    pods: flags.quick ? 1_000 : 10_000,
    parts: new Set(['telemetry']),
    add: (row) => rows.push(row),
  });
  for (const line of verdictLines(rows)) console.log(line);
  return rows.find(({ id }) => id === 'scale.memory')?.value ?? Number.NaN;
};

const tools = await ensureBinaries(['otlp-bench', 'kube-apiserver'], {
  onProgress: printProgress(process.stderr),
});
console.log(
  `conditions: ${cpus().length} x ${cpus()[0]?.model.trim()}, Node ${process.versions.node}, load average ${loadavg()[0]?.toFixed(1)}`,
);
const watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-release-')));
try {
  const released = await buildRelease(flags.release, join(watchdog.folder, 'release'));
  const program = await buildProgram(join(watchdog.folder, 'program'));
  const relative = { unit: `x ${flags.release}`, better: 'lower' } as const;
  const rows: Row[] = [];
  if (parts.includes('cpu')) {
    const binaries = { load: tools['otlp-bench'] };
    const value = await costRelativeTo(released, { ...common, program, watchdog, binaries });
    rows.push({ ...relative, id: 'release.ingest-cpu', value, goal: ALLOWED.cpu });
  }
  if (parts.includes('memory')) {
    common.progress('memory of this checkout, then of the release');
    const value = (await memoryMib(program)) / (await memoryMib(released));
    rows.push({ ...relative, id: 'release.memory', value, goal: ALLOWED.memory });
  }
  console.log(['', ...verdictLines(rows)].join('\n'));
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
  if (rows.some((row) => verdict(row) === 'missed')) {
    console.error(
      `This checkout is heavier than ${flags.release}. See "Profiling" in CONTRIBUTING.md.`,
    );
    process.exitCode = 1;
  }
} finally {
  await watchdog.finish();
}
