// SPDX-License-Identifier: Apache-2.0
/**
 * Ten thousand pods in one namespace: what watching them costs beside the informers of client-go, what
 * telemetry of all of them adds, and how soon a leak among them is acted on. A real API server, the operator
 * as its image has it. `node test/bench/scale.ts [--quick] [--json FILE]`.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, release, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { bundle } from '../../tools/image/bundle.ts';
import { writeTree } from '../../tools/image/tree.ts';
import { startWatchdog } from '../rig/control-plane/watchdog.ts';
import { minorOf } from '../rig/toolchain/assets.ts';
import { binaries } from '../rig/toolchain/binaries.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { type Row, verdictLines } from './ingest/rows.ts';
import { measureAgainst } from './scale/against.ts';
import { measureCollector } from './scale/collector-cost.ts';
import { measureIndependence } from './scale/independence.ts';
import { measureScale, type ScaleSetting } from './scale/measure.ts';
import { acceptOldSamples } from './scale/memory-figures.ts';

const OF_ONE_OPERATOR = ['watching', 'telemetry', 'leaks', 'storm'];
const PARTS = [...OF_ONE_OPERATOR, 'shards', 'collector'];

const flags = benchFlags({
  ...COMMON_FLAGS,
  pods: { type: 'string', default: '10000', about: 'how many the larger namespace has' },
  only: { type: 'string', default: PARTS.join(), about: 'parts to run' },
  against: {
    type: 'string',
    about: 'runs only the storm, with this checkout and with the one in that folder',
  },
  'keep-log': { type: 'string', about: "copies the operator's log to this file" },
});

const parts = new Set(flags.only.split(','));
if (![...parts].every((part) => PARTS.includes(part))) {
  console.error(`--only knows ${PARTS.join(', ')}; not ${flags.only}`);
  process.exit(2);
}

const began = performance.now();
const progress = (text: string): void => {
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  process.stderr.write(`[${seconds} s] ${text}\n`);
};

/** Bundles the operator of another checkout, with the tools of that one. @returns the folder */
const bundleOf = async (checkout: string, folder: string): Promise<string> => {
  const tools: { bundle: typeof bundle } = await import(resolve(checkout, 'tools/image/bundle.ts'));
  await writeTree(folder, await tools.bundle(''));
  return folder;
};

const main = async (): Promise<void> => {
  const watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-scale-')));
  const program = join(watchdog.folder, 'program');
  const rows: Row[] = [];
  try {
    const { 'kube-apiserver': server } = await ensureBinaries(['kube-apiserver']);
    await writeTree(program, await bundle(''));
    acceptOldSamples(program);
    console.log(
      `conditions: ${cpus().length} x ${cpus()[0]?.model.trim()}, Linux ${release()}, load average ${loadavg()[0]?.toFixed(1)}; ` +
        `Node ${process.versions.node}; kube-apiserver ${await minorOf(server)}, client-go ${binaries.informer.version}`,
    );
    const setting: ScaleSetting = {
      program,
      progress,
      isQuick: flags.quick,
      pods: Number(flags.pods),
      parts,
      ...(flags['keep-log'] === undefined ? {} : { keepLog: flags['keep-log'] }),
      print: (line) => console.log(line),
      add: (row) => {
        rows.push(row);
        progress(verdictLines([row])[1] ?? '');
      },
    };
    if (flags.against !== undefined) {
      await measureAgainst(await bundleOf(flags.against, join(watchdog.folder, 'other')), setting);
      parts.clear();
    }
    if (OF_ONE_OPERATOR.some((part) => parts.has(part))) await measureScale(setting);
    if (parts.has('shards')) await measureIndependence(setting);
    if (parts.has('collector')) await measureCollector(setting);
  } finally {
    await watchdog.finish();
  }
  console.log('');
  for (const line of verdictLines(rows)) console.log(line);
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
};

await main();
