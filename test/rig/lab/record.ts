// SPDX-License-Identifier: Apache-2.0
// Makes the recordings in test/fixtures/quorum anew: `record.ts MEMBERS [FAULT...]`. No operator takes part.
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { waitFor } from '../control-plane/wait-for.ts';
import { createEtcd, etcdImage, linksResumed, wholeGroup } from './etcd-pods.ts';
import { startLab } from './lab.ts';
import { type Frame, fromText, writeRecording } from './recording.ts';
import { castOf, FAULTS, inflict } from './scenarios.ts';

const [FRAMES_BEFORE, FRAMES_DURING] = [10, 28];

const size = Number(process.argv[2]);
const faults = process.argv.length > 3 ? process.argv.slice(3) : [...FAULTS.keys()];
if (![3, 5].includes(size) || !faults.every((fault) => FAULTS.has(fault)))
  throw new Error(`takes 3 or 5, then some of ${[...FAULTS.keys()].join(' ')}`);

const images = [await etcdImage()];
const lab = await startLab([...Array.from({ length: size }, () => ({ images })), {}]);
try {
  const { hosts } = await createEtcd(lab, { size, electionTimeoutMs: 1000 });
  const recorder = lab.workers[size]!.namespaces.spawnInNetwork([
    process.execPath,
    join(import.meta.dirname, 'recorder.ts'),
    ...hosts,
  ]);
  const frames: Frame[] = [];
  createInterface(recorder.stdout!).on('line', (line) => frames.push(fromText(line)));
  const since = (fromMs: number) => frames.filter(({ atMs }) => atMs > fromMs);
  for (const fault of faults) {
    await wholeGroup(hosts);
    await linksResumed(lab, size);
    const wholeMs = Date.now();
    await waitFor('the whole group is recorded', () => since(wholeMs).length >= FRAMES_BEFORE);
    const cast = castOf(size, (await wholeGroup(hosts)).leader);
    const heal = await inflict(lab, FAULTS.get(fault)!, cast);
    const faultMs = Date.now();
    await waitFor('the fault is recorded', () => since(faultMs).length >= FRAMES_DURING);
    const timed = since(wholeMs).map((frame) => ({ ...frame, atMs: frame.atMs - faultMs }));
    writeRecording(fault, size, { cast, frames: timed.toSorted((a, b) => a.atMs - b.atMs) });
    console.log(fault);
    await heal();
  }
} finally {
  await lab.stop();
}
